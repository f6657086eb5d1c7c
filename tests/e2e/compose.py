"""Runs `docker compose` on a project, and inspects its containers."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

from e2e.programs import REMEDIES, attempt, run


def require_compose() -> None:
    assert attempt("docker", "version").returncode == 0, f"no Docker: {REMEDIES['docker']}"
    remedy = "install Compose 2.26 or later (https://docs.docker.com/compose/install/linux)"
    assert attempt("docker", "compose", "version").returncode == 0, remedy


class ComposeProject:
    """The project of some Compose files. `variables` must name it in COMPOSE_PROJECT_NAME."""

    def __init__(self, files: list[Path], variables: dict[str, str]) -> None:
        self.name = variables["COMPOSE_PROJECT_NAME"]
        self.variables = variables
        self._command = ("docker", "compose", *(f"--file={file}" for file in files))

    def run(self, *arguments: str) -> str:
        """Run a Compose command that must succeed, and return its output."""
        return run(*self._command, *arguments, environ=self.variables)

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return attempt(*self._command, *arguments, environ=self.variables)

    def get_container(self, service: str) -> str:
        return f"{self.name}-{service}-1"

    def inspect(self, service: str) -> dict[str, Any]:
        (container,) = json.loads(run("docker", "inspect", self.get_container(service)))
        return container

    def remove(self) -> None:
        """Delete the project's containers, volumes and network."""
        self.run("--profile=*", "down", "--volumes", "--remove-orphans", "--timeout=1")
