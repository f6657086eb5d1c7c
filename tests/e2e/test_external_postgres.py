"""A network with an external database whose password is initially wrong, or that moves."""

from __future__ import annotations

import pytest

from e2e.api import get_condition
from e2e.external_postgres import PASSWORD, ExternalPostgres, make_external_network
from e2e.network import READY_S, Network
from e2e.rounds import check_no_round_lost, get_round
from e2e.waiting import eventually

pytestmark = pytest.mark.long


def test_wrong_password_is_reported_and_correction_needs_no_restart(
    external: tuple[Network, ExternalPostgres],
) -> None:
    network, postgres = external
    postgres.write_secret("wrong")
    network.apply(make_external_network())
    postgres.wait()
    message = eventually(
        "the status reports the cause", lambda: find_password_error(network), READY_S
    )
    assert "remedy: check the URL in the Secret" in message
    network.wait_condition("NodesReady", "True")
    network.wait_condition("PricesFlowing", "False", "NotStored")
    pods = {pod["metadata"]["uid"] for pod in network.find_node_pods().values()}
    first = get_round()

    postgres.write_secret(PASSWORD)
    network.wait()
    assert {pod["metadata"]["uid"] for pod in network.find_node_pods().values()} == pods
    check_no_round_lost(network, "wrong password corrected", first)


def test_move_to_an_older_copy_stores_every_round_without_a_restart(
    connected: tuple[Network, ExternalPostgres],
) -> None:
    network, original = connected
    copy = ExternalPostgres(network, "prices-copy")
    copy.start()
    copy.wait()
    first = original.database.wait_for_price(after=get_round()).round
    original.copy_to(copy)
    original.database.wait_for_price(after=get_round())
    pods = {pod["metadata"]["uid"] for pod in network.find_node_pods().values()}

    for source, target in ((original, copy), (copy, original)):
        jobs = list_jobs(network)
        target.write_secret(PASSWORD)
        eventually("a new migration starts", lambda jobs=jobs: list_jobs(network) - jobs, READY_S)
        target.database.wait_for_price(after=get_round(), deadline_s=READY_S)
        network.wait()
        left_behind = source.database.read()
        network.database = target.database
        check_no_round_lost(network, f"database moved to {target.name}", first)
        assert source.database.read() == left_behind
    network.wait_condition("HistoryIntact", "True")
    assert {pod["metadata"]["uid"] for pod in network.find_node_pods().values()} == pods
    copy.database.close()
    copy.scale(0)


def list_jobs(network: Network) -> set[str]:
    return set(network.kubectl("get", "jobs", "-o", "jsonpath={.items[*].metadata.uid}").split())


def find_password_error(network: Network) -> str | None:
    """Return the PostgresReady message if it reports a password failure, otherwise None."""
    condition = get_condition(network.get(), "PostgresReady")
    message: str = condition.get("message", "")
    return message if 'password authentication failed for user "prices_' in message else None
