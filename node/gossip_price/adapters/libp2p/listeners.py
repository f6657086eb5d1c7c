"""Opens and closes the listening sockets of a host."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable, Sequence

from gossip_price.network.multiaddrs import Address


async def open_server(
    make_protocol: Callable[[], asyncio.BaseProtocol], address: Address
) -> tuple[asyncio.Server, Address]:
    """Listen on `address`, and return the server and the address with its bound port.

    Raises OSError, with the address in its message, if it cannot be bound.
    """
    loop = asyncio.get_running_loop()
    failure = f"cannot listen on {address}"
    # asyncio skips an address that the host lacks. Depending on the Python version, it then raises
    # an error without a number or returns a server without sockets.
    missing = OSError(errno.EADDRNOTAVAIL, f"{failure}: this host lacks the address or IP version")
    try:
        # asyncio sets IPV6_V6ONLY, so the wildcards of both families can share a port.
        server = await loop.create_server(make_protocol, address.host, address.port)
    except OSError as error:
        if error.errno is None:
            raise missing from None
        raise OSError(error.errno, f"{failure}: {error.strerror}") from None
    if not server.sockets:
        server.close()
        raise missing
    return server, Address(address.kind, address.host, server.sockets[0].getsockname()[1])


async def close_servers(servers: Sequence[asyncio.Server]) -> None:
    """Stop listening, and let the connections that were just accepted reach their protocols.

    asyncio sets up a connection in the loop iteration after accepting it, and leaks its socket if
    the server has closed in between.
    """
    loop = asyncio.get_running_loop()
    if isinstance(loop, asyncio.SelectorEventLoop):
        for server in servers:
            for socket in server.sockets:
                loop.remove_reader(socket.fileno())
        await asyncio.sleep(0)
    for server in servers:
        server.close()
    await asyncio.sleep(0)
