"""Recovers public keys in pure Python, for installations without coincurve.

This code is not constant-time, so it must never get a private key. Recovery uses only public data.
"""

from __future__ import annotations

from typing import Final

from eth_keys.backends.native.main import NativeECCBackend
from eth_keys.datatypes import Signature
from eth_keys.main import KeyAPI

#: By default, eth-keys takes its backend from an environment variable, or else uses coincurve.
_KEYS: Final = KeyAPI(NativeECCBackend())


def recover_public_key(digest: bytes, signature: bytes) -> bytes:
    """Return the uncompressed public key for r ‖ s ‖ v, where v is 0 or 1.

    Raises one of eth-keys' exceptions if there is none.
    """
    public_key = _KEYS.ecdsa_recover(digest, Signature(signature, backend=_KEYS.backend))
    return b"\x04" + public_key.to_bytes()
