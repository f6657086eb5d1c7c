"""What the monitor URLs and the alerts say of halted and closed pairs.

The network and its sources are simulated. The state machines, the nodes' view of idle pairs, the
routes, the metrics and the alert rules are real.
"""

import pytest

from gossip_price.markets.gates import Gates
from gossip_price.markets.hours import Hours
from support.monitoring.fault_cases import TOKEN, quote, start_world
from support.monitoring.scraped_rules import FIRED, FIRING, check_queries, label_alerts
from support.protocol.networks import PAIR

pytestmark = pytest.mark.slow

#: The world starts on Saturday at 00:00 UTC, which is Friday at 19:00 in New York.
BREAK = Hours("UTC", ("Sat 02:00-Sat 00:30",))
WEEKEND = Hours("America/New_York", ("Mon-Fri 04:00-20:00",))


def set_gates(world, gates, nodes=None):
    world.gates.update(dict.fromkeys(nodes or range(len(world.nodes)), gates))


async def ask(world, route, target=0):
    """Return why a monitor URL fails, or None."""
    response = await world.request(target, f"/api/v1/{route}")
    return response.json()["detail"] if response.status_code == 503 else None


async def get_idle(world):
    return (await world.request(0, "/api/v1/status")).json()["idle"]


@pytest.mark.parametrize(
    ("hours", "minutes", "pairs", "members"),
    [
        (BREAK, 150, (PAIR, TOKEN), 4),
        pytest.param(BREAK, 150, (TOKEN,), 4, marks=pytest.mark.long),
        pytest.param(BREAK, 150, (PAIR, TOKEN), 1, marks=pytest.mark.long),
        pytest.param(WEEKEND, 58 * 60, (PAIR, TOKEN), 4, marks=pytest.mark.long),
    ],
)
async def test_nothing_fires_from_a_closing_until_after_the_opening(
    monkeypatch, tmp_path, hours, minutes, pairs, members
):
    world = start_world(monkeypatch, members)
    world.drop_idle_prices()
    set_gates(world, Gates.of((), dict.fromkeys(pairs, hours)))
    states = set()
    while world.minute < minutes:
        world.run_minutes(1)
        for target in (0, "replica"):
            assert not await ask(world, "health", target), world.minute
        assert not await ask(world, "alerts")
        states |= {one["state"] for one in (await get_idle(world)).values()}
    assert "closed" in states
    assert not await get_idle(world)
    check_queries(world, world.list_running(), {FIRED: []}, tmp_path)


async def test_price_is_overdue_one_allowance_after_the_opening(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    world.drop_idle_prices()
    set_gates(world, Gates.of((), {PAIR: BREAK, TOKEN: BREAK}))
    world.run_minutes(60)
    quote(dict.fromkeys(range(1, 4)), (PAIR, TOKEN))(world)
    while not await ask(world, "health"):
        world.run_minutes(1)
    assert world.minute == pytest.approx(120 + 21.5, abs=3)
    world.run_minutes(3)
    critical = 'group by (alertname) (ALERTS{alertstate="firing", severity="critical"})'
    check_queries(world, [0], {critical: label_alerts(["NoPriceStored"])}, tmp_path)


async def test_restart_does_not_take_the_last_price_for_one_of_other_members(monkeypatch):
    world = start_world(monkeypatch, members=1)
    world.drop_idle_prices()
    set_gates(world, Gates.of([PAIR, TOKEN], {}))
    world.kill(0)
    world.restart(0)
    world.run_minutes(2)
    assert "other members" not in await ask(world, "alerts")


async def test_halt_passes_the_health_check_and_warns(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    world.drop_idle_prices()
    set_gates(world, Gates.of([TOKEN], {}), [0])
    world.run_minutes(12)
    assert "but the other members still sign it" in await ask(world, "alerts")

    set_gates(world, Gates.of([TOKEN], {}))
    world.run_minutes(50)
    assert not await ask(world, "health")
    assert (await ask(world, "alerts")).startswith(f"{TOKEN} is halted; to resume")
    check_queries(world, world.list_running(), {FIRED: label_alerts(["Halted"])}, tmp_path)

    set_gates(world, Gates())
    world.run_minutes(12)
    assert not await ask(world, "alerts")
    check_queries(world, world.list_running(), {FIRING: []}, tmp_path)
