"""What a pusher reports about itself. The log, a dry run, /status and the metrics all show it."""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Final

log = logging.getLogger(__name__)

#: Reasons why a pair may not be served, each with its log event. See docs/consumers/pusher.md.
PROBLEMS: Final = {
    "starting": "",
    "rpc_unavailable": "no_answer",
    "rpc_stale": "rpc_stale",
    "wrong_chain": "wrong_chain",
    "no_contract": "no_answer",
    "nodes_unavailable": "no_answer",
    "wrong_network": "no_answer",
    "no_prices": "no_answer",
    "stale_prices": "stale_prices",
    "unknown_pair": "unknown_pair",
    "future_round": "future_round",
    "left_behind": "left_behind",
    "epoch_conflict": "epoch_conflict",
    "fee_limit": "too_dear",
    "insufficient_funds": "insufficient_funds",
    "signer_failed": "signer_failed",
    "refused": "refused",
    "rejected": "rejected",
    "reverted": "reverted",
    "stuck": "stuck",
    "hung": "hung",
    "internal_error": "internal_error",
}
#: Reasons for attention while every pair of the network is still served.
WARNINGS: Final = {
    "contract_outdated": "contract_outdated",
    "node_failing": "node_failing",
    "rpc_failing": "rpc_failing",
    "unproven": "unproven",
    "never_pushed": "",
    "chain_ahead": "chain_ahead",
    "low_balance": "low_balance",
    "pair_removed": "pair_removed",
    "pair_halted": "pair_halted",
    "retired_pair_active": "retired_pair_active",
    "epochs_missing": "epochs_missing",
    "unused_threshold": "unused_threshold",
}
#: How often a lasting problem or warning is logged again.
_REPEAT_S: Final = 3600
_NAMES_MAX: Final = 5


class ProblemError(Exception):
    """A problem that ends a poll. `reason` is a key of PROBLEMS."""

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason


@dataclass
class Status:
    """The findings of one poll, as details by reason. A detail gives the cause and the fix."""

    problems: dict[str, str] = field(default_factory=dict)
    warnings: dict[str, str] = field(default_factory=dict)
    #: How the RPC endpoint failed in this very poll, if a spare might do better.
    endpoint_failure: str = ""

    def add(self, reason: str, detail: str) -> None:
        """Record a problem or a warning, unless its reason is already recorded."""
        (self.warnings if reason in WARNINGS else self.problems).setdefault(reason, detail)


class StatusLog:
    """Logs each problem and warning when it begins, hourly while it lasts, and when it ends."""

    def __init__(self) -> None:
        self._logged_at: dict[str, float] = {}

    def write(self, status: Status, now: float) -> None:
        """Log the differences from the previous status. `now` is in monotonic seconds."""
        events: Mapping[str, str] = PROBLEMS | WARNINGS
        current = status.problems | status.warnings
        for reason in [one for one in self._logged_at if one not in current]:
            del self._logged_at[reason]
            is_answer = events[reason] == "no_answer" and not status.problems
            log.info("answers_again" if is_answer else "cleared", extra={"reason": reason})
        for reason, detail in current.items():
            if events[reason] and now - self._logged_at.get(reason, now - _REPEAT_S) >= _REPEAT_S:
                self._logged_at[reason] = now
                log.warning(events[reason], extra={"reason": reason, "detail": detail})


def list_names(names: Collection[str], separator: str = ", ") -> str:
    """Join the first few names and count the rest."""
    shown = separator.join(list(names)[:_NAMES_MAX])
    return shown if len(names) <= _NAMES_MAX else f"{shown} and {len(names) - _NAMES_MAX} more"
