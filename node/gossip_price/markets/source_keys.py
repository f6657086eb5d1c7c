"""The rule by which a manifest's sources can send only what a member has set aside for sources.

Another organisation may have written the manifest, and with it the URL that receives a credential.
The rule reads only the text, so it gives the same result on every host and in the operator. It does
not apply to GP_SOURCES, which is the member's own.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from gossip_price.markets.source_syntax import REFUSED, Credential
from gossip_price.markets.sources import Source
from gossip_price.parsing.problems import show

VARIABLE_PREFIX: Final = "SOURCE_KEY_"
DIRECTORY: Final = "source-keys"


def confine_credentials(sources: Sequence[Source]) -> tuple[Source, ...]:
    """Return a manifest's sources, with a refusal in place of each credential that it may not read.

    A source with a refusal sends no request, and fails with the remedy.
    """
    return tuple(source.replace_credentials(_confine) for source in sources)


def list_refusals(sources: Sequence[Source]) -> list[str]:
    """Return a message with the remedy for each refused credential."""
    return [
        f"credential {name} of source {source.name}: {credential.name}"
        for source in sources
        for name, credential in source.list_credentials()
        if credential.place == REFUSED
    ]


def is_file_name(text: str) -> bool:
    """Return whether `text`, appended to a directory's path, names an entry of that directory."""
    return "/" not in text and "\0" not in text and text not in ("", ".", "..")


def _confine(credential: Credential) -> Credential:
    place, name = credential
    if place == "env":
        is_allowed = name.startswith(VARIABLE_PREFIX)
        remedy = f"rename it so that it starts with {VARIABLE_PREFIX}"
    elif place == "file":
        directory, _, file = name.rpartition("/")
        is_allowed = directory.rpartition("/")[2] == DIRECTORY and is_file_name(file)
        remedy = f"move it directly into a directory named {DIRECTORY}"
    elif place == "secret":
        is_allowed = is_file_name(name.partition("/")[2])
        remedy = "give a key of the Secret, not a path"
    else:
        is_allowed = False
        remedy = "use secret, file or env"
    if is_allowed:
        return credential
    reason = f"a manifest may not read {place} {show(name)}; if it is this source's key, {remedy}"
    return Credential(REFUSED, reason)
