"""Generated markets, edits, restarts and outages against the check of the last proven price.

The manifests, sources, check, files and command are real. The API and the journal are imitated, and
the members' observations are combined by the protocol's rule.
"""

import math
import os
import random
from decimal import Decimal

import pytest

from gossip_price.core.observations import compute_price
from support.sources.guarded_member import ACME, ETH, ONE, GuardedMember, make_spec

SEEDS = range(int(os.environ.get("CHECK_SEEDS", "24")))


def is_far(one, other, ratio):
    return max(one, other) > min(one, other) * ratio


async def disturb(rng, member):
    """Return a member's price in the current round, or 0, after possible restarts and outages."""
    if rng.random() < 0.1:
        return 0  # it is down
    if rng.random() < 0.15:
        member.market["ACME"] = None
    if rng.random() < 0.1:
        await member.start(may_probe=rng.random() < 0.5)
    observed = await member.observe()
    while rng.random() < 0.05:
        await member.start(may_probe=rng.random() < 0.5)
        observed = await member.observe()
    assert ETH in observed
    return observed.get(ACME, 0)


@pytest.mark.parametrize("seed", SEEDS)
async def test_no_brief_jump_is_signed_and_every_lasting_one_is(tmp_path, seed):
    rng = random.Random(seed)  # noqa: S311  # not for secrets
    interval_s, delay_s = rng.choice([(30, None), (45, None), (600, None), (5, 12), (60, 60)])
    rounds_needed = math.ceil((delay_s or 120) / interval_s)
    count, quorum = rng.choice([(1, 1), (1, 1), (4, 3)])
    members = [GuardedMember(tmp_path / str(number), interval_s) for number in range(count)]
    signed = Decimal(1)
    for member in members:
        await member.start(make_spec(limits={"jumpDelay": delay_s}))
        await member.run_round()

    # No level recurs, because a member cannot tell two jumps to it apart if it misses the return.
    levels = [Decimal(10) ** power for power in rng.sample([*range(-9, 0), *range(1, 10)], 10)]
    brief = lasting = 0
    for level in levels:
        for target in (level, None)[: rng.randint(1, 2)]:
            centre = target or signed
            seen = [0] * count
            for elapsed in range(rng.randint(1, 2 * rounds_needed + 3)):
                price = centre * rng.randint(90, 110) / 100
                observed, ready = [], 0
                for index, member in enumerate(members):
                    member.now_s += interval_s
                    member.market["ACME"] = price
                    member.guard.withheld = {}
                    observed.append(await disturb(rng, member))
                    if observed[-1] or ACME in member.guard.withheld:
                        seen[index] += 1
                        ready += seen[index] > rounds_needed or not is_far(price, signed, 5)
                result = compute_price(list(filter(None, observed)), quorum, 100)
                assert bool(result) == (ready >= quorum)
                if is_far(price, signed, 5):
                    assert not result or elapsed >= rounds_needed
                    lasting += bool(result)
                    brief += not result
                if result:
                    signed = Decimal(result) / ONE
                    for member in members:
                        member.proven[ACME] = result
    assert brief
    assert lasting


@pytest.mark.parametrize("seed", SEEDS)
async def test_edit_is_signed_only_if_small_or_accepted_and_other_changes_cost_nothing(
    tmp_path, seed
):
    rng = random.Random(seed)  # noqa: S311  # not for secrets
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    await member.run_round()
    market = signed = Decimal(1)
    scale = signed_scale = "1"
    #: Whether the scale in use is confirmed, or None before its first price.
    is_confirmed = True
    refused = None
    for _ in range(50):
        action = rng.choice(["edit", "revert", "harmless", "restart", "accept", "none", "none"])
        if action in ("edit", "revert"):
            scale = (
                rng.choice(["1", "1.02", "1.1", "0.5", "2"]) if action == "edit" else signed_scale
            )
            is_confirmed = True if scale == signed_scale else False if scale == refused else None
        if action == "accept" and scale == refused and not is_confirmed:
            assert member.accept(ACME) == 0
            is_confirmed = True
            must_have_price = True
        else:
            must_have_price = False
        if action in ("edit", "revert", "harmless", "restart"):
            harmless = {"maxAge": rng.randint(60, 99), "aliases": {"BTC": f"X{rng.randint(0, 9)}"}}
            limits = {"maxPrice": rng.randint(10**9, 10**10), "maxJump": "9999999%"}
            await member.start(make_spec({"scale": scale, **harmless}, limits=limits))

        market *= rng.choice([1, 1, 1, Decimal("0.5"), 2, Decimal("1.03"), Decimal("0.9")])
        market = round(market, 12)
        has_price = must_have_price or rng.random() < 0.8
        prices = await member.run_round(ACME=market if has_price else None)
        assert ETH in prices
        if scale == signed_scale:
            refused = None
        if not has_price:
            continue
        price = market * Decimal(scale)
        if is_confirmed is None:
            is_confirmed = not is_far(price, signed, Decimal("1.05"))
        assert (ACME in prices) == is_confirmed
        if is_confirmed:
            signed, signed_scale, refused = price, scale, None
        else:
            refused = scale


@pytest.mark.parametrize("seed", SEEDS)
async def test_move_beyond_a_tight_limit_is_signed_once_it_has_lasted_and_repeats(tmp_path, seed):
    rng = random.Random(seed)  # noqa: S311  # not for secrets
    member = GuardedMember(tmp_path)
    await member.start(make_spec(limits={"maxJump": "10%", "jumpDelay": "3m"}))
    await member.run_round()
    limit = Decimal("1.1")
    market = signed = Decimal(1)
    since_signed = []
    for _ in range(60):
        market = round(market * Decimal(rng.choice(["1", "1", "1.02", "0.97", "0.85", "1.2"])), 12)
        price = market / 2 if rng.random() < 0.1 else market
        if rng.random() < 0.1:
            await member.start()
        if rng.random() < 0.1:
            await member.offer(None)
        since_signed.append(price)
        latest = since_signed[-4:]
        has_lasted = len(latest) == 4 and len({one > signed for one in latest}) == 1
        is_due = not is_far(price, signed, limit) or (
            has_lasted and not is_far(*latest[-2:], limit)
        )
        assert (await member.offer(price) != [None]) == is_due
        if is_due:
            signed, since_signed = price, []
