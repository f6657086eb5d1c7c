"""A member signs no halted or closed pair, and every other one, whatever is saved meanwhile.

The manifest, the sources and the price check are real. The API and the journal are imitated.
"""

import os
import random

import pytest

from support.sources.guarded_member import ACME, ETH, GuardedMember, make_spec

SEEDS = range(int(os.environ.get("CHECK_SEEDS", "12")))
DAY_S = 86_400
DERIVED = "ACME-ETH"


def make_hours(closed):
    """Return hours that are closed in these minutes of each day."""
    periods = [f"Mon-Sun 00:{minute:02}-00:{minute + 1:02}" for minute in closed]
    return {"zone": "UTC", "open": ["Mon-Sun"], "closed": periods}


def make_full_spec(entry):
    spec = make_spec(limits={"band": True, **entry}, derived={DERIVED: [ACME, ETH]})
    spec["pairs"].append({"name": DERIVED})
    return spec


@pytest.mark.parametrize("seed", SEEDS)
async def test_idle_pair_is_never_signed_and_its_jump_waits_from_zero(tmp_path, seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    member = GuardedMember(tmp_path)
    valid = {}
    await member.start(make_full_spec(valid))
    await member.run_round()
    is_halted, closed = False, []
    proven = price = 1
    lasted = 0
    for minute in range(2, 58):
        action = rng.randrange(9)
        if action < 2:
            is_halted = rng.random() < 0.4
            closed = rng.sample(range(58), rng.choice([0, 12]))
            valid = {"halted": is_halted} | ({"hours": make_hours(closed)} if closed else {})
            member.save(make_full_spec(valid) | rng.choice([{}, {"nodes": "invalid"}]))
            if minute - 1 in closed:
                lasted = 0  # the new hours close the round that is still running
        elif action == 2:
            mistyped = make_full_spec({"haltd": False, "hourz": {}})
            member.save(rng.choice(["", "spec: [", {"pairs": [ETH]}, mistyped]))
        elif action == 3:
            await member.guard.aclose()
            await member.start(make_full_spec(valid), may_probe=True)
        elif action == 4:
            price = 101 - price

        signed = await member.run_round(ACME=price, ETH=2000 + minute)
        assert ETH in signed
        if is_halted or minute in closed:
            assert signed.keys() == {ETH}
            lasted = 0
            continue
        lasted = 0 if price == proven else lasted + 1
        assert (ACME in signed) == (price == proven or lasted > 2), minute
        assert ACME in signed or signed.keys() == {ETH}
        if ACME in signed:
            proven, lasted = price, 0


async def test_halt_between_two_rounds_ends_the_wait_of_a_jump(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    assert await member.offer(1, 100, 100) == [1, None, None]
    member.save(make_spec(limits={"halted": True}))
    assert not member.guard.list_waits()
    member.save(make_spec())
    assert await member.offer(100, 100, 100) == [None, None, 100]


async def test_jump_is_not_shown_as_withheld_while_its_sources_give_no_price(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    await member.offer(1, 100)
    assert member.guard.list_waits().keys() == {ACME}
    await member.offer(None)
    assert not member.guard.list_waits()


async def test_halt_that_arrives_during_a_query_drops_its_price(tmp_path):
    member = GuardedMember(tmp_path)
    respond = member._respond

    def halt_and_respond(request):
        member.save(make_spec(limits={"halted": True}))
        return respond(request)

    member._respond = halt_and_respond
    await member.start(make_spec())
    assert await member.offer(1) == [None]


async def test_dropped_price_confirms_no_edit(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    assert await member.offer(1) == [1]
    await member.start(make_spec({"scale": 2}, limits={"halted": True}), may_probe=True)
    assert await member.offer(0.5, 1) == [None, None]
    assert not member.guard.list_waits()
    member.save(make_spec({"scale": 2}))
    assert await member.offer(1, 1, 1, 1) == [None] * 4


async def test_halted_rate_converts_no_quote(tmp_path):
    member = GuardedMember(tmp_path)
    spec = make_spec({"quotes": {"USD": "ETH"}}, components=[])
    await member.start(spec)
    assert await member.offer(0.5) == [1000]
    spec["pairs"][1]["halted"] = True
    member.save(spec)
    assert await member.run_round() == {}


async def test_vendor_that_freezes_on_monday_is_stale_within_its_max_age(tmp_path):
    member = GuardedMember(tmp_path)
    dated = {"timePath": ["time"], "maxAge": "10m"}
    hours = {"zone": "America/New_York", "open": ["Mon-Fri 09:30-16:00"]}
    await member.start(make_spec(dated, limits={"hours": hours}))
    member.now_s += 2 * DAY_S + 14 * 3_600 + 27 * 60  # it starts on Saturday
    assert await member.offer(1, 1, 1, 1) == [None, None, 1, 1]
    member.frozen_s = member.now_s
    assert await member.offer(*[1] * 12) == [1] * 10 + [None] * 2
