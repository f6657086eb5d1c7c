"""Says who has which epoch, and why this node's network file is outdated if it is."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from gossip_price.core.adoption import Adoption, Stance
from gossip_price.formats.explanation import join_indices, name_members
from gossip_price.network.document import Document
from gossip_price.network.epochs import RUNBOOK
from gossip_price.network.keys import format_address, shorten
from gossip_price.network.status_response import StatusNetworkFile
from gossip_price.parsing.durations import format_duration

#: Longer lists are counted instead, so that the texts stay within PROBLEM_CHARS_MAX.
_NAMED_MAX: Final = 8
_OUTDATED: Final = "this node's network file is outdated"
_SPLIT: Final = "the network has split"
_PHRASES: Final = {
    Stance.ADOPTED: "adopted by",
    Stance.DIFFERENT: "different at",
    Stance.MISSING: "missing at",
    None: "unknown at",
}


def describe_adoption(
    adoption: Adoption, active: Document, now_s: int, names: Mapping[str, str]
) -> StatusNetworkFile:
    """Return the state of the network file. Members have their numbers in the `active` epoch.

    `names` has the members' names by address.
    """
    addresses = map(format_address, active.addresses)
    by_index = {at: names[address] for at, address in enumerate(addresses) if address in names}
    newest = adoption.newest
    stored = adoption.stored
    problem = None
    if stored is not None:
        head = _OUTDATED if stored.epoch > newest.epoch else f"{_SPLIT}, and {_OUTDATED}"
        problem = (
            f"{head}: its database has a quorum's handover to epoch {stored.epoch}"
            f" (0x{stored.hash.hex()}), which the file lacks"
        )
    elif adoption.verdict is Stance.AHEAD:
        problem = f"{_OUTDATED}: {_describe_ahead(adoption, active, {})}"
    elif adoption.verdict is Stance.DIFFERENT:
        problem = (
            f"{_SPLIT}: epoch {newest.epoch} in this node's network file is not that"
            f" of {_name(_select(adoption, active, Stance.DIFFERENT), {})}"
        )
    return StatusNetworkFile(
        summary=_summarise(adoption, active, now_s, {}),
        named_summary=_summarise(adoption, active, now_s, by_index),
        problem=problem and f"{problem}; keep the journal, and follow {RUNBOOK}",
        missed_from=adoption.missed_from,
        superseded=stored.previous if stored else None,
        awaits_database=adoption.awaits_database,
    )


def _summarise(
    adoption: Adoption, active: Document, now_s: int, names: Mapping[int, str]
) -> str | None:
    newest = adoption.newest
    stances = set(adoption.stances.values())
    is_pending = newest.epoch > active.epoch
    parts = []
    if is_pending or stances & {Stance.MISSING, Stance.DIFFERENT}:
        groups = [
            f"{phrase} {_number(members, names)}"
            for stance, phrase in _PHRASES.items()
            if (members := _select(adoption, active, stance))
        ]
        if joining := [one for one in newest.addresses if one not in active.index_by_address]:
            groups.append(f"unknown at {_name_joining(joining)}")
        left_s = newest.start - now_s
        left = format_duration(left_s if left_s < 120 else left_s - left_s % 60)
        when = f"starts in {left}" if is_pending else "has started"
        parts.append(f"epoch {newest.epoch} {when}: {', '.join(groups)}")
    if Stance.AHEAD in stances:
        parts.append(_describe_ahead(adoption, active, names))
    if is_pending and adoption.awaits_database:
        parts.append("this node signs no handover until it has read its database")
    return "; ".join(parts) or None


def _describe_ahead(adoption: Adoption, active: Document, names: Mapping[int, str]) -> str:
    ahead = _select(adoption, active, Stance.AHEAD)
    has_left = any(active.addresses[index] in adoption.elsewhere for index in ahead)
    action = "moved on" if has_left else "signed a handover"
    return f"{_name(ahead, names)} {action} to an epoch that this node does not know"


def _select(adoption: Adoption, active: Document, stance: Stance | None) -> list[int]:
    return [at for at, one in enumerate(active.addresses) if adoption.stances.get(one) is stance]


def _name(indices: Sequence[int], names: Mapping[int, str]) -> str:
    labels = [names.get(index, index) for index in indices[:_NAMED_MAX]]
    return name_members(labels) + _count_unnamed(indices)


def _number(indices: Sequence[int], names: Mapping[int, str]) -> str:
    if names:
        return _name(indices, names)
    return join_indices(indices[:_NAMED_MAX]) + _count_unnamed(indices)


def _count_unnamed(indices: Sequence[int]) -> str:
    unnamed = len(indices) - _NAMED_MAX
    return f" (and {unnamed} more)" if unnamed > 0 else ""


def _name_joining(addresses: Iterable[bytes]) -> str:
    first, *others = addresses
    more = f" and {len(others)} more" if others else ""
    return f"the joining {shorten(format_address(first))}{more}"
