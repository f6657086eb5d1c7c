"""The Prometheus registry and build information common to nodes and bootstrap nodes."""

from __future__ import annotations

import platform
from typing import Final

from prometheus_client import (
    CollectorRegistry,
    GCCollector,
    Info,
    ProcessCollector,
    disable_created_metrics,
)

from gossip_price import __version__
from gossip_price.telemetry.families import Family

_BUILD = Family(
    "info", "gossip_price_build_info", "Versions of gossip-price and Python.", ("python", "version")
)
PROCESS_FAMILIES: Final = (_BUILD,)


def make_registry() -> CollectorRegistry:
    """Create a registry with the version, memory, CPU, open file and garbage collection metrics."""
    # The `_created` series of each counter would only repeat process_start_time_seconds.
    disable_created_metrics()  # type: ignore[no-untyped-call]  # prometheus_client is untyped here
    registry = CollectorRegistry()
    ProcessCollector(registry=registry)
    GCCollector(registry=registry)
    build = Info(_BUILD.name.removesuffix("_info"), _BUILD.description, registry=registry)
    build.info({"version": __version__, "python": platform.python_version()})
    return registry
