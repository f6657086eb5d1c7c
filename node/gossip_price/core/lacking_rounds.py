"""The scheduled rounds of which a node has no proven report, although one may exist (SYNC-5)."""

from __future__ import annotations

from collections.abc import Iterable

from gossip_price.core.limits import GAPS_MAX
from gossip_price.core.periods import Periods
from gossip_price.core.round_clock import RoundClock
from gossip_price.network.document import INTEGER_MAX


class LackingRounds:
    """Three sets of rounds, in which a round stands for the time until the next one starts.

    A round leaves all sets when it is proven, or when the members confirm that it had no price.
    """

    def __init__(self, clock: RoundClock) -> None:
        self._clock = clock
        #: The rounds that the node has yet to ask about. They include all future rounds.
        self.unasked = Periods(GAPS_MAX)
        self.unasked.add(0)
        #: The rounds that the node has asked about without a conclusion.
        self.unconfirmed = Periods(GAPS_MAX)
        #: The rounds that had no price, unless this node's clock was ahead when it asked.
        self.presumed = Periods(GAPS_MAX)

    def has_any(self, start: int, stop: int) -> bool:
        """Return whether a round from `start` until before `stop` is unasked or unconfirmed."""
        return bool(self.unasked.clip(start, stop) or self.unconfirmed.clip(start, stop))

    def take_proven(self, round_: int) -> None:
        """Remove a round of which the node now has a proven report."""
        interval = self._clock.chain.get_current(round_).interval
        if round_ % interval == 0:  # An outdated epoch may have had another schedule.
            self.remove(round_, round_ + interval)

    def remove(self, start: int, stop: int) -> None:
        """Remove the rounds from `start` until before `stop`."""
        self.unasked.remove(start, stop)
        self.unconfirmed.remove(start, stop)
        self.presumed.remove(start, stop)

    def presume(self, start: int, stop: int) -> None:
        """Make the unasked and unconfirmed rounds from `start` until before `stop` presumed."""
        _move(self.unasked, self.presumed, start, stop)
        _move(self.unconfirmed, self.presumed, start, stop)

    def doubt(self, stop: int) -> None:
        """Make the presumed rounds before `stop` unasked."""
        _move(self.presumed, self.unasked, 0, stop)

    def give_up(self, start: int, stop: int) -> None:
        """Make the unasked rounds from `start` until before `stop` unconfirmed."""
        _move(self.unasked, self.unconfirmed, start, stop)

    def ask_again(self) -> None:
        """Make all unconfirmed rounds unasked."""
        _move(self.unconfirmed, self.unasked, 0, INTEGER_MAX)

    def start_over(self, start: int, proven: Iterable[int]) -> None:
        """Make all rounds from `start` on unasked, except for those in `proven`."""
        self.remove(start, INTEGER_MAX)
        self.unasked.add(start)
        for round_ in proven:
            self.take_proven(round_)


def _move(source: Periods, target: Periods, start: int, stop: int) -> None:
    for period in source.clip(start, stop):
        target.add(period.start, period.stop)
    source.remove(start, stop)
