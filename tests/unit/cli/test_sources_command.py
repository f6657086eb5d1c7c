"""`gossip-price sources` against local servers: text output, JSON output and exit codes."""

from __future__ import annotations

import asyncio
import json
import os
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from gossip_price.cli import run
from gossip_price.network.document import NetworkFile
from gossip_price.spec.parse import make_resource
from support.protocol.networks import make_network
from support.sources import wire_formats
from support.sources.canned_server import CannedServer, make_response
from support.sources.exchange_proxy import serve_exchanges
from support.sources.exchanges import Exchanges
from support.sources.price_observer import NOW_S
from support.sources.rpc_provider import make_chain_source, make_market

PRICED = make_response('{"ETH-USD": 3000.5, "BTC-USD": 60000, "ETH-BTC": 0.05}')
BLOCKED = make_response("not in your country", status="451 Unavailable")


class Servers:
    """A canned server on a separate event loop, because the command starts its own."""

    def __init__(self, canned: CannedServer, monkeypatch: pytest.MonkeyPatch) -> None:
        self._canned = canned
        self._monkeypatch = monkeypatch

    def name(self, **responses: bytes) -> None:
        """Serve each response and list it as a source in GP_SOURCES."""
        sources = [
            {
                "name": name,
                "url": self._canned.serve(f"/{name}", response),
                "path": ["{pair}"],
                "staleAfter": "1h",
            }
            for name, response in responses.items()
        ]
        self._monkeypatch.setenv("GP_SOURCES", json.dumps(sources))


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch) -> Iterator[Servers]:
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    serving = CannedServer.start()
    canned = asyncio.run_coroutine_threadsafe(serving.__aenter__(), loop).result()
    yield Servers(canned, monkeypatch)
    asyncio.run_coroutine_threadsafe(serving.__aexit__(None, None, None), loop).result()
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()


def test_table_flags_deviating_and_failing_sources(
    servers: Servers, capsys: pytest.CaptureFixture[str]
) -> None:
    servers.name(a=PRICED, b=PRICED, c=make_response('{"ETH-USD": 6448.22}'), d=BLOCKED)
    assert run(["sources"]) == 1
    first, headings, *rows = capsys.readouterr().out.splitlines()
    assert first == "ETH-USD  3000.5  from 3 sources"
    assert headings.split() == ["source", "market", "price", "deviation", "age", "latency"]
    assert rows[0].split()[:4] == ["a", "ETH-USD", "3000.5", "+0.00%"]
    assert rows[2].split()[:4] == ["c", "ETH-USD", "6448.22", "+114.90%"]
    assert "DEVIATES outlier: 6448.22 is too far" in rows[2]
    assert rows[3].endswith("http_4xx: status 451: 'not in your country'")


def test_queries_the_manifests_sources_and_pairs(
    servers: Servers,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    servers.name(ours=PRICED)
    price = {"sources": json.loads(os.environ["GP_SOURCES"])}
    monkeypatch.delenv("GP_SOURCES")
    file = tmp_path / "network.yaml"
    file.write_text(json.dumps(make_resource({"pairs": ["BTC-USD"], "price": price})))
    assert run(["sources", "-f", str(file)]) == 0
    first, _, row = capsys.readouterr().out.splitlines()
    assert (first, row.split()[0]) == ("BTC-USD  60000  from 1 source", "ours")
    monkeypatch.setenv("GP_MINSOURCES", "3")
    servers.name(ours=PRICED)
    assert run(["sources"]) == 2
    assert "GP_MINSOURCES: got 3, expected 1 to 1" in capsys.readouterr().err


def test_bounds_come_from_the_manifest_or_a_format_1_network_file(
    servers, tmp_path, capsys, monkeypatch
):
    servers.name(ours=make_response('{"ETH-USD": 2000000}'))
    network = Path(__file__).parents[2] / "manifests" / "c496f34" / "everything.network.json"
    monkeypatch.setenv("GP_NETWORK_FILE", str(network))
    assert run(["sources", "--pair=ETH-USD"]) == 1
    assert "out_of_range: 2000000 is above maxPrice 1000000" in capsys.readouterr().out
    price = {"sources": json.loads(os.environ["GP_SOURCES"])}
    file = tmp_path / "network.yaml"
    for pair, exit_code in (("ETH-USD", 0), ({"name": "ETH-USD", "maxPrice": 5}, 1)):
        file.write_text(json.dumps(make_resource({"pairs": [pair], "price": price})))
        assert run(["sources", "-f", str(file)]) == exit_code


def test_stale_price_is_shown_with_its_age(
    servers: Servers, capsys: pytest.CaptureFixture[str]
) -> None:
    two_hours = make_response('{"ETH-USD": 2999}', extra="age: 7200\r\n")
    servers.name(a=PRICED, b=two_hours)
    assert run(["sources"]) == 1
    row = capsys.readouterr().out.splitlines()[3]
    assert row.split()[:4] == ["b", "ETH-USD", "2999", "-0.03%"]
    assert row.endswith("ms  stale: the response is 7200 s old by its Date or Age header")


def test_exits_0_when_all_sources_agree(
    servers: Servers, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    servers.name(a=PRICED, b=PRICED)
    assert run(["sources", "--pair", "BTC-USD", "--pair", "ETH-USD", "--json"]) == 0
    responses = json.loads(capsys.readouterr().out)["answers"]
    assert [(one["source"], one["pair"]) for one in responses] == [
        (source, pair) for pair in ("BTC-USD", "ETH-USD") for source in ("a", "b")
    ]


def test_accepts_node_config_and_reads_pairs_from_its_network_file(
    servers: Servers,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    servers.name(a=PRICED)
    document = make_network(4, pairs=("ETH-BTC", "ETH-USD")).document
    (tmp_path / "network.json").write_bytes(NetworkFile((document,)).encode())
    config = tmp_path / "node.yaml"
    config.write_text(f"GP_NETWORK_FILE: {tmp_path}/network.json\nGP_IDENTITYKEY_FILE: /not/here\n")
    assert run(["sources", "--config", str(config)]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.split()[0] for line in lines if line and line[0] != " "] == ["ETH-BTC", "ETH-USD"]


@pytest.mark.parametrize(
    ("name", "value", "words"),
    [
        ("GP_SOURCES", "coinbace", "coinbase"),
        ("GP_SOURCS", "coinbase", "GP_SOURCES"),
        ("GP_MINSOURCES", "99", "99"),
        ("GP_NETWORK_FILE", "/not/here", "/not/here"),
    ],
)
def test_invalid_configuration_exits_2(
    name: str,
    value: str,
    words: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setenv(name, value)
    assert run(["sources"]) == 2
    assert words in capsys.readouterr().err


@pytest.mark.parametrize("named", [[], ["--pairs", "ETH-USD"], ["--pairs", "ETH-USDLOW"]])
def test_band_is_shown_with_its_pair(servers, tmp_path, capsys, monkeypatch, named):
    servers.name(a=PRICED, b=PRICED, c=make_response('{"ETH-USD": 3015.5}'))
    price = {"sources": json.loads(os.environ["GP_SOURCES"])}
    monkeypatch.delenv("GP_SOURCES")
    pairs = [{"name": "ETH-USD", "band": True, "bandFloor": "0.1%"}]
    file = tmp_path / "network.yaml"
    file.write_text(json.dumps(make_resource({"pairs": pairs, "price": price})))
    assert run(["sources", "-f", str(file), *named]) == 0
    output, errors = capsys.readouterr()
    first, _, *rows = output.splitlines()
    assert not errors
    assert first == "ETH-USD  3000.5  from 3 sources  band 2997.4995 to 3015.5, confidence 0.50%"
    assert [row.split()[1] for row in rows] == 3 * ["ETH-USD"]
    assert run(["sources", "-f", str(file), "--json", *named]) == 0
    shown = json.loads(capsys.readouterr().out)
    assert shown["bands"] == {"ETH-USD": {"low": "2997.4995", "high": "3015.5", "confidence": "15"}}
    assert shown["counted"] == {"ETH-USD": 3}


def test_band_that_lost_sources_follows_the_manifests_max_deviation(servers, tmp_path, capsys):
    servers.name(a=PRICED, b=PRICED, c=BLOCKED)
    price = {"sources": json.loads(os.environ["GP_SOURCES"]), "maxDeviation": "1.5%"}
    spec = {"pairs": [{"name": "ETH-USD", "band": True}], "price": price}
    (file := tmp_path / "network.yaml").write_text(json.dumps(make_resource(spec)))
    assert run(["sources", "-f", str(file)]) == 1
    assert "confidence 0.75%" in capsys.readouterr().out


def write_manifest(tmp_path: Path, **price: object) -> str:
    path = tmp_path / "network.json"
    path.write_text(json.dumps(make_resource({"price": price})))
    return str(path)


def test_warns_of_a_rate_limit_and_a_high_max_deviation(monkeypatch, tmp_path, capsys) -> None:
    Exchanges(monkeypatch).reply = lambda _url: {"result": {"XETHZUSD": {"c": ["3"]}}}
    price = {"sources": ["kraken"], "interval": "1s", "streams": False, "maxDeviation": "21%"}
    assert run(["sources", "--json", "-f", write_manifest(tmp_path, **price)]) == 0
    limited, deviation = json.loads(capsys.readouterr().out)["warnings"]
    assert "each round of 1s, so expect quotes up to 4s old; use longer rounds" in limited
    assert deviation.startswith("maxDeviation is 21%")


def test_pair_that_lacks_a_second_quote_is_shown_with_the_correction(servers, capsys):
    servers.name(a=PRICED, b=BLOCKED)
    assert run(["sources"]) == 1
    first = capsys.readouterr().out.splitlines()[0]
    assert first.startswith("ETH-USD  NO PRICE: http_4xx: 1 of 2 required sources")
    assert first.endswith("from a, b, and write `{name: ETH-USD, sources: [...]}` in spec.pairs")


@pytest.mark.parametrize(
    ("fields", "is_named"),
    [({}, True), ({"staleAfter": "45d"}, False), ({"volumePath": ["p"]}, False)],
)
def test_undated_source_is_named(monkeypatch, tmp_path, capsys, fields, is_named):
    Exchanges(monkeypatch).reply = lambda _url: {"p": 1}
    source = {"name": "peg", "url": "https://peg/", "path": ["p"], **fields}
    assert run(["sources", "-f", write_manifest(tmp_path, sources=[source])]) == 0
    assert ("warning: peg has no timestamp" in capsys.readouterr().out) is is_named


@pytest.mark.parametrize("is_rate", [False, True])
def test_presets_of_a_cross_check_take_no_quote_from_a_node(monkeypatch, tmp_path, capsys, is_rate):
    exchanges = Exchanges(monkeypatch)
    monkeypatch.setattr("gossip_price.config.price_source.SystemClock", lambda: exchanges.clock)
    calls = iter(["0x1", {"number": "0x1", "timestamp": hex(NOW_S)}, f"0x{10**18:064x}"])
    replies = {
        "own": lambda: {"p": 1},
        "rpc": lambda: {"result": next(calls)},
        "api.coinbase.com": lambda: {"data": {"currency": "CBETH", "rates": {"ETH": "1"}}},
    }
    exchanges.reply = lambda url: replies.get(url.host, lambda: (451, ""))()
    source = {"name": "own", "url": "https://own/", "path": ["p"]}
    if is_rate:
        source = make_chain_source("rpc", [make_market(0, "CBETH-ETH")])
    path = write_manifest(tmp_path, sources=[source])
    assert run(["sources", "--cross-check", "--pairs", "CBETH-ETH", "-f", path]) == 0
    assert "cross-check CBETH-ETH: 2 sources agree" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("interval", "again_s", "code"), [("5s", 2, 1), ("5s", 0, 0), ("1m", 2, 0)]
)
def test_source_that_stays_too_slow_fails(
    monkeypatch, tmp_path, capsys, *, interval, again_s, code
):
    exchanges = Exchanges(monkeypatch)
    delays_s = iter([2, again_s])
    exchanges.reply = lambda _url: exchanges.advance(next(delays_s)) or {"p": 3}
    monkeypatch.setattr("gossip_price.config.price_source.SystemClock", lambda: exchanges.clock)
    source = {"name": "far", "url": "https://far.example/", "path": ["p"]}
    path = write_manifest(tmp_path, sources=[source], interval=interval)
    assert run(["sources", "-f", path]) == code
    assert ("warning: far needs longer than the 1 s" in capsys.readouterr().out) == bool(code)


def write_pairs(tmp_path, pairs, **price):
    price["sources"] = [*json.loads(os.environ["GP_SOURCES"]), *price.get("sources", ())]
    file = tmp_path / "network.yaml"
    file.write_text(json.dumps(make_resource({"pairs": pairs, "price": price})))
    return str(file)


def test_rate_without_a_price_fails_although_its_pair_has_one(servers, capsys, tmp_path):
    with_rate = make_response('{"ETH-USD": 3000, "USDT-USD": 1}')
    unrelated = make_response(json.dumps({f"C{number}-USDT": 1 for number in range(20)}))
    servers.name(a=with_rate, b=PRICED, c=unrelated)
    a, b, c = json.loads(os.environ["GP_SOURCES"])
    os.environ["GP_SOURCES"] = json.dumps([a, b, c | {"quotes": {"USD": "USDT"}}])

    assert run(["sources", "-f", write_pairs(tmp_path, ["ETH-USD"])]) == 1
    shown = capsys.readouterr().out
    assert shown.startswith("ETH-USD  3000.25  from 2 sources")
    assert "NO PRICE as a conversion rate: unlisted: 1 of 2 required sources" in shown
    assert "`{name: USDT-USD, sources: [...]}` in spec.price.components" in shown

    assert run(["sources", "--json", "-f", write_pairs(tmp_path, ["ETH-USD"])]) == 1
    (unpriced,) = json.loads(capsys.readouterr().out)["unpriced"]
    assert (unpriced["pair"], unpriced["role"]) == ("USDT-USD", "conversion rate")

    components = [{"name": "USDT-USD", "sources": ["a"]}, "SOL-USD"]
    assert run(["sources", "-f", write_pairs(tmp_path, ["ETH-USD"], components=components)]) == 0
    assert "no pair needs SOL-USD" in capsys.readouterr().err


def test_prices_in_an_error_have_ten_digits(servers, capsys):
    servers.name(a=PRICED, b=make_response('{"ETH-USD": 2000.123456789012345678}'))
    assert run(["sources"]) == 1
    assert "2000.123457 is too far from the median 2500.311728\n" in capsys.readouterr().out


@pytest.fixture
def check_unlisted(monkeypatch, tmp_path, capsys):
    """Run the command with two presets that list ETH and BTC, and with further sources."""
    apis = {"own.example": lambda: {"BTC-USD": 60000}}
    with serve_exchanges(tmp_path, {"ETH": 3000, "BTC": 60000}, apis) as variables:
        for name, value in variables.items():
            monkeypatch.setenv(name, value)

        def check(pair, sources, *options):
            price = {"sources": ["kraken", "bitstamp", *sources]}
            file = tmp_path / "network.yaml"
            file.write_text(json.dumps(make_resource({"pairs": [pair, "BTC-USD"], "price": price})))
            code = run(["sources", "-f", str(file), *options])
            first_pair = capsys.readouterr().out.split("\n\n")[0]
            return code, first_pair.splitlines()

        yield check


WITHOUT_ETH = [{"name": name, "exclude": ["ETH"]} for name in ("gemini", "cryptocom")]
OWN = {"name": "own", "url": "https://own.example/", "path": ["{pair}"], "staleAfter": "1h"}


def test_expected_unlisted_sources_share_a_line_but_not_in_json(check_unlisted):
    sources = [*WITHOUT_ETH, OWN | {"exclude": ["ETH"]}]
    code, (_, _, *rows, last) = check_unlisted("ETH-USD", sources)
    assert code == 0
    assert [row.split()[0] for row in rows] == ["kraken", "bitstamp"]
    assert last == "  unlisted: gemini, cryptocom, own"

    _, (output,) = check_unlisted("ETH-USD", sources, "--json")
    answers = json.loads(output)["answers"]
    assert len([one for one in answers if one["reason"] == "unlisted" and one["detail"]]) == 3


def test_preset_that_responds_without_the_market_is_folded(check_unlisted, monkeypatch):
    respond = wire_formats.respond

    def respond_without_eth(name, target, tickers, now_s):
        listed = {"BTC": tickers["BTC"]} if name == "gemini" else tickers
        return respond(name, target, listed, now_s)

    monkeypatch.setattr(wire_formats, "respond", respond_without_eth)
    code, lines = check_unlisted("ETH-USD", ["gemini"])
    assert (code, lines[-1]) == (0, "  unlisted: gemini")


@pytest.mark.parametrize(
    ("pair", "source", "code", "cause"),
    [
        ("ETHH-USD", "gemini", 1, "no pair=ETHHUSD"),
        ({"name": "ETH-USD", "minSources": 3}, WITHOUT_ETH[0], 1, "excluded by"),
        (
            {"name": "ETH-USD", "sources": ["kraken", "bitstamp", "gemini"]},
            WITHOUT_ETH[0],
            0,
            "excluded by",
        ),
        ("ETH-USD", {"name": "gemini", "aliases": {"ETH": "ETHH"}}, 0, "no pair=ETHHUSD"),
        ("ETH-USD", OWN, 0, "no ETH-USD"),
    ],
    ids=["mistyped pair", "too few sources", "named source", "mistyped alias", "custom source"],
)
def test_unexpected_unlisted_source_keeps_its_row(check_unlisted, pair, source, code, cause):
    returned, lines = check_unlisted(pair, [source])
    assert returned == code
    assert f"  -  unlisted: {cause}" in lines[-1]


def test_cross_check_keeps_only_the_rows_of_sources_that_the_user_named(check_unlisted):
    pair = {"name": "ETH-USD", "sources": ["kraken", "bitstamp", "gemini"]}
    _, lines = check_unlisted(pair, WITHOUT_ETH, "--cross-check")
    assert any(line.startswith("  gemini ") and "unlisted: excluded" in line for line in lines)
    assert lines[-1] == "  unlisted: cryptocom"
