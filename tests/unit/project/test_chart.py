"""Static checks of the chart: generated files are current, and all values are documented.

Tests that need helm are in tests/kube/test_chart.py.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from gossip_price_operator.cluster import gather, kube
from gossip_price_operator.manifests.crd import format_crd
from gossip_price_operator.manifests.rbac import NETWORKS, OWN, PARTS, format_rules, make_rules
from gossip_price_operator.process.settings import DESCRIPTIONS

ROOT = Path(__file__).parents[3]
CHART = ROOT / "charts" / "gossip-price"
VALUES = yaml.safe_load((CHART / "values.yaml").read_text())
SCHEMA = json.loads((CHART / "values.schema.json").read_text())
PAGE = (CHART / "README.md").read_text()


def walk(values: Mapping[str, Any], path: str = "") -> Iterator[str]:
    """Yield the path of every value that is a leaf or is documented as a whole."""
    for name, value in values.items():
        own = f"{path}{name}"
        if isinstance(value, dict) and value and f"| `{own}` |" not in PAGE:
            yield from walk(value, f"{own}.")
        else:
            yield own


def find_schema(path: str) -> Mapping[str, Any]:
    schema: Mapping[str, Any] = SCHEMA
    for name in path.split("."):
        schema = schema["properties"][name]
    return schema


@pytest.mark.slow
def test_chart_crd_is_up_to_date_and_kept_on_uninstall() -> None:
    name = "pricenetworks.gossip-price.io.yaml"
    assert (CHART / "files" / name).read_text() == format_crd(), "remedy: make manifests"
    kept = yaml.safe_load(format_crd())["metadata"]["annotations"]
    assert kept == {
        "helm.sh/resource-policy": "keep",
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
        "kustomize.toolkit.fluxcd.io/prune": "disabled",
    }, "uninstalling would delete every network"


@pytest.mark.parametrize("name", ["rules-operator.yaml", "dashboard.json"])
def test_chart_alerts_and_dashboard_match_deploy_directory(name: str) -> None:
    shipped = (ROOT / "deploy" / name).read_text()
    assert (CHART / "files" / name).read_text() == shipped, "remedy: make manifests"


@pytest.mark.parametrize("part", PARTS)
def test_chart_rbac_rules_are_up_to_date(part: str) -> None:
    written = (CHART / "files" / f"rbac-{part}.yaml").read_text()
    assert written == format_rules(part), "remedy: make manifests"
    assert yaml.safe_load(written) == make_rules(PARTS[part])


def test_no_permission_is_a_wildcard_or_allows_escalation() -> None:
    for permission in (*NETWORKS, *OWN):
        words = {permission.group, *permission.resources, *permission.verbs}
        assert "*" not in words
        assert not words & {"rbac.authorization.k8s.io", "escalate", "bind", "impersonate"}
        assert not {"pods/exec", "nodes", "roles"} & set(permission.resources)
        assert permission.reason


def test_operator_cannot_delete_secrets_volumes_or_networks() -> None:
    verbs = {name: permission.verbs for permission in NETWORKS for name in permission.resources}
    for name in ("secrets", "persistentvolumeclaims", "pricenetworks"):
        assert "delete" not in verbs[name]
    assert "deletecollection" not in {verb for held in verbs.values() for verb in held}


def test_watched_resources_have_list_and_watch_permissions() -> None:
    allowed = {
        (permission.group, name): permission.verbs
        for permission in NETWORKS
        for name in permission.resources
    }
    for kind in (kube.NETWORK, *gather.OWN_KINDS):
        group = kind.api_version.rpartition("/")[0]
        assert {"list", "watch"} <= set(allowed[group, kind.plural]), kind


def test_readme_tables_are_up_to_date(tmp_path: Path) -> None:
    page = CHART / "README.md"
    copy = tmp_path / page.name
    copy.write_text(page.read_text())
    script = ROOT / "scripts" / "chart_page.py"
    subprocess.run([sys.executable, script, copy], check=True)
    assert copy.read_text() == page.read_text(), "remedy: make docs"


def test_every_value_is_in_readme_and_schema() -> None:
    for path in walk(VALUES):
        assert f"| `{path}` |" in PAGE, f"{path} has no `# -- …` in values.yaml"
        assert find_schema(path)
    assert SCHEMA["additionalProperties"] is False


def test_every_value_is_used_by_a_template() -> None:
    templates = "".join(path.read_text() for path in (CHART / "templates").rglob("*.*"))
    for path in walk(VALUES):
        name = path.split(".")[-1] if path.startswith(("image.", "nodeImage.")) else path
        assert name in templates, path


def test_deployment_variables_match_operator_settings() -> None:
    deployment = (CHART / "templates" / "deployment.yaml").read_text()
    variables = re.findall(r"name: (GPO_\w+)", deployment)
    assert variables
    assert set(variables) <= set(DESCRIPTIONS)
    # The chart sets every variable except the HTTP address, whose port is fixed.
    assert set(DESCRIPTIONS) - set(variables) == {"GPO_HTTPADDR"}


def test_chart_version_matches_package_version() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    assert chart["version"] == chart["appVersion"] == version


def test_documented_installs_and_upgrades_have_the_options_for_helm_4() -> None:
    options = "$(helm version --short | grep -q '^v3' || echo --server-side=false --wait=legacy)"
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), CHART / "README.md"]
    text = "\n".join(page.read_text() for page in pages).replace("\\\n", "")
    commands = re.findall(r"^ *helm (?:install|upgrade) .*", text, re.MULTILINE)
    assert commands
    assert [command for command in commands if not command.endswith(options)] == []
