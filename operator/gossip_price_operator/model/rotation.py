"""Track key rotations, so that they and other restarts never take the quorum down.

A node is rotated in place: its pod restarts with the new key, and epochs then replace the old
member. Until they have, the old member is offline although every pod is ready.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from gossip_price.network.document import Document
from gossip_price_operator.model.values import Identity, Inputs

#: A network file can end with the active epoch and two that have not started.
RECENT_EPOCHS: Final = 3


def list_member_nodes(inputs: Inputs, documents: Sequence[Document]) -> list[int]:
    """Return the nodes that run as a member of any of these epochs."""
    members = list_addresses(documents)
    return sorted(n for n, one in inputs.nodes.items() if one.running_address in members)


def list_retired(identities: Iterable[Identity]) -> set[str]:
    """Return the addresses that nodes had before a rotation, and that no node runs as now."""
    nodes = list(identities)
    earlier = {address for one in nodes for address in one.retired}
    return earlier - {one.running_address for one in nodes}


def count_retired(inputs: Inputs, documents: Sequence[Document]) -> int:
    """Return how many members of these epochs are offline because their keys were replaced."""
    members = list_addresses(documents)
    if inputs.spec.document_ref is None and not inputs.has_supplied:
        return len(members - {one.running_address for one in inputs.nodes.values()})
    return len(members & list_retired(inputs.nodes.values()))  # other members may run elsewhere


def list_addresses(documents: Sequence[Document]) -> set[str]:
    """Return the members of any of these epochs."""
    return {member.address for document in documents for member in document.members}
