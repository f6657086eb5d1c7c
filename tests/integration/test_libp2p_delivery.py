"""Gossip messages arrive intact, exactly once, and attributed to their author."""

from __future__ import annotations

from dataclasses import replace

import pytest

from gossip_price.core.limits import MESSAGE_BYTES_MAX
from support.p2p.p2p_network import (
    QUICK,
    peer_id,
    publish_until_received,
    run_node,
    run_star,
    until,
)

pytestmark = pytest.mark.transports("builtin", "py-libp2p", "mixed")

#: Nodes dial only their bootstrap node, which preserves the star topology.
STAR = replace(QUICK, connections_wanted=0)


async def test_burst_of_300_messages_is_delivered_exactly_once() -> None:
    async with run_star(2) as (sender, receiver):
        await publish_until_received(sender, [receiver], b"path")
        burst = [b"burst%d" % number for number in range(300)]
        for data in burst:
            await sender.transport.publish(data)
        await until(lambda: receiver.payloads >= set(burst))
        received = [data for _, data in receiver.received if data.startswith(b"burst")]
        assert len(received) == 300
        assert receiver.count("dropped") == 0


async def test_forwarded_message_is_attributed_to_its_author() -> None:
    async with run_star(3, tuning=STAR) as (hub, left, right):
        await publish_until_received(left, [hub, right], b"from the left")
        assert left.transport.get_peers() == {peer_id(1)}
        assert {author for author, _ in right.received} == {peer_id(2)}


@pytest.mark.slow
async def test_delivers_maximum_size_messages_and_refuses_larger_ones() -> None:
    async with run_star(2) as (sender, receiver):
        await publish_until_received(sender, [receiver], b"path")
        large = [bytes([number]) * MESSAGE_BYTES_MAX for number in range(4)]
        for data in large:
            await sender.transport.publish(data)
        await until(lambda: receiver.payloads >= set(large))
        with pytest.raises(ValueError, match=f"at most {MESSAGE_BYTES_MAX} bytes"):
            await sender.transport.publish(bytes(MESSAGE_BYTES_MAX + 1))


async def test_rejected_message_is_neither_delivered_nor_forwarded() -> None:
    def admit(_author: str, data: bytes) -> bool:
        return not data.startswith(b"bad")

    async with (
        run_node(1, admit, tuning=STAR) as hub,
        run_node(2, bootstrap=(hub.address,), tuning=STAR) as left,
        run_node(3, bootstrap=(hub.address,), tuning=STAR) as right,
    ):
        await publish_until_received(left, [hub, right], b"good")
        await left.transport.publish(b"bad")
        await until(lambda: hub.count("rejected") == 1)
        await publish_until_received(left, [right], b"later")
        assert b"bad" not in hub.payloads | right.payloads


async def test_validator_exception_drops_only_that_message() -> None:
    def admit(_author: str, data: bytes) -> bool:
        if data == b"trap":
            raise RuntimeError("simulated bug")
        return True

    async with run_node(1, admit) as hub, run_node(2, bootstrap=(hub.address,)) as sender:
        await publish_until_received(sender, [hub], b"before")
        await sender.transport.publish(b"trap")
        await until(lambda: hub.count("validator_errors") == 1)
        await publish_until_received(sender, [hub], b"after")


async def test_delivers_messages_after_quick_restart_with_same_identity() -> None:
    async with run_node(1) as hub:
        async with run_node(2, bootstrap=(hub.address,)) as first:
            await publish_until_received(first, [hub], b"first run ")
            for number in range(30):
                await first.transport.publish(b"first run, message %d" % number)
        async with run_node(2, bootstrap=(hub.address,)) as second:
            await until(lambda: peer_id(1) in second.transport.get_peers())
            expected = {b"second run, message %d" % number for number in range(30)}
            for data in sorted(expected):
                await second.transport.publish(data)
            await until(lambda: hub.payloads >= expected)


async def test_bootstrap_node_introduces_peers_but_receives_no_prices() -> None:
    async with (
        run_node(1, is_bootstrap=True) as boot,
        run_node(2, bootstrap=(boot.address,)) as left,
        run_node(3, bootstrap=(boot.address,)) as right,
    ):
        await publish_until_received(left, [right], b"price")
        assert boot.received == []
        await until(lambda: boot.count("announcements") >= 1)


async def test_messages_do_not_cross_between_networks() -> None:
    async with (
        run_star(2) as (hub, ours),
        run_node(3, bootstrap=(hub.address,), network_id=b"\x22" * 32) as theirs,
    ):
        await until(lambda: peer_id(3) in hub.transport.get_peers())
        await theirs.transport.publish(b"theirs")
        await publish_until_received(ours, [hub], b"ours")
        assert b"theirs" not in hub.payloads
