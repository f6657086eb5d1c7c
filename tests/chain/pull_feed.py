"""A PullFeed on anvil, and update data for it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from eth_abi import decode, encode

from chain.client import Contract, RevertError
from gossip_price import crypto
from gossip_price.evm.calldata import encode_follow, encode_update
from gossip_price.evm.contracts import (
    make_network_code,
    make_pull_feed_code,
    read_contracts,
)
from gossip_price.network.bands import name_edges
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from gossip_price.proofs.merkle import pad_pair
from gossip_price.proofs.types import Report
from support.evm.evm_chain import use_release
from support.protocol.crafted import hand_over
from support.protocol.networks import make_network

ONE = 10**18
UNIT = 10**10
INTERVAL_S = 10
GRID_S = 30
ETH = make_pyth_feed("ETH-USD")
BTC = PythFeed("BTC-USD", 32 * b"\xe6", 2)
#: The network signs this pair too, but the contract does not list it.
SOL = make_pyth_feed("SOL-USD")
BAND = (2_500 * ONE, 2_499 * ONE, 2_502 * ONE)
TYPES = (
    *("(bytes32,uint64,uint256,address[])", "uint64"),
    *("(bytes32,uint256,bytes32[])[]", "(uint256,bytes32[2][])"),
)
LATEST = 2**64 - 1


def list_names(*feeds) -> tuple[str, ...]:
    return tuple(name for one in feeds for name in (one.pair, *name_edges(one.pair)))


def make_update(network, index: int, band=BAND, names=()) -> bytes:
    """Return the prices `names` of a report in which every pair has `band`."""
    pairs = network.document.pairs
    names = names or list_names(ETH)
    values = {
        name: value
        for pair, edges in network.document.bands.items()
        for name, value in zip((pair, *edges), band, strict=True)
    }
    signed = network.signed(index, prices=tuple(map(values.get, pairs)), observers=())
    rows = {row.pair: row for row in network.rows(signed)}
    signatures = dict(rows[names[0]].signatures)
    return encode_update(network.document, [rows[name] for name in names], signatures)


def split(update: bytes) -> dict:
    parts = decode(TYPES, update[4:])
    return dict(zip(("epoch", "round", "prices", "signed"), parts, strict=True))


def alter(update: bytes, **parts) -> bytes:
    return update[:4] + encode(TYPES, list((split(update) | parts).values()))


def sign_anything(network, round_: int, band=BAND, names=()) -> bytes:
    """Return an update that a quorum signed, even if honest members would not."""
    names = names or list_names(ETH)
    leaves = [(pad_pair(name), value) for name, value in zip(names, band, strict=True)]
    a, b, c = (crypto.keccak256(crypto.keccak256(name + one.to_bytes(32))) for name, one in leaves)
    ab = crypto.keccak256(b"".join(sorted((a, b))))
    report = Report(network.document.hash, round_, crypto.keccak256(b"".join(sorted((ab, c)))))
    signatures = {
        network.document.addresses[i]: network.sign(report, i).signature for i in range(3)
    }
    rows = network.rows(network.signed())
    signed = split(encode_update(network.document, rows, signatures))["signed"]
    proofs = ([b, c], [a, c], [ab])
    prices = [(*leaf, proof) for leaf, proof in zip(leaves, proofs, strict=True)]
    return alter(make_update(network, 0), round=round_, prices=prices, signed=signed)


@contextmanager
def reverts(error: str) -> Iterator[None]:
    with pytest.raises(RevertError) as caught:
        yield
    assert caught.value.data == f"0x{crypto.keccak256(f'{error}()'.encode())[:4].hex()}"


class Deployment:
    """A PriceNetwork and a PullFeed. Round 0 is on the grid, and round 9 is in the past.

    The contracts named in `released` have the code of version 0.2.0.
    """

    def __init__(
        self, anvil, members=4, signed=(ETH, BTC, SOL), listed=(ETH, BTC), released=()
    ) -> None:
        self.anvil = anvil
        self.transact = anvil.transact
        start = (anvil.get_time_s() // GRID_S - 4) * GRID_S
        self.network = make_network(
            members, interval=INTERVAL_S, pairs=list_names(*signed), start=start
        )

        def create(name: str, code: bytes) -> str:
            return self.transact(use_release("8ddf1a7", code) if name in released else code).address

        self.address = create("PriceNetwork", make_network_code(self.network.document))
        address = create("PullFeed", self.make_code(GRID_S, listed))
        self.contract = Contract(anvil, address, read_contracts()["PullFeed"].abi)
        self.own = self.contract.functions
        self.pyth = anvil.attach("IPyth", address).functions

    def make_code(self, grid_s: int, feeds, address: str = "") -> bytes:
        network = bytes.fromhex((address or self.address)[2:])
        return make_pull_feed_code(network, self.network.document, grid_s, feeds)

    def update(self, *updates: bytes):
        return self.anvil.send(self.pyth.updatePriceFeeds(updates))

    def refuse(self, update: bytes, error: str = "InvalidUpdateData") -> None:
        with reverts(error):
            self.pyth.updatePriceFeeds([update]).call()
        with reverts(error):
            self.pyth.parsePriceFeedUpdates([update], [ETH.id], 0, LATEST).call()

    def read(self, feed=ETH) -> tuple:
        return self.pyth.getPriceUnsafe(feed.id).call()

    def describe(self, index: int) -> tuple:
        """Return what the contract makes of ETH-USD's BAND in a round."""
        return 2_500 * 10**8, 2 * 10**8, -8, self.network.round(index)

    def follow(self, before, after):
        handover = dict(hand_over(before, after, range(before.document.minimum_signers)))
        self.transact(encode_follow(before.document, after.document, handover), to=self.address)
        return after

    def rotate(self, start_index: int):
        return self.follow(
            self.network, self.network.follow(start_index=start_index, seed="new keys")
        )
