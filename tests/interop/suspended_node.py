"""A node that suspends its own process while it handles each message, as a CPU quota would.

`python -m interop.suspended_node TRANSPORT` prints the node's address, and then each message. The
parent process must keep sending SIGCONT.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from dataclasses import replace

from interop.peers import NO_DISCOVERY, Peers


def suspend(_author: str, data: bytes) -> bool:
    os.kill(os.getpid(), signal.SIGSTOP)
    print(data.decode(), flush=True)
    return True


async def main(transport: str) -> None:
    async with Peers(transport) as peers:
        # A throttled connection then misses two pings within the test.
        tuning = replace(NO_DISCOVERY, ping_interval_s=1.5)
        node = await peers.start_node(1, admit=suspend, tuning=tuning)
        print(node.address, flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
