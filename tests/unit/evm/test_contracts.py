"""Runs the contracts in a real EVM to check that they accept only data signed by a quorum."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from gossip_price import crypto
from gossip_price.evm.calldata import encode_update
from gossip_price.evm.contracts import read_contracts
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.types import Report, StoredRow
from support.evm.deployed import NETWORK, Deployed
from support.evm.evm_chain import GENESIS_TIME, RevertedError
from support.project.property_settings import examples
from support.protocol.networks import PAIR, SampleNetwork, make_network

ROOT = Path(__file__).resolve().parents[3]
BENCHMARKS = (ROOT / "docs/reference/benchmarks.md").read_text()
ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141


def sign(network: SampleNetwork, pair: str, price: int, index: int = 0) -> StoredRow:
    """Return a price signed by a quorum, even if honest members would refuse to sign it."""
    report = Report(network.document.hash, network.round(index), compute_leaf(pair, price))
    signatures = (
        (network.document.addresses[member], network.sign(report, member).signature)
        for member in range(network.document.minimum_signers)
    )
    (row,) = NETWORK.rows(NETWORK.signed())
    return replace(
        row, report=report, pair=pair, price=price, proof=(), signatures=tuple(signatures)
    )


# --- valid updates ------------------------------------------------------------------------------


def test_pairs_can_be_updated_together_or_separately() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
    deployed = Deployed(network)
    rows = network.rows(network.signed(1))
    deployed.update(rows[2])
    deployed.update(*rows)
    for row in rows:
        stored = deployed.chain.read_latest(deployed.address, row.pair)
        assert stored == (row.price, row.report.round)


def test_rejects_round_far_in_the_future() -> None:
    deployed = Deployed()
    index = (GENESIS_TIME + 7_200 - NETWORK.round(0)) // NETWORK.document.interval
    with pytest.raises(RevertedError, match="NotYet"):
        deployed.update(sign(NETWORK, PAIR, 10**18, index))


GAS = {(3, 4, 1): 58_639, (7, 10, 1): 84_385, (3, 4, 10): 187_325}


def measure_gas(network: SampleNetwork, *, keeps_history: bool = False) -> list[int]:
    """Return the gas of the first three updates."""
    deployed = Deployed(network, keeps_history=keeps_history)
    return [deployed.update(*network.rows(network.signed(index))) for index in range(3)]


@pytest.mark.parametrize(("signers", "members", "pairs"), GAS)
def test_update_gas_matches_documented_cost(signers: int, members: int, pairs: int) -> None:
    """If the gas changes, update both GAS and docs/reference/benchmarks.md."""
    network = make_network(members, pairs=tuple(f"P{number}-USD" for number in range(pairs)))
    assert network.document.minimum_signers == signers
    gas = measure_gas(network)[1]
    assert gas == GAS[signers, members, pairs]
    what = "1 pair" if pairs == 1 else f"{pairs} pairs"
    assert f"| {signers} of {members}, {what} | {gas:,} |" in BENCHMARKS


def test_only_the_first_update_costs_more_than_60_000_gas() -> None:
    first, *later = measure_gas(NETWORK)
    assert max(later) < 60_000
    assert f"first price costs about {round(first - later[0], -3):,} more" in BENCHMARKS


def test_history_gas_matches_documented_cost() -> None:
    gas = measure_gas(NETWORK, keeps_history=True)[1]
    assert f"| 3 of 4, 1 pair, with `--history` | {gas:,} |" in BENCHMARKS, gas


# --- rejected updates ---------------------------------------------------------------------------


def test_skips_older_prices_and_reverts_if_none_is_newer() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD"))
    deployed = Deployed(network)
    old, new = (network.rows(network.signed(index)) for index in (0, 1))
    deployed.update(new[0])
    for rows in ([old[0]], [new[0]]):
        with pytest.raises(RevertedError, match="NothingNewer"):
            deployed.update(*rows)
    deployed.update(*old)  # succeeds because the second pair has no price yet
    assert deployed.read()[0] == network.round(1)


@pytest.mark.parametrize(("price", "error"), [(0, "NoPrice"), (2**96, "NoPrice"), (1, None)])
def test_rejects_zero_and_oversized_prices(price: int, error: str | None) -> None:
    deployed = Deployed(decimals=18)
    if error is None:
        deployed.update(sign(NETWORK, PAIR, price))
        assert deployed.read()[1] == price
        return
    with pytest.raises(RevertedError, match=error):
        deployed.update(sign(NETWORK, PAIR, price))


def test_rejects_prices_from_two_reports_in_one_update() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD"))
    rows = network.rows(network.signed(0))
    other = network.rows(network.signed(0, prices=(7, 7)))[1]
    with pytest.raises(RevertedError, match="OtherReport"):
        Deployed(network).update(rows[0], replace(other, report=rows[0].report))


@pytest.mark.parametrize(
    "change",
    [
        lambda row: replace(row, price=row.price + 1),
        lambda row: replace(row, pair="BTC-USD"),
        lambda row: replace(row, report=replace(row.report, round=row.report.round + 15)),
        lambda row: replace(row, proof=(bytes(32),)),
        # Malleated (high-s) signatures, which plain ECDSA accepts.
        lambda row: replace(
            row,
            signatures=tuple(
                (
                    signer,
                    one[:32]
                    + (ORDER - int.from_bytes(one[32:64])).to_bytes(32)
                    + bytes([55 - one[64]]),
                )
                for signer, one in row.signatures
            ),
        ),
        # One member's signature attributed to every signer.
        lambda row: replace(
            row, signatures=tuple((signer, row.signatures[0][1]) for signer, _ in row.signatures)
        ),
    ],
)
def test_rejects_tampered_price_or_signatures(change: Callable[[StoredRow], StoredRow]) -> None:
    (row,) = NETWORK.rows(NETWORK.signed())
    with pytest.raises(RevertedError):
        Deployed().update(change(row))


def test_rejects_too_few_signers_and_signatures_for_another_network() -> None:
    deployed = Deployed()
    (row,) = NETWORK.rows(NETWORK.signed())
    with pytest.raises(RevertedError, match="TooFewSigners"):
        deployed.update(replace(row, signatures=row.signatures[:2]))
    other = make_network(4, network_id="0x" + 64 * "7")
    with pytest.raises(RevertedError, match="EpochNotInForce"):
        deployed.update(*other.rows(other.signed()), network=other)
    # Signatures cannot be replayed on another network with the same members.
    twin = Deployed(other)
    with pytest.raises(RevertedError, match="NotSigned"):
        twin.chain.send(twin.address, encode_update(other.document, [row], dict(row.signatures)))


@pytest.fixture(scope="module")
def two_pairs() -> Deployed:
    return Deployed(make_network(4, pairs=("BTC-USD", "ETH-USD")))


@pytest.mark.slow
@examples(150)
@given(data=st.data())
def test_rejects_calldata_with_any_bit_flipped(two_pairs: Deployed, data: st.DataObject) -> None:
    network = two_pairs.network
    rows = network.rows(network.signed())
    call = bytearray(encode_update(network.document, rows, dict(rows[0].signatures)))
    bit = data.draw(st.integers(32, 8 * len(call) - 1))
    call[bit // 8] ^= 1 << bit % 8
    with pytest.raises(RevertedError):
        two_pairs.chain.run(two_pairs.address, bytes(call))


# --- compiled output ----------------------------------------------------------------------------


def test_compiled_contracts_match_source_hashes() -> None:
    """Compares only source hashes. CI runs `make contracts` and compares the compiled output."""
    ours = {
        name: known
        for contract in read_contracts().values()
        for name, known in contract.sources.items()
        if not name.startswith("@")
    }
    files = {path.name: path for path in (ROOT / "contracts").glob("*.sol")}
    assert ours == {
        name: "0x" + crypto.keccak256(path.read_bytes()).hex() for name, path in files.items()
    }
    pragmas = {re.search(r"pragma solidity (\S+);", path.read_text()) for path in files.values()}
    assert None not in pragmas
