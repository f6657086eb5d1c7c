"""Recognise settings written for the Go implementation, RedBird96/gossip-price.

Its six variables are valid here too, but it has no network file and no key files.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from gossip_price.parsing.problems import Problem

_GO_NAMES: Final = frozenset(
    {
        "GP_BOOTSTRAP",
        "GP_BOOTSTRAPADDR",
        "GP_CONNECTIONADDR",
        "GP_DATABASEURL",
        "GP_FETCHPRICEINTERVAL",
        "GP_MINIMUMSIGNERCOUNT",
    }
)
_OWN_NAMES: Final = frozenset({"GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE", "GP_SIGNINGKEY_FILE"})
_ASSIGNMENT: Final = re.compile(r"""\b(GP_[A-Z_]{1,32})["']? ?[:=]""")
_HINT: Final = (
    "these look like settings for the Go version of gossip-price. This version also needs a"
    " network file and keys: create them with `gossip-price network new --data DIR`, whose"
    " --minimum-signers, --interval and --bootstrap replace GP_MINIMUMSIGNERCOUNT,"
    " GP_FETCHPRICEINTERVAL and GP_BOOTSTRAPADDR. Then run `gossip-price up --data DIR`, or give"
    " each node GP_NETWORK_FILE, GP_IDENTITYKEY_FILE, GP_SIGNINGKEY_FILE and GP_JOURNAL_FILE"
)


def find_go_settings(names: Iterable[str]) -> list[Problem]:
    """Return the migration hint if settings with these names were written for the Go version."""
    given = set(names)
    is_go = given & _GO_NAMES and not given & _OWN_NAMES
    return [Problem("", None, _HINT, is_sentence=True)] if is_go else []


def find_go_file(text: str, other_names: Iterable[str] = ()) -> list[Problem]:
    """Return the hint for an env, Compose or YAML file; `other_names` are set elsewhere."""
    names = _ASSIGNMENT.findall(text)
    return find_go_settings([*names, *other_names]) if names else []
