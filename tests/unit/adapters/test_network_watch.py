"""Watching a network file while it is replaced, partly written, damaged and repaired."""

from __future__ import annotations

import json
import os
import re
import time
from pathlib import Path

import pytest

from gossip_price.adapters import network_file, polled_file
from gossip_price.adapters.network_file import NetworkWatch, read_network, write_network
from gossip_price.network.document import DocumentError, NetworkFile, Peers
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now
from support.protocol.networks import START, SampleNetwork, make_network

FOUR = make_network(4)
FIVE = FOUR.follow(start_index=4, members=5)
SIX = FIVE.follow(start_index=4, members=6)


class ManualClock:
    def __init__(self) -> None:
        self.wall_s = START
        self.mono_ms = 0

    def now(self) -> Now:
        return Now(self.wall_s * 1000, self.mono_ms)


class Follower:
    """A `NetworkWatch` with recorded callbacks and a manual clock."""

    def __init__(self, path: Path, caplog: pytest.LogCaptureFixture) -> None:
        self.path = path
        self.log = caplog
        self.clock = ManualClock()
        self.taken: list[EpochChain] = []
        self.admitted: list[frozenset[str]] = []
        self.announced: list[tuple[str, ...]] = []
        self.rejection: str | None = None
        network = NetworkFile((FOUR.document,))
        write_network(path, network)
        self.watch = NetworkWatch(
            path,
            network,
            EpochChain(network.epochs),
            clock=self.clock,
            take=self.take,
            admit=self.admitted.append,
            announce=self.announced.append,
        )
        self.watch.poll()
        self.taken.clear()

    def take(self, chain: EpochChain) -> None:
        if self.rejection:
            raise DocumentError(self.rejection)
        self.taken.append(chain)

    def poll(self) -> list[str]:
        """Poll twice and return the logged rejection reasons."""
        self.log.clear()
        self.watch.poll()
        self.watch.poll()
        return [
            vars(record)["reason"]
            for record in self.log.records
            if record.msg == "network_file_refused"
        ]


@pytest.fixture
def follower(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> Follower:
    return Follower(tmp_path / "network.json", caplog)


def write(follower: Follower, *networks: SampleNetwork) -> None:
    documents = tuple(network.document for network in networks)
    write_network(follower.path, NetworkFile(documents))


def test_new_epoch_is_applied_once_and_its_members_are_admitted(follower: Follower) -> None:
    write(follower, FOUR, FIVE)
    assert follower.poll() == []
    assert [chain.newest.epoch for chain in follower.taken] == [2]
    assert follower.admitted[-1] == {member.peer_id for member in FIVE.document.members}


def test_an_unchanged_file_is_read_rarely_and_every_change_is_seen(
    follower: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads: list[Path] = []
    read_text = network_file.read_text
    monkeypatch.setattr(
        network_file, "read_text", lambda path, **how: reads.append(path) or read_text(path, **how)
    )
    before = follower.path.stat()
    follower.poll()
    assert len(reads) == 2  # a second write could still get the same timestamp
    follower.clock.mono_ms += 4_000
    follower.poll()
    assert len(reads) == 3
    follower.clock.mono_ms += polled_file.UNREAD_MS_MAX
    follower.poll()
    assert len(reads) == 4

    # An edit in place that keeps the size and the modification time.
    while follower.path.stat().st_ctime_ns == before.st_ctime_ns:
        time.sleep(0.005)
        follower.path.write_bytes(b"?" * before.st_size)
        os.utime(follower.path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert len(follower.poll()) == 1
    write(follower, FOUR, FIVE)
    assert follower.poll() == []
    assert follower.watch.chain.newest.epoch == 2


def test_announced_addresses_are_passed_on_when_they_change(follower: Follower) -> None:
    peer = FOUR.document.members[0].peer_id
    first, second = (f"/ip4/192.0.2.{number}/tcp/8000/p2p/{peer}" for number in (1, 2))
    for announced in ((first,), (first,), ("192.0.2.9",), (second,), ()):
        text = NetworkFile((FOUR.document,)).encode().decode()
        message = text.replace('"announced": []', f'"announced": {json.dumps(announced)}')
        follower.path.write_text(message)
        reasons = follower.poll()
        assert [reason[:54] for reason in reasons] == (
            ["network file: announced: got '192.0.2.9', expected an "]
            if announced == ("192.0.2.9",)
            else []
        )
    assert follower.announced == [(first,), (second,), ()]


def test_a_mounted_configmap_is_followed_through_its_links(tmp_path: Path) -> None:
    for name, documents in (("1", (FOUR,)), ("2", (FOUR, FIVE))):
        (tmp_path / name).mkdir()
        epochs = tuple(network.document for network in documents)
        write_network(tmp_path / name / "network.json", NetworkFile(epochs))
    (tmp_path / "data").symlink_to("1")
    (tmp_path / "network.json").symlink_to("data/network.json")
    taken: list[EpochChain] = []
    watch = NetworkWatch(
        tmp_path / "network.json",
        NetworkFile((FOUR.document,)),
        EpochChain([FOUR.document]),
        clock=ManualClock(),
        take=taken.append,
        admit=lambda peers: None,
        announce=lambda addresses: None,
    )
    watch.poll()
    (tmp_path / "next").symlink_to("2")
    (tmp_path / "next").replace(tmp_path / "data")
    watch.poll()
    assert [chain.newest.epoch for chain in taken] == [1, 2]


def test_partly_written_file_is_logged_once_and_ignored(follower: Follower) -> None:
    write(follower, FOUR, FIVE)
    whole = follower.path.read_bytes()
    follower.path.write_bytes(whole[: len(whole) // 2])
    (reason,) = follower.poll()
    assert reason.startswith("network file: ")
    assert follower.taken == []
    follower.path.write_bytes(whole)
    assert follower.poll() == []
    assert len(follower.taken) == 1
    follower.path.unlink()
    assert len(follower.poll()) == 1


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"\xff", "not UTF-8"),
        (b'{"epochs": [], "peers": {"bootstrap": ["\xff"]}}', "not UTF-8"),
        (b'{"epochs": [], "\xff": 0}', "not UTF-8"),
        (b"\0" * 100, "JSON"),
        (b"", "unexpected end of input"),
        (b"[" * 100_000, "levels of nesting"),
        (b'{"epochs": []}', "at least one"),
        (b" " * 2_000, "limit of 1000 bytes"),
    ],
)
def test_invalid_content_is_logged_once_and_ignored(
    follower: Follower, monkeypatch: pytest.MonkeyPatch, content: bytes, reason: str
) -> None:
    if reason.startswith("limit"):
        monkeypatch.setattr(network_file, "JSON_BYTES_MAX", 1_000)
    follower.path.write_bytes(content)
    (message,) = follower.poll()
    assert reason in message
    assert follower.watch.chain.newest.epoch == 1
    with pytest.raises(DocumentError, match=re.escape(str(follower.path)) + ".*; remedy: "):
        read_network(follower.path)


def test_file_is_logged_each_time_it_disappears(follower: Follower) -> None:
    content = follower.path.read_bytes()
    for _ in range(2):
        follower.path.unlink()
        assert len(follower.poll()) == 1
        follower.path.mkdir()
        assert len(follower.poll()) == 1
        follower.path.rmdir()
        follower.path.write_bytes(content)
        assert follower.poll() == []


def test_file_with_changed_or_missing_epochs_is_rejected(follower: Follower) -> None:
    write(follower, FOUR, FIVE)
    follower.poll()
    write(follower, FOUR)
    (reason,) = follower.poll()
    assert "known epoch 2 is missing" in reason
    write(follower, FOUR, FOUR.follow(start_index=8, members=5))
    (reason,) = follower.poll()
    assert "only append" in reason
    write(follower, FOUR, FIVE, SIX)
    assert follower.poll() == []
    assert [chain.newest.epoch for chain in follower.taken] == [2, 3]


def test_file_is_rejected_if_the_node_keys_contradict_the_roster(follower: Follower) -> None:
    follower.rejection = "member 0x… has another peer id"
    write(follower, FOUR, FIVE)
    assert follower.poll() == ["member 0x… has another peer id"]
    assert follower.admitted[-1] == {member.peer_id for member in FOUR.document.members}


def test_removed_member_loses_admission_on_time_without_a_file_change(
    follower: Follower,
) -> None:
    shrunk = FIVE.follow(start_index=4, members=4)
    write(follower, FOUR, FIVE, shrunk)
    follower.poll()
    follower.clock.wall_s = shrunk.document.start
    follower.poll()
    assert len(follower.admitted[-1]) == 5
    follower.clock.wall_s += FIVE.document.skew + FIVE.document.settle
    follower.poll()
    assert follower.admitted[-1] == {member.peer_id for member in FOUR.document.members}


def test_listeners_in_the_file_are_admitted(follower: Follower) -> None:
    write_network(follower.path, NetworkFile((FOUR.document,), Peers(listeners=("me",))))
    follower.poll()
    assert "me" in follower.admitted[-1]
