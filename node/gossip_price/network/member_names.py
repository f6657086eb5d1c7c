"""Members' names, and the file that holds them.

A name is a local label for people. It is not signed, not sent to peers and not part of an epoch.
The file is a JSON object that maps addresses to names.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

import msgspec

from gossip_price.network.keys import KeyFormatError, format_address, parse_address, shorten

#: The optional file beside the network file.
NAMES_FILE: Final = "member-names.json"
#: Enough for three times the largest membership, with the longest names in UTF-8.
NAMES_BYTES_MAX: Final = 256 << 10
NAME_LENGTH_MAX: Final = 63
NAME_ALLOWED: Final = f"1 to {NAME_LENGTH_MAX} printable characters on one line, not only spaces"
ADDRESS_ALLOWED: Final = "a member's address: 0x and 40 hexadecimal digits"

#: Persian and the Indic scripts need the zero-width joiners, which Python does not call printable.
JOINERS: Final = "\u200c\u200d"
_WITHOUT_JOINERS: Final = str.maketrans("", "", JOINERS)


def is_valid_name(name: str) -> bool:
    """Return whether `name` can be a member's name. It may still contain markup or quotes."""
    visible = name.translate(_WITHOUT_JOINERS)
    return len(name) <= NAME_LENGTH_MAX and visible.isprintable() and bool(visible.strip())


def parse_names(entries: Mapping[str, object]) -> dict[str, str]:
    """Return the names by EIP-55 address, given addresses in any letter case. Raises ValueError."""
    names: dict[str, str] = {}
    for key, name in entries.items():
        try:
            address = format_address(parse_address(key.lower()))
        except KeyFormatError:
            shown = key if len(key) <= 44 else shorten(key)  # it may be a misplaced private key
            raise ValueError(f"the key {shown!r} must be {ADDRESS_ALLOWED}") from None
        if not isinstance(name, str) or not is_valid_name(name):
            raise ValueError(f"the name of {key} must be a string of {NAME_ALLOWED}")
        if names.setdefault(address, name) != name:
            raise ValueError(f"{address} has two names; remove one of them")
    return names


def decode_names(text: str) -> dict[str, str]:
    """Parse the text of a names file. Raises ValueError."""
    try:
        entries = msgspec.json.decode(text, type=dict[str, str])
    except msgspec.DecodeError as error:
        raise ValueError(f'{error}; write a JSON object such as {{"0x…": "Globex"}}') from None
    return parse_names(entries)


def encode_names(names: Mapping[str, str]) -> str:
    """Return the text of a names file. Equal names give equal text."""
    return json.dumps(dict(names), ensure_ascii=False, indent=2, sort_keys=True) + "\n"
