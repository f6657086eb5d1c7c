"""Chooses which of a chain's RPC endpoints a pusher uses, and watches the others.

Each poll uses one endpoint, the active one. The others are spares. They may hang, so each check of
a spare runs in its own thread, and a later poll collects the result. Only the polling thread
changes any state here. All times are monotonic seconds.

Endpoints are trusted, and may fail, lag, drop transactions or follow another branch.
"""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Any, Final, NamedTuple

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm.rpc import Head, Provider, Rpc
from gossip_price.evm.spare_check import Finding, Reference, check_spare
from gossip_price.parsing.rpc_urls import name_endpoint

log = logging.getLogger(__name__)

#: How long a poll may use an endpoint while another one works.
_POLL_S: Final = 15
#: How long an endpoint may lack a block that another one has on the same branch.
_LAG_S: Final = 10
#: How long a transaction may wait without a new block, if a spare has another branch.
_STALL_S: Final = 30
#: A latest block of this age is a reason to check the spares. Some chains are just idle.
_OLD_BLOCK_S: Final = 15
#: How long an endpoint must work after a failure before it is preferred again.
_RECOVERY_S: Final = 60
#: The time between two checks of a spare if there is a reason for them, and otherwise.
_RECHECK_S: Final = 15
_CHECK_S: Final = 3600


class _Health(IntEnum):
    """An endpoint's record, best first."""

    HEALTHY = 0
    #: It works, but has failed recently.
    RECOVERING = 1
    FAILING = 2


class _MissingBlock(NamedTuple):
    """A block that an endpoint must have by `deadline`, judging by the endpoint `witness`."""

    number: int
    deadline: float
    witness: _Endpoint
    failure: str


@dataclass
class _Check:
    """A check of a spare. Its thread sets `result` to the finding and the time when it ends."""

    reference: Reference | None
    raw: bytes | None
    started_at: float
    result: tuple[Finding, float] | None = None


class _Endpoint:
    """One endpoint, and what polls and checks have shown about it."""

    def __init__(self, name: str, provider: Provider) -> None:
        self.name = name
        self.provider = provider
        self.rpc = Rpc(provider)
        self.health = _Health.HEALTHY
        #: Its last failure, until it is healthy again.
        self.failure = ""
        self.is_forked = False
        self.missing: _MissingBlock | None = None
        self.check: _Check | None = None
        self.checked_at = -math.inf
        #: The last transaction that a check has sent to it.
        self.shared: bytes | None = None
        self._working_since = -math.inf

    def fail(self, failure: str) -> None:
        self.health = _Health.FAILING
        self.failure = failure

    def succeed(self, now: float) -> None:
        if self.health is _Health.FAILING:
            self.health = _Health.RECOVERING
            self._working_since = now
        elif now - self._working_since >= _RECOVERY_S:
            self.health = _Health.HEALTHY
            self.failure = ""


def _start_thread(run: Callable[[], None]) -> None:
    threading.Thread(target=run, name="spare", daemon=True).start()


class Endpoints:
    """A provider that passes each request to the active one of `providers`, preferring the first.

    A poll calls `begin_poll`, then `observe` if it reads a block, then `succeed` or `fail`, and
    finally `check_spares`. `start` runs a function in the background.
    """

    def __init__(
        self,
        providers: Sequence[Provider],
        chain_id: int,
        *,
        mono_s: Callable[[], float] = time.monotonic,
        wall_s: Callable[[], float] = time.time,
        start: Callable[[Callable[[], None]], None] = _start_thread,
    ) -> None:
        self._all = [_Endpoint(name_endpoint(at), one) for at, one in enumerate(providers)]
        self._chain_id = chain_id
        self._mono_s = mono_s
        self._wall_s = wall_s
        self._start = start
        self._active = self._all[0]
        self.url = self._active.provider.url
        self.count = len(providers)
        #: The time of this poll's first request, and the latest block that it has read.
        self._polling_since: float | None = None
        self._head: Head | None = None

    @property
    def is_healthy(self) -> bool:
        """Whether the active endpoint has not failed recently."""
        return self._active.health is _Health.HEALTHY

    def describe_failing(self) -> str:
        """Return what is wrong with each endpoint, or an empty string."""
        found = []
        for endpoint in self._all:
            if endpoint.health is _Health.FAILING:
                found.append(f"{endpoint.name} fails ({endpoint.failure})")
            elif endpoint.is_forked:
                found.append(f"{endpoint.name} is on another branch than {self._active.name}")
            elif endpoint.health is _Health.RECOVERING:
                found.append(f"{endpoint.name} failed recently ({endpoint.failure})")
        return "; ".join(found)

    # --- a poll -----------------------------------------------------------------------------

    def begin_poll(self) -> bool:
        """Choose the endpoint for the next poll, and return whether it is another one."""
        self._polling_since = None
        self._head = None
        self._collect_checks()
        before = self._active
        chosen = self._choose()
        if chosen is before:
            return False
        why = f"{chosen.name} works again"
        if before.health is _Health.FAILING:
            why = f"{before.name} failed ({before.failure})"
        log.info("switched", extra={"detail": f"using {chosen.name}, because {why}"})
        self._active = chosen
        self.url = chosen.provider.url
        chosen.missing = None
        chosen.check = None
        for endpoint in self._all:
            endpoint.is_forked = False
            if endpoint.health is not _Health.FAILING:
                endpoint.checked_at = -math.inf  # the new endpoint may be the one that lags
        return True

    def make_request(self, method: str, params: list[object]) -> dict[str, Any]:
        """Return the active endpoint's response. Raises RpcError, also if the poll is too slow."""
        now = self._mono_s()
        if self._polling_since is None:
            self._polling_since = now
        if now - self._polling_since > _POLL_S and self._list_working_spares():
            raise RpcError(Cause.UNAVAILABLE, f"a poll took more than {_POLL_S} s")
        return self._active.provider.make_request(method, params)

    def observe(self, head: Head) -> None:
        """Record the active endpoint's latest block. Raises RpcError if that endpoint lags."""
        self._head = head
        missing = self._active.missing
        if missing is None:
            return
        if head.number >= missing.number or missing.witness.health is _Health.FAILING:
            self._active.missing = None
        elif self._mono_s() >= missing.deadline:
            raise RpcError(Cause.BEHIND, missing.failure)

    def succeed(self) -> None:
        """Record that the poll had no failure, which counts only if it has read the chain."""
        if self._head is not None:
            self._active.succeed(self._mono_s())

    def fail(self, failure: str) -> bool:
        """Record that the active endpoint has failed, and return whether a spare can take over."""
        self._active.fail(failure)
        self._active.checked_at = self._mono_s()
        self._head = None  # it may be another chain's
        self._collect_checks()
        return bool(self._list_working_spares())

    def _choose(self) -> _Endpoint:
        active = self._active
        if active.health is not _Health.FAILING:
            # Branches do not matter here, or one failure could leave the pusher on a fork for good.
            first = self._all[0]
            return first if first.health is _Health.HEALTHY else active
        spares = self._list_working_spares()
        if active.missing is not None and active.missing.witness in spares:
            return active.missing.witness
        return min(spares, key=lambda one: (one.is_forked, one.health), default=active)

    def _list_spares(self) -> list[_Endpoint]:
        return [one for one in self._all if one is not self._active]

    def _list_working_spares(self) -> list[_Endpoint]:
        return [one for one in self._list_spares() if one.health is not _Health.FAILING]

    # --- checks of the spares ---------------------------------------------------------------

    def check_spares(self, waiting: bytes | None) -> None:
        """Start the checks that are due. Each spare is sent the signed transaction `waiting`."""
        head = self._head
        if head is None and self._active.health is not _Health.FAILING:
            return  # an idle poll has no block to compare
        now = self._mono_s()
        reference = None if head is None else Reference(self._active.rpc, head)
        is_old = head is not None and self._wall_s() - head.time >= _OLD_BLOCK_S
        is_active_in_doubt = is_old or waiting is not None
        for spare in self._list_spares():
            is_in_doubt = is_active_in_doubt or spare.failure or spare.is_forked or spare.missing
            is_due = now - spare.checked_at >= (_RECHECK_S if is_in_doubt else _CHECK_S)
            if spare.check is None and (is_due or waiting not in (None, spare.shared)):
                self._start_check(spare, _Check(reference, waiting, now))

    def _start_check(self, spare: _Endpoint, check: _Check) -> None:
        def run() -> None:
            finding = check_spare(spare.rpc, self._chain_id, check.reference, check.raw)
            check.result = finding, self._mono_s()

        spare.check = check
        spare.checked_at = check.started_at
        spare.shared = check.raw
        self._start(run)

    def _collect_checks(self) -> None:
        for spare in self._list_spares():
            check = spare.check
            if check is None or check.result is None:
                continue
            spare.check = None
            finding, ended_at = check.result
            failure = finding.failure
            reference = check.reference
            is_behind = False
            if not failure and reference is not None and reference.rpc is self._active.rpc:
                spare.is_forked = finding.is_forked
                self._find_lead(spare, finding, reference.head, ended_at, check.raw is not None)
                failure = self._find_lag(spare, finding, reference.head, check.started_at)
                is_behind = not finding.is_forked and reference.head.time - finding.time > _LAG_S
            if failure:
                spare.fail(failure)
            elif not is_behind or spare.health is _Health.FAILING:
                spare.succeed(ended_at)  # one that may be lagging does not become healthy

    def _find_lead(
        self, spare: _Endpoint, finding: Finding, head: Head, at: float, is_waiting: bool
    ) -> None:
        """Note a block that the active endpoint, whose latest was `head`, must get."""
        active = self._active
        if active.missing is not None:
            return
        if not finding.is_forked and finding.number > head.number:
            active.missing = _make_missing(finding.number, spare, at)
        elif finding.is_forked and is_waiting:
            # A height on another branch proves nothing, but a branch without blocks is of no use.
            failure = f"it has no block after {head.number}, and {spare.name} is on another branch"
            active.missing = _MissingBlock(head.number + 1, at + _STALL_S, spare, failure)

    def _find_lag(self, spare: _Endpoint, finding: Finding, head: Head, at: float) -> str:
        """Return why a spare lags behind the active endpoint's block `head`, if it does."""
        missing = spare.missing
        is_level = not finding.is_forked and finding.number >= head.number
        if missing is None:
            if not (is_level or finding.is_forked):
                spare.missing = _make_missing(head.number, self._active, at)
        elif is_level or finding.number >= missing.number:
            spare.missing = None
        elif at >= missing.deadline:
            return missing.failure
        return ""


def _make_missing(number: int, witness: _Endpoint, at: float) -> _MissingBlock:
    failure = f"it lacks block {number}, which {witness.name} has"
    return _MissingBlock(number, at + _LAG_S, witness, failure)
