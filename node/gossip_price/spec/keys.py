"""The `keys` section of the PriceNetwork spec, and the value types for signers and network IDs."""

from __future__ import annotations

import re
from typing import Annotated, Final, Self

from pydantic import AfterValidator, BeforeValidator, Field, StrictInt, model_validator

from gossip_price.network.document import MEMBERS_MAX
from gossip_price.network.keys import KeyFormatError, format_address, parse_address
from gossip_price.parsing.fields import Listed, Name, Part
from gossip_price.parsing.problems import make_hidden_error
from gossip_price.parsing.signer_uri import FORMS, LENGTH_MAX, SignerUri, SignerUriError

#: The pattern and a description of the valid values, by field. The CRD checks them too.
KEY_FORMATS: Final = {
    "address": ("^0x[0-9a-fA-F]{40}$", "an address in quotes: 0x and 40 hexadecimal digits"),
    "networkId": ("^0x[0-9a-fA-F]{64}$", "a network ID in quotes: 0x and 64 hexadecimal digits"),
    "signer": (
        "^(file:[^?]+|keystore:[^?]+[?]password-file=[^&]+|awskms:.+"
        "|web3signer:https?://[^?@]+[?](.+&)?key=0x.+)$",
        f"a signer URI without credentials: {', '.join(FORMS.values())}",
    ),
}
ADDRESS_REQUIRED: Final = (
    "address is required with signer, because the operator does not contact signers or decrypt"
    " keystores; gossip-price keys show --signer URI prints it"
)
_SECRET_KEY: Final = re.compile(r"(?!\.\.|\.$)[-._a-zA-Z0-9]{1,253}")


def _require_format(field: str) -> BeforeValidator:
    pattern, allowed = KEY_FORMATS[field]

    def check(value: object) -> object:
        if not isinstance(value, str) or re.fullmatch(pattern, value) is None:
            raise make_hidden_error(allowed)  # the value may be a misplaced private key
        return value

    return BeforeValidator(check)


#: These three accept exactly what the CRD admits. `parse_signer` makes the remaining checks.
AddressText = Annotated[
    str, _require_format("address"), Field(json_schema_extra={"maxLength": 100})
]
SignerText = Annotated[
    str, _require_format("signer"), Field(json_schema_extra={"maxLength": LENGTH_MAX})
]
NetworkId = Annotated[
    str,
    _require_format("networkId"),
    AfterValidator(str.lower),
    Field(json_schema_extra={"maxLength": 100}),
]


def parse_signer(signer: str, address: str) -> SignerUri:
    """Parse a spec's signer and check it against its address. Raises SignerUriError."""
    uri = SignerUri.parse(signer)
    try:
        expected = parse_address(address)
    except KeyFormatError as error:
        raise SignerUriError(str(error)) from None
    if uri.address is not None and uri.address != expected:
        raise SignerUriError(
            f"the signer's key has the address {format_address(uri.address)}, but address is"
            f" {address}; correct one of them"
        )
    if not all(map(_SECRET_KEY.fullmatch, list_secret_keys(uri))):
        raise SignerUriError(
            "each file in the signer URI must be a key of the Secret, such as keystore.json, or the"
            " absolute path of a file that podTemplate mounts"
        )
    return uri


def list_secret_keys(uri: SignerUri) -> list[str]:
    """Return the keys that a spec's signer reads from its Secret: the relative file names."""
    return sorted({file for file in uri.files if not file.startswith("/")})


class KeySecret(Part):
    """One node's existing keys: a Secret, and optionally a signer that holds the signing key."""

    node: Annotated[StrictInt, Field(ge=0, lt=MEMBERS_MAX)] = Field(
        description="Index of the node, starting at 0."
    )
    secret_name: Name = Field(
        description="Name of a Secret with the key `identity.key`, and either `signing.key` or the"
        " files that `signer` names."
    )
    signer: SignerText | None = Field(
        default=None,
        description="URI of the signing key, such as `awskms:alias/node-0?region=eu-west-1` or"
        " `keystore:keystore.json?password-file=password`. Relative file names are keys of the"
        " Secret. Defaults to the Secret's `signing.key`.",
    )
    address: AddressText | None = Field(
        default=None,
        description="Address of the signing key, in quotes. Required with `signer`. A node whose"
        " key has another address does not start.",
    )
    service_account_name: Name | None = Field(
        default=None,
        description="Existing ServiceAccount for this node's pod, for example one with an IAM role"
        " that may use the signer. Defaults to the ServiceAccount that all nodes share.",
    )

    @property
    def signer_uri(self) -> SignerUri | None:
        """The parsed `signer`, if any."""
        return None if self.signer is None else SignerUri.parse(self.signer)

    @model_validator(mode="after")
    def _check_signer(self) -> Self:
        if self.address is None:
            if self.signer is not None:
                raise make_hidden_error(ADDRESS_REQUIRED, is_sentence=True)
            return self
        try:
            parse_address(self.address)
            if self.signer is not None:
                parse_signer(self.signer, self.address)
        except (KeyFormatError, SignerUriError) as error:
            raise make_hidden_error(str(error), is_sentence=True) from None
        return self


class KeysPart(Part):
    """Existing node keys to use instead of generated ones."""

    existing: Annotated[tuple[KeySecret, ...], Listed, Field(max_length=MEMBERS_MAX)] = Field(
        default=(),
        description="Existing keys and signers, by node. The operator generates keys for all other"
        " nodes.",
    )

    def get(self, node: int) -> KeySecret | None:
        """Return a node's entry, or None if its keys are generated."""
        return next((entry for entry in self.existing if entry.node == node), None)
