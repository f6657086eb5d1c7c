"""Signature requests, and their scheduling when the signer is remote (SIGN-1 to SIGN-4).

An in-process signer responds within the loop iteration, so its requests need no state. A remote
signer may respond late, out of order or with an error. Its requests wait here by priority, are
retried with backoff, and are dropped once their message is of no use.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind, Purpose
from gossip_price.core.limits import (
    SIGN_BACKGROUND_MAX,
    SIGN_BACKOFF_MS,
    SIGN_FAILING_BACKOFF_MS,
    SIGN_FAILING_ERRORS,
    SIGN_FAILING_MS,
    SIGN_HEARTBEAT_MS,
    SIGN_RECEIPT_MS,
    SIGN_RECEIPTS_MAX,
    SIGN_REQUESTS_MAX,
)
from gossip_price.core.step import StepEffects
from gossip_price.crypto import keccak256
from gossip_price.proofs.types import Now

_PRIORITY: Final = {purpose: rank for rank, purpose in enumerate(Purpose)}
_URGENT: Final = (Purpose.VOTE, Purpose.OBSERVATION)
_LIFETIMES_MS: Final = {Purpose.HEARTBEAT: SIGN_HEARTBEAT_MS, Purpose.RECEIPT: SIGN_RECEIPT_MS}


class _Request:
    """A request that is waiting or in flight. Times are monotonic."""

    __slots__ = ("created_ms", "due_ms", "failures", "sent_ms", "sign")

    def __init__(self, sign: ev.Sign, mono_ms: int) -> None:
        self.sign = sign
        self.created_ms = self.due_ms = self.sent_ms = mono_ms
        self.failures = 0


class Signing:
    """Emits `Sign` effects, and tracks the requests to a remote signer and its health."""

    def __init__(self, effects: StepEffects) -> None:
        self._effects = effects
        self.is_remote = False
        #: Both are keyed by digest.
        self._waiting: dict[bytes, _Request] = {}
        self._in_flight: dict[bytes, _Request] = {}
        #: Consecutive errors, and the monotonic time of the first.
        self._errors = self._errors_since_ms = 0
        self._is_closing = False
        #: The latest error while the signer counts as failing, or None.
        self.problem: str | None = None
        #: Monotonic time of the next retry, as of the last `dispatch`.
        self.deadline_ms: int | None = None

    @property
    def is_drained(self) -> bool:
        """Whether no request is waiting or in flight, or the signer is not worth waiting for."""
        return self.problem is not None or not (self._waiting or self._in_flight)

    def request(self, message: bytes, purpose: Purpose, mono_ms: int) -> bytes:
        """Request a signature over the EIP-712 preimage `message`, and return its digest."""
        sign = ev.Sign(keccak256(message), message, purpose)
        if not self.is_remote:
            self._effects.append(sign)
            self._effects.is_signing |= purpose is not Purpose.HANDOVER
        elif sign.digest not in self._in_flight:
            self._waiting.setdefault(sign.digest, _Request(sign, mono_ms))
        return sign.digest

    def dispatch(self, now: Now, is_current: Callable[[ev.Sign, Now], bool]) -> list[bytes]:
        """Send the due requests for which there is room, and return the digests of dropped ones.

        `is_current` decides whether a vote or an observation can still count in its round.
        """
        dropped = []
        receipts = 0
        self.deadline_ms = None
        for request in sorted(self._waiting.values(), key=_order):
            sign = request.sign
            receipts += sign.purpose is Purpose.RECEIPT
            is_stale = sign.purpose in _URGENT and not is_current(sign, now)
            if is_stale or receipts > SIGN_RECEIPTS_MAX or self._is_spent(request, now.mono_ms):
                del self._waiting[sign.digest]
                dropped.append(sign.digest)
                self._effects.emit_diagnostic(
                    DiagnosticKind.SIGNATURE_DROPPED, reason=sign.purpose.value
                )
            elif request.due_ms > now.mono_ms:
                self.deadline_ms = min(request.due_ms, self.deadline_ms or request.due_ms)
            elif self._has_room(sign.purpose):
                request.sent_ms = now.mono_ms
                self._in_flight[sign.digest] = self._waiting.pop(sign.digest)
                self._effects.append(sign)
        return dropped

    def _has_room(self, purpose: Purpose) -> bool:
        """Return whether a request may be sent. Some slots are reserved for urgent ones."""
        if len(self._in_flight) >= SIGN_REQUESTS_MAX:
            return False
        background = sum(one.sign.purpose not in _URGENT for one in self._in_flight.values())
        return purpose in _URGENT or background < SIGN_BACKGROUND_MAX

    def _is_spent(self, request: _Request, mono_ms: int) -> bool:
        """Return whether a request has run out of time, or would delay the shutdown."""
        purpose = request.sign.purpose
        if self._is_closing:
            # A handover is requested again after the restart.
            is_needed = purpose not in (Purpose.HEARTBEAT, Purpose.HANDOVER)
            if not is_needed or self.problem is not None or request.failures:
                return True
        if purpose not in _LIFETIMES_MS:
            return False
        return max(mono_ms, request.due_ms) > request.created_ms + _LIFETIMES_MS[purpose]

    def take_signature(self, digest: bytes, mono_ms: int) -> None:
        """Record that the remote signer has signed a digest."""
        if self._finish(digest, mono_ms) is None:
            return
        self._errors = 0
        if self.problem is not None:
            self.problem = None
            self._effects.emit_diagnostic(DiagnosticKind.SIGNER_RECOVERED)
            for request in self._waiting.values():
                request.due_ms = mono_ms

    def take_failure(self, event: ev.SignFailed, mono_ms: int) -> None:
        """Record a failed attempt and schedule the next one."""
        request = self._finish(event.digest, mono_ms)
        if request is None:
            return
        self._effects.emit_diagnostic(
            DiagnosticKind.SIGNER_ERROR, reason=request.sign.purpose.value, detail=event.reason
        )
        if not self._errors:
            self._errors_since_ms = mono_ms
        self._errors += 1
        delay_ms = SIGN_BACKOFF_MS[min(request.failures, len(SIGN_BACKOFF_MS) - 1)]
        is_lasting = mono_ms - self._errors_since_ms >= SIGN_FAILING_MS
        if is_lasting and self._errors >= SIGN_FAILING_ERRORS:
            if self.problem is None:
                self._effects.emit_diagnostic(DiagnosticKind.SIGNER_FAILED, reason=event.reason)
            self.problem = event.reason
            delay_ms = max(delay_ms, SIGN_FAILING_BACKOFF_MS)
        request.failures += 1
        request.due_ms = mono_ms + delay_ms
        self._waiting[event.digest] = request

    def _finish(self, digest: bytes, mono_ms: int) -> _Request | None:
        request = self._in_flight.pop(digest, None)
        if request is not None:
            self._effects.emit_diagnostic(
                DiagnosticKind.SIGNER_RESPONDED,
                reason=request.sign.purpose.value,
                ms=mono_ms - request.sent_ms,
            )
        return request

    def cancel_commitments(self, unsent: Iterable[bytes]) -> None:
        """Drop the votes and handovers that a failed journal write may have left unrecorded.

        `unsent` lists those that the engine held back. Their owners request them again later.
        """
        for digest in unsent:
            self._in_flight.pop(digest, None)
        self._waiting = {
            digest: one for digest, one in self._waiting.items() if not one.sign.is_commitment
        }

    def begin_shutdown(self) -> None:
        """From now on, retry nothing, and send only votes, observations and receipts."""
        self._is_closing = True


def _order(request: _Request) -> tuple[int, int]:
    """Sort by priority and then newest first, so that an overloaded signer serves this round."""
    return _PRIORITY[request.sign.purpose], -request.created_ms
