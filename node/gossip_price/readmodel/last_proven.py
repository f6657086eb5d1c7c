"""Each pair's last proven price, settled or not, and of any age."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import ProvenRecord, unpack_prices
from gossip_price.readmodel.archive import RecentPrices, SettledReport
from gossip_price.readmodel.newest_prices import NewestPrices


class _Origin(NamedTuple):
    round: int


class LastProven:
    """Follows the proven reports, except those that are ahead of the clock `wall_s`."""

    def __init__(self, get_chain: Callable[[], EpochChain], wall_s: Callable[[], int]) -> None:
        self._get_chain = get_chain
        self._wall_s = wall_s
        self._prices: NewestPrices[_Origin] = NewestPrices(wall_s)

    def restore(self, recent: RecentPrices, unsettled: Iterable[ProvenRecord]) -> None:
        """Add the journal's prices at startup. `recent` omits the `unsettled` reports."""
        chain = self._get_chain()
        pairs = {pair for one in chain.list_live(self._wall_s()) for pair in one.listed_pairs}
        for report, priced in recent.iter_latest(pairs):
            for pair in priced:
                self._prices.add(pair, report.get_price(pair), _Origin(report.round))
        for record in unsettled:
            signed = record.signed
            if document := chain.find(signed.report.epoch):
                origin = _Origin(signed.report.round)
                self._prices.add_report(document.pairs, unpack_prices(signed.prices), origin)

    def get_prices(self) -> Mapping[str, int]:
        """Return the prices by pair."""
        return self._prices.get_prices()

    def find_round(self, pair: str) -> int | None:
        """Return the round of a pair's price, or None if it has had none."""
        found = self._prices.get(pair)
        return None if found is None else found[1].round

    def observe(self, diagnostic: Diagnostic) -> None:
        """Add the prices of a proven report."""
        if diagnostic.kind is DiagnosticKind.PROVEN and (
            document := self._get_chain().find(diagnostic.epoch)
        ):
            self._prices.add_report(document.pairs, diagnostic.prices, _Origin(diagnostic.round))

    def replay(self, report: SettledReport) -> None:
        """Add the prices of a report in the journal."""
        self._prices.add_report(report.document.pairs, report.prices, _Origin(report.round))
