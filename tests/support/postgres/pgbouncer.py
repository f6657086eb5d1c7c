"""Runs the system's PgBouncer on loopback, in transaction mode."""

from __future__ import annotations

import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from gossip_price.localnet.postgres_user import grant_access
from gossip_price.parsing.database_url import DatabaseUrl

PASSWORD = "made-up-password"
_DEADLINE_S = 30


@contextmanager
def run_pgbouncer(directory: Path, url: str, port: int, **settings: object) -> Iterator[str]:
    """Pool the database at `url`, and yield the pooled URL. `directory` must not exist yet."""
    program = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
    assert program, "PgBouncer is not installed; run `scripts/check-prerequisites pooler`"
    version = subprocess.check_output([program, "--version"], text=True)
    if tuple(map(int, re.findall(r"\d+", version)[:2])) >= (1, 21):  # earlier ones track none
        settings["max_prepared_statements"] = 0
    database = DatabaseUrl.parse(url)
    directory.mkdir()
    (directory / "users").write_text(f'"{database.user}" "{PASSWORD}"\n')
    settings |= {
        "listen_addr": "127.0.0.1",
        "listen_port": port,
        "unix_socket_dir": "",
        "auth_type": "scram-sha-256",
        "auth_file": directory / "users",
        "pool_mode": "transaction",
    }
    (directory / "pgbouncer.ini").write_text(
        f"[databases]\n{database.name} = host={database.hosts[0][0]}\n[pgbouncer]\n"
        + "".join(f"{name} = {value}\n" for name, value in settings.items())
    )
    log = directory / "log"
    # Like Postgres, PgBouncer refuses to run as root.
    with log.open("w") as output, grant_access(directory) as ((inside,), options):
        process = subprocess.Popen([program, inside / "pgbouncer.ini"], stderr=output, **options)
    try:
        deadline = time.monotonic() + _DEADLINE_S
        while not _is_listening(port):
            assert process.poll() is None, log.read_text()
            assert time.monotonic() < deadline, log.read_text()
            time.sleep(0.02)
        yield f"postgresql://{database.user}:{PASSWORD}@127.0.0.1:{port}/{database.name}"
    finally:
        process.kill()  # from version 1.23, SIGTERM waits for the clients
        process.wait()


def _is_listening(port: int) -> bool:
    with suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False
