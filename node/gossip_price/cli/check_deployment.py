"""`gossip-price check-deployment`: check contracts against an epoch that the user trusts."""

from __future__ import annotations

import argparse
import asyncio
import sys
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from typing import Annotated, Final

import msgspec

from gossip_price.adapters.http_body import BODY_BYTES_MAX
from gossip_price.adapters.node_api import NodeApi, NodeError
from gossip_price.adapters.node_transport import make_client
from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.cli.chain_options import (
    FAILED,
    SUCCESS,
    USAGE_ERROR,
    add_chain,
    add_contract,
    add_nodes,
    check_contract,
    check_nodes,
    open_providers,
    use_record,
)
from gossip_price.cli.endpoint_choice import choose_provider
from gossip_price.cli.verify.result import UncheckableError
from gossip_price.cli.verify.trust import (
    add_trust_options,
    collect_epochs,
    read_trust,
    require_trust,
)
from gossip_price.evm.inspection import MismatchError, identify, read_view, trace_epochs
from gossip_price.evm.record import Deployed, Record
from gossip_price.evm.rpc import Location, Rpc, normalize_address
from gossip_price.formats.json_values import read_hex
from gossip_price.formats.price_json import read_epochs
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import PAIR_PATTERN, Document
from gossip_price.network.epochs import RUNBOOK, EpochChain
from gossip_price.network.keys import format_address
from gossip_price.network.status_response import make_status_decoder
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from gossip_price.pusher.node_source import NODE_ERRORS
from gossip_price.pusher.status import list_names

_TIMEOUT_S: Final = 10
_STATUS: Final = make_status_decoder(("epoch.number",))
#: The epochs in the network file of each node.
_Files = dict[str, list[Document]]


class _Attributes(msgspec.Struct):
    pair: Annotated[str, msgspec.Meta(pattern=rf"^{PAIR_PATTERN.pattern}\Z")]
    decimals: int


class _HermesFeed(msgspec.Struct):
    id: str
    attributes: _Attributes


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    add_chain(parser)
    add_contract(parser, "a PriceFeed, PullFeed or PriceNetwork")
    add_trust_options(parser)
    add_nodes(parser, "from which to read the current epochs and the Pyth feed IDs", "none")
    parser.epilog = (
        "Needs --trust or --network, but no wallet. Exit codes: 0 if every check passed, 1 if one"
        " failed, 2 if the deployment could not be checked."
    )


def run(options: argparse.Namespace) -> int:
    """Print what the contracts are and whom they trust, and return the exit code."""
    try:
        record = options.record and use_record(options)
        check_contract(options.contract)
        check_nodes(options.nodes)
        chain, served, files = _read_network(options)
        with ExitStack() as stack:
            providers = open_providers(options, stack)
            rpc = Rpc(choose_provider(providers, options.chain_id, "check-deployment"))
            if options.chain_id not in (None, chain_id := rpc.read_chain_id()):
                raise ValueError(
                    f"--chain: the endpoint serves chain {chain_id}, not {options.chain_id};"
                    " correct the URL"
                )
            network, *feeds = _identify_all(rpc, normalize_address(options.contract), record)
            newest = trace_epochs(rpc, network, chain.documents)
            active = chain.get_current(int(time.time()))
            _describe(rpc, network, feeds, newest, active)
            faults = [*_compare_epochs(newest, active, files), *_compare_feeds(feeds, served)]
    except MismatchError as error:
        faults = [f"{error}; do not rely on this deployment"]
    except (OSError, ValueError, RpcError, UncheckableError) as error:
        option = "--chain: " if isinstance(error, RpcError) else ""
        print(f"gossip-price check-deployment: {option}{error}", file=sys.stderr)
        return USAGE_ERROR
    if not options.nodes:
        print(
            "NOT CHECKED: whether the network has a newer epoch, and whether the nodes use the same"
            " feed IDs; pass --url to check both"
        )
    for fault in faults:
        print(f"FAILED: {fault}")
    if not faults:
        print("OK: the code, the network and the signers match the trusted epochs")
    return FAILED if faults else SUCCESS


def _read_network(options: argparse.Namespace) -> tuple[EpochChain, set[PythFeed], _Files]:
    """Return the trusted epochs, the feeds that the nodes serve, and each node's epochs."""
    trust = read_trust(options)
    if trust.hashes is None:
        raise ValueError(
            "nothing to check the signers against; pass --trust HASH with a hash from the members,"
            " or --network FILE"
        )
    epochs, served, files = asyncio.run(_ask_nodes(options.nodes))
    book = trust.open_book(epochs)
    require_trust(book, trust.hashes, "--url or --epochs")
    if not (trusted := sorted(book.list_trusted(), key=lambda one: one.epoch)):
        raise ValueError(
            "the epoch with the trusted hash is needed to check the signers; pass --url or --epochs"
        )
    if options.nodes and epochs.keys().isdisjoint(trusted):
        raise ValueError("--url: no node has a trusted epoch; name a node of this network")
    for document in book.list_documents():
        # A later epoch that cannot be trusted may still have retired the contract's keys.
        if document.epoch > trusted[-1].epoch and document.start <= time.time():
            book.find(document.hash)
    return EpochChain(trusted), served, files


async def _ask_nodes(urls: Sequence[str]) -> tuple[Epochs, set[PythFeed], _Files]:
    epochs: Epochs = {}
    files: _Files = {}
    served = set()
    async with make_client() as client:
        for url in urls:
            node = NodeApi(url, partial(client.send, stream=True), _TIMEOUT_S, BODY_BYTES_MAX)
            try:
                body, _ = await node.request("epochs", {})
                found = read_epochs(body)
                collect_epochs(epochs, dict(found.items()))
                files[node.origin] = await _select_own(node, found)
                if not any(isinstance(one, Document) and one.bands for one in epochs):
                    continue
                body, _ = await node.request("/hermes/v2/price_feeds", {})
                for feed in msgspec.json.decode(body, type=list[_HermesFeed], strict=False):
                    pair = feed.attributes.pair
                    decimals = feed.attributes.decimals
                    served.add(PythFeed(pair, read_hex(feed.id, 32), decimals))
            except (*NODE_ERRORS, msgspec.MsgspecError) as error:
                raise OSError(f"--url {node.origin}: {node.describe(error)}") from None
    return epochs, served, files


async def _select_own(node: NodeApi, found: Collection[Document]) -> list[Document]:
    """Omit the later epochs that a node serves from its database but lacks in its file."""
    try:
        body, _ = await node.request("status", {})
    except NodeError as error:
        if error.status not in (403, 404):
            raise
        return list(found)  # A proxy may publish only the prices and the epochs.
    newest = _STATUS.decode(body).epoch.number
    return [one for one in found if one.epoch <= newest]


def _identify_all(rpc: Rpc, address: str, record: Record | None) -> list[Deployed]:
    """Return the PriceNetwork, then its feeds at `address` and in the record."""
    found = {}
    for claimed in record.contracts if record else ():
        actual = _check_entry(rpc, claimed)
        found[actual.address] = actual
    found[address] = found.get(address) or identify(rpc, address)
    if record is None:
        address = found[address].network or address
    network = found.pop(address, None) or identify(rpc, address)
    for feed in found.values():
        if feed.network != address or feed.network_id not in (None, network.network_id):
            raise MismatchError(f"{feed.address}: it is not a feed of the network at {address}")
    return [network, *found.values()]


def _check_entry(rpc: Rpc, claimed: Deployed) -> Deployed:
    """Identify a recorded contract, and compare it with its entry. Raises MismatchError."""
    location = None
    if claimed.transaction:
        location = Location(read_hex(claimed.transaction, 32), claimed.block)
    actual = identify(rpc, normalize_address(claimed.address), location)

    claims = msgspec.to_builtins(claimed)
    # The block only says where to look, and a reorganisation can change it after `deploy`.
    claims.pop("block", None)
    if claimed.transaction and not actual.transaction:
        del claims["transaction"]
        print(
            f"NOT CHECKED: the recorded transaction of {actual.address}, which the endpoint does"
            " not find; this PriceFeed was identified by its code"
        )
    facts = msgspec.to_builtins(actual)
    for name, value in claims.items():
        if str(value).lower() != str(facts.get(name)).lower():
            raise MismatchError(f"{actual.address}: `{name}` differs from the record")

    if actual.name != "PriceFeed" and actual.block != claimed.block:
        print(
            f'gossip-price check-deployment: warning: set "block": {actual.block} for'
            f" {actual.address} in the record, because endpoints may not find an old transaction"
            " without it",
            file=sys.stderr,
        )
    return actual


def _describe(
    rpc: Rpc, network: Deployed, feeds: Sequence[Deployed], newest: Document, active: Document
) -> None:
    version = int.from_bytes(read_view(rpc, network.address, "version()"))
    print(f"{network.name} {network.address}: version {version}, network {network.network_id}")
    print(f"  epoch {newest.epoch}, in which {newest.minimum_signers} of these must sign:")
    for address in newest.addresses:
        print(f"  {format_address(address)}")
    for feed in feeds:
        if feed.pair is None:
            print(f"{feed.name} {feed.address}: grid of {feed.grid} s")
            if unlisted := sorted(active.bands.keys() - {one.pair for one in feed.pyth_feeds}):
                is_served = read_view(rpc, feed.address, "getFeed(bytes32)", bytes(32))
                state = (
                    "served with the default ID and decimals"
                    if is_served
                    else "NOT SERVED by this version of the contract"
                )
                print(f"  {list_names(unlisted)}: not listed, {state}")
        else:
            state = "" if feed.pair in active.pair_set else " (not in the active epoch)"
            print(f"{feed.name} {feed.address}: {feed.pair}, {feed.decimals} decimals{state}")
        for one in feed.feeds or ():
            state = "" if one.pair in active.bands else " (no band in the active epoch)"
            print(f"  {one.pair}: ID {one.id}, {one.decimals} decimals{state}")


def _compare_epochs(newest: Document, active: Document, files: _Files) -> Iterator[str]:
    for origin, epochs in files.items():
        # A file may omit old epochs, and the contract is then reported as outdated below.
        if newest not in epochs and any(one.epoch <= newest.epoch for one in epochs):
            yield (
                f"the contract trusts epoch {newest.epoch} (0x{newest.hash.hex()}), which the"
                f" network file of {origin} lacks; follow {RUNBOOK}"
            )
    if newest.epoch < active.epoch:
        yield (
            f"epoch {active.epoch} is active, but the contract still trusts epoch {newest.epoch};"
            " run `gossip-price push` to submit the handover"
        )


def _compare_feeds(feeds: Sequence[Deployed], served: set[PythFeed]) -> Iterator[str]:
    """Yield a fault for each PullFeed that uses another ID or other decimals than the nodes."""
    # Many listings may be spread over several contracts.
    anywhere = {one for feed in feeds for one in feed.pyth_feeds}
    for feed in (feed for feed in feeds if feed.name == "PullFeed"):
        listed = {one.pair: one for one in feed.pyth_feeds}
        if different := [
            str(one)
            for one in sorted(served)
            if one != listed.get(one.pair, one if one in anywhere else make_pyth_feed(one.pair))
        ]:
            yield (
                f"the nodes serve {list_names(different)}, but {feed.address} has another ID or"
                " other decimals; correct GP_PYTH_FEEDS, or deploy a PullFeed with the nodes' IDs"
                " and decimals"
            )
