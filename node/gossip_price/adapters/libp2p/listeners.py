"""Opens and closes the listening sockets of a host."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

from gossip_price.network.multiaddrs import Address


async def open_server(
    make_protocol: Callable[[], asyncio.BaseProtocol], address: Address
) -> tuple[asyncio.Server, Address]:
    """Listen on `address`, and return the server and the address with its bound port.

    Raises OSError, with the address in its message, if it cannot be bound.
    """
    loop = asyncio.get_running_loop()
    try:
        server = await loop.create_server(make_protocol, address.host, address.port)
    except OSError as error:
        raise OSError(error.errno, f"cannot listen on {address}: {error.strerror}") from None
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
