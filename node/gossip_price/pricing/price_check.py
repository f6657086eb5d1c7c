"""Withhold a finished price that is far from its pair's last proven one.

More members do not help if all read the same wrong number. A jump therefore waits until it has
lasted, and the first price after an edit waits until the user has confirmed it.
docs/reference/pricing.md states the rule for users.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping
from decimal import Decimal
from math import ceil
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from gossip_price.markets.plan import Plan
from gossip_price.markets.price_policy import JUMP_DELAY_S, MAX_JUMP_BP, UNBOUNDED, shorten
from gossip_price.markets.readings import digest_readings
from gossip_price.parsing.durations import format_duration
from gossip_price.parsing.history_limits import format_age
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import PRICE_DECIMALS, SourcePrice


class PairRules(NamedTuple):
    """What the check takes from a pair's settings. `reading` is from `digest_readings`."""

    reading: str
    max_jump_bp: int = MAX_JUMP_BP
    jump_delay_s: int = JUMP_DELAY_S
    #: The pairs from which this one is derived, directly or not.
    components: tuple[str, ...] = ()
    is_simulated: bool = False


class EditPolicy(NamedTuple):
    """How far an edit may move a price, and the pairs that the user has confirmed regardless."""

    limit_bp: int
    confirmed: Container[str] = ()


class Query(NamedTuple):
    """The current round. A probe is a query outside a round, whose prices are not signed."""

    round: int
    interval_s: int
    is_probe: bool = False
    #: Returns how long before this query the answers behind a pair's price were fetched.
    find_answer_age_s: Callable[[str], int] = lambda _pair: 0
    #: Returns the round of a pair's last proven price, or 0 if that is unknown.
    find_proven_round: Callable[[str], int] = lambda _pair: 0


class Wait(Struct, frozen=True):
    """A pair's latest `price`, obtained with `reading`, and the `proven` one that it is far from.

    Waits are stored, so a new field needs a default.
    """

    reason: Reason
    first_round: int
    reading: str
    price: int
    proven: int
    #: An edit's first price since `proven`, and how old `proven` was then, or 0 if that is unknown.
    first_price: int = 0
    proven_age_s: int = 0
    #: How long a jump must last, how long it has, and the round up to which that is counted.
    delay_s: int = 0
    lasted_s: int = 0
    counted_round: int | None = None
    #: The price is no longer withheld. It stays here, because other members may still be waiting.
    is_over: bool = False

    def is_same(self, other: Wait) -> bool:
        """Return whether both are states of one wait."""
        return (self.first_round, self.reading) == (other.first_round, other.reading)

    def find_end(self, interval_s: int) -> int | None:
        """Return the first round that can sign a jump, or None if time alone does not end it."""
        if self.reason is not Reason.JUMP or self.lasted_s >= self.delay_s:
            return None
        # A probe starts no count, so that begins with the next round.
        counted = self.counted_round or self.first_round + interval_s
        return counted + ceil((self.delay_s - self.lasted_s) / interval_s) * interval_s

    def is_edit(self, reading: str) -> bool:
        """Return whether this is the wait of the edit that has led to `reading`."""
        return self.reason is Reason.EDIT and self.reading == reading


class LastPrice(NamedTuple):
    """A pair's last proven price, and its round."""

    price: int
    round: int


class CheckState(Struct, frozen=True):
    """All that the check remembers, by pair. `trusted` has the readings that are no edit."""

    trusted: dict[str, str] = {}
    waits: dict[str, Wait] = {}
    #: The pairs whose last proven price is simulated, and so says nothing about another reading.
    #: Each has the round of that price, or 0 while its sources are simulated too.
    simulated: dict[str, int] = {}
    #: The last proven prices, for when the journal has dropped them or belongs to a new key.
    last: dict[str, LastPrice] = {}


class Review(NamedTuple):
    """The next state, and the failure to report in place of each withheld price."""

    state: CheckState
    withheld: dict[str, SourcePrice]


def make_rules(plan: Plan) -> dict[str, PairRules]:
    """Return the rules of the plan's pairs."""
    simulated: set[str] = set()
    for source in plan.sources:
        if source.simulated:
            simulated.update(plan.by_source[source.name].requested)
    rules = {}
    for pair, reading in digest_readings(plan).items():
        bounds = plan.bounds.get(pair, UNBOUNDED)
        rules[pair] = PairRules(
            reading,
            max_jump_bp=bounds.max_jump or MAX_JUMP_BP,
            jump_delay_s=bounds.jump_delay or JUMP_DELAY_S,
            components=tuple(sorted(plan.list_components(pair) - {pair})),
            is_simulated=bool(simulated) and simulated.issuperset(_list_read(plan, pair)),
        )
    return rules


def review(
    state: CheckState,
    query: Query,
    *,
    prices: Mapping[str, int],
    proven: Mapping[str, int],
    rules: Mapping[str, PairRules],
    max_edit_bp: int,
) -> Review:
    """Check the price of each pair in `rules`, which is 0 if the sources gave none.

    `proven` has the last proven prices.
    """
    newly_trusted = {}
    waits = dict(state.waits)
    withheld = {}
    edited = []
    simulated = _find_simulated(state, query)
    for pair, own in rules.items():
        price = prices[pair]
        is_edited = state.trusted.get(pair) != own.reading
        if is_edited and (pair not in state.trusted or pair in simulated):
            newly_trusted[pair] = own.reading  # this is no edit, even if it gives no price
            is_edited = False
        before = waits.pop(pair, None)
        reference = proven.get(pair)

        if not price:
            if before and (is_edited or before.reason is Reason.JUMP):
                waits[pair] = before  # an outage ends no wait, but a revert does
            continue
        # Another member may still supply a reference between a probe and the round.
        if is_edited and (reference or not query.is_probe):
            edited.append(pair)
        if not reference:
            continue

        wait = None
        if is_edited:
            found = _start_edit_wait(pair, own.reading, price, reference, query)
            wait = _check_edit(found, before, max_edit_bp)
        if wait is None and _is_far(price, reference, own.max_jump_bp):
            found = Wait(Reason.JUMP, query.round, own.reading, price, reference)
            wait = _count_jump(found, before, query, own, query.find_answer_age_s(pair))
        if wait is not None:
            waits[pair] = wait
            if not wait.is_over:
                withheld[pair] = _fail(pair, wait.reason, describe_wait(pair, wait))

    if withheld:
        withheld |= _withhold_derived(withheld, prices, rules)
    newly_trusted |= {pair: rules[pair].reading for pair in edited if pair not in withheld}
    trusted = state.trusted | newly_trusted if newly_trusted else state.trusted
    simulated |= _mark_simulated(trusted, rules)
    return Review(replace(state, trusted=trusted, waits=waits, simulated=simulated), withheld)


def list_edited(state: CheckState, rules: Mapping[str, PairRules]) -> list[str]:
    """Return the pairs with an edit that nothing has confirmed yet."""
    trusted = state.trusted
    return [pair for pair, own in rules.items() if trusted.get(pair, own.reading) != own.reading]


def confirm(
    state: CheckState,
    edited: Iterable[str],
    *,
    proven: Mapping[str, int],
    rules: Mapping[str, PairRules],
    policy: EditPolicy,
) -> CheckState:
    """Trust the edits that the user or the other members have confirmed. A jump still waits.

    The other members confirm an edit by proving the price that this member last withheld. In a fast
    market, its next price would be too far from theirs again.
    """
    confirmed = {}
    for pair in edited:
        reading = rules[pair].reading
        wait = state.waits.get(pair)
        is_proven = False
        if wait and wait.is_edit(reading) and proven[pair] != wait.proven:
            is_proven = not _is_far(wait.price, proven[pair], policy.limit_bp)
        if is_proven or pair in policy.confirmed:
            confirmed[pair] = reading
    if not confirmed:
        return state
    waits = {
        pair: wait
        for pair, wait in state.waits.items()
        if pair not in confirmed or wait.reason is Reason.JUMP
    }
    return replace(state, trusted=state.trusted | confirmed, waits=waits)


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
    return replace(state, trusted=trusted, waits=waits)


def forget_jumps(state: CheckState, pairs: Container[str]) -> CheckState:
    """Forget the jumps of these idle pairs, so that a wait starts from zero when they return."""
    waits = {
        pair: wait
        for pair, wait in state.waits.items()
        if pair not in pairs or wait.reason is not Reason.JUMP
    }
    return replace(state, waits=waits)


def keep_pairs(state: CheckState, pairs: frozenset[str]) -> CheckState:
    """Forget all other pairs."""
    return CheckState(
        trusted={pair: reading for pair, reading in state.trusted.items() if pair in pairs},
        waits={pair: wait for pair, wait in state.waits.items() if pair in pairs},
        simulated={pair: since for pair, since in state.simulated.items() if pair in pairs},
        last={pair: last for pair, last in state.last.items() if pair in pairs},
    )


def describe_wait(pair: str, wait: Wait) -> str:
    """Return both prices, and what ends the wait."""
    too_far = f"too far from the last proven {show_price(wait.proven)}"
    command = f"`gossip-price accept {pair}`"
    if wait.reason is Reason.EDIT:
        age = f", which was {format_age(wait.proven_age_s)} old" if wait.proven_age_s else ""
        return (
            f"the edited sources gave {show_price(wait.first_price)}, {too_far} (maxRolloutChange)"
            f"{age}, and now give {show_price(wait.price)}; revert the edit and restart, or confirm"
            f" it with {command}"
        )
    end = f"that has lasted {format_duration(wait.delay_s)}"
    if wait.lasted_s >= wait.delay_s:
        end = "two prices in a row are within that limit and the sources have answered again"
    return (
        f"the sources give {show_price(wait.price)}, {too_far} (maxJump); wait until {end}, or"
        f" confirm it with {command}"
    )


def show_price(units: int) -> str:
    """Format a price for a message."""
    return shorten(Decimal(units).scaleb(-PRICE_DECIMALS))


def _find_simulated(state: CheckState, query: Query) -> dict[str, int]:
    """Return `state.simulated` without the pairs for which a real price has been proven since."""
    rounds = {pair: query.find_proven_round(pair) for pair in state.simulated}
    return {pair: rounds[pair] for pair in rounds if state.simulated[pair] in (0, rounds[pair])}


def _mark_simulated(trusted: Mapping[str, str], rules: Mapping[str, PairRules]) -> dict[str, int]:
    """Return the entries of `CheckState.simulated` for the pairs that sign simulated prices."""
    return {
        pair: 0 for pair, own in rules.items() if own.is_simulated and trusted[pair] == own.reading
    }


def _list_read(plan: Plan, pair: str) -> set[str]:
    """Return the pair, or the components that are read from sources in its place."""
    return plan.list_components(pair) - plan.derived.keys()


def _start_edit_wait(pair: str, reading: str, price: int, proven: int, query: Query) -> Wait:
    proven_round = query.find_proven_round(pair) or query.round
    age_s = max(0, query.round - proven_round)
    return Wait(
        Reason.EDIT, query.round, reading, price, proven, first_price=price, proven_age_s=age_s
    )


def _check_edit(found: Wait, before: Wait | None, limit_bp: int) -> Wait | None:
    """Return the wait of an edited pair, or None if its price confirms the edit."""
    wait = found
    if before and before.is_edit(found.reading):
        wait = replace(found, first_round=before.first_round)
        if found.proven == before.proven:
            # A market that drifts to the old price does not prove the edit right.
            wait = replace(wait, first_price=before.first_price, proven_age_s=before.proven_age_s)
    return wait if _is_far(wait.first_price, wait.proven, limit_bp) else None


def _count_jump(
    found: Wait, before: Wait | None, query: Query, rules: PairRules, answer_age_s: int
) -> Wait:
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
            answer_age_s = 0
        if not is_repeated:
            wait = replace(wait, first_round=query.round)  # an acceptance was for another price

    if not query.is_probe:
        passed_s = 0 if wait.counted_round is None else query.round - wait.counted_round
        # No outage, restart or clock step may shorten a wait.
        added_s = max(0, min(passed_s, query.interval_s))
        wait = replace(wait, lasted_s=wait.lasted_s + added_s, counted_round=query.round)
    # A reused answer shows only how long the price had lasted when it was fetched.
    has_lasted = wait.lasted_s - answer_age_s >= rules.jump_delay_s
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
