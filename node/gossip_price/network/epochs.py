"""A network's epochs: which epoch is active at a given time, and which peers are members."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from enum import Enum
from itertools import pairwise
from typing import Final

from gossip_price.network.document import INTEGER_MAX, Document, DocumentError
from gossip_price.network.keys import format_address
from gossip_price.network.overlap import find_overlap_problem, get_quorum

RUNBOOK: Final = "docs/runbooks/GossipPriceNetworkFileOutdated.md"
SPLIT_REMEDY: Final = f"if members have different epochs, keep all journals and follow {RUNBOOK}"


class _Live:
    """The live epochs from `since` until `until` (Unix seconds), with the active epoch first."""

    __slots__ = ("address_by_peer", "documents", "since", "until")

    def __init__(self, since: int, until: int, documents: tuple[Document, ...]) -> None:
        self.since = since
        self.until = until
        self.documents = documents
        #: After a signing key rotation, one peer ID has different addresses in different epochs.
        #: The first epoch in `documents` that lists the peer ID takes precedence.
        self.address_by_peer = {
            peer: document.addresses[index]
            for document in reversed(documents)
            for peer, index in document.index_by_peer.items()
        }


class EpochChain:
    """The epochs of one network, oldest first, each linked to its predecessor by hash.

    Raises DocumentError if consecutive epochs have an invalid hash link, network ID, numbering,
    start time or quorum overlap.
    """

    def __init__(self, documents: Iterable[Document]) -> None:
        self.documents = tuple(documents)
        if not self.documents:
            raise DocumentError("epochs: the list is empty; at least one epoch is required")
        for before, after in pairwise(self.documents):
            _check_link(before, after)
        self._by_hash = {document.hash: document for document in self.documents}
        self._starts = [document.start for document in self.documents]
        #: Cache of the last lookup. Every incoming message needs it, and it rarely changes.
        self._live = _Live(0, 0, ())

    @property
    def network_id(self) -> bytes:
        """The random 32-byte network ID."""
        return bytes.fromhex(self.documents[0].network_id[2:])

    @property
    def newest(self) -> Document:
        """The last epoch of the chain, which may not have started yet."""
        return self.documents[-1]

    @property
    def separator(self) -> bytes:
        """The network's EIP-712 domain separator, which is the same in all epochs."""
        return self.documents[0].separator

    def find(self, epoch: bytes) -> Document | None:
        """Return the document with this hash, or None."""
        return self._by_hash.get(epoch)

    def get_active(self, unix_s: int) -> Document | None:
        """Return the epoch active at time `unix_s`, or None before the first epoch starts.

        An epoch starts on a round boundary of both itself and its predecessor, so a round never
        spans two epochs.
        """
        position = bisect_right(self._starts, unix_s)
        return self.documents[position - 1] if position else None

    def get_current(self, unix_s: int) -> Document:
        """Return the epoch active at time `unix_s`, or the first epoch if none has started."""
        return self.documents[max(bisect_right(self._starts, unix_s), 1) - 1]

    def is_retired(self, document: Document, round_: int) -> bool:
        """Return whether `document` is retired, meaning two later epochs had started by `round_`.

        Members that are one epoch behind can still form a valid quorum. A quorum that is two epochs
        behind could only come from misuse of retired keys.
        """
        in_force = self.get_active(round_)
        return in_force is not None and in_force.epoch > document.epoch + 1

    def list_ahead(self, unix_s: int) -> tuple[Document, ...]:
        """Return the active epoch followed by all announced epochs."""
        return self.documents[max(bisect_right(self._starts, unix_s), 1) - 1 :]

    def count_spare(self, unix_s: int) -> int:
        """Return how many members can be offline without losing a quorum.

        This is the minimum of N − minimumSigners over the active and announced epochs.
        """
        ahead = self.list_ahead(unix_s)
        return min(len(document.members) - document.minimum_signers for document in ahead)

    def list_live(self, unix_s: int) -> tuple[Document, ...]:
        """Return the live epochs, whose members' messages are accepted at time `unix_s`.

        The active epoch comes first, then the announced epochs, then the previous epoch until its
        last rounds have settled.
        """
        return self._get_live(unix_s).documents

    def _get_live(self, unix_s: int) -> _Live:
        if not self._live.since <= unix_s < self._live.until:
            self._live = self._find_live(unix_s)
        return self._live

    def _find_live(self, unix_s: int) -> _Live:
        live = self.list_ahead(unix_s)
        position = len(self.documents) - len(live)
        since, *later = *self._starts[position:], INTEGER_MAX
        if not position:
            return _Live(0, later[0], live)
        before = self.documents[position - 1]
        end = get_end(before, since)
        if unix_s < end:
            return _Live(since, min(end, later[0]), (*live, before))
        return _Live(end, later[0], live)

    def find_member_epoch(self, address: bytes, unix_s: int) -> Document | None:
        """Return the first live epoch that lists `address`, or None for a non-member."""
        live = self.list_live(unix_s)
        return next((doc for doc in live if address in doc.index_by_address), None)

    def find_peer_address(self, peer_id: str, unix_s: int) -> bytes | None:
        """Return the address of the member that has this peer ID in a live epoch, or None."""
        return self._get_live(unix_s).address_by_peer.get(peer_id)

    def find_break(self, known: EpochChain) -> str | None:
        """Return why this chain is not an extension of `known`, or None if it is one or is equal.

        Epochs must never be rolled back, because a node could then sign under a retired epoch.
        """
        for ours, theirs in zip(known.documents, self.documents, strict=False):
            if ours.hash != theirs.hash:
                return (
                    f"epoch {ours.epoch} (0x{ours.hash.hex()}) was replaced by epoch"
                    f" {theirs.epoch} (0x{theirs.hash.hex()}); only append epochs to the network"
                    f" file, and do not change existing ones; {SPLIT_REMEDY}"
                )
        if len(self.documents) < len(known.documents):
            return (
                f"known epoch {known.newest.epoch} is missing; use a network file with all epochs"
            )
        return None

    def find_rollback(self, epoch: int, hash_: bytes) -> str | None:
        """Return an error if this chain lacks an epoch that the node has seen, otherwise None."""
        if hash_ in self._by_hash:
            return None
        return (
            f"this node has already seen epoch {epoch} (0x{hash_.hex()}), which is missing from"
            f" the network file (its newest epoch is {self.newest.epoch}); epochs cannot be rolled"
            f" back, so use a network file that includes it; {SPLIT_REMEDY}"
        )


def get_end(document: Document, successor_start: int) -> int:
    """Return when a replaced epoch stops being live: one settle time after its last votes."""
    return successor_start + document.overtime + document.skew + document.settle


def is_link(before: Document, after: Document) -> bool:
    """Return whether `after` may directly follow `before` in an EpochChain."""
    try:
        _check_link(before, after)
    except DocumentError:
        return False
    return True


def _check_link(before: Document, after: Document) -> None:
    name = f"epoch {after.epoch}"
    if after.network_id != before.network_id:
        raise DocumentError(f"{name}: networkId differs from that of epoch {before.epoch}")
    if after.epoch != before.epoch + 1:
        raise DocumentError(
            f"{name}: follows epoch {before.epoch}, so its number must be {before.epoch + 1}"
        )
    if after.previous != "0x" + before.hash.hex():
        raise DocumentError(f"{name}: previous is not the hash of epoch {before.epoch}")
    if after.start <= before.start:
        raise DocumentError(f"{name}: start is not after that of epoch {before.epoch}")
    if after.start % before.interval:
        raise DocumentError(f"{name}: start is not on a round boundary of epoch {before.epoch}")
    problem = find_overlap_problem(get_quorum(before), get_quorum(after))
    if problem is not None:
        raise DocumentError(f"{name}: {problem}")


class Role(Enum):
    """A node's role in an epoch."""

    MEMBER = "member"
    LISTENER = "listener"


class RoleError(DocumentError):
    """A node's signing key and identity key do not match the same roster entry."""


def find_role(document: Document, address: bytes | None, peer_id: str) -> Role:
    """Return a node's role in an epoch: member if the roster lists its address, else listener.

    `address` is None if the node has no signing key. Raises RoleError if the roster lists the
    address with another peer ID, or the peer ID with another address. Such a node would be
    disconnected by its peers or would silently sign nothing.
    """
    index = None if address is None else document.index_by_address.get(address)
    if index is not None:
        listed = document.members[index]
        if listed.peer_id != peer_id:
            raise RoleError(
                f"member {listed.address} has peer ID {listed.peer_id} in epoch {document.epoch},"
                f" but this node's peer ID is {peer_id}; use the identity key that belongs to this"
                " signing key"
            )
        return Role.MEMBER
    if peer_id in document.index_by_peer:
        listed = document.members[document.index_by_peer[peer_id]]
        ours = "no signing key" if address is None else f"address {format_address(address)}"
        raise RoleError(
            f"peer ID {peer_id} belongs to member {listed.address} in epoch {document.epoch}, but"
            f" this node has {ours}; use the signing key that belongs to this identity key"
        )
    return Role.LISTENER
