"""Which feeds `gossip-price deploy` creates: those requested, except what the record has."""

from __future__ import annotations

import argparse
from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

from gossip_price.config.manifest import read_resource
from gossip_price.evm.decimals import DECIMALS_MAX
from gossip_price.evm.record import Deployed
from gossip_price.network.document import Document
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed, parse_pyth_feeds
from gossip_price.pusher.status import list_names
from gossip_price.spec.parse import parse_network
from gossip_price.spec.resource_warnings import find_resource_warnings

#: Default decimals of a feed. As at Chainlink, a price in ether has 18 and any other has 8.
DECIMALS: Final = 8
_DECIMALS_BY_QUOTE: Final = {"ETH": 18, "WETH": 18}
#: A PullFeed with this many feeds fits the limit of 2^24 gas on a transaction.
PULL_FEEDS_MAX: Final = 180


class Plan(NamedTuple):
    """The pair and decimals of each PriceFeed, and the listings and grid of a PullFeed, if any."""

    feeds: Sequence[tuple[str, int]]
    pulled: Sequence[PythFeed]
    grid_s: int
    warnings: Sequence[str] = ()


def make_plan(
    options: argparse.Namespace, ahead: Sequence[Document], recorded: Sequence[Deployed]
) -> Plan:
    """Plan the feeds for the active and announced epochs `ahead`. Raises ValueError."""
    pairs = dict.fromkeys(pair for document in ahead for pair in document.listed_pairs)
    bands = dict.fromkeys(pair for document in ahead for pair in document.bands)
    for pair, _ in options.feed:
        if pair not in pairs:
            is_edge = pair in ahead[0].pair_set
            cause = "a feed cannot serve the band edge" if is_edge else "unknown pair"
            raise ValueError(f"--feed: {cause} {pair!r}; use one of {', '.join(pairs)}")
    existing = [(one.pair, one.decimals) for one in recorded]
    feeds = [feed for feed in dict.fromkeys(options.feed) if feed not in existing]
    chosen = _parse_pull_feeds(options.pull_feed, pairs, bands)
    grid_s = options.grid
    banded: list[str] = []
    warnings: list[str] = []
    if options.file is not None:
        spec = parse_network(read_resource(options.file)).spec
        warnings += (str(one.within(str(options.file))) for one in find_resource_warnings(spec))
        listed = list(pairs)
        banded = list(bands)
        if spec.document_ref is None:
            listed = list(spec.listed_pairs)
            banded = list(spec.banded_pairs)
        if missing := (listed - pairs.keys()) | (banded - bands.keys()):
            raise ValueError(
                f"-f: the network file lacks the pair or band {list_names(sorted(missing))}; apply"
                " the manifest, and get the network file again"
            )
        covered = {pair for pair, _ in (*existing, *feeds)}
        feeds += [parse_feed(pair) for pair in listed if pair not in covered]
        if (api := spec.api) is not None:
            chosen = {one.pair: one for one in parse_pyth_feeds(api.pyth_feeds or ())} | chosen
            grid_s = grid_s or api.pyth_grid
    if options.grid is not None and not (options.grid and (chosen or banded)):
        raise ValueError("--grid: expected at least 1s, together with --pull-feed or -f")
    if last := next((one for one in reversed(recorded) if one.name == "PullFeed"), None):
        # Consumers rely on its IDs and grid, and the nodes have one setting for all contracts.
        kept = {one.pair: one for one in last.pyth_feeds if one != make_pyth_feed(one.pair)}
        is_served = all(one == kept.get(pair, make_pyth_feed(pair)) for pair, one in chosen.items())
        if is_served and grid_s in (None, last.grid):
            return Plan(feeds, (), 0, warnings)
        warnings.append(
            f"the PullFeed at {last.address} cannot be changed, so the requested IDs, decimals or"
            " grid need a new address; move its consumers there, then remove it from the record"
        )
        owners = {one.id: one.pair for one in chosen.values()}
        for pair, id_, _ in last.pyth_feeds:
            if owners.get(id_, pair) != pair:
                warnings.append(f"ID 0x{id_.hex()} moves from {pair} to {owners[id_]}")
                kept.pop(pair, None)
        chosen = kept | chosen
        grid_s = grid_s or last.grid
    return Plan(feeds, _fill_listings(chosen, banded), grid_s or ahead[0].interval, warnings)


def _fill_listings(chosen: Mapping[str, PythFeed], banded: Sequence[str]) -> list[PythFeed]:
    if len(chosen) > PULL_FEEDS_MAX:
        raise ValueError(
            f"--pull-feed: expected at most {PULL_FEEDS_MAX} feeds; deploy the others in a second"
            " PullFeed, with --contract and another --record"
        )
    if len({one.id for one in chosen.values()}) < len(chosen):
        raise ValueError(
            "--pull-feed: the manifest gives that ID to another pair; use a different ID for each"
            " pair"
        )
    # A PullFeed also serves the bands that it has no room to list.
    pulled = [*chosen.values(), *(make_pyth_feed(pair) for pair in banded if pair not in chosen)]
    return pulled[:PULL_FEEDS_MAX]


def _parse_pull_feeds(
    texts: Sequence[str], pairs: Collection[str], bands: Collection[str]
) -> dict[str, PythFeed]:
    try:
        feeds = parse_pyth_feeds(text.upper().replace("=0X", "=") for text in texts)
    except ValueError as error:
        raise ValueError(f"--pull-feed: expected {error}") from None
    for text, (pair, _, _) in zip(texts, feeds, strict=True):
        # A future band needs no listing for its default ID and decimals, so this is a mistake.
        if pair not in bands and text.strip().upper() == pair:
            fix = "set `band: true` on it"
            if pair not in pairs and bands:
                fix = f"use one of {list_names(bands)}"
            raise ValueError(
                f"--pull-feed: {pair} has no band in the active epoch; {fix}, or give its decimals"
                f" or ID, as in {pair}:8, to list it in advance of its band"
            )
    return {feed.pair: feed for feed in feeds}


def parse_feed(text: str) -> tuple[str, int]:
    """Parse `PAIR[:DECIMALS]` into the pair and its decimals. Raises ArgumentTypeError."""
    pair, _, decimals = text.upper().partition(":")
    if decimals and not (
        decimals.isascii() and decimals.isdecimal() and int(decimals) <= DECIMALS_MAX
    ):
        raise argparse.ArgumentTypeError(
            f"invalid feed {text!r}: decimals must be from 0 to 18, as in ETH-USD:8"
        )
    return pair, int(decimals or _DECIMALS_BY_QUOTE.get(pair.rpartition("-")[2], DECIMALS))
