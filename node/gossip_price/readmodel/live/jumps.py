"""Logs and counts large jumps between consecutive proven prices of a pair.

If all members use one source and it keeps returning the bitcoin price for ETH-USD, the wrong price
is validly signed. This warning only alerts operators, and covers smaller jumps than those that
`pricing.price_check` withholds.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from fractions import Fraction
from typing import Final

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.observations import select_listed
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.proof import format_price
from gossip_price.readmodel.horizon import NewestRound

#: A relative change above this is a jump. Liquid markets move this far within minutes only once in
#: years, whereas a wrong asset, wrong currency or lost digit causes a larger change.
JUMP_SHARE: Final = Fraction(1, 10)

log = logging.getLogger(__name__)


class Jumps:
    """Detects jumps by comparing each proven price with the previous one of its pair.

    `get_proven` returns the last proven prices, which must not include a report before `observe`
    has had it. `wall_s` is the clock.
    """

    def __init__(
        self,
        get_proven: Callable[[], Mapping[str, int]],
        get_chain: Callable[[], EpochChain],
        wall_s: Callable[[], float],
    ) -> None:
        self._get_chain = get_chain
        self._get_proven = get_proven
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
        changes = zip(pairs, map(self._get_proven().get, pairs, prices), prices, strict=False)
        jumped = {
            pair: (before, price)
            for pair, before, price in changes
            if abs(price - before) * denominator > before * numerator and price
        }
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
