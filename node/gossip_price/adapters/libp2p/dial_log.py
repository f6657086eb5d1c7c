"""Names the cause of a failed dial, and logs it once for each address of a listed peer."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from gossip_price.adapters.libp2p.limits import NotAdmittedError, WrongPeerError
from gossip_price.adapters.rate_limiter import KeyedBuckets

log = logging.getLogger(__name__)

#: Rate limit for each peer's lines, because a peer chooses its addresses and how a dial fails. The
#: rate is per second.
LINES_BURST: Final = 16
LINES_RATE: Final = 1 / 300
#: A detail can quote the peer's input.
DETAIL_LENGTH_MAX: Final = 256


class DialFailure(NamedTuple):
    """Why one address failed. Only `address` and `cause` decide whether it is a new failure."""

    address: str
    cause: str
    detail: str = ""
    #: The IP address that was dialed, if `address` has a DNS name.
    ip: str = ""


def explain_lookup(address: str, error: Exception) -> DialFailure:
    """Describe an error in resolving the DNS name of `address`."""
    detail = "timed out" if isinstance(error, TimeoutError) else str(error)
    return DialFailure(address, "DNS lookup failed", detail)


def explain_dial(address: str, error: Exception, ip: str = "") -> DialFailure:
    """Describe an error of `Host.dial`, with a cause that does not depend on the transport."""
    detail = ""
    if isinstance(error, TimeoutError):
        cause = "timed out"
    elif isinstance(error, NotAdmittedError):
        cause = "not admitted by the peer"
    elif isinstance(error, WrongPeerError):
        cause = "wrong peer ID"
        detail = str(error)
    elif isinstance(error, OSError) and error.errno:
        cause = os.strerror(error.errno).lower()  # asyncio's own text omits the reason
    else:
        cause = "handshake failed"
        detail = str(error)
    return DialFailure(address, cause, detail[:DETAIL_LENGTH_MAX], ip)


class DialLog:
    """Logs `dial_failed` for the failures that differ from those of a peer's previous dial."""

    def __init__(self, is_listed: Callable[[str], bool]) -> None:
        self._is_listed = is_listed
        #: For each peer, the addresses and causes of its last dial that are in the log.
        self._logged: dict[str, set[tuple[str, str]]] = {}
        self._limits = KeyedBuckets(LINES_RATE, LINES_BURST)

    def record(self, peer: str, failures: Sequence[DialFailure]) -> None:
        """Record a dial in which every address failed.

        A failure that exceeds the rate limit is logged after a later dial, if it lasts.
        """
        if not self._is_listed(peer):
            return
        for other in list(self._logged):
            if not self._is_listed(other):
                self.forget(other)
        logged = self._logged.setdefault(peer, set())
        logged.intersection_update((failure.address, failure.cause) for failure in failures)
        for failure in failures:
            key = (failure.address, failure.cause)
            if key not in logged and self._limits.get(peer).take(1):
                logged.add(key)
                fields = {name: value for name, value in failure._asdict().items() if value}
                # This is not a warning, because every restart of a peer causes it.
                log.info("dial_failed", extra={"peer": peer, **fields})

    def forget(self, peer: str) -> None:
        """Forget a peer's failures, so that its next one is logged."""
        self._logged.pop(peer, None)
