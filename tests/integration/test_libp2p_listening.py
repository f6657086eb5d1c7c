"""A node listens on several addresses, or on none if one of them cannot be bound."""

from __future__ import annotations

import errno
import socket
from typing import Any

import pytest

from gossip_price.network.multiaddrs import parse_multiaddr
from support.p2p.p2p_network import make_config, peer_id, run_node, start_node, until


def find_free_port() -> int:
    """Return a port that is free in both families. Skips the test on a host without IPv6."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this host has no IPv6")
    with socket.create_server(("::", 0), family=socket.AF_INET6, dualstack_ipv6=True) as probe:
        return int(probe.getsockname()[1])


@pytest.mark.parametrize("is_port_fixed", [True, False])
async def test_both_wildcards_accept_peers(*, is_port_fixed: bool) -> None:
    free_port = find_free_port()
    port = free_port if is_port_fixed else 0
    async with run_node(1, listen=(f"/ip4/0.0.0.0/tcp/{port}", f"/ip6/::/tcp/{port}")) as hub:
        ipv4, ipv6 = map(parse_multiaddr, hub.transport.get_addresses())
        async with (
            run_node(2, bootstrap=(f"/ip4/127.0.0.1/tcp/{ipv4.port}/p2p/{peer_id(1)}",)),
            run_node(3, bootstrap=(f"/ip6/::1/tcp/{ipv6.port}/p2p/{peer_id(1)}",)),
        ):
            await until(lambda: hub.transport.get_peers() == {peer_id(2), peer_id(3)})


async def test_address_in_use_is_named_and_the_others_are_released() -> None:
    port = find_free_port()
    config = make_config(1, listen=(f"/ip4/127.0.0.1/tcp/{port}", f"/ip6/::1/tcp/{port}"))
    with (
        socket.create_server(("::1", port), family=socket.AF_INET6),
        pytest.raises(OSError, match=f"cannot listen on /ip6/::1/tcp/{port}: .*in use"),
    ):
        await start_node(config)
    socket.create_server(("127.0.0.1", port)).close()


async def test_ipv6_address_is_named_on_a_kernel_without_ipv6(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    create = socket.socket.__init__

    def refuse_ipv6(self: socket.socket, family: int = -1, *rest: Any, **named: Any) -> None:
        if family == socket.AF_INET6:
            raise OSError(errno.EAFNOSUPPORT, "Address family not supported by protocol")
        create(self, family, *rest, **named)

    monkeypatch.setattr(socket.socket, "__init__", refuse_ipv6)
    with pytest.raises(OSError, match="cannot listen on /ip6/::/tcp/0: this host"):
        await start_node(make_config(1, listen=("/ip4/127.0.0.1/tcp/0", "/ip6/::/tcp/0")))
