"""`gossip-price price`: print the current prices that `gossip_price.client` has verified."""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import signal
import sys
from collections.abc import Mapping, Sequence
from itertools import chain
from typing import Final

from gossip_price.adapters.node_transport import NodeTransport
from gossip_price.cli.parsers import parse_duration_option
from gossip_price.cli.shared_options import add_scheme, parse_pairs
from gossip_price.cli.status import find_default_url
from gossip_price.client import AsyncClient, ClientError, CurrentPrice
from gossip_price.client.asynchronous import NODES_MAX, PAIRS_MAX
from gossip_price.client.node import Node
from gossip_price.formats.json_values import read_hex
from gossip_price.formats.rfc3339 import format_valid_s
from gossip_price.parsing.durations import format_duration
from gossip_price.verifier import UnprovenError

COMPLETE: Final = 0
PARTIAL: Final = 1
FAILED: Final = 2

_HASH_SOURCE: Final = (
    "get it from the members, or from the line `trusted hash` of `gossip-price up`"
)
_FIND_CAUSE: Final = "`gossip-price explain PAIR --url URL` shows why a round has no price"
#: The fix for each reason of a ClientError whose own text is not enough.
_FIXES: Final = {
    "epoch_untrusted": f"--trust needs a recent epoch hash of this network; {_HASH_SOURCE}",
    "unknown_pair": "check the spelling; a node's dashboard lists the network's pairs",
    "too_old": f"the pair may have stopped; {_FIND_CAUSE}",
    "unavailable": "check that --url is the HTTP address of a running member or listener",
}

_Result = CurrentPrice | ClientError


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.add_argument(
        "pairs",
        metavar="PAIR",
        nargs="+",
        type=parse_pairs,
        help=f"up to {PAIRS_MAX} pairs, such as ETH-USD, separated by spaces or commas",
    )
    parser.add_argument(
        "--url",
        action="extend",
        nargs="+",
        type=add_scheme,
        help=f"HTTP addresses of up to {NODES_MAX} nodes (one honest node is enough); put"
        " this option after the pairs (repeatable; default: the node that `gossip-price status`"
        " queries)",
    )
    parser.add_argument(
        "--trust",
        required=True,
        metavar="HASH",
        type=_parse_trust,
        help=f"trusted hash: the hash of an epoch, preferably a recent one; {_HASH_SOURCE}",
    )
    parser.add_argument(
        "--max-age",
        metavar="DURATION",
        type=parse_duration_option,
        help="maximum age of a price from the start of its round, such as 90s (default: twice the"
        " epoch's interval plus 60s)",
    )
    parser.add_argument("--json", action="store_true", help="print the result as one JSON object")
    parser.epilog = (
        "Each line has a pair, its price and the start of its round in UTC. A pair without a"
        " verified current price gets no line, and standard error says why. Exit codes: 0 if every"
        " pair has a price, 1 if only some have, 2 if none has."
    )


def run(options: argparse.Namespace) -> int:
    """Print the prices in the order of their pairs, and return the exit code."""
    pairs = list(dict.fromkeys(chain.from_iterable(options.pairs)))
    urls = list(dict.fromkeys(options.url or [find_default_url(os.environ)]))
    try:
        _check_limits(pairs, options.max_age)
        client = _CommandClient(urls, options.trust, max_age=options.max_age)
    except ValueError as error:
        _report(str(error))
        return FAILED
    try:
        results = asyncio.run(client.fetch(pairs))
    except KeyboardInterrupt:
        return 128 + signal.SIGINT

    prices = [result for result in results.values() if isinstance(result, CurrentPrice)]
    errors = {pair: result for pair, result in results.items() if isinstance(result, ClientError)}
    if options.json:
        _print_json(prices, errors)
    else:
        for price in prices:
            print(f"{price.pair} {price.price:f} {format_valid_s(price.round)}", flush=True)
    _report_errors(list(errors.values()), client.get_interval_s())
    if not prices:
        return FAILED
    return PARTIAL if errors else COMPLETE


class _CommandNode(Node):
    """A node that is reached with the proxy and CAs of the other commands."""

    def _make_transport(self, _url: object) -> NodeTransport:
        return NodeTransport()


class _CommandClient(AsyncClient):
    """A client for one query."""

    _node_type = _CommandNode

    async def fetch(self, pairs: Sequence[str]) -> dict[str, _Result]:
        """Return each pair's price or error, and close the client."""
        async with self:
            results = await asyncio.gather(*map(self._find, pairs))
        # A price can expire while another pair waits for a slow node.
        return dict(zip(pairs, map(self._recheck, results), strict=True))

    def get_interval_s(self) -> int | None:
        """Return the length of a round, or None if no node has provided the trusted epochs."""
        live = self._checker.list_live()
        return live[0].interval if live else None

    async def _find(self, pair: str) -> _Result:
        try:
            return await self.latest(pair)
        except ClientError as error:
            return error

    def _recheck(self, result: _Result) -> _Result:
        if isinstance(result, CurrentPrice):
            try:
                self._chain.check_conflict()
                self._checker.recheck(result)
            except UnprovenError as error:
                return ClientError(error.reason, f"{result.pair}: {error.detail}")
        return result


def _parse_trust(text: str) -> str:
    try:
        read_hex(text, 32)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{error}; {_HASH_SOURCE}") from None
    return text


def _check_limits(pairs: Sequence[str], max_age_s: int | None) -> None:
    if len(pairs) > PAIRS_MAX:
        raise ValueError(f"got {len(pairs)} pairs; request at most {PAIRS_MAX} at a time")
    if max_age_s == 0:
        raise ValueError("--max-age: expected at least 1s")


def _print_json(prices: Sequence[CurrentPrice], errors: Mapping[str, ClientError]) -> None:
    failures = [
        {"pair": pair, "reason": error.reason, "detail": error.detail}
        for pair, error in errors.items()
    ]
    result = {"prices": [_describe_price(price) for price in prices], "errors": failures}
    print(json.dumps(result), flush=True)


def _describe_price(price: CurrentPrice) -> dict[str, object]:
    """Amounts are strings, because most JSON parsers would round a number."""
    band = None
    if price.band is not None:
        band = {name: f"{amount:f}" for name, amount in price.band._asdict().items()}
    return {
        "pair": price.pair,
        "price": f"{price.price:f}",
        "time": format_valid_s(price.round),
        "round": price.round,
        "epoch": price.epoch,
        "signers": price.signers,
        "band": band,
    }


def _report_errors(errors: Sequence[ClientError], interval_s: int | None) -> None:
    """Print each cause and each fix once, because many pairs can share them."""
    for reason in dict.fromkeys(error.reason for error in errors):
        details = [error.detail for error in errors if error.reason == reason]
        for detail in dict.fromkeys(details):
            _report(detail)
        if fix := _suggest_fix(reason, interval_s):
            print(f"  fix: {fix}", file=sys.stderr)


def _suggest_fix(reason: str, interval_s: int | None) -> str | None:
    if reason == "unavailable" and interval_s is not None:  # a node has responded, so --url works
        return f"retry after the next round (every {format_duration(interval_s)}); {_FIND_CAUSE}"
    return _FIXES.get(reason)


def _report(message: str) -> None:
    print(f"gossip-price price: {message}", file=sys.stderr)
