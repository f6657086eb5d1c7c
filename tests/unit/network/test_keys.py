from __future__ import annotations

import json
import os
import stat
from pathlib import Path

import pytest

from gossip_price.adapters.keyfiles import KeyFileError, read_key, read_member, write_key
from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.cli import run
from gossip_price.cli.network import make_network
from gossip_price.config.manifest import read_resource
from gossip_price.crypto import get_address
from gossip_price.localnet.overrides import Overrides
from gossip_price.network.document import Peers
from gossip_price.network.epochs import EpochChain, Role, find_role
from gossip_price.network.keys import compute_peer_id, format_address, parse_address
from gossip_price.spec.parse import SpecError
from gossip_price.spec.parts import NetworkSpec

SECRET = bytes.fromhex("4c0883a69102937d6231471b5dbb6204fe5129617082792ae468d01a3f362318")


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "signing.key"


def test_key_is_written_with_mode_0600_and_read_back(path: Path) -> None:
    before = os.umask(0o777)
    try:
        write_key(path, SECRET)
    finally:
        os.umask(before)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert read_key(path) == SECRET
    assert [file.name for file in path.parent.iterdir()] == ["signing.key"]


@pytest.mark.parametrize("kind", ["file", "dangling link", "directory"])
def test_write_key_never_overwrites_an_existing_path(path: Path, kind: str) -> None:
    if kind == "file":
        path.write_text("precious")
    elif kind == "directory":
        path.mkdir()
    else:
        path.symlink_to("nowhere")
    with pytest.raises(KeyFileError, match=r"signing\.key already exists.*never overwritten"):
        write_key(path, SECRET)
    assert [file.name for file in path.parent.iterdir()] == ["signing.key"]
    if kind == "file":
        assert path.read_text() == "precious"


@pytest.mark.parametrize("mode", [0o644, 0o604, 0o620, 0o602, 0o610, 0o777])
def test_rejects_key_accessible_to_others_and_suggests_chmod(path: Path, mode: int) -> None:
    write_key(path, SECRET)
    path.chmod(mode)
    with pytest.raises(KeyFileError, match=f"mode 0{mode:o}.*chmod 600 {path}"):
        read_key(path)


@pytest.mark.parametrize("mode", [0o600, 0o400, 0o700])
def test_accepts_key_accessible_only_to_its_owner(path: Path, mode: int) -> None:
    write_key(path, SECRET)
    path.chmod(mode)
    assert read_key(path) == SECRET


@pytest.mark.parametrize("mode", [0o440, 0o640])
@pytest.mark.parametrize(("owner", "fine"), [(0, True), (1000, False)])
def test_group_readable_key_is_accepted_only_if_owned_by_root(
    path: Path, monkeypatch: pytest.MonkeyPatch, mode: int, owner: int, fine: bool
) -> None:
    write_key(path, SECRET)
    path.chmod(mode)
    real = os.fstat

    def fstat_as(descriptor: int) -> os.stat_result:
        # Fake only the owner, so that the result does not depend on the user running the test.
        fields = list(real(descriptor))
        fields[stat.ST_UID] = owner
        return os.stat_result(fields)

    monkeypatch.setattr("gossip_price.adapters.keyfiles.os.fstat", fstat_as)
    if fine:
        assert read_key(path) == SECRET
    else:
        with pytest.raises(KeyFileError, match="chmod 600"):
            read_key(path)


def test_permissions_of_mounted_secret_are_checked_on_the_link_target(tmp_path: Path) -> None:
    """Kubernetes mounts `signing.key -> ..data/signing.key` and `..data -> ..2024_…`."""
    data = tmp_path / "..2024_01_01"
    data.mkdir()
    write_key(data / "signing.key", SECRET)
    (tmp_path / "..data").symlink_to(data.name)
    link = tmp_path / "signing.key"
    link.symlink_to("..data/signing.key")
    assert read_key(link) == SECRET
    (data / "signing.key").chmod(0o644)
    with pytest.raises(KeyFileError, match=f"mode 0644.*chmod 600 {data}/signing.key"):
        read_key(link)


@pytest.mark.parametrize(
    "content",
    [b"", b"secret-word", SECRET.hex().encode()[:-1], b"\xff" * 64, b"0" * 64, b"f" * 64, SECRET],
)
def test_invalid_key_file_error_does_not_reveal_its_content(path: Path, content: bytes) -> None:
    path.touch(0o600)
    path.write_bytes(content)
    with pytest.raises(KeyFileError, match=r"signing\.key does not contain a valid key") as caught:
        read_key(path)
    message = str(caught.value) + repr(caught.value.__cause__)
    assert "secret-word" not in message
    assert SECRET.hex()[:-1] not in message


def test_missing_file_and_directory_are_reported(path: Path) -> None:
    with pytest.raises(KeyFileError, match=r"signing\.key cannot be read: No such file"):
        read_key(path)
    path.mkdir(0o700)
    with pytest.raises(KeyFileError, match=r"signing\.key"):
        read_key(path)
    with pytest.raises(KeyFileError, match="cannot be written: No such file"):
        write_key(path / "nowhere" / "signing.key", SECRET)


def test_keys_new_and_keys_show_print_the_same_public_values(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    directory = tmp_path / "node" / "0"
    assert run(["keys", "new", "--folder", str(directory)]) == 0
    made = capsys.readouterr().out
    assert run(["keys", "show", "--folder", str(directory)]) == 0
    assert capsys.readouterr().out == made
    signing = read_key(directory / "signing.key")
    identity = read_key(directory / "identity.key")
    assert signing != identity
    assert format_address(get_address(signing)) in made
    assert compute_peer_id(identity) in made
    assert signing.hex() not in made
    assert identity.hex() not in made
    assert run(["keys", "show", "--folder", str(directory), "--json"]) == 0
    shown = json.loads(capsys.readouterr().out)
    assert shown == {
        "address": format_address(get_address(signing)),
        "peerId": compute_peer_id(identity),
    }


@pytest.mark.parametrize("name", ["signing.key", "identity.key"])
def test_keys_new_does_not_touch_a_directory_with_a_key(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], name: str
) -> None:
    (tmp_path / name).write_text("precious")
    assert run(["keys", "new", "--folder", str(tmp_path)]) == 2
    assert "never overwritten" in capsys.readouterr().err
    assert [(file.name, file.read_text()) for file in tmp_path.iterdir()] == [(name, "precious")]


def test_keys_show_reports_the_missing_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["keys", "show", "--folder", str(tmp_path)]) == 2
    message = capsys.readouterr().err
    assert "signing.key cannot be read" in message
    assert "; set --data to a directory with a" in message


def test_network_new_creates_keys_and_a_document_that_lists_them(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = ["--pairs", "ETH-USD,BTC-USD", "--interval", "15s", "--settle", "5s"]
    options += ["--members", "5", "--minimum-signers", "4"]
    assert run(["network", "new", *options, "--folder", str(tmp_path / "net")]) == 0
    network = read_network(tmp_path / "net" / "network.json")
    document = EpochChain(network.epochs).newest
    message = capsys.readouterr().out
    assert document.hash.hex() in message
    assert "4 of 5" in message
    assert document.pairs == ("BTC-USD", "ETH-USD")
    assert (document.interval, document.settle) == (15, 5)
    assert document.start % 15 == 0
    for number in range(5):
        member = read_member(tmp_path / "net" / f"node-{number + 1}")
        assert find_role(document, parse_address(member.address), member.peer_id) is Role.MEMBER
        assert document.members[number] == member, "directories are not in roster order"


def test_two_networks_never_share_an_id(tmp_path: Path) -> None:
    first, second = (make_network(tmp_path / name, NetworkSpec()) for name in "ab")
    assert first.file.epochs[0].network_id != second.file.epochs[0].network_id


def test_network_new_options_override_the_file(tmp_path: Path) -> None:
    file = Path(__file__).parents[3] / "examples" / "everything.yaml"
    overrides = Overrides({"spec.nodes.count": 4, "spec.consensus.minimumSigners": 3})
    spec = overrides.apply_to(read_resource(file)).spec
    assert (spec.nodes.count, spec.consensus.minimum_signers, len(spec.listed_pairs)) == (4, 3, 3)
    network = make_network(tmp_path / "net", spec)
    assert network.file.peers.bootstrap == spec.access.peers.bootstrap
    assert read_network(tmp_path / "net" / "network.json") == network.file


def test_network_new_reports_every_problem_and_creates_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    directory = tmp_path / "net"
    options = ["--interval", "often", "--members", "2", "--pairs", "eth"]
    assert run(["network", "new", "--folder", str(directory), *options]) == 2
    message = capsys.readouterr().err
    for name in ("--interval", "--nodes", "--pairs"):
        assert f"gossip-price network: {name}" in message
    assert not directory.exists()


def test_network_new_records_the_bootstrap_address(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = ["--folder", str(tmp_path / "net"), "--bootstrap", "/dns4/bootstrap/tcp/8000"]
    assert run(["network", "new", *options]) == 0
    (known,) = read_network(tmp_path / "net" / "network.json").peers.bootstrap
    peer_id = compute_peer_id(read_key(tmp_path / "net" / "bootstrap" / "identity.key"))
    assert known == f"/dns4/bootstrap/tcp/8000/p2p/{peer_id}"
    with pytest.raises(SystemExit):
        run(["network", "new", "--folder", str(tmp_path / "b"), "--bootstrap", "bootstrap:8000"])
    assert "/dns4/host.example/tcp/8000" in capsys.readouterr().err


def test_network_new_with_keep_leaves_an_existing_network_unchanged(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    command = ["network", "new", "--keep", "--folder", str(tmp_path)]
    assert run(command) == 0
    before = (tmp_path / "network.json").read_bytes()
    message = capsys.readouterr().out
    assert run(command) == 0
    assert (tmp_path / "network.json").read_bytes() == before
    assert capsys.readouterr().out == message


def test_network_new_never_overwrites_a_network(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["network", "new", "--folder", str(tmp_path)]) == 0
    before = (tmp_path / "network.json").read_bytes()
    assert run(["network", "new", "--folder", str(tmp_path)]) == 2
    assert "already exists" in capsys.readouterr().err
    assert (tmp_path / "network.json").read_bytes() == before


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (None, r"-f .*network.yaml: cannot be read \(No such file .*\); pass a PriceNetwork"),
        ("a: [", "network.yaml: line 1: invalid YAML"),
        ("spec: 5", "spec: got 5"),
        ("spec: {price: 5}", "spec.price: got 5"),
    ],
)
def test_option_does_not_hide_an_invalid_file(
    tmp_path: Path, text: str | None, message: str
) -> None:
    path = tmp_path / "network.yaml"
    if text is not None:
        path.write_text(text)
    with pytest.raises(SpecError, match=message):
        Overrides({"spec.price.interval": "15s"}).apply_to(read_resource(path))


def test_network_file_is_replaced_without_leaving_temporary_files(tmp_path: Path) -> None:
    network = make_network(tmp_path, NetworkSpec()).file
    changed = type(network)(network.epochs, Peers(admitted=("x",)))
    write_network(tmp_path / "network.json", changed)
    assert read_network(tmp_path / "network.json") == changed
    assert not list(tmp_path.glob(".network*"))
