"""`gossip-price network wait`: wait until the network signs a price in the newest epoch."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Final

from gossip_price.adapters.network_file import read_network
from gossip_price.cli.network.options import report_error
from gossip_price.cli.network.review import format_start
from gossip_price.formats.pair_states import describe_idle
from gossip_price.network.status_response import make_status_decoder

_STATUS: Final = make_status_decoder(("provenEpoch.hash", "epoch.hash", "idle"))
_POLL_S: Final = 0.5
#: A node that has just started may miss two rounds.
_ROUNDS: Final = 3
#: The time that a node may need to start and to find its peers.
_START_S: Final = 60


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    parser.add_argument("file", type=Path, metavar="FILE", help="network file with the epoch")
    parser.add_argument("--url", required=True, help="HTTP address of a node of the network")
    parser.add_argument(
        "--allow-idle",
        action="store_true",
        help="also succeed once the node has the epoch, if every pair is halted or closed",
    )
    parser.epilog = (
        "Success confirms what `network next --proven` asks for. The command waits for the epoch to"
        f" start, and then for at most {_ROUNDS} rounds and {_START_S} s. Exit codes: 0 the node"
        " has a price of the epoch; 1 it has none in that time, or every pair is halted or closed;"
        " 2 FILE or --url is invalid."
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
                status = _STATUS.decode(node.get("status"))
            except NodeError as error:
                problem = node.explain(error)
            except responses.MALFORMED as error:
                problem = f"{node.origin} did not return a node's status: {node.describe(error)}"
            else:
                if status.proven_epoch is not None and status.proven_epoch.hash == wanted:
                    print(f"proven     epoch {newest.epoch}, {wanted}")
                    return 0
                idle = status.idle or {}
                stopped = {pair for pair in idle if idle[pair].state != "returning"}
                if status.epoch.hash == wanted and stopped.issuperset(newest.listed_pairs):
                    return _report_idle(describe_idle(idle), is_allowed=options.allow_idle)
                problem = f"{node.origin} has none; `gossip-price status` names the cause"
            if time.monotonic() > deadline:
                print(f"gossip-price network: no price in time: {problem}", file=sys.stderr)
                return 1
            time.sleep(_POLL_S)


def _report_idle(reasons: Sequence[str], *, is_allowed: bool) -> int:
    from gossip_price.localnet.console import clean  # noqa: PLC0415  # as in `run`

    why = clean(f"no pair is due: {'; '.join(reasons)}")
    if is_allowed:
        print(f"idle       {why}")
        return 0
    print(f"gossip-price network: {why}", file=sys.stderr)
    return 1
