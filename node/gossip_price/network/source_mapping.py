"""A source as configurations write it: a mapping, of a preset its name alone. Pure.

One form for a PriceNetwork's `price.sources` and for `GP_SOURCES`: what is written is read back
as the same source. Errors never repeat a URL, because it may hold somebody's API key. What a
source's fields may be is judged in `sources`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Final, Literal

from pydantic import (
    BeforeValidator,
    Field,
    StrictBool,
    StrictStr,
    ValidationError,
    WithJsonSchema,
)

from gossip_price.network.presets import PRESETS
from gossip_price.network.problems import collect_problems, make_hidden_error, show, suggest
from gossip_price.network.sources import (
    ECHOES_MAX,
    NAME_PATTERN,
    PATH_LENGTH_MAX,
    URL_LENGTH_MAX,
    Credential,
    Source,
    Stream,
)
from gossip_price.network.spec_values import Listed, Name, Part, Text

SOURCES_MAX: Final = 32
ALIASES_MAX: Final = 64
CREDENTIALS_MAX: Final = 8
#: `[coinbase, kraken]`, as copied from a manifest into GP_SOURCES.
_NAME_LIST: Final = re.compile(r"\[([a-z0-9, -]+)\]")


Keys = Annotated[tuple[Text, ...], Listed, Field(max_length=PATH_LENGTH_MAX)]
#: What the name of a source may be; `sources` judges it, the CRD says it.
_NAME_SCHEMA: Final[dict[str, Any]] = {"pattern": f"^{NAME_PATTERN.pattern}$", "maxLength": 32}

_URL_SCHEMA: Final[dict[str, Any]] = {"pattern": r"^https?://[^\s/]", "maxLength": URL_LENGTH_MAX}
_STREAM_URL_SCHEMA: Final[dict[str, Any]] = _URL_SCHEMA | {"pattern": r"^wss?://[^\s/]"}


class EchoSpec(Part):
    """What an answer must repeat, lest a server that overlooked the question answers another."""

    path: Keys = Field(description="keys that lead to the text")
    text: Text = Field(description="what must stand there; {base}, {quote} and {pair} filled in")


class SecretKey(Part):
    """A key of a Secret in the network's namespace."""

    name: Name = Field(description="the Secret")
    key: Text = Field(description="the key in it")


class CredentialSpec(Part):
    """Where a secret value is: exactly one of the three. It is read anew for each round."""

    secret: SecretKey | None = Field(default=None, description="a Secret; in a PriceNetwork alone")
    file: Text | None = Field(default=None, description="a file of the node")
    env: Text | None = Field(default=None, description="a variable of the node's environment")

    def make_credential(self) -> Credential:
        """Return the same as a value. Raises ValueError unless exactly one is given."""
        given = [
            Credential(place, str(value))
            for place, value in (
                ("secret", self.secret and f"{self.secret.name}/{self.secret.key}"),
                ("file", self.file),
                ("env", self.env),
            )
            if value
        ]
        if len(given) != 1:
            raise ValueError("headers, query: allowed: exactly one of secret, file, env")
        return given[0]


class StreamSpec(Part):
    """A WebSocket with the same prices, of which each message is JSON about one market."""

    url: Annotated[StrictStr, Field(json_schema_extra=_STREAM_URL_SCHEMA)] = Field(
        description="ws(s) URL; the source's headers and query go with it"
    )
    subscribe: Text = Field(description="sent for each pair; {base}, {quote} and {pair} filled in")
    market_path: Annotated[Keys, Field(min_length=1)] = Field(
        description="keys that lead to the name of a message's market"
    )
    market: Text = Field(default="{pair}", description="how a pair is written there")
    path: Annotated[Keys, Field(min_length=1)] = Field(description="keys that lead to the price")
    time_path: Keys | None = Field(default=None, description="to its time, in the source's unit")
    volume_path: Keys | None = Field(default=None, description="to what was traded in a day")
    aliases: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] | None = Field(
        default=None, description="its names of currencies, if not the source's"
    )
    ping: Text | None = Field(default=None, description="sent every 20 s, if the server wants it")

    def make_stream(self) -> Stream:
        """Return the same as a value."""
        aliases = None if self.aliases is None else tuple(self.aliases.items())
        return Stream(**dict(self))._replace(aliases=aliases)


class SourceSpec(Part):
    """Where prices are asked for; the name of a preset stands for the whole of it."""

    name: Annotated[Text, Field(json_schema_extra=_NAME_SCHEMA)] = Field(
        description="a metric's label; the name of a preset needs nothing else"
    )
    url: Annotated[StrictStr, Field(json_schema_extra=_URL_SCHEMA)] | None = Field(
        default=None,
        description="http(s) URL; {base}, {quote} and {pair} are filled in, or {pairs} with all"
        " of them; what is the same for some pairs is asked once; required but for a preset",
    )
    path: Annotated[Keys, Field(min_length=1)] | None = Field(
        default=None,
        description="keys that lead to the price; `key=text` is the entry of a list that says so,"
        " `a|b` whichever there is; required but for a preset",
    )
    time_path: Keys | None = Field(
        default=None, description="keys that lead to the source's own timestamp"
    )
    time_unit: Literal["s", "ms", "us", "ns", "rfc3339"] = Field(
        default="s", description="how the source writes its timestamp"
    )
    aliases: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] = Field(
        default_factory=dict, description="the source's own names of currencies, by ours"
    )
    quotes: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] = Field(
        default_factory=dict,
        description="the quote currency that the source has instead, by ours (`USD: USDT`); its"
        " prices are converted by the rate that the other sources give",
    )
    volume_path: Keys | None = Field(
        default=None,
        description="keys that lead to what was traded in a day, in the base currency",
    )
    headers: Annotated[dict[Text, CredentialSpec], Field(max_length=CREDENTIALS_MAX)] = Field(
        default_factory=dict, description="headers of each request, by name; values are secret"
    )
    query: Annotated[dict[Text, CredentialSpec], Field(max_length=CREDENTIALS_MAX)] = Field(
        default_factory=dict, description="the same as parameters of the URL"
    )
    echoes: Annotated[tuple[EchoSpec, ...], Listed] = Field(
        default=(),
        description="what an answer must repeat, else it is no price of what was asked for",
        json_schema_extra={"maxItems": ECHOES_MAX},
    )
    each: Text | None = Field(
        default=None,
        description="how each of {pairs} is written in the URL, if not as {pair}; commas between",
    )
    invertible: StrictBool = Field(
        default=False,
        description="who is asked for USD-ETH knows that price, too: the prices of many pairs in"
        " dollars take one request",
    )
    stream: StreamSpec | None = Field(
        default=None, description="a WebSocket that brings the same prices, for short rounds"
    )
    simulated: StrictBool = Field(default=False, description="not a market's price")

    def make_source(self) -> Source:
        """Return the source. Raises ValueError naming every wrong field."""
        # An API server writes the defaults beside a preset's name.
        if self.name in PRESETS and self.model_dump() == SourceSpec(name=self.name).model_dump():
            return PRESETS[self.name]
        if self.url is None or self.path is None:
            missing = " and ".join(name for name in ("url", "path") if getattr(self, name) is None)
            shown = f"{show(self.name)} given, " if _is_plain(self.name) else ""
            raise ValueError(
                f"{missing}: required, where name is not that of a preset"
                f" ({shown}allowed: {suggest(self.name, PRESETS)})"
            )
        return Source(
            name=self.name,
            url=self.url,
            path=self.path,
            time_path=self.time_path,
            simulated=self.simulated,
            time_unit=self.time_unit,
            aliases=tuple(self.aliases.items()),
            echoes=tuple((echo.path, echo.text) for echo in self.echoes),
            each=self.each or "{pair}",
            invertible=self.invertible,
            quotes=tuple(self.quotes.items()),
            volume_path=self.volume_path,
            headers=tuple((name, one.make_credential()) for name, one in self.headers.items()),
            query=tuple((name, one.make_credential()) for name, one in self.query.items()),
            stream=self.stream.make_stream() if self.stream else None,
        )


def parse_source(value: object) -> Source:
    """Parse a source: a preset's name, or a mapping with that name or with name, url and path."""
    if isinstance(value, Source):
        return value
    if isinstance(value, str):
        value = {"name": value}
    if not isinstance(value, Mapping):
        raise make_hidden_error("the name of a preset, or a mapping with name, url and path")
    try:
        return SourceSpec.model_validate(value).make_source()
    except ValidationError as error:
        parts = (
            f"{problem.path}: {problem.allowed}" for problem in collect_problems(error, SourceSpec)
        )
        raise make_hidden_error("; ".join(parts)) from None
    except ValueError as error:
        raise make_hidden_error(str(error)) from None


def _is_plain(text: str) -> bool:
    """Whether it can hold nobody's API key."""
    return len(text) <= 32 and text.replace("-", "").isalnum()


def format_source(source: Source) -> dict[str, Any]:
    """Return what parse_source reads as `source`: JSON values; of a preset its name alone."""
    return {"name": source.name} if PRESETS.get(source.name) == source else _format_own(source)


def _format_own(source: Source) -> dict[str, Any]:
    mapping: dict[str, Any] = {"name": source.name, "url": source.url, "path": list(source.path)}
    if source.time_path is not None:
        mapping["timePath"] = list(source.time_path)
    if source.time_unit != "s":
        mapping["timeUnit"] = source.time_unit
    if source.aliases:
        mapping["aliases"] = dict(source.aliases)
    if source.echoes:
        mapping["echoes"] = [{"path": list(path), "text": text} for path, text in source.echoes]
    if source.each != "{pair}":
        mapping["each"] = source.each
    if source.invertible:
        mapping["invertible"] = True
    if source.quotes:
        mapping["quotes"] = dict(source.quotes)
    if source.volume_path is not None:
        mapping["volumePath"] = list(source.volume_path)
    for field, given in (("headers", source.headers), ("query", source.query)):
        if given:
            mapping[field] = {name: _format_credential(one) for name, one in given}
    if source.stream is not None:
        mapping["stream"] = _format_stream(source.stream)
    if source.simulated:
        mapping["simulated"] = True
    return mapping


def _format_stream(stream: Stream) -> dict[str, Any]:
    aliases = None if stream.aliases is None else dict(stream.aliases)
    spec = StreamSpec.model_construct(**stream._asdict() | {"aliases": aliases})
    return spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def _format_credential(credential: Credential) -> dict[str, Any]:
    if credential.place == "secret":
        name, _, key = credential.name.partition("/")
        return {"secret": {"name": name, "key": key}}
    return {credential.place: credential.name}


def parse_sources(value: object) -> tuple[Source, ...]:
    """Read 1 to 32 sources: a list, the JSON text of one, or presets with commas between."""
    listed = value
    if isinstance(value, str) and value.lstrip().startswith("["):
        try:
            listed = json.loads(value)
        except (ValueError, RecursionError):
            if (unquoted := _NAME_LIST.fullmatch(value.strip())) is None:
                raise make_hidden_error("a JSON list, and this is not JSON") from None
            listed = unquoted[1]
    if isinstance(listed, str):
        listed = [name.strip() for name in listed.split(",") if name.strip()]
    if not isinstance(listed, list | tuple) or not 1 <= len(listed) <= SOURCES_MAX:
        raise make_hidden_error(f"1 to {SOURCES_MAX} sources, in a list or with commas between")
    sources = tuple(parse_source(item) for item in listed)
    names = [source.name for source in sources]
    if len(set(names)) < len(names):
        raise make_hidden_error("every source's name only once")
    return sources


def format_sources(sources: Sequence[Source]) -> str:
    """Return the JSON text that parse_sources reads as `sources`."""
    return json.dumps([format_source(source) for source in sources])


SourceValue = Annotated[
    Source,
    BeforeValidator(parse_source),
    WithJsonSchema({"type": "object", "title": SourceSpec.__name__}),
]
