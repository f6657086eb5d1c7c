"""Logs and counts large jumps between consecutive proven prices of a pair.

A quorum signs any price that its sources agree on. If all members use one source and it returns the
bitcoin price for ETH-USD, the wrong price is validly signed. Jump detection only alerts operators
and never affects signing.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping
from fractions import Fraction
from itertools import compress
from typing import Final

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.observations import select_listed
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.proof import format_price
from gossip_price.readmodel.archive import FoundPrice
from gossip_price.readmodel.horizon import NewestRound

#: A relative change above this is a jump. Liquid markets move this far within minutes only once in
#: years, whereas a wrong asset, wrong currency or lost digit causes a larger change.
JUMP_SHARE: Final = Fraction(1, 10)

log = logging.getLogger(__name__)


class Jumps:
    """Detects jumps by comparing each proven price with the previous one of its pair.

    `newest` are the latest prices from before the restart. They matter because a restart often
    comes with a change of source. `wall_s` is the clock.
    """

    def __init__(
        self,
        newest: Iterable[FoundPrice],
        get_chain: Callable[[], EpochChain],
        wall_s: Callable[[], float],
    ) -> None:
        self._get_chain = get_chain
        self._prices = {one.row.pair: one.row.price for one in newest}
        self._round = NewestRound(wall_s)
        self._wall_s = wall_s
        self._counts: dict[str, int] = {}
        self._latest_s: dict[str, float] = {}

    def get_counts(self) -> Mapping[str, int]:
        """Return the number of jumps per pair, with 0 for current pairs that have had none."""
        return dict.fromkeys(self._get_chain().newest.listed_pairs, 0) | self._counts

    def list_recent(self, age_max_s: float) -> list[str]:
        """Return the pairs that have jumped within that time, even if the clock was set back."""
        now_s = self._wall_s()
        return [pair for pair, time_s in self._latest_s.items() if abs(now_s - time_s) < age_max_s]

    def observe(self, diagnostic: Diagnostic) -> None:
        """Check a proven report for jumps, unless the same or a later round was already checked."""
        if diagnostic.kind is not DiagnosticKind.PROVEN:
            return
        document = self._get_chain().find(diagnostic.epoch)
        if document is None or not self._round.advance(diagnostic.round):
            return
        pairs = document.listed_pairs
        prices = select_listed(document, diagnostic.prices)
        numerator, denominator = JUMP_SHARE.as_integer_ratio()
        changes = zip(pairs, map(self._prices.get, pairs, prices), prices, strict=False)
        jumped = {
            pair: (before, price)
            for pair, before, price in changes
            if abs(price - before) * denominator > before * numerator and price
        }
        self._prices.update(compress(zip(pairs, prices, strict=False), prices))
        for pair in jumped:
            self._counts[pair] = self._counts.get(pair, 0) + 1
            self._latest_s[pair] = self._wall_s()
        if jumped:
            _log_jumps(diagnostic.round, jumped)


def _log_jumps(round_: int, jumped: Mapping[str, tuple[int, int]]) -> None:
    """Log one warning for the round, with the pair that jumped the most."""
    pair = max(jumped, key=lambda pair: abs(jumped[pair][1] / jumped[pair][0] - 1))
    before, price = jumped[pair]
    fields: dict[str, object] = {
        "pair": pair,
        "round": round_,
        "price": format_price(price),
        "before": format_price(before),
        "change": f"{price / before - 1:+.1%}",
    }
    if len(jumped) > 1:
        fields["pairs"] = len(jumped)
    log.warning("price_jumped", extra=fields)
