"""How `up` handles its options, manifest and data directory before starting any process."""

from __future__ import annotations

import argparse
import asyncio
import json
import random
import re
import shlex
import socket
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from gossip_price.cli import run, up
from gossip_price.config.settings import load_settings
from gossip_price.localnet.data_directory import DataDirectory, DataDirectoryError, LocalNetwork
from gossip_price.localnet.display import Display
from gossip_price.localnet.feed_choice import make_feed_source
from gossip_price.localnet.launch import Launch, LaunchError, LaunchOptions
from gossip_price.localnet.overrides import Overrides
from gossip_price.localnet.processes import (
    Layout,
    clean_environment,
    make_feed_child,
    make_node_children,
)
from gossip_price.localnet.supervisor import Exited, Line
from gossip_price.localnet.tcp_ports import choose_ports, is_free
from gossip_price.localnet.variables import select_variables
from gossip_price.markets.presets import PRESETS, make_coinbase_like
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.network.member_names import NAMES_FILE, decode_names
from gossip_price.network.pairs import are_all_real, make_sample_pairs
from gossip_price.parsing.problems import ProblemsError
from gossip_price.spec.node_settings import SERVING, STORAGE, make_price_variables, make_variables
from gossip_price.spec.parts import PriceNetwork, PricePart

COMMAND = ("gossip-price",)
LAYOUT = Layout(8080, (21_000, 21_001, 21_002, 21_003, 21_004), 21_005)
SECRET = "hunter2"
ROOT = Path(__file__).parents[3]


def parse(*options: str) -> LaunchOptions:
    parser = argparse.ArgumentParser()
    up.configure(parser)
    return up.make_launch_options(parser.parse_args(options))


def load_or_create(options: LaunchOptions) -> LocalNetwork:
    """Load or create the network as a launch does, then unlock the data directory."""

    async def take() -> LocalNetwork:
        directory = DataDirectory.open(options.data)
        try:
            return Launch(options)._load_or_create_network(directory)[0]
        finally:
            directory.close()

    return asyncio.run(take())


def write_resource(path: Path, spec: dict[str, Any]) -> Path:
    resource = {"apiVersion": "gossip-price.io/v1alpha1", "kind": "PriceNetwork"}
    path.write_text(json.dumps({**resource, "metadata": {"name": "x"}, "spec": spec}))
    return path


def test_defaults_to_four_nodes_and_15_second_rounds(tmp_path: Path) -> None:
    document = load_or_create(parse("--data", str(tmp_path))).file.epochs[0]
    assert (len(document.members), document.interval, document.settle) == (4, 15, 30)
    assert (document.minimum_signers, document.skew) == (3, 5)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--for", "1:30"], "1:30 is ambiguous"),
        (["--for", "-1"], "argument --for"),
        (["--feed", "ftp://host"], "argument --feed: got 'ftp://host', expected auto, live"),
        (["--feed", "Live"], "argument --feed: got 'Live'"),
        (["--port", "70000"], "argument --port: got '70000', expected a port"),
        (["--feed", "50%"], "argument --feed: got '50%'"),
        (["--database", ""], "argument --database: the database URL is empty; expected postgresql"),
        (["--database", f"mysql://u:{SECRET}@h/d"], "argument --database: the database URL"),
    ],
)
def test_invalid_option_exits_2_and_shows_allowed_values(
    options: list[str], expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as ended:
        parse(*options)
    errors = capsys.readouterr().err
    assert ended.value.code == 2
    assert expected in errors
    assert SECRET not in errors


def test_reports_all_invalid_overrides_by_option_name(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    data = tmp_path / "data"
    options = ["--nodes", "four", "--interval", "0s", "--settle", "soon", "--pairs", "eth"]
    options += ["--minimum-signers", "0"]
    assert run(["up", "--feed", "simulated", "--data", str(data), *options]) == 2
    errors = capsys.readouterr().err
    for words in (
        "--nodes: got 'four', expected a valid integer",
        "--interval: got '0s', expected a value greater than or equal to 1",
        "--settle: got 'soon', expected a duration such as 30s",
        "--minimum-signers: got 0, expected a value greater than or equal to 1",
        "--pairs: got 'ETH', expected BASE-QUOTE",
    ):
        assert words in errors
    assert not data.exists()


def test_up_reuses_network_created_by_network_new(tmp_path: Path) -> None:
    options = ["--members", "5", "--pairs", "BTC-USD", "--interval", "20s"]
    assert run(["network", "new", "--folder", str(tmp_path), *options]) == 0
    document = load_or_create(parse("--data", str(tmp_path))).file.epochs[0]
    assert (len(document.members), document.interval) == (5, 20)
    requested = load_or_create(parse("--data", str(tmp_path), "--nodes", "5", "--pairs", "BTC-USD"))
    assert requested.file.epochs == (document,)
    differ = "pairs: ETH-USD requested, but the existing network has BTC-USD"
    with pytest.raises(LaunchError, match=differ):
        load_or_create(parse("--data", str(tmp_path), "--pairs", "ETH-USD"))


def test_rejects_unsafe_network_and_names_the_option(tmp_path: Path) -> None:
    with pytest.raises(ProblemsError, match=r"^--nodes: got 2, expected at least 3"):
        load_or_create(parse("--data", str(tmp_path), "--nodes", "2"))
    with pytest.raises(ProblemsError, match=r"^--minimum-signers: got 2, expected at least 3"):
        load_or_create(parse("--data", str(tmp_path), "--minimum-signers", "2"))


def test_reuses_existing_network_when_no_option_conflicts(tmp_path: Path) -> None:
    first = load_or_create(parse("--data", str(tmp_path), "--nodes", "7", "--interval", "20s"))
    assert len(first.nodes) == 7
    assert load_or_create(parse("--data", str(tmp_path))) == first
    assert load_or_create(parse("--data", str(tmp_path), "--nodes", "7")) == first


def test_lists_conflicting_options_and_suggests_a_new_directory(
    tmp_path: Path,
) -> None:
    data = tmp_path / "data"
    load_or_create(parse("--data", str(data)))
    (tmp_path / "data-2").mkdir()
    options = "--nodes 5 --interval 1m --settle 10s --minimum-signers 4"
    with pytest.raises(LaunchError) as refused:
        load_or_create(parse("--data", str(data), *options.split()))
    assert refused.value.code == 2
    assert str(refused.value).splitlines() == [
        f"{data} contains a network with different settings:",
        "  nodes: 5 requested, but the existing network has 4",
        "  interval: 1m requested, but the existing network has 15s",
        "  settle: 10s requested, but the existing network has 30s",
        "  minimum signers: 4 requested, but the existing network has 3",
        f"to create a new network, pass --data {data}-3; to keep using this one, omit the"
        " conflicting settings, or apply them first with `gossip-price network next`",
    ]
    assert load_or_create(parse("--data", f"{data}-3", *options.split()))


def test_options_override_the_manifest(tmp_path: Path) -> None:
    file = write_resource(tmp_path / "n.yaml", {"pairs": ["BTC-USD"], "nodes": {"count": 7}})
    data = str(tmp_path / "data")
    network = load_or_create(parse("--data", data, "-f", str(file), "--nodes", "5"))
    document = network.file.epochs[0]
    assert (len(network.nodes), document.interval) == (5, 600)
    assert document.pairs == ("BTC-USD",)
    with pytest.raises(LaunchError, match="nodes: 7 requested"):
        load_or_create(parse("--data", data, "-f", str(file)))
    other = write_resource(tmp_path / "o.yaml", {"nodes": {"count": 5}})
    differ = "pairs: ETH-USD requested, but the existing network has BTC-USD"
    with pytest.raises(LaunchError, match=differ):
        load_or_create(parse("--data", data, "-f", str(other)))


@pytest.mark.parametrize(
    ("given", "pairs"),
    [
        (["ETH-USD"], ("ETH-USD",)),
        (["ETH-USD, BTC-USD"], ("BTC-USD", "ETH-USD")),
        (["ETH-USD", "BTC-USD"], ("BTC-USD", "ETH-USD")),
        (["3"], ("BTC-USD", "ETH-USD", "SOL-USD")),
        (["200"], tuple(sorted(make_sample_pairs(200)))),
    ],
)
def test_pairs_option_accepts_names_or_a_count(
    tmp_path: Path, given: list[str], pairs: tuple[str, ...]
) -> None:
    options = [part for text in given for part in ("--pairs", text)]
    network = load_or_create(parse("--data", str(tmp_path), *options))
    assert network.file.epochs[0].pairs == pairs
    assert load_or_create(parse("--data", str(tmp_path), *options)) == network


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("0", "--pairs: .*expected .*at least 1"),
        ("12501", "--pairs: got 12501 pairs, expected at most 12500 for 4 nodes"),
        ("999999999", "--pairs: .*expected .*at most 50000"),
        ("3,ETH-USD", "--pairs: got '3', expected BASE-QUOTE"),
        ("ETH-USD,", "--pairs: got '', expected BASE-QUOTE"),
    ],
)
def test_rejects_invalid_pairs(tmp_path: Path, given: str, expected: str) -> None:
    with pytest.raises(ProblemsError, match=expected):
        load_or_create(parse("--data", str(tmp_path), "--pairs", given))


def test_large_sample_includes_fictitious_pairs() -> None:
    assert are_all_real(make_sample_pairs(20))
    assert are_all_real(("C98-USD", "ETH-C98"))
    assert not are_all_real(make_sample_pairs(200))
    assert len(set(make_sample_pairs(12_500))) == 12_500


def test_long_pair_list_is_abbreviated(tmp_path: Path) -> None:
    load_or_create(parse("--data", str(tmp_path), "--pairs", "200"))
    differ = (
        r"pairs: BTC-USD requested, but the existing network has 200 pairs \(AAVE-USD … ZEC-USD\)"
    )
    with pytest.raises(LaunchError, match=differ):
        load_or_create(parse("--data", str(tmp_path), "--pairs", "BTC-USD"))


def test_documented_commands_work_after_a_default_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    texts = [(ROOT / name).read_text() for name in ("docs/start/tour.md", "examples/network.yaml")]
    lines = [line for text in texts for line in re.findall(r"make run ARGS='([^'…]+)'", text)]
    assert len(lines) >= 4
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    monkeypatch.chdir(tmp_path)
    for line in ["", *lines]:
        load_or_create(parse(*shlex.split(line)))


def test_manifest_has_no_fallback_to_simulated_prices() -> None:
    manifest = "-f", str(ROOT / "examples" / "network.yaml")
    assert parse().feed == "auto"
    assert parse(*manifest).feed == "live"
    assert parse(*manifest, "--feed", "simulated").feed == "simulated"


def test_error_names_missing_manifest() -> None:
    with pytest.raises(ProblemsError, match=r"^-f nowhere.yaml: cannot be read \(No such file"):
        parse("-f", "nowhere.yaml")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "the file is empty; expected `name: value` lines"),
        ("- a", "the file contains a list; expected `name: value` lines"),
        ("spec:\n  a: 1\n b: 2", "line 3: invalid YAML: "),
        ("kind: PriceNetwork", "metadata: required but not set"),
        ("spec: {nodes: {count: 0}}", "spec.nodes.count: got 0, expected a value greater than"),
    ],
)
def test_manifest_errors_include_the_file_name(tmp_path: Path, text: str, expected: str) -> None:
    file = tmp_path / "n.yaml"
    file.write_text(text)
    with pytest.raises(ProblemsError) as refused:
        load_or_create(
            parse("--data", str(tmp_path / "data"), "-f", str(file), "--interval", "20s")
        )
    assert f"{file}: {expected}" in str(refused.value)
    assert "--interval" not in str(refused.value)


def test_rejects_spec_that_is_not_a_mapping() -> None:
    with pytest.raises(ProblemsError):
        Overrides({"spec.nodes.count": 4}).apply_to({"spec": "no"})
    with pytest.raises(ProblemsError):
        Overrides({"spec.nodes.count": 4}).apply_to({"spec": {"nodes": "no"}})


def test_labels_follow_member_numbers_of_new_epoch(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    network = load_or_create(parse("--data", str(tmp_path), "--nodes", "5"))
    removed = network.nodes[1].member.address
    directory = DataDirectory.open(tmp_path)
    display = Display(json=False)
    display.set_network(directory, network)
    display.handle_event(Exited("node-3", "exit code 1", 0.5))
    file = str(tmp_path / "network.json")
    assert run(["network", "next", file, "--remove", removed, "--proven"]) == 0
    display.handle_event(Line("node-1", '{"event": "epoch_entered", "epoch": 2}'))
    display.handle_event(Exited("node-2", "exit code 1", 0.5))
    display.handle_event(Exited("node-3", "exit code 1", 0.5))
    directory.close()
    labels = re.findall(r"(node-.*) exited", capsys.readouterr().out)
    assert labels == ["node-3 (member 2)", "node-2", "node-3 (member 1)"]


def test_rejects_directory_with_keys_of_another_network(tmp_path: Path) -> None:
    for name in ("a", "b"):
        load_or_create(parse("--data", str(tmp_path / name)))
    (tmp_path / "a" / "network.json").replace(tmp_path / "b" / "network.json")
    with pytest.raises(DataDirectoryError, match="the keys do not match the members"):
        load_or_create(parse("--data", str(tmp_path / "b")))


@pytest.mark.parametrize("leftover", ["node-2/journal.sqlite", "postgres"])
def test_lost_network_file_is_not_replaced_by_a_new_network(tmp_path: Path, leftover: str) -> None:
    load_or_create(parse("--data", str(tmp_path)))
    (tmp_path / leftover).mkdir()
    (tmp_path / "network.json").unlink()
    before = sorted(tmp_path.rglob("*"))
    with pytest.raises(DataDirectoryError) as refused:
        load_or_create(parse("--data", str(tmp_path), "--nodes", "5"))
    assert str(refused.value).startswith(f"{tmp_path}/network.json is missing, but a network has")
    for words in (f"({tmp_path}/{leftover} exists)", "from a backup", "choose another directory"):
        assert words in str(refused.value)
    assert sorted(tmp_path.rglob("*")) == before


def test_unusable_key_error_names_the_file_and_the_fix(tmp_path: Path) -> None:
    load_or_create(parse("--data", str(tmp_path)))
    key = tmp_path / "node-2" / "signing.key"
    key.chmod(0o644)
    with pytest.raises(
        DataDirectoryError, match=r"; remedy: chmod 600 \S+, or choose another directory"
    ):
        load_or_create(parse("--data", str(tmp_path)))
    key.unlink()
    with pytest.raises(DataDirectoryError) as refused:
        load_or_create(parse("--data", str(tmp_path)))
    assert str(refused.value) == (
        f"key file {key} cannot be read: No such file or directory; restore it from a backup,"
        " or choose another directory, or delete this one (which also deletes its prices)"
    )


def test_reuses_keys_after_interrupted_creation(tmp_path: Path) -> None:
    first = load_or_create(parse("--data", str(tmp_path)))
    (tmp_path / "network.json").unlink()
    second = load_or_create(parse("--data", str(tmp_path)))
    assert [node.member.address for node in second.nodes] == [
        node.member.address for node in first.nodes
    ]


def test_data_directory_has_one_owner_at_a_time(tmp_path: Path) -> None:
    directory = DataDirectory.open(tmp_path)
    for written in (b"", b"\xff"):
        (tmp_path / ".lock").write_bytes(written)
        with pytest.raises(
            DataDirectoryError, match=r"in use by another gossip-price \(process .+\)"
        ):
            DataDirectory.open(tmp_path)
    directory.close()
    DataDirectory.open(tmp_path).close()


def test_reports_directory_that_cannot_be_created(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(DataDirectoryError, match=r"cannot write to .*; choose another directory"):
        DataDirectory.open(tmp_path / "file" / "data")


def test_port_in_use_error_suggests_port_option(tmp_path: Path) -> None:
    async def choose() -> Layout:
        with socket.socket() as other:
            other.bind(("127.0.0.1", 0))
            other.listen()
            port = other.getsockname()[1]
            return Launch(parse("--port", str(port - 2)))._choose_layout(4)

    with pytest.raises(LaunchError, match=r"is in use; choose another first port with --port"):
        asyncio.run(choose())


def test_chosen_ports_are_distinct_free_and_not_excluded() -> None:
    ports = choose_ports(20, random.Random(3), taken=range(20_000, 31_000))  # noqa: S311 # seeded
    assert len(set(ports)) == 20
    assert all(31_000 <= port < 32_000 and is_free(port) for port in ports)


def test_generated_environments_are_valid_node_settings(tmp_path: Path) -> None:
    network = load_or_create(parse("--data", str(tmp_path)))
    source = make_coinbase_like("simulated", "http://127.0.0.1:9", simulated=True)
    bootstrap, *nodes = make_node_children(
        COMMAND,
        clean_environment({"PATH": "/bin", "GP_SOURCES": "mine"}),
        network,
        LAYOUT,
        network_path=tmp_path / "network.json",
        database=f"postgresql://u:{SECRET}@h/d",
        prices=make_price_variables(PricePart(sources=(PRESETS["coinbase"], source))),
        access="Private",
    )
    assert load_settings(bootstrap.environment).bootstrap
    assert "GP_DATABASEURL" not in bootstrap.environment
    for number, child in enumerate(nodes, 1):
        settings = load_settings(child.environment)
        assert settings.sources == (PRESETS["coinbase"], source)
        assert settings.http_addr == ("127.0.0.1", 8080 + number)
        assert settings.connection_addr == f"/ip4/127.0.0.1/tcp/{21_000 + number}"
        full = f"/ip4/127.0.0.1/tcp/21000/p2p/{network.bootstrap_peer_id}"
        assert settings.bootstrap_addr == (full,)
        assert child.environment["PATH"] == "/bin"
        assert SECRET not in repr(child)


def test_nodes_share_a_new_pool_seed_unless_the_user_has_one(tmp_path: Path) -> None:
    network = load_or_create(parse("--data", str(tmp_path)))

    def find_seed(**settings: str) -> bytes:
        _, *nodes = make_node_children(
            COMMAND,
            {},
            network,
            LAYOUT,
            network_path=tmp_path / "network.json",
            database="postgresql://h/d",
            prices={},
            access="Private",
            settings=select_variables(settings, json=False),
        )
        (seed,) = {load_settings(child.environment).pool_seed for child in nodes}
        return seed.get_secret_value()

    assert find_seed() != find_seed()
    assert find_seed(GP_POOL_SEED="a" * 16) == b"a" * 16


def test_feed_command_names_the_network_file() -> None:
    child = make_feed_child(COMMAND, {}, LAYOUT, Path("/data/network.json"))
    assert child.command[1:] == ("feed", "--port", "21005", "--network=/data/network.json")


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("http://h:1", "http://h:1/v2/exchange-rates?currency=ETH"),
        ("http://h:1/", "http://h:1/v2/exchange-rates?currency=ETH"),
        ("https://h/rates?of={base}", "https://h/rates?of=ETH"),
    ],
)
def test_feed_url_without_path_gets_coinbase_path(url: str, expected: str) -> None:
    assert make_feed_source(url).expand("ETH-USD").url == expected


@pytest.mark.parametrize(
    ("name", "cause"),
    [("x" * 300, "File name too long"), ("file/d", "Not a directory"), ("loop", "symbolic links")],
    ids=["long", "file", "loop"],
)
def test_an_unusable_data_path_is_reported_in_one_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], name: str, cause: str
) -> None:
    (tmp_path / "file").touch()
    (tmp_path / "loop").symlink_to("loop")
    assert run(["up", "--feed", "simulated", "--data", str(tmp_path / name)]) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert f"--data {tmp_path / name}: " in line
    assert cause in line


def test_a_missing_postgres_version_leaves_the_directory_unchanged(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "postgres" / "data").mkdir(parents=True)
    (tmp_path / "postgres" / "data" / "PG_VERSION").write_text("98\n")
    before = sorted(tmp_path.rglob("*"))
    assert run(["up", "--feed", "simulated", "--data", str(tmp_path)]) == 1
    assert "brew install postgresql@98" in capsys.readouterr().err
    assert sorted(tmp_path.rglob("*")) == before


def test_price_bounds_are_kept_until_a_manifest_changes_them(tmp_path: Path) -> None:
    # A run without the manifest has other sources, so the limits on them are not kept.
    entry = {"name": "ETH-USD", "maxPrice": 9, "minSources": 1}
    bounded = write_resource(tmp_path / "a.yaml", {"pairs": [entry]})
    plain = write_resource(tmp_path / "b.yaml", {})
    limits = parse_bounds({"ETH-USD": {"maxPrice": 9}})
    for file, expected in ((bounded, limits), (None, limits), (plain, {}), (bounded, limits)):
        load_or_create(parse("--data", str(tmp_path), *(("-f", str(file)) if file else ())))
        with closing(DataDirectory.open(tmp_path)) as directory:
            assert directory.read_bounds() == expected


class ReachedPortsError(Exception):
    """Ends a launch that has accepted its directory, before it starts or contacts anything."""


@pytest.mark.parametrize(
    ("had_manifest", "kind", "feed", "is_refused"),
    [
        (True, "real", "auto", True),
        (True, "real", "live", True),
        (True, None, "auto", True),
        (True, "real", "http://127.0.0.1:1", False),
        (True, "simulated", "auto", False),
        (True, None, "simulated", False),
        (False, "real", "auto", False),
    ],
)
def test_default_source_does_not_replace_a_forgotten_manifest(
    tmp_path, monkeypatch, had_manifest, kind, feed, is_refused
) -> None:
    def stop(*_):
        raise ReachedPortsError

    def is_accepted(*options: str) -> bool:
        async def launch() -> None:
            await Launch(parse("--data", str(data), *options)).run()

        with pytest.raises((ReachedPortsError, LaunchError)) as ended:
            asyncio.run(launch())
        if isinstance(ended.value, LaunchError):
            assert ended.value.code == 2
            assert f"with -f, or delete {data / 'needs-manifest'}" in str(ended.value)
        return ended.type is ReachedPortsError

    monkeypatch.setattr(Launch, "_find_psql", lambda _: "psql")
    monkeypatch.setattr(Launch, "_choose_layout", stop)
    data = tmp_path / "data"
    manifest = ("-f", str(write_resource(tmp_path / "a.yaml", {}))) if had_manifest else ()
    assert is_accepted(*manifest)
    if kind:
        (data / "price-kind").write_text(kind)
    assert is_accepted("--feed", feed) is not is_refused
    assert is_accepted(*manifest)
    (data / "needs-manifest").unlink(missing_ok=True)
    assert is_accepted("--feed", feed)


def test_pairs_option_keeps_bands(tmp_path: Path) -> None:
    spec = {"pairs": [{"name": "ETH-USD", "band": True}, "BTC-USD"]}
    data = "--data", str(tmp_path), "--pairs", "ETH-USD"
    banded = "-f", str(write_resource(tmp_path / "a.yaml", spec))
    first = load_or_create(parse(*data, *banded))
    assert first.file.epochs[0].pairs == ("ETH-USD", "ETH-USDHIGH", "ETH-USDLOW")
    assert load_or_create(parse(*data)) == load_or_create(parse(*data, *banded)) == first
    with pytest.raises(LaunchError, match=r"ETH-USD requested, but .* has ETH-USD \(band\)"):
        load_or_create(parse(*data, "-f", str(write_resource(tmp_path / "b.yaml", {}))))
    with pytest.raises(ProblemsError, match="--pairs: the names ETH-USDLOW"):
        load_or_create(parse(*data, "--pairs", "ETH-USDLOW,ETH-USDHIGH"))


def test_api_limits_apply_and_read_replicas_are_ignored(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    spec = {"api": {"rateLimit": 5}, "readReplicas": {"count": 2}}
    options = parse("--data", str(tmp_path), "-f", str(write_resource(tmp_path / "a.yaml", spec)))

    async def load() -> PriceNetwork:
        with closing(DataDirectory.open(tmp_path)) as directory:
            return Launch(options)._load_or_create_network(directory)[1]

    for _ in ("new", "existing"):
        assert make_variables(asyncio.run(load()).spec, SERVING) == {"GP_RATELIMIT": "5"}
        assert "spec.readReplicas: ignored" in capsys.readouterr().err


def test_history_options_apply_to_an_existing_network(tmp_path: Path) -> None:
    load_or_create(parse("--data", str(tmp_path)))
    options = parse("--data", str(tmp_path), "--compact-after", "6h", "--retention", "30d")

    async def load() -> PriceNetwork:
        with closing(DataDirectory.open(tmp_path)) as directory:
            return Launch(options)._load_or_create_network(directory)[1]

    variables = make_variables(asyncio.run(load()).spec, STORAGE)
    assert variables == {"GP_COMPACT_AFTER": "6h", "GP_RETENTION": "30d"}
    with pytest.raises(ProblemsError, match="--retention: got '30', expected a duration with"):
        parse("--retention", "30")


def read_names(directory: Path) -> dict[str, str]:
    return decode_names((directory / NAMES_FILE).read_text("utf-8"))


def test_nodes_are_named_and_the_last_manifest_overrides_that(tmp_path: Path) -> None:
    data = ("--data", str(tmp_path))
    plain = str(write_resource(tmp_path / "plain.yaml", {}))
    network = load_or_create(parse(*data, "-f", plain))
    own = {node.member.address: f"node-{k}" for k, node in enumerate(network.nodes, 1)}
    assert read_names(tmp_path) == own
    given = {min(own): "Zürich"}
    named = str(write_resource(tmp_path / "named.yaml", {"memberNames": given}))
    for options, expected in ((("-f", named), given), ((), given), (("-f", plain), {})):
        assert load_or_create(parse(*data, *options)) == network
        assert read_names(tmp_path) == own | expected


def test_up_and_compose_name_the_nodes_of_an_older_directory(tmp_path: Path) -> None:
    data = ("--data", str(tmp_path))
    load_or_create(parse(*data))
    own = read_names(tmp_path)
    (tmp_path / NAMES_FILE).unlink()
    load_or_create(parse(*data))
    assert read_names(tmp_path) == own
    (tmp_path / NAMES_FILE).unlink()
    assert run(["network", "new", "--keep", *data]) == 0
    assert read_names(tmp_path) == own
    (tmp_path / NAMES_FILE).write_text("{}")
    assert run(["network", "new", "--keep", *data]) == 0
    assert read_names(tmp_path) == {}
