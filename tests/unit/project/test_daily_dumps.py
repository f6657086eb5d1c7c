"""`./manage daily` never deletes the last dump before a loss.

The shell code is real. Docker is imitated: a dump is the row of `meta` as `pg_restore` prints it,
and a line for each day. As with compaction, the line of a day in the last week is much longer.
"""

import random
import subprocess
from itertools import pairwise

import pytest

from support.manual import DOCS

DAILY = r"""
set -euo pipefail
for library in "$0"/{backup,daily}.sh; do . "$library"; done
require_setup() { :; }; archive_at_exit() { :; }; archive_changes() { is_incomplete=; }
get_project() { echo 'with space'; }
fail() { echo "$1" >&2; exit 1; }
date() { echo "$DAY"; }
sync() { :; }
dump_prices() { cat; }
postgres() { cat; }
# The command is killed when it has saved its dump.
[ -z "$IS_KILLED" ] || keep_dumps_before_losses() { exit 0; }
command_daily
"""


class Server:
    def __init__(self, home):
        self.directory = home / "gossip-price-dumps/with space"
        self.directory.mkdir(parents=True)
        self.store_id = 1
        self.first_day = 1
        self.day = 0
        self._home = home

    def locate(self, day):
        return self.directory / f"gossip-price-{day:04}.prices.dump"

    def list_dumps(self):
        dumps = self.directory.glob("gossip-price-*.prices.dump")
        return {int(dump.name[13:17]) for dump in dumps}

    def dump_next_day(self):
        self.day += 1
        lines = [f"VALUES (true, '\\x{self.store_id:064x}', '0x{0:064}');"]
        for day in range(self.first_day, self.day + 1):
            width = 5_000 if day > self.day - 7 else 500
            lines.append(str(day).ljust(width, "."))
        return "\n".join(lines)

    def run_daily(self, *, is_killed=False):
        dump = self.dump_next_day()
        variables = {"HOME": self._home, "PATH": "/usr/bin:/bin", "DAY": f"{self.day:04}"}
        variables["IS_KILLED"] = "yes" if is_killed else ""
        command = ["bash", "-c", DAILY, DOCS.parent / "deploy/server/lib"]
        return subprocess.run(
            command, input=dump, env=variables, text=True, check=True, capture_output=True
        ).stderr

    def run_daily_of_0_9_0(self):
        dump = self.dump_next_day()
        self.locate(self.day).write_text(dump)
        dumps = [self.locate(day) for day in sorted(self.list_dumps())]
        for old, following in pairwise(dumps[:-6]):
            if following.stat().st_size * 10 >= old.stat().st_size * 9:
                old.unlink()

    def replace_database(self):
        """The node stores the last week again."""
        self.store_id += 1
        self.first_day = max(self.first_day, self.day - 5)

    def delete_prices(self):
        self.first_day = self.day + 1


@pytest.fixture
def server(tmp_path):
    return Server(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_keeps_a_week_and_the_last_dump_before_each_loss(server, seed):
    chance = random.Random(seed)  # noqa: S311  # test data
    others = [server.directory / name for name in ("mine.prices.dump", "gossip-price-1.tar.gz")]
    for other in others:
        other.touch()
    losses = dict.fromkeys(chance.sample(range(8, 13), seed % 3), server.replace_database)
    if seed % 2:
        losses[chance.randrange(13, 16)] = server.delete_prices

    leftovers = set()
    for day in range(1, 27):
        is_killed = day - 1 in losses and chance.random() < 0.5
        server.run_daily(is_killed=is_killed)
        if is_killed:
            leftovers.add(day - 7)  # It looks like a dump that 0.9.0 has kept.
        assert server.list_dumps() >= {lost for lost in losses if lost <= day}
        if day in losses:
            losses[day]()
    assert server.list_dumps() == {*losses, *leftovers, *range(20, 27)}
    assert all(other.exists() for other in others)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lose", "days_until_upgrade"),
    # After the last of these days, 0.9.0 would delete the dump.
    [(Server.replace_database, days) for days in (0, 3, 8, 12)]
    + [(Server.delete_prices, days) for days in (0, 3, 18)],
)
def test_keeps_the_dump_that_the_last_release_left(server, lose, days_until_upgrade):
    for _ in range(20):
        server.run_daily_of_0_9_0()
    lose(server)
    for _ in range(days_until_upgrade):
        server.run_daily_of_0_9_0()
    for _ in range(9):
        server.run_daily()
    assert server.list_dumps() == {20, *range(server.day - 6, server.day + 1)}


@pytest.mark.slow
def test_retention_keeps_no_dump_but_the_user_can(server):
    for day in range(1, 21):
        server.first_day = max(1, day - 9)
        assert server.run_daily() == ""
        if day == 5:
            server.locate(5).with_suffix(".dump.keep").touch()
    assert server.list_dumps() == {5, *range(14, 21)}


def test_loss_is_reported_once_and_at_the_next_dump(server):
    server.run_daily()
    server.replace_database()
    assert f"{server.locate(1)} stays until you delete it" in server.run_daily()
    assert server.run_daily() == ""


def test_dump_before_an_unreadable_one_is_kept(server):
    server.run_daily()
    server.run_daily()
    server.locate(2).write_bytes(bytes(20_000))
    server.run_daily()
    assert server.locate(1).with_suffix(".dump.keep").exists()
