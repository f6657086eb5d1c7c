"""Request a custom source's `{pairs}` lists, and find the pairs for which it rejects a whole list.

Such an API is often metered, and its error for an unknown symbol can look like an outage. A few
*samples*, which are requests for one pair each, tell the two apart. Only if the API accepts one is
the list halved until the rejected pairs are found. Those are then omitted as `unlisted`.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Final

from gossip_price.adapters.sources.query_context import REQUESTS_MAX, QueryContext
from gossip_price.adapters.sources.sender import RequestSender, is_missing
from gossip_price.adapters.sources.unlisted import BACKOFF, UNLISTED_MS, Unlisted, is_refusal
from gossip_price.ports import Clock
from gossip_price.pricing.quotes import QuoteResult, SourceError, get_quote
from gossip_price.pricing.reasons import Reason

#: The number of samples. It is REQUESTS_MAX while nothing is known about the source's pairs.
SAMPLES: Final = 3
#: These statuses concern the key, the plan or the proxy, so a shorter list does not help.
_DENIED: Final = (401, 402, 403, 407)

_Batch = tuple[str, ...]
_Results = Mapping[str, QuoteResult]
_Responses = dict[_Batch, _Results]
_Search = Callable[[], Awaitable[_Results]]


class Batches:
    """Sends the requests of one custom source whose URL has `{pairs}`. Times are monotonic."""

    def __init__(self, sender: RequestSender, unlisted: Unlisted, clock: Clock) -> None:
        self._sender = sender
        self._source = sender.source
        self._unlisted = unlisted
        self._clock = clock
        #: The pairs that the source has rejected. No list has them until it quotes them.
        self.rejected: set[str] = set()
        #: The parts of a rejected list that remain to be tried, if necessary in the next round.
        self._parts: list[_Batch] = []
        #: A pair that the source has quoted since it rejected that list.
        self._companion: str | None = None
        #: How often each pair has been a sample since its last quote.
        self._sampled: Counter[str] = Counter()
        #: Since when all samples have failed, and the earliest time for the next ones.
        self._failing_ms: int | None = None
        self._sample_from_ms = 0.0

    async def send(self, pairs: Sequence[str], context: QueryContext, search: _Search) -> None:
        """Request the listed `pairs`. `search` requests all markets, which some APIs allow."""
        listed = [pair for pair in pairs if pair not in self._unlisted.errors]
        self.rejected.difference_update(listed)
        self._parts = [part for part in self._parts if set(part).issubset(listed)]
        if self._parts:
            apart = {pair for part in self._parts for pair in part}
            others = self._plan(pair for pair in listed if pair not in apart)
            await self._split(self._plan(listed), [*others, *self._parts], context)
            return

        may_split = len(listed) > 1 and self._clock.now().mono_ms >= self._sample_from_ms
        batches = [one for one in self._plan(listed) if not context.streamed.issuperset(one)]
        sent_ms = self._clock.now().mono_ms
        responses = await self._send_all(batches, context, retry_error_body=not may_split)
        if may_split and any(map(_is_rejected, responses.values())):
            await self._investigate(responses, sent_ms, context, search)
        elif any(is_refusal(results.values()) for results in responses.values()):
            await search()

    async def recheck(self, pairs: Sequence[str], context: QueryContext) -> None:
        """Request rejected pairs apart from the others: together, and if that fails, one by one."""
        companion = _find_quoted([context.results])
        responses = await self._send_all(self._plan(pairs), context, companion)
        if len(pairs) > 1:
            singles = [(pair,) for pair in _list_rejected(responses)]
            responses |= await self._send_all(singles, context, companion)
        for batch, results in responses.items():
            if _is_throttled(results):
                self._unlisted.end_pause(batch)

    async def _investigate(
        self, responses: _Responses, sent_ms: int, context: QueryContext, search: _Search
    ) -> None:
        """Follow up on rejected lists, with the cheapest remedy first."""
        self._companion = None
        # The deadline can end any step, and the next round then starts with the samples.
        suspects = _list_rejected(responses)
        self._parts = self._take_samples(suspects)
        if busy := [batch for batch in responses if _is_error_body(responses[batch])]:
            await context.retries.wait(suspects, 1, sent_ms, 0)
            responses = responses | await self._send_all(busy, context)
        if suspects := _list_rejected(responses):
            found = await search()
            context.keep_quotes(found)
            suspects = [pair for pair in suspects if self._is_unexplained(pair, found)]
        self._parts = self._take_samples(suspects)
        lists = [batch for batch in responses if _is_rejected(responses[batch])]
        if self._parts and not await self._split(lists, self._parts, context):
            # No symbol has caused these error bodies, so they get their remaining retries.
            unserved = [batch for batch in busy if context.kept.isdisjoint(batch)]
            await self._send_all(unserved, context, retry_error_body=True)

    def _plan(self, pairs: Iterable[str]) -> list[_Batch]:
        requests = self._source.plan(tuple(pairs))
        return [tuple(reading.pair for reading in request.readings) for request in requests]

    def _is_unexplained(self, pair: str, found: _Results) -> bool:
        """Return whether a search has left it open if the source has the pair."""
        if pair in self._unlisted.errors:
            return not self._sampled[pair]  # the response may have been only a first page
        return pair not in found or not get_quote(found[pair])

    def _take_samples(self, suspects: Sequence[str]) -> list[_Batch]:
        """Return the pairs that the source most likely has, one by one, and then the rest."""
        if len(suspects) < 2:
            return []
        quoted = self._unlisted.quoted
        named = self._source.named_by
        ordered = sorted(
            suspects, key=lambda pair: (self._sampled[pair], pair not in quoted, pair not in named)
        )
        count = SAMPLES if quoted or self._sampled[ordered[0]] else REQUESTS_MAX
        return [*((pair,) for pair in ordered[:count]), *self._plan(ordered[count:])]

    async def _split(
        self, lists: Sequence[_Batch], parts: Sequence[_Batch], context: QueryContext
    ) -> bool:
        """Send the parts and halve each rejected one. Return False if the source accepts nothing.

        The whole `lists` are sent once more, in case their rejection was a passing fault.
        """
        first = parts[:REQUESTS_MAX]
        queue = list(parts[REQUESTS_MAX:])
        self._sampled.update(batch[0] for batch in first if len(batch) == 1)
        had_companion = self._companion is not None
        responses = await self._send_all([*lists, *first], context, self._companion)
        if all(_is_accepted(responses[batch]) for batch in lists):
            self._parts = []
            return True
        self._companion = _find_quoted(responses.values())
        if self._companion is None:
            if not any(map(_is_throttled, responses.values())):
                self._give_up()
            return False
        for batch in first:
            if len(batch) == 1 and not had_companion and _is_rejected(responses[batch]):
                queue.append(batch)  # confirm that, now that the source is known to work
            else:
                queue += self._narrow(batch, responses[batch], context)
        while queue:
            responses = await self._send_all(queue[:REQUESTS_MAX], context, self._companion)
            del queue[:REQUESTS_MAX]
            for batch, results in responses.items():
                queue += self._narrow(batch, results, context)
        return True

    def _narrow(self, batch: _Batch, results: _Results, context: QueryContext) -> list[_Batch]:
        """Record a working source's response to a batch, and return the halves to try next."""
        if batch in self._parts and not _is_throttled(results):
            self._parts.remove(batch)
        if not _is_rejected(results):
            return []
        if len(batch) > 1:
            middle = len(batch) // 2
            halves = [batch[:middle], batch[middle:]]
            self._parts += halves
            return halves
        (pair,) = batch
        unlisted = {pair: SourceError(Reason.UNLISTED, f"the source rejects it ({results[pair]})")}
        self.rejected.add(pair)
        self._unlisted.update(unlisted, self._clock.now().mono_ms)
        context.record(unlisted)
        return []

    def _give_up(self) -> None:
        """Return to whole lists, and take samples less often the longer the source fails."""
        now_ms = self._clock.now().mono_ms
        self._parts = []
        self._failing_ms = self._failing_ms or now_ms
        self._sample_from_ms = now_ms + min((now_ms - self._failing_ms) * BACKOFF, UNLISTED_MS)

    async def _send_all(
        self,
        batches: Sequence[_Batch],
        context: QueryContext,
        companion: str | None = None,
        *,
        retry_error_body: bool = False,
    ) -> _Responses:
        """Send the batches at once. A `companion` is a quoted pair that joins each lone one.

        Some APIs respond to a single symbol in another format.
        """

        async def send(batch: _Batch) -> _Results:
            pairs = (companion, *batch) if companion and len(batch) == 1 else batch
            (request,) = self._source.plan(pairs)
            results = await self._sender.send(
                request, context, is_extra=False, retry_error_body=retry_error_body
            )
            if _is_accepted(results):
                context.keep_quotes(results)
                self._failing_ms = None
                self._sample_from_ms = 0
                for pair in self._sampled.keys() & batch:
                    del self._sampled[pair]
            return results

        return dict(zip(batches, await asyncio.gather(*map(send, batches)), strict=True))


def _list_errors(results: _Results) -> list[SourceError]:
    return [result for result in results.values() if isinstance(result, SourceError)]


def _list_rejected(responses: _Responses) -> list[str]:
    return [pair for batch in responses if _is_rejected(responses[batch]) for pair in batch]


def _find_quoted(responses: Iterable[_Results]) -> str | None:
    quoted = (pair for results in responses for pair in results if get_quote(results[pair]))
    return next(quoted, None)


def _is_accepted(results: _Results) -> bool:
    return any(map(get_quote, results.values()))


def _is_rejected(results: _Results) -> bool:
    """Return whether a response may be the rejection of an unknown symbol."""
    is_denied = any(error.status in _DENIED for error in _list_errors(results))
    return is_refusal(results.values()) and not is_denied


def _is_error_body(results: _Results) -> bool:
    """Return whether a response had status 200, but none of the prices."""
    return all(map(is_missing, results.values()))


def _is_throttled(results: _Results) -> bool:
    return any(error.reason is Reason.HTTP_429 for error in _list_errors(results))
