"""A server of the one-server guides through rotations, crashes, total loss and an upgrade.

Docker, Compose, Postgres and anvil are real. `one_server.py` says what is replaced.
"""

from __future__ import annotations

import itertools
import json
import os
import random
import re
import shutil
import time
from datetime import datetime

import pytest

from compat.source_tree import LAST_RELEASE, RELEASES, extract_release
from e2e.one_server import (
    find_prices,
    open_outside,
    open_server,
    read_archive,
    read_block,
    write_archive,
)
from e2e.programs import attempt, find_script, run
from e2e.waiting import eventually

pytestmark = pytest.mark.long

#: Stands in front of Docker, and kills `manage` and its subshells at the call number $CALLS_LEFT.
CRASHING_DOCKER = """#!/bin/sh
echo >>"$CALLS"
[ "$(wc -l <"$CALLS")" -lt "$CALLS_LEFT" ] || kill -s KILL 0
exec {docker} "$@"
"""


@pytest.fixture(scope="module")
def outside():
    with open_outside() as made:
        yield made


@pytest.fixture
def server(outside, tmp_path):
    with open_server("acme", tmp_path, outside) as made:
        yield made


def list_rounds(server):
    return sorted(map(int, server.query("SELECT round FROM price_history")))


def list_epochs(archive):
    return json.loads(read_archive(archive)["network/network.json"])["epochs"]


def export(server, file):
    """Return the rounds that verify from the first trusted hash, and the summary."""
    options = "--url", server.node_url, "--trust", server.trusted_hash, "--force"
    done = attempt(find_script("gossip-price"), "export", str(file), *options)
    assert done.returncode == 0, done.stderr
    return {json.loads(line)["round"] for line in file.read_text().splitlines()}, done.stderr


def require_working(server):
    server.wait_for_update(time.time())
    server.wait_until_monitored()
    assert "ETH-USD" in server.read_verified_price()


def test_rotated_server_survives_the_loss_of_everything_but_its_backups(server, outside, tmp_path):
    # Long enough for the node's restart, also on a busy host.
    interval_s = 20
    server.set_up(interval_s)
    server.push_every_round()
    prices = find_prices(server.back_up())
    dumped = list_rounds(server)

    server.follow("Replace the key")
    rotated_s = time.time()
    require_working(server)
    eventually("a later round is stored", lambda: list_rounds(server)[-1] > rotated_s)
    rounds = list_rounds(server)
    assert rounds == list(range(rounds[0], rounds[-1] + 1, interval_s))

    # The old key is gone, so nobody could sign the handovers again.
    server.run("docker compose down --volumes; ./manage init")
    require_working(server)
    server.compose.run("stop", "node")
    server.change("UPDATE epochs SET handover = NULL")  # as after an interrupted `init`
    assert read_archive(server.back_up()) == read_archive(server.list_archives()[-1])

    newest = server.list_archives()[-1]
    server.destroy()
    shutil.rmtree(server.clone)
    with open_server("spare", tmp_path, outside, like=server) as spare:
        shutil.copy(newest, spare.home / "backup.tar.gz")
        spare.follow("Restore")
        require_working(spare)

        def find_lost_period():
            summary = export(spare, tmp_path / "prices.jsonl")[1]
            periods = re.findall(r"^    (\S+) until (\S+) ", summary, re.MULTILINE)
            times = [[datetime.fromisoformat(one).timestamp() for one in two] for two in periods]
            return any(start <= rounds[0] and rounds[-1] < end for start, end in times)

        eventually("export names the lost period", find_lost_period, deadline_s=300)
        restored = list_rounds(spare)
        shutil.copy(prices, spare.home / "backup.prices.dump")
        for _ in range(2):
            spare.follow("Restore", number=1)
        assert export(spare, tmp_path / "prices.jsonl")[0] >= {*dumped, *restored}


@pytest.mark.parametrize("seed", range(int(os.environ.get("CRASH_SEEDS", "1"))))
def test_rotation_that_loses_power_at_any_step_is_finished_by_repeating_it(server, tmp_path, seed):
    server.set_up()
    server.push_every_round()
    old_key = read_archive(server.list_archives()[-1])["member/signing.key"]
    (docker := tmp_path / "bin" / "docker").parent.mkdir()
    docker.write_text(CRASHING_DOCKER.format(docker=shutil.which("docker")))
    docker.chmod(0o755)

    draw = random.Random(seed)  # noqa: S311  # seeded
    for crashes in itertools.count():
        # The attempts get further and further, so one of them ends.
        calls = 25 + 2 * crashes + draw.randrange(8)
        variables = f"PATH={docker.parent}:$PATH CALLS={tmp_path}/{crashes} CALLS_LEFT={calls}"
        code, output = server.attempt(f"{variables} setsid ./manage rotate || exit")
        if "The key is replaced" in output:
            break
        assert code == 137, output
        label = f"label=com.docker.compose.project={server.compose.name}"
        attempt("docker", "kill", *run("docker", "ps", "--quiet", "--filter", label).split())
        server.compose.run("up", "--detach", "--no-recreate", "postgres", "pusher")

    assert crashes > 3
    assert "finished an earlier rotation" in output
    require_working(server)
    newest = server.list_archives()[-1]
    assert [len(epoch["members"]) for epoch in list_epochs(newest)] == [1, 2, 1]
    assert old_key not in read_archive(newest).values()

    # The archive from just after the last epoch may lack its handover, which needs both keys.
    unfinished = next(one for one in server.list_archives() if len(list_epochs(one)) == 3)
    saved = read_archive(unfinished)
    del saved["network/epochs.csv"]
    write_archive(server.home / "backup.tar.gz", saved)
    server.follow("Erase a server")
    assert "./manage rotate" in server.follow("Restore")
    server.run("./manage rotate")
    require_working(server)
    assert list_epochs(server.list_archives()[-1]) == list_epochs(newest)


def test_compacted_prices_restore_once_however_often_they_are_loaded(server):
    """The server gets the keys and the database that were recorded with the last release."""

    def read_tables():
        tables = "epochs", "prices", "packed_reports", "packed_pairs", "packed_ids", "candles"
        return [sorted(server.query(f"TABLE {table}")) for table in tables]

    recorded = RELEASES / LAST_RELEASE
    files = {
        "member/signing.key": (recorded / "data/node-1/signing.key").read_bytes(),
        "network/network.json": (recorded / "data/network.json").read_bytes(),
        ".env": f"COMPOSE_PROJECT_NAME={server.compose.name}".encode(),
    }
    write_archive(server.home / "backup.tar.gz", files)
    server.run("./manage restore ~/backup.tar.gz")
    server.change("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
    psql = "docker compose exec -T postgres psql -U prices_owner -v ON_ERROR_STOP=1 prices"
    server.run(f"{psql} < {recorded}/database.sql; ./manage restore ~/backup.tar.gz")
    before = read_tables()
    assert all(before)

    archive = server.back_up()
    server.run("docker compose down --volumes")
    for _ in range(2):
        server.run(f"./manage restore {archive} {find_prices(archive)}")
    assert read_tables() == before


def test_server_of_the_last_release_keeps_its_keys_through_an_upgrade(server, outside):
    shutil.rmtree(server.clone)
    extract_release(LAST_RELEASE, server.clone)
    server.rename_default_project()
    server.avoid_defaults()
    (server.home / "manifest.yaml").write_text(outside.read_manifest(5))
    server.run(read_block("Check the sources", edits={"./manage sources": "./manage init"}))
    # A server that 0.7.0 created keeps the default project through every upgrade.
    server.run("sed -i /COMPOSE_PROJECT_NAME/d .env")
    server.wait_for_status("\nhealthy")
    entry = server.run("./manage keys 2>/dev/null")
    saved = read_archive(server.back_up())

    shutil.rmtree(server.clone / "node")
    server.pull()
    server.rename_default_project()
    server.refuse("./manage rotate", "build this clone's first")
    server.run("./manage init")
    assert server.run("./manage keys 2>/dev/null") == entry
    assert read_archive(server.list_archives()[-1]).items() >= saved.items()
    server.wait_for_status("\nhealthy")
