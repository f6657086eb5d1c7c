"""Invariants that rendered objects must satisfy for every spec."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from gossip_price_operator.model import names
from gossip_price_operator.model.values import Capabilities, Manifest
from gossip_price_operator.resources.bootstrap import make_bootstrap
from gossip_price_operator.resources.migration import get_migration_name
from gossip_price_operator.resources.network_policy import make_network_policies
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import NETWORK_ID, make_file, make_inputs
from support.kube.rendered import CASES, list_pods, render_all

RENDERED = {name: render_all(inputs) for name, inputs in CASES.items()}
PODS = {
    f"{case}: {name}": pod
    for case, manifests in RENDERED.items()
    for name, pod in list_pods(manifests)
}


def container(pod: Manifest) -> dict[str, Any]:
    (only,) = pod["containers"]
    return dict(only)


def is_job(pod: Manifest) -> bool:
    return pod.get("restartPolicy") == "OnFailure"


RULES: Mapping[str, Callable[[Manifest], object]] = {
    "runs as a non-root user": lambda pod: (
        pod["securityContext"]["runAsNonRoot"] is True and pod["securityContext"]["runAsUser"] > 0
    ),
    "has the runtime's seccomp profile": lambda pod: (
        pod["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    ),
    "drops every capability and gains none": lambda pod: (
        container(pod)["securityContext"]["capabilities"] == {"drop": ["ALL"]}
        and container(pod)["securityContext"]["allowPrivilegeEscalation"] is False
    ),
    "has a read-only root file system": lambda pod: (
        container(pod)["securityContext"]["readOnlyRootFilesystem"] is True
    ),
    "has no token": lambda pod: pod["automountServiceAccountToken"] is False,
    "has a dedicated service account": lambda pod: pod["serviceAccountName"] != "default",
    "disables service links": lambda pod: pod["enableServiceLinks"] is False,
    "uses no host namespaces or paths": lambda pod: (
        not {"hostNetwork", "hostPID", "hostIPC"} & set(pod)
        and all("hostPath" not in volume for volume in pod["volumes"])
    ),
    "pins an image tag": lambda pod: (
        ":" in container(pod)["image"] and not container(pod)["image"].endswith(":latest")
    ),
    "requests CPU and memory, and has a memory limit": lambda pod: (
        {"cpu", "memory"} <= set(container(pod)["resources"]["requests"])
        and (
            "memory" in container(pod)["resources"].get("limits", {})
            # Resources from the user's spec are used as given.
            or container(pod)["resources"]["requests"] == {"cpu": "50m", "memory": "128Mi"}
        )
    ),
    "has probes unless it is a Job": lambda pod: (
        is_job(pod) or {"startupProbe", "livenessProbe", "readinessProbe"} <= set(container(pod))
    ),
    "has a termination grace period": lambda pod: (
        is_job(pod) or pod["terminationGracePeriodSeconds"] >= 30
    ),
    # Uses anti-affinity, because topologySpreadConstraints ignore a host that lacks the label of
    # any one constraint.
    "spreads across hosts and zones": lambda pod: (
        [
            term["podAffinityTerm"]["topologyKey"]
            for term in pod["affinity"]["podAntiAffinity"][
                "preferredDuringSchedulingIgnoredDuringExecution"
            ]
        ]
        == ["kubernetes.io/hostname", "topology.kubernetes.io/zone"]
    ),
    "mounts exactly its volumes": lambda pod: (
        {mount["name"] for mount in container(pod)["volumeMounts"]}
        == {volume["name"] for volume in pod["volumes"]}
    ),
    "limits the size of every emptyDir": lambda pod: all(
        "sizeLimit" in volume["emptyDir"] for volume in pod["volumes"] if "emptyDir" in volume
    ),
    "mounts Secrets with mode 0440": lambda pod: all(
        (volume.get("secret") or volume.get("projected"))["defaultMode"] == 0o440
        for volume in pod["volumes"]
        if "secret" in volume or "projected" in volume
    ),
    "has no secret in its environment": lambda pod: (
        not any(
            "secretKeyRef" in str(variable) or variable["name"] == "PASSWORD"
            for variable in container(pod).get("env", ())
        )
    ),
}


@pytest.mark.parametrize("rule", RULES)
@pytest.mark.parametrize("pod", PODS)
def test_pod_satisfies_rule(pod: str, rule: str) -> None:
    assert RULES[rule](PODS[pod]), f"{pod} breaks the rule: {rule}"


@pytest.mark.parametrize("case", CASES)
def test_every_object_is_named_labelled_and_owned_or_retained(case: str) -> None:
    kept = {"Secret", "ConfigMap", "PersistentVolumeClaim"}
    seen = set()
    for manifest in RENDERED[case]:
        metadata = manifest["metadata"]
        assert len(metadata["name"]) <= 63
        assert metadata["namespace"] == "prices"
        assert metadata["labels"][names.INSTANCE] == CASES[case].name
        assert all(len(value) <= 63 for value in metadata["labels"].values())
        owners = metadata.get("ownerReferences", [])
        assert owners or manifest["kind"] in kept, metadata["name"]
        seen.add((manifest["kind"], bool(owners)))
    is_deleted = case == "external-open"
    assert (("Secret", True) in seen) == is_deleted
    assert (("Secret", False) in seen) != is_deleted


@pytest.mark.parametrize("case", CASES)
def test_selectors_match_pods_of_their_own_network(case: str) -> None:
    for manifest in RENDERED[case]:
        if template := manifest["spec"].get("template") if "spec" in manifest else None:
            labels = template["metadata"]["labels"]
            selector = manifest["spec"].get("selector", {}).get("matchLabels", {})
            assert selector.items() <= labels.items()
            assert labels[names.INSTANCE] == CASES[case].name


@pytest.mark.parametrize("case", CASES)
def test_pod_specs_do_not_depend_on_epoch_document(case: str) -> None:
    for _, pod in list_pods(RENDERED[case]):
        assert NETWORK_ID.hex() not in str(pod)
        for volume in pod["volumes"]:
            if "configMap" in volume:
                assert set(volume["configMap"]) == {"name"}


@pytest.mark.parametrize(
    ("case", "spare"), [("network", 1), ("everything", 2), ("cloudnativepg", 0)]
)
def test_disruption_budget_preserves_quorum(case: str, spare: int) -> None:
    budgets = [m for m in RENDERED[case] if m["kind"] == "PodDisruptionBudget"]
    (nodes,) = (
        m["spec"]
        for m in budgets
        if m["spec"]["selector"]["matchLabels"][names.COMPONENT] == "node"
    )
    assert nodes["maxUnavailable"] == spare


def find_policy(case: str, purpose: str) -> dict[str, Any]:
    name = names.network_policy(CASES[case].name, purpose)
    (found,) = (m["spec"] for m in RENDERED[case] if m["metadata"]["name"] == name)
    return dict(found)


def ports(rules: list[dict[str, Any]]) -> list[int]:
    return [port["port"] for rule in rules for port in rule.get("ports", ())]


def test_network_policy_denies_all_traffic_by_default() -> None:
    for case in CASES:
        denied = find_policy(case, "nothing")
        assert denied["policyTypes"] == ["Ingress", "Egress"]
        assert not {"ingress", "egress"} & set(denied)
        assert denied["podSelector"] == {"matchLabels": names.make_selector(CASES[case].name)}


@pytest.mark.parametrize(
    ("case", "purpose", "egress"),
    [
        ("network", "sources", [443]),
        ("external-open", "sources", [9000]),
        ("everything", "sources", [3128]),
        ("external-open", "postgres", [6432]),
        ("network", "postgres", [5432]),
        ("network", "dns", [53, 53, 5353, 5353]),
        ("network", "p2p", [8000]),
        ("external-open", "p2p", [8000, 8000, 9001, 30000]),
    ],
)
def test_egress_policies_allow_expected_ports(case: str, purpose: str, egress: list[int]) -> None:
    rules = find_policy(case, purpose)["egress"]
    # test_network_policy.py covers the rules for whole namespaces.
    assert ports([rule for rule in rules if "namespaceSelector" not in str(rule)]) == egress


def test_proxy_secret_is_mounted_and_its_port_allowed() -> None:
    secret = {"name": "proxy", "key": "url"}
    inputs = make_inputs({"price": {"proxy": {"secret": secret, "port": 8888}}})
    name = names.network_policy("eth", "sources")
    policies = make_network_policies(inputs, make_file(inputs))
    (policy,) = (m["spec"] for m in policies if m["metadata"]["name"] == name)
    assert ports(policy["egress"]) == [8888]
    pod = make_node(inputs, 0)["spec"]["template"]["spec"]
    (volume,) = (volume for volume in pod["volumes"] if volume["name"] == "sources")
    items = [{"key": "url", "path": "proxy/url"}]
    assert volume["projected"]["sources"] == [{"secret": {"name": "proxy", "items": items}}]
    variables = {variable["name"]: variable.get("value") for variable in container(pod)["env"]}
    assert variables["GP_SOURCE_PROXY_FILE"] == "/etc/gossip-price/sources/proxy/url"
    assert "GP_SOURCE_PROXY" not in variables


@pytest.mark.parametrize(
    ("streams", "opened", "variable"), [(True, [443, 9443], None), (False, [443], "false")]
)
def test_stream_port_is_allowed_unless_streams_are_disabled(
    streams: bool, opened: list[int], variable: str | None
) -> None:
    stream = {"url": "wss://h:9443/", "subscribe": "{pair}", "marketPath": ["s"], "path": ["p"]}
    own = {"name": "own", "url": "https://h/{pair}", "path": ["p"], "stream": stream}
    inputs = make_inputs({"price": {"sources": [{"name": "kraken"}, own], "streams": streams}})
    policies = {m["metadata"]["name"]: m for m in make_network_policies(inputs, make_file(inputs))}
    assert ports(policies[names.network_policy("eth", "sources")]["spec"]["egress"][:1]) == opened
    given = container(make_node(inputs, 0)["spec"]["template"]["spec"])["env"]
    assert {one["name"]: one.get("value") for one in given}.get("GP_STREAMS") == variable


def test_only_shared_network_accepts_external_peers() -> None:
    assert "from" in find_policy("network", "p2p")["ingress"][0]
    assert "from" not in find_policy("external-open", "p2p")["ingress"][0]
    assert "from" not in find_policy("everything", "p2p")["ingress"][0]


def test_scaled_down_member_does_not_open_p2p_ingress() -> None:
    file = make_file(make_inputs({"nodes": {"count": 6}}))
    inputs = make_inputs({"nodes": {"count": 4}})
    assert {member.peer_id for member in file.epochs[0].members} > {
        identity.peer_id for identity in inputs.nodes.values()
    }
    name = names.network_policy("eth", "p2p")
    (p2p,) = (m for m in make_network_policies(inputs, file) if m["metadata"]["name"] == name)
    assert "from" in p2p["spec"]["ingress"][0]


def test_pod_template_is_merged_into_generated_template() -> None:
    given = {
        "metadata": {"labels": {"team": "t", names.INSTANCE: "stolen"}},
        "spec": {
            "nodeSelector": {"disk": "ssd"},
            "tolerations": [{"key": "spot", "operator": "Exists"}],
            "containers": [
                {"name": "node", "env": [{"name": "GP_LOGLEVEL", "value": "debug"}]},
                {"name": "sidecar", "image": "s:1"},
            ],
            "volumes": [{"name": "tmp", "emptyDir": {"sizeLimit": "1Gi"}}],
        },
    }
    template = make_node(make_inputs({"nodes": {"podTemplate": given}}), 0)["spec"]["template"]
    assert template["metadata"]["labels"]["team"] == "t"
    assert template["metadata"]["labels"][names.INSTANCE] == "eth"
    pod = template["spec"]
    assert (pod["nodeSelector"], pod["tolerations"][0]["key"]) == ({"disk": "ssd"}, "spot")
    node, sidecar = pod["containers"]
    assert sidecar["name"] == "sidecar"
    variables = {variable["name"]: variable.get("value") for variable in node["env"]}
    assert (variables["GP_LOGLEVEL"], variables["GP_LOGFORMAT"]) == ("debug", "json")
    assert [v["emptyDir"] for v in pod["volumes"] if v["name"] == "tmp"] == [{"sizeLimit": "1Gi"}]


def list_templates(spec: dict[str, Any], **given: Any) -> dict[str, dict[str, Any]]:
    """Return a network's pod templates, by container name."""
    specs = (manifest.get("spec", {}) for manifest in render_all(make_inputs(spec, **given)))
    templates = [spec["template"] for spec in specs if "template" in spec]
    return {template["spec"]["containers"][0]["name"]: template for template in templates}


#: Settings that some clusters require on every pod. Without a toleration, a pod stays pending if
#: all hosts are tainted (Kong/charts#340). With Istio's sidecar, a Job never completes
#: (authzed/spicedb-operator#146).
REQUIRED_SETTINGS: dict[str, Any] = {
    "tolerations": [{"key": "dedicated", "operator": "Exists"}],
    "priorityClassName": "oracles",
    "podTemplate": {
        "metadata": {"annotations": {"sidecar.istio.io/inject": "false"}},
        "spec": {"nodeSelector": {"pool": "oracles"}, "securityContext": {"runAsUser": None}},
    },
}


def test_cluster_required_settings_reach_every_pod() -> None:
    templates = list_templates(
        {
            "nodes": REQUIRED_SETTINGS,
            "bootstrap": REQUIRED_SETTINGS,
            "postgres": {"managed": REQUIRED_SETTINGS},
        }
    )
    # The migration inherits the settings from the nodes.
    assert templates.keys() == {"node", "bootstrap", "postgres", "migrate"}
    for template in templates.values():
        assert template["metadata"]["annotations"]["sidecar.istio.io/inject"] == "false"
        pod = template["spec"]
        assert pod["tolerations"] == REQUIRED_SETTINGS["tolerations"]
        assert pod["priorityClassName"] == "oracles"
        assert pod["nodeSelector"] == {"pool": "oracles"}
        assert "runAsUser" not in pod["securityContext"]
        assert pod["securityContext"]["runAsNonRoot"] is True


def test_pods_set_no_uid_if_cluster_assigns_one() -> None:
    """OpenShift rejects pods that request a fixed UID (goharbor/harbor-helm#874)."""
    for template in list_templates({}, capabilities=Capabilities(chooses_users=True)).values():
        security = template["spec"]["securityContext"]
        assert security["runAsNonRoot"] is True
        assert not {"runAsUser", "runAsGroup", "fsGroup"} & set(security)


def test_resources_are_configurable_for_every_pod() -> None:
    def limit(cpu: int) -> dict[str, Any]:
        return {"resources": {"limits": {"cpu": cpu}}}

    templates = list_templates(
        {
            "nodes": limit(1),
            "bootstrap": limit(2),
            "postgres": {"managed": limit(3)},
            "migration": limit(4),
        }
    )
    cpus = {
        name: container(template["spec"])["resources"]["limits"]["cpu"]
        for name, template in templates.items()
    }
    assert cpus == {"node": 1, "bootstrap": 2, "postgres": 3, "migrate": 4}


def test_migration_inherits_node_placement_but_not_anti_affinity() -> None:
    node_affinity: Manifest = {
        "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{}]}
    }
    anti_affinity = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "host"}]}
    nodes = {
        "affinity": {"nodeAffinity": node_affinity, "podAntiAffinity": anti_affinity},
        "podTemplate": {
            "spec": {
                "containers": [{"name": "sidecar", "image": "s:1"}],
                "terminationGracePeriodSeconds": 60,
                "dnsPolicy": "Default",
            }
        },
    }
    migration = {"podTemplate": {"spec": {"dnsPolicy": "ClusterFirst"}}}
    pod = list_templates({"nodes": nodes, "migration": migration})["migrate"]["spec"]
    assert len(pod["containers"]) == 1
    assert pod["affinity"]["nodeAffinity"] == node_affinity
    assert anti_affinity.keys().isdisjoint(pod["affinity"]["podAntiAffinity"])
    assert "terminationGracePeriodSeconds" not in pod
    assert pod["dnsPolicy"] == "ClusterFirst"


def test_changing_placement_creates_new_migration_job() -> None:
    """A Job's pod template is immutable, so an unschedulable Job must be replaced."""
    tolerations = [{"operator": "Exists"}]
    named = {
        get_migration_name(make_inputs(spec))
        for spec in ({}, {"nodes": {"tolerations": tolerations}}, {"migration": REQUIRED_SETTINGS})
    }
    assert len(named) == 3
    more = make_inputs({"nodes": {"count": 5, "resources": {"limits": {"cpu": 1}}}})
    assert get_migration_name(more) in named


def test_spread_constraint_without_selector_selects_all_nodes() -> None:
    """Kubernetes would otherwise match no pods."""
    spread = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}
    inputs = make_inputs({"nodes": {"topologySpreadConstraints": [spread]}})
    pod = make_node(inputs, 0)["spec"]["template"]["spec"]
    selector = {"matchLabels": names.make_selector("eth", names.NODE)}
    assert pod["topologySpreadConstraints"] == [{**spread, "labelSelector": selector}]


def test_adding_bootstrap_does_not_change_pod_template() -> None:
    one, two = (
        make_bootstrap(make_inputs({"bootstrap": {"replicas": replicas}})) for replicas in (1, 2)
    )
    assert one["spec"]["template"] == two["spec"]["template"]
    assert (one["spec"]["replicas"], two["spec"]["replicas"]) == (1, 2)
