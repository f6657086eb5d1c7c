"""A secp256k1 key in Web3Signer, used through the REST API of its `eth1` mode."""

from __future__ import annotations

import re
import ssl
from contextlib import suppress
from pathlib import Path
from typing import Final, NoReturn

import msgspec

from gossip_price.adapters.http_client import SOURCE_CA_FIX, make_tls
from gossip_price.adapters.signer.remote import TIMEOUT_S, CheckedSigner, SignerSetupError
from gossip_price.adapters.sources.fetch import fetch, make_client
from gossip_price.crypto import compute_address
from gossip_price.network.keys import format_address
from gossip_price.parsing.redaction import redact_url, show_url
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.system.authorities import load_authorities
from gossip_price.system.user_files import UserFileError

#: A public key as 64 bytes. The lower bound allows for a server that omits leading zeros.
_IDENTIFIER: Final = re.compile(r"(?:0x)?([0-9a-fA-F]{120,130})")
_SIGNATURE: Final = re.compile(rb"0x([0-9a-fA-F]{64})([0-9a-fA-F]{64})[0-9a-fA-F]{2}")
_FIXES: Final = {
    401: "a proxy in front of it wants credentials; use a client certificate (cert-file)",
    403: "add the URL's host name to its --http-host-allowlist",
    404: "check the URL, that it runs in eth1 mode, and that the key is loaded",
}


class Web3Signer(CheckedSigner):
    """The signer of a `web3signer:` URI. Raises SignerSetupError if a TLS file is unusable.

    It ignores proxy variables and follows no redirects.
    """

    def __init__(self, uri: SignerUri) -> None:
        super().__init__(f"Web3Signer at {show_url(uri.target)}")
        self._uri = uri
        self._identifier = ""
        # A named CA replaces the public ones, because the service is private.
        is_private = "ca-file" in uri.options
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if is_private else make_tls()
        self._file_times = self._read_file_times()
        try:
            self._load_tls_files()
        except SignerSetupError as error:
            raise SignerSetupError(f"{self.name}: {error}") from None
        self._client = make_client(tls=self._tls)

    async def close(self) -> None:
        """Close the connections."""
        await self._client.aclose()

    async def _find_address(self) -> bytes:
        try:
            listed = msgspec.json.decode(await self._request("publicKeys"), type=list[str])
        except (msgspec.MsgspecError, ValueError):
            raise SignerSetupError("the response is not a list of keys; check the URL") from None
        if not listed:
            raise SignerError("it has no keys yet; check that it can reach its key storage")
        wanted = self._uri.address
        for found in filter(None, map(_IDENTIFIER.fullmatch, listed)):
            address = compute_address(b"\x04" + bytes.fromhex(found[1].zfill(130))[1:])
            if address == wanted:
                self._identifier = found[0]
                return address
        raise SignerSetupError(
            f"none of its {len(listed)} keys has address {format_address(wanted)}; load the key"
            " there, or correct key= in the signer URI"
        )

    async def _request_signature(self, message: bytes) -> tuple[int, int]:
        # Web3Signer applies keccak-256 to the data, without any prefix.
        body = await self._request(f"sign/{self._identifier}", {"data": f"0x{message.hex()}"})
        found = _SIGNATURE.fullmatch(body.strip(b'"\r\n '))
        if found is None:
            raise SignerError("the response is not a signature of 65 bytes; check the URL")
        return int(found[1], 16), int(found[2], 16)

    async def _request(self, route: str, payload: object = None) -> bytes:
        url = f"{self._uri.target.rstrip('/')}/api/v1/eth1/{route}"
        self._reload_tls_files()
        try:
            # The caller's time limit is shorter, and applies first.
            fetched = await fetch(
                self._client, url, 2 * TIMEOUT_S, headers={"accept": "*/*"}, payload=payload
            )
        except SourceError as error:
            raise self._explain(error) from None
        return fetched.body

    def _explain(self, error: SourceError) -> SignerError:
        detail = redact_url(error.detail.removesuffix(SOURCE_CA_FIX), self._uri.target)
        if error.status in _FIXES:
            return SignerSetupError(f"{detail}; {_FIXES[error.status]}")
        if error.reason is Reason.REDIRECT:
            return SignerSetupError(f"{detail}; use the final URL")
        if _is_untrusted(error):
            return SignerSetupError(f"{detail}; check the URL's host name and ca-file")
        if error.reason not in (Reason.CONNECTION, Reason.PROTOCOL):
            return SignerError(f"{detail}; see its log")
        fix = "check the URL and that it is running"
        if self._uri.target.startswith("https"):
            fix += ", and that it accepts this client's certificate (cert-file, key-file)"
        return SignerError(f"{detail}; {fix}")

    def _reload_tls_files(self) -> None:
        """Use renewed certificates for new connections. A half-written file is tried again."""
        if (times := self._read_file_times()) != self._file_times:
            with suppress(SignerSetupError):
                self._load_tls_files()
                self._file_times = times

    def _read_file_times(self) -> list[int]:
        try:
            return [Path(name).stat().st_mtime_ns for name in self._uri.files]
        except OSError:
            return []

    def _load_tls_files(self) -> None:
        options = self._uri.options
        try:
            if "ca-file" in options:
                load_authorities(self._tls, Path(options["ca-file"]))
        except UserFileError as error:
            raise SignerSetupError(f"ca-file {error}") from None
        if "cert-file" not in options:
            return
        try:
            # A failed load leaves a context without a usable key, so a spare one goes first.
            for context in (ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), self._tls):
                context.load_cert_chain(options["cert-file"], options.get("key-file"), _no_password)
        except OSError as error:
            raise SignerSetupError(
                f"cannot load the client certificate {options['cert-file']} and its key"
                f" ({error.strerror or error}); cert-file and key-file must be a matching PEM pair"
            ) from None


def _is_untrusted(error: BaseException | None) -> bool:
    """Return whether the server's certificate caused `error`."""
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__ or error.__context__
    return error is not None


def _no_password() -> NoReturn:
    """Keep OpenSSL from prompting on the terminal."""
    raise OSError("the key is encrypted")
