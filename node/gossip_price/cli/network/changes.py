"""Turn a requested change into its target epoch, keeping every value that it does not name.

An unnamed value moves only if the new members, interval or settle time require it, and the result
then carries the reason. The module performs no I/O. Errors name the options of `network next`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise, takewhile
from typing import Final

from msgspec.structs import replace

from gossip_price.network.bands import add_edges
from gossip_price.network.document import (
    Document,
    DocumentError,
    Member,
    compute_fallback_delay,
    compute_faulty_default,
    compute_minimum_signers,
    compute_skew,
)
from gossip_price.network.keys import parse_address
from gossip_price.network.pairs import format_pairs
from gossip_price.network.planner import make_next, plan_steps
from gossip_price.network.protocols import compute_protocol
from gossip_price.spec.band_rules import find_band_problems
from gossip_price.spec.parse import SETTLE_CAP_FACTOR

#: Fields whose default depends on another field: that field, and the rule.
_DERIVED: Final[Mapping[str, tuple[str, Callable[[int], int]]]] = {
    "skew": ("interval", compute_skew),
    "fallback_delay": ("interval", compute_fallback_delay),
    "settle_cap": ("settle", lambda settle: SETTLE_CAP_FACTOR * settle),
}


@dataclass(frozen=True)
class Change:
    """The values that a user named.

    A member in `add` replaces the one with its address. `remove` holds EIP-55 addresses. `pairs`
    replaces the whole list, and a pair that stays keeps its band unless `bands` replaces those too.
    `values` maps the names of integer fields of `Document` to new values.
    """

    add: Sequence[Member] = ()
    remove: Sequence[str] = ()
    pairs: Sequence[str] | None = None
    add_pairs: Sequence[str] = ()
    remove_pairs: Sequence[str] = ()
    add_bands: Sequence[str] = ()
    remove_bands: Sequence[str] = ()
    values: Mapping[str, int] = field(default_factory=dict)
    bands: Sequence[str] | None = None


@dataclass(frozen=True)
class Target:
    """The result of a change.

    `origin` is the epoch that the change applies to: the newest one, or an earlier one if the
    change is already under way. `reasons` explains, by field name, each unnamed value that differs.
    `warnings` names the requested additions that `origin` already has.
    """

    origin: Document
    document: Document
    reasons: Mapping[str, str]
    warnings: Sequence[str]


def find_target(epochs: Sequence[Document], change: Change) -> Target:
    """Return the target of `change` for a network with these epochs. Raises DocumentError.

    A change that needs several epochs is requested once for each. Intermediate epochs have
    thresholds of their own and contain some of the new members, so a repeated request is applied to
    the epoch before them.
    """
    if not _applies_fully(epochs[-1], change) and (target := _find_under_way(epochs, change)):
        return target
    if problems := list(_find_conflicts(epochs[-1], change)):
        raise DocumentError("\n".join(problems))
    return _apply(epochs, change)


def _applies_fully(document: Document, change: Change) -> bool:
    return not any(_find_conflicts(document, change)) and not any(_find_present(document, change))


def _find_under_way(epochs: Sequence[Document], change: Change) -> Target | None:
    """Return the target of `change` if the newest epochs are its first steps."""
    found = None
    for count in range(len(epochs) - 1, 0, -1):
        if any(_find_conflicts(epochs[count - 1], change)):
            continue
        with suppress(DocumentError):  # An impossible change cannot be under way.
            target = _apply(epochs[:count], change)
            if _is_under_way(epochs[count - 1 :], target.document):
                found = target
        # An epoch that has some of the additions may itself be an intermediate one.
        if _applies_fully(epochs[count - 1], change):
            break
    return found


def _is_under_way(epochs: Sequence[Document], target: Document) -> bool:
    """Return whether `epochs` are the first steps of a transition, but not all of them."""
    for before, after in pairwise(epochs):
        steps = plan_steps(before, target, is_resumable=True)
        if len(steps) < 2 or make_next(before, steps[0], now_s=after.start, lead_s=0) != after:
            return False
    return True


def _find_conflicts(document: Document, change: Change) -> Iterator[str]:
    """Yield an error for each member or pair that cannot be added to or removed from the epoch."""
    yield from _find_member_conflicts(document, change)
    yield from _find_pair_conflicts(document, change)


def _find_member_conflicts(document: Document, change: Change) -> Iterator[str]:
    name = f"epoch {document.epoch}"
    members = {member.address: member for member in document.members}
    yield from find_repeated_members(change.add)
    yield from _find_repeated("--remove", change.remove)
    for address in change.remove:
        if address not in members:
            yield (
                f"--remove: {address} is not a member of {name}; `gossip-price network show` lists"
                " the members"
            )
    peers = {one.peer_id: one.address for one in document.members}
    for member in change.add:
        if member.address in change.remove and members.get(member.address) == member:
            yield f"--add: {member.address} is also given to --remove; omit one of them"
        owner = peers.get(member.peer_id, member.address)
        if owner != member.address and owner not in change.remove:
            yield (
                f"--add: peer ID {member.peer_id} belongs to member {owner}; give"
                f" {member.address} its own identity key"
            )


def _find_pair_conflicts(document: Document, change: Change) -> Iterator[str]:
    name = f"epoch {document.epoch}"
    for option, given in (
        ("--pairs", change.pairs or ()),
        ("--add-pair", change.add_pairs),
        ("--remove-pair", change.remove_pairs),
        ("--add-band", change.add_bands),
        ("--remove-band", change.remove_bands),
    ):
        yield from _find_repeated(option, given)
    pairs = set(document.listed_pairs)
    for pair in change.remove_pairs:
        if pair in change.add_pairs:
            yield f"--add-pair: {pair} is also given to --remove-pair; omit one of them"
        elif pair not in pairs:
            yield f"--remove-pair: {name} has no pair {pair}, only {format_pairs(document.pairs)}"
    listed, banded = _select_pairs(document, change)
    for pair in change.remove_bands:
        if pair in change.add_bands:
            yield f"--add-band: {pair} is also given to --remove-band; omit one of them"
        elif pair not in document.bands:
            yield f"--remove-band: {pair} has no band in {name}; check the pair's name"
    for pair in sorted({*change.add_bands} - listed):
        yield f"--add-band: the next epoch has no pair {pair}; check its name, or pass --add-pair"
    for problem in find_band_problems(listed, sorted(banded), "pass --add-band"):
        yield f"pairs: {problem}"


def _select_pairs(document: Document, change: Change) -> tuple[set[str], set[str]]:
    """Return the listed pairs after the change, and those of them that have a band."""
    listed = {*(document.listed_pairs if change.pairs is None else change.pairs), *change.add_pairs}
    listed -= {*change.remove_pairs}
    banded = {*(document.bands if change.bands is None else change.bands), *change.add_bands}
    return listed, (banded - {*change.remove_bands}) & listed


def _find_present(document: Document, change: Change) -> Iterator[str]:
    """Yield a warning for each member or pair to add that the epoch already has."""
    for member in change.add:
        if member in document.members:
            yield f"--add: {member.address} is already a member of epoch {document.epoch}"
    for pair in sorted({*change.add_pairs} & {*document.listed_pairs}):
        yield f"--add-pair: epoch {document.epoch} already has {pair}"
    for pair in sorted(document.bands.keys() & change.add_bands):
        yield f"--add-band: {pair} already has a band in epoch {document.epoch}"


def find_repeated_members(members: Collection[Member]) -> Iterator[str]:
    """Yield an error for each address or peer ID that occurs in more than one of `members`."""
    yield from _find_repeated("--add", (member.address for member in members))
    yield from _find_repeated("--add", (member.peer_id for member in set(members)))


def _find_repeated(option: str, values: Iterable[str]) -> Iterator[str]:
    for value, count in sorted(Counter(values).items()):
        if count > 1:
            yield f"{option}: {value} is given {count} times; give it once"


def _apply(epochs: Sequence[Document], change: Change) -> Target:
    origin = epochs[-1]
    replaced = {*change.remove, *(member.address for member in change.add)}
    staying = (member for member in origin.members if member.address not in replaced)
    members = sorted((*staying, *change.add), key=lambda member: parse_address(member.address))
    if not members:
        raise DocumentError("--remove: no member would remain; keep or add at least one")
    pairs = add_edges(*_select_pairs(origin, change))
    adjusted = {
        **_adjust_quorum(origin, len(members), change.values),
        **dict(_adjust_timing(epochs, change.values)),
        "protocol": (max(origin.protocol, compute_protocol(pairs)), "the pairs need it"),
    }
    values = {name: value for name, (value, _) in adjusted.items()} | dict(change.values)
    interval = values.get("interval", origin.interval)
    document = replace(
        origin,
        members=tuple(members),
        pairs=tuple(sorted(pairs)),
        start=origin.start - origin.start % interval,
        **values,
    )
    reasons = {
        name: reason
        for name, (value, reason) in adjusted.items()
        if name not in change.values and value != getattr(origin, name)
    }
    return Target(origin, document, reasons, tuple(_find_present(origin, change)))


def _adjust_quorum(
    origin: Document, count: int, named: Mapping[str, int]
) -> dict[str, tuple[int, str]]:
    """Return the threshold and f for `count` members, each with the reason if it changes."""
    size = len(origin.members)
    default = compute_faulty_default(count)
    faulty = origin.faulty
    if compute_faulty_default(size) <= faulty:  # f was not set below its default
        faulty = max(faulty, default)
    faulty = named.get("faulty", faulty)
    if "faulty" in named and count <= 2 * faulty:
        raise DocumentError(
            f"--faulty: got {faulty}, which needs at least {2 * faulty + 1} members, but there"
            f" would be {count}; lower it, or add members"
        )

    threshold = origin.minimum_signers
    reason = ""
    was_smallest = threshold <= _compute_default(size, origin.faulty)
    if "minimum_signers" in named:
        threshold = named["minimum_signers"]
    elif count < size and threshold >= count and was_smallest:
        # Keeping it would let a single failure stop the network, which nobody has asked for.
        lower = _compute_default(count, named.get("faulty", min(faulty, default)))
        threshold = min(threshold, lower)
        reason = f"lowered to the default for {count} members, so that not all of them must sign"
        if threshold > count:
            raise DocumentError(
                f"--remove: only {count} of the members would remain, below the threshold of"
                f" {threshold}; add a member, or lower it with --minimum-signers {count}"
            )
        if threshold == count:
            reason = f"lowered to the default for {count} members"
    elif threshold > count:
        threshold = count
        reason = f"lowered, because only {count} members remain"
    elif threshold < (safe := _compute_safe(count, faulty)):
        threshold = safe
        reason = f"raised to the smallest safe number for {count} members"

    if "faulty" not in named:
        while faulty > default and threshold < _compute_safe(count, faulty):
            faulty -= 1
    direction = "raised to the default" if faulty > origin.faulty else "the highest safe number"
    return {
        "minimum_signers": (threshold, reason),
        "faulty": (faulty, f"{direction} for {threshold} of {count}"),
    }


def _compute_safe(count: int, faulty: int) -> int:
    return max((count + faulty) // 2, 2 * faulty) + 1


def _compute_default(count: int, faulty: int) -> int:
    return max(compute_minimum_signers(count, faulty), _compute_safe(count, faulty))


def _adjust_timing(
    epochs: Sequence[Document], named: Mapping[str, int]
) -> Iterator[tuple[str, tuple[int, str]]]:
    """Yield the durations that follow a new interval or settle time, with the reason."""
    for name, (source, derive) in _DERIVED.items():
        if source not in named:
            continue
        if _is_default(epochs, name):
            yield name, (derive(named[source]), f"its default follows {source}")
        elif name == "settle_cap" and epochs[-1].settle_cap < named[source]:
            yield name, (named[source], "raised, because it cannot be less than settle")


def _is_default(epochs: Sequence[Document], name: str) -> bool:
    """Return whether a derived field has been at its default for as long as it has had its value.

    The newest epoch alone cannot tell, because a chosen value may be the default of one interval.
    """
    source, derive = _DERIVED[name]
    value = getattr(epochs[-1], name)
    since = takewhile(lambda document: getattr(document, name) == value, reversed(epochs))
    return all(derive(getattr(document, source)) == value for document in since)
