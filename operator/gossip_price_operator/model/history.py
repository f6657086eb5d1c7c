"""Decide whether a network still has the database and the dumps that it had before.

A database is identified by its store ID, which the first migration generates and every kind of
restore preserves. Where no store ID is known, as for dumps, the volume identifies the data.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Set

import msgspec
from msgspec.structs import replace


class Claim(msgspec.Struct, frozen=True):
    """A PersistentVolumeClaim. `volume` names its PersistentVolume once it is bound."""

    name: str
    uid: str
    volume: str = ""

    def has_same_volume(self, other: Claim | None) -> bool:
        """Return whether `other` is this claim, or a later one that is bound to its volume."""
        return other is not None and (other.uid == self.uid or other.volume == self.volume != "")


class Location(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """Where data was last seen intact."""

    claim: Claim | None = None
    store: str | None = None
    #: Nodes have reported another store ID. This is remembered for when they report none.
    is_replaced: bool = False
    #: `store` was restored, and nodes may still report the database that it replaced.
    is_awaited: bool = False
    #: Counts acknowledgements and restores, so that losing the same data again gives a new code.
    serial: int = 0

    @property
    def code(self) -> str:
        """The text with which a user acknowledges the loss of this data."""
        identity = msgspec.json.encode([self.claim, self.store, self.serial])
        return f"loss-{hashlib.sha256(identity).hexdigest()[:10]}"

    def start_over(self, store: str | None = None) -> Location:
        """Return a location that expects only `store`, or else whatever is found next."""
        return Location(store=store, is_awaited=store is not None, serial=self.serial + 1)


class HistoryRecord(msgspec.Struct, frozen=True, omit_defaults=True):
    """What the operator remembers. `restored` is the last RESTORED annotation that it acted on."""

    database: Location = Location()
    dumps: Location = Location()
    restored: str = ""


class Found(msgspec.Struct, frozen=True):
    """Where data is now.

    `claim_name` is the claim that the spec asks for, and `claim` is None unless that exists.
    `is_used` means that a migration or a dump has succeeded there. Until then there is nothing to
    lose, and the `stores` that nodes report may be those of a server that has just stopped.
    """

    claim_name: str | None
    claim: Claim | None
    is_used: bool
    stores: Set[str] = frozenset()


def follow(known: Location, found: Found, acknowledged: Collection[str]) -> tuple[Location, bool]:
    """Return the location to remember, and whether its data is lost."""
    if known.code in acknowledged:
        known = known.start_over()
    if known.store is not None and found.stores:
        if found.stores != {known.store}:
            return replace(known, is_replaced=True), True
        if found.is_used:
            return replace(known, claim=found.claim, is_replaced=False, is_awaited=False), False
    # A claim that the spec no longer names was given up on purpose.
    claim = known.claim if known.claim and known.claim.name == found.claim_name else None
    if known.is_replaced or (claim is not None and not claim.has_same_volume(found.claim)):
        return known, True
    if not found.is_used:
        return replace(known, claim=claim), False
    store = min(found.stores) if len(found.stores) == 1 else known.store
    return replace(known, claim=found.claim, store=store), False
