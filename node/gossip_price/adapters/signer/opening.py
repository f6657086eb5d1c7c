"""Opens the signer that a URI names."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from gossip_price.adapters.keyfiles import KeyFileError, read_key
from gossip_price.adapters.signer.remote import CheckedSigner, SignerSetupError, check_address
from gossip_price.crypto import get_address
from gossip_price.parsing.signer_uri import SignerUri


async def open_key(uri: SignerUri, expected: bytes | None) -> bytes | CheckedSigner:
    """Return a local private key, or a remote signer that has proved that it can sign.

    The key must have the address `expected`, if given. Raises SignerSetupError if the configuration
    is at fault, and otherwise SignerError.
    """
    if not uri.is_remote:
        secret = _read_local_key(uri)
        check_address(f"key file {uri.target}", get_address(secret), expected)
        return secret
    signer = _make_remote(uri)
    try:
        await signer.connect(expected)
    except BaseException:
        await signer.close()
        raise
    return signer


def get_key_address(key: bytes | CheckedSigner) -> bytes:
    """Return the address of a result of `open_key`."""
    return get_address(key) if isinstance(key, bytes) else key.address


@contextmanager
def needing_extra(scheme: str, extra: str) -> Iterator[None]:
    """Turn a failed import into a SignerSetupError with the command that installs `extra`."""
    try:
        yield
    except ModuleNotFoundError as error:
        from gossip_price.system.extras import describe_missing  # noqa: PLC0415  # rarely needed

        raise SignerSetupError(describe_missing(error, f"{scheme} signer", [extra])) from None


def _read_local_key(uri: SignerUri) -> bytes:
    try:
        if uri.scheme == "file":
            return read_key(Path(uri.target))
        with needing_extra("keystore", "keystore"):
            from gossip_price.adapters.signer import keystore  # noqa: PLC0415  # optional

        password = keystore.read_password(Path(uri.options["password-file"]))
        return keystore.read_keystore(Path(uri.target), password)
    except KeyFileError as error:
        raise SignerSetupError(str(error)) from None


def _make_remote(uri: SignerUri) -> CheckedSigner:
    if uri.scheme == "awskms":
        with needing_extra("awskms", "awskms"):
            from gossip_price.adapters.signer.awskms import KmsSigner  # noqa: PLC0415  # optional

        return KmsSigner(uri)
    with needing_extra("web3signer", "node"):
        from gossip_price.adapters.signer.web3signer import Web3Signer  # noqa: PLC0415  # optional

    return Web3Signer(uri)
