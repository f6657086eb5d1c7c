"""Protocol versions: which one a list of pairs needs, and how nodes advertise their support.

Protocol 2 is protocol 1 with one-character symbols, as in S-USD. A protocol 1 node rejects a whole
network file that contains such a pair, so an epoch uses protocol 2 only if its pairs need it.

A node advertises a support level, which includes all lower ones. Levels 1 and 2 are those
protocols. Level 3 adds bands. It is no protocol, because released verifiers reject unknown ones.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

#: The version that every release implements.
PROTOCOL_VERSION: Final = 1
#: The first version that allows one-character symbols.
PROTOCOL_SHORT_SYMBOLS: Final = 2
#: The versions that this release implements. A document with another version still parses, so that
#: an epoch can activate a future protocol.
PROTOCOLS_KNOWN: Final = frozenset({PROTOCOL_VERSION, PROTOCOL_SHORT_SYMBOLS})
PROTOCOL_MAX: Final = 65_535
#: The support level of this release: protocol 2 and bands. The next protocol will be 4.
LEVEL_BANDS: Final = 3

_ADVERTISED: Final = re.compile(r"\+p([1-9][0-9]{0,4})\Z")
_BEFORE_0_5: Final = re.compile(r"0\.[0-4]\.")


def has_short_symbol(pair: str) -> bool:
    """Return whether the pair's base or quote is a single character."""
    return any(len(symbol) == 1 for symbol in pair.split("-"))


def compute_protocol(pairs: Iterable[str]) -> int:
    """Return the lowest protocol version that allows all of these pairs."""
    return PROTOCOL_SHORT_SYMBOLS if any(map(has_short_symbol, pairs)) else PROTOCOL_VERSION


def compute_level(protocol: int, *, has_bands: bool) -> int:
    """Return the support level that the members of an epoch need."""
    if protocol == LEVEL_BANDS:
        return PROTOCOL_MAX  # no release implements this protocol, whatever it advertises
    return max(protocol, LEVEL_BANDS) if has_bands else protocol


def advertise_protocol(version: str) -> str:
    """Return the heartbeat `version` of this release, such as `0.2.0+p3`.

    The support level is a suffix because released nodes reject extra heartbeat fields.
    """
    return f"{version}+p{LEVEL_BANDS}"


def parse_advertised_protocol(version: str) -> int:
    """Return the support level of the sender of a heartbeat with this `version`."""
    match = _ADVERTISED.search(version)
    return PROTOCOL_VERSION if match is None else int(match.group(1))


def lists_open_rounds(version: str) -> bool:
    """Return whether a node with this heartbeat `version` lists an hour's reports past its cut."""
    return _BEFORE_0_5.match(version) is None
