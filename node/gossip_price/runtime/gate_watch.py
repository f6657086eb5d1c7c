"""Knows which pairs are halted or closed, for the price check, the status and the telemetry."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import Final

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.formats.pair_states import make_idle
from gossip_price.markets.conversions import Derived
from gossip_price.markets.gates import Gates, Idle, find_with_components, spread
from gossip_price.markets.plan import Plan
from gossip_price.network.document import Document
from gossip_price.network.pairs import format_pairs
from gossip_price.network.status_response import StatusIdle
from gossip_price.ports import Observer
from gossip_price.readmodel.price_age import compute_overdue_age_s

log = logging.getLogger(__name__)

_OF_ONE_PAIR: Final = (DiagnosticKind.NOT_OBSERVED, DiagnosticKind.UNPRICED)


class GateWatch:
    """Follows the gates that `get_gates` returns.

    `get_inputs` returns the node's plan, or else the inputs with a gate that each pair needs.
    """

    def __init__(
        self,
        get_gates: Callable[[], Gates],
        *,
        get_inputs: Callable[[], Plan | Derived],
        get_current: Callable[[], Document],
        wall_s: Callable[[], int],
    ) -> None:
        self._get_gates = get_gates
        self._get_inputs = get_inputs
        self._get_current = get_current
        self._wall_s = wall_s
        self._key: object = None
        self._found: dict[str, Idle] = {}
        #: The pairs for which no price is due, and the result of `find` that this describes.
        self._described: dict[str, StatusIdle] = {}
        self._idle: Mapping[str, Idle] = {}
        # A market may have opened just before the node started.
        document = get_current()
        now_s = wall_s()
        for time_s in range(
            now_s - _get_overdue_age_s(document), now_s, max(document.interval, 60)
        ):
            self._follow(time_s)
        for pair in self._idle:
            self._described[pair].since = now_s  # an earlier price may be this node's own

    def find_own(self, round_: int) -> dict[str, Idle]:
        """Return the pairs, components and rates that their own settings stop in a round."""
        return self._get_gates().find_idle(round_)

    def find(self, round_: int) -> Mapping[str, Idle]:
        """Return all idle pairs of a round, including those that need an idle component or rate."""
        gates = self._get_gates()
        if not (gates.halted or gates.schedules):
            return {}
        inputs = self._get_inputs()
        document = self._get_current()
        if self._key != (key := (round_, gates, inputs, document.hash)):
            self._key = key
            own = gates.find_idle(round_)
            if isinstance(inputs, Plan):
                self._found = spread(own, inputs)
            else:
                pairs = document.listed_pairs
                found = {pair: find_with_components(pair, own, inputs) for pair in pairs}
                self._found = {pair: idle for pair, idle in found.items() if idle}
        return self._found

    def describe(self) -> Mapping[str, StatusIdle]:
        """Return the pairs for which no price is due. That includes those that just returned."""
        self.poll()
        return self._described

    def poll(self) -> None:
        """Follow the gates and the clock. Call this periodically."""
        self._follow(self._wall_s())

    def omit_expected(self, *observers: Observer) -> Observer:
        """Return an observer that passes on all events but those that an idle pair explains."""

        def observe(event: Diagnostic) -> None:
            if not self._is_expected(event):
                for observer in observers:
                    observer(event)

        return observe

    def _is_expected(self, event: Diagnostic) -> bool:
        if event.kind in _OF_ONE_PAIR:
            return event.pair in self.find(event.round)
        if event.kind is DiagnosticKind.ROUND_LOST:
            return self.find(event.round).keys() >= {*self._get_current().listed_pairs}
        return False

    def _follow(self, now_s: int) -> None:
        document = self._get_current()
        round_ = document.get_round(now_s)
        idle = self.find(round_)
        if not (idle or self._described):
            return
        described = {}
        for pair, before in self._described.items():
            if pair not in idle and before.state != "returning":
                due_s = now_s + _get_overdue_age_s(document)
                described[pair] = StatusIdle(
                    state="returning", cause=before.cause, since=now_s, until=due_s
                )
            elif pair not in idle and before.since <= now_s < (before.until or 0):
                described[pair] = before
        if idle is self._idle:
            described |= {pair: self._described[pair] for pair in idle}
        else:
            described |= self._describe_idle(idle, round_, now_s)
        if idle != self._idle:
            _log_change(idle)
        self._idle = idle
        self._described = described

    def _describe_idle(
        self, idle: Mapping[str, Idle], round_: int, now_s: int
    ) -> dict[str, StatusIdle]:
        described = make_idle(self._get_gates(), idle, round_, now_s)
        for pair in described.keys() & self._idle.keys():
            described[pair].since = min(self._described[pair].since, now_s)
        return described


def _get_overdue_age_s(document: Document) -> int:
    return compute_overdue_age_s(document.interval, document.settle)


def _log_change(idle: Mapping[str, Idle]) -> None:
    by_state: dict[str, list[str]] = {}
    for pair in sorted(idle):
        by_state.setdefault(idle[pair].state, []).append(pair)
    log.info("idle_pairs", extra={state: format_pairs(pairs) for state, pairs in by_state.items()})
