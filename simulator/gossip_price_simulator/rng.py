"""The simulator's seeded random numbers, identical on every host and Python version.

Only `getrandbits` of an integer-seeded generator is used, because the higher-level functions of
`random` (choice, shuffle, floats) have changed between Python versions.
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

from gossip_price.crypto import keccak256


class Rng:
    """A stream of random integers. Each `name` gives an independent stream for the same seed.

    The name is hashed into the seed, so renaming a stream changes the history of every seed.
    """

    def __init__(self, seed: int, name: str) -> None:
        digest = keccak256(f"{seed} {name}".encode())
        generator = Random(int.from_bytes(digest, "big"))  # noqa: S311  # must be reproducible
        self._bits = generator.getrandbits

    def below(self, bound: int) -> int:
        """Return an integer from 0 to `bound` - 1."""
        return self._bits(32) * bound >> 32

    def list_below(self, bound: int, count: int) -> list[int]:
        """Return `count` integers from 0 to `bound` - 1."""
        bits = self._bits
        return [bits(32) * bound >> 32 for _ in range(count)]

    def between(self, low: int, high: int) -> int:
        """Return an integer from `low` to `high`, inclusive."""
        return low + self.below(high - low + 1)

    def chance(self, permille: int) -> bool:
        """Return True with a probability of `permille` in 1000."""
        return permille > 0 and self.below(1000) < permille

    def pick[T](self, items: Sequence[T]) -> T:
        """Return a random item."""
        return items[self.below(len(items))]

    def sample[T](self, items: Sequence[T], count: int) -> list[T]:
        """Return up to `count` distinct random items in their original order."""
        left = list(range(len(items)))
        chosen = sorted(left.pop(self.below(len(left))) for _ in range(min(count, len(items))))
        return [items[position] for position in chosen]
