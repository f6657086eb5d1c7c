"""The sixth guarantee of docs/reference/pricing.md: an outage never lowers what a pair needs.

Each seed draws the exchanges and contracts of a derived pair's component, and their outages after
a first round without any. OUTAGE_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import os
import random
from collections import Counter

import pytest

from gossip_price.markets.price_bounds import parse_bounds
from support.sources.preset_world import ERRORS, Member, World, make_ticker
from support.sources.rpc_provider import Provider, make_chain_source, make_market

SEEDS = int(os.environ.get("OUTAGE_SEEDS", "40"))
EXCHANGES = ("bitstamp", "cryptocom", "kraken", "bitfinex")
COMPONENT = "VAULT-USD"
DERIVED = "USD-VAULT"
INTERVAL_S = 600
#: With these faults, an exchange is up but has no live market for the component.
NO_MARKET = ("missing", "dead")


def observe(listing, contracts, faults, **options):
    """Return whether each round has a price.

    `contracts` has the number of each endpoint's contract, and `faults` each round's by source.
    """

    def find_fault(name, time_s):
        return faults[int(time_s // INTERVAL_S)].get(name)

    def list_tickers(name, time_s):
        fault = find_fault(name, time_s)
        ticker = make_ticker(1, time_s)
        if fault == "halted":
            ticker = ticker._replace(volume=0)
        tickers = dict.fromkeys(["BTC", "ETH"], ticker)
        changed = {
            "dead": ticker._replace(volume=0),
            "far": make_ticker(4, time_s),
            "wide": make_ticker(1, time_s, spread=0.1),
        }
        if name in listing and fault != "missing":
            tickers["VAULT"] = changed.get(fault, ticker)
        return tickers

    world = World(list_tickers, INTERVAL_S)
    world.fault = find_fault
    sources = list(EXCHANGES)
    for name, number in contracts.items():
        world.providers[name] = Provider()
        sources.append(make_chain_source(name, [make_market(number, COMPONENT)]))
    member = Member(sources, options={"derived": {DERIVED: [COMPONENT]}, **options})
    world.run([member], [DERIVED, "BTC-USD"], len(faults) * INTERVAL_S)
    return [bool(seen.prices[DERIVED]) for seen in member.rounds.values()]


def draw_faults(rng, endpoints):
    share = rng.choice([0.2, 0.6])
    faults = {name: rng.choice([*ERRORS, "hanging", "halted", *NO_MARKET]) for name in EXCHANGES}
    faults |= {name: rng.choice([*ERRORS, "hanging"]) for name in endpoints}
    return {name: fault for name, fault in faults.items() if rng.random() < share}


@pytest.mark.slow
def test_component_needs_the_same_number_of_sources_in_every_outage():
    outcomes = Counter()
    for seed in range(SEEDS):
        rng = random.Random(seed)  # noqa: S311  # seeded
        listing = rng.sample(EXCHANGES, rng.choice([0, 0, 1, 2, 3, 4]))
        contracts = {f"rpc{at}": rng.choice([0, 0, 0, 1]) for at in range(rng.randint(1, 4))}
        min_sources = rng.randint(1, 5)
        faults = [{}, *(draw_faults(rng, contracts) for _ in range(5))]
        live = [
            {contracts.get(name, name) for name in [*listing, *contracts] if name not in down}
            for down in faults
        ]
        needed = max(min_sources, min(2, len(live[0])))
        has_few = len(listing) == 1 or len(live[0]) < needed
        expected = []
        for sources, down in zip(live, faults, strict=True):
            excused = sum(has_few and down.get(name) in NO_MARKET for name in listing)
            expected.append(len(sources) >= min(needed, len(live[0]) - excused))
        assert observe(listing, contracts, faults, min_sources=min_sources) == expected, seed
        outcomes.update(expected[1:])
    assert min(outcomes[True], outcomes[False]) > SEEDS


@pytest.mark.parametrize("fault", NO_MARKET)
@pytest.mark.parametrize(
    ("count", "min_sources", "has_price"),
    [(1, 2, True), (1, 3, True), (2, 2, False), (2, 3, False), (2, 4, True)],
)
def test_missing_market_is_excused_only_for_a_rate_with_few(fault, count, min_sources, has_price):
    faults = [{}, dict.fromkeys(EXCHANGES, fault)]
    priced = observe(EXCHANGES[:count], {"rpc": 0}, faults, min_sources=min_sources)
    assert priced == [True, has_price]


def test_wide_book_does_not_make_up_for_an_outage():
    faults = [{}, {EXCHANGES[0]: "wide", EXCHANGES[1]: "overloaded"}]
    assert observe(EXCHANGES[:3], {"rpc": 0}, faults, min_sources=5) == [True, False]


def test_exchange_that_has_halted_all_markets_is_not_excused():
    faults = [{}, dict.fromkeys(EXCHANGES, "halted")]
    assert observe(EXCHANGES[:1], {"rpc": 0}, faults, min_sources=3) == [True, False]


@pytest.mark.parametrize(("count", "doubt"), [(1, "far"), (3, "wide")])
def test_doubted_quote_is_remembered(count, doubt):
    faults = [dict.fromkeys(EXCHANGES, fault) for fault in (doubt, "overloaded")]
    assert not observe(EXCHANGES[:count], {"rpc": 0}, faults, min_sources=3)[1]


def test_market_that_was_always_dead_is_not_needed():
    faults = [dict.fromkeys(EXCHANGES, fault) for fault in ("dead", "dead", "overloaded")]
    assert all(observe(EXCHANGES, {"rpc": 0}, faults, min_sources=3))


def test_only_the_pairs_own_minimum_holds_after_a_restart_in_an_outage():
    faults = [dict.fromkeys(EXCHANGES, "overloaded")]
    bounds = parse_bounds({COMPONENT: {"minSources": 3}})
    assert observe(EXCHANGES, {"rpc": 0}, faults, min_sources=3) == [True]
    assert observe(EXCHANGES, {"rpc": 0}, faults, min_sources=3, bounds=bounds) == [False]
