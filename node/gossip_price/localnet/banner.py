"""Builds the startup banner of `up`: addresses, the trusted hash and commands to paste."""

from __future__ import annotations

import re
import shlex
import shutil
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, tzinfo
from pathlib import Path
from typing import Any, Final

from gossip_price.legacy.documents import list_format1
from gossip_price.localnet.data_directory import BOOTSTRAP, NETWORK_FILE, LocalNetwork
from gossip_price.localnet.processes import Layout
from gossip_price.markets.price_bounds import describe_bounds
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import shorten
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.database_url import hide_password
from gossip_price.parsing.durations import format_duration
from gossip_price.parsing.history_limits import format_age
from gossip_price.spec.history import HistoryPart

#: Estimated time from the banner until all nodes have started and connected, on two cores.
START_S: Final = 6
#: Estimated time from a round's start until its price is proven.
PROVE_S: Final = 1
#: The banner's example query. It selects a few columns because `SELECT *` prints 2 kB per row,
#: mostly signatures. It filters by epoch to hide rows forged under an unknown epoch, which stay in
#: the table until the next audit.
QUERY: Final = (
    "SELECT to_timestamp(round) AS round, pair, price, first_signer,"
    " jsonb_array_length(sign_data) AS signatures FROM prices WHERE epoch IN ({epochs})"
    " ORDER BY prices.round DESC LIMIT 10"
)
_NAME: Final = "gossip-price"


@dataclass(frozen=True)
class Start:
    """The details of a local network that the startup banner shows. `database` is a URL."""

    network: LocalNetwork
    layout: Layout
    directory: Path
    database: str = field(repr=False)
    prices: str
    psql: str = "psql"
    bounds: Mapping[str, PriceBounds] = field(default_factory=dict)
    #: Whether the database was upgraded from format 1, and so has the view `all_prices`.
    has_older_rows: bool = False
    history: HistoryPart | None = None
    #: The names of the user's GP_* variables that this run uses.
    variables: tuple[str, ...] = ()


def make_lines(start: Start, now_s: int) -> list[str]:
    """Return the lines of the human-readable banner."""
    program = describe_program(sys.argv[0], sys.executable)
    first = compute_first_round(start.network, now_s)
    variables = ", ".join(start.variables)
    return [
        f"dashboard {make_dashboard_url(start.network, start.layout)}",
        "",
        *list_processes(start.network, start.layout, start.prices),
        "",
        *([f"bounds    {describe_bounds(start.bounds)}"] if start.bounds else []),
        *_describe_history(start.history or HistoryPart()),
        *([f"settings  {variables} from the environment"] if variables else []),
        *make_hints(
            start.directory,
            hide_password(start.database),
            program,
            start.network.file,
            start.psql,
            has_older_rows=start.has_older_rows,
        ),
        "",
        f"trusted hash {_get_trusted_hash(start.network, now_s)}",
        "To print a verified price, run this in another terminal after the first round:",
        "",
        *make_price_command(start, program, now_s).splitlines(),
        "",
        describe_first_price(start.network, first, now_s),
        "",
    ]


def _describe_history(history: HistoryPart) -> list[str]:
    ages = {"compacted": history.compact_after, "deleted": history.retention}
    parts = [f"{verb} after {format_age(age)}" for verb, age in ages.items() if age is not None]
    return [f"history   prices are {' and '.join(parts)}"] if parts else []


def make_fields(start: Start, now_s: int) -> dict[str, Any]:
    """Return the banner as the fields of the JSON `started` event."""
    return {
        "dashboard": make_dashboard_url(start.network, start.layout),
        "nodes": list_addresses(start.network, start.layout),
        "first_round": compute_first_round(start.network, now_s),
        "database": hide_password(start.database),
        "data": str(start.directory),
        "prices": start.prices,
        "trusted_hash": _get_trusted_hash(start.network, now_s),
        "variables": list(start.variables),
    }


def make_price_command(start: Start, program: str, now_s: int) -> str:
    """Return a shell command that prints a verified price of the network.

    `program` is the result of `describe_program`. The command takes three short lines, because
    copying a line that the terminal has wrapped can break it.
    """
    chain = EpochChain(start.network.file.epochs)
    active = chain.get_current(now_s).listed_pairs
    # An announced epoch may add and remove pairs.
    pair = next((pair for pair in active if pair in chain.newest.pairs), active[0])
    urls = " ".join(_list_member_urls(start.network, start.layout)[:2])
    trust = _get_trusted_hash(start.network, now_s)
    return f"{program} price {pair} \\\n  --url {urls} \\\n  --trust {trust}"


def _get_trusted_hash(network: LocalNetwork, now_s: int) -> str:
    return f"0x{EpochChain(network.file.epochs).get_current(now_s).hash.hex()}"


def make_dashboard_url(network: LocalNetwork, layout: Layout) -> str:
    """Return the dashboard URL of the first member node; the bootstrap node has no prices."""
    return f"{_list_member_urls(network, layout)[0]}/"


def _list_member_urls(network: LocalNetwork, layout: Layout) -> list[str]:
    """Return the URLs of the nodes that are members, or that of node-1 if none is."""
    members = _number_members(network)
    numbers = [k for k, node in enumerate(network.nodes, 1) if node.member.address in members]
    return [f"http://{layout.get_http(number)}" for number in numbers or [1]]


def describe_program(started_as: str, interpreter: str) -> str:
    """Return a shell command that runs this program. `started_as` is `sys.argv[0]`."""
    started = Path(started_as)
    if started.name != _NAME:  # started with `python -m gossip_price`
        return f"{shlex.quote(str(_shorten_path(Path(interpreter))))} -m gossip_price"
    found = shutil.which(_NAME)
    if found is not None and started.exists() and Path(found).samefile(started):
        return _NAME
    return shlex.quote(started_as)


def make_labels(network: LocalNetwork) -> dict[str, str]:
    """Map each node's name to a display label such as `node-1 (member 0)`.

    The number is the member's index in the newest epoch, which the dashboard and `status` also use.
    A node that is no longer a member is labelled with its name only.
    """
    numbers = _number_members(network)
    return {
        node.name: f"{node.name} (member {numbers[node.member.address]})"
        if node.member.address in numbers
        else node.name
        for node in network.nodes
    }


def list_processes(network: LocalNetwork, layout: Layout, prices: str) -> list[str]:
    """Return the banner lines with the network's parameters and each node's addresses.

    `prices` is a description of the price source.
    """
    document = network.file.epochs[-1]
    labels = make_labels(network)
    width = max(map(len, (BOOTSTRAP, *labels.values()))) + 2
    nodes = "1 node" if len(document.members) == 1 else f"{len(document.members)} nodes"
    needed = document.minimum_signers
    signatures = "1 signature" if needed == 1 else f"{needed} signatures"
    lines = [
        f"{format_pairs(document.pairs)} every {format_duration(document.interval)} by {nodes},"
        f" {signatures} needed, settled after {format_duration(document.settle)}",
        f"prices    {prices}",
        "",
        f"{BOOTSTRAP:<{width}}http://{layout.get_http(0):<17}{layout.get_listen(0):<28}"
        f"{shorten(network.bootstrap_peer_id)}",
    ]
    return lines + [
        f"{labels[node.name]:<{width}}http://{layout.get_http(number):<17}"
        f"{layout.get_listen(number):<28}{shorten(node.member.peer_id)}"
        f"  signs as {node.member.address}"
        for number, node in enumerate(network.nodes, 1)
    ]


def make_hints(
    directory: Path,
    database: str,
    program: str,
    file: NetworkFile,
    psql: str = "psql",
    *,
    has_older_rows: bool = False,
) -> list[str]:
    """Return the banner lines with the data locations and commands to query and verify prices.

    `database` is a URL whose password is already masked. `program` is the result of
    `describe_program`.
    """
    # A password in a command's arguments would be visible in the process list.
    bare = re.sub(r":\*{3}(?=@)|(?<=[?&])password=\*{3}&|[?&]password=\*{3}$", "", database)
    url = shlex.quote(bare)
    older = [one.hash for one in list_format1(file)]
    hashes = older + [one.hash for one in file.epochs]
    query = QUERY.format(epochs=", ".join(f"'0x{one.hex()}'" for one in hashes))
    if older and has_older_rows:
        query = query.replace("FROM prices", "FROM all_prices AS prices")
    network = shlex.quote(str(directory / NETWORK_FILE))
    hidden = "  (set PGPASSWORD for the commands below)" if bare != database else ""
    return [
        f"data      {directory}",
        f"database  {database}{hidden}",
        f'query     {shlex.quote(psql)} {url} -c "{query}"',
        f"verify    {program} verify --database {url} --network {network}",
    ]


def compute_first_round(network: LocalNetwork, now_s: int) -> int:
    """Return the start time (Unix seconds) of the first round that nodes started now can prove.

    This is a conservative estimate. A node does not propose in the round in which it starts. A node
    with a new journal does not sign rounds that begin before the journal's creation time plus the
    allowed clock skew.
    """
    document = network.file.epochs[-1]
    is_new = not all(node.journal.exists() for node in network.nodes)
    ready = now_s + START_S + (document.skew if is_new else 0)
    return ready + -ready % document.interval


def describe_first_price(
    network: LocalNetwork, first: int, now_s: int, zone: tzinfo | None = None
) -> str:
    """Return the banner line with the first price's ETA. `first` is its round's start time."""
    settle = format_duration(network.file.epochs[-1].settle)
    proven = first + PROVE_S
    clock = datetime.fromtimestamp(proven, zone)
    return (
        f"Press Ctrl-C to stop. The first price is expected by {clock:%H:%M:%S}"
        f" (in {format_duration(proven - now_s)}), and is stored {settle} later."
    )


def list_addresses(network: LocalNetwork, layout: Layout) -> list[dict[str, Any]]:
    """Return each node's addresses for the JSON banner, starting with the bootstrap node.

    `member` is the node's index in the newest epoch, or None for a non-member.
    """
    numbers = _number_members(network)
    identities: list[tuple[str, str, str | None]] = [(BOOTSTRAP, network.bootstrap_peer_id, None)]
    identities += [(node.name, node.member.peer_id, node.member.address) for node in network.nodes]
    return [
        {
            "name": name,
            "http": f"http://{layout.get_http(number)}",
            "p2p": f"{layout.get_listen(number)}/p2p/{peer_id}",
            "member": numbers.get(address),
            "address": address,
        }
        for number, (name, peer_id, address) in enumerate(identities)
    ]


def _number_members(network: LocalNetwork) -> Mapping[str | None, int]:
    members = network.file.epochs[-1].members
    return {member.address: number for number, member in enumerate(members)}


def _shorten_path(path: Path) -> Path:
    """Return `path` relative to the working directory if it is inside it, otherwise unchanged."""
    here = Path.cwd()
    return path.relative_to(here) if path.is_relative_to(here) else path
