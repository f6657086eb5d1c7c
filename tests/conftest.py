"""Random seeds, the recursion limit, test order and savings of CPU time for every suite."""

from __future__ import annotations

import gc
import os
import random
import sys
from functools import cache
from typing import Final

import certifi
import pytest

from support.project.property_settings import PROFILE, load_profile

load_profile()
# With thousands of tests and modules in memory, the default threshold costs a seventh of the CPU.
gc.set_threshold(50_000)

_WORKER: Final = os.environ.get("PYTEST_XDIST_WORKER")
_WAITING: Final = frozenset(
    {"test_live_network", "test_live_epochs", "test_real_network", "test_contract_walk"}
)


@pytest.fixture(autouse=True)
def _seed_random():
    """Make the jitter and peer selection of in-process code repeatable."""
    random.seed(0 if PROFILE == "seeded" else None)


@pytest.fixture(autouse=True)
def _restore_recursion_limit():
    """py-evm and eth-account raise it so high that deeply nested JSON would crash the process."""
    sys.setrecursionlimit(1_000)


@pytest.fixture(autouse=True, scope="session")
def _shorten_public_authorities(tmp_path_factory):
    """Keep one public CA. No test needs them, and loading all costs each HTTP client 50 ms."""
    first, end, _ = certifi.contents().partition("-----END CERTIFICATE-----\n")
    path = tmp_path_factory.mktemp("certifi") / "cacert.pem"
    path.write_text(first + end)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(certifi, "where", lambda: str(path))
        yield


@pytest.fixture(autouse=True, scope="session")
def _compress_dashboard_once():
    """Every node that a test builds in this process would spend 60 ms on the same files."""
    with pytest.MonkeyPatch.context() as patch:
        if dashboard := sys.modules.get("gossip_price.api.dashboard"):  # if any test imports it
            patch.setattr(dashboard, "_make_asset", cache(dashboard._make_asset))
        yield


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """What collection creates lives until the end, so no garbage collection needs to scan it."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector):
    """Let each worker import in another order, so that a fresh clone compiles most files once."""
    report = yield
    if _WORKER and isinstance(collector, pytest.Dir):
        random.Random(_WORKER).shuffle(report.result)  # noqa: S311 - not a secret
    return report


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items: list[pytest.Item]):
    """Start the tests that wait for whole networks first, so that the others overlap them."""
    if _WORKER:
        items.sort(key=lambda item: item.path)  # all workers must list the same order
    yield
    items.sort(key=lambda item: item.path.stem not in _WAITING)
