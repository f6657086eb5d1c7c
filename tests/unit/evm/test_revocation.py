"""Epoch changes in the contract: keys that a handover retires cannot set a price."""

from __future__ import annotations

from itertools import pairwise

import pytest
from msgspec.structs import replace

from gossip_price.network.planner import plan_next
from support.evm.deployed import Deployed
from support.evm.evm_chain import RevertedError
from support.protocol.networks import SampleNetwork, make_network

DOLLAR = 10**8
YEAR = 365 * 86_400 // 15
FIRST = make_network(4)
SECOND = FIRST.follow(start_index=10, seed="b")
THIRD = SECOND.follow(start_index=10, seed="c")


def plan_epochs(first: SampleNetwork, keys: SampleNetwork, **changes) -> list[SampleNetwork]:
    """Return the epochs by which the planner makes `changes`. `keys` holds any new members."""
    wanted = replace(first.document, **changes)
    epochs = [first]
    secrets = {
        address: secret
        for network in (first, keys)
        for address, secret in zip(network.document.addresses, network.signing_secrets, strict=True)
    }
    newest = first.document
    while newest := plan_next(newest, wanted, is_proven=True, now_s=newest.start).document:
        epochs.append(SampleNetwork(newest, tuple(map(secrets.get, newest.addresses)), ()))
    return epochs


def assert_refused(deployed: Deployed, network: SampleNetwork, *indices: int) -> None:
    for index in indices:
        with pytest.raises(RevertedError, match="EpochNotInForce"):
            deployed.push(network, index, 1)


def test_no_earlier_epoch_can_set_a_price_after_all_keys_were_replaced() -> None:
    new = make_network(4, seed="new")
    epochs = plan_epochs(FIRST, new, members=new.document.members)
    deployed = Deployed(FIRST, time=epochs[-1].round(0))
    deployed.push(FIRST, 0, 2_500)
    for before, after in pairwise(epochs):
        deployed.follow(before, after)
    for retired in epochs[:-1]:
        assert_refused(deployed, retired, 1, 110)  # a backdated round and a later one
    assert deployed.read() == (FIRST.round(0), 2_500 * DOLLAR)
    deployed.push(epochs[-1], 0, 2_600)
    assert deployed.read()[1] == 2_600 * DOLLAR


def test_old_threshold_does_not_count_after_it_was_raised() -> None:
    first = make_network(7)
    _, *middle, last = epochs = plan_epochs(first, first, minimum_signers=7)
    deployed = Deployed(first, time=first.round(YEAR))
    for before, after in pairwise(epochs):
        deployed.follow(before, after)
    for retired in (first, *middle):
        assert_refused(deployed, retired, 0, YEAR - 100)
    deployed.push(last, YEAR - 100, 2_500)


def test_epoch_stores_prices_until_the_second_that_its_successor_starts() -> None:
    deployed = Deployed(FIRST, time=FIRST.round(0))
    deployed.follow(FIRST, SECOND)
    deployed.follow(SECOND, THIRD)
    assert_refused(deployed, FIRST, 10, 11)
    deployed.chain.set_time(SECOND.round(0) - 1)
    deployed.push(FIRST, 8, 2_500)
    assert deployed.chain.time == SECOND.round(0)
    assert_refused(deployed, FIRST, 9)
    assert_refused(deployed, SECOND, -1, 10)
    deployed.push(SECOND, 0, 2_600)
    assert deployed.read(SECOND.round(0) - 1) == (FIRST.round(8), 2_500 * DOLLAR)


@pytest.mark.slow
@pytest.mark.parametrize("keeps_history", [False, True])
@pytest.mark.parametrize("planted", [(200,), (10,), (199, 200), (10, 50, 200)])
def test_future_rounds_signed_before_the_handover_do_not_block_the_next_epoch(
    planted: tuple[int, ...], keeps_history: bool
) -> None:
    deployed = Deployed(FIRST, time=FIRST.round(5), keeps_history=keeps_history)
    deployed.push(FIRST, 5, 2_500)
    for index in planted:
        deployed.push(FIRST, index, 1)
    deployed.follow(FIRST, SECOND)
    deployed.chain.set_time(SECOND.round(0))
    deployed.push(SECOND, 0, 2_600)
    assert deployed.read() == (SECOND.round(0), 2_600 * DOLLAR)
    if keeps_history or len(planted) == 1:
        assert deployed.read(SECOND.round(0) - 1) == (FIRST.round(5), 2_500 * DOLLAR)
    else:
        with pytest.raises(RevertedError, match="NoPrice"):
            deployed.read(SECOND.round(0) - 1)
    deployed.push(SECOND, 1, 2_700)
    assert deployed.read(SECOND.round(1) - 1) == (SECOND.round(0), 2_600 * DOLLAR)


def test_only_a_quorum_of_the_newest_epoch_can_hand_over() -> None:
    deployed = Deployed(FIRST, time=SECOND.round(0))
    assert_refused(deployed, SECOND, 0)
    with pytest.raises(RevertedError, match="TooFewSigners"):
        deployed.follow(FIRST, SECOND, 0, 1)
    deployed.follow(FIRST, SECOND, 0, 1, 3)
    with pytest.raises(RevertedError, match="EpochNotInForce"):
        deployed.follow(FIRST, FIRST.follow(start_index=20, seed="rival"))


@pytest.mark.parametrize("start_index", [0, -1])
def test_next_epoch_must_start_later(start_index: int) -> None:
    with pytest.raises(RevertedError, match="StartNotLater"):
        Deployed(FIRST).follow(FIRST, FIRST.follow(start_index=start_index, seed="b"))
