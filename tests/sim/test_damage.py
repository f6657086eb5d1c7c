"""A node replaces a report that its journal drops as damaged, whatever else fails (SYNC-7)."""

from __future__ import annotations

import pytest

from gossip_price_simulator.faults import Fault
from gossip_price_simulator.mutations.days import ignore_dropped_reports
from gossip_price_simulator.plan import START_MS, Options, Plan, make_plan
from gossip_price_simulator.rng import Rng
from gossip_price_simulator.run import run_plan

#: When the report is dropped, relative to a restart. A node that is down learns of it as it starts.
OFFSETS_MS = {"running": -5_000, "down": -1, "restarted": 0}
DOWNTIME_MS = 1_000


def make_damage(node: int, restart_ms: int, when: str, position: int) -> tuple[Fault, ...]:
    """Return the faults that drop a report and, unless `when` is "running", restart its node."""
    drop_ms = restart_ms + OFFSETS_MS[when]
    damage = Fault("damage", drop_ms, drop_ms, node, position)
    restart = Fault("kill", restart_ms - DOWNTIME_MS, restart_ms, node)
    return (damage,) if when == "running" else (restart, damage)


def add_damage(plan: Plan) -> Plan:
    """Add a dropped report to a generated plan, and a restart if the node has no other fault."""
    rng = Rng(plan.seed, "damage")
    byzantine = {attacker.node for attacker in plan.byzantine}
    node = rng.pick([one for one in range(plan.members) if one not in byzantine])
    is_busy = any(fault.node == node or fault.kind == "blackout" for fault in plan.faults)
    when = "running" if is_busy else rng.pick(tuple(OFFSETS_MS))
    restart_ms = rng.between((START_MS + plan.faults_end_ms) // 2, plan.faults_end_ms - 1)
    position = rng.pick((0, 1, rng.below(plan.rounds)))
    return plan._replace(faults=(*plan.faults, *make_damage(node, restart_ms, when, position)))


def make_calm_plan(when: str, position: int) -> Plan:
    """Return a plan whose only fault is a drop early in the last round."""
    plan = make_plan(0, Options(members=4, interval=300, rounds=6, faults=()))
    return plan._replace(faults=make_damage(0, START_MS + 1_507_000, when, position))


@pytest.mark.parametrize("position", [0, 4], ids=["unsettled", "stored"])
@pytest.mark.parametrize("when", OFFSETS_MS)
def test_dropped_report_is_replaced(when: str, position: int) -> None:
    assert not run_plan(make_calm_plan(when, position), hashed=False).violations


@pytest.mark.parametrize("when", ["running", "restarted"], ids=["in memory", "only at peers"])
def test_ignored_drop_is_detected(when: str) -> None:
    outcome = run_plan(make_calm_plan(when, 4), bug=ignore_dropped_reports(), hashed=False)
    assert "replacing" in {violation.checker for violation in outcome.violations}


def test_round_is_not_signed_again_after_all_members_have_dropped_its_report() -> None:
    plan = make_plan(0, Options(faults=("rewind",)))
    # At 245 s, the script restarts the nodes with clocks that are 55 s behind. Position 5 is the
    # round at 225 s, which is not stored yet, so that only the votes remain of it.
    drop_ms = START_MS + 245_000
    drops = [Fault("damage", drop_ms, drop_ms, node, 5) for node in range(plan.members)]
    assert not run_plan(plan._replace(faults=(*plan.faults, *drops)), hashed=False).violations


@pytest.mark.parametrize("seed", range(4))
def test_invariants_hold_with_a_dropped_report_among_other_faults(seed: int) -> None:
    assert not run_plan(add_damage(make_plan(seed)), hashed=False).violations
