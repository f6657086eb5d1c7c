"""Starts a local network, supervises it, and shuts it down in reverse order.

Startup validates the user's variables, locks the data directory, loads or creates the network,
chooses ports, starts the database, selects the price source, migrates the schema, and starts the
feed and the nodes. If a step fails, everything started so far is stopped and a LaunchError is
raised.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import shutil
import signal
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, Final

from sqlalchemy.exc import SQLAlchemyError

from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.errors import WRITE_ERRORS, describe
from gossip_price.adapters.postgres.migrate import ForeignSchemaError, migrate
from gossip_price.config.settings import SettingsError
from gossip_price.legacy.documents import find_price_bounds
from gossip_price.legacy.rows import FIND_TABLE_PREFIX
from gossip_price.localnet import processes, watchdog
from gossip_price.localnet.banner import Start
from gossip_price.localnet.controls import follow_gates, write_gates
from gossip_price.localnet.data_directory import (
    POSTGRES,
    DataDirectory,
    DataDirectoryError,
    LocalNetwork,
)
from gossip_price.localnet.display import Display
from gossip_price.localnet.feed import SOURCE_NAME
from gossip_price.localnet.feed_choice import NoLivePricesError, WrongKindError, choose_prices
from gossip_price.localnet.manifest_record import explain_missing_manifest, record_manifest
from gossip_price.localnet.overrides import Overrides, explain_differences, find_differences
from gossip_price.localnet.postgres import EmbeddedPostgres, EmbeddedPostgresError
from gossip_price.localnet.price_evidence import infer_kind
from gossip_price.localnet.price_kind import read_kind, record_kind
from gossip_price.localnet.processes import Layout
from gossip_price.localnet.storage_notices import find_storage_warning
from gossip_price.localnet.supervisor import (
    ChildConfigurationError,
    ChildEvent,
    Line,
    Supervisor,
)
from gossip_price.localnet.tcp_ports import choose_ports, is_free
from gossip_price.localnet.variables import PROXIES, describe_ignored, select_variables
from gossip_price.markets.gates import Gates
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.markets.price_bounds import make_bounds_variables
from gossip_price.parsing.database_url import DatabaseUrlError
from gossip_price.spec.gates import find_idle_pairs
from gossip_price.spec.node_settings import (
    SERVING,
    STORAGE,
    make_edit_variables,
    make_price_variables,
    make_variables,
)
from gossip_price.spec.parse import make_resource
from gossip_price.spec.parts import PriceNetwork, PricePart
from gossip_price.spec.price_rules import review_sources

#: Default round length of a local network. A deployed network defaults to 10 minutes.
INTERVAL_S: Final = 15
#: The command that runs `gossip-price` in a child process, without arguments.
COMMAND: Final = (sys.executable, "-m", "gossip_price")
#: Startup timeout of the simulated feed. It is generous because the machine may be busy.
FEED_START_S: Final = 20.0
#: PostgreSQL's share of the 5 s shutdown budget, after the nodes and helpers. The server is then
#: killed, which loses no data because it replays its write-ahead log at the next start.
POSTGRES_STOP_S: Final = 1.0
_EXIT_FAILURE: Final = 1
_EXIT_CONFIGURATION: Final = 2


class LaunchError(Exception):
    """The local network cannot start or keep running. `code` is the command's exit code."""

    def __init__(self, message: str, code: int = _EXIT_FAILURE) -> None:
        super().__init__(message)
        self.code = code


@dataclass(frozen=True)
class LaunchOptions:
    """The validated options of `gossip-price up`.

    `resource` is the decoded PriceNetwork manifest, if any. A `duration_s` of None means that the
    network runs until it is interrupted.
    """

    resource: dict[str, Any] | None
    overrides: Overrides
    feed: str
    data: Path
    database: str | None
    port: int
    duration_s: int | None
    json: bool


class Launch:
    """One run of a local network. `command` is the program that runs the feed and the nodes."""

    def __init__(
        self,
        options: LaunchOptions,
        command: Sequence[str] = COMMAND,
    ) -> None:
        self._options = options
        self._command = tuple(command)
        self._environment = processes.clean_environment(os.environ)
        self._rng = random.Random()  # noqa: S311  # only chooses ports
        self._display = Display(json=options.json)
        self._feed_url: asyncio.Future[str] = asyncio.Future()
        self._supervisor = Supervisor(self._handle_event)
        self._postgres: EmbeddedPostgres | None = None
        #: Whether `run` has begun to stop what it started.
        self.is_stopping = False

    async def run(self) -> None:
        """Run the network until its duration elapses or the task is cancelled.

        All child processes are stopped before this returns. Raises LaunchError.
        """
        try:
            async with contextlib.AsyncExitStack() as stack:
                try:
                    await self._run(stack)
                finally:
                    self.is_stopping = True
        except (DataDirectoryError, EmbeddedPostgresError, NoLivePricesError) as error:
            raise LaunchError(str(error)) from error
        except WrongKindError as error:
            raise LaunchError(str(error), _EXIT_CONFIGURATION) from error
        except SettingsError as error:
            message = f"{error}\ncorrect or unset these environment variables"
            raise LaunchError(message, _EXIT_CONFIGURATION) from error
        except OSError as error:
            if error.filename is None:
                raise
            raise LaunchError(
                f"{error.filename}: {error.strerror}; check the path and its owner, or choose"
                " another --data directory"
            ) from error

    def announce_stop(self) -> None:
        """Acknowledge a stop signal immediately, because a graceful shutdown takes seconds."""
        self._display.log_event("stopping", "stopping; press Ctrl-C again to kill all processes")

    def kill(self) -> None:
        """Kill all child processes and the embedded database without a grace period."""
        self._supervisor.kill()
        self._kill_postgres()

    def _follow_gates(
        self, directory: Path, gates: Gates, stack: contextlib.AsyncExitStack
    ) -> None:
        write_gates(directory, gates)
        if manifest := self._options.overrides.file:
            warn = partial(self._display.warn, "controls_failed")
            following = asyncio.create_task(follow_gates(directory, manifest, gates, warn))
            stack.callback(following.cancel)

    async def _run(self, stack: contextlib.AsyncExitStack) -> None:
        settings = select_variables(os.environ, json=self._options.json)
        psql = self._find_psql()
        directory = DataDirectory.open(self._options.data)
        stack.callback(directory.close)
        network, wanted = self._load_or_create_network(directory)
        if self._options.resource is not None:
            record_manifest(directory.path)
            self._follow_gates(directory.path, wanted.spec.gates, stack)
        layout = self._choose_layout(len(network.nodes))
        pairs = network.file.epochs[-1].listed_pairs
        existing = read_kind(directory.path)
        bounds = directory.read_bounds()
        if bounds is None:
            bounds = find_price_bounds(network.file)
        database = self._options.database or await self._start_postgres(directory, stack)
        with _reporting_database_errors():
            existing = existing or await infer_kind(network, database)
        prices = await choose_prices(
            self._options.feed,
            wanted.spec.price,
            pairs,
            os.environ,
            existing,
            bounds=wanted.spec.price_bounds,
            idle=find_idle_pairs(wanted.spec, int(time.time())),
        )
        bounds = {**bounds, **prices.bounds}
        for name in PROXIES - prices.variables.keys():
            settings.pop(name, None)
        with _reporting_database_errors():
            migration = await migrate(database)
            has_older_rows = await _has_older_rows(database)

        self._display.set_network(directory, network, chain(*review_sources(wanted.spec)))
        stack.push_async_callback(self._supervisor.stop)
        configuration_error = asyncio.create_task(
            self._supervisor.wait_for_configuration_error(), name="refused"
        )
        stack.callback(configuration_error.cancel)
        if not prices.variables:
            url = await self._start_feed(layout, directory.network_path, configuration_error)
            source = make_coinbase_like(SOURCE_NAME, url, simulated=True)
            prices = replace(prices, variables=make_price_variables(PricePart(sources=(source,))))
        elif self._options.resource is not None:
            variables = {**prices.variables, **make_edit_variables(wanted.spec)}
            prices = replace(prices, variables=variables)
        record_kind(directory.path, prices.kind)
        self._display.show_start(
            Start(
                network,
                layout,
                directory.path,
                database,
                prices.description,
                psql,
                bounds,
                has_older_rows,
                wanted.spec.history,
                tuple(settings),
            ),
            int(time.time()),
        )
        if notice := describe_ignored(os.environ, settings):
            self._display.warn("variable_ignored", notice)
        for notice in migration.notices:
            self._display.log_event("database_upgraded", f"database upgraded: {notice}")
        if warning := find_storage_warning(
            directory.path, network, wanted.spec.history, has_database=self._postgres is not None
        ):
            self._display.warn("disk_filling", warning)
        for child in processes.make_node_children(
            self._command,
            self._environment,
            network,
            layout,
            network_path=directory.network_path,
            database=database,
            prices={
                **prices.variables,
                **make_bounds_variables(bounds, even_if_empty=True),
                **make_variables(wanted.spec, STORAGE + SERVING),
            },
            access=wanted.spec.access.mode.value,
            transport=wanted.spec.transport,
            settings=settings,
        ):
            self._supervisor.start(child)
        await asyncio.wait([configuration_error], timeout=self._options.duration_s)
        if configuration_error.done():
            raise _to_launch_error(configuration_error.result())
        self._display.log_event("stopping", "the --for duration has elapsed, stopping")

    def _find_psql(self) -> str:
        """Return the psql command for the banner. Fails early if PostgreSQL is not installed."""
        if self._options.database:
            return "psql"
        try:
            psql = EmbeddedPostgres(self._options.data / POSTGRES).psql
        except OSError as error:
            raise LaunchError(
                f"--data {self._options.data}: {error.strerror}; check the path and its owner, or"
                " choose another directory"
            ) from error
        return "psql" if shutil.which("psql") else str(psql)

    def _load_or_create_network(
        self, directory: DataDirectory
    ) -> tuple[LocalNetwork, PriceNetwork]:
        """Load or create the directory's network, and return it with the requested PriceNetwork.

        Raises LaunchError if the options or the manifest conflict with an existing network.
        """
        options = self._options
        existing = directory.load()
        if existing is not None:
            document = existing.file.epochs[-1]
            if options.resource is None:
                if refusal := explain_missing_manifest(directory.path, options.feed):
                    raise LaunchError(refusal, _EXIT_CONFIGURATION)
                wanted = options.overrides.select_runtime().apply_to(make_resource({}))
                differences = options.overrides.find_differences(document)
            else:
                wanted = options.overrides.apply_to(options.resource)
                differences = find_differences(wanted.spec, document)
            if differences:
                message = explain_differences(options.data, differences)
                raise LaunchError(message, _EXIT_CONFIGURATION)
            if options.resource is not None:
                directory.write_bounds(wanted.spec.price_bounds)
            names = None if options.resource is None else wanted.spec.member_names
            directory.write_names(existing, names)
            return existing, wanted
        wanted = options.overrides.apply_to(
            options.resource or make_resource({"price": {"interval": INTERVAL_S}})
        )
        return directory.create(wanted.spec, start=int(time.time())), wanted

    def _choose_layout(self, nodes: int) -> Layout:
        first = self._options.port
        wanted = range(first, first + nodes + 1)
        for number, port in enumerate(wanted):
            if port > 65_535 or not is_free(port):
                owner = f"node-{number}" if number else "the bootstrap node"
                problem = "is out of range" if port > 65_535 else "is in use"
                raise LaunchError(
                    f"HTTP port {port} for {owner} {problem}; choose another first port "
                    f"with --port ({nodes + 1} consecutive ports are needed)"
                )
        try:
            p2p_ports = choose_ports(nodes + 2, self._rng, taken=wanted)
        except OSError as error:
            raise LaunchError(str(error)) from error
        return Layout(first, tuple(p2p_ports[:-1]), p2p_ports[-1])

    async def _start_postgres(
        self, directory: DataDirectory, stack: contextlib.AsyncExitStack
    ) -> str:
        postgres = self._postgres = EmbeddedPostgres(directory.postgres_path)
        guard = await asyncio.create_subprocess_exec(
            *(sys.executable, "-P", watchdog.__file__),
            str(postgres.directory / "data" / "postmaster.pid"),
            stdin=asyncio.subprocess.PIPE,
            start_new_session=True,
        )

        async def stop_watchdog() -> None:
            guard.kill()
            await guard.wait()

        stack.push_async_callback(stop_watchdog)
        starting = asyncio.ensure_future(asyncio.to_thread(postgres.start))

        async def stop() -> None:
            # Startup must finish before the server can be stopped. The caller reports startup
            # errors.
            await asyncio.gather(starting, return_exceptions=True)
            stopping = asyncio.ensure_future(asyncio.to_thread(postgres.stop))
            await asyncio.wait([stopping], timeout=POSTGRES_STOP_S)
            self._kill_postgres()
            await stopping

        stack.push_async_callback(stop)
        return await asyncio.shield(starting)

    def _kill_postgres(self) -> None:
        pid = self._postgres.pid if self._postgres else None
        if pid is not None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    async def _start_feed(
        self,
        layout: Layout,
        network_path: Path,
        configuration_error: asyncio.Task[ChildConfigurationError],
    ) -> str:
        self._supervisor.start(
            processes.make_feed_child(self._command, self._environment, layout, network_path)
        )
        waiting: tuple[asyncio.Future[Any], ...] = (self._feed_url, configuration_error)
        await asyncio.wait(waiting, timeout=FEED_START_S, return_when=asyncio.FIRST_COMPLETED)
        if configuration_error.done():
            raise _to_launch_error(configuration_error.result())
        if not self._feed_url.done():
            raise LaunchError(f"the simulated feed did not start within {FEED_START_S:g} s")
        return self._feed_url.result()

    def _handle_event(self, event: ChildEvent) -> None:
        match event:
            case Line("feed", text) if text.startswith("http://"):
                if not self._feed_url.done():
                    self._feed_url.set_result(text.strip())
            case _:
                self._display.handle_event(event)


async def _has_older_rows(database: str) -> bool:
    connection = await open_connection(database)
    try:
        return bool(await connection.fetchval(FIND_TABLE_PREFIX))
    finally:
        await connection.close()


@contextlib.contextmanager
def _reporting_database_errors() -> Iterator[None]:
    try:
        yield
    except ForeignSchemaError as error:
        raise LaunchError(str(error)) from error
    except DatabaseUrlError as error:
        raise LaunchError(f"--database: {error}", _EXIT_CONFIGURATION) from error
    except SQLAlchemyError as error:
        # Report the driver's error, because SQLAlchemy's wrapper appends the whole statement.
        raise LaunchError(describe(error.__cause__ or error)) from error
    except WRITE_ERRORS as error:
        raise LaunchError(describe(error)) from error


def _to_launch_error(error: ChildConfigurationError) -> LaunchError:
    return LaunchError(str(error), _EXIT_CONFIGURATION)
