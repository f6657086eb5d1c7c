"""The monitor URLs and the alerts fail when consumers lack a price, and only then.

The network is simulated. The state machines, routes, verifier and alert rules are real.
"""

from __future__ import annotations

import random

import pytest

from gossip_price.core.events import DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.verifier import UnprovenError
from support.monitoring.fault_cases import TOKEN, quote, start_world
from support.monitoring.monitored_world import MonitoredWorld
from support.monitoring.scraped_rules import FIRED, FIRING, check_queries, label_alerts
from support.protocol.networks import PAIR, START, make_network
from support.protocol.world import PRICE

pytestmark = pytest.mark.slow

HEALTH = "/api/v1/health"
ALERTS = "/api/v1/alerts"
INTERVALS = (1, 5, 30, 60, 90, 300, 600)


def seeds(quick, total):
    return [*range(quick), *(pytest.param(n, marks=pytest.mark.long) for n in range(quick, total))]


async def passes(world, path=HEALTH, target=0):
    status = (await world.request(target, path)).status_code
    assert status in (200, 503)
    return status == 200


def list_proven(world):
    return world.nodes[0].get_diagnostics(DiagnosticKind.PROVEN)


def is_too_old(world, pair):
    """Return whether a client refuses the pair's newest proven price for its age."""
    document = world.network.document
    place = document.pairs.index(pair)
    newest = max(one.round for one in list_proven(world) if one.prices[place])
    book = EpochBook({document: None}, [document.hash])
    try:
        book.find_current(document.hash, newest, world.wall_ms / 1000)
    except UnprovenError as error:
        return error.reason == "too_old"
    return False


def lose(world, rounds, pairs):
    """Make the sources fail for some pairs in these rounds.

    Member 0 keeps a price of PAIR, as sources that give no price at all are a fault in themselves.
    """
    document = world.network.document
    observe = world.market.observe

    def observe_or_fail(member, asked, true_ms, *limits):
        quotes = observe(member, asked, true_ms, *limits)
        if document.get_round(true_ms // 1000) not in rounds:
            return quotes
        lost = pairs if member else (TOKEN,)
        prices = zip(asked, quotes.prices, strict=True)
        return quotes._replace(prices=tuple(None if pair in lost else one for pair, one in prices))

    world.market.observe = observe_or_fail


def make_world(monkeypatch, rng, interval):
    members = rng.choice((1, 4, 4))
    settle = rng.choice((1, 30))
    network = make_network(members, interval=interval, settle=settle, pairs=(PAIR, TOKEN))
    return MonitoredWorld(network, monkeypatch)


@pytest.mark.parametrize("seed", seeds(len(INTERVALS), 140))
async def test_url_fails_once_a_client_has_refused_a_pair_for_the_settle_time(seed, monkeypatch):
    rng = random.Random(seed)  # noqa: S311  # seeded
    interval = INTERVALS[seed % len(INTERVALS)]
    world = make_world(monkeypatch, rng, interval)
    settle = world.network.document.settle
    lost = set()
    index = 2
    # Each outage is followed by one or two good rounds. The last one outlasts the clients' limit.
    for length in (rng.randint(1, 3), rng.randint(1, 3), 3 + 100 // interval):
        lost.update(map(world.network.round, range(index, index + length)))
        index += length + rng.randint(1, 2)
    lose(world, lost, rng.choice(((TOKEN,), (PAIR, TOKEN))))

    refused_since = None
    checked = 0
    now = START + interval
    while now < world.network.round(index):
        world.run_until(now)
        refused_since = (refused_since or now) if is_too_old(world, TOKEN) else None
        if refused_since and now - refused_since >= settle:
            assert not await passes(world), f"refused for {now - refused_since} s"
            checked += 1
        now += rng.randint(1, 2 + interval // 30)
    assert checked


@pytest.mark.parametrize("seed", seeds(len(INTERVALS), 70))
async def test_one_lost_round_fails_neither_the_url_nor_an_alert(seed, monkeypatch, tmp_path):
    rng = random.Random(seed)  # noqa: S311  # seeded
    interval = INTERVALS[seed % len(INTERVALS)]
    world = make_world(monkeypatch, rng, interval)
    index = 2 + 70 // interval
    lost = world.network.round(index)
    lose(world, {lost}, rng.choice(((TOKEN,), (PAIR, TOKEN))))
    if seed % 3 != 2:
        following = world.network.follow(start_index=index)
        for node in world.nodes:
            world.adopt(node.index, EpochChain([world.network.document, following.document]))

    for now in range(lost - 1, lost + 2 * interval + 45, 1 + interval // 100):
        while world.next_scrape_s <= now:
            world.run_minutes(1)
        world.run_until(now)
        assert await passes(world), (now - lost, world.select(0).site.list_faults())
    assert not any(one.prices[1] for one in list_proven(world) if one.round == lost)
    check_queries(world, world.list_running(), {FIRED: []}, tmp_path)


@pytest.mark.parametrize(("interval", "rounds"), [(60, 3), (120, 2), (600, 2)])
async def test_pair_unpriced_fires_no_later_than_the_url(interval, rounds, monkeypatch, tmp_path):
    world = start_world(monkeypatch, interval=interval)
    quote(dict.fromkeys(range(4)))(world)
    while await passes(world):
        world.run_minutes(1)

    assert sum(not one.prices[1] for one in list_proven(world)) == rounds
    unpriced = FIRING.replace("{", '{alertname="GossipPricePairUnpriced",')
    expected = {unpriced: label_alerts(["PairUnpriced"])}
    check_queries(world, world.list_running(), expected, tmp_path)


@pytest.mark.parametrize("seed", seeds(12, 120))
async def test_url_fails_while_a_sole_member_repeats_rounds(seed, monkeypatch):
    rng = random.Random(seed)  # noqa: S311  # seeded
    interval = rng.choice((15, 60, 600))
    world = MonitoredWorld(make_network(1, interval=interval), monkeypatch)
    node = world.nodes[0]
    newest = world.network.round(12)
    world.run_until(newest + rng.randint(3, interval - 1))
    assert await passes(world)
    node.clock.error_ms = -1000 * rng.choice((interval, rng.randint(interval, 7 * interval)))

    while world.now(node).wall_ms < newest * 1000:
        if rng.random() < 0.2:
            world.restart(0)
            world.run_until_ms(world.true_ms + 100)
        response = await world.request(0, HEALTH)
        assert "has signed this round before" in response.json().get("detail", "")
        world.run_until_ms(world.true_ms + interval * 1000 // 3)

    world.run_until_ms(world.true_ms + (2 * interval + 40) * 1000)
    assert list_proven(world)[-1].round > newest
    assert await passes(world)


@pytest.mark.parametrize("seed", seeds(4, 60))
async def test_restarts_and_clocks_within_the_skew_repeat_no_round(seed, monkeypatch):
    rng = random.Random(seed)  # noqa: S311  # seeded
    members = (1, 4)[seed % 2]
    world = MonitoredWorld(make_network(members, interval=rng.choice((1, 5, 15))), monkeypatch)
    for node in world.nodes:
        node.clock.error_ms = rng.randint(0, 2_000)
    world.run_until(START + 20)

    for _ in range(150):
        if rng.random() < 0.1:
            world.restart(rng.randrange(members), lost_volume=rng.random() < 0.2)
        world.run_until_ms(world.true_ms + rng.choice((1, 50, 400, 1_000)))
        for member in range(members):
            assert "node" not in {one.kind for one in world.select(member).site.list_faults()}


async def test_alerts_url_agrees_with_the_alerts_and_hides_no_outage(monkeypatch, tmp_path):
    world = start_world(monkeypatch, members=1, interval=300)

    async def check(*firing):
        check_queries(world, [0], {FIRING: label_alerts(firing)}, tmp_path)
        assert await passes(world, ALERTS) == (not firing)
        assert await passes(world)
        return (await world.request(0, f"{ALERTS}?_=1")).json().get("detail", "")

    quote({0: PRICE * 11 // 10})(world)
    world.run_minutes(5)
    await check()
    quote({0: PRICE * 2})(world)
    world.run_minutes(5)
    world.select(0).failing_since = {"fund": world.wall_ms / 1000, "kraken": 0}
    world.run_minutes(55)
    assert (await check("Jump")).startswith(f"{TOKEN}: the price jumped by more than 10%")
    assert not await passes(world, ALERTS, "replica")
    world.run_minutes(5)
    await check()
    world.run_minutes(1)
    detail = await check("SourceFailing")
    assert detail.startswith("the source fund has failed since")
    assert "kraken" not in detail
    assert await passes(world, ALERTS, "bootstrap")
