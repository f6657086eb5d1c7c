"""Describe network files for the people who approve them: settings, differences and risks."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

import msgspec

from gossip_price.crypto import keccak256
from gossip_price.network.disagreement import find_deviation_warnings, format_basis_points
from gossip_price.network.document import Document, Member, NetworkFile, Peers
from gossip_price.network.keys import normalize_peer_id
from gossip_price.network.pairs import label_pairs
from gossip_price.network.protocols import PROTOCOLS_KNOWN
from gossip_price.parsing.durations import format_duration

#: 160 bits, so that the author of two different files cannot make their fingerprints collide.
FINGERPRINT_DIGITS: Final = 40
NO_BOOTSTRAP: Final = (
    "the network file has no bootstrap address, so nodes cannot find each other; set"
    " GP_BOOTSTRAPADDR on each node, or add one with `network next --add-bootstrap`"
)
#: Each setting of an epoch: its attribute, its name in the file, and its format.
_SETTINGS: Final[tuple[tuple[str, str, Callable[[int], str]], ...]] = (
    ("minimum_signers", "minimumSigners", str),
    ("faulty", "faulty", str),
    ("interval", "interval", format_duration),
    ("max_deviation", "maxDeviation", format_basis_points),
    ("settle", "settle", format_duration),
    ("settle_cap", "settleCap", format_duration),
    ("skew", "skew", format_duration),
    ("fallback_delay", "fallbackDelay", format_duration),
    ("protocol", "protocol", str),
)
#: The start of the year 10000, which `datetime` cannot represent.
_DATES_END: Final = 253_402_300_800


def compute_fingerprint(file: NetworkFile) -> str:
    """Return a hash of the epochs and peers in groups of four digits, whatever the file's layout.

    The newest epoch's hash covers all earlier epochs. No epoch covers the peers.
    """
    peers = [sorted(set(entries)) for entries in msgspec.structs.astuple(file.peers)]
    digits = keccak256(file.epochs[-1].hash + msgspec.json.encode(peers)).hex()
    return "-".join(digits[at : at + 4] for at in range(0, FINGERPRINT_DIGITS, 4))


def format_start(document: Document) -> str:
    """Format an epoch's start as a time in UTC."""
    if document.start >= _DATES_END:
        return f"Unix time {document.start}"
    return f"{datetime.fromtimestamp(document.start, UTC):%Y-%m-%dT%H:%M:%SZ}"


def list_settings(document: Document) -> Iterator[tuple[str, str]]:
    """Yield the name and the value of each setting, of the pairs and of each member."""
    for attribute, name, show in _SETTINGS:
        yield name, show(getattr(document, attribute))
    yield "pairs", ", ".join(label_pairs(document.pairs))
    for member in document.members:
        yield "member", _format_member(member)


def list_peers(peers: Peers) -> Iterator[tuple[str, str]]:
    """Yield the name of each peer list with each of its entries, escaped for a terminal."""
    for name, entries in msgspec.structs.asdict(peers).items():
        for entry in entries:
            yield name, entry if entry.isascii() and entry.isprintable() else ascii(entry)


def list_differences(
    before: Document, after: Document, reasons: Mapping[str, str] | None = None
) -> Iterator[str]:
    """Yield a line for each setting, pair and member that differs. `reasons` is by attribute."""
    for attribute, name, show in _SETTINGS:
        old, new = getattr(before, attribute), getattr(after, attribute)
        if old != new:
            reason = f" ({reasons[attribute]})" if reasons and attribute in reasons else ""
            yield f"~ {name} {show(old)} -> {show(new)}{reason}"
    yield from _compare(_list_entries(before), _list_entries(after))


def list_peer_differences(before: Peers, after: Peers) -> Iterator[str]:
    """Yield a line for each peer entry that was removed or added."""
    return _compare(list(list_peers(before)), list(list_peers(after)))


def list_risks(file: NetworkFile, wanted: Document) -> Iterator[str]:
    """Yield warnings about an epoch of `file`, or a planned one, that is valid but fragile."""
    count = len(wanted.members)
    threshold = wanted.minimum_signers
    if count == 1:
        yield "one member signs alone, so its key controls the price and prices stop without it"
    elif threshold == count:
        yield f"all {count} members must sign, so prices stop while any of them is offline"
    elif count - threshold < wanted.faulty:
        yield (
            f"with {threshold} of {count}, prices stop if {count - threshold + 1} members are"
            f" offline, although the network is meant to tolerate {wanted.faulty} faulty"
        )
    if wanted.fallback_delay > max(2, wanted.interval // 2):
        yield (
            f"fallbackDelay ({format_duration(wanted.fallback_delay)}) is over half the interval,"
            " so the next round starts before another member replaces an offline leader"
        )
    yield from find_deviation_warnings(wanted.max_deviation)
    if wanted.protocol not in PROTOCOLS_KNOWN:
        yield f"this release does not implement protocol {wanted.protocol}, so it signs no prices"
    former = {member.peer_id for document in file.epochs for member in document.members}
    former -= {member.peer_id for member in wanted.members}
    for name, entry in list_peers(file.peers):
        if name != "announced" and normalize_peer_id(entry.rpartition("/")[2]) in former:
            yield f"a removed member can still connect, because peers.{name} lists {entry}"


def _list_entries(document: Document) -> list[tuple[str, str]]:
    pairs = [("pair", pair) for pair in document.listed_pairs]
    pairs += (("band", pair) for pair in document.bands)
    return [*pairs, *(("member", _format_member(member)) for member in document.members)]


def _compare(before: Sequence[tuple[str, str]], after: Sequence[tuple[str, str]]) -> Iterator[str]:
    for sign, these, others in (("-", before, set(after)), ("+", after, set(before))):
        yield from (f"{sign} {name} {text}" for name, text in these if (name, text) not in others)


def _format_member(member: Member) -> str:
    return f"{member.address},{member.peer_id}"
