"""Remembers what became of earlier calls, so that the pusher does not pay twice for a mistake.

A subject is a pair or HANDOVER. Its progress in the contract is a `Rank`, which only grows unless
the chain reorganises or the endpoint serves stale state. All times are monotonic seconds.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from gossip_price.evm.state import Answer

HANDOVER: Final = "the handover"
#: The first and the longest delay after a failure, by whether the failure cost a fee.
_DELAYS_S: Final = {False: (5, 300), True: (30, 1800)}
#: How long to let another pusher go first after losing a race to it.
_YIELD_S: Final = (20, 80)

Rank = tuple[int, int]


class Step(NamedTuple):
    """A change of one subject. `epoch` is the hash of the epoch that signed it.

    `is_large` marks a large move, and a handover without which one cannot be submitted.
    """

    old: Rank
    new: Rank
    epoch: bytes
    answer: Answer | None = None
    is_large: bool = False


@dataclass
class Hold:
    """A failed step and its problem. With `is_final`, this very step is never sent again."""

    step: Step
    reason: str
    detail: str
    until: float
    failures: int
    is_final: bool
    is_overtaken: bool = False


@dataclass
class Delivery:
    """A step that a mined transaction made, and since when the endpoint has not shown it."""

    step: Step
    transaction: bytes
    nonce: int
    doubted_since: float | None = None


class Attempts:
    """The latest failure, delivery and waiting time of each subject."""

    def __init__(self) -> None:
        #: By subject and whether the failure cost a fee.
        self._holds: dict[tuple[str, bool], Hold] = {}
        self._due: dict[str, tuple[float, Rank]] = {}
        self.deliveries: dict[str, Delivery] = {}
        #: Extra standby delay, because another pusher serves the contract faster.
        self.yield_s = 0

    def deliver(self, steps: Mapping[str, Step], transaction: bytes, nonce: int) -> None:
        """Record a successful transaction."""
        self.forget_from(nonce)
        for subject, step in steps.items():
            self.deliveries[subject] = Delivery(step, transaction, nonce)
            for is_paid in (False, True):
                self._holds.pop((subject, is_paid), None)
        self.yield_s = 0

    def forget_unpaid(self) -> None:
        """Forget the failures that cost no fee, which another endpoint may not repeat."""
        self._holds = {(name, paid): hold for (name, paid), hold in self._holds.items() if paid}

    def forget_from(self, nonce: int) -> None:
        """Forget the deliveries from `nonce` on, which a reorganisation has undone."""
        self.deliveries = {name: one for name, one in self.deliveries.items() if one.nonce < nonce}

    def fail(
        self,
        steps: Mapping[str, Step],
        reason: str,
        detail: str,
        now: float,
        *,
        is_paid: bool = False,
        is_final: bool = False,
    ) -> None:
        """Hold back the subjects of a failed call, twice as long after each further failure."""
        first_s, longest_s = _DELAYS_S[is_paid]
        for subject, step in steps.items():
            before = self._holds.get((subject, is_paid))
            failures = before.failures + 1 if before and _applies(before, step) else 1
            # A handover has no newer version to wait for, so it is repeated, but rarely.
            is_repeated = is_final and subject == HANDOVER
            delay_s = longest_s if is_repeated else first_s * 2 ** min(failures - 1, 10)
            until = now + min(delay_s, longest_s)
            hold = Hold(step, reason, detail, until, failures, is_final and not is_repeated)
            self._holds[subject, is_paid] = hold

    def find_hold(self, subject: str, step: Step, now: float) -> Hold | None:
        """Return the failure that keeps `step` from being sent now, if any."""
        for hold in filter(None, (self._holds.get((subject, paid)) for paid in (True, False))):
            is_same = hold.is_final and step.new == hold.step.new
            if _applies(hold, step) and (now < hold.until or is_same):
                return hold
        return None

    def observe(self, ranks: Mapping[str, Rank]) -> None:
        """Start yielding if a transaction turns out to have lost a race to another pusher."""
        lost = [
            hold
            for (name, _), hold in self._holds.items()
            if hold.is_final and not hold.is_overtaken and ranks.get(name, ()) >= hold.step.new
        ]
        for hold in lost:
            hold.is_overtaken = True
        if lost:
            self.yield_s = min(max(2 * self.yield_s, _YIELD_S[0]), _YIELD_S[1])

    def measure_waits(self, steps: Mapping[str, Step], now: float) -> dict[str, float]:
        """Return how long each of the due `steps` has been due.

        The wait restarts once someone delivers what was due when it began. An older price, which
        anyone can submit, does not restart it.
        """
        before = self._due
        self._due = {
            name: before[name] if name in before and step.old < before[name][1] else (now, step.new)
            for name, step in steps.items()
        }
        return {name: now - since for name, (since, _) in self._due.items()}


def _applies(hold: Hold, step: Step) -> bool:
    # An earlier round is due only if the failed one came from clocks that were ahead.
    failed = hold.step
    return step.epoch == failed.epoch and step.old <= failed.old and step.new >= failed.new
