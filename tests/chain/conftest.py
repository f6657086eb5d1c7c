"""An anvil chain on loopback. `make test-chain` installs anvil and the contracts."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from chain.client import Anvil
from chain.programs import start_anvil
from chain.pull_feed import Deployment
from integration.conftest import postgres_server

__all__ = ["postgres_server"]


@pytest.fixture(scope="session")
def anvil() -> Iterator[Anvil]:
    with start_anvil() as chain:
        output = subprocess.check_output(["node", "compile.js"], cwd=Path(__file__).parent)
        chain.compiled |= json.loads(output)
        yield chain


@pytest.fixture(scope="module")
def shared(anvil) -> Deployment:
    return Deployment(anvil)


@pytest.fixture
def pull(anvil, shared) -> Iterator[Deployment]:
    snapshot = anvil.request("evm_snapshot")
    yield shared
    anvil.request("evm_revert", snapshot)  # also restores the time
