"""What the operator remembers about a stopped edit, in an annotation that outlives the network."""

from __future__ import annotations

from enum import StrEnum
from typing import Self

import msgspec


class Part(StrEnum):
    """A part of the nodes' settings that decides prices."""

    IMAGE = "image"
    #: Where and how a pair, its components and its conversion rates are read.
    READING = "reading"
    #: Every field of their sources, including those that decide only whether a quote counts.
    SOURCES = "sources"
    LIMITS = "limits"


class Setting(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """A setting that a stopped edit changed. Its value may hold a credential, so it is hashed."""

    part: Part
    digest: str
    #: Empty for the image.
    pair: str = ""
    #: The rollout stopped for a moved price, and not for a crash or a missing price.
    has_moved_price: bool = False

    @property
    def needs_confirmation(self) -> bool:
        """Whether only an override that names the pair ends the stop."""
        return self.has_moved_price and self.part is Part.READING


class StoppedEdit(msgspec.Struct, frozen=True):
    """The settings at which a rollout has stopped. `plan.kept_stop` has the rules."""

    #: The PriceNetwork whose rollout stopped.
    uid: str
    settings: tuple[Setting, ...]

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the record in an annotation's text, or None if it has none."""
        try:
            return msgspec.json.decode(text, type=cls)
        except msgspec.DecodeError:
            return None

    def format(self) -> str:
        """Return the annotation's text."""
        return msgspec.json.encode(self).decode()
