"""What `gossip-price deploy` checks before it pays for contracts that cannot be changed."""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from typing import Final

from gossip_price.adapters.sources.fetch import make_client
from gossip_price.cli.push import check_contract, check_nodes
from gossip_price.evm.calldata import hash_terms
from gossip_price.evm.decimals import (
    DECIMALS_MAX,
    describe_pull_range,
    describe_range,
    find_loss,
    find_pull_fault,
)
from gossip_price.evm.rpc import Rpc
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.parsing.durations import format_duration
from gossip_price.parsing.pyth_feeds import PythFeed, parse_pyth_feeds
from gossip_price.pusher.contract_reader import ContractReader
from gossip_price.pusher.node_reader import NodeReader, Wanted
from gossip_price.pusher.status import list_names

#: Pyth's price pusher exits after this long without a new price.
_PUSHER_TIMEOUT_S: Final = 30
#: A PullFeed with this many feeds fits the limit of 2^24 gas on a transaction.
PULL_FEEDS_MAX: Final = 180


def check_options(options: argparse.Namespace, document: Document) -> tuple[PythFeed, ...]:
    """Return the feeds of --pull-feed. Raises ValueError if any option is invalid."""
    for pair, _ in options.feed:
        if pair not in document.listed_pairs:
            cause = "no pusher updates the edge" if pair in document.pair_set else "unknown pair"
            known = ", ".join(document.listed_pairs)
            raise ValueError(f"--feed: {cause} {pair!r}; use one of {known}")
    try:
        pulled = parse_pyth_feeds(text.upper().replace("=0X", "=") for text in options.pull_feed)
    except ValueError as error:
        raise ValueError(f"--pull-feed: expected {error}") from None
    if len(pulled) > PULL_FEEDS_MAX:
        raise ValueError(
            f"--pull-feed: expected at most {PULL_FEEDS_MAX} feeds; deploy the others in a second"
            " PullFeed, with --contract"
        )
    for pair, _, _ in pulled:
        if pair not in document.bands:
            fix = "set `band: true` on it, and wait until that epoch starts"
            if pair not in document.listed_pairs and document.bands:
                fix = f"use one of {list_names(document.bands)}"
            raise ValueError(f"--pull-feed: {pair} has no band in the active epoch; {fix}")
    if options.grid is not None and not (options.grid and pulled):
        raise ValueError("--grid: expected at least 1s, together with --pull-feed")
    if options.contract is not None:
        check_contract(options.contract)
        if not (options.feed or pulled):
            raise ValueError("--contract: nothing to deploy; add --feed or --pull-feed")
    check_nodes(options.nodes)
    return pulled


def find_trusted(rpc: Rpc, address: str, chain: EpochChain, *, needs_revocation: bool) -> Document:
    """Return the newest epoch that the PriceNetwork at `address` trusts.

    Raises RpcError, ProblemError, or OSError if the contract is unsuitable.
    """
    reader = ContractReader(rpc, address)
    newest = reader.read((), (), "latest").newest
    if needs_revocation and reader.version == 1:
        raise OSError("--contract: version 1 does not revoke keys; omit it to deploy a new one")
    for document in chain.documents:
        if hash_terms(document) == newest:
            return document
    raise OSError(
        "--contract: its newest epoch is not in the network file; check that the contract belongs"
        " to this network and that the file is current"
    )


def list_interval_warnings(documents: Iterable[Document], grid_s: int) -> Iterator[str]:
    """Yield a warning for each interval of the epochs that does not suit a PullFeed."""
    for interval_s in sorted({document.interval for document in documents}):
        interval = format_duration(interval_s)
        if grid_s % interval_s:
            yield (
                f"the interval of {interval} does not divide the grid of {format_duration(grid_s)},"
                f" so some times have no unique price; set --grid to a multiple of {interval}"
            )
        if 2 * interval_s > _PUSHER_TIMEOUT_S:
            yield (
                f"Pyth's pusher exits after {_PUSHER_TIMEOUT_S}s without a new price, and the"
                f" interval is {interval}; at most {_PUSHER_TIMEOUT_S // 2}s outlasts a lost round"
            )


def list_price_warnings(
    options: argparse.Namespace, pulled: Sequence[PythFeed], document: Document
) -> Iterator[str]:
    """Yield a warning for each feed whose decimals may not suit its price."""
    # Each entry has a pair, its decimals, the check of a price, and advice if there is no price.
    checks: list[tuple[str, int, Callable[[str, int, int], str | None], str]] = [
        (pair, decimals, find_loss, describe_range(pair, decimals))
        for pair, decimals in options.feed
        if decimals < DECIMALS_MAX
    ]
    for pair, _, decimals in pulled:
        checks.append((pair, decimals, find_pull_fault, describe_pull_range(decimals)))
    if not checks:
        return
    with closing(NodeReader(options.nodes, make_client(), time.time, time.monotonic)) as reader:
        reader.refresh_prices(Wanted(tuple({one[0]: None for one in checks}), (document,)))
    no_price = f"no proven price in epoch {document.epoch}"
    causes = [f"{one.name}: {one.prices_error or one.unproven or no_price}" for one in reader.nodes]
    prices, cause = reader.prices, "; ".join(causes) or "no --url is given"
    for pair, decimals, find_fault, advice in checks:
        if (price := prices.get((document.hash, pair))) is None:
            yield f"{pair}: cannot check the price ({cause}); {advice}"
        elif fault := find_fault(pair, decimals, price.price):
            yield f"{pair}: {fault}"
