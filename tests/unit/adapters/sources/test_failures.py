from __future__ import annotations

import logging
from decimal import Decimal

import pytest

from gossip_price.adapters.sources.failures import LOG_BURST, LOG_INTERVAL_MS, Failures
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason
from support.sources.canned_server import ManualClock

ROUND_MS = 15_000
GOOD = Quote(Decimal(3000))
BLOCKED = SourceError(Reason.HTTP_4XX, "status 451: 'not in your country'")
DOWN = SourceError(Reason.TIMEOUT, "no complete response within 5 s")
UNLISTED = SourceError(Reason.MISSING_PATH, "no result.XYZUSD")


class Rounds:
    """Feeds one source's results to `Failures` round by round and captures the log."""

    def __init__(self, caplog: pytest.LogCaptureFixture) -> None:
        caplog.set_level(logging.INFO)
        self.clock = ManualClock(1_700_000_000_000)
        self.failures = Failures(["kraken"], self.clock)
        self._caplog = caplog

    def observe(self, **answers: QuoteResult) -> list[dict[str, object]]:
        """Record a result for each pair (`ETH` means ETH-USD) and return the new log records."""
        self._caplog.clear()
        self.failures.record({f"{base}-USD": {"kraken": one} for base, one in answers.items()})
        self.clock.wall_ms += ROUND_MS
        self.clock.mono_ms += ROUND_MS
        names = ("source", "pair", "pairs", "reason", "detail", "repeated", "after_s")
        return [
            {"event": record.getMessage()}
            | {name: vars(record)[name] for name in names if name in vars(record)}
            for record in self._caplog.records
        ]


@pytest.fixture
def rounds(caplog: pytest.LogCaptureFixture) -> Rounds:
    return Rounds(caplog)


def test_failure_is_logged_once_and_recovery_includes_the_duration(
    rounds: Rounds,
) -> None:
    fields = {"source": "kraken", "pair": "ETH-USD"}
    assert rounds.observe(ETH=BLOCKED) == [
        {"event": "source_failing", **fields, "reason": "http_4xx", "detail": BLOCKED.detail}
    ]
    assert rounds.observe(ETH=BLOCKED) == []
    assert rounds.observe(ETH=GOOD) == [{"event": "source_recovered", **fields, "after_s": 30.0}]
    assert rounds.observe(ETH=GOOD) == []


@pytest.mark.parametrize(
    ("before", "after", "is_logged"),
    [
        (BLOCKED, DOWN, True),
        (BLOCKED, SourceError(Reason.HTTP_4XX, "status 401: 'not in your country'"), True),
        (
            SourceError(Reason.STALE, "the price's timestamp is 61 s old"),
            SourceError(Reason.STALE, "the price's timestamp is 76 s old"),
            False,
        ),
        (
            SourceError(Reason.OUTLIER, "6448.22 is too far from the median 3000"),
            SourceError(Reason.OUTLIER, "6450 is too far from the median 3000.125"),
            False,
        ),
    ],
)
def test_changed_failure_is_logged_again_unless_only_numbers_differ(
    rounds: Rounds, before: QuoteResult, after: QuoteResult, is_logged: bool
) -> None:
    assert len(rounds.observe(ETH=before)) == 1
    assert len(rounds.observe(ETH=after)) == int(is_logged)


def test_pairs_with_the_same_failure_share_one_log_line(rounds: Rounds) -> None:
    (line,) = rounds.observe(ETH=GOOD, ABC=UNLISTED, XYZ=UNLISTED)
    assert (line["pair"], line["pairs"], line["reason"]) == ("ABC-USD", 2, "missing_path")
    assert rounds.observe(ETH=GOOD, ABC=UNLISTED, XYZ=UNLISTED) == []
    (line,) = rounds.observe(ETH=UNLISTED, ABC=UNLISTED, XYZ=UNLISTED)
    assert line["pair"] == "ETH-USD", "a newly missing pair is logged"


def test_a_source_that_fails_every_other_round_does_not_flood_the_log(rounds: Rounds) -> None:
    hours = 10
    logged = [
        line
        for _ in range(hours * 3_600_000 // ROUND_MS // 2)
        for line in rounds.observe(ETH=DOWN) + rounds.observe(ETH=GOOD)
    ]
    failures = [line for line in logged if line["event"] == "source_failing"]
    assert len(failures) <= LOG_BURST + hours * 3_600_000 // LOG_INTERVAL_MS
    assert len(logged) == 2 * len(failures), "each logged failure has a logged recovery"
    assert failures[-1]["repeated"] == LOG_INTERVAL_MS // ROUND_MS // 2 - 1


def test_error_is_kept_while_all_pairs_fail_and_is_not_that_of_an_unlisted_pair(rounds) -> None:
    rounds.observe(ABC=SourceError(Reason.UNLISTED, "excluded"), ETH=DOWN)
    assert rounds.failures.errors == {"kraken": f"{DOWN.reason}: {DOWN.detail}"}
    rounds.observe(ABC=UNLISTED, ETH=GOOD)
    assert rounds.failures.errors == {}


def test_failing_since_starts_when_all_pairs_fail(
    rounds: Rounds,
) -> None:
    began_s = rounds.clock.wall_ms / 1000
    rounds.observe(ETH=GOOD, ABC=UNLISTED)
    assert rounds.failures.get_failing_since() == {"kraken": 0}
    rounds.observe(ETH=DOWN, ABC=DOWN)
    rounds.observe(ETH=DOWN, ABC=DOWN)
    assert rounds.failures.get_failing_since() == {"kraken": began_s + 15}
    assert rounds.failures.find_since("kraken", "ABC-USD") == began_s * 1000
    assert rounds.failures.find_since("kraken", "ETH-USD") == (began_s + 15) * 1000
    rounds.observe(ETH=GOOD, ABC=DOWN)
    assert rounds.failures.get_failing_since() == {"kraken": 0}
    assert rounds.failures.find_since("kraken", "ETH-USD") is None
