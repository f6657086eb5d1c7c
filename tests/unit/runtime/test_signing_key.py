"""A node's signer and journal at startup. Every case ends before the node opens a socket."""

import asyncio
import re
import signal
from contextlib import closing
from dataclasses import dataclass

import pytest

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.keyfiles import read_key
from gossip_price.adapters.signer import remote
from gossip_price.cli import run
from gossip_price.config.settings import load_settings
from gossip_price.crypto import get_address
from gossip_price.localnet.data_directory import DataDirectory
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.network.epochs import EpochChain
from gossip_price.runtime import journal_wait
from gossip_price.runtime.signing_key import open_signing_key
from gossip_price.spec.node_settings import make_price_variables
from gossip_price.spec.parse import make_resource, parse_network
from gossip_price.spec.parts import PricePart
from support.signers.fake_web3signer import FakeWeb3Signer
from support.signers.keystores import write_keystore

OTHER = 32 * b"\1"


@dataclass
class Node:
    variables: dict[str, str]
    secret: bytes
    chain: EpochChain


@pytest.fixture
def service():
    with FakeWeb3Signer().serve() as served:
        yield served


@pytest.fixture
def node(tmp_path, service):
    directory = DataDirectory.open(tmp_path / "data")
    network = directory.create(parse_network(make_resource({})).spec, start=1_700_000_000)
    directory.close()
    source = make_coinbase_like("simulated", f"{service.url}/", simulated=True)
    variables = {
        "GP_NETWORK_FILE": str(directory.network_path),
        "GP_IDENTITYKEY_FILE": str(network.nodes[0].identity_key),
        "GP_JOURNAL_FILE": str(tmp_path / "journal"),
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": "127.0.0.1:0",
        **make_price_variables(PricePart(sources=(source,))),
    }
    secret = read_key(network.nodes[0].signing_key)
    return Node(variables, secret, EpochChain(network.file.epochs))


@pytest.fixture
def start(node, monkeypatch, capsys):
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", ())
    monkeypatch.setattr("gossip_price.system.log_format.configure_logs", lambda *_: None)

    def run_node(**variables):
        with monkeypatch.context() as patch:
            for name, value in (node.variables | variables).items():
                patch.setenv(name, value)
            return f"{run(['node'])}: {capsys.readouterr().err}"

    return run_node


@pytest.mark.parametrize("scheme", ["keystore", "web3signer"])
def test_wrong_key_is_refused(start, node, service, tmp_path, scheme):
    locate = (
        service.add_key if scheme == "web3signer" else lambda key: write_keystore(tmp_path, key)
    )
    expected = f"0x{get_address(node.secret).hex()}"
    refusal = start(GP_SIGNER=locate(OTHER), GP_SIGNER_ADDRESS=expected)
    assert refusal.startswith("2: ")
    assert f"but {expected} is expected" in refusal.lower()
    assert start(GP_SIGNER=locate(OTHER)).startswith("2: peer ID ")
    assert not (tmp_path / "journal").exists(), "the wrong key must not claim the journal"
    SqliteJournal(
        tmp_path / "journal", address=get_address(OTHER), chain=node.chain, now_ms=0
    ).close()
    assert start(GP_SIGNER=locate(node.secret)).startswith("2: journal ")


def test_unavailable_signer_exits_for_a_restart(start, node, service):
    service.error_rate = 1
    refusal = start(GP_SIGNER=service.add_key(node.secret))
    assert refusal.startswith(f"1: Web3Signer at {service.url}: status 500")


def test_invalid_settings_never_show_a_key(start, node):
    file = node.variables["GP_IDENTITYKEY_FILE"]
    refusal = start(GP_SIGNER=OTHER.hex(), GP_SIGNER_ADDRESS=OTHER.hex(), GP_SIGNINGKEY_FILE=file)
    for problem in ("must be one of", "40 hexadecimal digits", "cannot be combined with GP_SIGNER"):
        assert problem in refusal
    assert "010101" not in refusal
    assert "needs a signing key" in start(GP_SIGNER_ADDRESS="0x" + "1" * 40)


async def test_shutdown_does_not_wait_for_the_signer(node, service):
    service.latency_s = 60
    settings = load_settings(node.variables | {"GP_SIGNER": service.add_key(node.secret)})
    asyncio.get_running_loop().call_later(0.05, (stop := asyncio.Event()).set)
    async with open_signing_key(settings, stop) as key:
        assert key is None


@pytest.mark.parametrize(
    ("action", "result"),
    [("release", "2: journal "), ("keep", "1: journal .*in use by another"), ("stop", "0: ")],
)
def test_node_waits_for_its_journal(start, node, tmp_path, monkeypatch, action, result):
    # The journal has another key, so a node that gets the lock exits with code 2.
    held = SqliteJournal(
        tmp_path / "journal", address=get_address(OTHER), chain=node.chain, now_ms=0
    )
    act = {"release": held.close, "keep": str, "stop": lambda: signal.raise_signal(signal.SIGTERM)}

    def act_soon(*_, **__):
        asyncio.get_running_loop().call_later(0.01, act[action])

    monkeypatch.setattr(journal_wait.log, "warning", act_soon)
    monkeypatch.setattr(journal_wait, "_TIMEOUT_S", 0.05 if action == "keep" else 600)
    with closing(held):
        assert re.match(result, start(GP_SIGNER=write_keystore(tmp_path, node.secret)))
