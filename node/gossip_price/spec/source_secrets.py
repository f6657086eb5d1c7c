"""The Secrets that price sources refer to. A node reads each one from a file."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from gossip_price.markets.source_syntax import Credential
from gossip_price.spec.parts import NetworkSpec, PricePart


def list_secrets(price: PricePart) -> list[Credential]:
    """Return the distinct Secret credentials that the sources use, each named `name/key`."""
    given = (one for source in price.sources for one in source.list_credentials())
    return list(dict.fromkeys(value for _, value in given if value.place == "secret"))


def point_to_files(spec: NetworkSpec, locate: Callable[[str], str]) -> NetworkSpec:
    """Return a copy of `spec` whose sources read each Secret from the file `locate(name/key)`."""

    def point(given: Sequence[tuple[str, Credential]]) -> tuple[tuple[str, Credential], ...]:
        return tuple((name, files.get(credential, credential)) for name, credential in given)

    price = spec.price
    files = {secret: Credential("file", locate(secret.name)) for secret in list_secrets(price)}
    sources = [
        replace(
            source,
            headers=point(source.headers),
            query=point(source.query),
            url_key=source.url_key and files.get(source.url_key, source.url_key),
        )
        for source in price.sources
    ]
    return spec.model_copy(update={"price": price.model_copy(update={"sources": tuple(sources)})})
