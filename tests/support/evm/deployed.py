"""A deployed PriceNetwork contract with a feed."""

from __future__ import annotations

from gossip_price.evm.calldata import encode_follow, encode_update
from gossip_price.proofs.types import StoredRow
from support.evm.evm_chain import GENESIS_TIME, Chain
from support.protocol.crafted import hand_over
from support.protocol.networks import SampleNetwork, make_network

NETWORK = make_network(4)


class Deployed:
    """A PriceNetwork contract and a feed for the network's first pair, on a chain of their own."""

    def __init__(
        self,
        network: SampleNetwork = NETWORK,
        decimals: int = 8,
        *,
        time: int = GENESIS_TIME,
        keeps_history: bool = False,
    ) -> None:
        self.network = network
        self.chain = Chain(time)
        self.address = self.chain.deploy_network(network.document, keeps_history=keeps_history)
        self.feed = self.chain.deploy_feed(self.address, network.document.pairs[0], decimals)

    def update(self, *rows: StoredRow, network: SampleNetwork | None = None) -> int:
        """Submit the prices and return the gas used."""
        document = (network or self.network).document
        call = encode_update(document, rows, dict(rows[0].signatures))
        return self.chain.send(self.address, call)

    def push(self, network: SampleNetwork, index: int, dollars: int) -> None:
        """Submit a price that a quorum of `network` signed for its round `index`."""
        self.update(*network.rows(network.signed(index, dollars * 10**18)), network=network)

    def follow(self, network: SampleNetwork, following: SampleNetwork, *members: int) -> None:
        """Submit a handover signed by `members` (default: all)."""
        signed = hand_over(network, following, members or range(len(network.signing_secrets)))
        call = encode_follow(network.document, following.document, dict(signed))
        self.chain.send(self.address, call)

    def read(self, round_id: int | None = None) -> tuple[int, int]:
        """Return the feed's round ID and answer, by default for the latest round."""
        if round_id is None:
            data = self.chain.call(self.feed, "latestRoundData()")
        else:
            data = self.chain.call(self.feed, "getRoundData(uint80)", round_id)
        round_, answer, started, updated, answered = data
        assert (started, answered) == (updated, round_)
        assert updated <= min(round_, self.chain.time)
        return round_, answer
