"""The configuration format of a price source: a preset name or a mapping.

A PriceNetwork's `price.sources` and `GP_SOURCES` share this format, and formatting a source and
parsing it again returns the same source. Errors never include a URL, which may contain an API key.
Field values are validated in `sources`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, Final, Literal

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    ModelWrapValidatorHandler,
    StrictBool,
    StrictStr,
    ValidationError,
    ValidationInfo,
    WithJsonSchema,
    model_validator,
)
from pydantic.alias_generators import to_camel

from gossip_price.markets.chain_markets import Chain
from gossip_price.markets.conversions import Derived, order_derived
from gossip_price.markets.presets import PRESETS, customise_preset
from gossip_price.markets.source_keys import DIRECTORY, VARIABLE_PREFIX
from gossip_price.markets.source_syntax import REFUSED, URL_LENGTH_MAX, Credential, correct_path
from gossip_price.markets.sources import ECHOES_MAX, NAME_PATTERN, PATH_LENGTH_MAX, Source, Stream
from gossip_price.parsing.fields import (
    NEVER_S,
    SOURCES_MAX,
    Listed,
    Name,
    Number,
    Pair,
    Part,
    SourceAge,
    StaleAge,
    Text,
    as_tuple,
)
from gossip_price.parsing.problems import collect_problems, make_hidden_error, show, suggest

ALIASES_MAX: Final = 64
CREDENTIALS_MAX: Final = 8
EXCLUSIONS_MAX: Final = 256
_COMMON_FIELDS: Final = ("name", "exclude", "headers", "query", "max_age", "poll_interval")
#: The fields that a preset and an on-chain source accept.
_PRESET_FIELDS: Final = (*_COMMON_FIELDS, "aliases", "stale_after")
_CHAIN_FIELDS: Final = (
    *_COMMON_FIELDS,
    "url",
    "url_key",
    "chain",
    "quotes",
    "scale",
    "inverted",
    "simulated",
)
#: `[coinbase, kraken]`, as copied from a manifest into GP_SOURCES.
_NAME_LIST: Final = re.compile(r"\[([a-z0-9, -]+)\]")


def _as_keys(value: object, info: ValidationInfo) -> object:
    if isinstance(value, str) and (keys := correct_path(value)):
        raise ValueError(f"a list of keys; write `{to_camel(info.field_name or 'path')}: {keys}`")
    return as_tuple(value)


Keys = Annotated[tuple[Text, ...], BeforeValidator(_as_keys), Field(max_length=PATH_LENGTH_MAX)]
#: CRD schema for source names. `sources` enforces the same rule when parsing.
_NAME_SCHEMA: Final[dict[str, Any]] = {"pattern": f"^{NAME_PATTERN.pattern}$", "maxLength": 32}

_URL_SCHEMA: Final[dict[str, Any]] = {"pattern": r"^https?://[^\s/]", "maxLength": URL_LENGTH_MAX}
_STREAM_URL_SCHEMA: Final[dict[str, Any]] = _URL_SCHEMA | {"pattern": r"^wss?://[^\s/]"}


class EchoSpec(Part):
    """A value that the response must contain, to confirm that it is for the requested pair."""

    path: Keys = Field(description="Path to the value in the JSON response.")
    text: Text = Field(description="Expected value. {base}, {quote} and {pair} are substituted.")


class SecretKey(Part):
    """A reference to a key of a Secret in the PriceNetwork's namespace."""

    name: Name = Field(description="Name of the Secret, in the PriceNetwork's namespace.")
    key: Text = Field(description="Key within the Secret.")


class CredentialSpec(Part):
    """The location of a credential: exactly one of a Secret, a file or an environment variable.

    Nodes reread the value every round.
    """

    secret: SecretKey | None = Field(
        default=None, description="Secret key that contains the value. Not valid in `GP_SOURCES`."
    )
    file: Text | None = Field(
        default=None,
        description="Path of a file on the node that contains the value. In a manifest, the file"
        f" must lie directly in a directory named `{DIRECTORY}`.",
    )
    env: Text | None = Field(
        default=None,
        description="Environment variable of the node that contains the value. In a manifest, its"
        f" name must start with `{VARIABLE_PREFIX}`.",
    )

    @model_validator(mode="before")
    @classmethod
    def _reject_literal(cls, value: object) -> object:
        if isinstance(value, str | int | float):
            raise make_hidden_error(
                "the value cannot be written here, because the configuration is not secret; use"
                " `{env: SOURCE_KEY_API}`, `{file: /path/to/source-keys/api}` or"
                " `{secret: {name: api, key: token}}`",
                is_sentence=True,
            )
        return value

    @model_validator(mode="wrap")
    @classmethod
    def _accept_refusal(
        cls, value: object, handler: ModelWrapValidatorHandler[CredentialSpec]
    ) -> CredentialSpec:
        if cls is CredentialSpec and isinstance(value, Mapping) and set(value) == {REFUSED}:
            return _RefusalSpec.model_validate(value)
        return handler(value)

    def make_credential(self) -> Credential:
        """Convert to a `Credential`. Raises ValueError unless exactly one location is set."""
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
            raise ValueError(
                "urlKey and each entry of headers and query must set exactly one of secret, file,"
                " env"
            )
        return given[0]


class _RefusalSpec(CredentialSpec):
    """A manifest's refused credential in GP_SOURCES. Users do not write it, so the CRD lacks it."""

    refused: Text

    def make_credential(self) -> Credential:
        return Credential(REFUSED, self.refused)


class StreamSpec(Part):
    """A source's WebSocket stream, in which each message is JSON for one market."""

    url: Annotated[StrictStr, Field(json_schema_extra=_STREAM_URL_SCHEMA)] = Field(
        description="WebSocket URL (`ws://` or `wss://`). The source's `headers` and `query` are"
        " sent with the handshake, and {key} in the path stands for its `urlKey`."
    )
    subscribe: Text = Field(
        description="Subscription message, sent once per pair. {base}, {quote} and {pair} are"
        " substituted."
    )
    market_path: Annotated[Keys, Field(min_length=1)] = Field(
        description="Path to the market name in a message."
    )
    market: Text = Field(
        default="{pair}", description="Template for a pair's market name at `marketPath`."
    )
    path: Annotated[Keys, Field(min_length=1)] = Field(
        description="Path to the price in a message."
    )
    time_path: Keys | None = Field(
        default=None, description="Path to the timestamp in a message, in the source's `timeUnit`."
    )
    volume_path: Keys | None = Field(
        default=None, description="Path to the daily trading volume in a message."
    )
    bid_path: Keys | None = Field(default=None, description="Path to the best bid in a message.")
    ask_path: Keys | None = Field(default=None, description="Path to the best ask in a message.")
    aliases: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] | None = Field(
        default=None,
        description="Currency symbols that the stream uses. Defaults to the source's `aliases`.",
    )
    ping: Text | None = Field(
        default=None,
        description="Keepalive message to send every 20s, for servers that require one.",
    )

    def make_stream(self) -> Stream:
        """Convert to a `Stream`."""
        aliases = None if self.aliases is None else tuple(self.aliases.items())
        return Stream(**dict(self))._replace(aliases=aliases)


class SourceSpec(Part):
    """A price source: a preset, a custom HTTP endpoint that returns JSON, or a chain."""

    name: Annotated[Text, Field(json_schema_extra=_NAME_SCHEMA)] = Field(
        description="Name of the source, used as a metric label. A preset needs no other"
        " fields, but accepts `aliases`, `exclude`, `headers`, `query`, `maxAge`, `pollInterval`"
        " and `staleAfter`."
    )
    url: Annotated[StrictStr, Field(json_schema_extra=_URL_SCHEMA)] | None = Field(
        default=None,
        description="HTTP(S) URL, required for a custom source. {base}, {quote} and {pair} are"
        " substituted per pair, or {pairs} with a list of all pairs. Pairs with the same URL"
        " share one request.",
    )
    path: Annotated[Keys, Field(min_length=1)] | None = Field(
        default=None,
        description="Path to the price in the JSON response, required for a custom source. Each"
        ' element is a key, or an index in quotes, where `"-1"` is the last entry. `key=text`'
        " selects the list entry with that value, and `a|b` the first alternative that exists.",
    )
    time_path: Keys | None = Field(
        default=None,
        description="Path to the price's timestamp. If omitted, the time of the request is used.",
    )
    time_unit: Literal["s", "ms", "us", "ns", "rfc3339"] = Field(
        default="s",
        description="Format of the timestamp: Unix time in `s`, `ms`, `us` or `ns`, or `rfc3339`.",
    )
    aliases: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] = Field(
        default_factory=dict,
        description="Maps currency symbols to those that the source uses, such as `BTC: XBT`. For a"
        " preset, they are added to its own.",
    )
    exclude: Annotated[tuple[Text, ...], Listed, Field(max_length=EXCLUSIONS_MAX)] = Field(
        default=(),
        description="Symbols (`JUP`), bases (`JUP-*`), quotes (`*-EUR`) and pairs (`JUP-USD`) that"
        " must not be taken from this source.",
    )
    quotes: Annotated[dict[Text, Text], Field(max_length=ALIASES_MAX)] = Field(
        default_factory=dict,
        description="Maps a quote currency to the one that the source offers instead, such as"
        " `USD: USDT`. Prices are converted at the rate from the other sources.",
    )
    volume_path: Keys | None = Field(
        default=None,
        description="Path to the daily trading volume, in the base currency.",
    )
    bid_path: Keys | None = Field(
        default=None,
        description="Path to the best bid. If `askPath` is also set, the price is kept between the"
        " bid and the ask, and the order book is checked for being empty, frozen or wider than"
        " `maxSpread`.",
    )
    ask_path: Keys | None = Field(default=None, description="Path to the best ask.")
    chain: Chain | None = Field(
        default=None,
        description="Reads prices from contracts instead of `path`. `url` is then a JSON-RPC"
        " endpoint.",
    )
    headers: Annotated[dict[Text, CredentialSpec], Field(max_length=CREDENTIALS_MAX)] = Field(
        default_factory=dict,
        description="HTTP headers to send with each request. Maps a header name to the location"
        " of its secret value.",
    )
    query: Annotated[dict[Text, CredentialSpec], Field(max_length=CREDENTIALS_MAX)] = Field(
        default_factory=dict,
        description="Query parameters to add to each request, in the format of `headers`.",
    )
    url_key: CredentialSpec | None = Field(
        default=None,
        description="Location of the API key that replaces {key} in the path of `url`, as in"
        " `https://rpc.example.com/v2/{key}`.",
    )
    echoes: Annotated[tuple[EchoSpec, ...], Listed] = Field(
        default=(),
        description="Values that a response must contain to be accepted, to confirm that it is"
        " for the requested pair.",
        json_schema_extra={"maxItems": ECHOES_MAX},
    )
    each: Text | None = Field(
        default=None,
        description="Template for each entry of the comma-separated {pairs} list. Defaults to"
        " {pair}.",
    )
    invertible: StrictBool = Field(
        default=False,
        description="Whether the source also prices inverse pairs such as USD-ETH, so that one"
        " request for USD can cover all USD pairs.",
    )
    inverted: StrictBool | None = Field(
        default=None,
        description="Whether the source gives the opposite market, such as USD-JPY for JPY-USD, so"
        " that the price is its reciprocal. {base} and {quote} still refer to the network's pair,"
        " here JPY and USD.",
    )
    scale: Number | None = Field(
        default=None,
        description="Multiplies every price, after `inverted`, and divides every volume:"
        ' `"31.1034768"` converts grams to troy ounces.',
    )
    max_age: SourceAge | None = Field(
        default=None,
        description="Maximum age of this source's prices, such as `2h` or `4d`. More than `5m` is"
        " allowed only if the source dates its prices, as with `timePath`. Defaults to"
        " `GP_SOURCE_MAXAGE`, which is 60s.",
    )
    poll_interval: SourceAge | None = Field(
        default=None,
        description="How often to query the source, at most `maxAge`. Its prices are reused in"
        " between. By default, it is queried in every round.",
    )
    stale_after: StaleAge | None = Field(
        default=None,
        description="Rejects a response in which no market's price has changed for this long."
        " Defaults to `1h` for a custom source without a timestamp, book or volume, and to `15m`"
        " for `coinbase` and `gemini`. Otherwise it is off. Write `never` for a fixed peg.",
    )
    stream: StreamSpec | None = Field(
        default=None,
        description="WebSocket stream that supplies the same prices when rounds are short.",
    )
    simulated: StrictBool = Field(
        default=False,
        description="Marks the source's prices as simulated instead of real market data.",
    )

    def make_source(self) -> Source:
        """Convert to a `Source`. Raises ValueError naming every invalid field."""
        headers = tuple((name, one.make_credential()) for name, one in self.headers.items())
        query = tuple((name, one.make_credential()) for name, one in self.query.items())
        if self.name in PRESETS and self.url is None:
            self._reject_others(_PRESET_FIELDS, "a preset")
            return customise_preset(
                self.name,
                aliases=self.aliases,
                exclude=self.exclude,
                headers=headers,
                query=query,
                max_age_s=self.max_age,
                poll_interval_s=self.poll_interval,
                stale_after_s=self.stale_after,
            )
        if self.chain is not None:
            self._reject_others(_CHAIN_FIELDS, "an on-chain source")
        required = ("url", "path") if self.chain is None else ("url",)
        if missing := " and ".join(name for name in required if getattr(self, name) is None):
            if self.name in PRESETS or self.chain is not None:
                raise ValueError(f"{missing} is required for a custom source")
            shown = show(self.name) if _is_plain(self.name) else "the name"
            raise ValueError(
                f"{shown} is not a preset; set {missing} for a custom source, or use"
                f" {suggest(self.name, PRESETS)}"
            )
        return Source(
            name=self.name,
            url=self.url or "",
            path=self.path or (),
            time_path=self.time_path,
            simulated=self.simulated,
            time_unit=self.time_unit,
            aliases=tuple(self.aliases.items()),
            echoes=tuple((echo.path, echo.text) for echo in self.echoes),
            each=self.each or "{pair}",
            invertible=self.invertible,
            quotes=tuple(self.quotes.items()),
            volume_path=self.volume_path,
            headers=headers,
            query=query,
            url_key=self.url_key.make_credential() if self.url_key else None,
            stream=self.stream.make_stream() if self.stream else None,
            bid_path=self.bid_path,
            ask_path=self.ask_path,
            exclude=self.exclude,
            chain=self.chain,
            max_age_s=self.max_age,
            poll_interval_s=self.poll_interval,
            stale_after_s=self.stale_after,
            scale=self.scale,
            inverted=bool(self.inverted),
        )

    def _reject_others(self, allowed: Sequence[str], kind: str) -> None:
        # The API server adds default values, so compare with them instead of testing for presence.
        default = SourceSpec(name=self.name)
        others = [
            str(field.alias)
            for name, field in SourceSpec.model_fields.items()
            if name not in allowed and getattr(self, name) != getattr(default, name)
        ]
        if others:
            raise ValueError(
                f"{', '.join(others)} cannot be set for {kind}, which accepts only"
                f" {', '.join(map(to_camel, allowed))}"
            )


def parse_source(value: object) -> Source:
    """Parse a source: a preset's name, or a mapping with that name or with name, url and path."""
    if isinstance(value, Source):
        return value
    if isinstance(value, str):
        value = {"name": value}
    if not isinstance(value, Mapping):
        raise make_hidden_error("a preset name, or a mapping with name, url and path")
    try:
        return SourceSpec.model_validate(value).make_source()
    except ValidationError as error:
        parts = (
            str(replace(problem, given=None)) for problem in collect_problems(error, SourceSpec)
        )
        raise make_hidden_error("; ".join(parts), is_sentence=True) from None
    except ValueError as error:
        raise make_hidden_error(str(error), is_sentence=True) from None


def _is_plain(text: str) -> bool:
    """Return whether `text` is short and simple enough to show without leaking an API key."""
    return len(text) <= 32 and text.replace("-", "").isalnum()


def format_source(source: Source) -> dict[str, Any]:
    """Return `source` as JSON values that `parse_source` accepts.

    A preset is formatted as its name and the user's additions.
    """
    mapping: dict[str, Any] = {"name": source.name}
    aliases = _find_added_aliases(source)
    if aliases is None:
        return _format_custom(source)
    if aliases:
        mapping["aliases"] = aliases
    if source.stale_after_s == PRESETS[source.name].stale_after_s:
        source = replace(source, stale_after_s=None)
    return mapping | _format_common(source)


def _find_added_aliases(source: Source) -> dict[str, str] | None:
    """Return the aliases that `source` adds to its preset, or None if it is a custom source."""
    preset = PRESETS.get(source.name)
    if preset is None or source.is_custom:
        return None
    added = dict(one for one in source.aliases if one not in preset.aliases)
    rebuilt = customise_preset(
        source.name,
        aliases=added,
        exclude=source.exclude,
        headers=source.headers,
        query=source.query,
        max_age_s=source.max_age_s,
        poll_interval_s=source.poll_interval_s,
        stale_after_s=source.stale_after_s,
    )
    return added if rebuilt == source else None


def _format_common(source: Source) -> dict[str, Any]:
    mapping: dict[str, Any] = {"exclude": list(source.exclude)} if source.exclude else {}
    for field, given in (("headers", source.headers), ("query", source.query)):
        if given:
            mapping[field] = {name: _format_credential(one) for name, one in given}
    optional = {
        "maxAge": source.max_age_s,
        "pollInterval": source.poll_interval_s,
        "staleAfter": "never" if source.stale_after_s == NEVER_S else source.stale_after_s,
        "scale": source.scale and f"{source.scale:f}",
        "inverted": source.inverted,
    }
    return mapping | {field: value for field, value in optional.items() if value}


def _format_custom(source: Source) -> dict[str, Any]:
    mapping: dict[str, Any] = {"name": source.name, "url": source.url}
    if source.url_key is not None:
        mapping["urlKey"] = _format_credential(source.url_key)
    if source.chain is None:
        mapping["path"] = list(source.path)
    else:
        mapping["chain"] = source.chain.model_dump(
            mode="json", by_alias=True, exclude_defaults=True
        )
    if source.time_path:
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
    paths = {
        "volumePath": source.volume_path,
        "bidPath": source.bid_path,
        "askPath": source.ask_path,
    }
    mapping |= {field: list(path) for field, path in paths.items() if path}
    mapping |= _format_common(source)
    if source.stream is not None:
        mapping["stream"] = _format_stream(source.stream)
    if source.simulated:
        mapping["simulated"] = True
    return mapping


def _format_stream(stream: Stream) -> dict[str, Any]:
    aliases = None if stream.aliases is None else dict(stream.aliases)
    fields = {name: getattr(stream, name) for name in StreamSpec.model_fields}
    fields["aliases"] = aliases
    spec = StreamSpec.model_construct(**fields)
    return spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def _format_credential(credential: Credential) -> dict[str, Any]:
    if credential.place == "secret":
        name, _, key = credential.name.partition("/")
        return {"secret": {"name": name, "key": key}}
    return {credential.place: credential.name}


def parse_sources(value: object) -> tuple[Source, ...]:
    """Parse 1 to 32 sources from a list, a JSON list or comma-separated preset names."""
    listed = value
    if isinstance(value, str) and value.lstrip().startswith("["):
        try:
            listed = json.loads(value)
        except (ValueError, RecursionError):
            if (unquoted := _NAME_LIST.fullmatch(value.strip())) is None:
                raise make_hidden_error("a JSON list, but the value is not valid JSON") from None
            listed = unquoted[1]
    if isinstance(listed, str):
        listed = [name.strip() for name in listed.split(",") if name.strip()]
    if not isinstance(listed, list | tuple) or not 1 <= len(listed) <= SOURCES_MAX:
        raise make_hidden_error(
            f"1 to {SOURCES_MAX} sources, as a list or comma-separated preset names"
        )
    sources = tuple(parse_source(item) for item in listed)
    names = [source.name for source in sources]
    if len(set(names)) < len(names):
        raise make_hidden_error("a unique name for each source")
    return sources


def format_sources(sources: Sequence[Source]) -> str:
    """Return `sources` as JSON text that `parse_sources` accepts."""
    return json.dumps([format_source(source) for source in sources])


SourceValue = Annotated[
    Source,
    BeforeValidator(parse_source),
    WithJsonSchema({"type": "object", "title": SourceSpec.__name__}),
]


#: Maximum number of derived pairs in a configuration.
DERIVED_MAX: Final = 256


def _as_parts(value: object) -> object:
    """Accept a single pair name, as used for an inverse, in place of a list."""
    return (value,) if isinstance(value, str) else as_tuple(value)


def _check_derived(derived: Derived) -> Derived:
    try:
        order_derived(derived)
    except ValueError as error:
        raise make_hidden_error(str(error), is_sentence=True) from None
    return derived


#: Maps each derived pair to the one or two pairs from which it is computed.
DerivedPairs = Annotated[
    dict[
        Pair,
        Annotated[tuple[Pair, ...], BeforeValidator(_as_parts), Field(min_length=1, max_length=2)],
    ],
    AfterValidator(_check_derived),
    Field(max_length=DERIVED_MAX),
]
