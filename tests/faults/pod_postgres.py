"""Runs a real Postgres server with the settings, Secret and probes of a managed database's pod."""

from __future__ import annotations

import base64
import os
import shlex
import shutil
import socket
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from gossip_price.localnet.postgres import find_programs
from gossip_price_operator.model.database_roles import ROLES
from gossip_price_operator.model.values import Database
from gossip_price_operator.resources.postgres import make_postgres, make_postgres_secret
from support.kube.operator_cases import make_inputs

_USER = "nobody" if os.geteuid() == 0 else None


def list_installations() -> list[Path]:
    """Return the `bin` directories in POSTGRES_BINARIES, or else that of the oldest Postgres."""
    given = os.environ.get("POSTGRES_BINARIES")
    return list(map(Path, given.split(os.pathsep))) if given else [find_programs()[0].directory]


class PodPostgres:
    """A server on 127.0.0.1 whose data is in `volume`. Its other files are in `directory`."""

    def __init__(self, programs: Path, directory: Path, volume: Path) -> None:
        self.directory = directory
        self.data = volume / "pgdata"
        self.log = directory / "log"
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self._environ = {
            "PATH": f"{programs}:/usr/bin:/bin",
            "PGDATA": str(self.data),
            "PGHOST": str(directory),
            "PGPORT": str(self.port),
        }
        passwords = {role: f"{role}-password" for role in ROLES}
        script = make_postgres_secret(make_inputs(), passwords)["data"]["roles.sql"]
        self.script = directory / "roles.sql"
        self.script.write_bytes(base64.b64decode(script))
        self.give(directory, volume)

    def give(self, *paths: Path) -> None:
        """Make the server's user the owner of these files."""
        for path in paths if _USER else ():
            shutil.chown(path, _USER)

    def run(
        self, *command: str, environ: Mapping[str, str] | None = None
    ) -> subprocess.CompletedProcess[str]:
        """Run a command as it would run in the pod."""
        return subprocess.run(
            command,
            env={**self._environ, **(environ or {})},
            user=_USER,
            cwd=self.directory,
            capture_output=True,
            text=True,
            check=False,
            timeout=120,
        )

    def initialize(self, *options: str) -> None:
        """Create the data directory as the image's entrypoint does."""
        variables = {one["name"]: one.get("value") for one in _make_container()["env"]}
        (password := self.directory / "password").write_text("superuser")
        given = shlex.split(variables["POSTGRES_INITDB_ARGS"])
        done = self.run(
            "initdb", "--username=postgres", f"--pwfile={password}", "--no-sync", *given, *options
        )
        assert done.returncode == 0, done.stderr

    def start(self, *settings: str) -> bool:
        """Start the server with a new log, and return whether it came up."""
        self.log.unlink(missing_ok=True)
        own = ("listen_addresses=127.0.0.1", f"unix_socket_directories={self.directory}")
        options = " ".join(f"-c {one}" for one in (*own, "fsync=off", *settings))
        return self.run("pg_ctl", "start", "-w", "-l", str(self.log), "-o", options).returncode == 0

    def stop(self) -> None:
        """Stop the server if it runs."""
        self.run("pg_ctl", "stop", "-w", "-m", "immediate")

    def probe(self, name: str, **database: Any) -> subprocess.CompletedProcess[str]:
        """Run a probe of the pod that is rendered for these fields of `Database`."""
        command = _make_container(**database)[name]["exec"]["command"]
        return self.run(*(one.replace("/etc/postgres", str(self.directory)) for one in command))

    def get_url(self, role: str, host: str = "127.0.0.1") -> str:
        """Return the URL of the owner, writer or reader."""
        return f"postgresql://prices_{role}:{role}-password@{host}:{self.port}/prices"


def make_pod(parameters: Mapping[str, object] | None = None, **database: Any) -> Any:
    """Return the spec of the database's pod."""
    spec = {"postgres": {"managed": {"parameters": parameters}}}
    inputs = make_inputs(spec, database=Database("eth-postgres", **database))
    assert inputs.spec.postgres.managed is not None
    return make_postgres(inputs, inputs.spec.postgres.managed)["spec"]["template"]["spec"]


def _make_container(**given: Any) -> Any:
    return make_pod(**given)["containers"][0]
