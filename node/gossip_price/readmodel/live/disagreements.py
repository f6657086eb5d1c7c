"""Finds and logs the pairs that get no price because the members' observations are too far apart.

The state machine reports a lost round only when it expires, and without the prices. This module
applies PROP-2 to the observations that the node has received, so it also works on a listener.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from heapq import nlargest
from typing import Final

from gossip_price.core.observations import (
    compute_median,
    compute_price,
    count_agreeing,
    unpack_listed,
)
from gossip_price.network.disagreement import REMEDY, format_basis_points, format_spread
from gossip_price.network.pairs import take_omitted
from gossip_price.network.status_response import (
    DISAGREEING_PAIRS_MAX,
    DisagreeingPair,
    Disagreement,
)
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import list_unpriced
from gossip_price.readmodel.live.rounds import RoundSeen

#: Minimum time between two warnings.
REPEAT_MS: Final = 60_000
#: A disagreement is forgotten after this many intervals without a newer round.
_KEPT_ROUNDS: Final = 3

log = logging.getLogger(__name__)


class Disagreements:
    """Tracks the disagreement in the newest round whose outcome is known.

    `wall_ms` is the clock, and `on_change` is called when the result of `get_latest` changes.
    """

    def __init__(self, wall_ms: Callable[[], int], on_change: Callable[[], None]) -> None:
        self._wall_ms = wall_ms
        self._on_change = on_change
        #: Rounds with observations that have not been evaluated, by start time.
        self._pending: dict[int, RoundSeen] = {}
        self._round = 0
        self._latest: Disagreement | None = None
        self._expires_ms = 0
        #: Wall time of the last warning, or None if its end has been logged.
        self._warned_ms: int | None = None
        self._suppressed = 0
        self._omitted: set[str] = set()

    def get_latest(self) -> Disagreement | None:
        """Return the disagreement in the newest evaluated round, or None if it had none."""
        self.evaluate_due()
        return self._latest if self._wall_ms() < self._expires_ms else None

    def add_observed(self, seen: RoundSeen) -> None:
        """Schedule the evaluation of a round that has received an observation."""
        if seen.start > self._round:
            self._pending[seen.start] = seen

    def add_proven(self, seen: RoundSeen, prices: bytes) -> None:
        """Evaluate a round with the packed `prices` of its proven report, after earlier rounds."""
        self._pending.pop(seen.start, None)
        self._evaluate_through(seen.start)
        if seen.start >= self._round:
            self._evaluate(seen, prices)

    def drop_after(self, last: int) -> None:
        """Forget the rounds that start after `last`, so that earlier ones are evaluated again."""
        self._pending = {start: seen for start, seen in self._pending.items() if start <= last}
        if self._round > last:
            self._round = 0
            self._latest = None

    def evaluate_due(self) -> None:
        """Evaluate the rounds whose observations should all have arrived but have no report."""
        if not self._pending:
            return
        now_ms = self._wall_ms()
        due = [start for start, seen in self._pending.items() if now_ms >= _compute_due_ms(seen)]
        if due:
            self._evaluate_through(max(due))

    def _evaluate_through(self, last: int) -> None:
        for start in sorted(start for start in self._pending if start <= last):
            self._evaluate(self._pending.pop(start), b"")

    def _evaluate(self, seen: RoundSeen, prices: bytes) -> None:
        found = list(_list_disagreeing(seen, prices))
        if self._is_rate_limited():
            self._omitted.update(one.pair for one in found)
        before = self._latest
        self._latest = _describe(seen, found)
        self._round = seen.start
        self._expires_ms = _compute_due_ms(seen) + _KEPT_ROUNDS * seen.document.interval * 1000
        # The end waits for the rate limit, so that a relapse after it is never suppressed.
        if self._latest is None and self._warned_ms is not None and not self._is_rate_limited():
            repeated = {"repeated": self._suppressed} if self._suppressed else {}
            log.info(
                "disagreement_ended",
                extra={"round": seen.start, **repeated, **take_omitted(self._omitted)},
            )
            self._warned_ms = None
            self._suppressed = 0
        if self._latest != before:
            if self._latest is not None:
                self._warn(self._latest)
            self._on_change()

    def _is_rate_limited(self) -> bool:
        # The lower bound keeps a clock that steps back from silencing the log.
        return self._warned_ms is not None and 0 <= self._wall_ms() - self._warned_ms < REPEAT_MS

    def _warn(self, disagreement: Disagreement) -> None:
        if self._is_rate_limited():
            self._suppressed += 1
            return
        widest = disagreement.pairs[0]
        fields: dict[str, object] = {
            "pair": widest.pair,
            "round": disagreement.round,
            "spread": format_spread(widest),
            "max_deviation": format_basis_points(disagreement.max_deviation),
            "low": widest.low,
            "median": widest.median,
            "high": widest.high,
            "observations": widest.observations,
            "agreeing": widest.agreeing,
            "needed": disagreement.needed,
        }
        if disagreement.count > 1:
            fields["pairs"] = disagreement.count
        if self._suppressed:
            fields["repeated"] = self._suppressed
        log.warning("disagreement", extra=fields | take_omitted(self._omitted) | {"remedy": REMEDY})
        self._warned_ms = self._wall_ms()
        self._suppressed = 0


def _compute_due_ms(seen: RoundSeen) -> int:
    """Return when the leader's slot has passed on every clock within the tolerated skew."""
    return (seen.start + 2 * seen.document.fallback_delay + seen.document.skew) * 1000


def _describe(seen: RoundSeen, found: list[DisagreeingPair]) -> Disagreement | None:
    if not found:
        return None
    return Disagreement(
        round=seen.start,
        max_deviation=seen.document.max_deviation,
        needed=seen.document.minimum_signers,
        count=len(found),
        pairs=nlargest(DISAGREEING_PAIRS_MAX, found, key=lambda one: one.spread),
    )


def _list_disagreeing(seen: RoundSeen, prices: bytes) -> Iterator[DisagreeingPair]:
    """Yield the unpriced pairs that a quorum observed, but not within `maxDeviation`."""
    document = seen.document
    pairs = seen.document.listed_pairs
    unpriced = list_unpriced(unpack_listed(document, prices)) if prices else range(len(pairs))
    if not unpriced or len(seen.observations) < document.minimum_signers:
        return
    observed = [unpack_listed(document, one) for one in seen.observations.values()]
    by_pair = list(zip(*observed, strict=True))
    for index in unpriced:
        ordered = sorted(filter(None, by_pair[index]))
        if len(ordered) < document.minimum_signers:
            continue
        if not compute_price(ordered, document.minimum_signers, document.max_deviation):
            median = compute_median(ordered)
            yield DisagreeingPair(
                pair=pairs[index],
                observations=len(ordered),
                agreeing=count_agreeing(ordered, median, document.max_deviation),
                low=format_price(ordered[0]),
                median=format_price(median),
                high=format_price(ordered[-1]),
                spread=round((ordered[-1] - ordered[0]) / median, 6),
            )
