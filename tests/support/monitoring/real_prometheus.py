"""Runs a real Prometheus with the shipped alert rules against a running network."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx
import yaml

ROOT = Path(__file__).parents[3]
JOB = "network"
#: Scrape interval, short enough to compute a rate over the shortest window.
SCRAPE_S = 2
#: The rule files for installations without the Prometheus Operator.
SHIPPED_RULES = tuple(sorted((ROOT / "deploy").glob("rules-*.yaml")))

Labels = Mapping[str, str]


class Prometheus:
    """A client for the Prometheus HTTP API."""

    def __init__(self, client: httpx.Client) -> None:
        self._client = client

    def query(self, expr: str) -> list[Any]:
        """Run an instant query and return its series. Raises ValueError if it is rejected."""
        return list(self._get("query", query=expr)["result"])

    def query_range(self, expr: str, times: range) -> list[Any]:
        """Run a range query at these Unix times and return its series."""
        steps = {"start": str(times[0]), "end": str(times[-1]), "step": str(times.step)}
        return list(self._get("query_range", query=expr, **steps)["result"])

    def list_rules(self) -> list[dict[str, Any]]:
        """Return every rule with its health and active alerts."""
        return [rule for group in self._get("rules")["groups"] for rule in group["rules"]]

    def list_targets(self) -> list[dict[str, Any]]:
        """Return every target that is scraped, with its health."""
        return list(self._get("targets")["activeTargets"])

    def is_up(self) -> bool:
        """Return whether the server is ready."""
        try:
            return self._client.get("/-/ready").status_code == 200
        except httpx.TransportError:
            return False

    def _get(self, path: str, **params: str) -> Any:
        response = self._client.get(f"/api/v1/{path}", params=params).json()
        if response["status"] != "success":
            raise ValueError(response["error"])
        return response["data"]


@contextmanager
def run_prometheus(
    targets: Mapping[str, Labels],
    port: int,
    rules: Sequence[Path] = SHIPPED_RULES,
    history: str = "",
) -> Iterator[Prometheus]:
    """Run Prometheus on `port`. `targets` maps each host:port to scrape to its extra labels.

    `history` has the samples to start with, as OpenMetrics lines with timestamps.
    """
    program = find_program("prometheus")
    with tempfile.TemporaryDirectory() as directory:
        if history:
            samples = Path(directory) / "history.txt"
            samples.write_text(history + "# EOF\n")
            run_promtool("tsdb", "create-blocks-from", "openmetrics", samples, f"{directory}/data")
        config = {
            "global": {"scrape_interval": f"{SCRAPE_S}s", "evaluation_interval": f"{SCRAPE_S}s"},
            "rule_files": [str(file) for file in rules],
            "scrape_configs": [
                {
                    "job_name": JOB,
                    "static_configs": [
                        {"targets": [target], "labels": dict(labels)}
                        for target, labels in targets.items()
                    ],
                }
            ],
        }
        file = Path(directory) / "prometheus.yml"
        file.write_text(yaml.safe_dump(config))
        process = subprocess.Popen(
            [
                program,
                f"--config.file={file}",
                f"--storage.tsdb.path={directory}/data",
                f"--web.listen-address=127.0.0.1:{port}",
                "--log.level=error",
            ]
        )
        url = f"http://127.0.0.1:{port}"
        try:
            with httpx.Client(base_url=url, trust_env=False, timeout=30) as client:
                server = Prometheus(client)
                deadline = time.monotonic() + 60
                while not server.is_up():
                    assert process.poll() is None, "Prometheus exited during startup"
                    assert time.monotonic() < deadline, "Prometheus was not ready within 60 s"
                    time.sleep(0.2)
                yield server
        finally:
            process.terminate()
            process.wait(30)


def run_promtool(*arguments: str | Path) -> None:
    """Run promtool, and fail the test with its output unless it succeeds."""
    command = [find_program("promtool"), *arguments]
    environ = {"GOGC": "400", **os.environ}  # fewer garbage collections save a sixth of the CPU
    done = subprocess.run(
        command, env=environ, capture_output=True, text=True, check=False, timeout=600
    )
    assert done.returncode == 0, done.stdout + done.stderr


def find_program(*names: str) -> str:
    """Return the path of a program that has one of these names."""
    path = os.pathsep.join((str(ROOT / ".venv" / "prometheus"), os.environ.get("PATH", "")))
    program = next(filter(None, (shutil.which(name, path=path) for name in names)), None)
    assert program, f"{names[0]} is not installed; run scripts/check-test-tools"
    return program
