"""The path from sources' responses and the engine's events to the evidence route."""

from __future__ import annotations

import asyncio
import threading
from types import SimpleNamespace

import msgspec
import pytest

from gossip_price.adapters.evidence.recorder import PENDING_MAX
from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.core.events import DiagnosticKind as Kind
from gossip_price.formats.evidence import Evidence
from gossip_price.network.epochs import EpochChain
from support.api.recording_member import RecordingMember
from support.protocol.networks import PRICE, make_network
from support.sources.exchanges import Exchanges

NETWORK = make_network(4, interval=60)
BOOK = {"path": ["last"], "bidPath": ["bid"], "askPath": ["ask"]}


async def query(member, monkeypatch, reply, sources, **options):
    exchanges = Exchanges(monkeypatch)
    exchanges.reply = lambda url: reply(*url.path.split("/")[1:], url)
    given = [
        {"name": name, "url": f"http://127.0.0.1/{name}/{{pair}}", **BOOK, **more}
        for name, more in sources.items()
    ]
    source = exchanges.start_node(*given, **options)
    await source.probe(member.document.pairs, 5)
    member.recorder.take_quotes(member.document.hash, member.network.round(0), source.outcome)


async def test_records_components_conversions_and_books_without_credentials(tmp_path, monkeypatch):
    def reply(name, pair, url):
        if name == "c":
            return 401, f"bad key in {url.query}"
        price = {"ETH": 3000, "BTC": 60000, "USDT": 0.5}[pair.partition("-")[0]]
        price *= 2 if name == "b" else 1
        return {"last": price, "bid": price, "ask": price * 1.01}

    (tmp_path / "key").write_text("s3cr3t-value")
    member = RecordingMember(tmp_path, make_network(4, pairs=("ETH-BTC",)))
    secret = {"query": {"key": {"file": str(tmp_path / "key")}}}
    sources = {"a": {}, "b": {"quotes": {"USD": "USDT"}}, "c": secret | {"exclude": ["USDT-USD"]}}
    await query(member, monkeypatch, reply, sources, derived={"ETH-BTC": ("ETH-USD", "BTC-USD")})
    view = msgspec.convert(await member.get(pair="ETH-BTC"), Evidence)
    assert [(one.pair, one.role, one.price) for one in view.steps] == [
        ("ETH-BTC", "price", "0.05"),
        ("ETH-USD", "component", "3000"),
        ("BTC-USD", "component", "60000"),
        ("USDT-USD", "rate", "0.5"),
    ]
    _, b, c = view.steps[1].quotes
    assert (b.quoted, b.price, b.bid, b.ask, b.counted) == ("6000", "3000", "6000", "6060.0", True)
    assert (c.counted, c.reason) == (False, "http_4xx")
    _, (body,) = member.recorder.file.read(view.round)
    assert b"bad key" in body
    assert b"s3cr3t" not in body


async def test_restart_during_a_round_adds_to_it(tmp_path, monkeypatch):
    member = RecordingMember(tmp_path, NETWORK)
    ticker = dict.fromkeys(("last", "bid", "ask"), 5000)
    await query(member, monkeypatch, lambda *_: ticker, {"only": {}})
    member.emit(Kind.OBSERVED, prices=(2 * PRICE,))
    member.emit(Kind.COSIGNED, id=b"another report")
    member.emit(Kind.ROUND_LOST, reason="too_few_observations")
    await member.recorder.aclose()
    member = RecordingMember(tmp_path, NETWORK)
    assert (await member.get())["outcome"] == "lost"
    member.prove(NETWORK.signed(members=(1, 2, 3), observers=(1, 2, 3)))
    view = await member.get()
    assert view["summary"] == (
        "ETH-USD was 2500, signed by members 1, 2 and 3; member 0 observed a price 100% above"
        " the median."
    )
    assert [one["used"] for one in view["observations"]] == [False, True, True, True]
    assert (view["steps"][0]["quotes"][0]["price"], view["reason"]) == ("5000", None)


async def test_chooses_the_round_or_says_why_there_is_none(tmp_path):
    member = RecordingMember(tmp_path, NETWORK)
    assert "no round yet" in (await member.get())["detail"]
    member.prove(NETWORK.signed(1))
    member.emit(Kind.OBSERVED, 3, prices=(PRICE,))
    member.clock.wall_ms = NETWORK.round(3) * 1000
    assert (await member.get(None))["round"] == NETWORK.round(1)
    member.clock.wall_ms += 30_000
    assert (await member.get(None))["round"] == NETWORK.round(3)
    member.prove(NETWORK.signed(0))  # caught up
    for index, cause in ((0, "no longer has"), (2, "has no record"), (4, "in the future")):
        assert cause in (await member.get(index))["detail"]
    assert (await member.get(1, "BTC-USD"))["parameter"] == "pair"


async def test_latest_skips_all_short_rounds_that_await_a_fallback(tmp_path):
    network = make_network(4, interval=1)
    member = RecordingMember(tmp_path, network)
    member.prove(network.signed(0))
    for index in range(1, 6):
        member.emit(Kind.OBSERVED, index, prices=(PRICE,))
    member.prove(network.signed(2))
    member.clock.wall_ms = network.round(5) * 1000
    assert (await member.get(None))["round"] == network.round(2)
    member.prove(network.signed(1))
    assert (await member.get(None))["round"] == network.round(2)
    assert "signed by members" in (await member.get(1))["summary"]


async def test_route_is_rate_limited(tmp_path):
    member = RecordingMember(tmp_path, NETWORK, 0, limiter=KeyedBuckets(1, 1, 9, float))
    assert "GP_EVIDENCE_MAX_SIZE is 0" in (await member.get())["detail"]
    assert (await member.get())["status"] == 429


async def test_stalled_disk_blocks_no_event_and_is_reported(tmp_path, monkeypatch, caplog):
    member = RecordingMember(tmp_path, NETWORK)
    disk = threading.Event()
    monkeypatch.setattr(member.recorder.file, "append", lambda _entries: disk.wait(30))
    write = asyncio.create_task(member.recorder.flush())
    await asyncio.sleep(0)
    for index in range(PENDING_MAX + 2):
        member.emit(Kind.OBSERVED, index, prices=(PRICE,))
    assert (write.done(), member.recorder.describe().failures) == (False, 2)
    assert caplog.messages == ["evidence_failed"]
    disk.set()
    await write


async def test_damage_stays_in_the_status_after_recording_resumes(tmp_path):
    (tmp_path / "journal.evidence").write_bytes(b"not a database" * 99)
    member = RecordingMember(tmp_path, NETWORK)
    await member.recorder.flush()
    member.prove(NETWORK.signed())
    assert (await member.get())["price"] == "2500"
    assert "damaged" in member.recorder.describe().problem
    member.clock.mono_ms += 3_600_000
    assert member.recorder.describe().problem is None


@pytest.mark.parametrize(("high", "confidence"), [(2 * PRICE, "2500"), (0, None)])
async def test_gives_the_confidence_or_says_that_the_band_is_missing(tmp_path, high, confidence):
    network = make_network(4, pairs=("ETH-USD", "ETH-USDHIGH", "ETH-USDLOW"))
    member = RecordingMember(tmp_path, network)
    member.prove(network.signed(prices=(PRICE, high, PRICE)))
    view = await member.get()
    assert (view["confidence"], "without its band" in view["summary"]) == (confidence, not high)


async def test_records_outcomes_after_a_clock_that_was_ahead(tmp_path):
    member = RecordingMember(tmp_path, NETWORK)
    member.emit(Kind.OBSERVED, 1000, prices=(PRICE,))
    await member.recorder.flush()
    member.prove(NETWORK.signed())
    assert (await member.get())["price"] == "2500"


@pytest.mark.parametrize("is_updated", [False, True])
async def test_rounds_in_a_missed_epoch_name_the_cause_for_old_and_new_pairs(tmp_path, is_updated):
    member = RecordingMember(tmp_path, NETWORK)
    for index in (0, 1):
        member.emit(Kind.ROUND_LOST, index, reason="too_few_observations")
    if is_updated:
        missed = NETWORK.follow(start_index=1, pairs=("BTC-USD", "ETH-USD"))
        member.chain = EpochChain([NETWORK.document, missed.document])
    else:
        member.network_file = SimpleNamespace(missed_from=NETWORK.round(1))
    for pair, field in (("ETH-USD", "summary"), ("BTC-USD", "detail")):
        assert "had another epoch" not in (await member.get(0, pair))[field]
        assert "had another epoch" in (await member.get(1, pair))[field]


async def test_past_round_has_its_own_numbers_and_the_current_names(tmp_path):
    member = RecordingMember(tmp_path, NETWORK)
    later = NETWORK.follow(start_index=1, members=5).document
    addresses = [one.address for one in NETWORK.document.members]
    assert later.members.index(NETWORK.document.members[3]) != 3
    member.names = {addresses[3]: "Initech"}
    member.prove(NETWORK.signed(members=(1, 2, 3)))
    assert "Initech" in (await member.get())["namedSummary"]

    member.chain = EpochChain([NETWORK.document, later])
    member.clock.wall_ms = NETWORK.round(2) * 1000
    member.names = {addresses[3]: "Globex"}
    view = await member.get()
    assert [one["address"] for one in view["roster"]] == addresses
    assert [one["name"] for one in view["roster"]] == [None, None, None, "Globex"]
    assert view["summary"] == "ETH-USD was 2500, signed by members 1, 2 and 3."
    assert view["namedSummary"] == "ETH-USD was 2500, signed by Globex and members 1 and 2."
    _, (body,) = member.recorder.file.read(view["round"])
    assert b"Initech" not in body
