"""Applies the price check between a member's sources and its state machine."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from msgspec.structs import replace

from gossip_price.adapters.wait_files import WaitFileError, WaitFiles
from gossip_price.markets.gates import Idle, spread
from gossip_price.markets.plan import Plan
from gossip_price.network.bands import find_bands
from gossip_price.network.document import Document
from gossip_price.network.status_response import WITHHOLDS
from gossip_price.pricing import price_check
from gossip_price.pricing.price_check import (
    CheckState,
    EditPolicy,
    LastPrice,
    PairRules,
    Query,
    Wait,
)
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice
from gossip_price.runtime.own_problems import OwnProblem
from gossip_price.runtime.source_switch import SourceSwitch

log = logging.getLogger(__name__)

#: How often the last proven prices are saved. After a crash, the journal has the newer ones.
_SAVE_INTERVAL_S: Final = 3_600


class PriceGuard:
    """A `ports.PriceSource` that gives the prices of `switch`, unless idle or withheld.

    The sources' own views still have those prices, because the operator compares them.
    `get_proven` returns the last proven prices that the journal knows, `find_round` the round of
    such a price, `find_gated` the result of `Gates.find_idle`, and `get_current` the active epoch.
    """

    def __init__(
        self,
        switch: SourceSwitch,
        files: WaitFiles,
        *,
        get_policy: Callable[[], EditPolicy],
        get_proven: Callable[[], Mapping[str, int]],
        find_round: Callable[[str], int | None],
        get_current: Callable[[], Document],
        wall_s: Callable[[], int],
        find_gated: Callable[[int], Mapping[str, Idle]] = lambda _round: {},
    ) -> None:
        #: The failure that replaced each withheld price in the latest query.
        self.withheld: Mapping[str, SourcePrice] = {}
        #: The same, and the idle pairs of that query.
        self.dropped: Mapping[str, SourcePrice] = {}
        self._find_gated = find_gated
        self._switch = switch
        self._files = files
        self._get_policy = get_policy
        self._get_proven = get_proven
        self._find_round = find_round
        self._get_current = get_current
        self._wall_s = wall_s
        self._file_error = ""
        self._state = self._saved = self._load()
        #: The last proven prices, even after the journal has dropped them or the clock is set back.
        self._proven = {pair: wait.proven for pair, wait in self._state.waits.items()}
        self._proven |= {pair: last.price for pair, last in self._state.last.items()}
        #: When those prices were last put into the state, and how many there were.
        self._kept_s = 0
        self._kept_count = 0
        self._plans: Sequence[Plan] = ()
        self._rules: dict[str, PairRules] = {}
        #: The pairs with an edit that nothing has confirmed yet.
        self._edited: list[str] = []
        # The status shows an edit from the start, and a node records its first settings even if it
        # is not a member yet.
        plan = switch.current.plan
        no_prices = [SourcePrice(pair, 0) for pair in plan.pairs]
        query = self._make_query(is_probe=True)
        self._review(query, no_prices, [plan], find_gated(query.round))

    async def observe(
        self, pairs: Sequence[str], deadline_s: float, last_s: float, max_deviation_bp: int
    ) -> tuple[SourcePrice, ...]:
        """Return each pair's price, or 0 with a failure reason. A band follows its pair."""
        query = self._make_query(is_probe=False)
        gated = self._find_gated(query.round)
        prices = await self._switch.observe(pairs, deadline_s, last_s, max_deviation_bp, gated)
        gated = {**gated, **self._find_gated(query.round)}  # a halt may have arrived meanwhile
        self._review(query, prices, [outcome.plan for outcome in self._switch.outcomes], gated)
        if not self.dropped:
            return prices
        failures = dict(self.dropped)
        for pair, edges in find_bands(pairs).items():
            if failure := self.dropped.get(pair):
                failures |= {edge: SourcePrice(edge, 0, reason=failure.reason) for edge in edges}
        return tuple(failures.get(one.pair, one) for one in prices)

    async def probe(self, pairs: Sequence[str], deadline_s: float) -> None:
        """Query the sources outside a round, so that failures and waits show before the first."""
        source = self._switch.current
        query = self._make_query(is_probe=True)
        gated = self._find_gated(query.round)
        prices = await source.probe(self._switch.list_allowed(pairs), deadline_s, gated=gated)
        assert source.outcome is not None  # noqa: S101  # the probe has set it
        self._review(query, prices, [source.outcome.plan], gated)

    def poll(self) -> None:
        """Take confirmations and halts between rounds, which can be long. Call it periodically."""
        if self._state.waits:
            round_ = self._get_current().get_round(self._wall_s())
            idle = self._spread(self._find_gated(round_))
            self._state = price_check.forget_jumps(self._state, idle)
            self.withheld = {pair: one for pair, one in self.withheld.items() if pair not in idle}
        if self._edited or self._state.waits:
            self._take_confirmations()
        self._save()

    def list_waits(self) -> dict[str, Wait]:
        """Return the running waits by pair. That of a jump shows only while it has a price."""
        waits = self._list_running().items()
        return {
            pair: wait
            for pair, wait in waits
            if wait.reason is Reason.EDIT or pair in self.withheld
        }

    def _list_running(self) -> dict[str, Wait]:
        return {
            pair: wait
            for pair, wait in self._state.waits.items()
            if pair in self._rules
            and not wait.is_over
            and (wait.reason is Reason.JUMP or wait.is_edit(self._rules[pair].reading))
        }

    def list_unchecked(self) -> list[str]:
        """Return the edited pairs whose first price has yet to be compared with the last."""
        waits = self._list_running() if self._edited else {}
        return [pair for pair in self._edited if pair in self._proven and pair not in waits]

    async def aclose(self) -> None:
        """Save the last proven prices, because the next start may have a new journal."""
        self._proven |= self._get_proven()
        self._keep_proven()
        self._save()

    def find_problems(self) -> Iterator[OwnProblem]:
        """Yield a problem while a price is withheld."""
        if self.withheld:
            first, *others = self.withheld.values()
            more = f" and {len(others)} more" if others else ""
            yield WITHHOLDS, f"({first.pair}{more}): {first.detail}"

    def _load(self) -> CheckState:
        try:
            return self._files.read_state()
        except WaitFileError as error:
            self._report(error)
            # The file may have held the wait of an edit, so every pair counts as edited.
            return CheckState(trusted=dict.fromkeys(self._get_current().listed_pairs, ""))

    def _make_query(self, *, is_probe: bool) -> Query:
        document = self._get_current()
        return Query(
            document.get_round(self._wall_s()),
            document.interval,
            is_probe,
            find_answer_age_s=self._switch.find_answer_age_s,
            find_proven_round=self._find_proven_round,
        )

    def _find_proven_round(self, pair: str) -> int:
        kept = self._state.last.get(pair)
        return self._find_round(pair) or (kept.round if kept else 0)

    def _review(
        self,
        query: Query,
        prices: Sequence[SourcePrice],
        plans: Sequence[Plan],
        gated: Mapping[str, Idle],
    ) -> None:
        self._follow_plans(plans)
        idle = self._spread(gated)
        if idle:
            self._state = price_check.forget_jumps(self._state, idle)
        self._take_confirmations()
        self._state, withheld = price_check.review(
            self._state,
            query,
            prices={one.pair: one.price for one in prices} | dict.fromkeys(idle, 0),
            proven=self._proven,
            rules=self._rules,
            max_edit_bp=self._get_policy().limit_bp,
        )
        if self._edited:
            self._edited = price_check.list_edited(self._state, self._rules)
        is_due = abs(self._wall_s() - self._kept_s) >= _SAVE_INTERVAL_S
        if is_due or len(self._proven) > self._kept_count:
            self._keep_proven()
        self._save()
        for pair, failure in withheld.items():
            if pair not in self.withheld or self.withheld[pair].reason != failure.reason:
                fields = {"pair": pair, "reason": failure.reason, "detail": failure.detail}
                log.warning("price_withheld", extra=fields)
        self.withheld = withheld
        self.dropped = withheld | {
            pair: SourcePrice(pair, 0, reason=state, detail=f"{cause} is {state}")
            for pair, (state, cause) in idle.items()
        }

    def _spread(self, gated: Mapping[str, Idle]) -> dict[str, Idle]:
        """Return the idle ones among the published pairs."""
        idle: dict[str, Idle] = {}
        for plan in self._plans if gated else ():
            found = spread(gated, plan)
            idle |= {pair: found[pair] for pair in plan.pairs if pair in found}
        return idle

    def _follow_plans(self, plans: Sequence[Plan]) -> None:
        if plans != self._plans:
            self._plans = plans
            self._rules = {}
            for plan in plans:
                self._rules |= price_check.make_rules(plan)
            self._state = price_check.keep_pairs(self._state, self._get_current().pair_set)
            self._edited = price_check.list_edited(self._state, self._rules)

    def _take_confirmations(self) -> None:
        """Update the last proven prices, and end the waits that need no further check."""
        self._proven |= self._get_proven()
        before = self._state
        self._state = price_check.confirm(
            before, self._edited, proven=self._proven, rules=self._rules, policy=self._get_policy()
        )
        if self._state.waits:
            try:
                self._state = price_check.accept(self._state, self._files.read_accepted())
            except WaitFileError as error:
                self._report(error)
        if self._state != before:
            self._edited = price_check.list_edited(self._state, self._rules)
        for pair, wait in before.waits.items():
            if wait != self._state.waits.get(pair):
                fields = {"pair": pair, "price": price_check.show_price(wait.price)}
                log.info("price_accepted", extra=fields)

    def _keep_proven(self) -> None:
        listed = self._get_current().listed_pairs
        last = {
            pair: LastPrice(self._proven[pair], self._find_proven_round(pair))
            for pair in listed
            if pair in self._proven
        }
        self._state = replace(self._state, last=last)
        self._kept_s = self._wall_s()
        self._kept_count = len(self._proven)

    def _save(self) -> None:
        """Write the state if it has changed, as it does in few rounds outside a wait."""
        if self._state != self._saved:
            try:
                self._files.write_state(self._state)
            except WaitFileError as error:
                self._report(error)
            else:
                self._saved = self._state

    def _report(self, error: WaitFileError) -> None:
        if str(error) != self._file_error:
            self._file_error = str(error)
            log.warning("wait_file_failed", extra={"reason": self._file_error})
