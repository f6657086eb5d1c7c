"""A network returns from one archive after the loss of its namespace, or from a scheduled dump."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e import measured
from e2e.database import check_one_report_per_round
from e2e.external_verifier import verify_database
from e2e.network import Network, open_network
from e2e.recovery import ROTATED, read_rows, run_command
from e2e.rounds import check_no_round_lost, get_round
from e2e.waiting import eventually
from support.kube.production_guide import Guide


@pytest.fixture
def target(rotating: Network) -> Iterator[Network]:
    """The same network in a new, empty namespace."""
    with open_network(rotating.cluster, "after-disaster", rotating.name) as network:
        yield network


@pytest.mark.long
def test_network_is_restored_into_another_namespace(
    rotating: Network, target: Network, tmp_path: Path
) -> None:
    original = rotating
    archive = tmp_path / "prices.zip"
    original.wait(deadline_s=600)
    original.kubectl("delete", "secret", f"{original.name}-node-2")
    original.wait_condition("BackupSucceeded", "True")
    status = original.get()["status"]
    document = original.get_document()
    assert status["epoch"]["number"] > 1
    assert status["backup"]["lastSuccessTime"] < status["backup"]["overdueTime"]
    print(f"rotated to epoch {status['epoch']['number']}; status.backup: {status['backup']}")
    assert ROTATED in original.read_identities()  # which lists Secrets by the network's label
    original.database.wait_for_price()
    rows = read_rows(original)
    keys = original.read_secret(ROTATED)

    guide = Guide(tmp_path, original.cluster.kubeconfig, original.namespace, original.name)
    guide.run("Back up", 1)
    guide.run("Back up", shows="wrote prices.zip.* is readable")
    assert "is this network" in run_command(target, "restore", archive, code=1)
    (tmp_path / "prices.yaml").write_text(original.kubectl("get", "pn", original.name, "-o=yaml"))
    print(f"$ kubectl delete namespace {original.namespace}")
    print(original.cluster.kubectl("delete", "namespace", original.namespace))
    started = time.monotonic()
    stopped_at = time.time()
    guide = Guide(tmp_path, target.cluster.kubeconfig, target.namespace, target.name)
    moved = {"kubectl delete namespace price-network\n": "", "price-network": target.namespace}
    output = guide.run("Rehearse a restore", edits=moved, shows="is ready with network ID")
    measured.report("a restore, until Ready", f"{time.monotonic() - started:.0f} s")

    assert output.endswith(f"is ready with network ID {status['networkId']}\n")
    assert target.get()["status"]["epoch"] == status["epoch"]
    assert target.read_secret(ROTATED) == keys
    assert original.namespace not in target.get_document()
    # The restored journals are empty, so these rows can only have come from the dump.
    assert rows <= read_rows(target)
    fresh = target.database.wait_for_price(after=max(p.round for p in target.database.read()))
    result = verify_database(target.database, document, tmp_path)
    print(f"{len(rows)} rows restored, {result['rows']} verified; new price in round {fresh.round}")
    assert result["rows"] > len(rows)
    guide.run("Rehearse a restore", 1, shows="all proven")
    check_one_report_per_round(stored := target.database.read())
    # The restored members sign no round in which the original ones could have voted.
    assert min(price.round for price in stored if price.created > stopped_at) > stopped_at
    target.wait_condition("ReplicasReady", "True")  # with new identities
    target.wait_condition("HistoryIntact", "True")
    assert not target.kubectl("get", "events", "--field-selector=reason=HistoryLost", "-o=name")
    assert "kept the database" in run_command(target, "restore", archive)


@pytest.mark.long
def test_lost_database_volume_is_restored_from_scheduled_dump(
    two_pairs: Network, tmp_path: Path
) -> None:
    network = two_pairs
    first = get_round()
    archive = tmp_path / "scheduled.zip"
    network.database.wait_for_price()
    rows = read_rows(network)
    name = f"{network.name}-postgres"
    network.patch_spec(backup={"schedule": "@monthly"})
    network.wait()
    network.wait_condition("BackupSucceeded", "True")

    network.patch_spec(paused=True)
    network.wait_condition("Reconciling", "True", "Paused")
    network.kubectl("delete", f"statefulset/{name}", f"pvc/{name}")
    assert ".dump" in run_command(network, "backup", network.name, "--list")
    run_command(network, "backup", network.name, "--scheduled", "--output", archive)
    network.patch_spec(paused=False)
    network.wait_condition("HistoryIntact", "False", "HistoryLost")
    run_command(network, "restore", archive, "--database-only")
    network.wait_condition("HistoryIntact", "True")

    assert rows <= read_rows(network)
    check_no_round_lost(network, "a database restored from a scheduled dump", first)
    verify_database(network.database, network.get_document(), tmp_path)
    network.patch_spec(backup=None)
    eventually("the status has no backup", lambda: "backup" not in network.get()["status"])
    network.kubectl("delete", "pvc", f"{network.name}-backup")


@pytest.mark.long
def test_runbook_saves_the_volume_of_a_deleted_claim(two_pairs: Network) -> None:
    network = two_pairs
    first = get_round()
    network.database.wait_for_price()
    rows = read_rows(network)
    name = f"{network.name}-postgres"
    volume = network.kubectl("get", "pvc", name, "-o=jsonpath={.spec.volumeName}").strip()

    def patch_volume(**spec: object) -> None:
        network.kubectl("patch", "pv", volume, "--type=merge", "-p", json.dumps({"spec": spec}))

    network.kubectl("delete", "pvc", name, "--wait=false")
    assert volume in network.wait_condition("ClaimsIntact", "False")["message"]
    patch_volume(persistentVolumeReclaimPolicy="Retain")
    network.patch_spec(paused=True)
    network.wait_condition("Reconciling", "True", "Paused")
    network.kubectl("delete", "pod", f"{name}-0")
    network.wait_condition("HistoryIntact", "False", "HistoryLost")
    patch_volume(claimRef={"uid": None, "resourceVersion": None})
    network.patch_spec(paused=False)
    network.wait_condition("HistoryIntact", "True")
    network.wait()

    assert rows <= read_rows(network)
    check_no_round_lost(network, "a volume bound to a new claim", first)
    patch_volume(persistentVolumeReclaimPolicy="Delete")
