"""Renders the chart with helm and installs it on a real API server, where no pods run."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from gossip_price_operator.manifests.rbac import NETWORKS, OWN, make_rules
from gossip_price_operator.model.values import RUNBOOKS
from support.kube.helm import (
    CASES,
    CHART,
    GOLDEN,
    MONITORING,
    helm,
    read,
    read_major,
    render,
    render_case,
    render_golden,
    run_helm,
)
from support.kube.kube_api import Api, Object, wait_for_crd
from support.kube.kube_cluster import Cluster
from support.monitoring.promql_names import find_names

ROOT = Path(__file__).parents[2]
CRD = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/pricenetworks.gossip-price.io"


def find(manifests: list[dict[str, Any]], kind: str, name: str = "") -> dict[str, Any]:
    (found,) = (
        manifest
        for manifest in manifests
        if manifest["kind"] == kind and manifest["metadata"]["name"].endswith(name)
    )
    return found


def test_helm_lint_passes() -> None:
    assert "0 chart(s) failed" in helm("lint", "--strict", str(CHART))


@pytest.mark.parametrize("case", CASES)
def test_rendered_chart_matches_golden_files(case: str) -> None:
    remedy = "if the change is intended, run python tests/golden/make_chart.py"
    assert render_golden(case) == (GOLDEN / f"{case}.yaml").read_text(), remedy


def test_plain_manifest_matches_chart_defaults() -> None:
    printed = subprocess.run(
        [ROOT / "scripts" / "render-plain"], check=True, capture_output=True, text=True
    ).stdout
    plain = ROOT / "deploy" / "gossip-price.yaml"
    assert plain.read_text() == printed, "remedy: make manifests"
    arguments = ("--no-hooks",)
    charts = read(render(*arguments, release="gossip-price", namespace="gossip-price-system"))
    for manifest in charts:
        for labels in find_labels(manifest):
            labels.pop("helm.sh/chart", None)
            if labels.get("app.kubernetes.io/managed-by") == "Helm":
                del labels["app.kubernetes.io/managed-by"]
    namespace, *others = read(printed)
    assert namespace["kind"] == "Namespace"
    assert others == charts


def find_labels(manifest: dict[str, Any]) -> list[dict[str, str]]:
    within = manifest.get("spec", {}).get("template", {}).get("metadata", {})
    return [held["labels"] for held in (manifest["metadata"], within) if "labels" in held]


def test_rbac_rules_are_bound_in_watched_namespaces() -> None:
    everywhere = read(render_case("defaults"))
    role = find(everywhere, "ClusterRole", "-networks")
    assert role["rules"] == make_rules(NETWORKS)
    assert find(everywhere, "Role", "-lease")["rules"] == make_rules(OWN)
    two = read(render_case("two-namespaces"))
    assert "ClusterRole" not in {manifest["kind"] for manifest in two}
    for namespace in ("prices", "staging"):
        here = [held for held in two if held["metadata"].get("namespace") == namespace]
        assert find(here, "Role")["rules"] == make_rules(NETWORKS)
        (subject,) = find(here, "RoleBinding")["subjects"]
        assert subject["namespace"] == "oracle"
    kinds = {manifest["kind"] for manifest in read(render_case("no-rights"))}
    assert not {kind for kind in kinds if "Role" in kind or kind == "ServiceAccount"}


@pytest.mark.parametrize(
    ("given", "output"),
    [
        ("replica=2", "replica"),
        ("replicas=two", "replicas"),
        ("image.digest=abc", "image.digest"),
        ("watchNamespaces={Prices}", "watchNamespaces.0"),
        ("monitoring.rules=yes", "monitoring.rules"),
        ("operator.resync=5x", "operator.resync"),
        ("operator.loglevel=info", "loglevel"),
        ("nodeImage.pullPolicy=Sometimes", "nodeImage.pullPolicy"),
    ],
)
def test_invalid_value_is_rejected_by_name(given: str, output: str) -> None:
    done = run_helm("template", "x", str(CHART), "--kube-version", "1.34.0", "--set", given)
    assert done.returncode != 0
    assert output in done.stderr.replace("/", ".")  # newer versions of Helm print /image/digest


def test_network_is_rendered_without_a_cluster() -> None:
    new = ("template", "x", str(CHART), "--kube-version", "1.34.0", "--set", "network.create=true")
    network = find(read(helm(*new)), "PriceNetwork")
    assert network["spec"] == {}
    assert network["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}


def test_dashboard_config_map_contains_published_dashboard() -> None:
    found = find(read(render("--set", "monitoring.dashboard=true")), "ConfigMap", "-dashboard")
    shipped = json.loads((ROOT / "deploy" / "dashboard.json").read_text())
    assert json.loads(found["data"]["gossip-price.json"]) == shipped
    assert found["metadata"]["labels"]["grafana_dashboard"] == "1"
    own = (
        'monitoring={"dashboard":true,"dashboardLabels":{"grafana_dashboard":null,"board":"ours"}}'
    )
    labels = find(read(render("--set-json", own)), "ConfigMap", "-dashboard")["metadata"]["labels"]
    assert labels["board"] == "ours"
    assert "grafana_dashboard" not in labels
    assert not [one for one in read(render()) if one["metadata"]["name"].endswith("-dashboard")]


@pytest.mark.parametrize(
    ("kind", "value"), [("PodMonitor", "podMonitor"), ("PrometheusRule", "rules")]
)
def test_monitoring_object_requires_its_crd_and_value(kind: str, value: str) -> None:
    known = ("--api-versions", f"{MONITORING}/{kind}")

    def make(*arguments: str) -> set[str]:
        made = {manifest["kind"] for manifest in read(render(*arguments))}
        return made & {"PodMonitor", "PrometheusRule"}

    assert make() == set()
    assert make(*known) == {kind}
    assert make(*known, "--set", f"monitoring.{value}=false") == set()


@pytest.mark.parametrize("pages", ["https://docs.example/runbooks/", "docs/runbooks"])
def test_operator_alerts_use_configured_runbook_url(pages: str) -> None:
    known = ("--api-versions", f"{MONITORING}/PrometheusRule")
    made = find(read(render(*known, "--set", f"operator.runbooks={pages}")), "PrometheusRule")
    shipped = (ROOT / "deploy" / "rules-operator.yaml").read_text()
    assert made["spec"] == yaml.safe_load(shipped.replace(RUNBOOKS, pages.rstrip("/")))


def test_operator_alerts_select_only_their_own_release() -> None:
    kinds = [f"--api-versions={MONITORING}/{kind}" for kind in ("PodMonitor", "PrometheusRule")]
    made = read(render(*kinds))
    job = f"oracle/{find(made, 'PodMonitor')['metadata']['name']}"
    absent, *others = find(made, "PrometheusRule")["spec"]["groups"][0]["rules"]
    assert absent["expr"] == f'absent(gossip_price_operator_active{{job="{job}"}} == 1)'
    assert absent["labels"] == {"job": job, "severity": "critical"}
    selectors = {one for rule in others for one in find_names(rule["expr"]).selectors}
    assert selectors
    assert all(f'job="{job}"' in one for one in selectors)


async def test_commands_in_notes_can_be_copied(cluster: Cluster, api: Api) -> None:
    options = ("--dry-run=server", "--namespace", api.namespace, "--set", "crds.install=false")
    kubeconfig = cluster.write_kubeconfig("person")
    output = helm("install", "prices", str(CHART), *options, kubeconfig=kubeconfig)
    notes = output.partition("NOTES:")[2]
    (resource,) = re.findall(r"^  echo '(.+)' \| kubectl apply -f -$", notes, re.MULTILINE)
    output = await cluster.kubectl(
        "apply", "-n", api.namespace, "--dry-run=server", "-f", "-", text=resource
    )
    assert output == "pricenetwork.gossip-price.io/eth-usd created (server dry run)\n"
    assert "  kubectl wait --for=condition=Ready pn/eth-usd --timeout=10m" in notes


@pytest.mark.parametrize(
    ("replaced", "warns"), [((), True), (("image",), True), (("image", "nodeImage"), False)]
)
def test_notes_explain_how_to_replace_unpublished_images(
    cluster: Cluster, replaced: tuple[str, ...], warns: bool
) -> None:
    options = ["--dry-run=server", "--set=crds.install=false"]
    options += [f"--set={name}.repository=registry.example/own" for name in replaced]
    kubeconfig = cluster.write_kubeconfig("person")
    output = helm("install", "prices", str(CHART), *options, kubeconfig=kubeconfig)
    notes = output.partition("NOTES:")[2]
    assert ("are not published" in notes) == ("docker push" in notes) == warns


@pytest.mark.parametrize("case", CASES)
async def test_manifests_pass_strict_validation_and_pod_security(
    cluster: Cluster, api: Api, case: str
) -> None:
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    body = {"metadata": {"labels": labels}}
    response = await api.client.patch(
        f"/api/v1/namespaces/{api.namespace}",
        json=body,
        headers={"content-type": "application/merge-patch+json"},
    )
    assert response.status_code == 200
    text = render_case(case, namespace=api.namespace)
    text = re.sub(r"namespace: (prices|staging)$", f"namespace: {api.namespace}", text, flags=re.M)
    output = await cluster.kubectl(
        "apply", "--server-side", "--dry-run=server", "--validate=strict", "-f", "-", text=text
    )
    assert "serverside-applied" in output
    assert "Warning" not in output, "the server warned that Pod Security would reject the pods"


async def test_first_install_explains_missing_crds_and_its_commands_work(
    cluster: Cluster, api: Api, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # In the shared discovery cache, the copy's CRD would capture later tests' `pn`.
    monkeypatch.setenv("KUBECACHEDIR", str(tmp_path / "cache"))
    # The shared cluster must keep its CRDs, so this copy uses API groups that it lacks.
    chart = tmp_path / "gossip-price"
    crd = "pricenetworks.first.example"
    shutil.copytree(CHART, chart)
    for path in (*chart.glob("templates/*.*"), *chart.glob("files/pricenetworks.*")):
        groups = r"(gossip-price\.io|monitoring\.coreos\.com)(?=/v1|\n)"
        path.write_text(re.sub(groups, "first.example", path.read_text()))
    kubeconfig = cluster.write_kubeconfig("person")
    install = ("install", "p", str(chart), "-n", api.namespace, "--set=network.spec.nodes.count=5")

    def refuse(*arguments: str) -> str:
        done = run_helm(*install, *arguments, kubeconfig=kubeconfig)
        assert done.returncode != 0
        return done.stderr

    install += ("--set=network.create=true,rbac.create=false",)
    assert "kubectl apply" in refuse("--set=crds.install=false")
    found = re.search(r"needs the PriceNetwork CRD.*`(.+)`.*: helm (.+)", refuse())
    assert found
    notes = helm(*install, *found[1].split(), "--set=monitoring.rules=true", kubeconfig=kubeconfig)
    try:
        assert "No PrometheusRule was created" in notes
        await wait_for_crd(api.client, crd)
        helm(*found[2].replace("CHART", str(chart)).split(), kubeconfig=kubeconfig)
        count = ("get", crd, "eth-usd", "-n", api.namespace, "-o=jsonpath={.spec.nodes.count}")
        assert await cluster.kubectl(*count) == "5"
    finally:
        await cluster.kubectl("delete", "crd", crd)


async def test_network_survives_upgrade_uninstall_and_reinstall(
    cluster: Cluster, api: Api, tmp_path: Path
) -> None:
    kubeconfig = cluster.write_kubeconfig("person")
    where = ("--namespace", api.namespace)
    client_side = ("--server-side=false",) if read_major() > 3 else ()

    def run(verb: str, *arguments: str) -> str:
        options = () if verb == "uninstall" else client_side
        return helm(verb, *arguments, *options, *where, kubeconfig=kubeconfig)

    chart = tmp_path / "gossip-price"
    shutil.copytree(CHART, chart)
    # The test cluster already has the CRD, so helm needs --take-ownership, as documented.
    refused = run_helm("install", "p", str(chart), *where, kubeconfig=kubeconfig)
    assert "cannot be imported into the current release" in refused.stderr
    output = run("install", "p", str(chart), "--take-ownership", "--set", "network.create=true")
    assert "get pn eth-usd" in output

    async def read_network() -> tuple[str, int, Object]:
        found = await api.get("pricenetworks", "eth-usd")
        return found["metadata"]["uid"], found["metadata"]["generation"], found["spec"]

    before = await read_network()
    file = chart / "files" / "pricenetworks.gossip-price.io.yaml"
    crd = yaml.safe_load(file.read_text())
    spec = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    spec["properties"]["addition"] = {"type": "string", "description": "of the next version"}
    file.write_text(json.dumps(crd))
    run("upgrade", "p", str(chart), "--set", "network.create=true")
    kind = (await api.client.get(CRD)).json()
    assert "of the next version" in json.dumps(kind["spec"]["versions"])
    assert await read_network() == before

    output = run("uninstall", "p")
    assert "pricenetworks.gossip-price.io" in output
    assert await read_network() == before
    assert await api.list("deployments") == []
    run("install", "p", str(CHART))
    assert (await read_network())[0] == before[0]
    now = (await api.client.get(CRD)).json()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    assert "addition" not in now["properties"]["spec"]["properties"]
    run("uninstall", "p")
    # Another release name must take over the CRD that the first release left behind.
    run("install", "q", str(CHART), "--take-ownership")
    assert (await read_network())[0] == before[0]
    run("uninstall", "q")
    await api.delete("pricenetworks", "eth-usd")
    assert await api.find("pricenetworks", "eth-usd") is None, "no finalizer needs the operator"
