"""Per-pair limits on the prices that a node observes and on its sources' quotes.

They are a node setting (GP_PRICE_BOUNDS) and not part of the epoch, so changing them needs
no new epoch.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import Annotated, Final, Self

from pydantic import Field, StrictBool, TypeAdapter, ValidationError, model_validator
from pydantic.alias_generators import to_camel

from gossip_price.markets.conversions import Derived
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.network.disagreement import format_basis_points
from gossip_price.parsing.fields import (
    NEVER_S,
    SOURCES_MAX,
    Deviation,
    Jump,
    Listed,
    Number,
    Pair,
    Part,
    SourceAge,
    SourceCount,
    StaleAge,
    Text,
)
from gossip_price.parsing.problems import collect_problems, make_hidden_error, show

BOUNDED_PAIRS_MAX: Final = 512
#: Keeps GP_PRICE_BOUNDS below the 128 KiB that Linux allows for one environment variable.
BOUNDS_BYTES_MAX: Final = 120 * 1024
_DESCRIBED_MAX: Final = 3
_SourceNames = Annotated[tuple[Text, ...], Listed, Field(min_length=1, max_length=SOURCES_MAX)]


class LimitsSpec(Part):
    """The sources and limits of a pair, component or conversion rate, as written in a manifest."""

    min_price: Number | None = Field(
        default=None,
        description="Lowest plausible price, below which a node reports none of its own. It is in"
        " the quote currency: an integer, or a decimal number in quotes.",
    )
    max_price: Number | None = Field(
        default=None,
        description="Highest plausible price, above which a node reports none of its own. It has"
        " the format of `minPrice`.",
    )
    sources: _SourceNames | None = Field(
        default=None,
        description="Names of the sources in `price.sources` that are asked for this pair. Defaults"
        " to all that the manifest lets it ask. The list must have at least `minSources` names.",
    )
    min_sources: SourceCount | None = Field(
        default=None,
        description="Number of sources that must give a usable price for this pair. Unlike in"
        " `price.minSources`, 1 lets a single source set the price.",
    )
    min_volume: Number | None = Field(
        default=None,
        description="Ignores a source that reports a lower daily volume, in the base currency.",
    )
    outlier_limit: Deviation | None = Field(
        default=None,
        description="Distance from the sources' median beyond which a quote is an outlier. Defaults"
        " to 5%. If the pair converts other prices, as USDT-USD does, and has only two quotes, they"
        " must by default agree within 1%.",
    )
    drop_outliers: StrictBool | None = Field(
        default=None,
        description="Whether to remove outliers before counting the sources, so that the pair has"
        " no price while they disagree. By default, outliers among three or more sources are only"
        " reported.",
    )
    max_spread: Deviation | None = Field(
        default=None,
        description="Ignores a source whose bid and ask are further apart than this percentage plus"
        " one tick (the smallest price step). By default, the limit is 5%, but a pair with three or"
        " more markets still uses a wider one unless its ask exceeds twice its bid.",
    )
    stale_after: StaleAge | None = Field(
        default=None,
        description="Ignores a market without a book or volume whose price has not changed for this"
        " long, unless it is within 0.5% of 1 or comes from a `call`. Defaults to `7d`, or to the"
        " source's `staleAfter` or `maxAge` if that is longer. Write `never` for another peg.",
    )

    @property
    def bounds(self) -> PriceBounds:
        """The limits as a plain value."""
        return PriceBounds(**{name: value for name, value in self if name in PriceBounds._fields})

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        low, high = self.min_price, self.max_price
        if high is not None and (high == 0 or high < (low or 0)):
            raise make_hidden_error(
                f"maxPrice {high:f} excludes every price: it must be above 0 and at least minPrice",
                is_sentence=True,
            )
        return self


class BoundsSpec(LimitsSpec):
    """The limits of a published pair, as written in a manifest or a setting."""

    band_floor: Deviation | None = Field(
        default=None,
        description="Smallest distance from a member's price to the low and the high of the pair's"
        " `band`. Defaults to 0.05%. If the pair has three or more sources but fewer than three are"
        " usable, the default becomes half of `price.maxDeviation`, at most 1%.",
    )
    max_jump: Jump | None = Field(
        default=None,
        description="By how much the higher of a new price and the last proven one may exceed the"
        " lower. A member withholds a larger jump until it has lasted `jumpDelay`. Defaults to"
        " `400%`.",
    )
    jump_delay: SourceAge | None = Field(
        default=None,
        description="How long a price beyond `maxJump` must last, rounded up to whole rounds. A"
        " polled price also waits for the first poll after that time. Defaults to `2m`.",
    )


_BY_PAIR: Final = TypeAdapter(dict[Pair, BoundsSpec])


def parse_bounds(value: object) -> dict[str, PriceBounds]:
    """Parse a mapping from pair to a `BoundsSpec`, or its JSON text. Raises ValueError."""
    if isinstance(value, str):
        with suppress(ValueError, RecursionError, InvalidOperation):
            value = json.loads(value, parse_float=Decimal)
    if not isinstance(value, Mapping):
        raise ValueError('JSON such as {"ETH-USD": {"minPrice": "0.01", "maxPrice": 100000}}')
    try:
        return {pair: spec.bounds for pair, spec in _BY_PAIR.validate_python(value).items()}
    except ValidationError as error:
        message = "; ".join(map(str, collect_problems(error, BoundsSpec)))
        raise make_hidden_error(message, is_sentence=True) from None


def find_bounds_problems(
    bounds: Mapping[str, PriceBounds], sources: Sequence[Source], derived: Derived
) -> Iterator[str]:
    """Yield an error for each limit that the sources can never meet, or that has no effect."""
    known = [source.name for source in sources]
    for pair, limits in bounds.items():
        own = limits.sources or ()
        needed = limits.min_sources or 0
        if pair in derived and (names := list_quote_limits(limits._replace(band_floor=None))):
            yield (
                f"{pair} is derived and has no sources of its own; set {', '.join(names)} on its"
                f" components ({', '.join(derived[pair])}) instead"
            )
        elif unknown := [name for name in own if name not in known]:
            yield (
                f"{pair} names the source {show(unknown[0])}, which is not configured; add that"
                f" source, or choose from {', '.join(known)}"
            )
        elif len(set(own)) < len(own):
            yield f"{pair} names a source more than once; list each of its sources once"
        elif 0 < len(own) < needed:
            yield explain_short_list(pair, needed, len(own))
        elif needed > len(known):
            yield (
                f"{pair} has minSources {limits.min_sources}; expected at most the number of"
                f" sources ({len(known)})"
            )


def explain_short_list(pair: str, needed: int, named: int) -> str:
    """Return the error for a pair that names fewer sources than it needs."""
    return (
        f"{pair} needs {needed} sources (minSources) but names only {named}; name more, or set"
        f" minSources: {named} on the pair"
    )


def list_quote_limits(bounds: PriceBounds) -> list[str]:
    """Return the names of the limits that are set, other than those on the finished price."""
    return list(format_limits(bounds.quotes_only))


def format_bounds(bounds: Mapping[str, PriceBounds]) -> str:
    """Return the JSON text that `parse_bounds` reads, sorted so that it is stable."""
    return json.dumps({pair: format_limits(bounds[pair]) for pair in sorted(bounds)})


def make_bounds_variables(
    bounds: Mapping[str, PriceBounds], *, even_if_empty: bool = False
) -> dict[str, str]:
    """Return the environment variables that configure a node with `bounds`.

    An empty setting overrides the bounds in a format 1 network file; otherwise it is not needed.
    """
    return {"GP_PRICE_BOUNDS": format_bounds(bounds)} if bounds or even_if_empty else {}


def describe_bounds(bounds: Mapping[str, PriceBounds]) -> str:
    """Summarise `bounds` in one line."""
    shown = "; ".join(
        f"{pair} " + ", ".join(map(_describe_limit, format_limits(bounds[pair]).items()))
        for pair in sorted(bounds)[:_DESCRIBED_MAX]
    )
    omitted = len(bounds) - _DESCRIBED_MAX
    return f"{shown}; and {omitted} more" if omitted > 0 else shown


def _describe_limit(limit: tuple[str, object]) -> str:
    name, value = limit
    return f"{name} {' '.join(value) if isinstance(value, tuple) else str(value).lower()}"


def format_limits(bounds: PriceBounds) -> dict[str, object]:
    """Return the limits that are set, as JSON values."""
    limits: dict[str, object] = {}
    for name, value in bounds._asdict().items():
        if isinstance(value, Decimal):
            limits[to_camel(name)] = f"{value:f}"
        elif value == NEVER_S:
            limits[to_camel(name)] = "never"
        elif value is not None:
            is_share = name in ("outlier_limit", "max_spread", "band_floor", "max_jump")
            limits[to_camel(name)] = format_basis_points(value) if is_share else value
    return limits
