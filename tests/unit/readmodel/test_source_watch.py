"""Sources that are wrong for a long time, in the metrics, the status and the log."""

from __future__ import annotations

import math

import pytest

from gossip_price.network.pairs import make_sample_pairs
from gossip_price.network.status_response import StatusEvidence
from gossip_price.readmodel.source_watch import SourceWatch
from gossip_price.telemetry.metrics import EvidenceCollector
from support.sources.exchanges import Exchanges

PAIRS = make_sample_pairs(25)


@pytest.fixture
def run(monkeypatch):
    """Return a function that runs a round in which source c has this price, and a and b have 1."""
    exchanges = Exchanges(monkeypatch)
    watch = SourceWatch()
    paths = {"path": ["{base}", "b"], "bidPath": ["{base}", "b"], "askPath": ["{base}", "a"]}
    source = exchanges.start_node(
        *({"name": name, "url": f"http://127.0.0.1/{name}", **paths} for name in "abc")
    )

    async def run_round(price, ask=1, seconds=600):
        def reply(url):
            ticker = {"b": price, "a": price * ask} if url.path == "/c" else {"b": 1, "a": 1}
            return {pair[:-4]: ticker for pair in PAIRS} if ticker["b"] else (403, "")

        exchanges.reply = reply
        exchanges.advance(seconds)
        prices = await source.observe(PAIRS, 5)
        now_s = exchanges.clock.wall_ms // 1000
        watch.track(now_s, source.outcome)
        watch.compare(now_s, source.outcome, [one.price for one in prices])
        return [
            (one.source, one.count, len(one.since)) for one in watch.list_outliers(now_s - 1800)
        ]

    run_round.watch = watch
    return run_round


@pytest.mark.parametrize("ask", [1, 1.5], ids=["tight", "wide"])
async def test_outlier_shows_after_30_minutes_despite_a_failed_request(run, ask):
    found = [await run(price, ask) for price in (1000, 0, 1000, 1000, 1)]
    assert found == [[], [], [], [("c", 25, 20)], []]


@pytest.mark.parametrize("prices", [(1000, 0, 0, 0), (1000, 1, 1000, 1000)])
async def test_outage_or_right_quote_ends_an_outlier(run, prices):
    assert [await run(price) for price in prices] == [[]] * 4


async def test_typical_distance_ignores_a_spike(run):
    for price in (1.04, 0.96, 1000):
        await run(price)
    assert run.watch.get_distances() == pytest.approx({"a": 0, "b": 0, "c": 0.04})


async def test_distance_metric_follows_a_change_of_sources(run):
    evidence = StatusEvidence(oldest_round=None, bytes=0, max_bytes=0, failures=0, problem=None)
    sources = ["a", "b", "c"]
    collector = EvidenceCollector(lambda: sources, run.watch, lambda: evidence)
    await run(1.04)
    sources[2] = "d"
    (metric,) = (one for one in collector.collect() if "distance" in one.name)
    found = {one.labels["source"]: one.value for one in metric.samples}
    assert found == pytest.approx({"a": 0, "b": 0, "d": math.nan}, nan_ok=True)


async def test_log_counts_the_pairs_of_failures_that_passed_during_its_rate_limit(run, caplog):
    for price in (1000, 1) * 6:
        await run(price, seconds=5)
    assert "source_failed_briefly" not in caplog.messages
    await run(1)
    assert (caplog.messages[-1], caplog.records[-1].omitted) == ("source_failed_briefly", 25)
