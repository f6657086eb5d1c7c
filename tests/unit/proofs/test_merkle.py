"""The Merkle tree over a report's prices, and its inclusion proofs."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.crypto import keccak256
from gossip_price.proofs.merkle import PriceTree, compute_leaf, compute_root, hash_pair
from gossip_price.proofs.types import PRICE_MAX, make_price_tree, pack_prices

Prices = st.dictionaries(
    st.from_regex(r"[A-Z0-9]{2,12}-[A-Z0-9]{2,12}", fullmatch=True),
    st.integers(1, PRICE_MAX),
    min_size=1,
    max_size=70,
)


@pytest.mark.slow
@given(prices=Prices, data=st.data())
def test_proof_verifies_only_its_own_pair_and_price(
    prices: dict[str, int], data: st.DataObject
) -> None:
    leaves = [compute_leaf(pair, price) for pair, price in prices.items()]
    tree = PriceTree(data.draw(st.permutations(leaves)))
    assert tree.root == PriceTree(leaves).root
    for (pair, price), leaf in zip(prices.items(), leaves, strict=True):
        proof = tree.make_proof(leaf)
        assert compute_root(leaf, proof) == tree.root
        assert compute_root(compute_leaf(pair, price + 1), proof) != tree.root
        assert compute_root(compute_leaf(pair + "X", price), proof) != tree.root
        # The tree is balanced, so a proof for 200 pairs has at most 8 hashes.
        assert len(proof) <= (len(prices) - 1).bit_length()


def test_root_of_a_single_price_is_its_leaf() -> None:
    leaf = compute_leaf("ETH-USD", 7)
    tree = PriceTree([leaf])
    assert (tree.root, tree.make_proof(leaf)) == (leaf, ())


def test_three_leaf_layout_matches_openzeppelin() -> None:
    one, two, three = sorted(compute_leaf("ETH-USD", price) for price in (1, 2, 3))
    tree = PriceTree([three, one, two])
    # In the array layout, the last leaf is at index 2 and the first two are children of index 1.
    assert tree.root == hash_pair(hash_pair(one, two), three)
    assert tree.make_proof(three) == (hash_pair(one, two),)
    assert tree.make_proof(one) == (two, three)


def test_inner_node_cannot_be_mistaken_for_a_leaf() -> None:
    words = b"ETH-USD".ljust(32, b"\0") + (7).to_bytes(32, "big")
    assert compute_leaf("ETH-USD", 7) == keccak256(keccak256(words))
    assert hash_pair(words[:32], words[32:]) != compute_leaf("ETH-USD", 7)


def test_pair_without_a_price_is_not_in_the_tree() -> None:
    pairs = ("BTC-USD", "ETH-USD", "SOL-USD")
    tree = make_price_tree(pairs, pack_prices((5, 0, 6)))
    assert tree.root == PriceTree([compute_leaf("BTC-USD", 5), compute_leaf("SOL-USD", 6)]).root
    with pytest.raises(ValueError, match="no pair"):
        make_price_tree(pairs, pack_prices((0, 0, 0)))
