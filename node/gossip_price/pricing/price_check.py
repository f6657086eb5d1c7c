"""Withhold a finished price that is far from its pair's last proven one.

More members do not help if all read the same wrong number. A jump therefore waits until it has
lasted, and the first price after an edit waits until the user has confirmed it.
docs/reference/pricing.md states the rule for users.
"""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from gossip_price.markets.plan import Plan
from gossip_price.markets.price_policy import JUMP_DELAY_S, MAX_JUMP_BP, UNBOUNDED, shorten
from gossip_price.markets.readings import digest_readings
from gossip_price.parsing.durations import format_duration
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import PRICE_DECIMALS, SourcePrice


class PairRules(NamedTuple):
    """What the check takes from a pair's settings. `reading` is from `digest_readings`."""

    reading: str
    max_jump_bp: int = MAX_JUMP_BP
    jump_delay_s: int = JUMP_DELAY_S
    #: The pairs from which this one is derived, directly or not.
    components: tuple[str, ...] = ()


class Query(NamedTuple):
    """The current round. A probe is a query outside a round, whose prices are not signed."""

    round: int
    interval_s: int
    is_probe: bool = False


class Wait(Struct, frozen=True):
    """A pair's latest `price`, obtained with `reading`, and the `proven` one that it is far from.

    Waits are stored, so a new field needs a default.
    """

    reason: Reason
    first_round: int
    reading: str
    price: int
    proven: int
    #: An edit's first price since `proven`.
    first_price: int = 0
    #: How long a jump must last, how long it has, and the round up to which that is counted.
    delay_s: int = 0
    lasted_s: int = 0
    counted_round: int | None = None
    #: The price is no longer withheld. It stays here, because other members may still be waiting.
    is_over: bool = False

    def is_same(self, other: Wait) -> bool:
        """Return whether both are states of one wait."""
        return (self.first_round, self.reading) == (other.first_round, other.reading)


class CheckState(Struct, frozen=True):
    """All that the check remembers, by pair. `trusted` has the readings that are no edit."""

    trusted: dict[str, str] = {}
    waits: dict[str, Wait] = {}


class Review(NamedTuple):
    """The next state, and the failure to report in place of each withheld price."""

    state: CheckState
    withheld: dict[str, SourcePrice]


def make_rules(plan: Plan) -> dict[str, PairRules]:
    """Return the rules of the plan's pairs."""
    polls_s = {one.name: one.poll_interval_s for one in plan.sources if one.poll_interval_s}
    rules = {}
    for pair, reading in digest_readings(plan).items():
        bounds = plan.bounds.get(pair, UNBOUNDED)
        rules[pair] = PairRules(
            reading,
            max_jump_bp=bounds.max_jump or MAX_JUMP_BP,
            jump_delay_s=bounds.jump_delay or _find_default_delay_s(plan, pair, polls_s),
            components=tuple(sorted(plan.list_components(pair) - {pair})),
        )
    return rules


def review(
    state: CheckState,
    query: Query,
    *,
    prices: Mapping[str, int],
    proven: Mapping[str, int],
    rules: Mapping[str, PairRules],
    max_edit_bp: int | None,
) -> Review:
    """Check the price of each pair in `rules`, which is 0 if the sources gave none.

    `proven` has the last proven prices. Edits are not checked if `max_edit_bp` is None.
    """
    trusted = dict(state.trusted)
    waits = dict(state.waits)
    withheld = {}
    edited = []
    for pair, own in rules.items():
        price = prices[pair]
        # A pair's first reading is no edit, even if it gives no price.
        is_edited = trusted.setdefault(pair, own.reading) != own.reading
        before = waits.pop(pair, None)
        # A wait can outlast the journal's prices.
        reference = proven.get(pair, before.proven if before else 0)

        if not price:
            if before and (is_edited or before.reason is Reason.JUMP):
                waits[pair] = before  # an outage ends no wait, but a revert does
            continue
        if is_edited:
            edited.append(pair)
        if not reference:
            continue

        wait = None
        if is_edited and max_edit_bp is not None:
            found = Wait(Reason.EDIT, query.round, own.reading, price, reference, first_price=price)
            wait = _check_edit(found, before, max_edit_bp)
        if wait is None and _is_far(price, reference, own.max_jump_bp):
            found = Wait(Reason.JUMP, query.round, own.reading, price, reference)
            wait = _count_jump(found, before, query, own)
        if wait is not None:
            waits[pair] = wait
            if not wait.is_over:
                withheld[pair] = _fail(pair, wait.reason, describe_wait(pair, wait))

    if withheld:
        withheld |= _withhold_derived(withheld, prices, rules)
    if not query.is_probe:
        trusted |= {pair: rules[pair].reading for pair in edited if pair not in withheld}
    return Review(CheckState(trusted, waits), withheld)


def accept(state: CheckState, accepted: Mapping[str, Wait]) -> CheckState:
    """End the waits that the user has accepted, for the price that the user saw in each."""
    trusted = dict(state.trusted)
    waits = dict(state.waits)
    for pair, seen in accepted.items():
        wait = waits.get(pair)
        if wait is not None and wait.is_same(seen) and not wait.is_over:
            trusted[pair] = seen.reading
            # A price that is far from the accepted one is then a new jump.
            waits[pair] = replace(seen, reason=Reason.JUMP, is_over=True)
    return CheckState(trusted, waits)


def keep_pairs(state: CheckState, pairs: frozenset[str]) -> CheckState:
    """Forget all other pairs."""
    return CheckState(
        trusted={pair: reading for pair, reading in state.trusted.items() if pair in pairs},
        waits={pair: wait for pair, wait in state.waits.items() if pair in pairs},
    )


def describe_wait(pair: str, wait: Wait) -> str:
    """Return both prices, and what ends the wait."""
    too_far = f"too far from the last proven {show_price(wait.proven)}"
    command = f"`gossip-price accept {pair}`"
    if wait.reason is Reason.EDIT:
        return (
            f"the edited sources gave {show_price(wait.first_price)}, {too_far} (maxRolloutChange),"
            f" and now give {show_price(wait.price)}; revert the edit and restart, or confirm it"
            f" with {command}"
        )
    end = f"that has lasted {format_duration(wait.delay_s)}"
    if wait.lasted_s >= wait.delay_s:
        end = "two prices in a row are within that limit"
    return (
        f"the sources give {show_price(wait.price)}, {too_far} (maxJump); wait until {end}, or"
        f" confirm it with {command}"
    )


def show_price(units: int) -> str:
    """Format a price for a message."""
    return shorten(Decimal(units).scaleb(-PRICE_DECIMALS))


def _find_default_delay_s(plan: Plan, pair: str, polls_s: Mapping[str, int]) -> int:
    """Return a delay that outlasts one answer of an input whose sources are all polled."""
    delay_s = JUMP_DELAY_S
    for part in plan.list_inputs(pair) if polls_s else ():
        if row := plan.find_row(part):
            answer_s = min((polls_s.get(name, 0) for name in row.origins), default=0)
            delay_s = max(delay_s, answer_s + 1)
    return delay_s


def _check_edit(found: Wait, before: Wait | None, limit_bp: int) -> Wait | None:
    """Return the wait of an edited pair, or None if its price confirms the edit."""
    wait = found
    if before and before.reason is Reason.EDIT and before.reading == found.reading:
        wait = replace(found, first_round=before.first_round)
        if found.proven == before.proven:
            # A market that drifts to the old price does not prove the edit right.
            wait = replace(wait, first_price=before.first_price)
    return wait if _is_far(wait.first_price, wait.proven, limit_bp) else None


def _count_jump(found: Wait, before: Wait | None, query: Query, rules: PairRules) -> Wait:
    """Return the wait of a pair whose price has jumped, with the time that it has lasted."""
    wait = found
    is_repeated = False
    if before and _is_same_jump(found, before, rules):
        wait = replace(before, reading=found.reading, price=found.price, proven=found.proven)
        # One wrong answer must not be signed because it ends another price's wait.
        is_repeated = not _is_far(found.price, before.price, rules.max_jump_bp)
        if before.is_over:
            # An accepted jump counts as one that has lasted.
            wait = replace(wait, lasted_s=max(wait.lasted_s, rules.jump_delay_s))
        if not is_repeated:
            wait = replace(wait, first_round=query.round)  # an acceptance was for another price

    if not query.is_probe:
        passed_s = 0 if wait.counted_round is None else query.round - wait.counted_round
        # No outage, restart or clock step may shorten a wait.
        added_s = max(0, min(passed_s, query.interval_s))
        wait = replace(wait, lasted_s=wait.lasted_s + added_s, counted_round=query.round)
    has_lasted = wait.lasted_s >= rules.jump_delay_s
    return replace(wait, delay_s=rules.jump_delay_s, is_over=has_lasted and is_repeated)


def _is_same_jump(found: Wait, before: Wait, rules: PairRules) -> bool:
    """Return whether a price continues a jump, so that it inherits the time that this has lasted.

    A wrong unit must not. A fall that goes on must, even if a step exceeds a tight `maxJump`.
    """
    is_unproven = _is_far(before.price, found.proven, rules.max_jump_bp)
    is_same_side = (found.price > found.proven) == (before.price > found.proven)
    is_near = not _is_far(found.price, before.price, max(rules.max_jump_bp, MAX_JUMP_BP))
    return before.reason is Reason.JUMP and is_unproven and is_same_side and is_near


def _withhold_derived(
    withheld: Mapping[str, SourcePrice], prices: Mapping[str, int], rules: Mapping[str, PairRules]
) -> dict[str, SourcePrice]:
    derived = {}
    for pair, own in rules.items():
        component = next((withheld[one] for one in own.components if one in withheld), None)
        if component is not None and prices[pair] and pair not in withheld:
            detail = f"component {component.pair} is withheld: {component.detail}"
            derived[pair] = _fail(pair, component.reason, detail)
    return derived


def _fail(pair: str, reason: str, detail: str) -> SourcePrice:
    return SourcePrice(pair, 0, reason=reason, detail=detail)


def _is_far(one: int, other: int, limit_bp: int) -> bool:
    """Return whether the higher price exceeds the lower by more than the limit."""
    low, high = (one, other) if one < other else (other, one)
    return (high - low) * 10_000 > low * limit_bp
