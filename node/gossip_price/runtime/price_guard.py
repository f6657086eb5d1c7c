"""Applies the price check between a member's sources and its state machine."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence

from gossip_price.adapters.wait_files import WaitFileError, WaitFiles
from gossip_price.markets.plan import Plan
from gossip_price.network.bands import find_bands
from gossip_price.network.document import Document
from gossip_price.pricing import price_check
from gossip_price.pricing.price_check import CheckState, PairRules, Query
from gossip_price.proofs.types import SourcePrice
from gossip_price.runtime.own_problems import OwnProblem
from gossip_price.runtime.source_switch import SourceSwitch

log = logging.getLogger(__name__)


class PriceGuard:
    """A `ports.PriceSource` that gives the prices of `switch`, except for the withheld ones.

    The sources' own views still have those prices, because the operator compares them.
    `get_proven` returns each pair's last proven price, and `get_current` the active epoch.
    """

    def __init__(
        self,
        switch: SourceSwitch,
        files: WaitFiles,
        *,
        max_edit_bp: int | None,
        get_proven: Callable[[], Mapping[str, int]],
        get_current: Callable[[], Document],
        wall_s: Callable[[], int],
    ) -> None:
        #: The failure that replaced each withheld price in the latest query.
        self.withheld: Mapping[str, SourcePrice] = {}
        self._switch = switch
        self._files = files
        self._max_edit_bp = max_edit_bp
        self._get_proven = get_proven
        self._get_current = get_current
        self._wall_s = wall_s
        self._plans: Sequence[Plan] = ()
        self._rules: dict[str, PairRules] = {}
        self._file_error = ""
        self._state = self._saved = self._load()

    async def observe(
        self, pairs: Sequence[str], deadline_s: float, last_s: float, max_deviation_bp: int
    ) -> tuple[SourcePrice, ...]:
        """Return each pair's price, or 0 with a failure reason. A band follows its pair."""
        query = self._make_query(is_probe=False)
        prices = await self._switch.observe(pairs, deadline_s, last_s, max_deviation_bp)
        self._review(query, prices, [outcome.plan for outcome in self._switch.outcomes])
        if not self.withheld:
            return prices
        failures = dict(self.withheld)
        for pair, edges in find_bands(pairs).items():
            if failure := self.withheld.get(pair):
                failures |= {edge: SourcePrice(edge, 0, reason=failure.reason) for edge in edges}
        return tuple(failures.get(one.pair, one) for one in prices)

    async def probe(self, pairs: Sequence[str], deadline_s: float) -> None:
        """Query the sources outside a round, so that failures and waits show before the first."""
        source = self._switch.current
        prices = await source.probe(self._switch.list_allowed(pairs), deadline_s)
        assert source.outcome is not None  # noqa: S101  # the probe has set it
        self._review(self._make_query(is_probe=True), prices, [source.outcome.plan])

    def find_problems(self) -> Iterator[OwnProblem]:
        """Yield a problem while a price is withheld."""
        if self.withheld:
            first, *others = self.withheld.values()
            more = f" and {len(others)} more" if others else ""
            yield "withholds a price", f"({first.pair}{more}): {first.detail}"

    def _load(self) -> CheckState:
        try:
            return self._files.read_state()
        except WaitFileError as error:
            self._report(error)
            # The file may have held the wait of an edit, so every pair counts as edited.
            return CheckState(trusted=dict.fromkeys(self._get_current().listed_pairs, ""))

    def _make_query(self, *, is_probe: bool) -> Query:
        document = self._get_current()
        return Query(document.get_round(self._wall_s()), document.interval, is_probe)

    def _review(self, query: Query, prices: Sequence[SourcePrice], plans: Sequence[Plan]) -> None:
        self._follow_plans(plans)
        if self._state.waits:
            self._take_accepted()
        self._state, withheld = price_check.review(
            self._state,
            query,
            prices={one.pair: one.price for one in prices},
            proven=self._get_proven(),
            rules=self._rules,
            max_edit_bp=self._max_edit_bp,
        )
        self._save()
        for pair, failure in withheld.items():
            if pair not in self.withheld or self.withheld[pair].reason != failure.reason:
                fields = {"pair": pair, "reason": failure.reason, "detail": failure.detail}
                log.warning("price_withheld", extra=fields)
        self.withheld = withheld

    def _follow_plans(self, plans: Sequence[Plan]) -> None:
        if plans != self._plans:
            self._plans = plans
            self._rules = {}
            for plan in plans:
                self._rules |= price_check.make_rules(plan)
            self._state = price_check.keep_pairs(self._state, self._get_current().pair_set)

    def _take_accepted(self) -> None:
        before = self._state
        try:
            self._state = price_check.accept(before, self._files.read_accepted())
        except WaitFileError as error:
            self._report(error)
        for pair, wait in self._state.waits.items():
            if wait != before.waits[pair]:
                fields = {"pair": pair, "price": price_check.show_price(wait.price)}
                log.info("price_accepted", extra=fields)

    def _save(self) -> None:
        """Write the state if it has changed, as it does only after an edit or during a wait."""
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
