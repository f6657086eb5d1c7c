"""Generate a network and a validly signed history of its prices."""

from __future__ import annotations

import copy
import itertools
import random
import shutil
import time
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

from coincurve import PrivateKey
from msgspec.structs import replace

from gossip_price.adapters.keyfiles import read_key
from gossip_price.localnet.data_directory import DataDirectory
from gossip_price.localnet.price_kind import PriceKind, record_kind
from gossip_price.network.document import DAY_S
from gossip_price.network.pairs import make_sample_pairs
from gossip_price.proofs.types import (
    Observation,
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    make_price_tree,
    pack_prices,
)
from gossip_price.spec.parse import make_resource, parse_network

PAIRS: Final = 200
SIGNERS: Final = 4
INTERVAL_S: Final = 5
DAY_ROUNDS: Final = DAY_S // INTERVAL_S
#: Prices repeat after this many rounds, which saves hashing. Ids and signatures never repeat.
CYCLE: Final = 256
_AGE_S: Final = 400 * DAY_S
#: Older observations get a placeholder of the same size as their signature, which saves most of
#: the time to write a journal. They are not part of a proof, and reports are always signed.
_OBSERVATIONS_SIGNED_S: Final = 3 * 3_600


class _Prices(NamedTuple):
    """The packed prices of one round, their Merkle root, and each member's observation."""

    agreed: bytes
    root: bytes
    observed: list[bytes]


class History:
    """A new network in `directory` that started more than a year ago, with all of its keys.

    Prices have 8 significant digits, or all 18 decimals if `is_precise` is set. The pair `unpriced`
    never has a price.
    """

    def __init__(
        self,
        directory: Path,
        *,
        pairs: int = PAIRS,
        signers: int = SIGNERS,
        interval_s: int = INTERVAL_S,
        is_precise: bool = False,
        unpriced: str | None = None,
    ) -> None:
        spec = {
            "pairs": list(make_sample_pairs(pairs)),
            "nodes": {"count": signers},
            "price": {"interval": interval_s},
        }
        with closing(DataDirectory.open(directory)) as data:
            self.network = data.create(
                parse_network(make_resource(spec)).spec, start=int(time.time()) - _AGE_S
            )
            record_kind(data.path, PriceKind.SIMULATED)
        self.directory = data.path
        self.network_path = data.network_path
        self.document = self.network.file.epochs[0]
        keys = {node.member: read_key(node.signing_key) for node in self.network.nodes}
        self._keys = [PrivateKey(keys[member]) for member in self.document.members]
        self._cycle = list(itertools.islice(self._walk(unpriced, is_precise=is_precise), CYCLE))

    def copy(self, directory: Path) -> History:
        """Return the same network in a new directory, with copies of its journals."""
        other = copy.copy(self)
        with closing(DataDirectory.open(shutil.copytree(self.directory, directory))) as data:
            network = data.load()
        assert network is not None
        other.network, other.directory, other.network_path = network, data.path, data.network_path
        return other

    def list_rounds(self, count: int, end_s: float | None = None) -> range:
        """Return the `count` rounds before a Unix time, by default before the last minute."""
        step = self.document.interval
        end = self.document.get_round(int(time.time() - 60 if end_s is None else end_s))
        return range(end - count * step, end, step)

    def sign(self, rounds: Iterable[int], *, is_observed: bool = True) -> Iterator[ProvenRecord]:
        """Yield a report for each round, signed by every member."""
        document = self.document
        for round_ in rounds:
            prices = self._cycle[round_ // document.interval % CYCLE]
            report = Report(document.hash, round_, prices.root)
            id_ = report.compute_id(document.separator)
            signatures = tuple(
                Signature(member, _sign(key, id_)) for member, key in enumerate(self._keys)
            )
            seen = enumerate(prices.observed if is_observed else ())
            observations = tuple(self._observe(round_, *one) for one in seen)
            signed = SignedReport(report, prices.agreed, signatures, observations)
            yield ProvenRecord(id_, signed, round_ * 1000 + 80)

    def _observe(self, round_: int, member: int, prices: bytes) -> Observation:
        unsigned = Observation(self.document.hash, round_, member, prices, bytes(65))
        if round_ < time.time() - _OBSERVATIONS_SIGNED_S:
            return unsigned
        digest = unsigned.compute_digest(self.document.separator)
        return replace(unsigned, signature=_sign(self._keys[member], digest))

    def _walk(self, unpriced: str | None, *, is_precise: bool) -> Iterator[_Prices]:
        rng, pairs = random.Random(1), self.document.pairs  # must be reproducible
        # Prices range from 0.02 to 80,000.
        units = [0 if pair == unpriced else 10 ** rng.randint(9, 15) for pair in pairs]
        digits = [rng.randint(20_000_000, 80_000_000) for _ in pairs]
        while True:
            digits = [one + rng.randint(-10_000, 10_000) for one in digits]
            agreed = [
                one * unit + (rng.randrange(unit) if is_precise and unit else 0)
                for one, unit in zip(digits, units, strict=True)
            ]
            packed = pack_prices(agreed)
            observed = []
            # Members deviate equally to both sides, so that the agreed price is their median.
            for _ in range(len(self._keys) // 2):
                offsets = [unit * int(rng.random() * 3_000) for unit in units]
                observed += [
                    pack_prices([one + side * by for one, by in zip(agreed, offsets, strict=True)])
                    for side in (1, -1)
                ]
            observed += [packed] * (len(self._keys) % 2)
            yield _Prices(packed, make_price_tree(pairs, packed).root, observed)


def _sign(key: PrivateKey, digest: bytes) -> bytes:
    """Return what `crypto.sign` does, without deriving the public key for each signature."""
    raw = key.sign_recoverable(digest, hasher=None)
    return raw[:64] + bytes([raw[64] + 27])
