"""Version detection and state reads against the compiled contracts."""

from __future__ import annotations

import pytest

from gossip_price.evm.calldata import encode_update, hash_terms
from gossip_price.evm.rpc import Rpc
from gossip_price.pusher.contract_reader import ContractReader
from gossip_price.pusher.status import ProblemError
from support.evm.evm_chain import Chain, RevertedError
from support.protocol.networks import PAIR, PRICE, make_network

NETWORK = make_network(4)
TERMS = hash_terms(NETWORK.document)


class Calls:
    url = ""

    def __init__(self, *, needs_recipient: bool = False) -> None:
        self.chain = Chain()
        self._needs_recipient = needs_recipient

    def make_request(self, method: str, params: list) -> dict:
        to = params[0].get("to")
        data = bytes.fromhex(params[0]["data"][2:])
        if to is None and self._needs_recipient:
            return {"error": {"code": -32602, "message": "missing recipient"}}
        try:
            return {"result": "0x" + self.chain.run(to, data).hex()}
        except RevertedError:
            return {"error": {"code": -32000, "message": "execution reverted"}}


@pytest.mark.parametrize(("version", "needs_recipient"), [(1, False), (1, True), (3, True)])
def test_reads_the_oldest_and_newest_version(version: int, needs_recipient: bool) -> None:
    calls = Calls(needs_recipient=needs_recipient)
    deploy = calls.chain.deploy_network if version == 3 else calls.chain.deploy_released_network
    address = deploy(NETWORK.document)
    rows = NETWORK.rows(NETWORK.signed())
    calls.chain.send(address, encode_update(NETWORK.document, rows, dict(rows[0].signatures)))
    reader = ContractReader(Rpc(calls), address)
    state = reader.read([TERMS], [PAIR], "latest")
    assert (reader.version, state.newest, state.ends) == (version, TERMS, {TERMS: 2**256 - 1})
    assert state.answers[PAIR][:2] == (PRICE, NETWORK.round(0))


def test_a_feed_or_an_empty_account_is_not_a_contract_to_serve() -> None:
    calls = Calls()
    feed = calls.chain.deploy_feed(calls.chain.deploy_network(NETWORK.document), PAIR, 8)
    for address in (feed, "0x" + "12" * 20):
        reader = ContractReader(Rpc(calls), address)
        with pytest.raises(ProblemError, match="there is no PriceNetwork"):
            reader.read([], [], "latest")
        assert reader.version is None
