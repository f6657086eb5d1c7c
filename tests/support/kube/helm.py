"""Runs helm for the chart tests."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any, Final

import yaml

CHART: Final = Path(__file__).parents[3] / "charts" / "gossip-price"
KIND: Final = "gossip-price.io/v1alpha1/PriceNetwork"
MONITORING: Final = "monitoring.coreos.com/v1"
GOLDEN: Final = Path(__file__).parents[2] / "golden" / "chart"
#: Names of the installation scenarios that have a values file.
CASES: Final = sorted(path.name.partition(".")[0] for path in GOLDEN.glob("*.values.yaml"))
REMEDY: Final = "these tests need helm 3.17 or later on PATH: https://helm.sh/docs/intro/install/"


def read_major() -> int:
    """Return the major version of the Helm on PATH."""
    return int(helm("version", "--short").removeprefix("v").partition(".")[0])


def find_helm(major: int) -> Path:
    """Return a Helm of this major version: the one on PATH, or else conda-forge's, in build/."""
    if read_major() == major:
        return Path(str(shutil.which("helm")))
    prefix = CHART.parents[1] / "build" / f"helm-{major}"
    if not (prefix / "bin/helm").exists():
        assert shutil.which("micromamba"), f"install micromamba, which provides Helm {major}"
        options = ("--yes", "--quiet", "--prefix", str(prefix), "--channel", "conda-forge")
        command = ["micromamba", "create", *options, f"kubernetes-helm={major}"]
        subprocess.run(command, check=True, timeout=600)
    return prefix / "bin/helm"


def run_helm(*arguments: str, kubeconfig: Path | None = None) -> subprocess.CompletedProcess[str]:
    """Run helm and return its output and exit code without checking them."""
    program = shutil.which("helm")
    assert program, REMEDY
    # Isolate helm from the user's repositories and clusters.
    own = {"PATH": os.environ["PATH"], "HOME": "/nonexistent", "KUBECONFIG": str(kubeconfig or "")}
    if kubeconfig:
        # The cache is keyed by port, so in HOME it would describe the cluster of an earlier run.
        own["KUBECACHEDIR"] = str(kubeconfig.parent / "helm-cache")
    return subprocess.run(
        [program, *arguments], check=False, capture_output=True, text=True, env=own, timeout=120
    )


def helm(*arguments: str, kubeconfig: Path | None = None) -> str:
    """Run helm and return its stdout. Fails the test with its stderr on an error."""
    done = run_helm(*arguments, kubeconfig=kubeconfig)
    assert done.returncode == 0, f"helm {' '.join(arguments)}: {done.stderr}"
    return done.stdout


def render(*arguments: str, release: str = "prices", namespace: str = "oracle") -> str:
    """Render the chart as if the PriceNetwork CRD were installed."""
    where = ("--namespace", namespace, "--kube-version", "1.34.0", "--api-versions", KIND)
    return helm("template", release, str(CHART), *where, *arguments)


def render_case(case: str, *arguments: str, namespace: str = "oracle") -> str:
    """Render a scenario without the CRD, which is long and is tested separately."""
    values = ("--values", str(GOLDEN / f"{case}.values.yaml"), "--set", "crds.install=false")
    return render(*values, *arguments, namespace=namespace)


def render_golden(case: str) -> str:
    """Render a scenario for its golden file. `everything` also gets the Prometheus CRDs."""
    kinds = ("PodMonitor", "PrometheusRule") if case == "everything" else ()
    known = [word for kind in kinds for word in ("--api-versions", f"{MONITORING}/{kind}")]
    # Helm 4 keeps the blank lines at the end of a document, and Helm 3 does not.
    return re.sub(r"\n+(?=---\n|\Z)", "\n", render_case(case, *known))


def read(text: str) -> list[dict[str, Any]]:
    return [manifest for manifest in yaml.load_all(text, yaml.CSafeLoader) if manifest]
