"""Which members have this node's network file, derived from their heartbeats for monitoring.

A heartbeat names the sender's active epoch and carries its handover signatures. Both are only its
word, so it takes more than f members to show that this node's own file is wrong (HB-7). The result
never affects signing.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from enum import Enum
from typing import NamedTuple

from gossip_price.core.handovers import Handovers
from gossip_price.core.heartbeats import compute_quiet_interval_ms, supersedes
from gossip_price.core.limits import HEARTBEAT_MISSED
from gossip_price.core.wire import Heartbeat, decode_handovers
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now


class Stance(Enum):
    """How a member's network file relates to the newest epoch in this node's."""

    ADOPTED = "adopted"
    MISSING = "missing"
    DIFFERENT = "different"
    #: The member has a later epoch, which this node lacks.
    AHEAD = "ahead"


class Adoption(NamedTuple):
    """What this node knows about its network file, whose newest epoch is `newest`.

    `stances` omits the members whose file is unknown, and `elsewhere` lists those whose file has
    put them into another epoch. `verdict` is AHEAD or DIFFERENT if enough members contradict this
    node, and `stored` is an epoch in the database that does. The node may lack the network's rounds
    from `missed_from` on.
    """

    newest: Document
    stances: Mapping[bytes, Stance]
    elsewhere: Collection[bytes] = ()
    verdict: Stance | None = None
    stored: Document | None = None
    missed_from: int | None = None
    awaits_database: bool = False


class _Claim(NamedTuple):
    heartbeat: Heartbeat
    received_ms: int
    #: Its epoch was not this node's active one when it arrived.
    is_foreign: bool


class Claims:
    """Keeps each member's latest authenticated heartbeat of any epoch, known or not."""

    def __init__(self, me: bytes, handovers: Handovers) -> None:
        self._me = me
        self._handovers = handovers
        self._latest: dict[bytes, _Claim] = {}

    def take(self, heartbeat: Heartbeat, active: Document, now: Now) -> None:
        """Keep an authenticated heartbeat, unless it is a replay."""
        known = self._latest.get(heartbeat.member)
        if known is None or supersedes(heartbeat, known.heartbeat, active, now):
            is_foreign = heartbeat.epoch != active.hash
            self._latest[heartbeat.member] = _Claim(heartbeat, now.mono_ms, is_foreign)

    def forget_all_but(self, members: frozenset[bytes]) -> None:
        """Drop the heartbeat of every address that is not in `members`."""
        self._latest = {one: claim for one, claim in self._latest.items() if one in members}

    def describe(self, chain: EpochChain, present: Collection[bytes], now: Now) -> Adoption:
        """Compare the files of the active epoch's members, of which `present` are not silent."""
        active = chain.get_current(now.wall_ms // 1000)
        # A member in another epoch has no share in this node's rounds, and so keeps its own pace.
        oldest_ms = now.mono_ms - HEARTBEAT_MISSED * compute_quiet_interval_ms(len(active.members))
        stances = {self._me: Stance.ADOPTED} if self._me in active.index_by_address else {}
        elsewhere = set()
        for member in self._latest.keys() & active.addresses:
            heartbeat, received_ms, is_foreign = self._latest[member]
            stance = self._compare(heartbeat, chain)
            if is_foreign and heartbeat.epoch != active.hash and stance is not Stance.ADOPTED:
                if received_ms >= oldest_ms:
                    stances[member] = stance
                    elsewhere.add(member)
            elif member in present:
                stances[member] = stance
        return Adoption(chain.newest, stances, elsewhere, self._judge(stances, active, chain))

    def _compare(self, heartbeat: Heartbeat, chain: EpochChain) -> Stance:
        theirs = chain.find(heartbeat.epoch)
        carried = dict(decode_handovers(heartbeat.handovers))
        # An epoch's hash covers its predecessors, so earlier handovers add nothing.
        links = [one for one in chain.documents[:-1] if theirs is None or one.epoch >= theirs.epoch]
        if any(
            one.hash in carried
            and not self._handovers.is_valid(one.hash, heartbeat.member, carried[one.hash])
            for one in links
        ):
            return Stance.DIFFERENT
        if theirs is None or chain.newest.hash in carried:
            return Stance.AHEAD
        return Stance.ADOPTED if not links or links[-1].hash in carried else Stance.MISSING

    def _judge(
        self, stances: Mapping[bytes, Stance], active: Document, chain: EpochChain
    ) -> Stance | None:
        given = list(stances.values())
        # Once a quorum has signed the handover to this node's epoch, only a quorum can dispute it.
        is_signed = any(self._handovers.is_complete(one) for one in chain.documents[-2:-1])
        needed = active.minimum_signers if is_signed else active.faulty + 1
        if given.count(Stance.DIFFERENT) >= needed:
            return Stance.DIFFERENT
        return Stance.AHEAD if given.count(Stance.AHEAD) > active.faulty else None
