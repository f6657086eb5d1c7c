"""Derives the epochs around a contract's newest epoch from what untrusted nodes report.

The contract identifies its newest epoch by a hash. Earlier epochs are authentic because each
document contains its predecessor's hash, and later ones because a quorum signed their handover.
The result is what a verifier would trust if it were given the contract's epoch (VERIFY-1).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import Final

from gossip_price.evm.calldata import Signatures, hash_terms
from gossip_price.network.document import Document
from gossip_price.network.epochs import is_link
from gossip_price.proofs.epoch_book import find_conflict
from gossip_price.proofs.handover import Handover, count_handover_signers

#: Two signed successors are enough to show a conflict.
_SUCCESSORS_MAX: Final = 2
_NEVER: Final = 2**64


class NodeEpochs:
    """The epochs that one node reports, indexed so that a long list costs little per poll."""

    def __init__(self, epochs: Mapping[Document, Handover | None]) -> None:
        self.by_hash = {document.hash: document for document in epochs}
        self.by_terms = {hash_terms(document): document for document in epochs}
        self.handovers = {document.hash: handover or () for document, handover in epochs.items()}
        self.successors: dict[bytes, list[Document]] = {}
        for document in epochs:
            siblings = self.successors.setdefault(_get_previous(document), [])
            if len(siblings) < _SUCCESSORS_MAX:
                siblings.append(document)


@dataclass(frozen=True)
class Lineage:
    """Authentic epochs, oldest first. The contract's newest is `documents[position]`.

    `handover` approves the epoch after it, if there is one. `rivals` are successors of the last
    document that a quorum signed, but that are refused because of `conflict`. `unsigned` is a
    successor of the last document that every responding node reports, but without a quorum's
    handover.
    """

    documents: tuple[Document, ...]
    position: int
    handover: Signatures
    rivals: tuple[Document, ...]
    unsigned: Document | None

    @property
    def conflict(self) -> str | None:
        """Why no successor of the last document is followed, although a quorum signed one."""
        return find_conflict(self.documents[-1], self.rivals)

    def list_ends(self) -> list[tuple[Document, int]]:
        """Return each epoch with the time at which a successor starts."""
        after = (*self.rivals, *filter(None, [self.unsigned]))
        last_end = min((document.start for document in after), default=_NEVER)
        ends = [(one, following.start) for one, following in pairwise(self.documents)]
        return [*ends, (self.documents[-1], last_end)]


class LineageTracker:
    """Remembers signed handovers, so that a node cannot withdraw one or hide a conflict."""

    def __init__(self) -> None:
        self._by_terms: dict[bytes, Document] = {}
        self._approved: dict[bytes, dict[Document, Signatures]] = {}

    def trace(self, newest_terms: bytes, views: Sequence[NodeEpochs]) -> Lineage | None:
        """Return the lineage of the epoch with hash `newest_terms`, or None if it is unknown."""
        sources = (self._by_terms, *(view.by_terms for view in views))
        newest = next((one[newest_terms] for one in sources if newest_terms in one), None)
        if newest is None:
            return None
        documents = [newest]
        while before := _find_predecessor(documents[-1], views):
            documents.append(before)
        documents.reverse()
        position = len(documents) - 1
        while approved := self._approve(documents[-1], views):
            if find_conflict(documents[-1], approved):
                break
            documents += approved
        self._by_terms |= {hash_terms(one): one for one in documents[position:]}
        reported = [set(view.successors.get(documents[-1].hash, ())) for view in views]
        unanimous = set.intersection(*reported) if reported and not approved else set()
        is_behind = position + 1 < len(documents)
        handover = self._approved[newest.hash][documents[position + 1]] if is_behind else {}
        unsigned = min(unanimous, key=lambda one: one.start, default=None)
        return Lineage(tuple(documents), position, handover, tuple(approved), unsigned)

    def _approve(self, document: Document, views: Sequence[NodeEpochs]) -> list[Document]:
        """Return the successors of `document` that a quorum has signed."""
        approved = self._approved.setdefault(document.hash, {})
        claimed = {one for view in views for one in view.successors.get(document.hash, ())}
        for following in claimed - approved.keys():
            signed: dict[bytes, bytes] = {}
            for view in views:
                if following.hash in view.by_hash:
                    signed |= _verify(document, following, view.handovers.get(document.hash, ()))
            if len(signed) >= document.minimum_signers and len(approved) < _SUCCESSORS_MAX:
                approved[following] = signed
        return list(approved)


@lru_cache(maxsize=256)
def _verify(document: Document, following: Document, handover: Handover) -> dict[bytes, bytes]:
    return dict(one for one in handover if count_handover_signers(document, following, [one]))


def _find_predecessor(document: Document, views: Sequence[NodeEpochs]) -> Document | None:
    epoch = _get_previous(document)
    before = next((view.by_hash[epoch] for view in views if epoch in view.by_hash), None)
    return before if before and is_link(before, document) else None


def _get_previous(document: Document) -> bytes:
    return bytes.fromhex(document.previous[2:])
