"""A five-minute database outage."""

from __future__ import annotations

import time
from typing import Final

import pytest

from e2e.api import get_condition
from e2e.external_postgres import ExternalPostgres
from e2e.network import Network
from e2e.rounds import check_no_round_lost, get_round
from e2e.watching import Watch

pytestmark = pytest.mark.long

OUTAGE_S: Final = 300


def test_prices_settled_during_outage_are_stored_afterwards(
    connected: tuple[Network, ExternalPostgres],
) -> None:
    network, postgres = connected
    first = get_round()
    postgres.scale(0)
    with Watch(lambda: read_conditions(network), every_s=3) as watch:
        time.sleep(OUTAGE_S)  # The duration is part of the scenario.
    postgres.scale(1)
    samples = [sample for _, sample in watch.samples]
    # Nodes stay ready without Postgres, because they can still sign prices and journal them.
    assert {nodes_ready for nodes_ready, _, _ in samples} == {"True"}
    flowing = [condition for _, *condition in samples]
    assert ["False", "NotStored"] in flowing
    since = flowing.index(["False", "NotStored"])
    assert flowing[since:] == [["False", "NotStored"]] * (len(flowing) - since)
    assert since < len(flowing) / 3, flowing
    network.wait()
    check_no_round_lost(network, "five-minute database outage", first)


def read_conditions(network: Network) -> tuple[str, str, str]:
    """Return the status of NodesReady, and the status and reason of PricesFlowing."""
    resource = network.get()
    flowing = get_condition(resource, "PricesFlowing")
    return get_condition(resource, "NodesReady")["status"], flowing["status"], flowing["reason"]
