"""Fixtures that share one network between attacks, and a summary table of the results."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from faults.conftest import postgres, template, work_dir  # noqa: F401  # shared fixtures
from faults.conftest import pytest_terminal_summary as report_faults
from faults.transports import transport  # noqa: F401  # a shared fixture
from gossip_price.network.transports import TransportChoice
from hostile.hostile_network import IMPACTS, HostileNetwork, format_impacts


class _Networks:
    """Provides the current network, and replaces it after an attack has damaged it."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._current: HostileNetwork | None = None

    def get(self, choice: TransportChoice) -> HostileNetwork:
        current = self._current
        if current is None or current.is_damaged or current.transport is not choice:
            self._stack.close()
            # Keep the name short, because Unix socket paths have a length limit.
            directory = self._stack.enter_context(tempfile.TemporaryDirectory(prefix="gp-h-"))
            current = self._stack.enter_context(HostileNetwork(Path(directory), choice))
            self._current = current
        try:
            current.wait_until_healthy()
        except AssertionError as error:
            error.add_note("last output of the network:\n" + "\n".join(current.text[-40:]))
            raise
        return current


@pytest.fixture(scope="session")
def networks() -> Iterator[_Networks]:
    with ExitStack() as stack:
        yield _Networks(stack)


@pytest.fixture
def network(networks: _Networks, transport: TransportChoice) -> HostileNetwork:  # noqa: F811  # the fixture
    """A healthy four-node network."""
    return networks.get(transport)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    report_faults(terminalreporter)
    if IMPACTS:
        terminalreporter.section("attacks")
        terminalreporter.write_line(format_impacts(IMPACTS))
