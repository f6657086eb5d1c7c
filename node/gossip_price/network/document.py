"""The network document: what all members must agree on, its canonical bytes and its hash. Pure.

One document is one epoch. Its canonical form is compact JSON with the keys in the order of
the fields below, integers only (seconds, basis points), members by address and pairs by name;
keccak-256 of those bytes is the epoch's name in everything that is signed.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Any, Final, Self, TypeVar

import msgspec

from gossip_price.crypto import compute_domain_separator, keccak256
from gossip_price.network.keys import KeyFormatError, format_address, parse_address, parse_peer_id
from gossip_price.network.multiaddrs import check_full

#: The protocol that documents made here ask for, and those whose rules this version knows. A
#: document that asks for another is read all the same: an epoch may activate what comes later.
PROTOCOL_VERSION: Final = 1
PROTOCOLS_KNOWN: Final = frozenset({PROTOCOL_VERSION})
PROTOCOL_MAX: Final = 65_535
#: The largest integer that every JSON reader keeps exactly (RFC 7493, section 2.2).
INTEGER_MAX: Final = 2**53 - 1
MEMBERS_MAX: Final = 256
#: Members times pairs: a proposal has so many prices of 12 bytes, and is one gossip message.
MEMBER_PAIRS_MAX: Final = 50_000
#: The shortest turn of a leader, in seconds: within half of it all sources are asked.
FALLBACK_DELAY_MIN: Final = 2
DAY_S: Final = 86_400
PAIR_PATTERN: Final = re.compile(r"[A-Z0-9]{2,12}-[A-Z0-9]{2,12}")
ZERO_HASH: Final = "0x" + "00" * 32

_HASH_PATTERN = re.compile(r"0x[0-9a-f]{64}")
_T = TypeVar("_T")


class DocumentError(ValueError):
    """A document or a network file that breaks a rule; says which field and what is allowed."""


class Member(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """One member: who signs (`address`, EIP-55 text) and who connects (`peer_id`)."""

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
    """One epoch of a network. All durations in seconds; `max_deviation` in basis points."""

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
        """Read a document from JSON bytes or an already decoded mapping.

        Raises DocumentError, which names the field, for anything that is not a valid document.
        """
        return decode_as("network document", raw, cls)

    @cached_property
    def canonical(self) -> bytes:
        """The canonical bytes."""
        return msgspec.json.encode(self)

    @cached_property
    def hash(self) -> bytes:
        """keccak-256 of the canonical bytes: the epoch's name in everything signed."""
        return keccak256(self.canonical)

    @cached_property
    def separator(self) -> bytes:
        """The EIP-712 domain separator of this network."""
        return compute_domain_separator("gossip-price", "1", bytes.fromhex(self.network_id[2:]))

    @cached_property
    def addresses(self) -> tuple[bytes, ...]:
        """The members' 20-byte addresses; the position is a member's index."""
        return tuple(parse_address(member.address) for member in self.members)

    @cached_property
    def index_by_address(self) -> dict[bytes, int]:
        """Member index by 20-byte address."""
        return {address: index for index, address in enumerate(self.addresses)}

    @cached_property
    def index_by_peer(self) -> dict[str, int]:
        """Member index by libp2p peer id."""
        return {member.peer_id: index for index, member in enumerate(self.members)}

    def get_round(self, unix_s: int) -> int:
        """Return the round, named by its start, that the second `unix_s` lies in."""
        return unix_s - unix_s % self.interval

    def to_mapping(self) -> dict[str, Any]:
        """Return the document as plain JSON values, keys in canonical order."""
        mapping: dict[str, Any] = msgspec.to_builtins(self)
        return mapping


def decode_as(name: str, raw: bytes | str | dict[str, Any], kind: type[_T]) -> _T:
    """Decode untrusted JSON, which errors call `name`. Raises DocumentError."""
    try:
        if isinstance(raw, dict):
            return msgspec.convert(raw, kind)
        return msgspec.json.decode(raw, type=kind)
    except UnicodeError as error:
        raise DocumentError(f"{name}: some of its bytes are not UTF-8") from error
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise DocumentError(f"{name}: {error}") from error


def compute_faulty_default(members: int) -> int:
    """Return f, the members that may lie: ⌊(N-1)/3⌋."""
    return (members - 1) // 3


def compute_minimum_signers(members: int, faulty: int) -> int:
    """Return the smallest safe threshold: 2q > N + f, and never under 3."""
    return max(3, (members + faulty) // 2 + 1)


def compute_fallback_delay(interval: int) -> int:
    """Return the default length of a turn to propose: a fifth of the interval, 2 to 10 seconds."""
    return min(10, max(FALLBACK_DELAY_MIN, interval // 5))


def compute_skew(interval: int) -> int:
    """Return the bound on clock skew: a twentieth of the interval, from 5 to 30 seconds."""
    return min(30, max(5, interval // 20))


def find_problems(document: Document) -> list[str]:
    """Return every rule that `document` breaks, each naming its field; empty if it is valid."""
    problems: list[str] = []

    def require(holds: bool, field: str, given: object, allowed: str) -> None:
        if not holds:
            problems.append(f"{field}: {given!r} given, {allowed}")

    for field, text in (("networkId", document.network_id), ("previous", document.previous)):
        require(
            _HASH_PATTERN.fullmatch(text) is not None, field, text, "allowed: 0x and 64 hex digits"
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
        require(low <= value <= high, field, value, f"allowed: {low} to {high}")
    if document.interval > 0:
        require(
            document.start % document.interval == 0,
            "start",
            document.start,
            f"allowed: a multiple of the interval ({document.interval} s)",
        )
    require(
        (document.epoch == 1) == (document.previous == ZERO_HASH),
        "previous",
        document.previous,
        "allowed: zeros for epoch 1, the hash of the epoch before for every other",
    )
    bound = len(document.members) + document.faulty
    require(
        2 * document.minimum_signers > bound,
        "minimumSigners",
        document.minimum_signers,
        f"allowed: more than half of members + faulty ({bound}), so at least "
        f"{bound // 2 + 1}, else two reports of one round could both be proven",
    )
    require(
        document.minimum_signers > 2 * document.faulty,
        "minimumSigners",
        document.minimum_signers,
        f"allowed: more than twice faulty ({document.faulty}), else those that lie could set a"
        " price's median",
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
        f"allowed: 1 to {pairs_max} pairs ({MEMBER_PAIRS_MAX} divided by the members)",
    )
    is_ordered = list(pairs) == sorted(set(pairs))
    require(is_ordered, "pairs", pairs[:8], "allowed: each once, in order of name")
    for position, pair in enumerate(pairs):
        spelled = PAIR_PATTERN.fullmatch(pair) is not None
        require(spelled, f"pairs[{position}]", pair, "allowed: BASE-QUOTE in capitals")


def _check_members(document: Document, require: Any) -> None:
    count = len(document.members)
    require(1 <= count <= MEMBERS_MAX, "members", count, f"allowed: 1 to {MEMBERS_MAX} members")
    addresses = []
    for position, member in enumerate(document.members):
        try:
            addresses.append(parse_address(member.address))
            spelled = format_address(addresses[-1]) == member.address
            parse_peer_id(member.peer_id)
        except KeyFormatError as error:
            require(False, f"members[{position}]", member.address, str(error))
        else:
            require(spelled, f"members[{position}]", member.address, "allowed: EIP-55 spelling")
    require(addresses == sorted(set(addresses)), "members", count, "allowed: each once, by address")
    peers = {member.peer_id for member in document.members}
    require(len(peers) == count, "members", count, "allowed: each peer id once")


class Peers(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """Who is there besides the epochs' members.

    `bootstrap` holds full multiaddresses (`/…/tcp/…/p2p/<peer id>`), `admitted` the peer ids of
    members-to-be, `listeners` the peer ids that may listen and never count. `announced`: where our
    own nodes are reached from other clusters, written as `bootstrap` is; each tells all others.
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
                raise DocumentError(f"announced: {text!r} given, allowed: {error}") from None


class NetworkFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """What `GP_NETWORK_FILE` holds: every epoch so far, oldest first, and the peers."""

    epochs: tuple[Document, ...]
    peers: Peers = Peers()

    @classmethod
    def parse(cls, raw: bytes | str | dict[str, Any]) -> Self:
        """Read a file of format 2 epochs. Raises DocumentError, which names the field."""
        return decode_as("network file", raw, cls)

    def encode(self) -> bytes:
        """Return the file's bytes, indented for people."""
        return msgspec.json.format(msgspec.json.encode(self), indent=1) + b"\n"
