"""Constructs and runs a member or listener node.

This is separate from `app` so that a bootstrap node does not import the database, journal or price
source adapters.
"""

from __future__ import annotations

import asyncio
import logging
import os
import random
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from gossip_price import __version__
from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.evidence.file import EvidenceFile
from gossip_price.adapters.evidence.recorder import EvidenceRecorder
from gossip_price.adapters.journal.format1_backlog import store_format1_backlog
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.keyfiles import read_key
from gossip_price.adapters.libp2p import LibP2pTransport
from gossip_price.adapters.network_file import NetworkWatch
from gossip_price.adapters.postgres.maintenance import Maintenance, Policy
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.adapters.signer import LocalSigner
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import Settings, SettingsError, find_unused_proxies
from gossip_price.core.events import Diagnostic, DiagnosticKind, NetworkChanged
from gossip_price.core.machine import Machine
from gossip_price.core.wire import is_well_formed
from gossip_price.engine import Engine, Stepper, watch_store
from gossip_price.legacy.documents import find_price_bounds, list_format1
from gossip_price.legacy.journal import resume
from gossip_price.network.admission import find_roles
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import compute_peer_id, format_address
from gossip_price.network.protocols import advertise_protocol
from gossip_price.parsing.problems import Problem
from gossip_price.parsing.pyth_feeds import parse_pyth_feeds
from gossip_price.ports import JournalError, Observer, RemoteSigner, StoreUnavailableError
from gossip_price.readmodel.status import Self
from gossip_price.runtime.app import (
    close_all,
    configure_transport,
    load_transport,
    log_listening,
    make_http,
    read_epochs,
    register,
    wait_for_shutdown,
)
from gossip_price.runtime.evidence_site import EvidenceSite
from gossip_price.runtime.health import NodeHealth
from gossip_price.runtime.journal_wait import wait_for_journal
from gossip_price.runtime.listener import NoSources, Reception
from gossip_price.runtime.node_site import NodeSite
from gossip_price.runtime.own_problems import (
    OwnProblem,
    StorageProblems,
    find_epoch_problems,
    find_file_problems,
)
from gossip_price.runtime.restart_check import RestartCheck
from gossip_price.runtime.signing_key import open_signing_key
from gossip_price.runtime.site import NodeContext, read_wall_ms
from gossip_price.runtime.source_switch import SourceSwitch
from gossip_price.spec.sizing import compute_journal_limit
from gossip_price.system.loop_signals import catch_signals
from gossip_price.telemetry.diagnostic_log import DiagnosticLogger
from gossip_price.telemetry.metrics import (
    BacklogCollector,
    EpochCollector,
    EvidenceCollector,
    HealthCollector,
    JournalCollector,
    JumpCollector,
    MembersCollector,
    NodeMetrics,
    PriceAgeCollector,
    SourceCollector,
    StorageCollector,
    TransportCollector,
    make_registry,
)

if TYPE_CHECKING:
    from gossip_price.runtime.manifest_watch import ManifestWatch

log = logging.getLogger(__name__)

#: Time allowed for draining the engine at shutdown, out of the 3 s grace period of `up`.
DRAIN_S: Final = 1.0
#: Timeout for the startup request to the price sources. It doubles if no source has responded.
SOURCE_CHECK_TIMEOUT_S: Final = 5


async def run_member(settings: Settings, manifest: ManifestWatch | None = None) -> None:
    """Run a member or listener node until SIGTERM, SIGINT or a hangup.

    The node is a member in each epoch whose roster lists its keys, and a listener otherwise. Raises
    SettingsError, DocumentError, KeyFileError, SignerError, JournalError or OSError if it cannot
    start. If a component fails later, its exception propagates.
    """
    stop = catch_signals()
    network, chain = read_epochs(settings)
    if manifest:
        manifest.start(chain, _read_wall_s())
    identity = read_key(settings.identity_key_file)
    async with open_signing_key(settings, stop) as key:
        await wait_for_journal(settings.journal_file, stop)
        if key is not None and not stop.is_set():
            signer = LocalSigner(key) if isinstance(key, bytes) else key
            await _run(
                settings,
                network,
                chain,
                identity=identity,
                signer=signer,
                stop=stop,
                manifest=manifest,
            )


async def _run(  # noqa: PLR0915  # the one place that wires a node's components
    settings: Settings,
    network: NetworkFile,
    chain: EpochChain,
    *,
    identity: bytes,
    signer: LocalSigner | RemoteSigner,
    stop: asyncio.Event,
    manifest: ManifestWatch | None,
) -> None:
    peer_id = compute_peer_id(identity)
    is_keyless = settings.get_signer() is None
    address = None if is_keyless else signer.address
    now = (clock := SystemClock()).now()
    role = find_roles(chain, address, peer_id, now.wall_ms // 1000)[0]
    journal = _open_journal(settings, chain, signer.address, now.wall_ms)
    format1 = list_format1(network)
    restored = resume(journal.load(), format1)
    machine = Machine(
        chain=chain,
        me=signer.address,
        boot_ms=now.wall_ms,
        version=advertise_protocol(__version__),
        restored=restored,
        now=now,
    )
    has_database = bool(settings.database_url or settings.database_url_file)
    if has_database:
        machine.use_database(settings.force_handover)

    def make_source(given: Settings, epochs: EpochChain) -> HttpPriceSource:
        return _make_source(given, network, epochs, lambda: Timing.of(watch.get_current()))

    # Without a signing key, the node has no sources and may have only read access to the database.
    source = None if is_keyless else SourceSwitch(make_source(settings, chain), _read_wall_s)
    is_simulated = any(one.simulated for one in settings.sources)
    database_url = _make_database_url(settings)
    store = _make_store(database_url, chain, is_writer=not is_keyless)
    maintenance = Maintenance(database_url, Policy(settings.compact_after_s, settings.retention_s))
    transport = load_transport(settings.transport)(
        configure_transport(settings, network, chain, identity, journal.load_peers()),
        admit_message=lambda author, data: _admit(engine, author, data),
        learned=_make_peer_saver(journal),
    )
    registry = make_registry()
    live = chain.list_live(now.wall_ms // 1000)
    metrics = NodeMetrics(registry, live, me=signer.address, is_simulated=is_simulated)
    notes = DiagnosticLogger(
        signer.address,
        find_epoch=lambda epoch: watch.chain.find(epoch),  # noqa: PLW0108  # `watch` comes later
    )

    def take(changed: EpochChain) -> None:
        find_roles(changed, address, peer_id, clock.now().wall_ms // 1000)
        _apply_epochs(changed, store, metrics, engine)

    def poll_manifest() -> None:
        if manifest:
            manifest.poll(watch.chain, _read_wall_s(), source, make_source)
        if source:
            source.poll()

    def find_own_problems() -> Iterator[OwnProblem]:
        yield from find_file_problems(watch, restart)
        if manifest and source:
            yield from manifest.find_problems(watch.chain, _read_wall_s())
        yield from find_epoch_problems(watch)
        yield from storage_problems.find()

    watch = NetworkWatch(
        settings.network_file,
        network,
        chain,
        clock=clock,
        take=take,
        admit=transport.admit,
        announce=transport.announce,
    )
    restart = RestartCheck(settings, watch, manifest, None if is_keyless else _try_source)
    is_writer = has_database and not is_keyless
    storage_problems = StorageProblems(journal, machine, clock.now, is_writer=is_writer)
    journal_file = _require(settings.journal_file, "GP_JOURNAL_FILE")
    recorder = EvidenceRecorder(
        EvidenceFile(journal_file, 0 if is_keyless else settings.evidence_max_bytes),
        signer.address,
        get_chain=lambda: watch.chain,
        find_proven=machine.find_proven,
        clock=clock,
    )
    evidence = EvidenceSite(recorder, lambda: source.outcomes if source else ())
    site = NodeSite(
        NodeContext(
            Self(
                False,
                peer_id,
                None if address is None else format_address(address),
                __version__,
                settings.transport,
            ),
            get_chain=lambda: watch.chain,
            transport=transport,
            # `health` is assigned later
            find_problems=lambda: health.find_ready_problems(),  # noqa: PLW0108
            find_own_problems=find_own_problems,
            get_database_location=store.get_location,
        ),
        machine=machine,
        journal=journal,
        restored=restored,
        database_url=database_url,
        has_database=has_database,
        get_sources=(lambda: source.used) if source else None,
        is_simulated=is_simulated or None,
        first_epoch=format1[-1].successor.epoch if format1 else 1,
        streams_max=settings.max_streams,
        pyth_feeds=parse_pyth_feeds(settings.pyth_feeds),
        pyth_grid_s=settings.pyth_grid_s,
        evidence=None if is_keyless else evidence,
    )
    del restored  # would otherwise keep a week of ids and the backlog in memory
    backlog = BacklogCollector(lambda: machine.describe_backlog(clock.now()))
    price_age = PriceAgeCollector(lambda: watch.chain, site.restored_prices)
    engine = Engine(
        Stepper(machine, journal, signer if isinstance(signer, LocalSigner) else None),
        remote_signer=None if isinstance(signer, LocalSigner) else signer,
        transport=transport,
        source=source or NoSources(),
        store=store,
        clock=clock,
        on_fetched=evidence.take_fetch,
        observers=(
            metrics.observe,
            backlog.observe,
            price_age.observe,
            notes.observe,
            _make_duplicate_observer(transport),
            *site.observers,
        ),
    )
    reception = Reception(lambda: watch.chain, transport.get_peers, clock.now)
    health = NodeHealth(transport, machine, engine, reception if is_keyless else None)
    http = make_http(settings, health, registry, site.routes, is_agreeing=site.is_agreeing)

    register(
        registry,
        _make_source_collector(source, watch.get_current().pairs),
        TransportCollector(transport.get_counters, transport.get_peers),
        EpochCollector(lambda: watch.chain, signer.address, _read_wall_s, site.describe_file),
        backlog,
        price_age,
        EvidenceCollector(
            lambda: source.get_failing_since() if source else (),
            evidence.watch,
            recorder.describe,
        ),
        JournalCollector(journal_file, journal.get_usage),
        StorageCollector(lambda: maintenance.status),
        MembersCollector(
            clock.now,
            watch.get_current,
            machine.describe_presence,
            transport.get_connections,
            site.get_deviations,
        ),
        JumpCollector(site.get_jumps),
        HealthCollector(health.find_ready_problems, lambda: engine.dropped),
    )
    transport.on_connection = engine.wake
    await transport.start(
        reception.watch(engine.deliver) if is_keyless else engine.deliver, engine.respond
    )
    jobs = () if is_keyless else (maintenance.run(random.random), recorder.run())
    polling = watch.run(poll_manifest, restart.poll, storage_problems.poll, site.poll, notes.poll)
    loops = [asyncio.create_task(run) for run in (engine.run(), polling, *jobs)]
    chores = (
        (site.restore_latest(),)
        if source is None
        else (
            _check_sources(source.current, chain, signer.address),
            store_format1_backlog(
                journal, format1, database_url, signer.address, storage_problems.take_format1_result
            ),
        )
    )
    startup = [asyncio.create_task(chore) for chore in chores]
    try:
        await http.start()
        fields = {"address": format_address(signer.address), "transport": settings.transport.value}
        log_listening(role.value, transport, http, **fields)
        await store.start(*watch_store(engine))
        await _wait_until_stopped(stop, machine, transport, store, *loops)
        log.info("leaving", extra={"unstored": machine.unstored})
        await engine.close(DRAIN_S)
    finally:
        for task in (*loops, *startup):
            task.cancel()
        parts = (transport, store, site, http, source, recorder)
        await close_all(*(part.aclose() for part in parts if part))
        notes.flush()
        journal.close()


def _admit(engine: Engine, author: str, data: bytes) -> bool:
    """Return whether a gossip message is well formed and may be relayed.

    A malformed message is still delivered to the state machine, which penalises its author.
    """
    if is_well_formed(data):
        return True
    asyncio.get_running_loop().call_soon(engine.deliver, author, data)
    return False


async def _wait_until_stopped(
    stop: asyncio.Event,
    machine: Machine,
    transport: LibP2pTransport,
    store: PostgresStore,
    *loops: asyncio.Task[None],
) -> None:
    """Wait for a shutdown signal or a component failure.

    If an older process is using this member's key, disconnect from peers and the database but keep
    serving HTTP, so that the readiness probe can report the cause.
    """
    await wait_for_shutdown(stop, *loops, transport.wait_failed())
    if machine.key_in_use_since_ms is not None and not stop.is_set():
        await _log_duplicates(transport)
        await close_all(transport.aclose(), store.aclose())
        await stop.wait()


def _make_duplicate_observer(transport: LibP2pTransport) -> Observer:
    """Return an observer that logs the addresses of a duplicate instance using this member's key.

    The state machine detects the duplicate, but only the transport can locate it.
    """
    tasks: set[asyncio.Task[None]] = set()

    def observe(diagnostic: Diagnostic) -> None:
        if diagnostic.kind is DiagnosticKind.KEY_COPIED:
            task = asyncio.create_task(_log_duplicates(transport))
            tasks.add(task)
            task.add_done_callback(tasks.discard)

    return observe


async def _log_duplicates(transport: LibP2pTransport) -> None:
    log.warning("key_elsewhere", extra={"addresses": await transport.find_duplicates()})


def _open_journal(
    settings: Settings, chain: EpochChain, address: bytes, now_ms: int
) -> SqliteJournal:
    return SqliteJournal(
        _require(settings.journal_file, "GP_JOURNAL_FILE"),
        address=address,
        network_id=chain.network_id,
        now_ms=now_ms,
        max_bytes=settings.journal_max_bytes or compute_journal_limit(chain.newest),
    )


def _make_store(url: Callable[[], str], chain: EpochChain, *, is_writer: bool) -> PostgresStore:
    store = PostgresStore(url, jitter=random.random, is_writer=is_writer)
    store.set_epochs(chain.documents)
    return store


def _make_source(
    settings: Settings, network: NetworkFile, chain: EpochChain, get_timing: Callable[[], Timing]
) -> HttpPriceSource:
    source = make_price_source(settings, chain.newest.pairs, find_price_bounds(network), get_timing)
    has_proxy = settings.read_source_proxy() is not None
    if not has_proxy and not source.simulated and (unused := find_unused_proxies(os.environ)):
        log.warning("proxy_not_used", extra={"detail": unused})
    if source.simulated:
        log.warning("simulated_prices", extra={"detail": "prices are simulated, not market data"})
    return source


def _try_source(settings: Settings, network: NetworkFile) -> None:
    """Raise the error that `_make_source` would. An unused source opens no connection."""
    make_price_source(settings, network.epochs[-1].pairs, find_price_bounds(network))


async def _check_sources(source: HttpPriceSource, chain: EpochChain, me: bytes) -> None:
    """Query the price sources at startup, so that the status shows failures before the first round.

    Skipped on a listener, or if the next round is about to start.
    """
    now_s = _read_wall_s()
    document = chain.get_current(now_s)
    left_s = document.get_round(now_s) + document.interval - now_s
    if me in document.index_by_address and left_s > 2 * SOURCE_CHECK_TIMEOUT_S:
        await source.probe(document.pairs, SOURCE_CHECK_TIMEOUT_S)


def _make_peer_saver(journal: SqliteJournal) -> Callable[[dict[str, tuple[str, ...]]], None]:
    def save(book: dict[str, tuple[str, ...]]) -> None:
        try:
            journal.write_peers(book)
        except JournalError as error:
            log.warning("peerstore_not_kept", extra={"reason": str(error)})

    return save


def _apply_epochs(
    chain: EpochChain, store: PostgresStore, metrics: NodeMetrics, engine: Engine
) -> None:
    """Pass new epochs to each component. The store is first, as an epoch must precede its rows."""
    store.set_epochs(chain.documents)
    metrics.add_epoch(chain.newest)
    engine.offer(NetworkChanged(chain))


def _make_source_collector(source: SourceSwitch | None, pairs: Sequence[str]) -> SourceCollector:
    if source is None:
        return SourceCollector(lambda: ({}, {}), dict)
    return SourceCollector(
        lambda: source.current.get_counters(),  # noqa: PLW0108  # `current` can change
        source.get_failing_since,
        source.list_outcomes,
        source.count_expected,
        pairs,
    )


def _make_database_url(settings: Settings) -> Callable[[], str]:
    """Return a function that reads the database URL, so that a changed Secret takes effect."""

    def read() -> str:
        try:
            url = settings.read_database_url()
        except SettingsError as error:
            raise StoreUnavailableError(str(error)) from error
        if url is None:
            raise StoreUnavailableError(
                "GP_DATABASEURL is not set; this node signs and journals reports but does not"
                " write them to the database"
                if settings.get_signer()
                else "GP_DATABASEURL is not set; this node serves only the prices in its journal"
            )
        return url

    return read


def _read_wall_s() -> int:
    return read_wall_ms() // 1000


def _require(path: Path | None, name: str) -> Path:
    if path is None:
        raise SettingsError([Problem(name, None, "a path (required unless GP_BOOTSTRAP is set)")])
    return path
