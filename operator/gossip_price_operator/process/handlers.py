"""Run kopf with handlers that queue a network for reconciliation when one of its objects changes.

kopf is used only to watch, reconnect and resume after 410 Gone. It writes nothing: no finalizers,
progress annotations or events.
"""

from __future__ import annotations

import asyncio
import logging
import math
import threading
from collections.abc import Mapping
from typing import Any, Final, Protocol

import kopf
from kopf._core.reactor.inventory import ResourceMemories, ResourceMemory

from gossip_price_operator.cluster.gather import OWN_KINDS
from gossip_price_operator.cluster.kube import Kind
from gossip_price_operator.model.names import (
    FIELD_MANAGER,
    GROUP,
    INSTANCE,
    MANAGED_BY,
    PLURAL,
    VERSION,
)
from gossip_price_operator.process.login import log_in
from gossip_price_operator.process.settings import Settings
from gossip_price_operator.process.watch_health import WatchHealth
from gossip_price_operator.process.watch_session import STREAM_S

log = logging.getLogger(__name__)

#: Pause before kopf lists a kind again, in addition to the backoff after a failure.
RELIST_DELAY_S: Final = 1.0
#: How long kopf keeps an object's worker and last state after an event. A short timeout saves
#: memory when thousands of objects are listed at startup.
_IDLE_TIMEOUT_S: Final = 0.05
#: Page size of list requests, which bounds the memory needed to parse one response.
_CHUNK: Final = 50


class Mark(Protocol):
    """Queues a network. `is_change` is true if a change event was received."""

    def __call__(self, namespace: str, name: str, *, is_change: bool) -> None: ...  # noqa: D102  # see the class


class NoMemories(ResourceMemories):
    """Disables kopf's per-object memory, which only daemons, indices and retries need.

    It would cost 1 kB per object, or 30 MB for 1,000 networks. `kopf.operator` accepts this object
    as an argument, although kopf does not export the base class.
    """

    async def recall(self, *given: Any, **options: Any) -> ResourceMemory:
        """Return a temporary memory that is not stored for the object."""
        return await super().recall(*given, **{**options, "ephemeral": True})


def start_watches(settings: Settings, mark: Mark, health: WatchHealth) -> None:
    """Start kopf in a thread that calls `mark`, reports to `health` and ends with the process.

    When kopf fails, it cancels every task in its event loop and can hang while shutting down. It
    has no work to finish, so nothing waits for it.
    """

    def run() -> None:
        try:
            asyncio.run(
                kopf.operator(
                    registry=_make_registry(mark, health),
                    settings=_make_settings(),
                    memories=NoMemories(),
                    standalone=True,
                    # Otherwise kopf looks up the user name, which a numeric UID may lack.
                    identity=settings.identity,  # type: ignore[arg-type] # its type is not exported
                    clusterwide=not settings.namespaces,
                    namespaces=settings.namespaces,
                )
            )
        except (Exception, asyncio.CancelledError) as error:
            log.exception("the API watches stopped; the operator needs a restart")
            health.record_exit(str(error) or type(error).__name__)
        else:
            health.record_exit("kopf exited")

    threading.Thread(target=run, name="kopf", daemon=True).start()


def _make_registry(mark: Mark, health: WatchHealth) -> kopf.OperatorRegistry:
    """Return a kopf registry whose handlers call `mark` for the network that owns an object."""
    registry = kopf.OperatorRegistry()

    @kopf.on.login(registry=registry)
    async def login(**given: Any) -> Any:
        return log_in(health, **given)

    generations: dict[str, Any] = {}

    @kopf.on.event(GROUP, VERSION, PLURAL, registry=registry)
    async def on_network_event(
        type: str | None,  # noqa: A002 - kopf's name for it
        uid: str | None,
        meta: Mapping[str, Any],
        **given: Any,
    ) -> None:
        known = generations.get(uid or "")
        newest = meta.get("generation")
        generations[uid or ""] = newest
        if type == "DELETED":
            generations.pop(uid or "", None)
        # Ignore status-only updates, which come from the operator's own writes.
        if type != "MODIFIED" or known != newest:
            # A restarted watch reports missed changes only as list items, which have no type.
            is_change = type is not None or known not in (None, newest)
            mark(given["namespace"] or "", given["name"] or "", is_change=is_change)

    for kind in OWN_KINDS:
        _watch_children(registry, kind, mark)
    return registry


def _watch_children(registry: kopf.OperatorRegistry, kind: Kind, mark: Mark) -> None:
    @kopf.on.event(kind.api_version, kind.plural, registry=registry, id=f"note-{kind.plural}")
    async def on_child_event(
        type: str | None,  # noqa: A002 - kopf's name for it
        namespace: str | None,
        labels: Mapping[str, str],
        **_: Any,
    ) -> None:
        if INSTANCE in labels:
            mark(namespace or "", labels[INSTANCE], is_change=type is not None)


def _make_settings() -> kopf.OperatorSettings:
    """Configure kopf to only watch, and to filter child objects by the managed-by label."""
    settings = kopf.OperatorSettings()
    settings.posting.enabled = False
    settings.posting.loggers = False
    settings.peering.standalone = True
    settings.persistence.finalizer = f"{GROUP}/unused"
    settings.persistence.progress_storage = kopf.AnnotationsProgressStorage(prefix=f"kopf.{GROUP}")
    settings.persistence.diffbase_storage = kopf.AnnotationsDiffBaseStorage(prefix=f"kopf.{GROUP}")
    # WatchSession sets the timeouts and the delays between retries.
    settings.networking.error_backoffs = ()
    settings.watching.inactivity_timeout = math.inf
    settings.watching.server_timeout = STREAM_S
    settings.watching.reconnect_backoff = RELIST_DELAY_S
    settings.watching.chunk_size = _CHUNK
    settings.queueing.worker_limit = 64
    settings.queueing.idle_timeout = _IDLE_TIMEOUT_S
    # The kinds and namespaces are fixed, so kopf need not watch CRDs and namespaces.
    settings.scanning.disabled = True
    selector = f"{MANAGED_BY}={FIELD_MANAGER}"
    for kind in OWN_KINDS:
        group, _, version = kind.api_version.rpartition("/")
        key = (group, version, kind.plural) if group else (version, kind.plural)
        settings.watching.label_selectors[key] = selector
    return settings
