"""Handovers: the signatures with which an epoch's members approve the next epoch.

After journaling a new epoch, each member of the preceding epoch signs one handover and
includes the signature in its heartbeats. A quorum of signatures lets a verifier that trusts one
epoch trust the next. An epoch starts even without a handover, so that a network can recover from
losing its quorum; consumers then need the new epoch hash (HAND-1 to HAND-3).

    new epoch        →  request this node's signature, once `handover_guard` allows it
    own signature    →  journal it and include it in heartbeats
    peer heartbeat   →  journal each new signature
    quorum reached   →  store the handover in the database and emit HANDED_OVER
"""

from __future__ import annotations

from itertools import pairwise
from typing import NamedTuple

from gossip_price.core import events as ev
from gossip_price.core.handover_guard import HandoverGuard
from gossip_price.core.limits import HANDOVERS_MAX
from gossip_price.core.signing import Signing
from gossip_price.core.step import StepEffects
from gossip_price.core.wire import Heartbeat, WireError, decode_handovers, encode_handovers
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.handover import (
    Handover,
    compute_handover_digest,
    is_signed_by,
    make_handover_preimage,
)


class _Link(NamedTuple):
    document: Document
    following: Document
    digest: bytes


class Handovers:
    """Collects handover signatures between the known epochs. `me` is this node's address."""

    def __init__(
        self,
        me: bytes,
        restored: ev.RestoredState,
        effects: StepEffects,
        signing: Signing,
        guard: HandoverGuard,
    ) -> None:
        self._guard = guard
        self._signing = signing
        self._me = me
        self._effects = effects
        #: Keyed by the hash of the outgoing epoch, oldest first.
        self._links: dict[bytes, _Link] = {}
        #: Signatures by outgoing epoch hash and member index.
        self._signatures: dict[bytes, dict[int, bytes]] = {}
        for record in restored.handovers:
            self._signatures.setdefault(record.epoch, {}).setdefault(
                record.member, record.signature
            )
        #: Each member's last signature and its validity, so that repeats are not verified again.
        self._checked: dict[tuple[bytes, bytes], tuple[bytes, bool]] = {}

    def learn(self, chain: EpochChain, mono_ms: int) -> None:
        """Register the chain's handovers and request any signature that this member still owes.

        The chain's newest epoch must be journaled first, so that the member cannot sign a different
        successor after a restart. Call this again after a journal failure, to repeat cancelled
        signature requests, and whenever the guard may allow more.
        """
        for document, following in pairwise(chain.documents):
            link = self._links.get(document.hash)
            if link is None:
                digest = compute_handover_digest(document, following)
                link = self._links[document.hash] = _Link(document, following, digest)
                self._signatures.setdefault(document.hash, {})
            if self._is_unsigned(link) and self._guard.allows(document, following, chain):
                preimage = make_handover_preimage(document, following)
                self._signing.request(preimage, ev.Purpose.HANDOVER, mono_ms)

    def take_signature(self, event: ev.Signed) -> bool:
        """Record this node's handover signature. Return False if the digest is not a handover."""
        link = next((link for link in self._links.values() if link.digest == event.digest), None)
        if link is None:
            return False
        if self._is_unsigned(link):
            self._keep(link, link.document.index_by_address[self._me], event.signature)
        return True

    def take(self, heartbeat: Heartbeat) -> None:
        """Record the handover signatures in a validated heartbeat.

        Invalid signatures are skipped without penalty, because an honest member may have been given
        a different next epoch (HAND-2).
        """
        try:
            carried = decode_handovers(heartbeat.handovers)
        except WireError:
            return
        for epoch, signature in carried:
            link = self._links.get(epoch)
            index = link and link.document.index_by_address.get(heartbeat.member)
            if link is None or index is None or index in self._signatures[epoch]:
                continue
            if self.is_valid(epoch, heartbeat.member, signature):
                self._keep(link, index, signature)

    def is_valid(self, epoch: bytes, member: bytes, signature: bytes) -> bool:
        """Return whether `member` signed the handover from `epoch` to its successor in the file."""
        link = self._links.get(epoch)
        if link is None:
            return False
        known = self._checked.get((epoch, member))
        if known is None or known[0] != signature:
            known = signature, is_signed_by(link.digest, member, signature)
            self._checked[epoch, member] = known
        return known[1]

    def is_complete(self, document: Document) -> bool:
        """Return whether a quorum has signed the handover from `document`."""
        return len(self._signatures.get(document.hash, ())) >= document.minimum_signers

    def encode(self) -> bytes:
        """Encode this node's newest handover signatures for a heartbeat."""
        ours = []
        for epoch, link in self._links.items():
            index = link.document.index_by_address.get(self._me)
            signature = None if index is None else self._signatures[epoch].get(index)
            if signature is not None:
                ours.append((epoch, signature))
        return encode_handovers(ours[-HANDOVERS_MAX:])

    def get(self, epoch: bytes) -> Handover:
        """Return the known signatures for the handover from `epoch` to its successor."""
        link = self._links.get(epoch)
        if link is None:
            return ()
        addresses = link.document.addresses
        return tuple(
            (addresses[index], signature)
            for index, signature in sorted(self._signatures[epoch].items())
        )

    def list_complete(self) -> tuple[ev.KeepHandover, ...]:
        """Return an effect to store each handover that has a quorum, for use after a reconnect."""
        return tuple(
            ev.KeepHandover(epoch, self.get(epoch))
            for epoch, link in self._links.items()
            if self.is_complete(link.document)
        )

    def _is_unsigned(self, link: _Link) -> bool:
        index = link.document.index_by_address.get(self._me)
        return index is not None and index not in self._signatures[link.document.hash]

    def _keep(self, link: _Link, index: int, signature: bytes) -> None:
        document = link.document
        signatures = self._signatures[document.hash]
        signatures[index] = signature
        self._effects.remember(ev.HandoverRecord(document.hash, index, signature))
        if len(signatures) == document.minimum_signers:
            self._effects.append(ev.KeepHandover(document.hash, self.get(document.hash)))
            self._effects.emit_diagnostic(
                ev.DiagnosticKind.HANDED_OVER,
                epoch=link.following.hash,
                count=len(signatures),
                needed=document.minimum_signers,
            )
