"""The record of real or simulated prices in a data directory, and inference without one."""

from __future__ import annotations

import json
from contextlib import closing
from dataclasses import replace
from decimal import Decimal

import pytest

from gossip_price.localnet.data_directory import DataDirectoryError, Identity, LocalNetwork
from gossip_price.localnet.feed import Walk, make_feed_server
from gossip_price.localnet.price_evidence import infer_kind
from gossip_price.localnet.price_kind import PriceKind, read_kind, record_kind
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.network.document import NetworkFile
from support.journal.journal_cases import open_journal
from support.protocol.networks import make_network
from support.sources.price_observer import observe_all

NETWORK = make_network(start=1_800_000_000)
#: What the feed of release a0bdc29 served at the start of the first round, and a second later.
FIRST, SECOND = Decimal("2977.2054"), Decimal("2977.1762")
MARKET = FIRST.quantize(Decimal("0.01"))
INSERT = """
INSERT INTO prices (id, price, first_signer, sign_data, lastsigned_time, pair, round, epoch, prices,
                    proof)
VALUES ($1, $2, $3, '[]', now(), 'ETH-USD', $4, $5, $5, '{}')
"""


@pytest.fixture
def network(tmp_path):
    node = Identity("node-1", NETWORK.document.members[0], tmp_path, tmp_path, tmp_path / "journal")
    return LocalNetwork(NetworkFile((NETWORK.document,)), "", tmp_path, (node,))


@pytest.mark.parametrize(
    ("prices", "kind"),
    [
        ([], None),
        ([FIRST], "simulated"),
        ([(FIRST + SECOND) / 2], "simulated"),
        ([MARKET], "real"),
        ([FIRST, MARKET], "real"),
    ],
)
async def test_stored_prices_are_compared_with_the_feed(network, postgres_url, sql, prices, kind):
    signer = NETWORK.document.members[0].address
    epoch = f"0x{NETWORK.document.hash.hex()}"
    for index, price in enumerate(prices):
        await sql.execute(INSERT, f"0x{index:064x}", price, signer, NETWORK.round(index), epoch)
    assert await infer_kind(network, postgres_url) == kind


@pytest.mark.parametrize(
    ("prices", "kind"), [([], "unknown"), ([SECOND], "simulated"), ([FIRST, MARKET], "real")]
)
async def test_journals_are_evidence_if_the_database_is_new(network, empty_url, prices, kind):
    path = network.nodes[0].journal
    with closing(open_journal(path)) as journal:
        for index, price in enumerate(prices):
            journal.write([NETWORK.record(NETWORK.signed(index, int(price * 10**18)))])
    assert await infer_kind(network, empty_url) == kind


@pytest.mark.slow
@pytest.mark.parametrize(
    "pairs",
    [
        ("BTC-USD", "ETH-USD"),
        ("ETH-EUR", "ETH-USD"),
        ("BTC-JPY", "ETH-JPY"),
        ("SHIB-BTC", "SOL-BTC"),
        ("BTC-SHIB", "ETH-SHIB"),
    ],
)
async def test_prices_observed_from_the_feed_are_inferred_as_simulated(network, empty_url, pairs):
    sample = make_network(start=1_800_000_000, pairs=pairs)
    seconds = []

    async def observe(unix_s):
        seconds.append(unix_s)
        prices, _, _ = await observe_all(make_coinbase_like("feed", feed.url), pairs=pairs)
        return [prices[pair].price for pair in pairs]

    feed = make_feed_server("127.0.0.1:0", Walk(), lambda: seconds[-1])
    await feed.start()
    path = network.nodes[0].journal
    with closing(open_journal(path)) as journal:
        for index in range(8):
            early, late = [await observe(sample.round(index) + delay) for delay in (0, index % 4)]
            medians = tuple((one + other) // 2 for one, other in zip(early, late, strict=True))
            journal.write([sample.record(sample.signed(index, prices=medians))])
    await feed.aclose()
    network = replace(network, file=NetworkFile((sample.document,)))
    assert await infer_kind(network, empty_url) == "simulated"


async def test_edges_are_no_evidence_of_real_prices(network, postgres_url, sql):
    sample = make_network(start=1_800_000_000, pairs=("ETH-USD", "ETH-USDHIGH", "ETH-USDLOW"))
    signer = sample.document.members[0].address
    epoch = f"0x{sample.document.hash.hex()}"
    await sql.execute(INSERT, f"0x{1:064x}", MARKET, signer, sample.round(0), epoch)
    await sql.execute("UPDATE prices SET pair = 'ETH-USDLOW'")
    network = replace(network, file=NetworkFile((sample.document,)))
    assert await infer_kind(network, postgres_url) is None


async def test_a_damaged_journal_is_not_assumed_to_be_simulated(network, empty_url):
    network.nodes[0].journal.write_text("not a database")
    assert await infer_kind(network, empty_url) == "unknown"


async def test_format_1_rows_name_their_sources(network, postgres_url, sql):
    await sql.execute("CREATE TABLE format1_prices (source jsonb, report bytea)")
    await sql.execute("GRANT SELECT ON format1_prices TO PUBLIC")
    for names, kind in ((None, None), ([], None), (["simulated"], "simulated"), (["okx"], "real")):
        await sql.execute("INSERT INTO format1_prices VALUES ($1)", json.dumps(names))
        assert await infer_kind(network, postgres_url) == kind


@pytest.mark.parametrize(
    ("before", "after"), [(None, "real"), ("unknown", "real"), ("mixed", "mixed")]
)
def test_only_a_directory_without_a_kind_gets_one(tmp_path, before, after):
    if before:
        (tmp_path / "price-kind").write_text(before)
    record_kind(tmp_path, PriceKind.REAL)
    assert read_kind(tmp_path) == after


def test_a_damaged_record_is_an_error(tmp_path):
    (tmp_path / "price-kind").write_text("")
    with pytest.raises(DataDirectoryError, match="must contain one word"):
        read_kind(tmp_path)
