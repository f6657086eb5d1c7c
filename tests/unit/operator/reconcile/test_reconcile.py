"""Complete reconciliations against a fake API server, with a focus on isolating failures."""

from __future__ import annotations

import base64
import logging
import math
import re
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import applying
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.kube import (
    ConflictError,
    KubeError,
    RefusedError,
    UnreachableError,
)
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX, Cause
from gossip_price_operator.model.values import NodeHealth
from gossip_price_operator.reconcile import identity_waits
from gossip_price_operator.resources import metadata, node
from gossip_price_operator.resources.keys import read_identity
from gossip_price_operator.resources.metadata import get_template_hash
from gossip_price_operator.resources.network_file import FILE_KEY, read_network_file
from support.kube.fake_api_server import CREATED_AT, FakeCluster
from support.kube.operator_cases import NETWORK_ID, START, make_health, make_identity, make_inputs

IMAGE = {"spec": {"nodes": {"image": "gossip-price/node:2"}}}


def get_images(cluster: FakeCluster) -> list[str]:
    lives = [cluster.server.objects[k.DEPLOYMENT, f"eth-node-{number}"] for number in range(4)]
    return [live["spec"]["template"]["spec"]["containers"][0]["image"] for live in lives]


def hold_back(known: dict[Any, Any], *, until_s: float) -> None:
    """Set every entry's retry time, so that the test does not depend on real time."""
    for key, entry in known.items():
        known[key] = replace(entry, next_s=until_s)


async def test_steady_state_causes_no_writes_or_logs(
    caplog: pytest.LogCaptureFixture,
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    caplog.set_level(logging.INFO)
    caplog.clear()
    outcome = await cluster.reconcile(3)
    assert outcome.is_settled
    assert cluster.server.writes == []
    assert caplog.messages == []


async def test_each_deployment_is_rendered_once_per_reconciliation(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    rendered: list[str] = []

    def add_template_hash(manifest: Any) -> Any:
        rendered.append(manifest["metadata"]["name"])
        return metadata.add_template_hash(manifest)

    monkeypatch.setattr(node, "add_template_hash", add_template_hash)
    await cluster.reconcile()
    assert sorted(rendered) == [f"eth-node-{number}" for number in range(4)]


async def test_each_write_is_logged_with_its_reason(caplog: pytest.LogCaptureFixture) -> None:
    cluster = FakeCluster()
    caplog.set_level(logging.INFO)
    await cluster.start()
    made = {f"created {kind.kind} {name}" for kind, name in cluster.server.objects}
    observed = {line.partition(":")[0] for line in caplog.messages}
    unlogged = made - observed
    assert all(re.match(r"created (PriceNetwork|Pod|Event) ", line) for line in unlogged), unlogged
    caplog.clear()
    cluster.server.change(k.SERVICE, "eth-nodes", spec={"type": "NodePort", "ports": []})
    cluster.server.change(k.NETWORK, "eth", **IMAGE)
    await cluster.reconcile(3)
    assert (
        "updated Service eth-nodes: kubectl-edit had changed spec.type, spec.ports"
        in caplog.messages
    )
    image = "new desired value for spec.template.spec.containers[0].image"
    assert f"updated Deployment eth-node-0: {image}" in caplog.messages
    assert {vars(record).get("network") for record in caplog.records} == {"prices/eth"}


# --- Failed writes ---


@pytest.mark.slow
@pytest.mark.parametrize("status", [400, 403, 404, 409, 422, 500, 503])
async def test_rejected_object_is_reported_and_does_not_block_others(status: int) -> None:
    cluster = FakeCluster()
    kind = RefusedError if status in (400, 403, 422) else KubeError
    kind = ConflictError if status == 409 else kind

    def refuse(_verb: str, what: str, name: str) -> KubeError | None:
        is_it = (what, name) == ("StatefulSet", "eth-bootstrap")
        return kind("apply", status, "field not declared") if is_it else None

    cluster.server.refuse = refuse
    for _ in range(3):
        hold_back(cluster.memory.failures, until_s=0.0)
        await cluster.reconcile()
    assert len(cluster.server.find(k.DEPLOYMENT)) == 4
    assert len(cluster.server.find(k.JOB)) == 1
    reported = cluster.conditions["Stalled"]
    assert (reported["status"], reported["reason"]) == ("True", "Refused")
    assert "StatefulSet eth-bootstrap: the write failed: field not declared" in reported["message"]
    assert "remedy" in reported["message"]
    cluster.server.refuse = lambda *_: None
    hold_back(cluster.memory.failures, until_s=math.inf)
    await cluster.reconcile()
    assert cluster.server.find(k.STATEFUL_SET) == {"eth-postgres"}, "still in backoff"
    cluster.server.change(k.NETWORK, "eth", spec={"bootstrap": {"podTemplate": {}}})
    await cluster.reconcile()
    assert "eth-bootstrap" in cluster.server.find(k.STATEFUL_SET), "a new generation resets backoff"
    await cluster.reconcile(2)
    assert cluster.conditions["Ready"]["status"] == "True"


async def test_spec_change_resets_conflict_backoff() -> None:
    cluster = FakeCluster()
    await cluster.start()
    key = (k.SERVICE, "eth-nodes")
    for _ in range(4):
        hold_back(cluster.memory.contests, until_s=0.0)
        cluster.server.change(*key, spec={"type": "NodePort"})
        await cluster.reconcile()
    hold_back(cluster.memory.contests, until_s=math.inf)
    cluster.server.change(*key, spec={"type": "NodePort"})
    await cluster.reconcile()
    assert cluster.conditions["Stalled"]["reason"] == "Contested"
    assert cluster.server.objects[key]["spec"]["type"] == "NodePort"
    cluster.server.change(k.NETWORK, "eth", **IMAGE)
    await cluster.reconcile()
    assert cluster.server.objects[key]["spec"]["type"] == "ClusterIP"


async def test_workload_status_changes_do_not_retry_a_rejected_write(
    caplog: pytest.LogCaptureFixture,
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    cluster.server.refuse = lambda _verb, what, _name: (
        RefusedError("apply", 422, "not allowed") if what == "StatefulSet" else None
    )
    cluster.server.change(k.NETWORK, "eth", spec={"postgres": {"managed": {"image": "p:17.1"}}})
    for down in ({"eth-postgres"}, set(), {"eth-postgres"}):
        cluster.down = down
        await cluster.reconcile()
    assert cluster.server.writes.count("apply StatefulSet eth-postgres") == 1
    assert len([line for line in caplog.messages if "not allowed" in line]) == 1


@pytest.mark.parametrize(
    ("phase", "remedy"),
    [
        ("Pending", "kubectl delete pvc eth-node-1: the claim is not bound yet"),
        ("Bound", "revert the change"),
    ],
)
async def test_rejected_volume_change_reports_a_remedy(phase: str, remedy: str) -> None:
    cluster = FakeCluster({"nodes": {"storage": {"storageClassName": "fsat"}}})
    await cluster.start()
    for name in cluster.server.find(k.VOLUME_CLAIM):
        cluster.server.objects[k.VOLUME_CLAIM, name]["status"] = {"phase": phase}
    cluster.server.refuse = lambda _verb, _kind, name: (
        RefusedError("apply", 422, "spec is immutable") if name == "eth-node-1" else None
    )
    cluster.server.change(
        k.NETWORK, "eth", spec={"nodes": {"storage": {"storageClassName": "fast"}}}
    )
    await cluster.reconcile()
    assert remedy in cluster.conditions["Stalled"]["message"]


async def test_slow_writes_are_spread_over_bounded_reconciliations(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An unresponsive webhook delays every write by ten seconds."""
    cluster = FakeCluster()
    await cluster.start()
    clock = [0.0]
    monkeypatch.setattr(applying, "_get_time", lambda: clock[0])

    def refuse(_verb: str, kind: str, _name: str) -> KubeError | None:
        if kind in ("PriceNetwork", "Event"):
            return None
        clock[0] += 10.0
        return KubeError("apply", 500, "failed calling webhook")

    cluster.server.refuse = refuse
    everything = set(cluster.server.objects)
    for kind, name in everything:
        if kind in (k.SERVICE, k.SERVICE_ACCOUNT, k.NETWORK_POLICY, k.BUDGET):
            del cluster.server.objects[kind, name]
    for _ in range(6):
        begun = clock[0]
        await cluster.reconcile()
        assert clock[0] - begun <= 70
        assert cluster.conditions["Ready"]["status"] == "False"
        clock[0] += 5
    lost = {key for key in everything if key not in cluster.server.objects}
    tried = {write for write in cluster.server.writes if write.startswith("apply ")}
    assert {f"apply {kind.kind} {name}" for kind, name in lost} <= tried


async def test_write_is_retried_quickly_after_one_dead_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    clock = [0.0]
    monkeypatch.setattr(applying, "_get_time", lambda: clock[0])

    def hang(_verb: str, _kind: str, name: str) -> KubeError | None:
        if name != "eth-network" or clock[0]:
            return None
        clock[0] += 30.0
        return UnreachableError("apply", 0, "no response")

    cluster.server.refuse = hang
    cluster.server.change(k.NETWORK, "eth", spec={"pairs": ["BTC-USD"]})
    await cluster.reconcile()
    clock[0] += 5
    await cluster.reconcile()
    data = [
        cluster.server.objects[k.CONFIG_MAP, f"eth-{name}"]["data"]["network.json"]
        for name in ("network", "epochs")
    ]
    assert "BTC-USD" in str(data[0])
    assert data[0] == data[1]


async def test_no_epoch_follows_an_unpublished_epoch() -> None:
    """Unscheduled nodes only count as having an epoch if its ConfigMap was written."""
    cluster = FakeCluster()
    await cluster.start()
    cluster.is_full = True
    cluster.server.refuse = lambda _verb, _kind, name: (
        RefusedError("apply", 422, "no") if name == "eth-network" else None
    )
    for pair in ("BTC-USD", "SOL-USD", "ADA-USD"):
        cluster.server.change(k.NETWORK, "eth", spec={"pairs": [pair]})
        for _ in range(5):
            cluster.now_s += 60
            await cluster.reconcile()
    record = read_network_file(cluster.server.objects[k.CONFIG_MAP, "eth-epochs"])
    assert len(record.epochs) == 2


@pytest.mark.parametrize("name", [["node"], 7, {}])
async def test_malformed_pod_template_is_left_to_api_server_validation(name: Any) -> None:
    cluster = FakeCluster({"nodes": {"podTemplate": {"spec": {"containers": [{"name": name}]}}}})
    await cluster.reconcile(2)
    assert len(cluster.server.find(k.DEPLOYMENT)) == 4


async def test_epoch_is_not_published_before_it_is_recorded() -> None:
    cluster = FakeCluster()
    cluster.server.refuse = lambda _verb, _kind, name: (
        RefusedError("apply", 403, "quota") if name == "eth-epochs" else None
    )
    await cluster.reconcile(2)
    assert cluster.server.find(k.CONFIG_MAP) == set()
    assert cluster.server.find(k.SERVICE) == {"eth-nodes", "eth-bootstrap", "eth-postgres"}
    cluster.server.refuse = lambda *_: None
    cluster.server.change(k.NETWORK, "eth", spec={"paused": False})
    await cluster.reconcile(3)
    assert cluster.conditions["Ready"]["status"] == "True"


async def test_database_volume_is_not_created_before_its_password() -> None:
    # A volume without a password Secret would look as if the password had been lost.
    cluster = FakeCluster()
    cluster.server.refuse = lambda verb, _kind, name: (
        RefusedError("create", 403, "quota") if (verb, name) == ("create", "eth-postgres") else None
    )
    await cluster.reconcile(2)
    assert "eth-postgres" not in cluster.server.find(k.VOLUME_CLAIM)
    cluster.server.refuse = lambda *_: None
    cluster.server.change(k.NETWORK, "eth", spec={"paused": False})
    await cluster.reconcile(4)
    assert cluster.conditions["Ready"]["status"] == "True"


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (KubeError("list", 500, "500 etcd is odd"), "500 etcd is odd"),
        (KeyError("spec"), "check the operator's log"),
    ],
)
async def test_repeated_reconciliation_failures_appear_in_status(
    error: Exception, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = FakeCluster()
    await cluster.start()

    async def fail(*_: Any) -> list[Any]:
        raise error

    monkeypatch.setattr(cluster.server, "list", fail)
    for _ in range(3):
        assert cluster.conditions["Ready"]["status"] == "True"
        with pytest.raises(type(error)):
            await cluster.reconcile()
    reported = cluster.conditions["Stalled"]
    assert (reported["status"], reported["reason"]) == ("True", "LookFailed")
    assert expected in reported["message"]
    monkeypatch.undo()
    await cluster.reconcile()
    assert cluster.conditions["Ready"]["status"] == "True"


async def test_unreachable_api_server_aborts_reconciliation() -> None:
    cluster = FakeCluster()
    cluster.server.refuse = lambda *_: UnreachableError("apply", 0, "no response")
    with pytest.raises(UnreachableError):
        await cluster.reconcile()
    assert len(cluster.server.writes) == 1


# --- Lost or invalid Secrets ---


#: Records its arguments, and stands in for the pod's files and for the new Secret.
KUBECTL = """#!/bin/sh
echo "$@" >>arguments
for last; do :; done
case $1 in
exec) /bin/cat "${last##*/}" ;;
create) /bin/cat "${last#--from-env-file=}" >secret ;;
esac
"""


def run_remedy(command: str, data: Mapping[str, str], directory: Path) -> dict[str, str] | None:
    """Run a recovery command with a stub kubectl, and return the new Secret's data, if any."""
    directory.mkdir()
    for name, value in data.items():
        (directory / name).write_bytes(base64.b64decode(value))
    (directory / "kubectl").write_text(KUBECTL)
    (directory / "kubectl").chmod(0o700)
    # No other program is on the path, so no other process can get a key as an argument.
    done = subprocess.run(
        ["/bin/sh", "-c", command], cwd=directory, env={"PATH": str(directory)}, check=False
    )
    assert not re.search("[0-9a-f]{64}", (directory / "arguments").read_text())
    assert (directory / "secret").exists() == (done.returncode == 0)
    if done.returncode:
        return None
    entries = (line.split("=") for line in (directory / "secret").read_text().splitlines())
    return {name: base64.b64encode(value.encode()).decode() for name, value in entries}


async def test_lost_secret_blocks_only_its_member_and_recovery_command_works(
    tmp_path: Path,
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    secret = cluster.server.objects.pop((k.SECRET, "eth-node-3"))
    peer_id = secret["metadata"]["annotations"]["gossip-price.io/peer-id"]
    del cluster.server.objects[k.SERVICE, "eth-nodes"]
    before = cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]["data"]
    cluster.server.change(k.NETWORK, "eth", **IMAGE)
    await cluster.reconcile(6)
    new = "gossip-price/node:2"
    assert get_images(cluster) == [new, new, new, "ghcr.io/gossip-price/node:0.1.0"]
    assert "eth-nodes" in cluster.server.find(k.SERVICE)
    assert cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]["data"] == before
    assert "eth-node-3" not in cluster.server.find(k.SECRET)
    reported = cluster.conditions["Stalled"]
    assert reported["reason"] == "IdentityMissing"
    command = reported["message"].partition("remedy: ")[2]
    read = "kubectl exec -n prices deploy/eth-node-3 -c node -- cat /etc/gossip-price/keys"
    assert f"{read}/signing.key" in command
    assert "kubectl create secret generic -n prices eth-node-3 " in command
    for readable, value in secret["data"].items():
        assert run_remedy(command, {readable: value}, tmp_path / readable) is None
    # The recovered Secret has the keys but none of the operator's labels or annotations.
    data = run_remedy(command, secret["data"], tmp_path / "both")
    assert data is not None
    assert data.keys() == secret["data"].keys()
    rescued = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "eth-node-3"}}
    cluster.server.put({**rescued, "data": data}, manager="kubectl-create")
    await cluster.reconcile(4)
    assert get_images(cluster) == [new] * 4
    assert cluster.conditions["Ready"]["status"] == "True"
    marked = cluster.server.objects[k.SECRET, "eth-node-3"]["metadata"]
    assert marked["labels"] == secret["metadata"]["labels"]
    assert marked["annotations"]["gossip-price.io/peer-id"] == peer_id


async def test_recovery_command_fits_in_a_message_with_long_names() -> None:
    cluster = FakeCluster()
    await cluster.start()
    secret = cluster.server.objects[k.SECRET, "eth-node-3"]
    inputs = replace(make_inputs(name="n" * 50), uid="x")
    labels = {names.NODE_LABEL: "3"}
    volumes = [{"secret": {"secretName": "n" * 57}}]
    pod = {
        "metadata": {"labels": labels},
        "spec": {"volumes": volumes},
        "status": {"phase": "Running"},
    }
    assert secret["data"]
    wait = identity_waits.make_lost_keys_wait(Gathered("s" * 63, {}, [pod]), inputs, 3, "n" * 57)
    assert "kubectl create secret" in wait.message
    assert len(wait.message) < MESSAGE_LENGTH_MAX


async def test_two_nodes_cannot_share_a_key() -> None:
    cluster = FakeCluster()
    await cluster.start()
    existing = [{"node": 4, "secretName": "eth-node-1"}]
    spec = {"nodes": {"count": 5}, "keys": {"existing": existing}}
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    await cluster.reconcile(3)
    assert "eth-node-4" not in cluster.server.find(k.DEPLOYMENT)
    reported = cluster.conditions["Stalled"]
    assert reported["reason"] == "IdentityTwice"
    assert "node 4 a key that node 1 already uses" in reported["message"]


async def test_no_epoch_is_generated_for_network_with_external_members() -> None:
    cluster = FakeCluster({"documentRef": {"name": "shared"}})
    await cluster.reconcile()  # generates the keys that the supplied document lists
    members = [
        read_identity(cluster.server.objects[k.SECRET, f"eth-node-{number}"]).member
        for number in range(4)
    ]
    spec = make_inputs({"nodes": {"count": 5}}).spec
    theirs = make_identity(9).member
    file = make_network_file(spec, [*members, theirs], network_id=NETWORK_ID, start=START)
    shared = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shared"}}
    cluster.server.put({**shared, "data": {FILE_KEY: file.encode().decode()}}, manager="kubectl")
    await cluster.reconcile(4)
    record = (k.CONFIG_MAP, "eth-epochs")
    before = read_network_file(cluster.server.objects[record]).epochs
    assert len(before[0].members) == 5
    del cluster.server.objects[k.NETWORK, "eth"]["spec"]["documentRef"]
    cluster.server.change(k.NETWORK, "eth", spec={"pairs": ["BTC-USD"], "nodes": {"count": 5}})
    await cluster.reconcile(3)
    assert cluster.conditions["Stalled"]["reason"] == "DocumentMissing"
    assert read_network_file(cluster.server.objects[record]).epochs == before


async def test_replaced_keys_are_reported_and_create_no_new_member() -> None:
    cluster = FakeCluster()
    await cluster.start()
    before = cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]["data"]
    other = FakeCluster()
    await other.start()
    wrong = other.server.objects[k.SECRET, "eth-node-3"]["data"]
    cluster.server.change(k.SECRET, "eth-node-3", data=wrong)
    await cluster.reconcile(3)
    assert cluster.conditions["Stalled"]["reason"] == "IdentityDiffers"
    assert "apply Secret eth-node-3" not in cluster.server.writes
    assert cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]["data"] == before


async def test_lost_keys_can_be_replaced_through_keys_existing() -> None:
    cluster = FakeCluster()
    await cluster.start()
    for key in ((k.SECRET, "eth-node-3"), (k.DEPLOYMENT, "eth-node-3"), (k.POD, "eth-node-3-pod")):
        del cluster.server.objects[key]
    await cluster.reconcile(2)
    reported = cluster.conditions["Stalled"]
    assert reported["reason"] == "IdentityMissing"
    assert "spec.keys.existing" in reported["message"]
    assert "eth-node-3" not in cluster.server.find(k.SECRET)
    other = FakeCluster()
    await other.start()
    new = other.server.objects[k.SECRET, "eth-node-3"]["data"]
    cluster.server.change(k.SECRET, "mine", data=new)
    existing = [{"node": 3, "secretName": "mine"}]
    cluster.server.change(k.NETWORK, "eth", spec={"keys": {"existing": existing}})
    await cluster.reconcile(3)
    assert "epoch 2" in cluster.conditions["Reconciling"]["message"]
    assert cluster.conditions["Stalled"]["status"] == "False"


async def test_missing_secret_of_new_node_does_not_block_other_changes() -> None:
    cluster = FakeCluster()
    await cluster.start()
    del cluster.server.objects[k.DEPLOYMENT, "eth-node-1"]
    existing = [{"node": 4, "secretName": "mistyped"}]
    spec = {"nodes": {"count": 5, "image": "gossip-price/node:2"}, "keys": {"existing": existing}}
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    await cluster.reconcile(6)
    assert get_images(cluster) == ["gossip-price/node:2"] * 4
    assert "Secret mistyped does not exist" in cluster.conditions["Stalled"]["message"]


async def test_lost_passwords_are_regenerated_and_restart_the_database() -> None:
    cluster = FakeCluster()
    await cluster.start()
    before = get_template_hash(cluster.server.objects[k.STATEFUL_SET, "eth-postgres"])
    await cluster.reconcile(2)
    assert get_template_hash(cluster.server.objects[k.STATEFUL_SET, "eth-postgres"]) == before
    del cluster.server.objects[k.SECRET, "eth-postgres"]
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["status"] == "False"
    assert "eth-postgres" in cluster.server.find(k.SECRET)
    assert get_template_hash(cluster.server.objects[k.STATEFUL_SET, "eth-postgres"]) != before


# --- Failures that Kubernetes does not repair ---


async def test_postgres_version_is_recorded_only_after_first_ready() -> None:
    cluster = FakeCluster({"postgres": {"managed": {"image": "postgres:71"}}})
    cluster.down = {"eth-postgres"}
    await cluster.reconcile(3)
    cluster.down = set()
    for image, reason in (("postgres:17", "NotStalled"), ("postgres:18", "PostgresVersionDiffers")):
        cluster.server.change(k.NETWORK, "eth", spec={"postgres": {"managed": {"image": image}}})
        await cluster.reconcile(3)
        assert cluster.conditions["Stalled"]["reason"] == reason


def make_pod(owner: dict[str, Any], revision: str, *, is_ready: bool, **metadata: Any) -> Any:
    labels = {"app.kubernetes.io/instance": "eth", "app.kubernetes.io/name": "gossip-price"}
    conditions = [{"type": "Ready", "status": str(is_ready)}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"{owner['metadata']['name']}-0",
            "labels": labels | {"controller-revision-hash": revision},
            "ownerReferences": [{"uid": owner["metadata"]["uid"]}],
            **metadata,
        },
        "spec": {},
        "status": {"conditions": conditions},
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", ["eth-postgres", "eth-bootstrap"])
@pytest.mark.parametrize(
    ("revision", "is_ready", "metadata", "is_deleted"),
    [
        ("old", False, {}, True),
        ("old", True, {}, False),
        ("new", False, {}, False),
        ("old", False, {"deletionTimestamp": CREATED_AT}, False),
    ],
)
async def test_outdated_unready_statefulset_pod_is_deleted(
    name: str, revision: str, is_ready: bool, metadata: dict[str, Any], is_deleted: bool
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    owner = cluster.server.objects[k.STATEFUL_SET, name]
    owner["status"]["updateRevision"] = "new"
    pod = make_pod(owner, revision, is_ready=is_ready, **metadata)
    cluster.server.put(pod, manager="kubelet")
    await cluster.reconcile()
    assert (f"delete Pod {name}-0" in cluster.server.writes) is is_deleted


async def test_pod_creation_error_is_read_from_owner_events() -> None:
    cluster = FakeCluster()
    await cluster.reconcile()
    expected = 'pods "eth-postgres-0" is forbidden: exceeded quota: small, requested: limits.cpu=1'
    (job,) = cluster.server.find(k.JOB)
    for kind, name in ((k.STATEFUL_SET, "eth-postgres"), (k.JOB, job)):
        live = cluster.server.objects[kind, name]
        live["status"] = {}
        message = f"create Pod {name}-0 in {kind.kind} {name} failed error: {expected}"
        event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": f"{name}.1"}}
        reported = {"involvedObject": {"uid": live["metadata"]["uid"]}, "message": message}
        cluster.server.put({**event, **reported}, manager="kube-controller-manager")
    await cluster.reconcile()
    assert expected in cluster.conditions["PostgresReady"]["message"]


# --- Migrations ---


async def test_failed_migration_job_is_recreated() -> None:
    cluster = FakeCluster()
    await cluster.start()
    (job,) = cluster.server.find(k.JOB)
    failed = {
        "conditions": [{"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"}]
    }
    cluster.server.objects[k.JOB, job]["status"] = failed
    await cluster.reconcile(2)
    assert cluster.server.writes == [f"delete Job {job}", *cluster.server.writes[1:]]
    assert f"create Job {job}" in cluster.server.writes


async def test_new_database_volume_is_migrated() -> None:
    cluster = FakeCluster()
    await cluster.start()
    before = cluster.server.find(k.JOB)
    del cluster.server.objects[k.VOLUME_CLAIM, "eth-postgres"]
    await cluster.reconcile()
    after = cluster.server.find(k.JOB)
    assert len(after) == 1
    assert after != before


@pytest.mark.parametrize(("age_s", "is_again"), [(100, False), (1_000, True)])
async def test_missing_schema_reruns_migration_after_a_delay(age_s: int, is_again: bool) -> None:
    cluster = FakeCluster()
    await cluster.start()
    (job,) = cluster.server.find(k.JOB)
    cluster.now_s += age_s - 100
    observed: NodeHealth = make_health(
        int(cluster.now_s), store_up=False, store_cause=Cause.NOT_MIGRATED
    )
    cluster.health = dict.fromkeys(range(4), observed)
    await cluster.reconcile()
    assert (f"delete Job {job}" in cluster.server.writes) is is_again
    await cluster.reconcile()
    assert (f"create Job {job}" in cluster.server.writes) is is_again
