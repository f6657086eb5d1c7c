"""Two test nodes in a fresh process, which reports what the process did besides their own traffic.

`python p2p_audited.py TRANSPORT` prints a JSON object once the nodes have exchanged a message and
closed.
"""

from __future__ import annotations

import asyncio
import json
import logging
import os
import sys
from typing import Any

from support.p2p.p2p_network import (
    TRANSPORTS,
    publish_until_received,
    run_star,
    select_transports,
)

_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT
_NETWORK = ("socket.connect", "socket.sendto")


async def exchange_messages() -> None:
    async with run_star(2) as (hub, leaf):
        await publish_until_received(leaf, [hub], b"message")
        await leaf.transport.find_duplicates()
        _, writer = await asyncio.open_connection("127.0.0.1", hub.port)
        writer.write(b"\x05junk\n")  # The library would log the failed negotiation as an error.
        await publish_until_received(hub, [leaf], b"reply")
        writer.close()


def main(transport: str) -> None:
    written: list[str] = []
    hosts: set[str] = set()

    def record(event: str, args: tuple[Any, ...]) -> None:
        if event == "os.mkdir" or (event == "open" and args[2] & _WRITING):
            written.append(str(args[0]))
        elif event in _NETWORK:
            hosts.add(args[1][0])
        elif event in ("socket.getaddrinfo", "socket.gethostbyname"):
            hosts.add(args[0])

    sys.addaudithook(record)
    TRANSPORTS[:] = select_transports(transport)
    asyncio.run(exchange_messages())
    report = {
        "written": [path for path in written if path != os.devnull],
        "hosts": sorted(hosts),
        "root_logger": [len(logging.root.handlers), logging.root.level],
        "imported": sorted({"libp2p", "trio"} & sys.modules.keys()),
    }
    print(json.dumps(report))


if __name__ == "__main__":
    main(sys.argv[1])
