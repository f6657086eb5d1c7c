"""An RPC endpoint works as long as one of its addresses does."""

import socket
from contextlib import ExitStack, closing

import pytest

from gossip_price.evm.provider import BoundedProvider
from support.evm.evm_rpc import RpcChain, serve


@pytest.fixture(autouse=True)
def _no_proxy(monkeypatch):
    monkeypatch.setenv("no_proxy", "*")


def drop_packets(stack, host, port):
    """Listen with a full queue, so that the kernel ignores further connections."""
    stack.enter_context(socket.create_server((host, port), backlog=0))
    for _ in range(3):
        queued = stack.enter_context(socket.socket())
        queued.setblocking(False)
        queued.connect_ex((host, port))


@pytest.mark.slow
def test_addresses_that_drop_packets_are_passed_over(monkeypatch):
    # Waiting for the dead addresses takes longer than a response may.
    monkeypatch.setattr("gossip_price.evm.provider._CONNECT_TIMEOUT_S", 1.5)
    monkeypatch.setattr("gossip_price.evm.provider._TIMEOUT_S", 2.5)
    # Hosts without IPv6 run this too, so the dead addresses are other loopback addresses.
    dead = ["127.0.0.2", "127.0.0.3"]
    resolve = socket.getaddrinfo

    def resolve_all(_host, *rest, **options):
        return [one for host in (*dead, "127.0.0.1") for one in resolve(host, *rest, **options)]

    with ExitStack() as stack:
        port = int(stack.enter_context(serve(RpcChain())).rpartition(":")[2].partition("/")[0])
        for host in dead:
            drop_packets(stack, host, port)
        monkeypatch.setattr(socket, "getaddrinfo", resolve_all)
        provider = stack.enter_context(closing(BoundedProvider(f"http://several.test:{port}")))
        assert provider.make_request("eth_chainId", [])["result"]
