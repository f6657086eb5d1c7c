"""A custom `{pairs}` API that rejects a whole list for one symbol loses only that pair.

REJECTION_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import asyncio
import json
import math
import os
import random
from collections import defaultdict
from contextlib import aclosing
from unittest.mock import patch

import httpx
import pytest

from gossip_price.adapters.sources import observer
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.source_mapping import parse_source
from support.sources.price_observer import make_observer
from support.sources.simulated_loop import simulate

SEEDS = int(os.environ.get("REJECTION_SEEDS", "30"))
ERROR = {"error": "unknown id", "code": 7}
REJECTIONS = [(400, ERROR), (404, ERROR), (422, ERROR), (200, ERROR), (200, {})]
INTERVAL_S = 60


class Vendor:
    """An API with `size` pairs, which lacks those that `find_missing` returns for a round."""

    def __init__(self, size, find_missing, rejection=REJECTIONS[0]):
        self.pairs = [f"C{number}-USD" for number in range(size)]
        self.find_missing = find_missing
        self.rejection = rejection
        self.url = "https://vendor/prices?ids={pairs}"
        #: The response to a request without a list, or the number of markets in it.
        self.unfiltered = rejection
        self.latency_s = 0.1
        #: Whether the response for one pair has another format.
        self.is_single_flat = False
        #: Takes the round and its number of requests, and returns a response to replace the usual.
        self.find_fault = lambda _round, _count: None
        #: The lists that were requested, by round.
        self.requests = defaultdict(list)

    def observe(self, rounds, deadline_s=5):
        """Return the pairs without a price in each round. Another source prices a further pair."""

        async def main(loop):
            vendor = {"name": "vendor", "url": self.url, "path": ["{pair}"], "exclude": ["ETH"]}
            other = {"name": "other", "url": "https://other/", "path": ["{pair}"]}
            sources = map(parse_source, [vendor, other])
            bounds = dict.fromkeys(self.pairs, PriceBounds(sources=("vendor",)))
            options = {"clock": loop, "sleep": asyncio.sleep, "bounds": bounds}
            lost = []
            async with aclosing(make_observer(*sources, **options)) as node:
                for number in range(rounds):
                    await asyncio.sleep(number * INTERVAL_S + 1 - loop.time())
                    seen = await node.observe([*self.pairs, "ETH-USD"], deadline_s)
                    assert "internal error" not in str(seen)
                    lost.append({one.pair for one in seen if not one.price})
            return lost

        transport = httpx.MockTransport(self._handle)
        with patch.object(
            observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport)
        ):
            return simulate(main)

    def count_requests(self):
        return [len(lists) for lists in self.requests.values()]

    async def _handle(self, request):
        await asyncio.sleep(self.latency_s)
        url = request.url
        status, body = self._respond(url) if url.host == "vendor" else (200, {"ETH-USD": 1})
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    def _respond(self, url):
        number = int(asyncio.get_running_loop().time() // INTERVAL_S)
        text = url.params.get("ids") or url.path.removeprefix("/prices").lstrip("/")
        wanted = text.split(",") if text else []
        self.requests[number].append(wanted)
        if fault := self.find_fault(number, len(self.requests[number])):
            return fault
        listed = [pair for pair in self.pairs if pair not in self.find_missing(number)]
        if not wanted and isinstance(self.unfiltered, tuple):
            return self.unfiltered
        if set(wanted) - set(listed):
            return self.rejection
        if self.is_single_flat and len(wanted) == 1:
            return 200, {"price": 100}
        return 200, dict.fromkeys(wanted or listed[: self.unfiltered], 100)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS))
def test_only_delisted_pairs_are_lost_and_the_others_stay_in_one_list(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    size = rng.choice([2, 3, 4, 10, 40, 300])
    count = rng.randint(1, min(2, size - 1))
    missing = {f"C{number}-USD" for number in rng.sample(range(size), count)}
    first = rng.choice([0, 2, 2])
    vendor = Vendor(size, lambda at: missing if first <= at < 12 else (), rng.choice(REJECTIONS))
    vendor.unfiltered = rng.choice([*REJECTIONS, (500, ""), (403, "")])
    if rng.random() < 0.2:
        vendor.url = "https://vendor/prices/{pairs}"
    lost = vendor.observe(18)

    assert lost[:12] == [set()] * first + [missing] * (12 - first)
    counts = vendor.count_requests()
    samples = 3 if first else 16
    assert counts[first] <= 8 + samples + 2 * count * math.ceil(math.log2(size))
    lists = math.ceil(size / 250)
    for number in range(first + 1, 12):
        rechecks = [one for one in vendor.requests[number] if missing & set(one)]
        assert all(len(one) == 2 for one in rechecks)
        assert counts[number] - len(rechecks) == lists
    if first:  # a pair that was never quoted is tried again only after an hour
        assert (lost[-1], counts[-1]) == (set(), lists)


@pytest.mark.parametrize("first", [0, 2])
@pytest.mark.parametrize("status", [200, 400, 401, 403])
def test_outage_costs_few_requests_and_delists_nothing(status, first):
    vendor = Vendor(20, lambda _: ())
    vendor.find_fault = lambda at, _count: (status, ERROR) if first <= at < 50 else None
    assert vendor.observe(51)[-1] == set()
    singles = sum(len(one) == 1 for lists in vendor.requests.values() for one in lists)
    assert singles <= (0 if status > 400 else 75)
    assert vendor.count_requests()[-1] == 1


@pytest.mark.parametrize("failures", [1, 2, 7])
def test_brief_error_body_costs_no_price(failures):
    vendor = Vendor(20, lambda _: ())
    vendor.find_fault = lambda at, count: (200, ERROR) if at == 1 and count <= failures else None
    assert vendor.observe(3) == [set()] * 3


def test_one_error_body_is_retried_within_a_short_deadline():
    vendor = Vendor(20, lambda _: ())
    vendor.latency_s = 0.4
    vendor.find_fault = lambda at, count: (200, ERROR) if (at, count) == (1, 1) else None
    assert vendor.observe(3, deadline_s=1) == [set()] * 3
    assert vendor.count_requests() == [1, 2, 1]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS))
def test_passing_fault_of_a_metered_api_costs_no_later_round(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    vendor = Vendor(rng.choice([2, 5, 20]), lambda _: ())
    vendor.is_single_flat = rng.random() < 0.5
    faulty = rng.choice([0, 2])
    failures = rng.randint(1, 6)
    quota = rng.choice([1, 2, 5, 8, 100])
    error = rng.choice(REJECTIONS)
    spent = rng.choice([(429, ""), (200, ERROR)])

    def find_fault(at, count):
        if count > quota:
            return spent
        return error if at == faulty and count <= failures else None

    vendor.find_fault = find_fault
    assert not any(vendor.observe(6)[faulty + 1 :])
    assert vendor.count_requests()[-1] == 1


@pytest.mark.parametrize("missing", ["C0-USD", "C9-USD"])
def test_api_with_another_format_for_one_symbol_loses_only_the_delisted_pair(missing):
    vendor = Vendor(10, lambda at: {missing} if 0 < at < 8 else ())
    vendor.is_single_flat = True
    assert vendor.observe(12)[7::4] == [{missing}, set()]


def test_api_that_has_few_of_the_pairs_keeps_them():
    missing = {f"C{number}-USD" for number in range(38)}
    vendor = Vendor(40, lambda _: missing)
    assert vendor.observe(6)[2:] == [missing] * 4
    assert vendor.count_requests()[-1] == 1


@pytest.mark.parametrize("page", [1, 20, 40])
def test_response_for_all_markets_is_used_and_may_be_incomplete(page):
    vendor = Vendor(40, lambda at: {"C7-USD"} if at else ())
    vendor.unfiltered = page
    assert vendor.observe(5)[1:] == [{"C7-USD"}] * 4
    assert (max(vendor.count_requests()) == 2) == (page == 40)


@pytest.mark.parametrize("obstacle", ["deadline", "rate limit"])
def test_search_that_does_not_fit_in_a_round_continues_in_the_next(obstacle):
    vendor = Vendor(40, lambda at: {"C27-USD"} if at else ())
    if obstacle == "deadline":
        vendor.latency_s = 0.7
    else:
        vendor.find_fault = lambda _at, count: (429, "") if count > 3 else None
    assert vendor.observe(16, deadline_s=1)[-2:] == [{"C27-USD"}] * 2
