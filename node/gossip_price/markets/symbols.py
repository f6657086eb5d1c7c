"""Translate a pair into a source's own symbols, and match pairs against exclusion patterns."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

#: A symbol (`JUP`), a base (`JUP-*`), a quote (`*-JUP`) or a pair (`JUP-USD`).
EXCLUSION: Final = re.compile(r"[A-Z0-9]{1,12}(-([A-Z0-9]{1,12}|\*))?|\*-[A-Z0-9]{1,12}")

_PLACEHOLDER: Final = re.compile(r"\{([^{}]*)\}")


def list_patterns(base: str, quote: str) -> tuple[str, ...]:
    """Return every exclusion pattern that matches the pair, most specific first."""
    return f"{base}-{quote}", f"{base}-*", f"*-{quote}", base, quote


class Market:
    """A source's symbols for one pair. Each symbol may list alternatives, as in `GRAM|TON`."""

    def __init__(self, base: str, quote: str) -> None:
        self._spellings = [
            _make_values(one, other) for one in base.split("|") for other in quote.split("|")
        ]

    @property
    def has_alternatives(self) -> bool:
        """Whether the source may list this market under more than one name."""
        return len(self._spellings) > 1

    def fill(self, template: str) -> str:
        """Expand the placeholders in `template` with the preferred symbols."""
        return next(self._fill_each(template))

    def fill_element(self, template: str) -> str:
        """Expand a JSON path element into its `|`-separated alternatives."""
        return "|".join(dict.fromkeys(self._fill_each(template)))

    def _fill_each(self, template: str) -> Iterator[str]:
        return (_fill(template, values) for values in self._spellings)


def _fill(template: str, values: Mapping[str, str]) -> str:
    return _PLACEHOLDER.sub(lambda match: values[match.group(1)], template)


def _make_values(base: str, quote: str) -> dict[str, str]:
    upper = {"base": base, "quote": quote, "pair": f"{base}-{quote}"}
    return upper | {f"{name}_lower": value.lower() for name, value in upper.items()}
