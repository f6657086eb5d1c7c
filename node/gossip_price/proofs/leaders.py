"""Deterministic ordering of the members as proposers of a round and as database writers."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache

from gossip_price.crypto import keccak256
from gossip_price.network.document import Document


@lru_cache(maxsize=256)
def order_leaders(document: Document, round_start: int) -> tuple[bytes, ...]:
    """Return the members' addresses in leader order for a round (PROP-1).

    Members are sorted by keccak256(epoch ‖ round as 8 bytes ‖ address), so leadership rotates and
    no member can choose its position.
    """
    seed = document.hash + round_start.to_bytes(8, "big")
    return tuple(sorted(document.addresses, key=lambda address: keccak256(seed + address)))


@lru_cache(maxsize=256)
def rank_members(document: Document, round_start: int) -> tuple[int, ...]:
    """Return each member's zero-based leader rank in a round, indexed by roster position."""
    ranks = {address: rank for rank, address in enumerate(order_leaders(document, round_start))}
    return tuple(ranks[address] for address in document.addresses)


def compute_slot_ms(document: Document, round_start: int, rank: int) -> int:
    """Return the wall time at which the leader slot of a zero-based rank opens (PROP-1).

    Rank 0 opens at the start of the round, and rank k opens k+1 fallback delays later. The leader
    thus has one delay to collect observations and another to collect votes.
    """
    delay_s = (rank + 1) * document.fallback_delay if rank else 0
    return (round_start + delay_s) * 1000


def order_writers(store: bytes, slot: int, members: Iterable[bytes]) -> tuple[bytes, ...]:
    """Return the addresses in `members` in the order in which they may write (STORE-2).

    Members are sorted by keccak256(store id ‖ slot as 8 bytes ‖ address).
    """
    seed = store + slot.to_bytes(8, "big")
    return tuple(sorted(members, key=lambda address: keccak256(seed + address)))
