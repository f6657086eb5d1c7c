"""`gossip-price network wait`: wait until the network signs a price in the newest epoch."""

from __future__ import annotations

import argparse
import sys
import time
from contextlib import closing
from pathlib import Path
from typing import Final

from gossip_price.adapters.network_file import read_network
from gossip_price.cli.network.options import report_error
from gossip_price.cli.network.review import format_start
from gossip_price.network.status_response import make_status_decoder

_STATUS: Final = make_status_decoder(("provenEpoch.hash",))
_POLL_S: Final = 0.5
#: A node that has just started may miss two rounds.
_ROUNDS: Final = 3
#: The time that a node may need to start and to find its peers.
_START_S: Final = 60


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    parser.add_argument("file", type=Path, metavar="FILE", help="network file with the epoch")
    parser.add_argument("--url", required=True, help="HTTP address of a node of the network")
    parser.epilog = (
        "Success confirms what `network next --proven` asks for. The command waits for the epoch to"
        f" start, and then for at most {_ROUNDS} rounds and {_START_S} s. Exit codes: 0 the node"
        " has a price of the epoch; 1 it has none in that time; 2 FILE or --url is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Wait for a price in the file's newest epoch, and return the exit code."""
    # Imported here so that the other `network` commands do not need the HTTP client.
    from gossip_price.adapters.node_api import NodeError  # noqa: PLC0415
    from gossip_price.cli.node_requests import BlockingNode  # noqa: PLC0415
    from gossip_price.cli.status import responses  # noqa: PLC0415

    try:
        newest = read_network(options.file).epochs[-1]
        node = BlockingNode(options.url, responses.TIMEOUT_S, responses.RESPONSE_BYTES_MAX)
    except (ValueError, OSError) as error:
        return report_error(error)
    wanted = f"0x{newest.hash.hex()}"
    print(
        f"waiting    for a price in epoch {newest.epoch}, start {format_start(newest)}", flush=True
    )
    time.sleep(max(0, newest.start - time.time()))
    deadline = time.monotonic() + _ROUNDS * newest.interval + _START_S
    with closing(node):
        while True:
            try:
                proven = _STATUS.decode(node.get("status")).proven_epoch
            except NodeError as error:
                problem = node.explain(error)
            except responses.MALFORMED as error:
                problem = f"{node.origin} did not return a node's status: {node.describe(error)}"
            else:
                if proven is not None and proven.hash == wanted:
                    print(f"proven     epoch {newest.epoch}, {wanted}")
                    return 0
                problem = f"{node.origin} has none; `gossip-price status` names the cause"
            if time.monotonic() > deadline:
                print(f"gossip-price network: no price in time: {problem}", file=sys.stderr)
                return 1
            time.sleep(_POLL_S)
