"""Logs the state machine's diagnostic events, suppressing repeats.

Every node logs one `settled` line per round at `info`, with the signers, the time to quorum and the
price (or the number of prices). The signer with the earliest leader slot also logs `proven` at
`info`, and the node that writes the report logs `stored`. The other steps of a round are logged at
`debug`. `log_format` formats the lines.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping
from typing import Final

from msgspec.structs import replace

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.observations import select_listed
from gossip_price.network.document import Document
from gossip_price.network.pairs import take_omitted
from gossip_price.proofs.proof import format_price

#: A rate-limited event is logged at most once per reason in this interval, with a repeat count.
REPEAT_S: Final = 60.0
#: Maximum number of (event, reason) pairs tracked for rate limiting. Further ones share "other".
REASONS_MAX: Final = 128

_LEVELS: Final[Mapping[DiagnosticKind, int]] = {
    DiagnosticKind.ROUND_ENTERED: logging.DEBUG,
    DiagnosticKind.OBSERVED: logging.DEBUG,
    DiagnosticKind.NOT_OBSERVED: logging.WARNING,
    DiagnosticKind.PROPOSED: logging.DEBUG,
    DiagnosticKind.SIGNED: logging.DEBUG,
    DiagnosticKind.COSIGNED: logging.DEBUG,
    DiagnosticKind.RECEIPT: logging.DEBUG,
    DiagnosticKind.ROUND_LOST: logging.WARNING,
    DiagnosticKind.ROUND_REPEATED: logging.WARNING,
    DiagnosticKind.UNPRICED: logging.WARNING,
    DiagnosticKind.DEVIATION: logging.WARNING,
    DiagnosticKind.EQUIVOCATION: logging.ERROR,
    DiagnosticKind.KEY_COPIED: logging.WARNING,
    DiagnosticKind.KEY_IN_USE: logging.ERROR,
    DiagnosticKind.REJECTED: logging.WARNING,
    DiagnosticKind.PUBLISHED: logging.DEBUG,
    DiagnosticKind.ASKED: logging.DEBUG,
    DiagnosticKind.ANSWERED: logging.DEBUG,
    DiagnosticKind.UNANSWERED: logging.DEBUG,
    DiagnosticKind.POISON: logging.ERROR,
    DiagnosticKind.AUDIT_FAILED: logging.WARNING,
    DiagnosticKind.RESTORED: logging.WARNING,
    DiagnosticKind.QUARANTINED: logging.ERROR,
    DiagnosticKind.LEFT_ALONE: logging.WARNING,
    DiagnosticKind.CLOCK_STEPPED: logging.WARNING,
    DiagnosticKind.JOURNAL_BACKDATED: logging.WARNING,
    DiagnosticKind.SIGNER_RESPONDED: logging.DEBUG,
    DiagnosticKind.SIGNER_ERROR: logging.WARNING,
    DiagnosticKind.SIGNATURE_DROPPED: logging.WARNING,
    DiagnosticKind.SIGNER_FAILED: logging.ERROR,
    DiagnosticKind.JOURNAL_FAILED: logging.ERROR,
    DiagnosticKind.STORE_DOWN: logging.WARNING,
    DiagnosticKind.EPOCH_REFUSED: logging.ERROR,
    DiagnosticKind.FILE_OUTDATED: logging.ERROR,
    DiagnosticKind.PROTOCOL_UNKNOWN: logging.ERROR,
}
#: Log field name for `count`, for the events where it is not a number of signers.
_COUNT_NAMES: Final[Mapping[DiagnosticKind, str]] = {
    DiagnosticKind.UNPRICED: "observations",
    DiagnosticKind.BAND_MISSING: "pairs",
    DiagnosticKind.ASKED: "ids",
    DiagnosticKind.ANSWERED: "reports",
    DiagnosticKind.CAUGHT_UP: "ids",
    DiagnosticKind.EPOCH_KNOWN: "epoch",
    DiagnosticKind.EPOCH_ENTERED: "epoch",
    DiagnosticKind.FILE_OUTDATED: "epoch",
    DiagnosticKind.PROTOCOL_UNKNOWN: "epoch",
    DiagnosticKind.AUDITED: "rows",
}
#: Events that are rate-limited because they can occur once per pair, message or row.
_RATE_LIMITED: Final = frozenset(
    {
        DiagnosticKind.NOT_OBSERVED,
        DiagnosticKind.UNPRICED,
        DiagnosticKind.BAND_MISSING,
        DiagnosticKind.DEVIATION,
        DiagnosticKind.IGNORED,
        DiagnosticKind.REJECTED,
        DiagnosticKind.RESTORED,
        DiagnosticKind.LEFT_ALONE,
        DiagnosticKind.SIGNER_ERROR,
        DiagnosticKind.SIGNATURE_DROPPED,
    }
)
#: Events that are logged only on a state change, mapped to (component, is healthy).
_STATES: Final[Mapping[DiagnosticKind, tuple[str, bool]]] = {
    DiagnosticKind.STORE_DOWN: ("store", False),
    DiagnosticKind.STORE_UP: ("store", True),
    DiagnosticKind.JOURNAL_FAILED: ("journal", False),
    DiagnosticKind.JOURNAL_RECOVERED: ("journal", True),
    DiagnosticKind.SIGNER_FAILED: ("signer", False),
    DiagnosticKind.SIGNER_RECOVERED: ("signer", True),
}


class DiagnosticLogger:
    """Writes diagnostic events to the log. Register its `observe` method as an engine observer.

    `me` is this node's 20-byte address, and `mono_s` is a monotonic clock in seconds. `find_epoch`
    looks up a document by its hash, so that the edges of bands are not logged as prices.
    """

    def __init__(
        self,
        me: bytes = b"",
        mono_s: Callable[[], float] = time.monotonic,
        find_epoch: Callable[[bytes], Document | None] = lambda _epoch: None,
    ) -> None:
        self._find_epoch = find_epoch
        self._log = logging.getLogger("gossip_price")
        self._me = me
        self._mono_s = mono_s
        #: For each component: whether it is healthy, and the monotonic time of the last change.
        self._states: dict[str, tuple[bool, float]] = {}
        #: For each (kind, reason): when it was last logged, and the number suppressed since.
        self._rate_limits: dict[tuple[DiagnosticKind, str], tuple[float, int]] = {}
        #: For each of them: the pairs since it was last logged, and those that no line covers yet.
        self._pairs: dict[tuple[DiagnosticKind, str], set[str]] = {}
        self._omitted: dict[tuple[DiagnosticKind, str], set[str]] = {}

    def observe(self, diagnostic: Diagnostic) -> None:
        """Log a diagnostic event, unless it is rate-limited or repeats a component's state."""
        level = _LEVELS.get(diagnostic.kind, logging.INFO)
        is_others = (
            diagnostic.kind is DiagnosticKind.PROVEN and diagnostic.proposer != self._me
        ) or (
            # Another node wrote the report, and this node only read it.
            diagnostic.kind is DiagnosticKind.STORED and diagnostic.member != self._me
        )
        if is_others:
            level = logging.DEBUG
        extra: dict[str, object] | None = {}
        if diagnostic.kind in _STATES:
            extra = self._enter_state(diagnostic.kind)
        elif diagnostic.kind in _RATE_LIMITED:
            extra = self._rate_limit(diagnostic)
        if extra is not None and self._log.isEnabledFor(level):
            if document := self._find_epoch(diagnostic.epoch):
                diagnostic = replace(diagnostic, prices=select_listed(document, diagnostic.prices))
            self._log.log(level, diagnostic.kind.value, extra=_describe(diagnostic) | extra)

    def poll(self) -> None:
        """Log the further pairs of rate-limited events. Call this periodically."""
        for (kind, reason), pairs in self._omitted.items():
            if fields := take_omitted(pairs):
                self._log.log(
                    _LEVELS.get(kind, logging.INFO), kind.value, extra={"reason": reason} | fields
                )

    def flush(self) -> None:
        """Log the counts of suppressed events. Call this at shutdown."""
        self.poll()
        for (kind, reason), (_, suppressed) in self._rate_limits.items():
            if suppressed:
                level = _LEVELS.get(kind, logging.INFO)
                self._log.log(level, kind.value, extra={"reason": reason, "repeated": suppressed})
        self._rate_limits.clear()

    def _enter_state(self, kind: DiagnosticKind) -> dict[str, object] | None:
        state, good = _STATES[kind]
        before = self._states.get(state)
        if before is not None and before[0] is good:
            return None
        now_s = self._mono_s()
        self._states[state] = (good, now_s)
        # On recovery, report the duration of the outage.
        return {"after_s": round(now_s - before[1], 1)} if before is not None and good else {}

    def _rate_limit(self, diagnostic: Diagnostic) -> dict[str, object] | None:
        key = (diagnostic.kind, diagnostic.reason)
        if key not in self._rate_limits and len(self._rate_limits) >= REASONS_MAX:
            key = (diagnostic.kind, "other")
        now_s = self._mono_s()
        logged_s, suppressed = self._rate_limits.get(key, (float("-inf"), 0))
        if now_s - logged_s < REPEAT_S:
            self._rate_limits[key] = (logged_s, suppressed + 1)
            if diagnostic.pair and diagnostic.pair not in self._pairs[key]:
                self._pairs[key].add(diagnostic.pair)
                self._omitted.setdefault(key, set()).add(diagnostic.pair)
            return None
        self._rate_limits[key] = (now_s, 0)
        self._pairs[key] = {diagnostic.pair}
        return {"repeated": suppressed} if suppressed else {}


def _describe(diagnostic: Diagnostic) -> dict[str, object]:
    """Return the non-empty fields of a diagnostic event, in display order."""
    fields: dict[str, object] = {}
    if diagnostic.pair:
        fields["pair"] = diagnostic.pair
    if diagnostic.round:
        fields["round"] = diagnostic.round
    if diagnostic.id:
        fields["store" if diagnostic.kind is DiagnosticKind.STORE_UP else "id"] = diagnostic.id
    fields |= _describe_prices(diagnostic)
    if diagnostic.member:
        fields["member"] = diagnostic.member
    if diagnostic.absent:
        fields["absent"] = diagnostic.absent
    if diagnostic.count or diagnostic.needed:
        fields[_COUNT_NAMES.get(diagnostic.kind, "count")] = diagnostic.count
    if diagnostic.needed:
        fields["needed"] = diagnostic.needed
    if bits := diagnostic.signer_bits:
        fields["signed_by"] = [index for index in range(bits.bit_length()) if bits >> index & 1]
        fields["proven_ms"] = diagnostic.proven_ms
    if diagnostic.ms:
        fields["ms"] = diagnostic.ms
    if diagnostic.reason:
        fields["reason"] = diagnostic.reason
    if diagnostic.detail and diagnostic.kind is not DiagnosticKind.DEVIATION:
        fields["detail"] = diagnostic.detail
    if diagnostic.author:
        fields["author"] = diagnostic.author
    return fields


def _describe_prices(diagnostic: Diagnostic) -> dict[str, object]:
    """Return the price, or the number of prices for several pairs, and any deviating own price."""
    fields: dict[str, object] = {}
    if len(diagnostic.prices) > 1:
        fields["prices"] = sum(1 for price in diagnostic.prices if price)
    elif any(diagnostic.prices):
        fields["price"] = format_price(diagnostic.prices[0])
    if diagnostic.kind is DiagnosticKind.DEVIATION and diagnostic.detail:
        fields["seen"] = format_price(int(diagnostic.detail))
    return fields
