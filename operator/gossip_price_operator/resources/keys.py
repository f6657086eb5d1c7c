"""Immutable Secrets that hold the private keys of nodes and bootstraps.

Each Secret is created once, from keys that the caller generates. Afterwards only its labels, owner
reference and public key annotations are reconciled (`make_secret_metadata`).
"""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from gossip_price.crypto import get_address
from gossip_price.network.keys import (
    KeyFormatError,
    compute_peer_id,
    format_address,
    parse_address,
    parse_secret,
)
from gossip_price.spec.keys import KeySecret, list_secret_keys
from gossip_price.spec.parts import PriceNetwork
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Identity, Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata

SIGNING_KEY: Final = "signing.key"
IDENTITY_KEY: Final = "identity.key"
#: Annotation on a generated Secret with the UID of the PriceNetwork for which it was created.
CREATED_FOR: Final = f"{names.GROUP}/created-for"


class IdentityError(ValueError):
    """A Secret has a missing or malformed key. The message never includes key material."""


def get_node_secret(network: PriceNetwork, number: int) -> str:
    """Return the name of the Secret that the spec assigns to a node."""
    entry = network.spec.keys.get(number)
    return names.node(network.metadata.name, number) if entry is None else entry.secret_name


def list_key_secrets(network: PriceNetwork) -> list[str]:
    """Return the names of the nodes' Secrets, followed by those of the bootstraps."""
    spec = network.spec
    name = network.metadata.name
    return [
        *(get_node_secret(network, number) for number in range(spec.nodes.count)),
        *(names.bootstrap_identity(name, ordinal) for ordinal in range(spec.bootstrap.replicas)),
    ]


def make_node_identity(
    inputs: Inputs, number: int, *, signing: bytes, identity: bytes, network_id: str
) -> Manifest:
    """Return the Secret with a node's signing key and peer identity key (32 bytes each)."""
    return _make_secret(
        inputs,
        names.node(inputs.name, number),
        number=number,
        keys={SIGNING_KEY: signing, IDENTITY_KEY: identity},
        annotations={
            names.NETWORK_ID: network_id,
            names.ADDRESS: format_address(get_address(signing)),
            names.PEER_ID: compute_peer_id(identity),
        },
    )


def make_bootstrap_identity(
    inputs: Inputs, ordinal: int, *, identity: bytes, network_id: str
) -> Manifest:
    """Return the Secret with a bootstrap's peer identity key."""
    return _make_secret(
        inputs,
        names.bootstrap_identity(inputs.name, ordinal),
        number=None,
        keys={IDENTITY_KEY: identity},
        annotations={names.NETWORK_ID: network_id, names.PEER_ID: compute_peer_id(identity)},
    )


def _make_secret(
    inputs: Inputs,
    name: str,
    *,
    number: int | None,
    keys: Mapping[str, bytes],
    annotations: Mapping[str, str],
) -> Manifest:
    component = names.BOOTSTRAP if number is None else names.NODE
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": make_metadata(
            inputs,
            name,
            component,
            number=number,
            annotations={**annotations, CREATED_FOR: inputs.uid},
            is_owned=inputs.owns_data,
        ),
        "type": "Opaque",
        "immutable": True,
        "data": {
            key: base64.b64encode(secret.hex().encode() + b"\n").decode()
            for key, secret in keys.items()
        },
    }


def make_secret_metadata(
    inputs: Inputs, identity: Identity, number: int | None, *, is_generated: bool = True
) -> Manifest:
    """Return a metadata-only manifest to apply to an existing key Secret.

    A Secret that `keys.existing` references has no owner, so that it is never deleted.
    """
    is_given = any(one.secret_name == identity.secret_name for one in inputs.spec.keys.existing)
    component = names.BOOTSTRAP if number is None else names.NODE
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": make_metadata(
            inputs,
            identity.secret_name,
            component,
            number=number,
            annotations=make_identity_annotations(identity),
            is_owned=inputs.owns_data and not is_given,
            inherits=is_generated,
        ),
    }


def make_identity_annotations(identity: Identity) -> dict[str, str]:
    """Return annotations with an identity's signing address, if any, and peer ID.

    They are also set on the node's Deployment, so the identity is known if its Secret is lost.
    """
    address = {} if identity.address is None else {names.ADDRESS: identity.address}
    return {**address, names.PEER_ID: identity.peer_id}


def read_identity_annotations(deployment: Mapping[str, Any]) -> Identity | None:
    """Return the identity recorded in a node Deployment's annotations, or None if it is missing."""
    annotations = deployment["metadata"].get("annotations") or {}
    address = annotations.get(names.ADDRESS)
    peer_id = annotations.get(names.PEER_ID)
    if not address or not peer_id:
        return None
    volumes = deployment["spec"]["template"]["spec"].get("volumes") or ()
    mounted = [volume["secret"] for volume in volumes if volume.get("name") == "keys"]
    secret_name = mounted[0].get("secretName", "") if mounted else ""
    return Identity(secret_name, peer_id, address)


def read_identity(secret: Mapping[str, Any], *, signs: bool = True) -> Identity:
    """Derive the peer ID and, if `signs` is set, the signing address from a key Secret.

    Raises IdentityError if a key is missing or malformed.
    """
    name = str(secret.get("metadata", {}).get("name"))
    identity = _read_key(secret, name, IDENTITY_KEY)
    signing = _read_key(secret, name, SIGNING_KEY) if signs else None
    return Identity(
        secret_name=name,
        peer_id=compute_peer_id(identity),
        address=None if signing is None else format_address(get_address(signing)),
    )


def read_node_identity(secret: Mapping[str, Any], entry: KeySecret | None) -> Identity:
    """Return a node's identity from its Secret and its entry in `keys.existing`, if any.

    A signer's address is taken from the entry, and the node verifies it. Raises IdentityError.
    """
    if entry is None or entry.address is None:
        return read_identity(secret)
    address = format_address(parse_address(entry.address))
    if (signer := entry.signer_uri) is None:
        identity = read_identity(secret)
        if identity.address != address:
            raise IdentityError(
                f"{SIGNING_KEY} in Secret {entry.secret_name} has the address {identity.address},"
                f" but spec.keys.existing expects {address}; remedy: correct one of them"
            )
        return identity
    if not set(list_secret_keys(signer)) <= set(secret.get("data") or ()):
        # The names are not quoted, because a user may have written the password itself.
        raise IdentityError(
            f"Secret {entry.secret_name} lacks a file that the signer of node {entry.node} names;"
            " remedy: store each file in that Secret, under the name that the signer URI gives it"
        )
    return replace(read_identity(secret, signs=False), address=address)


def _read_key(secret: Mapping[str, Any], name: str, key: str) -> bytes:
    data = secret.get("data") or {}
    if key not in data:
        other = ", or set the node's signer" if key == SIGNING_KEY else ""
        raise IdentityError(f"Secret {name} has no {key}; remedy: add or restore that key{other}")
    try:
        return parse_secret(base64.b64decode(data[key], validate=True).decode("ascii"))
    except (KeyFormatError, ValueError) as error:
        reason = error if isinstance(error, KeyFormatError) else "not base64-encoded ASCII text"
        raise IdentityError(f"Secret {name}, {key}: {reason}") from None
