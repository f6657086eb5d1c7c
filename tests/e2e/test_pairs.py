"""Several pairs and sources, and the changes of pairs in docs/guides/changes.md."""

from __future__ import annotations

from statistics import median

import pytest

from e2e.network import Network
from e2e.rounds import get_round
from e2e.shell import CHANGES, run_block
from e2e.waiting import eventually
from support.manual import read_block

PAIRS = {"ETH-USD", "BTC-USD"}
SOURCES = {"feed", "second-feed"}
QUORUM = 3


def test_guide_checks_a_pair_in_the_sources_and_the_database(main_network: Network) -> None:
    assert "BTC-USD" in run_block(main_network, read_block(CHANGES, "Add a pair"))
    query = read_block(CHANGES, "Add a pair", 2)
    eventually("the query lists the pair", lambda: "ETH-USD" in run_block(main_network, query))
    check = read_block(CHANGES, "Before you start", 1) + read_block(CHANGES, "Check as a consumer")
    assert "all proven" in run_block(main_network, check)


@pytest.mark.long
def test_two_pairs_from_two_sources_are_stored_every_round(two_pairs: Network) -> None:
    first = get_round()

    def find_whole_rounds() -> list[int]:
        prices = two_pairs.database.read()
        seen = {price.round for price in prices if price.round >= first}
        return [
            number
            for number in sorted(seen)
            if {price.pair for price in prices if price.round == number} == PAIRS
        ]

    eventually("three rounds with both pairs", lambda: len(find_whole_rounds()) >= 3)
    for price in two_pairs.database.read():
        assert len(price.signers) >= QUORUM
        assert len(price.observed) >= QUORUM
        assert price.price == median(price.observed)
    for pod in two_pairs.find_node_pods().values():
        name = pod["metadata"]["name"]
        results = two_pairs.read_metric(name, "gossip_price_source_answers_total")
        assert {labels["source"] for labels, _ in results if labels["outcome"] == "ok"} == SOURCES


@pytest.mark.long
def test_pair_is_retired_and_added_again(two_pairs: Network) -> None:
    def wait_for_pairs() -> set[str]:
        """Return the pairs that are stored from the current round on."""
        first = get_round()
        return eventually(
            "a new round is stored",
            lambda: {price.pair for price in two_pairs.database.read() if price.round >= first},
        )

    run_block(two_pairs, read_block(CHANGES, "Retire a pair"))
    run_block(two_pairs, read_block(CHANGES, "Retire a pair", 2, {"30m": "5m"}))
    assert wait_for_pairs() == {"ETH-USD"}
    run_block(two_pairs, read_block(CHANGES, "Add a pair", 1, {"30m": "4m"}))
    eventually("both pairs are stored", lambda: wait_for_pairs() == PAIRS)
