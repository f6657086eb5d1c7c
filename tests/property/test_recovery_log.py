"""A source has recovered only when it answers again, and not when an earlier quote is reused."""

import logging
import random

import pytest

from support.sources.preset_world import ERRORS, Member, World, make_ticker, now_s

PAIRS = ["BTC-USD", "ETH-USD"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(15))
def test_source_fails_from_its_first_error_until_it_answers_again(seed, caplog):
    chance = random.Random(seed)  # noqa: S311  # test data
    preset = chance.choice(["kraken", "bitstamp", "gemini"]) if seed else "kraken"
    fault = chance.choice([*ERRORS, "hanging"]) if seed else "overloaded"
    interval_s = chance.choice([1, 2, 3, 5]) if seed else 3
    start_s = chance.uniform(20, 40)
    end_s = start_s + chance.uniform(40, 90)

    def list_tickers(_name, time_s):
        return {coin: make_ticker(100 + time_s / 100, time_s) for coin in ("BTC", "ETH")}

    world = World(list_tickers, interval_s, seed=seed)
    world.fault = lambda _name, time_s: fault if start_s <= time_s < end_s else None
    failing = {}
    world.inspect = lambda node: failing.update({now_s(): bool(node.get_errors())})
    caplog.set_level(logging.INFO)
    world.run([Member([preset], options={"may_stream": False})], PAIRS, end_s + 60)

    during = [is_failing for at_s, is_failing in sorted(failing.items()) if start_s < at_s < end_s]
    assert during[-1]
    assert during == sorted(during)
    assert not failing[max(failing)]
    events = [record.message for record in caplog.records]
    assert "source_failing" not in events[events.index("source_recovered") :]
