"""A real `node -f` starts with an unsafe manifest, and its status and log show the corrections."""

import json
import subprocess
import sys
import time

import pytest

from gossip_price.network.document import NetworkFile
from gossip_price.spec.parse import make_resource
from support.api.canned_node import run_node
from support.localnet.live_network import find_free_ports, make_environment, run_command
from support.protocol.networks import make_network

pytestmark = pytest.mark.slow


def wait_for(find):
    deadline = time.monotonic() + 90
    while not (found := find()):
        assert time.monotonic() < deadline, "the node did not get there"
        time.sleep(0.2)
    return found


def test_member_withholds_quotes_and_unlisted_pairs_and_says_why(tmp_path):
    network = make_network(4, start=20_000 * 86_400, interval=2, pairs=("ACME-USD", "ETH-USD"))
    (tmp_path / "network.json").write_bytes(NetworkFile((network.document,)).encode())
    keys = {"signing.key": network.signing_secrets[0], "identity.key": network.identity_secrets[0]}
    for name, secret in keys.items():
        (tmp_path / name).touch(0o600)
        (tmp_path / name).write_text(secret.hex())
    address = f"127.0.0.1:{find_free_ports(1)}"
    variables = {
        "GP_NETWORK_FILE": "network.json",
        "GP_SIGNINGKEY_FILE": "signing.key",
        "GP_IDENTITYKEY_FILE": "identity.key",
        "GP_JOURNAL_FILE": "journal",
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": address,
    }
    log = tmp_path / "log"

    def read_status():
        shown = " ".join(run_command("status", "--url", f"http://{address}").stdout.split())
        return "sources behind" in shown and shown

    with run_node() as server, log.open("w") as output:
        server.serve({"/all": {"ETH-USD": 3000, "ACME-USD": 57}, "/token": {"usd": 0.42}})
        sources = [{"name": name, "url": f"{server.url}/all", "path": ["{pair}"]} for name in "ab"]
        sources.append({"name": "leftover", "url": f"{server.url}/token", "path": ["usd"]})
        manifest = make_resource({"pairs": ["ETH-USD"], "price": {"sources": sources}})
        (tmp_path / "manifest.json").write_text(json.dumps(manifest))
        command = [sys.executable, "-m", "gossip_price", "node", "-f", "manifest.json"]
        with subprocess.Popen(
            command, cwd=tmp_path, env=make_environment() | variables, stdout=output, stderr=output
        ) as node:
            try:
                wait_for(lambda: "add it to spec.pairs" in log.read_text())
                status = wait_for(read_status)
            finally:
                node.terminate()

    assert "2 sources ETH-USD" in status
    assert "sources ACME-USD" not in status
    assert "has no rules for pairs that its manifest lacks (ACME-USD)" in status
    assert "leftover gives no quote for ETH-USD: wrong_pair: it has one price" in status
    for text in (status, log.read_text()):
        assert "{name: TOKEN-USD, sources: [leftover]}" in text
