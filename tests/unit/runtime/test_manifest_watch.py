"""`node -f` applies an edited manifest when the next epoch starts. The sources are real."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from msgspec import to_builtins

from gossip_price.adapters.sources.source_json import describe_together
from gossip_price.config.host_manifest import HostManifest
from gossip_price.config.price_source import make_price_source
from gossip_price.network.bands import add_edges
from gossip_price.network.epochs import EpochChain
from gossip_price.pricing.trace import trace
from gossip_price.runtime.manifest_watch import ManifestWatch
from gossip_price.runtime.source_switch import SourceSwitch
from gossip_price.spec.parse import make_resource
from support.api.canned_node import run_node
from support.protocol.networks import START, make_network

FIRST = make_network(4)
SECOND = FIRST.follow(start_index=4, pairs=add_edges(["BTC-USD", "ETH-USD"], ["BTC-USD"]))
BOTH = EpochChain([FIRST.document, SECOND.document])
GIVEN = dict.fromkeys(("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_SIGNINGKEY_FILE"), "any")
GIVEN["GP_JOURNAL_FILE"] = "journal"
PAIRS = ["ETH-USD", {"name": "BTC-USD", "band": True}]
THIRD = SECOND.follow(start_index=4)
LAST = THIRD.follow(start_index=4, pairs=["ETH-USD"])
MISSING = "has no rules for pairs that its manifest lacks (BTC-USD); add them to spec.pairs"
KEPT = (
    "keeps the rules of pairs that its manifest lacks only until a restart (BTC-USD); keep them in"
    " spec.pairs until their last round"
)


class Member:
    """The source `old` quotes 1 for every pair, and `new` quotes 2."""

    def __init__(self, url, caplog):
        self.url = url
        self.caplog = caplog
        self.path = Path("etc/manifest.yaml").absolute()
        self.chain = EpochChain([FIRST.document])
        self.now_s = START
        self.sources = []
        self.path.parent.mkdir()
        Path("any").write_text("any")
        self.write()

    def write(self, source="old", pairs=("ETH-USD",), fields=None, derived=None, **spec):
        own = {"name": source, "url": f"{self.url}/{source}", "path": ["{pair}"], **(fields or {})}
        spec |= {"pairs": pairs, "price": {"sources": [own], "derived": derived or {}}}
        if pairs is None:
            del spec["pairs"]
        self.path.write_text(json.dumps(make_resource(spec)))

    def start(self, **environ):
        manifest = HostManifest(self.path, environ)
        self.watch = ManifestWatch(manifest, GIVEN)
        self.watch.start(self.chain, self.now_s)
        source = self.make_source(manifest.load_settings(GIVEN), self.chain)
        self.switch = SourceSwitch(source, lambda: self.now_s, self.watch.list_allowed())

    def make_source(self, settings, chain):
        self.sources.append(make_price_source(settings, chain.newest.pairs))
        return self.sources[-1]

    def poll(self):
        """Return the manifest's events since the last poll."""
        self.caplog.clear()
        self.watch.poll(self.chain, self.now_s, self.switch, self.make_source)
        self.switch.poll()
        return [one.message for one in self.caplog.records if one.message != "manifest_differs"]

    def find_problems(self):
        self.poll()
        return [" ".join(one) for one in self.watch.find_problems(self.chain, self.now_s)]

    async def observe(self, now_s):
        """Return the prices of ETH-USD and, if the epoch has it, of BTC-USD."""
        self.now_s, pairs = now_s, self.chain.get_current(now_s).pairs
        self.poll()
        prices = await self.switch.observe(pairs, 30, 30, 100)
        assert tuple(one.pair for one in prices) == pairs
        return [one.price // 10**18 for one in prices[::-1] if one.pair.endswith("-USD")]


@pytest.fixture
async def member(tmp_path, monkeypatch, caplog):
    monkeypatch.chdir(tmp_path)
    caplog.set_level("INFO", "gossip_price")
    with run_node() as server:
        quotes = {"/old": 1, "/new": 2}
        server.serve({at: dict.fromkeys(("ETH-USD", "BTC-USD"), n) for at, n in quotes.items()})
        yield (one := Member(server.url, caplog))
        await one.switch.aclose()


async def test_edit_cannot_make_a_source_read_the_signing_key(member):
    member.start()
    member.write("new", PAIRS, {"headers": {"X-Key": {"file": GIVEN["GP_SIGNINGKEY_FILE"]}}})
    member.chain = BOTH
    assert member.poll() == ["manifest_reloaded"]
    assert await member.observe(START + 60) == [0, 0]
    assert all("named source-keys" in one.detail for one in member.switch.current.describe())
    member.watch.load_saved_settings(BOTH)  # a restart would succeed


async def test_edit_applies_when_the_next_epoch_starts_and_not_before(member):
    member.start()
    member.write("new", PAIRS)
    assert await member.observe(START + 15) == [1]
    member.chain = BOTH
    assert member.poll() == ["manifest_reloaded"]
    assert await member.observe(START + 45) == [1]
    assert await member.observe(START + 60) == [2, 2]
    member.write("old", PAIRS)
    assert await member.observe(START + 75) == [2, 2]


async def test_new_pair_has_its_limits_in_its_first_round(member):
    member.start()
    member.chain = BOTH
    member.poll()
    member.write(pairs=["ETH-USD", {"name": "BTC-USD", "minPrice": 5}])
    assert await member.observe(START + 60) == [1, 0]


async def test_pair_that_the_manifest_forgot_is_observed_once_it_is_listed(member):
    member.start()
    member.chain = BOTH
    assert await member.observe(START + 60) == [1, 0]
    member.write(pairs=PAIRS)
    assert await member.observe(START + 75) == [1, 1]


async def test_unchanged_sources_keep_their_state(member):
    member.start()
    member.write(pairs=PAIRS, api={"rateLimit": 7})
    member.chain = BOTH
    assert member.poll() == ["manifest_needs_restart"]
    assert "GP_RATELIMIT" in member.caplog.records[-1].detail
    assert (await member.observe(START + 60), len(member.sources)) == ([1, 1], 1)


async def test_new_source_is_warmed_up_and_the_old_one_closed(member, monkeypatch):
    member.start()
    member.write("new", PAIRS)
    member.chain = BOTH
    member.now_s = START + 52
    member.poll()
    old, new = member.sources
    async with asyncio.timeout(30):
        while not new.seen:  # noqa: ASYNC110  # the switch has no event for this
            await asyncio.sleep(0.01)
        closed = asyncio.Event()
        close = old.aclose
        monkeypatch.setattr(old, "aclose", lambda: (closed.set(), close())[1])
        await member.observe(START + 60)
        member.poll()
        await closed.wait()


SECRET = {"headers": {"X-Key": {"secret": {"name": "paid", "key": "token"}}}}


@pytest.mark.parametrize(
    ("damage", "reason"),
    [
        (lambda one: one.path.write_text("spec: ["), "manifest.yaml"),
        (lambda one: one.path.write_bytes(b"\xff\x00"), "manifest.yaml"),
        (lambda one: one.path.unlink(), "cannot be read"),
        (lambda one: one.write("new", PAIRS, nonsense=1), "spec.nonsense"),
        (lambda one: one.write("new", PAIRS, networkId="0x" + "ab" * 32), "spec.networkId"),
        (lambda one: one.write("new", PAIRS, SECRET), "and restart the node"),
        (lambda one: one.write("new", PAIRS, {"simulated": True}), "needs a restart"),
    ],
    ids=["syntax", "binary", "deleted", "field", "network", "new secret", "simulated"],
)
async def test_invalid_manifest_keeps_the_old_rules_until_it_is_corrected(member, damage, reason):
    member.start()
    damage(member)
    member.chain = BOTH
    assert member.poll() == ["manifest_invalid"]
    assert reason in member.caplog.records[-1].reason
    assert (member.poll(), member.watch.is_invalid) == ([], True)
    assert await member.observe(START + 60) == [1, 0]
    member.write("new", PAIRS)
    assert await member.observe(START + 75) == [2, 2]
    assert not member.watch.is_invalid


async def test_invalid_manifest_observes_nothing_if_all_pairs_are_new(member):
    member.start()
    member.path.unlink()
    replaced = FIRST.follow(start_index=4, pairs=["BTC-USD"])
    member.chain = EpochChain([FIRST.document, replaced.document])
    assert await member.observe(START + 60) == [0]


async def test_invalid_manifest_does_not_admit_a_pair_without_rules(member):
    member.chain = BOTH
    member.start()
    member.path.write_text("spec: [")
    assert await member.observe(START + 60) == [1, 0]
    assert member.watch.is_invalid


async def test_manifest_given_as_a_credential_needs_a_restart(member):
    member.start(CREDENTIALS_DIRECTORY=str(member.path.parent))
    member.chain = BOTH
    assert (member.poll(), member.poll()) == (["manifest_needs_restart"], [])
    assert member.find_problems() == [f"{MISSING}, and restart the node"]
    assert await member.observe(START + 60) == [1, 0]


@pytest.mark.parametrize(("pairs", "prices"), [(["ETH-USD"], [1, 0]), (None, [1, 1])])
async def test_restart_observes_an_unlisted_pair_only_without_written_pairs(member, pairs, prices):
    member.write(pairs=pairs)
    member.chain = BOTH
    member.now_s = START + 60
    member.start()
    assert await member.observe(START + 60) == prices


def adopt(member, epoch):
    member.chain = EpochChain([*member.chain.documents, epoch.document])


def start_with_both_pairs(member, pairs=PAIRS, **spec):
    member.chain = BOTH
    member.now_s = START + 60
    member.write("old", pairs, **spec)
    member.start()


async def test_forgotten_pair_is_named_from_adoption_until_it_is_listed(member):
    member.start()
    assert member.find_problems() == []
    member.chain = BOTH
    assert member.find_problems() == [MISSING]
    member.write(pairs=PAIRS)
    assert member.find_problems() == []


async def test_every_forgotten_pair_is_named(member):
    pairs = [f"C{number:02}-USD" for number in range(30)]
    member.start()
    adopt(member, FIRST.follow(start_index=4, pairs=pairs))
    assert ", ".join(pairs) in member.find_problems()[0]


async def test_forgotten_pair_gets_its_rules_without_waiting_for_a_pending_epoch(member):
    start_with_both_pairs(member, ["ETH-USD"])
    adopt(member, THIRD)
    member.write("new", PAIRS)
    assert await member.observe(START + 75) == [1, 2]
    assert await member.observe(START + 120) == [2, 2]


async def test_entry_that_is_deleted_between_epochs_is_named(member):
    start_with_both_pairs(member)
    member.write("new")
    assert member.find_problems() == [KEPT]
    assert await member.observe(START + 75) == [1, 1]


async def test_removed_pair_keeps_its_source_and_band_through_an_intermediate_epoch(member):
    start_with_both_pairs(member)
    member.write("new")
    adopt(member, THIRD)
    assert member.find_problems() == [KEPT]
    assert await member.observe(START + 120) == [2, 1]
    prices = await member.switch.observe(THIRD.document.pairs, 30, 30, 100)
    assert [round(one.price / 10**18) for one in prices] == [1, 1, 1, 2]

    adopt(member, LAST)
    assert await member.observe(START + 165) == [2, 1]
    assert await member.observe(START + 180) == [2]
    assert member.find_problems() == []
    old = member.sources[0]
    closed = asyncio.Event()
    close = old.aclose
    old.aclose = lambda: (closed.set(), close())[1]
    await member.observe(START + 300)
    assert closed.is_set()


async def test_kept_pair_shows_in_the_sources_the_metrics_and_the_evidence(member):
    pairs = ["ETH-USD", "USD-ETH"]
    first = make_network(4, pairs=tuple(pairs))
    member.chain = EpochChain([first.document])
    member.write("old", pairs, derived={"USD-ETH": ["ETH-USD"]})
    member.start()
    member.write("new")
    adopt(member, first.follow(start_index=4))
    await member.observe(START + 60)

    switch = member.switch
    assert describe_together(switch.used, None).counted == dict.fromkeys(pairs, 1)
    for pair, source in zip(pairs, ("new", "old"), strict=True):
        answers = to_builtins(describe_together(switch.used, pair).answers)
        assert [one["source"] for one in answers] == [source]
    assert switch.get_failing_since() == {"old": 0, "new": 0}
    assert [one.pair for one in switch.list_outcomes()] == pairs
    assert list(map(switch.count_expected, pairs)) == [1, None]
    steps = trace(*switch.outcomes)
    component = steps[steps["USD-ETH"].inputs["ETH-USD"]]
    assert (steps["ETH-USD"].price, steps["USD-ETH"].price, component.price) == (2, 1, 1)


async def test_dead_market_of_a_kept_pair_gets_no_time_beyond_the_deadline(member):
    start_with_both_pairs(member)
    member.write("new")
    adopt(member, THIRD)
    await member.observe(START + 120)
    for source in member.sources:
        source.observe = AsyncMock(return_value=())
    await member.switch.observe(THIRD.document.pairs, 2, 30, 100)
    assert [source.observe.call_args.args[1:3] for source in member.sources] == [(2, 2), (2, 30)]


@pytest.mark.parametrize(("epochs", "price"), [([THIRD], 2), ([THIRD, LAST], 1)])
async def test_without_a_list_of_pairs_only_a_leaving_one_keeps_its_source(member, epochs, price):
    shared = {"documentRef": {"name": "shared"}}
    start_with_both_pairs(member, None, **shared)
    member.write("new", None, **shared)
    for epoch in epochs:
        adopt(member, epoch)
    assert await member.observe(START + 120) == [2, price]
    assert member.find_problems() == []
