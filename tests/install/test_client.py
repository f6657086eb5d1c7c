"""The client, installed without a compiler on a Python for which coincurve has no wheel."""

import json
import re
import tempfile
from contextlib import ExitStack, contextmanager
from itertools import islice
from pathlib import Path

import pytest

from gossip_price.adapters.network_file import read_network
from support.client.scripted_nodes import ScriptedNode, reply
from support.localnet.fifth_member import run_fifth
from support.localnet.live_network import LiveNetwork, find_free_ports, run_command
from support.project.virtual_environment import TIMEOUT_S, VirtualEnvironment

NESTED = b'{"note":' + b"[" * 200_000
#: An epoch starts within this many rounds, even on a busy machine.
ROUNDS_MAX = 100
READ_PRICE = """
import json, sys
from urllib.request import urlopen
from gossip_price.client import Client
from gossip_price.verifier import verify
url, trust = sys.argv[1:]
with Client(url, trust) as client:
    print(client.latest("ETH-USD").pair, next(client.stream("ETH-USD")).pair)
price, epochs = (urlopen(f"{url}/api/v1/{path}").read() for path in ("prices/latest", "epochs"))
print(verify(json.loads(price)["prices"][0], trust, epochs).pair)
"""
#: An application that prints each price's epoch and signers until it is stopped.
STREAM_WITH_WEB3 = """
import json, sys
import web3
from gossip_price.client import Client
with Client(sys.argv[2:], sys.argv[1]) as client:
    for price in client.stream("ETH-USD"):
        print(json.dumps([price.epoch, price.signers]), flush=True)
"""


def install_client(path, wheel):
    """Install the wheel with plain pip, and without building anything."""
    return VirtualEnvironment.create(path, "--only-binary", ":all:", f"{wheel}[client]")


@pytest.fixture(scope="module")
def client(wheel, tmp_path_factory):
    installed = install_client(tmp_path_factory.mktemp("client"), wheel)
    assert not list(installed.path.glob("lib/*/site-packages/coincurve")), "run this on 3.15"
    return installed


@contextmanager
def run_network():
    """Yield a network that has stored a price, its data directory and its trusted hash."""
    port = find_free_ports(6)
    options = ("--interval", "2s", "--settle", "1s", "--port", str(port))
    # Not in tmp_path: under root, Postgres runs as a user who cannot enter it.
    with (
        tempfile.TemporaryDirectory() as data,
        LiveNetwork(*options, "--data", data, port=port) as network,
    ):
        network.wait_for_stored(1)
        yield network, Path(data), network.wait_for_event("started")["trusted_hash"]


def test_client_and_commands_read_verified_prices(client):
    with run_network() as (network, _, trust):
        url = f"http://127.0.0.1:{network.port + 1}"
        assert client.run("python", "-c", READ_PRICE, url, trust) == "ETH-USD ETH-USD\nETH-USD\n"
        price = client.run("gossip-price", "price", "ETH-USD", "--url", url, "--trust", trust)
        assert price.startswith("ETH-USD ")
        assert "ETH-USD" in client.run("gossip-price", "explain", "ETH-USD", "--url", url)
        with client.start("gossip-price", "status", "--url", url) as status:
            # A network that has just started may be degraded, so the exit code varies.
            assert "ETH-USD" in status.communicate(timeout=TIMEOUT_S)[0]
        client.run("gossip-price", "export", "prices.jsonl", "--url", url, "--trust", trust)

    verify = ("gossip-price", "verify", "prices.jsonl", "--trust", trust, "--json")
    assert json.loads(client.run(*verify))["rows"] >= 1
    file = client.path / "prices.jsonl"
    text = file.read_text()
    signature = re.findall("0x[0-9a-f]{130}", text)[-1]
    other_v = "1b" if signature.endswith("1c") else "1c"
    file.write_text(text.replace(signature, signature[:-2] + other_v))
    assert "bad_signature" in client.run(*verify, code=1)


@pytest.mark.parametrize("command", ["keys new", "node", "up --feed simulated --for 1s"])
def test_command_with_keys_says_how_to_build_coincurve(client, command):
    (line,) = client.run("gossip-price", *command.split(), code=2).splitlines()
    assert line.endswith(f"; run: {client.path}/bin/python -m gossip_price.install_coincurve")
    assert not list(client.path.glob("*.key"))


@pytest.mark.long
def test_web3_program_streams_through_a_key_rotation_beside_a_faulty_node(wheel, tmp_path):
    installed = install_client(tmp_path, wheel)
    installed.run("python", "-m", "pip", "install", "web3")  # one of its dependencies has no wheel
    keys = tmp_path / "new-member"
    new = json.loads(run_command("keys", "new", "--data", str(keys), "--json").stdout)
    with ExitStack() as stack:
        network, data, trust = stack.enter_context(run_network())
        file = data / "network.json"
        faulty = ScriptedNode([], [])
        stack.callback(faulty.stop)
        event = b"event: prices\ndata: " + NESTED + b"\n\n"
        faulty.faults = {"epochs": reply(200, NESTED), "stream": reply(200, event)}
        urls = (faulty.url, f"http://127.0.0.1:{network.port + 1}")
        program = stack.enter_context(
            installed.start("python", "-c", STREAM_WITH_WEB3, trust, *urls)
        )
        stack.callback(program.kill)

        def wait_for_price(epoch):
            """Return the signers of the program's first price of this epoch."""
            wanted = f"0x{read_network(file).epochs[epoch - 1].hash.hex()}"
            for line in islice(program.stdout, ROUNDS_MAX):
                assert line.startswith("["), line + program.stdout.read()
                signed_in, signers = json.loads(line)
                if signed_in == wanted:
                    return signers
            raise AssertionError(f"no price of epoch {epoch}; exit code {program.poll()}")

        wait_for_price(1)
        change = ("network", "next", str(file), "--proven", "--lead", "12s")
        added = run_command(*change, "--add", f"{new['address']},{new['peerId']}")
        assert added.returncode == 0, added.stderr
        stack.enter_context(run_fifth(network, keys, network.port + 5))
        wait_for_price(2)
        retired = network.get_member(4)
        removed = run_command(*change, "--remove", retired)
        assert removed.returncode == 0, removed.stderr
        assert retired not in wait_for_price(3)
        assert min(faulty.requests["epochs"], faulty.requests["stream"]) > 1
