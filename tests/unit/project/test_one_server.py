"""The parts of docs/guides/one-server.md that need no Docker: a new `.env`, and the cron lines."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from support.manual import DOCS, read_block

GUIDE = "guides/one-server.md"
PUSHER = "127.0.0.1:28180"
#: Has the volumes in $VOLUMES. Its build fails, which ends a command after it has written `.env`.
DOCKER = """
case "$1 $2" in
"compose config") echo "name: gossip-price-server" ;;
"volume ls") echo "$VOLUMES" ;;
"compose build") echo "the build failed" >&2; exit 1 ;;
esac
"""


def install(directory: Path, name: str, script: str) -> None:
    (directory / name).write_text(f"#!/bin/sh\n{script}\n")
    (directory / name).chmod(0o755)


def set_up_server(directory: Path, settings: str, **variables: str) -> list[str]:
    """Run `./manage keys` twice with `settings` in `.env`, and return the variables it then has."""
    server = shutil.copytree(DOCS.parent / "deploy/server/lib", directory / "server/lib").parent
    manage = shutil.copy(DOCS.parent / "deploy/server/manage", server)
    (server / ".env").write_text(settings)
    install(directory, "docker", DOCKER)
    variables |= {"PATH": f"{directory}:{os.environ['PATH']}", "HOME": str(directory)}
    for _ in range(2):
        done = subprocess.run(
            [manage, "keys"], env=variables, capture_output=True, text=True, check=False
        )
        assert "the build failed" in done.stderr
    text = re.sub("gossip-price-[0-9a-f]{8}", "NEW", (server / ".env").read_text())
    return [line for line in text.splitlines() if line and not line.startswith("#")]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("", [f"PUSHER_ADDRESS={PUSHER}"]),
        ("# PUSHER_ADDRESS=127.0.0.1:1\nFEE_MAX=5", ["FEE_MAX=5", f"PUSHER_ADDRESS={PUSHER}"]),
        ("export PUSHER_ADDRESS=127.0.0.1:1\n", ["export PUSHER_ADDRESS=127.0.0.1:1"]),
        # A command was interrupted between its two lines.
        (f"PUSHER_ADDRESS={PUSHER}\n", [f"PUSHER_ADDRESS={PUSHER}"]),
    ],
)
def test_new_project_has_one_pusher_address(
    tmp_path: Path, settings: str, expected: list[str]
) -> None:
    assert set_up_server(tmp_path, settings) == [*expected, "COMPOSE_PROJECT_NAME=NEW"]


@pytest.mark.parametrize(
    ("settings", "variables", "expected"),
    [
        ("", {"VOLUMES": "gossip-price-server_member"}, []),
        ("COMPOSE_PROJECT_NAME=mine\n", {}, ["COMPOSE_PROJECT_NAME=mine"]),
        ("", {"COMPOSE_PROJECT_NAME": "mine"}, []),
        ("", {"PUSHER_ADDRESS": "127.0.0.1:1"}, ["COMPOSE_PROJECT_NAME=NEW"]),
    ],
)
def test_existing_project_or_address_keeps_its_port(
    tmp_path: Path, settings: str, variables: dict[str, str], expected: list[str]
) -> None:
    assert set_up_server(tmp_path, settings, **variables) == expected


@contextmanager
def serve(statuses: dict[str, int]) -> Iterator[tuple[str, list[str]]]:
    """Yield the address of a server with these paths, and the paths that it has served."""
    served = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status = statuses.get(self.path, 404)
            if status == 200:
                served.append(self.path)
            self.send_response(status)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.001,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}", served
        finally:
            server.shutdown()


def run_cron(directory: Path, data: Path, failing: str = "") -> list[str]:
    """Run the guide's lines as cron does, and return the checks that they ping.

    Programs in `directory` replace the system's, and the path `failing` responds with 503.
    """
    # The `&` would end a command in which the URL is not quoted.
    checks = {f"/{name}?a=1&b=2": name for name in ("outage", "warning")}

    def choose_statuses(*paths: str) -> dict[str, int]:
        return {path: 503 if path == failing else 200 for path in paths}

    with (
        serve(choose_statuses("/api/v1/health", "/api/v1/alerts")) as (node, _),
        serve(choose_statuses("/readyz?alerts")) as (pusher, _),
        serve(choose_statuses(*checks)) as (monitor, pinged),
    ):
        edits = {"127.0.0.1:8080": node, PUSHER: pusher, "/var/lib/docker": str(data)}
        for path, name in checks.items():
            edits[f"https://monitor.example/{name}"] = f"http://{monitor}{path}"
        lines = read_block(GUIDE, "Monitor the feed", edits=edits, language="text")
        assert "%" not in lines  # cron would end the command there
        for line in lines.splitlines():
            command = ["/bin/sh", "-c", line.removeprefix("* * * * * ")]
            subprocess.run(command, env={"PATH": f"{directory}:/usr/bin:/bin"}, check=False)
    return [checks[path] for path in pinged]


@pytest.mark.parametrize(
    ("failing", "used", "expected"),
    [
        ("", 9, ["outage", "warning"]),
        ("", 89, ["outage", "warning"]),
        ("", 90, ["outage"]),
        ("", 100, ["outage"]),
        ("/api/v1/alerts", 9, ["outage"]),
        ("/api/v1/health", 9, ["warning"]),
        ("/readyz?alerts", 9, ["warning"]),
    ],
)
def test_each_problem_stops_only_its_own_ping(
    tmp_path: Path, failing: str, used: int, expected: list[str]
) -> None:
    install(tmp_path, "df", f"echo 'Use%'; echo '{used:3}%'")
    assert run_cron(tmp_path, tmp_path, failing) == expected


@pytest.mark.skipif(not Path("/dev/shm").is_dir(), reason="the guide needs Linux")  # noqa: S108
def test_real_df_passes_a_disk_with_space_and_fails_a_missing_directory(tmp_path: Path) -> None:
    nearly_empty = Path("/dev/shm")  # noqa: S108  # only measured
    assert run_cron(tmp_path, nearly_empty) == ["outage", "warning"]
    assert run_cron(tmp_path, tmp_path / "missing") == ["outage"]


def test_first_guide_has_at_most_1700_words() -> None:
    assert len((DOCS / GUIDE).read_text().split()) <= 1_700
