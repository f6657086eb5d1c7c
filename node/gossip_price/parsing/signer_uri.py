"""The parser of signer URIs, shared by nodes, CLI commands and the operator.

A URI says where a signing key is and never holds a secret. Errors still do not quote it, because a
user may have pasted a key or a password in its place.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final, Literal, Self, cast
from urllib.parse import quote, unquote, urlsplit

from gossip_price.crypto import compute_address

Scheme = Literal["file", "keystore", "awskms", "web3signer"]

LENGTH_MAX: Final = 2048
#: Describes a signer's expected address in errors.
ADDRESS_FORM: Final = "0x and 40 hexadecimal digits, with a valid EIP-55 checksum if in mixed case"
FORMS: Final[Mapping[Scheme, str]] = {
    "file": "file:PATH",
    "keystore": "keystore:PATH?password-file=PATH",
    "awskms": "awskms:KEY",
    "web3signer": "web3signer:URL?key=ADDRESS",
}
#: The options of each scheme. Those that end in `-file` name files.
_OPTIONS: Final[Mapping[Scheme, tuple[str, ...]]] = {
    "file": (),
    "keystore": ("password-file",),
    "awskms": ("region", "endpoint", "credentials-file"),
    "web3signer": ("key", "ca-file", "cert-file", "key-file"),
}
_REGION: Final = r"[a-z]{2,4}(?:-[a-z]+)+-[0-9]+"
_KMS_KEY_ID: Final = r"(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|mrk-[0-9a-f]{32})"
_KMS_ALIAS: Final = r"alias/[A-Za-z0-9/_-]{1,250}"
_KMS_KEY: Final = re.compile(
    rf"{_KMS_KEY_ID}|{_KMS_ALIAS}"
    rf"|arn:aws[a-z-]*:kms:(?P<region>{_REGION}):[0-9]{{12}}:(?:key/{_KMS_KEY_ID}|{_KMS_ALIAS})"
)
_PRIVATE_KEY: Final = re.compile(r"(?:0x)?[0-9a-fA-F]{64}")
_ADDRESS_OR_PUBLIC_KEY: Final = re.compile(r"0x(?:[0-9a-fA-F]{40}|(?:04)?[0-9a-fA-F]{128})")


class SignerUriError(ValueError):
    """A signer URI is invalid. The message includes the fix."""


@dataclass(frozen=True)
class SignerUri:
    """A parsed signer URI. `str()` returns an equivalent URI.

    `target` is the path, the KMS key or the Web3Signer URL. It and the `options` are decoded.
    """

    scheme: Scheme
    target: str
    options: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse a URI. Raises SignerUriError."""
        text = text.strip()
        if len(text) > LENGTH_MAX:
            raise SignerUriError(f"the signer URI is longer than {LENGTH_MAX} characters")
        name, _, rest = text.partition(":")
        if name not in FORMS:
            raise SignerUriError(f"the signer URI must be one of {', '.join(FORMS.values())}")
        scheme = cast("Scheme", name)
        target, _, query = rest.partition("?")
        if scheme != "web3signer":
            target = _decode(target)
        if scheme in ("file", "keystore") and target.startswith("//"):
            if not target.startswith("///"):
                raise SignerUriError(f"write {scheme}:/absolute/path or {scheme}:relative/path")
            target = target[2:]
        uri = cls(scheme, target, _read_options(scheme, query))
        uri._check()
        return uri

    @property
    def is_remote(self) -> bool:
        """Whether another process holds the key."""
        return self.scheme in ("awskms", "web3signer")

    @property
    def region(self) -> str | None:
        """The AWS region, if the URI or its ARN names one."""
        found = _KMS_KEY.fullmatch(self.target) if self.scheme == "awskms" else None
        return (found and found["region"]) or self.options.get("region")

    @property
    def host(self) -> str | None:
        """The remote host. None for a local key and for the default endpoint of AWS KMS."""
        return urlsplit(self._url).hostname

    @property
    def port(self) -> int | None:
        """The remote TCP port, or None for a local key."""
        url = urlsplit(self._url)
        return (url.port or (80 if url.scheme == "http" else 443)) if self.is_remote else None

    @property
    def address(self) -> bytes | None:
        """The 20-byte address of the key, if the URI determines it."""
        if "key" not in self.options:
            return None
        key = bytes.fromhex(self.options["key"][2:])
        return key if len(key) == 20 else compute_address(b"\x04" + key[-64:])

    @property
    def files(self) -> tuple[str, ...]:
        """The paths of all files that the URI names."""
        named = [value for name, value in self.options.items() if name.endswith("-file")]
        return tuple(named if self.is_remote else [self.target, *named])

    def resolve(self, directory: str) -> Self:
        """Return this URI with its relative paths placed in `directory`."""
        options = {
            name: posixpath.join(directory, value) if name.endswith("-file") else value
            for name, value in self.options.items()
        }
        target = self.target if self.is_remote else posixpath.join(directory, self.target)
        return replace(self, target=target, options=options)

    def __str__(self) -> str:
        target = self.target if self.scheme == "web3signer" else _encode(self.target)
        query = "&".join(f"{name}={_encode(value)}" for name, value in self.options.items())
        return f"{self.scheme}:{target}{'?' if query else ''}{query}"

    @property
    def _url(self) -> str:
        return self.target if self.scheme == "web3signer" else self.options.get("endpoint", "")

    def _check(self) -> None:
        if any(_PRIVATE_KEY.fullmatch(part) for part in (self.target, *self.options.values())):
            raise SignerUriError(
                "the signer URI contains what looks like a private key; put a private key in a"
                " file and write file:PATH"
            )
        required = {"keystore": "password-file", "web3signer": "key"}.get(self.scheme)
        if not self.target or (required and required not in self.options):
            raise SignerUriError(f"the signer URI is incomplete; write {FORMS[self.scheme]}")
        if self.scheme == "awskms":
            self._check_kms()
        elif self.scheme == "web3signer":
            self._check_web3signer()

    def _check_kms(self) -> None:
        if not _KMS_KEY.fullmatch(self.target):
            raise SignerUriError("awskms: must be followed by a key id, alias/NAME or a key's ARN")
        region = self.options.get("region")
        if region is not None and not re.fullmatch(_REGION, region):
            raise SignerUriError("the signer's region must be an AWS region such as eu-west-1")
        if region not in (None, self.region):
            raise SignerUriError("the signer's region differs from the one in the ARN; omit it")
        if self._url:
            _check_url(self._url, "the signer's endpoint")

    def _check_web3signer(self) -> None:
        _check_url(self.target, "the URL after web3signer:")
        if not _ADDRESS_OR_PUBLIC_KEY.fullmatch(self.options["key"]):
            raise SignerUriError(
                "the signer's key must be an address (0x and 40 hexadecimal digits) or an"
                " uncompressed public key (0x and 128 digits)"
            )
        if self.files and urlsplit(self.target).scheme != "https":
            raise SignerUriError("ca-file, cert-file and key-file need an https:// URL")
        if "key-file" in self.options and "cert-file" not in self.options:
            raise SignerUriError("the signer's key-file needs a cert-file")


def _read_options(scheme: Scheme, query: str) -> dict[str, str]:
    allowed = _OPTIONS[scheme]
    options: dict[str, str] = {}
    for part in query.split("&") if query else ():
        name, _, value = part.partition("=")
        if name not in allowed:
            takes = f"only these options: {', '.join(allowed)}" if allowed else "no options"
            raise SignerUriError(f"{scheme}: takes {takes}; in a path, write ? as %3F and & as %26")
        if name in options or not value:
            raise SignerUriError(f"the signer's option {name} must have exactly one value")
        options[name] = _decode(value)
    return options


def _check_url(text: str, what: str) -> None:
    try:
        url = urlsplit(text)
        is_valid = url.scheme in ("http", "https") and bool(url.hostname) and url.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or not re.fullmatch(r"[A-Za-z0-9._~:/@%\[\]-]+", text):
        raise SignerUriError(f"{what} must have the form https://HOST[:PORT][/PATH] (or http://)")
    if "@" in text:
        raise SignerUriError(f"{what} must not contain a user name or password")


def _decode(text: str) -> str:
    decoded = unquote(text)
    if not decoded.isprintable():
        raise SignerUriError("the signer URI contains a control character")
    return decoded


def _encode(text: str) -> str:
    return quote(text, safe="/:[]")
