"""Upgrading, uninstalling and reinstalling the operator."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
import yaml

from e2e.cluster import Cluster
from e2e.images import OPERATOR_NEXT
from e2e.network import Network
from e2e.release import CHART, Release
from e2e.rounds import check_no_round_lost, get_round

NEW_FIELD = "purpose"
CRD = "pricenetworks.gossip-price.io"


@pytest.mark.long
def test_operator_upgrade_and_reinstall_restart_no_network_pod(
    cluster: Cluster, release: Release, main_network: Network, tmp_path: Path
) -> None:
    first = get_round()
    pods = describe_pods(main_network)
    with pytest.raises(AssertionError, match="does not exist"):
        main_network.kubectl("explain", f"pn.spec.{NEW_FIELD}")

    release.upgrade(make_next_chart(tmp_path), OPERATOR_NEXT)
    main_network.wait_for_upgrade()
    assert "A test field." in main_network.kubectl("explain", f"pn.spec.{NEW_FIELD}")
    main_network.patch_spec(purpose="to be upgraded")
    assert main_network.get()["spec"][NEW_FIELD] == "to be upgraded"
    main_network.patch_spec(purpose=None)
    assert describe_pods(main_network) == pods

    release.uninstall()
    assert cluster.api.find("customresourcedefinitions", CRD) is not None
    assert describe_pods(main_network) == pods
    main_network.database.wait_for_price(after=get_round())  # Prices flow without the operator.

    release.install()
    main_network.wait_for_upgrade()
    assert describe_pods(main_network) == pods
    check_no_round_lost(main_network, "operator upgraded, uninstalled and reinstalled", first)


def describe_pods(network: Network) -> dict[str, tuple[str, int]]:
    """Return each pod's UID and total container restart count, by pod name."""
    return {
        pod["metadata"]["name"]: (
            pod["metadata"]["uid"],
            sum(status["restartCount"] for status in pod["status"]["containerStatuses"]),
        )
        for pod in network.list_pods()
    }


def make_next_chart(directory: Path) -> Path:
    """Return a copy of the chart with a higher version and an additional CRD field."""
    chart = directory / "gossip-price"
    shutil.copytree(CHART, chart)
    about = yaml.safe_load((chart / "Chart.yaml").read_text())
    (chart / "Chart.yaml").write_text(yaml.safe_dump(about | {"version": "99.0.0"}))
    file = chart / "files" / f"{CRD}.yaml"
    crd = yaml.safe_load(file.read_text())
    (version,) = crd["spec"]["versions"]
    spec = version["schema"]["openAPIV3Schema"]["properties"]["spec"]
    spec["properties"][NEW_FIELD] = {"type": "string", "description": "A test field."}
    file.write_text(yaml.safe_dump(crd))
    return chart
