"""The Secrets that price sources refer to. A node reads each one from a file."""

from __future__ import annotations

from collections.abc import Callable

from gossip_price.markets.source_syntax import Credential
from gossip_price.spec.parts import NetworkSpec, PricePart


def list_secrets(price: PricePart) -> list[Credential]:
    """Return the distinct Secret credentials that the sources use, each named `name/key`."""
    given = (one for source in price.sources for one in source.list_credentials())
    return list(dict.fromkeys(value for _, value in given if value.place == "secret"))


def point_to_files(spec: NetworkSpec, locate: Callable[[str], str]) -> NetworkSpec:
    """Return a copy of `spec` whose sources read each Secret from the file `locate(name/key)`."""

    def point(credential: Credential) -> Credential:
        is_secret = credential.place == "secret"
        return Credential("file", locate(credential.name)) if is_secret else credential

    sources = tuple(source.replace_credentials(point) for source in spec.price.sources)
    return spec.model_copy(update={"price": spec.price.model_copy(update={"sources": sources})})
