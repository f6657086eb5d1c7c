"""The Secret and the volume through which nodes and the migration Job get a database's URL.

Pods mount the user's Secret if its URLs can be used as they are. Otherwise the operator writes a
connection Secret, whose URLs require TLS that is verified with the CA certificates beside them.
This needs no setting in the pod, so it works with every node image, and the URLs and certificates
change together without a restart.
"""

from __future__ import annotations

import base64
import json
from contextlib import suppress
from typing import Final

from gossip_price.parsing.database_url import (
    DatabaseUrl,
    DatabaseUrlError,
    set_options,
)
from gossip_price.spec.pod_values import PodTemplate
from gossip_price_operator.model import names
from gossip_price_operator.model.values import OWNER_KEY, READER_KEY, Database, Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata

DATABASE_PATH: Final = "/etc/gossip-price/database"
DATABASE_VOLUME: Final = "database"
URL_KEY: Final = "url"
CA_KEY: Final = "ca.crt"


def make_connection_secret(
    inputs: Inputs, url: str, owner_url: str, ca: str, reader_url: str = ""
) -> Manifest:
    """Return the connection Secret for the URLs of nodes, migrations and any read replicas.

    `ca` holds PEM certificates.
    """
    data = {
        URL_KEY: _require_verification(url),
        OWNER_KEY: _require_verification(owner_url),
        CA_KEY: ca,
        **({READER_KEY: _require_verification(reader_url)} if reader_url else {}),
    }
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": make_metadata(inputs, names.connection(inputs.name), names.NETWORK),
        "type": "Opaque",
        "data": {key: base64.b64encode(text.encode()).decode() for key, text in data.items()},
    }


def _require_verification(url: str) -> str:
    """Return the URL with the mounted CA, and verify-full unless it asks for verify-ca."""
    mode = "verify-full"
    with suppress(DatabaseUrlError):  # the migration Job reports an invalid URL
        if DatabaseUrl.parse(url).options.get("sslmode") == "verify-ca":
            mode = "verify-ca"
    return set_options(url, {"sslmode": mode, "sslrootcert": f"{DATABASE_PATH}/{CA_KEY}"})


def make_database_volume(database: Database) -> Manifest:
    """Return a volume that exposes the database URL as the file `url`, whatever its Secret key.

    The Secret is optional so that a node can start and sign prices without a database. The file
    appears about a minute after the Secret is created.
    """
    ca = [{"key": CA_KEY, "path": CA_KEY}] if database.has_ca else []
    return {
        "name": DATABASE_VOLUME,
        "secret": {
            "secretName": database.secret_name,
            "items": [{"key": database.key, "path": "url"}, *ca],
            "defaultMode": 0o440,
            "optional": True,
        },
    }


def sets_own_url(pod_template: PodTemplate) -> bool:
    """Return whether a `podTemplate` may replace the URL, for example with that of a proxy.

    The operator then does not know which database the spec names for those pods.
    """
    text = json.dumps(pod_template)
    signs = ("GP_DATABASEURL", DATABASE_PATH, f'"name": "{DATABASE_VOLUME}"')
    return any(sign in text for sign in signs)
