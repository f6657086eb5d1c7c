"""The Merkle tree over a report's prices, and inclusion proofs for single prices (SIG-2).

The tree is OpenZeppelin's StandardMerkleTree with a (bytes32 pair, uint256 price) leaf for each
pair that has a price, so OpenZeppelin's contracts and JavaScript library can verify the proofs.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from functools import lru_cache, reduce
from typing import NamedTuple

from gossip_price.crypto import hash_each, keccak256


def pad_pair(pair: str) -> bytes:
    """Encode a pair name as a Solidity bytes32: ASCII, right-padded with zeros."""
    return pair.encode().ljust(32, b"\0")


@lru_cache(maxsize=4096)
def compute_leaf(pair: str, price: int) -> bytes:
    """Return the leaf for a price: keccak256(keccak256(pair as bytes32 ‖ price as uint256)).

    Hashing twice prevents an inner node from being presented as a leaf.
    """
    return keccak256(keccak256(pad_pair(pair) + price.to_bytes(32, "big")))


def compute_leaves(pairs: tuple[str, ...], prices: Sequence[int]) -> list[bytes]:
    """Return `compute_leaf` of each pair that has a price, without filling its cache."""
    given = zip(_pad_pairs(pairs), prices, strict=True)
    encoded = [pair + price.to_bytes(32, "big") for pair, price in given if price]
    return hash_each(hash_each(encoded))


def compute_price_ids(report_id: bytes, leaves: Iterable[bytes]) -> list[bytes]:
    """Return `types.compute_price_id` for each of a report's leaves."""
    return hash_each([report_id + leaf for leaf in leaves])


@lru_cache(maxsize=8)
def _pad_pairs(pairs: tuple[str, ...]) -> tuple[bytes, ...]:
    return tuple(map(pad_pair, pairs))


@lru_cache(maxsize=4096)  # The proofs of one report share their upper nodes.
def hash_pair(one: bytes, other: bytes) -> bytes:
    """Return the parent hash of two nodes. The order of the arguments does not matter."""
    return keccak256(one + other if one < other else other + one)


class PriceTree:
    """A Merkle tree over one or more leaves, which may be given in any order."""

    __slots__ = ("_nodes", "leaves")

    def __init__(self, leaves: Sequence[bytes]) -> None:
        #: The leaves in the order in which they were given.
        self.leaves = tuple(leaves)
        inner = len(leaves) - 1
        # Heap layout: node 0 is the root, node i has children 2i+1 and 2i+2, and the smallest leaf
        # comes last.
        nodes = [b""] * inner + sorted(leaves, reverse=True)
        for place in range(inner - 1, -1, -1):
            # This is `hash_pair`, inlined and uncached: every member builds a tree in every round.
            one, other = nodes[2 * place + 1], nodes[2 * place + 2]
            nodes[place] = keccak256(one + other if one < other else other + one)
        # Unlike lists, tuples of bytes are not traversed by every full garbage collection.
        self._nodes = tuple(nodes)

    @property
    def root(self) -> bytes:
        """The 32-byte Merkle root, which a report carries as `prices`."""
        return self._nodes[0]

    def make_proof(self, leaf: bytes) -> tuple[bytes, ...]:
        """Return the sibling hashes from a leaf up to the root; empty for a single-leaf tree.

        Raises KeyError if the tree does not have the leaf.
        """
        nodes = self._nodes
        proof = []
        ascending = range(len(nodes) - 1, len(self.leaves) - 2, -1)
        place = ascending[bisect_right(ascending, leaf, key=nodes.__getitem__) - 1]
        if nodes[place] != leaf:
            raise KeyError(leaf)
        while place:
            proof.append(nodes[place + 1 if place % 2 else place - 1])
            place = (place - 1) // 2
        return tuple(proof)

    def pack(self) -> PackedTree:
        """Return a copy for `make_proof` that takes less than half the memory."""
        return PackedTree(b"".join(self._nodes))

    def make_proofs(self) -> list[tuple[bytes, ...]]:
        """Return the proof of each of `leaves`."""
        nodes = self._nodes
        proofs: list[tuple[bytes, ...]] = [()]
        for left in range(1, len(nodes), 2):
            # A node's proof is its sibling followed by the proof of its parent.
            rest = proofs[left // 2]
            proofs += ((nodes[left + 1], *rest), (nodes[left], *rest))
        return self._select_leaves(proofs)

    def format_proofs(self, separator: str = ",") -> list[str]:
        """Return the proof of each of `leaves` as 0x-prefixed hex, joined by `separator`."""
        nodes = self._nodes
        proofs = [""]
        for left in range(1, len(nodes), 2):
            rest = separator + proofs[left // 2] if left > 1 else ""
            proofs += (f"0x{nodes[left + 1].hex()}{rest}", f"0x{nodes[left].hex()}{rest}")
        return self._select_leaves(proofs)

    def _select_leaves[T](self, by_node: list[T]) -> list[T]:
        inner = len(self.leaves) - 1
        by_leaf = dict(zip(self._nodes[inner:], by_node[inner:], strict=True))
        return [by_leaf[leaf] for leaf in self.leaves]


class PackedTree(NamedTuple):
    """The concatenated nodes of a `PriceTree`."""

    nodes: bytes

    def make_proof(self, leaf: bytes) -> tuple[bytes, ...]:
        """Return the same as `PriceTree.make_proof`. Raises ValueError for an unknown leaf."""
        place = self.nodes.rindex(leaf) // 32
        proof = []
        while place:
            sibling = place + 1 if place % 2 else place - 1
            proof.append(self.nodes[32 * sibling : 32 * sibling + 32])
            place = (place - 1) // 2
        return tuple(proof)


def compute_root(leaf: bytes, proof: Sequence[bytes]) -> bytes:
    """Return the Merkle root that results from applying `proof` to `leaf`."""
    return reduce(hash_pair, proof, leaf)
