"""Inspecting and scaling a network with kubectl."""

from __future__ import annotations

from datetime import datetime

import pytest

from e2e.api import Object
from e2e.chain import Chain
from e2e.external_verifier import verify_from_epoch
from e2e.network import Network
from e2e.rounds import check_no_round_lost, get_round
from e2e.shell import CHANGES, run_block
from e2e.waiting import eventually
from e2e.watching import Watch
from support.manual import read_block

pytestmark = pytest.mark.long

COLUMNS = ["NAME", "READY", "REASON", "NODES", "PAIR", "PRICE", "PRICE", "AGE", "AGE"]


def test_kubectl_describes_and_scales_network_without_losing_rounds(
    main_network: Network, chain: Chain
) -> None:
    shown = main_network.kubectl("get", "pn").splitlines()
    assert shown[0].split() == COLUMNS
    assert shown[1].split()[:5] == [main_network.name, "True", "Ready", "4", "ETH-USD"]
    described = main_network.kubectl("describe", "pn", main_network.name)
    assert "prices are being signed and stored" in described
    assert "EpochInForce" in described
    assert "minimumSigners" in main_network.kubectl("explain", "pn.spec.consensus")

    first = get_round()
    identities = main_network.read_identities()
    trusted: str = main_network.get()["status"]["epoch"]["hash"]
    main_network.wait("condition=PushersReady")
    (pusher,) = main_network.list_pods("pusher")
    with Watch(lambda: read_epoch(main_network)) as epochs:
        scale(main_network, 6)
        assert read_epoch(main_network)[1:] == (6, 4)
        scale(main_network, 4)
        assert read_epoch(main_network)[1:] == (4, 3)
    # The old and new quorums do not overlap enough, so each direction needs an intermediate epoch,
    # which must be visible in the status.
    seen = epochs.list_changes()
    assert [number for number, _, _ in seen] == list(range(seen[0][0], seen[0][0] + 5)), seen
    assert [parameters for _, *parameters in seen] == [[4, 3], [5, 4], [6, 4], [6, 5], [4, 3]], seen
    kept = main_network.read_identities()
    assert identities.items() <= kept.items()
    assert len(kept) == len(identities) + 2  # Removed nodes keep their keys for a later scale-up.
    check_no_round_lost(main_network, "scaled 4 → 6 → 4", first)
    # Trusting the first epoch is enough to verify prices signed in all later epochs.
    assert verify_from_epoch(main_network.database, trusted)["epochs"] >= len(seen)
    # The pusher takes the contract through every epoch, without a restart.
    start = datetime.fromisoformat(main_network.get()["status"]["epoch"]["start"]).timestamp()
    eventually(
        "the contract has a price of the newest epoch",
        lambda: chain.read_state().answers["ETH-USD"].epoch_start == start,
    )
    assert main_network.list_pods("pusher")[0]["metadata"]["uid"] == pusher["metadata"]["uid"]

    code, output = main_network.cluster.try_kubectl(
        *("-n", main_network.namespace, "scale", f"pn/{main_network.name}", "--replicas=2")
    )
    assert code != 0
    assert "nodes.count" in output, output


def scale(network: Network, count: int) -> None:
    run_block(network, read_block(CHANGES, "Add a member", 0, {"=5": f"={count}", "30m": "7m"}))
    assert len(network.find_node_pods()) == count


def read_epoch(network: Network) -> tuple[int, int, int]:
    """Return the active epoch's number, member count and quorum from the status."""
    status: Object = network.get()["status"]
    epoch = status["epoch"]
    return epoch["number"], epoch["members"], status["minimumSigners"]
