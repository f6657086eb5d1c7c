"""`/api/v1/epochs`: the epochs and their handover signatures.

Clients poll this route for handovers, so the response is encoded once per change and has an ETag.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from gossip_price.api.http.cacheable import REVALIDATE, JsonBody, respond
from gossip_price.api.http.etags import make_etag
from gossip_price.api.http.parameters import Parameters
from gossip_price.formats.responses.prices import Epoch, EpochList, Signature
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.handover import Handover
from gossip_price.readmodel.archive import KnownEpochs


def make_epochs_route(known: KnownEpochs) -> Route:
    """Return the `/api/v1/epochs` route."""
    encode = lru_cache(maxsize=1)(_encode)

    async def epochs(request: Request) -> Response:
        Parameters(request, ())
        found = await known.read_list()
        body = encode(tuple(found.epochs.items()), is_partial=found.is_partial)
        return await respond(request, body, REVALIDATE)

    return Route("/api/v1/epochs", epochs, methods=["GET"])


def describe_epochs(epochs: Mapping[Document, Handover | None], *, is_partial: bool) -> EpochList:
    """Return the epochs, oldest first, each with the handover signatures for the next."""
    described = []
    for document in sorted(epochs, key=lambda document: (document.epoch, document.hash)):
        handover = [
            Signature(format_address(signer), "0x" + signature.hex())
            for signer, signature in epochs[document] or ()
        ]
        described.append(Epoch("0x" + document.hash.hex(), document, handover))
    return EpochList(described, partial=is_partial)


def _encode(epochs: tuple[tuple[Document, Handover | None], ...], *, is_partial: bool) -> JsonBody:
    body = msgspec.json.encode(describe_epochs(dict(epochs), is_partial=is_partial))
    return JsonBody((body,), make_etag(body), len(body))
