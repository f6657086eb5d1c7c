"""The argparse types of --signer and --signer-address. Their errors never quote the value."""

from __future__ import annotations

import argparse
from typing import Final

from gossip_price.network.keys import KeyFormatError, parse_address
from gossip_price.parsing.signer_uri import ADDRESS_FORM, FORMS, SignerUri, SignerUriError

SIGNER_FORMS: Final = ", ".join(FORMS.values())


def parse_signer(text: str) -> SignerUri:
    """Parse a signer URI. Raises ArgumentTypeError."""
    try:
        return SignerUri.parse(text)
    except SignerUriError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def parse_signer_address(text: str) -> bytes:
    """Parse an address. Raises ArgumentTypeError."""
    try:
        return parse_address(text)
    except KeyFormatError:
        raise argparse.ArgumentTypeError(f"expected {ADDRESS_FORM}") from None
