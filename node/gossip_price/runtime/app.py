"""Runs a bootstrap node, and provides the startup and shutdown steps shared with `member`.

This module and `member` construct the real adapters and determine their start and stop order.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from typing import TYPE_CHECKING, Any, Final

from prometheus_client import CollectorRegistry
from prometheus_client.registry import Collector
from starlette.routing import BaseRoute

from gossip_price import __version__
from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.keyfiles import read_key
from gossip_price.adapters.libp2p import LibP2pConfig, LibP2pTransport
from gossip_price.adapters.libp2p.builtin.transport import BuiltinTransport
from gossip_price.adapters.network_file import NetworkWatch, read_network
from gossip_price.api import Health, HttpServer
from gossip_price.api.http.pacer import KEYLESS_SHARE, TOTAL_SHARE
from gossip_price.api.http.rate_limit import Limits
from gossip_price.config.settings import Settings, SettingsError, check_against
from gossip_price.network.admission import Access, get_admitted
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import compute_peer_id
from gossip_price.network.transports import TransportName
from gossip_price.parsing.problems import Problem
from gossip_price.readmodel.status import Self
from gossip_price.runtime.health import BootstrapHealth
from gossip_price.runtime.name_watch import NameWatch
from gossip_price.runtime.own_problems import find_file_problems
from gossip_price.runtime.restart_check import RestartCheck, check_bootstrap
from gossip_price.runtime.site import BootstrapSite, NodeContext
from gossip_price.system.loop_signals import catch_signals
from gossip_price.telemetry.metrics import (
    FaultCollector,
    TransportCollector,
    make_registry,
)

if TYPE_CHECKING:
    from gossip_price.runtime.manifest_watch import ManifestWatch

log = logging.getLogger(__name__)

#: Timeout for closing all components. With DRAIN_S, it must fit in the 3 s grace period of `up`.
CLOSE_TIMEOUT_S: Final = 1.8


async def run_bootstrap(settings: Settings, manifest: ManifestWatch | None = None) -> None:
    """Run a bootstrap node until a stop signal. It only helps peers discover each other.

    Raises SettingsError, DocumentError, KeyFileError or OSError if it cannot start. If a component
    fails later, its exception propagates.
    """
    stop = catch_signals()
    network, chain = read_epochs(settings)
    identity = read_key(settings.identity_key_file)
    transport = load_transport(settings.transport)(
        configure_transport(settings, network, chain, identity, {}),
        admit_message=lambda _author, _data: False,
        learned=lambda _book: None,
    )
    registry = make_registry()
    register(registry, TransportCollector(transport.get_counters, transport.get_peers))
    watch = NetworkWatch(
        settings.network_file,
        network,
        chain,
        clock=SystemClock(),
        take=lambda _chain: None,
        admit=transport.admit,
        announce=transport.announce,
    )
    restart = RestartCheck(settings, watch, manifest)
    names = NameWatch(settings.network_file, manifest)
    health = BootstrapHealth()
    context = NodeContext(
        Self(True, compute_peer_id(identity), None, __version__, settings.transport),
        get_chain=lambda: watch.chain,
        transport=transport,
        find_problems=health.find_ready_problems,
        find_own_problems=lambda: find_file_problems(watch, restart),
        get_names=names.get_names,
    )
    site = BootstrapSite(context)
    register(registry, FaultCollector(site.list_faults))
    http = make_http(settings, health, registry, site.routes)
    await transport.start(lambda _author, _data: None)
    watching = asyncio.create_task(watch.run(restart.poll, names.poll))
    try:
        await http.start()
        log_listening("bootstrap", transport, http, transport=settings.transport.value)
        await wait_for_shutdown(stop, watching, transport.wait_failed())
        log.info("leaving")
    finally:
        watching.cancel()
        await close_all(transport.aclose(), http.aclose())


def read_epochs(settings: Settings) -> tuple[NetworkFile, EpochChain]:
    """Read the network file, validate the settings against it, and return it with its epochs."""
    network = read_network(settings.network_file)
    chain = EpochChain(network.epochs)
    check_against(settings, chain, SystemClock().now().wall_ms // 1000)
    return network, chain


def make_http(
    settings: Settings,
    health: Health,
    registry: CollectorRegistry,
    routes: Sequence[BaseRoute],
    *,
    is_agreeing: Callable[[], bool] = lambda: False,
) -> HttpServer:
    """Create the HTTP server for the health probes, the metrics and the given routes."""
    streams_max = 0 if settings.bootstrap else settings.max_streams
    is_keyless = not settings.bootstrap and settings.get_signer() is None
    return HttpServer(
        str(settings.http_addr),
        health,
        registry,
        routes,
        cors_origins=settings.cors_origins,
        is_agreeing=is_agreeing,
        limits=Limits(settings.rate_limit, streams_max, settings.trusted_proxies),
        share=KEYLESS_SHARE if is_keyless else TOTAL_SHARE,
    )


def register(registry: CollectorRegistry, *collectors: Collector) -> None:
    """Register the collectors with the Prometheus registry."""
    for collector in collectors:
        registry.register(collector)


def load_transport(name: TransportName) -> type[LibP2pTransport]:
    """Return the class of a transport. py-libp2p is imported only if it is selected.

    Raises ModuleNotFoundError if a package is missing, and SettingsError if one cannot be loaded.
    """
    if name is TransportName.BUILTIN:
        return BuiltinTransport
    try:
        from gossip_price.adapters.libp2p.library import transport  # noqa: PLC0415  # see above
    except ModuleNotFoundError:
        raise  # the command line prints how to install it
    except ImportError as error:
        message = (
            f"py-libp2p cannot be loaded ({error}); install the missing system library, usually"
            " GMP (libgmp10 on Debian), or unset the variable to use the built-in transport"
        )
        raise SettingsError([Problem("GP_TRANSPORT", None, message, is_sentence=True)]) from None
    return transport.PyLibp2pTransport


def configure_transport(
    settings: Settings,
    network: NetworkFile,
    chain: EpochChain,
    identity: bytes,
    known_peers: dict[str, tuple[str, ...]],
) -> LibP2pConfig:
    """Build the libp2p configuration: identity, addresses, bootstrap peers and allowed peers."""
    own = compute_peer_id(identity)
    listed = dict.fromkeys((*settings.bootstrap_addr, *network.peers.bootstrap))
    bootstrap = tuple(address for address in listed if not address.endswith(f"/{own}"))
    check_bootstrap(bootstrap)
    return LibP2pConfig(
        identity_secret=identity,
        listen=settings.get_listen_addresses(),
        announce=settings.announce_addr,
        bootstrap=bootstrap,
        network_id=chain.network_id,
        open_access=settings.access is Access.OPEN,
        allowed=get_admitted(chain, network.peers, SystemClock().now().wall_ms // 1000),
        is_bootstrap=settings.bootstrap,
        known_peers=known_peers,
    )


def log_listening(
    role: str, transport: LibP2pTransport, http: HttpServer, /, **fields: object
) -> None:
    """Log the process's role and its libp2p and HTTP addresses."""
    about = {"role": role, "addresses": transport.get_addresses(), "http": http.address}
    log.info("listening", extra=about | fields)


async def wait_for_shutdown(stop: asyncio.Event, *parts: Awaitable[object]) -> None:
    """Wait until `stop` is set or a component finishes. Re-raise a failed component's exception."""
    stopped = asyncio.ensure_future(stop.wait())
    watched = [asyncio.ensure_future(part) for part in parts]
    done, _ = await asyncio.wait((stopped, *watched), return_when=asyncio.FIRST_COMPLETED)
    stopped.cancel()
    for part in done - {stopped}:
        part.result()


async def close_all(*closers: Coroutine[Any, Any, None]) -> None:
    """Close components concurrently.

    Failures are logged, and slow ones are cancelled on timeout.
    """
    pending = [asyncio.create_task(closer) for closer in closers]
    done, late = await asyncio.wait(pending, timeout=CLOSE_TIMEOUT_S)
    for part in late:
        part.cancel()
    for part in done:
        if part.exception() is not None:
            log.warning("not_closed_cleanly", extra={"reason": str(part.exception())})
