"""The errors of price and epoch verification. `docs/protocol.md` lists their labels."""

from __future__ import annotations


class UnprovenError(ValueError):
    """A price failed verification, and must not be used.

    Attributes:
        reason: A label for programs that names the failed check, such as `too_old`. The protocol
            specification lists all of them under "Verifying a price".
        detail: An explanation for people, whose wording may change.
    """

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail


class UndecidedError(UnprovenError):
    """A price can be neither accepted nor refuted, and must not be used.

    For example, its epoch is missing, or a conversion to floating point has lost digits of the
    price. `detail` says what is missing, so that you can fetch it and verify again.
    """
