"""Recovering keys, deleting a network, and adopting the objects that deletion retains."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from e2e.api import Object
from e2e.external_verifier import verify_database
from e2e.network import Network
from e2e.programs import run
from e2e.release import Release
from e2e.rounds import get_round
from e2e.waiting import eventually

pytestmark = pytest.mark.long

#: The kinds that the operator creates, directly or through Kubernetes controllers.
KINDS: Final = (
    "pods,deployments,replicasets,statefulsets,jobs,services,serviceaccounts,configmaps,secrets,"
    "persistentvolumeclaims,poddisruptionbudgets,networkpolicies"
)


def test_remedy_in_condition_recovers_lost_keys_from_pod(
    two_pairs: Network,
) -> None:
    name = f"{two_pairs.name}-node-0"
    keys = two_pairs.read_secret(name)
    two_pairs.kubectl("delete", "secret", name)
    condition = two_pairs.wait_condition("Stalled", "True", "IdentityMissing")
    remedy = condition["message"].partition("remedy: ")[2]
    run("sh", "-ec", remedy, environ={"KUBECONFIG": str(two_pairs.cluster.kubeconfig)})
    two_pairs.wait_condition("Stalled", "False")
    rescued = two_pairs.read_secret(name)
    assert {key: text.strip() for key, text in keys.items()} == rescued


def test_new_network_adopts_objects_retained_after_deletion(
    two_pairs: Network, release: Release, tmp_path: Path
) -> None:
    network = two_pairs
    network.database.wait_for_price()
    name = network.name
    resource = strip(network.get())
    identities = network.read_identities()
    network_id = network.get()["status"]["networkId"]
    rows = read_rows(network)
    password = f"secret/{name}-postgres"
    kept = {
        *(f"secret/{identity}" for identity in identities),
        *(f"configmap/{name}-{suffix}" for suffix in ("network", "epochs")),
        *(password, f"persistentvolumeclaim/{name}-postgres"),
        *(f"persistentvolumeclaim/{one}" for one in identities if one.startswith(f"{name}-node-")),
    }
    label = f"app.kubernetes.io/instance={name}"
    backup = tmp_path / "backup.yaml"
    backup.write_text(network.kubectl("get", "secrets,configmaps", "-l", label, "-o", "yaml"))

    release.scale(0)
    try:
        network.kubectl("delete", "pn", name, "--timeout=60s")
        eventually("only retained objects remain", lambda: list_remaining(network) == kept, 240)
    finally:
        release.scale(1)
    lost = f"secret/{name}-node-0"
    network.kubectl("delete", password, lost)
    network.apply(resource)
    condition = network.wait_condition("Stalled", "True", "IdentityMissing")
    assert "remedy: restore it from a backup" in condition["message"]
    # `kubectl create` fails for existing objects and leaves them unchanged, which preserves the new
    # database passwords.
    code, output = network.cluster.try_kubectl("-n", network.namespace, "create", "-f", str(backup))
    assert (code, f"{lost} created" in output) == (1, True), output
    again = get_round()
    network.wait()
    assert network.get()["status"]["networkId"] == network_id
    assert network.read_identities() == identities
    network.database.wait_for_price(after=again)
    assert rows <= read_rows(network)
    verify_database(network.database, network.get_document(), tmp_path)


def test_namespace_can_be_deleted_while_operator_is_down(
    two_pairs: Network, release: Release
) -> None:
    release.scale(0)
    try:
        delete = ("delete", "namespace", two_pairs.namespace, "--timeout=240s")
        two_pairs.cluster.kubectl(*delete, deadline_s=270)
    finally:
        release.scale(1)
    assert two_pairs.cluster.api.find("namespaces", two_pairs.namespace) is None


def list_remaining(network: Network) -> set[str]:
    """Return the objects that have the network's label, as `kind/name`."""
    label = f"app.kubernetes.io/instance={network.name}"
    listed = network.kubectl("get", KINDS, "-l", label, "-o", "name", "--ignore-not-found")
    plain = (line.partition("/") for line in listed.split())
    return {f"{kind.partition('.')[0]}/{name}" for kind, _, name in plain}


def read_rows(network: Network) -> set[tuple[str, float]]:
    """Return the ID and insertion time of each row."""
    return {(price.id, price.created) for price in network.database.read()}


def strip(resource: Object) -> Object:
    """Return the resource without its status and server-generated metadata."""
    kept = {key: resource[key] for key in ("apiVersion", "kind", "spec")}
    return {**kept, "metadata": {"name": resource["metadata"]["name"]}}
