"""Send the requests that pools need: headers, and calls at a given block."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import dataclass, replace
from typing import Final

from gossip_price.adapters.sources import multicall
from gossip_price.adapters.sources.chain_head import Header, read_header
from gossip_price.adapters.sources.contract_calls import Call, Outputs
from gossip_price.adapters.sources.pools.pacing import Pacer
from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.adapters.sources.rpc_endpoint import EndpointError, RpcEndpoint
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

#: Creation code that stores TIMESTAMP and NUMBER, and returns those two words.
_CONTEXT_CODE: Final = "0x426000524360205260406000f3"


@dataclass(frozen=True)
class Reader:
    """Sends requests at once, or as `pacer` allows. `repeats` is as for `RpcEndpoint.request`."""

    endpoint: RpcEndpoint
    pacer: Pacer | None = None
    repeats: int = 0
    has_multicall: bool = False

    @property
    def is_paced(self) -> bool:
        """Whether this reads between rounds."""
        return self.pacer is not None

    def without_repeats(self) -> Reader:
        """Return a reader that sends each request only once."""
        return replace(self, repeats=0)

    async def request(self, method: str, *parameters: object) -> ParsedResponse:
        """Send one request, or raise `SourceError`."""
        async with self._take_turn():
            return await self.endpoint.request(
                method, *parameters, repeats=self.repeats, is_paced=self.is_paced
            )

    async def find_multicall(self) -> bool:
        """Return whether the chain has Multicall3.

        A failure is raised, because not every endpoint can check a sample's time without it.
        """
        try:
            # Empty code is a proper result, which must not be requested again.
            once = self.without_repeats()
            response = await once.request("eth_getCode", multicall.ADDRESS, "latest")
        except EndpointError as error:
            detail = (
                f"a pool needs eth_getCode, so use another endpoint if this lasts: {error.detail}"
            )
            raise EndpointError(error.reason, detail) from None
        if code := response.find_text(("result",)):
            return multicall.is_genuine(code)
        raise EndpointError(Reason.RPC, "the response to eth_getCode has no result")

    async def read_header(self, number: int) -> Header:
        """Return a block's header, or raise `SourceError`."""
        response = await self.request("eth_getBlockByNumber", hex(number), False)
        if response.find_text(("result", "number")):
            header = read_header(response)
            if header.number == number:
                return header
        detail = f"the endpoint lacks block {number}; use another endpoint or a shorter window"
        raise EndpointError(Reason.RPC, detail)

    async def call_for_context(self, block: int) -> str | SourceError:
        """Return the time and the number that a call at a block sees, in hex, or why it failed."""
        try:
            response = await self.request("eth_call", {"data": _CONTEXT_CODE}, hex(block))
        except SourceError as error:
            return error.with_traceback(None)
        return response.find_text(("result",))

    async def call_together(self, calls: Sequence[Call], block: int) -> Outputs | None:
        """Make calls in one batch, or return None if that block has no Multicall3."""
        if not self.has_multicall:
            return None
        output = await self._call(multicall.ADDRESS, multicall.encode_batch(calls), block)
        if isinstance(output, SourceError):
            return dict.fromkeys(calls, output)
        return None if output == "0x" else multicall.decode_batch(calls, output)

    async def call_singly(self, calls: Sequence[Call], block: int) -> Outputs:
        """Make each call in a request of its own."""
        requests = (self._call(call.address, call.encode(), block) for call in calls)
        return dict(zip(calls, await asyncio.gather(*requests), strict=True))

    async def _call(self, address: str, data: bytes, block: int) -> str | SourceError:
        try:
            async with self._take_turn():
                return await self.endpoint.call(
                    address, data, hex(block), repeats=self.repeats, is_paced=self.is_paced
                )
        except SourceError as error:
            return error.with_traceback(None)

    def _take_turn(self) -> AbstractAsyncContextManager[None]:
        return nullcontext() if self.pacer is None else self.pacer.take_turn()
