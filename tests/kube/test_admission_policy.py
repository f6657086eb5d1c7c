"""A network under a ValidatingAdmissionPolicy that requires a label on everything."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest

from support.kube.key_cases import make_key_secret
from support.kube.kube_api import OWN, Api, Object, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator

POLICIES = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
BINDINGS = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"


@pytest.fixture
async def policy(api: Api, operator: Operator) -> AsyncIterator[None]:
    """The policy, after the operator's RoleBinding, which it would refuse too."""
    name = {"metadata": {"name": api.namespace}}
    rule = dict.fromkeys(("apiGroups", "apiVersions", "resources"), ("*",))
    rule["operations"] = ("CREATE", "UPDATE")
    spec = {
        "matchConstraints": {
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": api.namespace}},
            "resourceRules": [rule | {"scope": "Namespaced"}],
            "excludeResourceRules": [rule | {"resources": ["pricenetworks", "leases"]}],
        },
        "validations": [{"expression": "has(object.metadata.labels.team)", "message": "no team"}],
    }
    binding = {"policyName": api.namespace, "validationActions": ["Deny"]}
    (await api.client.post(POLICIES, json=name | {"spec": spec})).raise_for_status()
    (await api.client.post(BINDINGS, json=name | {"spec": binding})).raise_for_status()

    async def is_enforced() -> bool:
        return (await api.client.post(api.path("secrets") + "?dryRun=All", json=name)).is_error

    await eventually("the policy is enforced", is_enforced)
    yield
    for path in (BINDINGS, POLICIES):
        await api.client.delete(f"{path}/{api.namespace}")


async def list_metadata(api: Api) -> dict[str, Object]:
    """Return the metadata of the network's objects and pods, except for finished dumps."""
    return {
        f"{plural}/{found['metadata']['name']}": found["metadata"]
        for plural in (*OWN, "cronjobs", "pods")
        for found in await api.list(plural)
        if found["metadata"]["name"].startswith("eth-") and "dump" not in found["metadata"]["name"]
    }


@pytest.mark.usefixtures("policy")
@pytest.mark.long
async def test_inherited_label_ends_the_stall_and_entries_can_be_changed(
    cluster: Cluster, api: Api, kubelet: Kubelet
) -> None:
    own = {"name": "own", "labels": {"team": "security"}}
    await api.create("secrets", make_key_secret("own", 5) | {"metadata": own})
    parts: Object = {"backup": {"schedule": "@daily"}, "readReplicas": {"count": 1}}
    parts["keys"] = {"existing": [{"node": 2, "secretName": "own"}]}
    await api.create("pricenetworks", make_network(interval="24h", **parts))
    stalled = await wait_condition(api, "Stalled", "True", "Refused")
    assert "denied request: no team; remedy: satisfy the policy" in stalled["message"]
    assert stalled["message"].count("spec.inheritedMetadata") == 1

    given: Object = {"labels": {"team": "a", "old": "x"}, "annotations": {"example.com/old": "x"}}
    await api.change("pricenetworks", "eth", {"spec": {"inheritedMetadata": given}})
    for condition in ("Ready", "BackupSucceeded", "ReplicasReady"):
        await wait_condition(api, condition, "True")
    assert "EpochInForce" in {event["reason"] for event in await api.list("events")}
    epochs = (await api.get("configmaps", "eth-epochs"))["data"]

    kubelet.started.clear()
    kubelet.active_history.clear()
    given = {"labels": {"team": "b", "old": None}, "annotations": None}
    await api.change("pricenetworks", "eth", {"spec": {"inheritedMetadata": given}})
    await wait_ready(cluster, api)
    await wait_condition(api, "ReplicasReady", "True")
    found = await list_metadata(api)
    assert {"secrets/eth-replicas", "persistentvolumeclaims/eth-backup"} < found.keys()
    for key, metadata in found.items():
        assert (metadata["labels"]["team"], metadata["labels"].get("old")) == ("b", None), key
        assert "example.com/old" not in metadata.get("annotations", {}), key
    assert (await api.get("secrets", "own"))["metadata"]["labels"]["team"] == "security"
    assert (await api.get("configmaps", "eth-epochs"))["data"] == epochs
    assert sorted(kubelet.started) == [f"eth-node-{number}" for number in range(4)]
    assert find_most_down(kubelet) <= 1
    assert sum("first-dump" in name for name in await api.list_names("jobs")) == 1
