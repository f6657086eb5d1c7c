"""Derive the peer allowlist and a node's roles from the epochs and the configured peers."""

from __future__ import annotations

from enum import Enum

from gossip_price.network.document import Peers
from gossip_price.network.epochs import EpochChain, Role, find_role
from gossip_price.network.keys import normalize_peer_id


class Access(Enum):
    """Whether only listed peers may connect, or any peer may connect as a listener."""

    PRIVATE = "Private"
    OPEN = "Open"


def get_admitted(chain: EpochChain, peers: Peers, unix_s: int) -> frozenset[str]:
    """Return the peer IDs that may connect at time `unix_s`.

    These are the members of the active epoch and of announced epochs, the members of the previous
    epoch until its last rounds have settled, prospective members, and listeners. Bootstrap nodes
    are not included: they are admitted through their configured addresses.
    """
    members = {member.peer_id for doc in chain.list_live(unix_s) for member in doc.members}
    return frozenset({*members, *map(normalize_peer_id, (*peers.admitted, *peers.listeners))})


def find_roles(
    chain: EpochChain, address: bytes | None, peer_id: str, unix_s: int
) -> tuple[Role, ...]:
    """Return the role of a node with these keys in the active epoch and each announced one.

    Raises RoleError if the keys conflict with one of those epochs (see `epochs.find_role`). Past
    epochs are not checked.
    """
    return tuple(find_role(document, address, peer_id) for document in chain.list_ahead(unix_s))
