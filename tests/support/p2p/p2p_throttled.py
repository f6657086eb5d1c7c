"""A test node in a separate process that is stopped, or computes, while it handles a message.

`python p2p_throttled.py BOOTSTRAP TRANSPORT` connects to that node and gives it a non-member's CPU
limit. On the message `stop`, it stops until SIGCONT. On `compute`, it uses 60% of the limit's
burst. After each message, it prints whether the peer is `within` or `over` the limit.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
import time

from gossip_price.adapters.libp2p.limits import NON_MEMBER_CPU_BURST_S, NON_MEMBER_CPU_SHARE
from gossip_price.adapters.rate_limiter import LeakyBucket
from support.p2p.p2p_network import TRANSPORTS, run_node, select_transports


async def main(bootstrap: str) -> None:
    limiter = LeakyBucket(NON_MEMBER_CPU_SHARE, NON_MEMBER_CPU_BURST_S)

    def report() -> None:
        print("over" if limiter.get_delay_s(0) else "within", flush=True)

    def admit(_author: str, data: bytes) -> bool:
        for session in node.transport._host.list_sessions():
            session.set_cpu_limiter(limiter)
        if data == b"stop":
            os.kill(os.getpid(), signal.SIGSTOP)
        elif data == b"compute":
            end_s = time.thread_time() + 0.6 * NON_MEMBER_CPU_BURST_S
            while time.thread_time() < end_s:
                pass
        asyncio.get_running_loop().call_soon(report)  # after the message has been charged
        return True

    async with run_node(2, admit, bootstrap=(bootstrap,)) as node:
        await asyncio.Event().wait()


if __name__ == "__main__":
    TRANSPORTS[:] = select_transports(sys.argv[2])
    asyncio.run(main(sys.argv[1]))
