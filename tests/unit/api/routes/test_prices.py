"""The price endpoints: pagination, filters, proofs and errors."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from msgspec import structs

from gossip_price.cli import verify
from gossip_price.core.limits import JOURNAL_AGE_S
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import Signature
from gossip_price.readmodel.archive import PAGE_MAX
from support.api.api_node import ApiNode, connect
from support.evm.evm_chain import Chain
from support.protocol.crafted import hand_over
from support.protocol.networks import PRICE, START, make_network

NETWORK = make_network(4)
REPORTS = [NETWORK.signed(index, PRICE + index, (0, 1, 2)) for index in range(12)]
ROWS = [row for signed in REPORTS for row in NETWORK.rows(signed)]
URL = "/api/v1/prices"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[ApiNode]:
    node = ApiNode(NETWORK, tmp_path)
    yield node
    node.journal.close()


@pytest.fixture
def client(node: ApiNode) -> httpx.AsyncClient:
    return connect(node.make_app())


def client_of(node: ApiNode) -> httpx.AsyncClient:
    return connect(node.make_app())


async def read_all(client: httpx.AsyncClient, **parameters: Any) -> list[list[str]]:
    """Follow the cursors and return the price IDs of each page."""
    pages = []
    while True:
        response = (await client.get(URL, params=parameters)).json()
        pages.append([price["id"] for price in response["prices"]])
        if response["next"] is None:
            return pages
        parameters["cursor"] = response["next"]


def join(pages: list[list[str]]) -> list[str]:
    return [id_ for page in pages for id_ in page]


def hex_ids(*rows: Any) -> list[str]:
    return ["0x" + row.id.hex() for row in rows]


def newest_first(*rows: Any) -> list[str]:
    ordered = sorted(rows, key=lambda row: (row.report.round, row.id), reverse=True)
    return hex_ids(*ordered)


async def test_prices_are_paginated_newest_first(node: ApiNode, client: httpx.AsyncClient) -> None:
    node.settle(*REPORTS)
    pages = await read_all(client, limit=5)
    assert [len(page) for page in pages] == [5, 5, 2]
    assert join(pages) == newest_first(*ROWS)


async def test_prices_added_between_pages_cause_no_duplicates_or_gaps(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(*REPORTS[:4], stored=True)
    node.wall_ms += 60_000
    node.restart()
    node.settle(*REPORTS[4:8])
    seen: list[str] = []
    cursor: dict[str, str] = {}
    later = REPORTS[8:]
    while True:
        response = (await client_of(node).get(URL, params={"limit": 1, **cursor})).json()
        seen += [price["id"] for price in response["prices"]]
        if later:
            node.settle(later.pop(0))
        if response["next"] is None:
            break
        cursor = {"cursor": response["next"]}
    assert seen == newest_first(*ROWS[:8])


PAIRS = ("BTC-USD", "ETH-USD", "SOL-USD", "XAU-EUR")


@pytest.mark.parametrize("limit", [1, 2, 3, 4, 5, 7, 50])
async def test_prices_within_a_round_are_paginated_by_id(tmp_path: Path, limit: int) -> None:
    network = make_network(4, pairs=PAIRS)
    # Two pairs have no price in the second round.
    prices = [(4, 3, 2, 1), (7, 0, 0, 8), (5, 6, 7, 8), (9, 9, 9, 9)]
    reports = [network.signed(index, prices=seen) for index, seen in enumerate(prices)]
    rows = [row for signed in reports for row in network.rows(signed)]
    node = ApiNode(network, tmp_path)
    node.settle(*reports[:2], stored=True)
    node.wall_ms += 60_000
    node.restart()
    node.settle(*reports[2:])
    assert len(rows) == 14
    assert join(await read_all(client_of(node), limit=limit)) == newest_first(*rows)
    for row in rows:
        price = (await client_of(node).get(f"{URL}/0x{row.id.hex()}")).json()
        assert (price["pair"], price["verified"]) == (row.pair, True)
    node.journal.close()


@pytest.mark.parametrize(
    ("begin", "end", "expected"),
    [
        (3, None, ROWS[3:]),
        (None, 3, ROWS[:3]),
        (2, 5, ROWS[2:5]),
        (12, None, []),
        (5, 5, []),
    ],
)
async def test_from_is_inclusive_and_to_is_exclusive(
    node: ApiNode, client: httpx.AsyncClient, begin: int | None, end: int | None, expected: Any
) -> None:
    node.settle(*REPORTS)
    given = {"from": begin, "to": end}
    times = {
        name: f"2027-01-16T00:{index // 4:02}:{index % 4 * 15:02}Z"
        for name, index in given.items()
        if index is not None
    }
    assert START == 1_800_057_600  # 2027-01-16, which the times above assume
    (page,) = await read_all(client, **times)
    assert page == newest_first(*expected)


async def test_accepts_times_with_utc_offset(node: ApiNode, client: httpx.AsyncClient) -> None:
    node.settle(*REPORTS)
    (page,) = await read_all(client, to="2027-01-16T02:00:30+02:00")
    assert page == newest_first(*ROWS[:2])


async def test_pair_filter_applies_to_journal_and_database(tmp_path: Path) -> None:
    network = make_network(4, pairs=PAIRS)
    reports = [network.signed(index) for index in range(6)]
    node = ApiNode(network, tmp_path)
    node.settle(*reports[:3], stored=True)
    node.wall_ms += 60_000
    node.restart()
    node.settle(*reports[3:])
    bitcoin = [row for signed in reports for row in network.rows(signed) if row.pair == "BTC-USD"]
    assert join(await read_all(client_of(node), pair="BTC-USD", limit=2)) == newest_first(*bitcoin)
    assert join(await read_all(client_of(node), pair="BTC-USD", limit=50)) == newest_first(*bitcoin)
    latest = (await client_of(node).get(URL + "/latest")).json()
    assert sorted(price["pair"] for price in latest["prices"]) == sorted(PAIRS)
    node.journal.close()


async def test_contract_accepts_returned_calldata(tmp_path: Path) -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
    node = ApiNode(network, tmp_path)
    node.settle(network.signed(0), network.signed(1, prices=(7, 0, 9)))
    given = {"pair": "SOL-USD,BTC-USD,ETH-USD", "encoding": "evm"}
    latest = (await client_of(node).get(URL + "/latest", params=given)).json()
    assert [price["pair"] for price in latest["prices"]] == ["SOL-USD", "BTC-USD", "ETH-USD"]
    assert len(latest["calldata"]) == 2  # one had no price in the newest round
    chain = Chain()
    contract = chain.deploy_network(network.document)
    for call in latest["calldata"]:
        chain.send(contract, bytes.fromhex(call[2:]))
    for price in latest["prices"]:
        stored, round_ = chain.read_latest(contract, price["pair"])
        assert (format_price(stored), round_) == (price["price"], price["report"]["round"])
    node.journal.close()


async def test_prices_are_decimal_strings_and_times_are_utc(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(REPORTS[1])
    (price,) = (await client.get(URL + "/latest", params={"pair": "ETH-USD"})).json()["prices"]
    assert price["price"] == "2500.000000000000000001"
    assert price["time"] == "2027-01-16T00:00:15Z"
    assert (price["state"], price["storedAt"]) == ("settled", None)
    assert price["local"]["lastSignedAt"] == "2027-01-16T00:00:16.250Z"


async def test_stored_price_reports_state_and_storage_time(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(REPORTS[0], stored=True)
    (price,) = (await client.get(URL + "/latest")).json()["prices"]
    assert (price["state"], price["storedAt"]) == ("stored", "2027-01-16T00:00:00.000Z")
    node.restart()
    price = (await client_of(node).get(f"{URL}/{hex_ids(ROWS[0])[0]}")).json()
    # The journal records that the report was stored, but not when.
    assert (price["state"], price["storedAt"]) == ("stored", None)


async def test_latest_price_excludes_unsettled_reports(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    assert (await client.get(URL + "/latest")).status_code == 404
    node.settle(*REPORTS[:3])
    node.prove(REPORTS[3])
    assert (await client.get(URL + "/latest")).json()["prices"][0]["id"] == hex_ids(ROWS[2])[0]
    response = await client.get(f"{URL}/{hex_ids(ROWS[3])[0]}")
    assert (response.status_code, response.json()["title"]) == (404, "Not Found")


async def test_report_proven_before_restart_is_served_once_settled(node: ApiNode) -> None:
    node.prove(REPORTS[0])
    node.restart()
    assert await read_all(client_of(node)) == [[]]
    node.settle(REPORTS[0])
    assert await read_all(client_of(node)) == [hex_ids(ROWS[0])]


async def test_recent_prices_need_no_database_query(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(*REPORTS, stored=True)
    await client.get(URL + "/latest")
    await client.get(f"{URL}/{hex_ids(ROWS[5])[0]}")
    await client.get(URL, params={"limit": 3})
    await client.get(URL, params={"from": "2027-01-16T00:00:00Z"})
    assert node.table.reads == 0


async def test_database_outage_serves_recent_prices_and_refuses_older_ones(
    tmp_path: Path,
) -> None:
    node = ApiNode(NETWORK, tmp_path)
    node.wall_ms = NETWORK.round(6) * 1000  # The journal is created at round 6.
    node.journal.close()
    (tmp_path / "journal.db").unlink()
    node.start()
    node.table.add(*ROWS[:6])
    node.settle(*REPORTS[6:], stored=True)
    node.wall_ms += 40_000
    node.restart()
    assert join(await read_all(client_of(node), limit=4)) == newest_first(*ROWS)
    node.table.is_up = False
    client = client_of(node)
    page = (await client.get(URL, params={"limit": 4})).json()
    assert [price["id"] for price in page["prices"]] == newest_first(*ROWS)[:4]
    page = (await client.get(URL, params={"limit": 4, "cursor": page["next"]})).json()
    assert [price["id"] for price in page["prices"]] == newest_first(*ROWS)[4:6]
    refused = await client.get(URL, params={"limit": 4, "cursor": page["next"]})
    assert (refused.status_code, refused.headers["retry-after"]) == (503, "5")
    message = "cannot read prices before 2027-01-16T00:01:30Z: the database is unavailable"
    assert refused.json()["detail"] == message
    assert (await client.get(f"{URL}/{hex_ids(ROWS[8])[0]}")).status_code == 200
    assert (await client.get(f"{URL}/{hex_ids(ROWS[0])[0]}")).status_code == 503
    node.table.is_up = True
    page = (await client.get(URL, params={"cursor": page["next"]})).json()
    assert [price["id"] for price in page["prices"]] == newest_first(*ROWS[:6])
    node.journal.close()


async def test_journal_is_incomplete_beyond_its_retention_period(node: ApiNode) -> None:
    node.settle(*REPORTS)
    node.wall_ms += (JOURNAL_AGE_S + 3600) * 1000
    node.restart()
    node.table.is_up = False
    assert (await client_of(node).get(URL)).status_code == 503


async def test_prices_are_served_from_memory_when_journal_fails(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(*REPORTS[:3], stored=True)
    node.journal.write = lambda records: None  # type: ignore[method-assign]  # a full disk
    node.settle(*REPORTS[3:5])
    assert await read_all(client) == [newest_first(*ROWS[:5])]
    node.journal.close()  # Now reads fail too.
    assert await read_all(client) == [newest_first(*ROWS[:5])]
    price = (await client.get(f"{URL}/{hex_ids(ROWS[4])[0]}")).json()
    assert price["verified"] is True


async def test_pages_are_shorter_in_large_networks(tmp_path: Path) -> None:
    network = make_network(60)
    node = ApiNode(network, tmp_path)
    node.settle(*(network.signed(index, members=(0, 1)) for index in range(40)))
    page = (await client_of(node).get(URL, params={"limit": PAGE_MAX})).json()
    assert len(page["prices"]) == 2048 // 60
    node.journal.close()


def check(path: Path, *options: str) -> int:
    parser = argparse.ArgumentParser()
    verify.configure(parser)
    return verify.run(parser.parse_args([str(path), *options]))


@pytest.mark.parametrize("where", ["journal", "table"])
async def test_verify_command_accepts_price_response(
    node: ApiNode, tmp_path: Path, where: str, capsys: pytest.CaptureFixture[str]
) -> None:
    if where == "journal":
        node.settle(REPORTS[0])
    else:
        node.table.add(ROWS[0])
    raw = (await client_of(node).get(f"{URL}/{hex_ids(ROWS[0])[0]}")).content
    export = tmp_path / "price.json"
    export.write_bytes(raw)
    assert check(export, "--trust", "0x" + NETWORK.document.hash.hex()) == verify.PROVEN
    assert "all proven" in capsys.readouterr().out
    export.write_bytes(raw.replace(b'"price":"2500"', b'"price":"2600"'))
    assert check(export) == verify.UNPROVEN


async def test_verify_command_accepts_price_page(
    node: ApiNode, client: httpx.AsyncClient, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    node.settle(*REPORTS)
    export = tmp_path / "prices.json"
    export.write_bytes((await client.get(URL)).content)
    assert check(export, "--trust", NETWORK.document.hash.hex()) == verify.PROVEN
    assert "12 rows" in capsys.readouterr().out


async def test_price_is_verified_again_on_each_request(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.settle(REPORTS[0])
    (id_,) = hex_ids(ROWS[0])
    assert (await client_of(node).get(f"{URL}/{id_}")).json()["verified"] is True
    record = NETWORK.record(REPORTS[0])
    signatures = (Signature(0, bytes(65)), *REPORTS[0].signatures[1:])
    corrupted = structs.replace(record, signed=structs.replace(REPORTS[0], signatures=signatures))
    monkeypatch.setattr(node.journal, "find_proven", lambda _: (corrupted, True))
    assert (await client_of(node).get(f"{URL}/{id_}")).status_code == 404
    node.table.add(ROWS[0])
    assert (await client_of(node).get(f"{URL}/{id_}")).json()["verified"] is True


INVALID_ROWS: list[tuple[dict[str, object], str]] = [
    ({"price": "1"}, "wrong_root"),
    ({"signatures": "[]"}, "few_signers"),
    ({"signatures": "{"}, "malformed"),
    ({"epoch": "0x"}, "malformed"),
    ({"epoch": "0x" + "ab" * 32}, "unknown_epoch"),
    ({"pair": None}, "malformed"),
]


@pytest.mark.parametrize(("changes", "reason"), INVALID_ROWS)
async def test_invalid_row_returns_502_and_is_omitted_from_pages(
    node: ApiNode, changes: dict[str, object], reason: str
) -> None:
    node.table.add(*ROWS[:3])
    node.table.add(ROWS[1], **changes)
    node.wall_ms += 120_000
    node.restart()
    response = await client_of(node).get(f"{URL}/{hex_ids(ROWS[1])[0]}")
    assert response.status_code == 502
    assert reason in response.json()["detail"]
    page = (await client_of(node).get(URL)).json()
    assert [price["id"] for price in page["prices"]] == hex_ids(ROWS[2], ROWS[0])
    assert (page["unproven"], page["next"]) == (1, None)
    pages = await read_all(client_of(node), limit=1)
    assert join(pages) == hex_ids(ROWS[2], ROWS[0])
    node.table.add(ROWS[2], **changes)
    latest = (await client_of(node).get(URL + "/latest")).json()
    assert latest["prices"][0]["id"] == hex_ids(ROWS[0])[0]


async def test_search_for_latest_valid_price_is_bounded(node: ApiNode) -> None:
    rows = NETWORK.many_rows(400)
    node.table.add(*rows, signatures="[]")
    node.wall_ms = NETWORK.round(500) * 1000
    node.restart()
    response = await client_of(node).get(URL + "/latest")
    assert response.status_code == 502
    assert node.table.reads <= 5


async def test_accepts_rows_of_ancestor_epochs_and_rejects_forged_epochs(
    tmp_path: Path,
) -> None:
    later = NETWORK.follow(start_index=20)
    node = ApiNode(later, tmp_path, chain=EpochChain([later.document]))
    node.wall_ms = later.round(10) * 1000
    node.restart()
    forged = make_network(4, seed="mallory", network_id=NETWORK.document.network_id)
    (invalid,) = forged.many_rows(1, first=1)
    node.table.add(ROWS[0], invalid)
    response = await client_of(node).get(f"{URL}/{hex_ids(ROWS[0])[0]}")
    assert "unknown_epoch" in response.json()["detail"]
    node.table.epochs = {forged.document: (), NETWORK.document: ()}
    page = (await client_of(node).get(URL)).json()
    assert [price["id"] for price in page["prices"]] == hex_ids(ROWS[0])
    response = await client_of(node).get(f"{URL}/{hex_ids(invalid)[0]}")
    assert "epoch_foreign" in response.json()["detail"]
    node.journal.close()


async def test_epochs_include_handover_signatures(tmp_path: Path) -> None:
    second = NETWORK.follow(start_index=10)
    third = second.follow(start_index=10)
    documents = [network.document for network in (NETWORK, second, third)]
    handovers = [hand_over(NETWORK, second, (0, 1, 2)), hand_over(second, third, (0, 1, 2, 3))]
    node = ApiNode(second, tmp_path, chain=EpochChain(documents))
    node.handovers = {documents[0].hash: handovers[0][:1], documents[1].hash: handovers[1]}

    async def read_signers() -> list[int]:
        epochs = (await client_of(node).get("/api/v1/epochs")).json()["epochs"]
        assert [epoch["hash"] for epoch in epochs] == ["0x" + one.hash.hex() for one in documents]
        return [len(epoch["handover"]) for epoch in epochs]

    node.table.is_up = False
    assert await read_signers() == [1, 4, 0]
    # The database supplies signatures that this node lacks.
    node.table.is_up = True
    node.wall_ms += 30_000
    node.table.epochs = {documents[0]: handovers[0], documents[1]: ()}
    assert await read_signers() == [3, 4, 0]
    # The network file omits the first epoch.
    node.chain = EpochChain(documents[1:])
    assert await read_signers() == [3, 4, 0]
    node.table.is_up = False
    assert await read_signers() == [3, 4, 0]
    node.journal.close()


BAD: list[tuple[str, str, str]] = [
    ("?pair=ETH-EUR", "pair", "expected one of: ETH-USD"),
    ("?pair=", "pair", "invalid value ''"),
    ("?from=2027-01-16", "from", "RFC 3339 with a time zone"),
    ("?from=2027-01-16T00:00:00", "from", "RFC 3339 with a time zone"),
    ("?to=2027-01-16T00:00:00+01:00", "to", "%2B"),
    ("?to=2027-02-30T00:00:00Z", "to", "RFC 3339"),
    (
        "?from=2027-01-17T00:00:00Z&to=2027-01-16T00:00:00Z",
        "from",
        "'2027-01-17T00:00:00Z' is later than to='2027-01-16T00:00:00Z'; the range must not end",
    ),
    ("?limit=0", "limit", f"1 to {PAGE_MAX}"),
    ("?limit=501", "limit", f"1 to {PAGE_MAX}"),
    ("?limit=ten", "limit", "invalid value 'ten'"),
    ("?limit=1&limit=2", "limit", "repeated parameter"),
    ("?cursor=1", "cursor", "`next` from the previous page"),
    ("?cursor=99999999999999999999-" + "00" * 32, "cursor", "`next`"),
    ("?page=2", "page", "supported parameters: pair, from, to, limit, cursor"),
    ("/latest?pair=X", "pair", "expected one of: ETH-USD"),
    ("/latest?pair=ETH-USD,", "pair", "invalid value ''"),
    ("/latest?encoding=evn", "encoding", "expected one of: evm"),
    ("/latest?limit=1", "limit", "supported parameters: pair, encoding"),
    ("/0x12", "id", "0x and 64 hex digits"),
    ("/0x" + "AB" * 32, "id", "lower case"),
    ("/0x" + "ab" * 32 + "?pair=ETH-USD", "pair", "supported parameters: state"),
]


@pytest.mark.parametrize(("query", "parameter", "message"), BAD)
async def test_invalid_parameter_is_named_in_400_response(
    client: httpx.AsyncClient, query: str, parameter: str, message: str
) -> None:
    response = await client.get(URL + query)
    assert response.status_code == 400
    assert response.headers["content-type"] == "application/problem+json"
    problem = response.json()
    assert problem["parameter"] == parameter
    assert problem["detail"].startswith(parameter + ":")
    assert message in problem["detail"]


async def test_an_unknown_id_is_not_found(client: httpx.AsyncClient) -> None:
    response = await client.get(f"{URL}/0x{'ab' * 32}")
    assert response.status_code == 404
    assert response.json()["detail"].startswith(f"no settled price has the id 0x{'ab' * 32};")


@pytest.mark.parametrize("method", ["POST", "PUT", "DELETE", "PATCH", "OPTIONS"])
async def test_rejects_methods_other_than_get_and_head(
    client: httpx.AsyncClient, method: str
) -> None:
    response = await client.request(method, URL)
    assert response.status_code == 405
    assert set(response.headers["allow"].split(", ")) == {"GET", "HEAD"}
