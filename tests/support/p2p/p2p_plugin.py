"""Runs every test in a `test_libp2p_*.py` file on both transports.

`@pytest.mark.transports(name, …)` replaces the list for a test or a file. The names are `builtin`,
`py-libp2p` and `mixed`. A test that omits one of the first two gives `reason=`.
"""

from __future__ import annotations

from typing import Final

import pytest

from support.p2p import p2p_network

BOTH: Final = ("builtin", "py-libp2p")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "transports(names, reason): the transports of a libp2p test")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if not metafunc.definition.path.name.startswith("test_libp2p_"):
        return
    marker = metafunc.definition.get_closest_marker("transports")
    names = BOTH if marker is None else marker.args
    if marker is not None and not set(BOTH) <= set(names):
        assert marker.kwargs.get("reason"), f"{metafunc.definition.name} needs a reason"
    metafunc.parametrize("transport", names, indirect=True)


@pytest.fixture(autouse=True)
def transport(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """The name of the transport that `run_node` uses in this test."""
    name: str = getattr(request, "param", "builtin")
    monkeypatch.setattr(p2p_network, "TRANSPORTS", p2p_network.select_transports(name))
    return name
