"""The digests that the audit has confirmed, so that each is recomputed only once per process.

A report is audited about ten times in its week, and its rows rarely change in between.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Final

import msgspec

from gossip_price.core.days import HOUR_S
from gossip_price.core.limits import HOUR_REPORTS_MAX
from gossip_price.proofs.types import ReportDigest

#: A week of 5 s rounds takes 2 MB. At 128 bits, forging a match is infeasible.
_FINGERPRINT_BYTES: Final = 16


class ConfirmedDigests:
    """A set of digests with their quorums, as concatenated fingerprints for each hour."""

    def __init__(self) -> None:
        self._hours: dict[int, bytearray] = {}

    def __contains__(self, digest: ReportDigest) -> bool:
        return _compute_fingerprint(digest) in self._hours.get(digest.round // HOUR_S, b"")

    def add(self, digest: ReportDigest, oldest_round: int) -> None:
        """Add a digest unless its hour is full, and forget the hours before `oldest_round`."""
        hour = digest.round // HOUR_S
        oldest = oldest_round // HOUR_S
        if hour not in self._hours:
            self._hours = {one: kept for one, kept in self._hours.items() if one >= oldest}
        fingerprints = self._hours.setdefault(hour, bytearray())
        if len(fingerprints) < HOUR_REPORTS_MAX * _FINGERPRINT_BYTES:
            fingerprints += _compute_fingerprint(digest)


def _compute_fingerprint(digest: ReportDigest) -> bytes:
    return sha256(msgspec.msgpack.encode(digest)).digest()[:_FINGERPRINT_BYTES]
