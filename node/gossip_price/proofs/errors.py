"""The errors of price and epoch verification. `docs/protocol.md` lists their labels."""

from __future__ import annotations


class UnprovenError(ValueError):
    """A price failed verification. `reason` is a short label and `detail` a readable message."""

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail


class UndecidedError(UnprovenError):
    """Verification lacks the data to accept or reject a price. `detail` says what is missing."""
