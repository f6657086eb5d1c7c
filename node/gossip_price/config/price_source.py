"""Build the price source from settings. Used by the node and the `up` and `sources` commands."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.config.settings import SettingsError, SourceSettings
from gossip_price.markets.price_bounds import find_bounds_problems
from gossip_price.markets.price_policy import PriceBounds, Weights
from gossip_price.parsing.problems import Problem
from gossip_price.pricing.unchanged import Unchanged


def make_price_source(
    settings: SourceSettings,
    pairs: Sequence[str],
    default_bounds: Mapping[str, PriceBounds] = MappingProxyType({}),
    get_timing: Callable[[], Timing] | None = None,
    unchanged: Unchanged | None = None,
) -> HttpPriceSource:
    """Create the price source for `pairs`; the caller closes it.

    `default_bounds` apply unless GP_PRICE_BOUNDS is set, even to `{}`. Raises SettingsError if
    the sources cannot provide the pairs.
    """
    if settings.min_sources > (count := len(settings.sources)):
        allowed = f"1 to {count} (the number of configured sources)"
        raise SettingsError([Problem("GP_MINSOURCES", str(settings.min_sources), allowed)])
    bounds = default_bounds if settings.price_bounds is None else settings.price_bounds
    found = find_bounds_problems(bounds, settings.sources, settings.derived)
    if problems := list(found):
        raise SettingsError(
            [Problem("GP_PRICE_BOUNDS", None, one, is_sentence=True) for one in problems]
        )
    proxy = settings.read_source_proxy()
    seed = settings.pool_seed
    try:
        return HttpPriceSource(
            settings.sources,
            min_sources=settings.min_sources,
            max_age_s=settings.source_max_age_s,
            timeout_s=settings.source_timeout_s,
            clock=SystemClock(),
            pairs=pairs,
            derived=settings.derived,
            bounds=bounds,
            is_weighted=settings.weights is Weights.VOLUME,
            may_stream=settings.streams,
            get_timing=get_timing,
            unchanged=unchanged,
            proxy=proxy,
            ca_file=settings.source_ca_file,
            pool_seed=None if seed is None else seed.get_secret_value(),
        )
    except ValueError as error:
        raise SettingsError([Problem("GP_SOURCES", None, str(error), is_sentence=True)]) from error
