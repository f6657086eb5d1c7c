"""Reads both contract versions in a real EVM."""

from __future__ import annotations

import pytest

from gossip_price.evm.calldata import encode_update, hash_terms
from gossip_price.evm.state import VERSION_CALL, Answer, list_state_calls
from support.evm.evm_chain import Chain, RevertedError
from support.protocol.networks import make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
ADDRESS = "0x" + 40 * "1"


@pytest.mark.parametrize("version", [1, 2])
def test_one_call_reads_epochs_and_prices(version: int) -> None:
    chain = Chain()
    document = NETWORK.document
    contract = (chain.deploy_released_network, chain.deploy_network)[version - 1](document)
    row = NETWORK.rows(NETWORK.signed(3))[1]
    chain.send(contract, encode_update(document, [row], dict(row.signatures)))
    terms = hash_terms(document)
    (call,) = list_state_calls(contract, version, [terms, 32 * b"?"], document.pairs)
    state = call.decode(chain.run(call.to, call.data))
    assert (state.time, state.newest) == (chain.time, terms)
    assert state.ends == {terms: 2**256 - 1, 32 * b"?": 0}
    start = document.start if version == 2 else 0
    assert state.answers == {
        "BTC-USD": Answer(0, 0, 0),
        "ETH-USD": Answer(row.price, NETWORK.round(3), start),
    }


def test_version_call_tells_the_versions_apart() -> None:
    chain = Chain()
    assert int.from_bytes(chain.run(chain.deploy_network(NETWORK.document), VERSION_CALL)) == 3
    with pytest.raises(RevertedError):
        chain.run(chain.deploy_released_network(NETWORK.document), VERSION_CALL)


@pytest.mark.parametrize(
    ("version", "count", "sizes"), [(1, 0, [0]), (1, 701, [700, 1]), (2, 2_501, [2_500, 1])]
)
def test_many_pairs_are_split(version: int, count: int, sizes: list[int]) -> None:
    calls = list_state_calls(ADDRESS, version, [], [f"P{n}-USD" for n in range(count)])
    assert [len(call.pairs) for call in calls] == sizes


@pytest.mark.parametrize(
    "output", [b"", 128 * b"\xff", bytes(64) + 2 * (128).to_bytes(32) + bytes(32)]
)
def test_other_output_is_refused(output: bytes) -> None:
    (call,) = list_state_calls(ADDRESS, 2, [], ["ETH-USD"])
    with pytest.raises(ValueError, match="the response"):
        call.decode(output)


def test_answer_has_the_time_of_a_block_that_is_before_its_round() -> None:
    chain = Chain(time=NETWORK.round(3) - 3000)
    document = NETWORK.document
    contract = chain.deploy_network(document)
    row = NETWORK.rows(NETWORK.signed(3))[1]
    stored_at = chain.time
    chain.send(contract, encode_update(document, [row], dict(row.signatures)))
    (call,) = list_state_calls(contract, 3, [], [row.pair])
    answer = call.decode(chain.run(call.to, call.data)).answers[row.pair]
    assert (answer.round, answer.updated_at) == (NETWORK.round(3), stored_at)
