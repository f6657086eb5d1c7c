"""Per-pair limits on the prices that a node observes.

Bounds are a node setting (GP_PRICE_BOUNDS) and not part of the epoch document, so changing them
needs no new epoch.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import Annotated, Final, Self

from pydantic import (
    BeforeValidator,
    Field,
    TypeAdapter,
    ValidationError,
    WithJsonSchema,
    model_validator,
)

from gossip_price.network.price_policy import UNBOUNDED, PriceBounds
from gossip_price.network.problems import collect_problems, make_hidden_error
from gossip_price.network.spec_values import Pair, Part

__all__ = [
    "BOUNDED_PAIRS_MAX",
    "UNBOUNDED",
    "BoundsSpec",
    "PriceBounds",
    "describe_bounds",
    "format_bounds",
    "make_bounds_variables",
    "parse_bounds",
]

#: Keeps GP_PRICE_BOUNDS below the 128 KiB that Linux allows for one environment variable.
BOUNDED_PAIRS_MAX: Final = 512
_PRICE_LENGTH_MAX: Final = 40
_EXPONENT_MAX: Final = 20
_DESCRIBED_MAX: Final = 3


def _parse_price(value: object) -> Decimal:
    # Floats are rejected: they lose digits, and Kubernetes has no number-or-string type.
    if isinstance(value, int | str | Decimal):
        with suppress(InvalidOperation):
            price = Decimal(str(value))
            is_usable = price.is_finite() and price >= 0 and abs(price.adjusted()) <= _EXPONENT_MAX
            if is_usable and len(f"{price:f}") <= _PRICE_LENGTH_MAX:
                return price
    raise ValueError('a non-negative integer, or a decimal number in quotes such as "0.01"')


_Price = Annotated[
    Decimal,
    BeforeValidator(_parse_price),
    WithJsonSchema(
        {
            "anyOf": [{"type": "integer"}, {"type": "string"}],
            "minimum": 0,
            "maxLength": _PRICE_LENGTH_MAX,
            "pattern": r"^[0-9]{1,20}(\.[0-9]{1,18})?$",
        }
    ),
]


class BoundsSpec(Part):
    """Price bounds as written in a manifest or a setting."""

    min_price: _Price | None = Field(
        default=None,
        description="Lowest price that a node accepts from a source, in the quote currency: an"
        " integer, or a decimal number in quotes.",
    )
    max_price: _Price | None = Field(
        default=None, description="Highest price that a node accepts, in the format of `minPrice`."
    )

    @property
    def bounds(self) -> PriceBounds:
        """The limits as a plain value."""
        return PriceBounds(self.min_price, self.max_price)

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        low, high = self.bounds
        if high is not None and (high == 0 or high < (low or 0)):
            raise make_hidden_error(
                f"maxPrice {high:f} excludes every price: it must be above 0 and at least minPrice",
                is_sentence=True,
            )
        return self


_BY_PAIR: Final = TypeAdapter(dict[Pair, BoundsSpec])


def parse_bounds(value: object) -> dict[str, PriceBounds]:
    """Parse a mapping from pair to `{minPrice, maxPrice}`, or its JSON text. Raises ValueError."""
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


def format_bounds(bounds: Mapping[str, PriceBounds]) -> str:
    """Return the JSON text that `parse_bounds` reads, sorted so that it is stable."""
    return json.dumps({pair: _format_limits(bounds[pair]) for pair in sorted(bounds)})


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
        f"{pair} " + ", ".join(map(" ".join, _format_limits(bounds[pair]).items()))
        for pair in sorted(bounds)[:_DESCRIBED_MAX]
    )
    omitted = len(bounds) - _DESCRIBED_MAX
    return f"{shown}; and {omitted} more" if omitted > 0 else shown


def _format_limits(bounds: PriceBounds) -> dict[str, str]:
    limits = {"minPrice": bounds.min_price, "maxPrice": bounds.max_price}
    return {name: f"{price:f}" for name, price in limits.items() if price is not None}
