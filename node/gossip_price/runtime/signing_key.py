"""Opens a node's signing key at startup."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from gossip_price.adapters.signer.opening import open_key
from gossip_price.adapters.signer.remote import CheckedSigner
from gossip_price.config.settings import Settings
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.runtime.app import close_all, wait_for_shutdown


@asynccontextmanager
async def open_signing_key(
    settings: Settings, stop: asyncio.Event
) -> AsyncIterator[bytes | CheckedSigner | None]:
    """Give the private key or the connected signer, or None if `stop` is set first.

    The journal needs an owner address, so a listener without a signing key gets its identity key.
    That address is on no roster, so the listener never signs. Raises SignerError.
    """
    uri = settings.get_signer() or SignerUri("file", str(settings.identity_key_file))
    opening = asyncio.create_task(open_key(uri, settings.signer_address))
    await wait_for_shutdown(stop, opening)
    key = None if opening.cancel() else opening.result()
    try:
        yield key
    finally:
        if isinstance(key, CheckedSigner):
            await close_all(key.close())
