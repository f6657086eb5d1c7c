"""A test node in a separate process, which tests can suspend or kill.

`python p2p_process.py NUMBER BOOTSTRAP` prints the node's address and runs until it is killed.
"""

from __future__ import annotations

import asyncio
import sys

from support.p2p.p2p_network import run_node


async def main(number: int, bootstrap: str) -> None:
    async with run_node(number, bootstrap=(bootstrap,)) as node:
        print(node.address, flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]), sys.argv[2]))
