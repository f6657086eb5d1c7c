"""An embedded PostgreSQL server for `up` and the tests, reachable only by Unix socket.

It uses the host's PostgreSQL 14 or later, and a database directory always keeps the major version
that created it. The server and its tools run in their own sessions, so that Ctrl-C and SIGHUP do
not reach them (initdb would stop even under nohup) and the owner can stop the server last. A file
lock limits the directory to one owner at a time. If an owner dies and leaves its server running,
the next `start` stops that server first.
"""

from __future__ import annotations

import os
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import IO, Final
from urllib.parse import quote

import psutil

from gossip_price.adapters.lock_file import LockHeldError, take_lock
from gossip_price.localnet.postgres_programs import (
    EmbeddedPostgresError,
    Programs,
    choose_programs,
    find_programs,
)
from gossip_price.localnet.postgres_user import grant_access
from gossip_price.localnet.watchdog import is_server

__all__ = [
    "DATABASE",
    "ROLE",
    "EmbeddedPostgres",
    "EmbeddedPostgresError",
    "Programs",
    "find_programs",
]

DATABASE: Final = "gossip_price"
ROLE: Final = "postgres"

#: sockaddr_un.sun_path holds 108 bytes on Linux and 104 on macOS, including the final NUL.
_SOCKET_PATH_MAX: Final = 103
_SOCKET_NAME: Final = ".s.PGSQL.5432"
#: After a crash under load, the server first replays up to `max_wal_size` of its log.
_START_TIMEOUT_S: Final = 120.0
#: Time to wait after each shutdown signal. A fast shutdown writes a checkpoint. If it times out,
#: the server is stopped without one and replays its write-ahead log at the next start.
_STOP_TIMEOUT_S: Final = 2.0
_POLL_S: Final = 0.02
#: A log larger than this is rotated at the next start. An idle server logs a few lines a day.
_LOG_BYTES_MAX: Final = 8 << 20
_SHARED_MEMORY_IN_USE: Final = "pre-existing shared memory block"

#: Sized for a developer's machine. Commits are still synced to disk. The buffers and the WAL have
#: Postgres's default sizes, and take that memory and space only as prices are written.
_SETTINGS: Final = {
    "listen_addresses": "",
    "shared_buffers": "128MB",
    "max_connections": "64",
    "max_wal_size": "1GB",
    "min_wal_size": "32MB",
    "wal_level": "minimal",
    "max_wal_senders": "0",
    "autovacuum_max_workers": "1",
    "max_parallel_workers": "0",
    "max_worker_processes": "2",
    "max_logical_replication_workers": "0",
    "timezone": "UTC",
    "log_timezone": "UTC",
    "log_checkpoints": "off",
}
#: PostgreSQL 18 would otherwise run three I/O worker processes. Older versions reject this setting.
_SETTINGS_18: Final = {"io_method": "sync"}

#: psql's \gexec runs the statement that the SELECT returns, which is none if the database exists.
_CREATE_DATABASE: Final = """
SELECT 'CREATE DATABASE gossip_price'
WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'gossip_price') \\gexec
"""


class EmbeddedPostgres:
    """A private PostgreSQL server that keeps its files in one directory, created on first start.

    `settings` adds server settings such as `log_statement`. The methods block, so asyncio callers
    must use `asyncio.to_thread`.
    """

    def __init__(self, directory: Path, *, settings: dict[str, str] | None = None) -> None:
        self.directory = directory.absolute()
        self.log = self.directory / "postgres.log"
        self._data = self.directory / "data"
        self._settings = _SETTINGS | (settings or {})
        self._process: subprocess.Popen[bytes] | None = None
        self._lock: IO[str] | None = None
        self._socket_directory: Path | None = None

    @property
    def psql(self) -> Path:
        """The path of psql for the server's version. Raises EmbeddedPostgresError and OSError."""
        return choose_programs(self._data).directory / "psql"

    @property
    def pid(self) -> int | None:
        """The postmaster's process ID, or None if the server is not running."""
        return self._process.pid if self._process and self._process.poll() is None else None

    def start(self) -> str:
        """Start the server, create the database if needed, and return its URL.

        The first start takes about a second and later ones take less. Raises EmbeddedPostgresError.
        """
        try:
            programs = choose_programs(self._data)
            self.directory.mkdir(parents=True, exist_ok=True)
            self._lock = _lock_directory(self.directory)
            self._stop_leftover()
            self._initialize(programs)
            if self.log.exists() and self.log.stat().st_size > _LOG_BYTES_MAX:
                self.log.replace(self.log.with_suffix(".log.1"))
            self._socket_directory = self._choose_socket_directory()
            self._launch(programs, self._socket_directory)
            self._make_database(programs)
        except (OSError, subprocess.SubprocessError) as error:
            self.stop()
            raise EmbeddedPostgresError(
                f"cannot start the embedded PostgreSQL server in {self.directory}: {error}"
            ) from error
        except BaseException:
            self.stop()
            raise
        return self.get_url()

    def get_url(self, database: str = DATABASE) -> str:
        """Return the URL of a database on this server. It is valid until the server stops."""
        host = quote(str(self._socket_directory), safe="/")
        return f"postgresql://{ROLE}@/{database}?host={host}"

    def stop(self) -> None:
        """Stop the server, wait for it to exit and release the lock. Safe to call repeatedly."""
        process = self._process
        self._process = None
        if process is not None:
            for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGKILL):
                if process.poll() is not None:
                    break
                process.send_signal(number)
                try:
                    process.wait(_STOP_TIMEOUT_S)
                except subprocess.TimeoutExpired:
                    continue
        if self._socket_directory is not None and self._socket_directory != self._data:
            shutil.rmtree(self._socket_directory, ignore_errors=True)
        self._socket_directory = None
        if self._lock is not None:
            self._lock.close()
            self._lock = None

    def _initialize(self, programs: Programs) -> None:
        if (self._data / "PG_VERSION").exists():
            return
        # Initialize a temporary directory and rename it, so that an interrupted initdb leaves no
        # partial database.
        fresh = self.directory / f"data.{secrets.token_hex(4)}"
        for leftover in self.directory.glob("data.????????"):
            shutil.rmtree(leftover)
        fresh.mkdir(mode=0o700)
        with grant_access(fresh) as ((data,), options):
            done = subprocess.run(  # noqa: S603  fixed program and arguments, no shell
                [
                    programs.directory / "initdb",
                    *("-D", data, "-U", ROLE, "--auth=trust", "--encoding=UTF8", "--locale=C"),
                ],
                cwd="/",
                **options,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                env=_clean_environment(),
                timeout=60,
                check=False,
                start_new_session=True,
            )
        if done.returncode != 0:
            raise EmbeddedPostgresError(
                f"initdb failed with exit code {done.returncode}: {done.stderr.strip()[-800:]}"
            )
        if self._data.exists():
            raise EmbeddedPostgresError(
                f"{self._data} exists but is not a database; choose another data directory"
            )
        fresh.rename(self._data)

    def _choose_socket_directory(self) -> Path:
        """Return the directory for the Unix socket: the data directory, or a temporary one.

        A temporary directory is needed if the socket path would be too long, or has characters that
        PostgreSQL could parse as list separators or quotes.
        """
        path = str(self._data / _SOCKET_NAME)
        if len(os.fsencode(path)) <= _SOCKET_PATH_MAX and re.fullmatch(r"[\w./+-]+", path):
            return self._data
        return Path(tempfile.mkdtemp(prefix="gossip-price-"))

    def _launch(self, programs: Programs, socket_directory: Path) -> None:
        """Start the server and wait until it accepts connections."""
        deadline = time.monotonic() + _START_TIMEOUT_S
        while True:
            output = self._try_launch(programs, socket_directory, deadline)
            if output is None:
                return
            # Retry while the workers of a killed server still hold its shared memory.
            if _SHARED_MEMORY_IN_USE not in output or time.monotonic() > deadline:
                raise EmbeddedPostgresError(
                    f"the embedded PostgreSQL server did not start; output in {self.log}:\n{output}"
                )
            time.sleep(_POLL_S)

    def _try_launch(
        self, programs: Programs, socket_directory: Path, deadline: float
    ) -> str | None:
        """Start the server once. Return None when it is ready, or its log output on failure."""
        chosen = self._settings | (_SETTINGS_18 if programs.version >= 18 else {})
        settings = [f"--{name}={value}" for name, value in chosen.items()]
        with (
            self.log.open("ab") as log,
            grant_access(self._data, socket_directory) as ((data, sockets), options),
        ):
            # PostgreSQL uses the last -D. The first identifies the server to `is_server`.
            directories = ("-D", self._data, "-D", data, "-k", sockets)
            start_of_log = log.tell()
            self._process = subprocess.Popen(  # noqa: S603  fixed program, no shell
                [programs.directory / "postgres", *directories, *settings],
                cwd="/",
                **options,
                env=_clean_environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        while not self._is_ready():
            if self._process.poll() is not None or time.monotonic() > deadline:
                with self.log.open("rb") as log:
                    log.seek(start_of_log)
                    return log.read(4_000).decode(errors="replace").strip()
            time.sleep(_POLL_S)
        return None

    def _is_ready(self) -> bool:
        """Return whether postmaster.pid names this server and reports it as ready."""
        assert self._process is not None  # noqa: S101  set by _try_launch
        lines = _read_lines(self._data / "postmaster.pid")
        return len(lines) >= 8 and lines[0] == str(self._process.pid) and lines[7] == "ready"

    def _make_database(self, programs: Programs) -> None:
        """Create the price database if it is missing, leaving `postgres` for maintenance."""
        done = subprocess.run(  # noqa: S603  fixed program, no shell
            [
                programs.directory / "psql",
                "-X",
                "-q",
                "-v",
                "ON_ERROR_STOP=1",
                self.get_url("postgres"),
            ],
            input=_CREATE_DATABASE,
            capture_output=True,
            text=True,
            env=_clean_environment(),
            timeout=60,
            check=False,
            start_new_session=True,
        )
        if done.returncode != 0:
            raise EmbeddedPostgresError(f"cannot create the database: {done.stderr.strip()}")

    def _stop_leftover(self) -> None:
        """Stop the server that a previous owner left behind, or remove its stale lock files."""
        lines = _read_lines(self._data / "postmaster.pid")
        if not lines or not lines[0].isdigit():
            return
        pid = int(lines[0])
        # PostgreSQL refuses to start if any process of its user has reused the id.
        with suppress(psutil.Error):
            if not psutil.Process(pid).name().startswith(("postgres", "postmaster")):
                for name in (f"{_SOCKET_NAME}.lock", "postmaster.pid"):
                    (self._data / name).unlink(missing_ok=True)
        for number in (signal.SIGINT, signal.SIGQUIT):
            deadline = time.monotonic() + _STOP_TIMEOUT_S
            if not is_server(pid, self._data):
                return
            os.kill(pid, number)
            while is_server(pid, self._data) and time.monotonic() < deadline:
                time.sleep(_POLL_S)
        if is_server(pid, self._data):
            raise EmbeddedPostgresError(
                f"cannot stop the leftover PostgreSQL server on {self._data}; kill process {pid}"
            )


def _lock_directory(directory: Path) -> IO[str]:
    """Lock the directory for this process. Raises EmbeddedPostgresError if it is in use."""
    try:
        return take_lock(directory / "owner.lock")
    except LockHeldError as owner:
        raise EmbeddedPostgresError(
            f"{directory} is in use by process {owner}; stop that process, or choose another data"
            " directory"
        ) from None


def _read_lines(path: Path) -> list[str]:
    try:
        return [line.strip() for line in path.read_text(errors="replace").splitlines()]
    except FileNotFoundError:
        return []


def _clean_environment() -> dict[str, str]:
    """Return the environment for PostgreSQL's programs: no PG* variables, and the C locale."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    return kept | {"LC_ALL": "C"}
