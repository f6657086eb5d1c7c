"""Runs the commands of docs/guides/production.md against a test cluster."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from support.manual import read_block

PAGE: Final = "guides/production.md"
#: The network's name in a command, as opposed to the same word in a file name or URL.
_NAME: Final = re.compile(r"(pn[/ ]|deploy/|backup )prices\b")


class Guide:
    """A reader's shell in `directory`, whose own kubeconfig selects `namespace`."""

    def __init__(
        self, directory: Path, kubeconfig: Path, namespace: str, name: str = "prices"
    ) -> None:
        self._directory = directory
        self._name = name
        self._environ = os.environ | {
            "KUBECONFIG": str(shutil.copy(kubeconfig, directory / f"kubeconfig-{namespace}")),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        }
        self._run_shell(f"kubectl config set-context --current --namespace {namespace}")

    def run(
        self, heading: str, number: int = 0, edits: Mapping[str, str] | None = None, shows: str = ""
    ) -> str:
        """Run a block and return its output. Both that and the page's must match `shows`."""
        commands = read_block(PAGE, heading, number, edits)
        output = self._run_shell(_NAME.sub(rf"\g<1>{self._name}", commands))
        if shows:
            for text in (output, read_block(PAGE, heading, number, language="text")):
                assert re.search(shows, text, re.DOTALL), f"{heading}: no {shows!r} in {text}"
        return output

    def _run_shell(self, commands: str) -> str:
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", commands],
            cwd=self._directory,
            env=self._environ,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=900,
            check=False,
        )
        print(f"{commands}\n{done.stdout}")
        assert done.returncode == 0, done.stdout
        return done.stdout
