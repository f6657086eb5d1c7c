"""Commands and clients against a TLS server with a private CA, directly and through a proxy."""

from __future__ import annotations

import base64
import json
import os
import select
import socket
import ssl
import threading
from contextlib import aclosing, closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import certifi
import httpx
import pytest

from gossip_price.adapters.http_client import CA_FIX, make_standard_tls, suggest_ca
from gossip_price.adapters.node_api import NodeError
from gossip_price.adapters.node_transport import make_client
from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.cli import push, run
from gossip_price.client.node import Node
from gossip_price.config.settings import read_raw_settings
from gossip_price.evm.provider import BoundedProvider
from gossip_price.pusher.node_source import NodeSource
from support.protocol.networks import PAIR, make_network
from support.sources.certificates import make_certificate, make_private_ca_certificates

NETWORK = make_network(4, start=1_500_000_000)
CONTRACT = "--contract 0x" + "12" * 20
COMMANDS = {
    "price": f"price {PAIR} --trust {NETWORK.document.hash.hex()}",
    "status": "status",
    "explain": f"explain {PAIR}",
    "export": "export -",
    "network": f"network next network.json --add-band {PAIR} --dry-run",
    "push": f"push --chain URL --key key {CONTRACT} --dry-run",
    "deploy": f"deploy --chain URL --key key --network network.json --feed {PAIR}",
    "check-deployment": f"check-deployment --chain URL --network network.json {CONTRACT}",
}
LOGIN = "me:hunter2"


class Handler(BaseHTTPRequestHandler):
    """Plays a node, a JSON-RPC endpoint or a proxy, depending on the method."""

    disable_nagle_algorithm = True

    def respond(self, status, body=b"", reason=None):
        self.send_response(status, reason)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.server.requests.append(self.headers)
        self.respond(200, b'event: prices\ndata: {"prices": [7]}\n\n')

    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.respond(200, b'{"error": "no chain"}')

    def do_CONNECT(self):
        login = base64.b64decode(self.headers["proxy-authorization"].split()[1]).decode()
        if login != LOGIN:
            self.respond(407, reason=f"Refused {login}")
            return
        self.server.requests.append(self.headers)
        self.respond(200)
        if self.server.is_broken:
            return
        with socket.create_connection(("127.0.0.1", self.path.rpartition(":")[2])) as target:
            other = {target: self.connection, self.connection: target}
            while data := (ready := select.select(other, [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)

    def handle(self):
        with suppress(OSError):  # the client has refused the certificate or has left
            super().handle()

    def log_message(self, *_):
        pass


@contextmanager
def serve(certificate=None):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests = []
        server.is_broken = False
        server.url = f"{'https' if certificate else 'http'}://127.0.0.1:{server.server_port}"
        server.login_url = server.url.replace("//", f"//{LOGIN}@")
        if certificate:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(certificate)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@pytest.fixture
def public(tmp_path, monkeypatch):
    """Replace the public CAs, which are slow to load, by one certificate."""
    (tmp_path / "public").mkdir()
    path = make_certificate(tmp_path / "public")
    monkeypatch.setattr(certifi, "where", lambda: str(path))
    return path


@pytest.fixture
def node(tmp_path, monkeypatch, public):
    for name in list(os.environ):
        if name.upper().endswith(("_PROXY", "_CA_BUNDLE", "SSL_CERT_DIR")):
            monkeypatch.delenv(name)
    authority, certificate = make_private_ca_certificates(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(authority))
    with serve(certificate) as server:
        yield server


@pytest.fixture
def proxy():
    with serve() as server:
        yield server


@pytest.fixture
def call(node, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(push, "configure_logs", lambda *_: None)
    (tmp_path / "key").write_text("01" * 32)
    epochs = {"epochs": [json.loads(NETWORK.document.canonical)]}
    (tmp_path / "network.json").write_text(json.dumps(epochs))

    def call(command):
        node.requests.clear()
        run(f"{COMMANDS[command]} --url URL".replace("URL", node.url).split())
        output = "".join(capsys.readouterr())
        assert "hunter" not in output
        return output

    return call


@pytest.mark.parametrize("command", COMMANDS)
def test_command_trusts_only_the_named_ca(call, command, node, public, monkeypatch):
    assert "certificate" not in (output := call(command))
    assert node.requests, output
    monkeypatch.setenv("SSL_CERT_FILE", str(public))
    assert CA_FIX in call(command)
    assert not node.requests


@pytest.mark.slow
@pytest.mark.parametrize("command", COMMANDS)
def test_command_uses_a_proxy_only_on_request(call, command, node, proxy, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("HTTPS_PROXY", proxy.login_url.replace("hunter2", "hunter3"))
        call(command)
        assert node.requests
    monkeypatch.setenv("GP_NODE_PROXY", proxy.login_url)
    call(command)
    assert len(proxy.requests) == len(node.requests) > 0
    assert not any("proxy-authorization" in headers for headers in node.requests)
    monkeypatch.setenv("GP_NODE_PROXY", f"{LOGIN}@127.0.0.1")
    assert "GP_NODE_PROXY: expected a URL" in call(command)
    assert not node.requests


def test_proxy_errors_name_the_variable_and_no_password(call, node, proxy, monkeypatch):
    monkeypatch.setenv("GP_NODE_PROXY", proxy.login_url.replace("hunter2", "hunter3"))
    assert "through GP_NODE_PROXY: 407" in call("status")
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    call("status")
    assert node.requests
    monkeypatch.setenv("GP_NODE_PROXY_FILE", proxy.login_url)
    assert "cannot be combined" in call("status")
    monkeypatch.delenv("GP_NODE_PROXY")
    assert "GP_NODE_PROXY_FILE: No such file" in call("status")


def test_node_starts_in_a_shell_that_has_the_proxy_variables():
    assert read_raw_settings({"GP_NODE_PROXY": "x", "GP_NODE_PROXY_FILE": "x"}) == {}


@pytest.mark.parametrize("name", ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "SSL_CERT_DIR"])
async def test_variable_adds_to_the_public_cas(node, public, name, tmp_path, monkeypatch):
    path = os.environ["SSL_CERT_FILE"]
    monkeypatch.delenv("SSL_CERT_FILE")
    if name == "SSL_CERT_DIR":
        (tmp_path / "5819946c.0").symlink_to(path)  # OpenSSL's hash of the CA's name
    monkeypatch.setenv(name, str(tmp_path) if name == "SSL_CERT_DIR" else path)

    async def get(url):
        async with make_client() as client:
            return (await client.get(url)).content

    with serve(public) as other:
        assert await get(node.url) == await get(other.url) != b""
    with pytest.raises(httpx.ConnectError, match="Hostname mismatch") as caught:
        await get(node.url.replace("127.0.0.1", "localhost"))
    assert not suggest_ca(caught.value)


async def test_variable_pins_the_ca_of_chains_and_the_python_client(node, public, monkeypatch):
    monkeypatch.setattr("gossip_price.client.node._get_ssl_context", make_standard_tls)
    with serve(public) as other, closing(BoundedProvider(other.url)) as provider:
        with pytest.raises(RpcError, match=CA_FIX):
            provider.make_request("eth_chainId", [])
        pinned = Node(node.url, 1, 30)
        refused = Node(other.url, 2, 30)
        assert await pinned.get_prices([PAIR])
        with pytest.raises(NodeError, match=CA_FIX):
            await refused.get_prices([PAIR])
        await pinned.close()
        await refused.close()


def test_chain_of_an_unknown_ca_is_refused_with_the_fix(node, public, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(public))
    with closing(BoundedProvider(node.url)) as provider, pytest.raises(RpcError, match=CA_FIX):
        provider.make_request("eth_chainId", [])


def test_unusable_ca_file_is_reported_and_adds_no_trust(call, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", "key")
    assert CA_FIX in (output := call("status"))
    assert "SSL_CERT_FILE is ignored: a certificate is missing" in output


async def test_pusher_streams_through_a_tls_proxy_from_a_file(node, tmp_path, monkeypatch):
    with serve(tmp_path / "server.pem") as proxy:
        (tmp_path / "proxy").write_text(f"{proxy.login_url}\n")
        monkeypatch.setenv("GP_NODE_PROXY_FILE", str(tmp_path / "proxy"))
        async with make_client() as client:
            source = NodeSource(node.url, client)
            async with aclosing(source.stream([PAIR])) as events:
                assert list(map(bytes, await anext(events))) == [b"7"]
    assert proxy.requests


async def test_failed_tunnels_to_a_node_do_not_fill_the_pool(node, proxy, monkeypatch):
    monkeypatch.setenv("GP_NODE_PROXY", proxy.login_url)
    async with make_client() as client:
        source = NodeSource(node.url, client)
        for proxy.is_broken in [True] * 64 + [False]:
            await source.refresh_epochs()
    assert len(node.requests) == 1


def test_failed_tunnels_to_a_chain_do_not_stay_in_the_pool(node, proxy, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", proxy.login_url)
    with closing(BoundedProvider(node.url)) as provider:
        proxy.is_broken = True
        with pytest.raises(RpcError, match="ConnectError"):
            provider.make_request("eth_chainId", [])
        assert [one._pool.connections for one in provider._client._mounts.values()] == [[]]
        proxy.is_broken = False
        assert provider.make_request("eth_chainId", []) == {"error": "no chain"}
