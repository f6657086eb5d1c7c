"""What a running node loads, and the child process that validates its settings."""

from __future__ import annotations

import json
import pickle
import socket
import subprocess
import sys
import urllib.request
from dataclasses import fields
from pathlib import Path

import pytest

from gossip_price.adapters.keyfiles import write_key
from gossip_price.adapters.network_file import write_network
from gossip_price.network.document import NetworkFile
from gossip_price.settings import Settings, load_settings
from support.localnet.live_network import make_environment
from support.protocol.networks import make_network

#: Each takes from half a megabyte to tens of megabytes.
HEAVY = {
    *("pydantic", "pydantic_core", "yaml", "gossip_price.settings", "gossip_price.network.spec"),
    *("libp2p", "trio", "multiaddr", "netaddr", "websockets", "click", "rich", "pygments"),
    *("sqlalchemy", "alembic", "web3", "botocore", "eth_keyfile", "psutil", "cryptography.x509"),
    *("gossip_price.api.openapi", "google.protobuf.text_format"),
}
RUN_NODE = """
import sys
from gossip_price.cli import run
code = run(["node"])
print(*sys.modules, file=sys.stderr)
sys.exit(code)
"""
LOAD = """
import os, pickle, sys
from pathlib import Path
from gossip_price.cli import node_settings
{before}
try:
    result = node_settings.load_config(os.environ, Path("/dev/stdin"))
except Exception as error:
    result = error
pickle.dump(result, sys.stdout.buffer)
"""


@pytest.fixture
def variables(tmp_path: Path) -> dict[str, str]:
    network = make_network(4)
    write_network(tmp_path / "network.json", NetworkFile((network.document,)))
    write_key(tmp_path / "signing.key", network.signing_secrets[0])
    write_key(tmp_path / "identity.key", network.identity_secrets[0])
    return {
        "GP_NETWORK_FILE": str(tmp_path / "network.json"),
        "GP_SIGNINGKEY_FILE": str(tmp_path / "signing.key"),
        "GP_IDENTITYKEY_FILE": str(tmp_path / "identity.key"),
        "GP_JOURNAL_FILE": str(tmp_path / "journal.sqlite"),
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": "127.0.0.1:0",
        "GP_LOGFORMAT": "json",
    }


def load_in_new_process(variables: dict[str, str], config: str, before: str = "") -> object:
    output = subprocess.check_output(
        [sys.executable, "-c", LOAD.format(before=before)],
        input=config.encode(),
        env=make_environment() | variables,
    )
    return pickle.loads(output)  # noqa: S301  # from the script above


def test_a_member_serves_without_loading_heavy_modules(variables: dict[str, str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as feed:
        url = f"http://127.0.0.1:{feed.getsockname()[1]}/{{pair}}"
        variables["GP_SOURCES"] = json.dumps([{"name": "own", "url": url, "path": ["price"]}])
        with subprocess.Popen(
            [sys.executable, "-c", RUN_NODE],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=make_environment() | variables,
        ) as node:
            try:
                events = map(json.loads, node.stdout)
                address = next(one["http"] for one in events if one["event"] == "listening")
                for path in ("/metrics", "/api/v1/status", "/api/v1/network", "/"):
                    urllib.request.urlopen(f"http://{address}{path}", timeout=60).close()
            finally:
                node.terminate()
                loaded = set(node.communicate(timeout=60)[1].split())
    assert node.returncode == 0
    assert "gossip_price.engine" in loaded
    assert not HEAVY & loaded


def test_the_child_returns_the_values_of_every_setting(
    variables: dict[str, str], tmp_path: Path
) -> None:
    call = {"address": "0x" + "11" * 20, "function": "rate()", "decimals": 18}
    chain = {"id": 1, "markets": [{"pair": "ETH-USD", "call": call}]}
    (tmp_path / "proxy").write_text("http://me:hunter2@proxy.example:3128")
    config = {
        "GP_SOURCES": ["kraken", {"name": "rpc", "url": "https://rpc.example/", "chain": chain}],
        "GP_PRICE_BOUNDS": {"ETH-USD": {"minPrice": "0.01"}},
        "GP_DERIVED": {"USD-ETH": "ETH-USD"},
        "GP_SOURCE_PROXY_FILE": str(tmp_path / "proxy"),
        "GP_DATABASEURL": "postgresql://me:hunter2@db.example/prices",
    }
    (tmp_path / "config.yaml").write_text(json.dumps(config))
    settings = load_settings(variables, tmp_path / "config.yaml")
    loaded = load_in_new_process(variables, json.dumps(config))
    assert loaded == settings.make_config()
    for method in ("get_signer", "read_source_proxy", "read_database_url"):
        assert getattr(loaded, method)() == getattr(settings, method)() is not None
    merged = {"source_proxy_file", "signing_key_file"}
    assert {field.name for field in fields(loaded)} == Settings.model_fields.keys() - merged
    assert "hunter2" not in repr(loaded)


def test_the_child_reports_every_problem(variables: dict[str, str]) -> None:
    error = load_in_new_process(variables, "GP_LOGLEVEL: loud\nGP_HTTPADDR_: x")
    assert [problem.path for problem in error.problems] == ["GP_HTTPADDR_", "GP_LOGLEVEL"]


def test_a_killed_child_is_reported(variables: dict[str, str]) -> None:
    kill = "node_settings._validate = lambda *_: os.kill(os.getpid(), 9)"
    error = load_in_new_process(variables, "", before=kill)
    assert isinstance(error, OSError)
    assert "ended with signal 9" in str(error)


def test_settings_load_when_sigchld_is_ignored(variables: dict[str, str]) -> None:
    ignore = "import signal; signal.signal(signal.SIGCHLD, signal.SIG_IGN)"
    loaded = load_in_new_process(variables, "{}", before=ignore)
    assert loaded == load_settings(variables).make_config()
