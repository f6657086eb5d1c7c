"""Extends a network file's epochs by those that a quorum has handed over to.

Fault model: the file is trusted, and the epochs found at a node, in a database or in a saved
response are not.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

from gossip_price.network.document import Document, DocumentError
from gossip_price.network.epochs import SPLIT_REMEDY
from gossip_price.proofs.epoch_book import find_conflict
from gossip_price.proofs.handover import Handover, is_handed_over

Found = Mapping[Any, Handover | None]
"""Unverified epochs of either format, each with the signatures for its successor."""


class ConflictError(DocumentError):
    """The epochs that were found contradict the network file, or each other."""


def extend_epochs(own: Sequence[Document], found: Found) -> tuple[Document, ...]:
    """Return `own`, followed by each epoch in `found` that a quorum has handed over to.

    Raises ConflictError, or DocumentError if `found` does not connect to `own`.
    """
    for before, ours in pairwise(own):
        for rival in list_successors(before, found):
            # A database also keeps the epochs that were abandoned without a handover.
            if rival != ours and (ours not in found or _is_signed(before, rival, found)):
                raise ConflictError(
                    f"epoch {ours.epoch} is 0x{ours.hash.hex()} in the network file, but"
                    f" 0x{rival.hash.hex()} in the source; {SPLIT_REMEDY}"
                )
    if found.keys().isdisjoint(own):
        raise DocumentError("the source has none of the network file's epochs; use another")
    epochs = list(own)
    while signed := [
        one for one in list_successors(epochs[-1], found) if _is_signed(epochs[-1], one, found)
    ]:
        if conflict := find_conflict(epochs[-1], signed):
            raise ConflictError(f"{conflict}; {SPLIT_REMEDY}")
        epochs += signed
    return tuple(epochs)


def list_successors(document: Document, found: Found) -> list[Document]:
    """Return the epochs that name `document` as their predecessor, with or without a handover."""
    previous = f"0x{document.hash.hex()}"
    return [one for one in found if isinstance(one, Document) and one.previous == previous]


def _is_signed(before: Document, after: Document, found: Found) -> bool:
    return is_handed_over(before, after, found.get(before) or ())
