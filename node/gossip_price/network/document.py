"""An epoch: the parameters that all members share, with their encoding and hash.

Each document defines one epoch. Its canonical encoding is compact JSON with keys in field order,
integers as the only numbers (seconds, basis points), members sorted by address and pairs sorted by
name. The keccak-256 hash of that encoding identifies the epoch in signed messages.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Any, Final, Self

import msgspec

from gossip_price.crypto import compute_domain_separator, keccak256
from gossip_price.network.bands import Edges, find_bands, omit_edges
from gossip_price.network.keys import (
    KeyFormatError,
    format_address,
    parse_address,
    parse_member_peer_id,
)
from gossip_price.network.multiaddrs import check_full
from gossip_price.network.protocols import PROTOCOL_MAX, PROTOCOL_SHORT_SYMBOLS, has_short_symbol

#: The largest integer that every JSON parser represents exactly (RFC 7493, section 2.2).
INTEGER_MAX: Final = 2**53 - 1
MEMBERS_MAX: Final = 256
#: Limit on members times pairs. A proposal holds that many 12-byte prices and must fit in one
#: gossip message.
MEMBER_PAIRS_MAX: Final = 50_000
#: The shortest leader slot, in seconds. All sources are queried within half a slot.
FALLBACK_DELAY_MIN: Final = 2
#: The most intervals that voting in a round may last, which bounds the rounds that are open.
VOTING_INTERVALS_MAX: Final = 32
DAY_S: Final = 86_400
SYMBOL_PATTERN: Final = re.compile(r"[A-Z0-9]{1,12}")
PAIR_PATTERN: Final = re.compile(f"{SYMBOL_PATTERN.pattern}-{SYMBOL_PATTERN.pattern}")
ZERO_HASH: Final = "0x" + "00" * 32

_HASH_PATTERN = re.compile(r"0x[0-9a-f]{64}")


class DocumentError(ValueError):
    """An epoch or network file is invalid. The message names the field and the rule."""


class Member(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """A member's signing address (EIP-55 text) and libp2p peer ID."""

    address: str
    peer_id: str


class Document(
    msgspec.Struct,
    frozen=True,
    forbid_unknown_fields=True,
    rename="camel",
    dict=True,
    cache_hash=True,
):
    """One epoch of a network. Durations are in seconds and `max_deviation` in basis points."""

    protocol: int
    network_id: str
    epoch: int
    previous: str
    start: int
    interval: int
    minimum_signers: int
    faulty: int
    fallback_delay: int
    skew: int
    settle: int
    settle_cap: int
    max_deviation: int
    pairs: tuple[str, ...]
    members: tuple[Member, ...]

    def __post_init__(self) -> None:
        problems = find_problems(self)
        if problems:
            raise DocumentError("; ".join(problems))

    @classmethod
    def parse(cls, raw: bytes | str | dict[str, Any]) -> Self:
        """Parse a document from JSON or a decoded mapping.

        Raises DocumentError, naming the invalid field.
        """
        return decode_as("epoch", raw, cls)

    @cached_property
    def canonical(self) -> bytes:
        """The canonical JSON encoding."""
        return msgspec.json.encode(self)

    @cached_property
    def hash(self) -> bytes:
        """The keccak-256 hash of the canonical encoding, which identifies the epoch."""
        return keccak256(self.canonical)

    @cached_property
    def separator(self) -> bytes:
        """The EIP-712 domain separator of this network."""
        return compute_domain_separator("gossip-price", "1", bytes.fromhex(self.network_id[2:]))

    @cached_property
    def addresses(self) -> tuple[bytes, ...]:
        """The members' 20-byte addresses, in order of member index."""
        return tuple(parse_address(member.address) for member in self.members)

    @cached_property
    def index_by_address(self) -> dict[bytes, int]:
        """Member index by 20-byte address."""
        return {address: index for index, address in enumerate(self.addresses)}

    @cached_property
    def overtime(self) -> int:
        """Seconds for which voting outlasts the interval, so that fallbacks can act (PROP-6)."""
        # The slot of rank N - q. If a quorum is online, so is that member or one before it.
        last_slot = (len(self.members) - self.minimum_signers + 1) * self.fallback_delay
        return max(0, min(last_slot, VOTING_INTERVALS_MAX * self.interval) - self.interval)

    @cached_property
    def voting_window(self) -> int:
        """Seconds from the start of a round until it is no longer current."""
        return self.interval + self.overtime + self.skew

    @cached_property
    def settling_window(self) -> int:
        """Seconds from the start of a round until its report, if it has one, must have settled."""
        return self.voting_window + self.settle_cap

    @cached_property
    def pair_set(self) -> frozenset[str]:
        """The pairs, for membership tests."""
        return frozenset(self.pairs)

    @cached_property
    def bands(self) -> dict[str, Edges]:
        """The edges of each pair that has a band."""
        return find_bands(self.pairs)

    @cached_property
    def listed_pairs(self) -> tuple[str, ...]:
        """The pairs that are listed, monitored and pushed: all but the edges of bands."""
        return omit_edges(self.pairs)

    @cached_property
    def index_by_peer(self) -> dict[str, int]:
        """Member index by libp2p peer ID."""
        return {member.peer_id: index for index, member in enumerate(self.members)}

    def get_round(self, unix_s: int) -> int:
        """Return the round that contains time `unix_s`. A round is identified by its start time."""
        return unix_s - unix_s % self.interval

    def find_next_round(self, unix_s: int) -> int:
        """Return this epoch's first round that starts at or after time `unix_s`."""
        return max(self.start, unix_s + -unix_s % self.interval)

    def to_mapping(self) -> dict[str, Any]:
        """Return the document as plain JSON values, keys in canonical order."""
        mapping: dict[str, Any] = msgspec.to_builtins(self)
        return mapping


def decode_as[T](name: str, raw: bytes | str | dict[str, Any], kind: type[T]) -> T:
    """Decode untrusted JSON as `kind`. Raises DocumentError, prefixed with `name`."""
    try:
        if isinstance(raw, dict):
            return msgspec.convert(raw, kind)
        return msgspec.json.decode(raw, type=kind)
    except UnicodeError as error:
        raise DocumentError(f"{name}: not valid UTF-8") from error
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise DocumentError(f"{name}: {error}") from error


def compute_faulty_default(members: int) -> int:
    """Return f = ⌊(N-1)/3⌋, the number of Byzantine members that a network of N tolerates."""
    return (members - 1) // 3


def compute_minimum_signers(members: int, faulty: int) -> int:
    """Return the default threshold: the smallest q with 2q > N + f, but at least 3."""
    return max(3, (members + faulty) // 2 + 1)


def compute_fallback_delay(interval: int) -> int:
    """Return the default leader slot length: a fifth of the interval, clamped to 2-10 seconds."""
    return min(10, max(FALLBACK_DELAY_MIN, interval // 5))


def compute_skew(interval: int) -> int:
    """Return the tolerated clock skew: a twentieth of the interval, clamped to 5-30 seconds."""
    return min(30, max(5, interval // 20))


def find_problems(document: Document) -> list[str]:
    """Return an error message for each rule that `document` violates."""
    problems: list[str] = []

    def require(holds: bool, field: str, given: object, allowed: str) -> None:
        if not holds:
            problems.append(f"{field}: got {given!r}, {allowed}")

    for field, text in (("networkId", document.network_id), ("previous", document.previous)):
        require(
            _HASH_PATTERN.fullmatch(text) is not None,
            field,
            text,
            "expected 0x and 64 lower-case hex digits",
        )
    for field, value, low, high in (
        ("protocol", document.protocol, 1, PROTOCOL_MAX),
        ("epoch", document.epoch, 1, INTEGER_MAX),
        ("start", document.start, 0, INTEGER_MAX),
        ("interval", document.interval, 1, DAY_S),
        ("faulty", document.faulty, 0, MEMBERS_MAX),
        ("fallbackDelay", document.fallback_delay, FALLBACK_DELAY_MIN, DAY_S),
        ("skew", document.skew, 1, 3600),
        ("settle", document.settle, 1, DAY_S),
        ("settleCap", document.settle_cap, document.settle, 3 * DAY_S),
        ("maxDeviation", document.max_deviation, 1, 10_000),
        ("minimumSigners", document.minimum_signers, 1, max(1, len(document.members))),
    ):
        require(low <= value <= high, field, value, f"expected {low} to {high}")
    if document.interval > 0:
        require(
            document.start % document.interval == 0,
            "start",
            document.start,
            f"expected a multiple of the interval ({document.interval} s)",
        )
    require(
        (document.epoch == 1) == (document.previous == ZERO_HASH),
        "previous",
        document.previous,
        "expected zeros for epoch 1, and the hash of the previous epoch for any other",
    )
    bound = len(document.members) + document.faulty
    require(
        2 * document.minimum_signers > bound,
        "minimumSigners",
        document.minimum_signers,
        f"expected at least {bound // 2 + 1}; with no more than half of members + faulty"
        f" ({bound}), two conflicting reports could be proven in one round",
    )
    require(
        document.minimum_signers > 2 * document.faulty,
        "minimumSigners",
        document.minimum_signers,
        f"expected more than twice faulty ({document.faulty}); otherwise Byzantine members could"
        " control the median price",
    )
    _check_pairs(document, require)
    _check_members(document, require)
    return problems


def _check_pairs(document: Document, require: Any) -> None:
    pairs = document.pairs
    pairs_max = MEMBER_PAIRS_MAX // max(1, len(document.members))
    require(
        1 <= len(pairs) <= pairs_max,
        "pairs",
        len(pairs),
        f"expected 1 to {pairs_max} pairs ({MEMBER_PAIRS_MAX} divided by the number of members)",
    )
    is_ordered = list(pairs) == sorted(set(pairs))
    require(is_ordered, "pairs", pairs[:8], "expected unique pairs sorted by name")
    for position, pair in enumerate(pairs):
        spelled = PAIR_PATTERN.fullmatch(pair) is not None
        require(spelled, f"pairs[{position}]", pair, "expected BASE-QUOTE in upper case")
        require(
            not spelled
            or document.protocol >= PROTOCOL_SHORT_SYMBOLS
            or not has_short_symbol(pair),
            f"pairs[{position}]",
            pair,
            f"expected symbols of at least two characters, or protocol {PROTOCOL_SHORT_SYMBOLS}",
        )


def _check_members(document: Document, require: Any) -> None:
    count = len(document.members)
    require(1 <= count <= MEMBERS_MAX, "members", count, f"expected 1 to {MEMBERS_MAX} members")
    addresses = []
    for position, member in enumerate(document.members):
        try:
            addresses.append(parse_address(member.address))
            spelled = format_address(addresses[-1]) == member.address
            peer_id = parse_member_peer_id(member.peer_id)
        except KeyFormatError as error:
            require(False, f"members[{position}]", member.address, str(error))
        else:
            require(
                spelled,
                f"members[{position}]",
                member.address,
                "expected an EIP-55 checksummed address",
            )
            require(
                peer_id == member.peer_id.rstrip(),
                f"members[{position}]",
                member.peer_id,
                f"expected the peer ID in base58, {peer_id}",
            )
    require(
        addresses == sorted(set(addresses)),
        "members",
        count,
        "expected unique members sorted by address",
    )
    peers = {member.peer_id for member in document.members}
    require(len(peers) == count, "members", count, "expected a different peer ID for each member")


class Peers(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """Peer configuration that is not part of any epoch.

    `bootstrap` lists the multiaddresses of bootstrap nodes (`/…/tcp/…/p2p/<peer ID>`). `admitted`
    lists the peer IDs of prospective members, and `listeners` those of nodes that receive prices
    without signing. `announced` lists, in the format of `bootstrap`, the addresses at which other
    clusters reach this deployment's nodes; each node advertises its own to its peers.
    """

    bootstrap: tuple[str, ...] = ()
    admitted: tuple[str, ...] = ()
    listeners: tuple[str, ...] = ()
    announced: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        for text in self.announced:
            try:
                check_full(text)
            except ValueError as error:
                raise DocumentError(f"announced: got {text!r}, expected {error}") from None


class NetworkFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """The content of `GP_NETWORK_FILE`: all epochs, oldest first, and the peer configuration."""

    epochs: tuple[Document, ...]
    peers: Peers = Peers()

    @classmethod
    def parse(cls, raw: bytes | str | dict[str, Any]) -> Self:
        """Parse a file of format 2 epochs. Raises DocumentError, naming the invalid field."""
        return decode_as("network file", raw, cls)

    def encode(self) -> bytes:
        """Return the file as indented JSON."""
        return msgspec.json.format(msgspec.json.encode(self), indent=1) + b"\n"
