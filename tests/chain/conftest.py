"""An anvil chain on loopback. `make test-chain` installs anvil and the contracts."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from chain.client import Anvil
from chain.programs import start_anvil


@pytest.fixture(scope="session")
def anvil() -> Iterator[Anvil]:
    with start_anvil() as chain:
        output = subprocess.check_output(["node", "compile.js"], cwd=Path(__file__).parent)
        chain.compiled |= json.loads(output)
        yield chain
