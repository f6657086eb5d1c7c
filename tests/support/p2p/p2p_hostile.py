"""Misbehaving peers built on stock py-libp2p hosts."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from typing import Any

import coincurve
import libp2p
import trio
from libp2p.crypto.keys import KeyPair
from libp2p.crypto.secp256k1 import Secp256k1PrivateKey
from libp2p.crypto.x25519 import create_new_key_pair
from libp2p.network.stream.exceptions import StreamEOF, StreamReset
from libp2p.peer.peerinfo import info_from_p2p_addr
from libp2p.security.insecure.transport import PLAINTEXT_PROTOCOL_ID, InsecureTransport
from libp2p.security.noise.transport import PROTOCOL_ID as NOISE
from libp2p.security.noise.transport import Transport as Noise
from libp2p.stream_muxer.yamux.yamux import PROTOCOL_ID as YAMUX
from libp2p.stream_muxer.yamux.yamux import Yamux
from multiaddr import Multiaddr

from support.p2p.p2p_network import secret

Action = Callable[[Any, Any], Awaitable[None]]


class Sockets(trio.abc.SocketFactory):
    """Tracks sockets for cleanup, because py-libp2p leaks dialed sockets that the peer closes."""

    def __init__(self) -> None:
        self._made: list[socket.socket] = []

    def socket(self, *arguments: Any, **named: Any) -> trio.socket.SocketType:
        made = socket.socket(*arguments, **named)
        self._made.append(made)
        return trio.socket.from_stdlib_socket(made)

    def close(self) -> None:
        for each in self._made:
            each.close()


async def run_in_trio(main: Callable[[], Awaitable[Any]]) -> Any:
    """Run `main` on a trio loop in its own thread, and close its sockets even if it fails.

    A socket that stays open fails whichever test is running when it is garbage collected.
    """
    sockets = Sockets()

    async def run() -> Any:
        trio.socket.set_custom_socket_factory(sockets)
        return await main()

    def run_and_close() -> Any:
        with closing(sockets):
            return trio.run(run)

    return await asyncio.to_thread(run_and_close)


async def close_host(host: Any) -> None:
    """Close a listening py-libp2p host, to which peers may still be connecting."""
    swarm = host.get_network()
    # `host.close()` closes its listeners before it forgets them. An identify request that arrives
    # in between reads the address of a closed socket, which crashes the host.
    listeners = list(swarm.listeners.values())
    swarm.listeners.clear()
    # Close the connections first, or a task that is still writing would block shutdown.
    for connection in swarm.get_connections():
        await connection.close()
    for listener in listeners:
        await listener.close()
    await host.close()


def build(number: int, *, plaintext: bool = False) -> Any:
    """Create a py-libp2p host with the identity of test node `number`."""
    private_key = Secp256k1PrivateKey(coincurve.PrivateKey(secret(number)))
    return build_with(KeyPair(private_key, private_key.get_public_key()), plaintext=plaintext)


def build_with(pair: KeyPair, *, plaintext: bool = False) -> Any:
    """Create a py-libp2p host with this key pair."""
    security = (
        {PLAINTEXT_PROTOCOL_ID: InsecureTransport(pair)}
        if plaintext
        else {NOISE: Noise(pair, noise_privkey=create_new_key_pair().private_key)}
    )
    return libp2p.new_host(key_pair=pair, sec_opt=security, muxer_opt={YAMUX: Yamux})


async def visit(
    address: str, numbers: list[int], action: Action | None = None, *, plaintext: bool = False
) -> list[bool]:
    """Connect as each of `numbers` in turn, run `action(host, peer)`, and disconnect.

    Returns whether each peer was admitted. The test for that is negotiating a stream, because a
    refused dialer completes its side of the handshake before it learns of the refusal.
    """

    async def one(number: int) -> bool:
        host = build(number, plaintext=plaintext)
        info = info_from_p2p_addr(Multiaddr(address))
        async with host.run(listen_addrs=[]):
            try:
                with trio.fail_after(5):
                    await host.connect(info)
                    await host.new_stream(info.peer_id, ["/ipfs/ping/1.0.0"])
            except Exception:  # noqa: BLE001  # Any error means that the peer was refused.
                return False
            if action is not None:
                await action(host, info.peer_id)
            await host.close()
        return True

    async def all_of_them() -> list[bool]:
        return [await one(number) for number in numbers]

    return await run_in_trio(all_of_them)


def send_frames(*frames: bytes) -> Action:
    """Return an action that writes these frames, length-prefixed, on a new pubsub stream."""

    async def action(host: Any, peer: Any) -> None:
        stream = await host.new_stream(peer, ["/meshsub/1.1.0"])
        for frame in frames:
            await stream.write(bytes([len(frame)]) + frame)
        # Give the node time to read the frames. It then either disconnects or ignores them.
        with trio.move_on_after(0.5), suppress(StreamEOF, StreamReset):
            await stream.read(1)

    return action


async def send_invalid_yamux_frames(host: Any, peer: Any) -> None:
    """Write bytes that are not valid Yamux frames on an upgraded connection."""
    (connection,) = host.get_network().get_connections(peer)
    await connection.muxed_conn.secured_conn.write(b"\x07" * 256)
    await trio.sleep(0.2)
