"""Signature schemes for simulations: the real one, and a fast fake for speed measurements.

`installed` patches a scheme's `recover` into the core modules that import it. Recovery is a pure
function, so each (digest, signature) result is cached. The fake scheme is insecure.

With either scheme, other pure results that every receiver would compute from the same bytes, such
as a decoded message or a heartbeat's digest, are also cached. The cached values are immutable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from hashlib import blake2b
from typing import Final, NamedTuple

import msgspec
from coincurve import PublicKey

from gossip_price import crypto
from gossip_price.core import consensus, heartbeats, machine, validation, wire
from gossip_price.core.observations import compute_report
from gossip_price.core.storage import write_queue
from gossip_price.core.storage.audit import rules
from gossip_price.core.wire import UNSIGNED, Heartbeat, find_unchanged
from gossip_price.crypto import SignatureError
from gossip_price.proofs import handover, proof
from gossip_price.proofs.leaders import order_writers

_CACHE_SIZE: Final = 65_536
#: Cache size, large enough for all messages in flight at one time.
_MESSAGE_CACHE_SIZE: Final = 512


class Scheme(NamedTuple):
    """A signature scheme: `sign(secret, digest)` and `recover(digest, signature)`.

    `sign_salted(secret, digest, salt)` gives a different signature for each salt, as AWS KMS does.
    """

    name: str
    sign: Callable[[bytes, bytes], bytes]
    recover: Callable[[bytes, bytes], bytes]
    sign_salted: Callable[[bytes, bytes, int], bytes]


def _sign_salted(secret: bytes, digest: bytes, salt: int) -> bytes:
    """Sign by ECDSA with a nonce that depends on the salt. This is not constant-time."""
    order = crypto.CURVE_ORDER
    nonce = crypto.keccak256(secret + digest + salt.to_bytes(8, "big"))
    point = PublicKey.from_secret(nonce).format()
    r = int.from_bytes(point[1:], "big")
    s = int.from_bytes(digest, "big") + r * int.from_bytes(secret, "big")
    s = s * pow(int.from_bytes(nonce, "big"), -1, order) % order
    v = 27 + ((point[0] & 1) ^ (s > order // 2))
    return point[1:] + min(s, order - s).to_bytes(32, "big") + bytes([v])


def _cached(recover: Callable[[bytes, bytes], bytes]) -> Callable[[bytes, bytes], bytes]:
    @lru_cache(maxsize=_CACHE_SIZE)
    def recover_or_error(digest: bytes, signature: bytes) -> bytes | SignatureError:
        try:
            return recover(digest, signature)
        except SignatureError as error:
            return error

    def recover_cached(digest: bytes, signature: bytes) -> bytes:
        address = recover_or_error(digest, signature)
        if isinstance(address, SignatureError):
            raise address.with_traceback(None)
        return address

    return recover_cached


_get_address = lru_cache(1024)(crypto.get_address)
_get_signer = lru_cache(1024)(crypto.make_signer)


def _sign(secret: bytes, digest: bytes) -> bytes:
    return _get_signer(secret)(digest)


def _sign_cheaply(secret: bytes, digest: bytes, salt: int = 0) -> bytes:
    head = _get_address(secret) + salt.to_bytes(8, "big")
    return head + blake2b(digest, key=head, digest_size=37).digest()


def _recover_cheaply(digest: bytes, signature: bytes) -> bytes:
    if signature[28:] != blake2b(digest, key=signature[:28], digest_size=37).digest():
        raise SignatureError("signature does not match the digest")
    return signature[:20]


REAL: Final = Scheme("real", _sign, _cached(crypto.recover), _sign_salted)
CHEAP: Final = Scheme("cheap", _sign_cheaply, _cached(_recover_cheaply), _sign_cheaply)


@contextmanager
def installed(scheme: Scheme) -> Iterator[None]:
    """Patch the core to use this scheme and to share decoding and validation between nodes."""
    decode = wire.decode
    compute_digest = Heartbeat.compute_digest
    digest_of = lru_cache(_MESSAGE_CACHE_SIZE)(compute_digest)

    def compute_digest_once(self: Heartbeat, separator: bytes) -> bytes:
        # The sender hashes the unsigned heartbeat and receivers the signed one. Both have the same
        # digest, so they share a cache entry.
        is_signed = self.signature is not UNSIGNED
        unsigned = msgspec.structs.replace(self, signature=UNSIGNED) if is_signed else self
        return digest_of(unsigned, separator)

    cached = (
        (machine, "decode", decode),
        (consensus, "check_form", validation.check_form),
        (consensus, "check_observation", validation.check_observation),
        (validation, "check_observation", validation.check_observation),
        (validation, "compute_report", compute_report),
        (validation, "check_heartbeat_form", validation.check_heartbeat_form),
        (heartbeats, "find_unchanged", find_unchanged),
        (rules, "verify_row", proof.verify_row),
        (proof, "read_signatures", proof.read_signatures),
        (write_queue, "order_writers", order_writers),
    )
    verified = vars(proof)["_verify_cached"]
    replaced = [
        (validation, "recover", crypto.recover, scheme.recover),
        (proof, "_recover", vars(proof)["_recover"], scheme.recover),
        # A result of one scheme must not outlive it.
        (proof, "_verify_cached", verified, lru_cache(_MESSAGE_CACHE_SIZE)(verified.__wrapped__)),
        (handover, "recover", crypto.recover, scheme.recover),
        *(
            (owner, name, original, lru_cache(_MESSAGE_CACHE_SIZE)(original))
            for owner, name, original in cached
        ),
        (Heartbeat, "compute_digest", compute_digest, compute_digest_once),
    ]
    before = []
    for owner, name, original, replacement in replaced:
        # Leave an attribute alone if a mutant has already patched it.
        if vars(owner)[name] is original:
            before.append((owner, name, original))
            setattr(owner, name, replacement)
    try:
        yield
    finally:
        for owner, name, original in before:
            setattr(owner, name, original)
