"""`gossip-price feed`: serve simulated prices in Coinbase's format until stopped."""

from __future__ import annotations

import argparse
import asyncio
import sys
from pathlib import Path

from gossip_price.cli.shared_options import add_pairs_option
from gossip_price.localnet.feed import (
    DEFAULT_STARTS,
    DEFAULT_VOLATILITY,
    Walk,
    make_feed_server,
    parse_currencies,
    parse_start,
)
from gossip_price.system.loop_signals import catch_signals
from gossip_price.system.output import become_service


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    add_pairs_option(
        parser, "whose currencies to include in every response", "only the built-in currencies"
    )
    parser.add_argument("--network", type=Path, help=argparse.SUPPRESS)  # for `up`
    parser.add_argument(
        "--host", default="127.0.0.1", help="address to listen on (default: %(default)s)"
    )
    parser.add_argument(
        "--port",
        type=int,
        default=0,
        help="port to listen on; 0 selects a free port (default: %(default)s)",
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=0,
        help="random seed; the same seed gives the same prices (default: %(default)s)",
    )
    parser.add_argument(
        "--start",
        action="append",
        default=[],
        metavar="ETH-USD=3000",
        help="USD price around which a currency fluctuates (repeatable; default: a built-in price)",
    )
    parser.add_argument(
        "--volatility",
        type=float,
        default=DEFAULT_VOLATILITY,
        metavar="SHARE",
        help="typical relative price change per hour, from 0 to 1 (default: %(default)s)",
    )


def run(options: argparse.Namespace) -> int:
    """Serve prices until SIGTERM, Ctrl-C or SIGHUP, then return 0.

    Returns 1 if the server cannot listen on the address and 2 for an invalid option.
    """
    become_service()
    try:
        starts = dict(DEFAULT_STARTS)
        starts.update(parse_start(text.upper()) for text in options.start)
        listed = parse_currencies(options.pairs)
        walk = Walk(starts, listed=listed, seed=options.seed, volatility=options.volatility)
        return asyncio.run(_serve(f"{options.host}:{options.port}", walk, options.network))
    except ValueError as error:
        print(f"gossip-price feed: {error}", file=sys.stderr)
        return 2
    except OSError as error:
        print(f"gossip-price feed: {error.strerror}", file=sys.stderr)
        return 1


async def _serve(address: str, walk: Walk, network_file: Path | None = None) -> int:
    stop = catch_signals()
    server = make_feed_server(address, walk, network_file=network_file)
    await server.start()
    # `up` parses this line, so it must contain only the URL.
    print(server.url, flush=True)
    await stop.wait()
    await server.aclose()
    return 0
