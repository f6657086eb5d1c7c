"""The value of the annotation with which the user continues a stopped rollout."""

from __future__ import annotations

from typing import Final, NamedTuple, Self

from gossip_price.spec.controls import ALL_PAIRS

#: A command stays readable with this many pairs. A mistake that affects more is common to them.
_NAMED_MAX: Final = 20


class Override(NamedTuple):
    """A rollout to continue, and the pairs whose new prices the user confirms with it.

    Its text is `aa1de45c`, or `aa1de45c:BTC-USD,ETH-USD`. It names the pairs, because accepting the
    loss of a pair or confirming another says nothing about a price that the user has not seen.
    """

    rollout_id: str
    pairs: frozenset[str] = frozenset()

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read the annotation's value. Any other text gives an ID that no rollout has."""
        rollout_id, _, pairs = text.partition(":")
        return cls(rollout_id, frozenset(filter(None, pairs.split(","))))

    def format(self) -> str:
        """Return the annotation's value."""
        if len(self.pairs) > _NAMED_MAX or ALL_PAIRS in self.pairs:
            return f"{self.rollout_id}:{ALL_PAIRS}"
        return f"{self.rollout_id}:{','.join(sorted(self.pairs))}".removesuffix(":")
