"""Logging and counting of price jumps."""

from __future__ import annotations

import pytest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.readmodel.last_proven import LastProven
from gossip_price.readmodel.live import Jumps
from support.protocol.networks import make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
CHAIN = EpochChain([NETWORK.document])
ONE = 10**18


class JumpLog:
    """A `Jumps` detector with access to the fields of its log records."""

    def __init__(self, caplog: pytest.LogCaptureFixture) -> None:
        self._proven = LastProven(lambda: CHAIN, lambda: NETWORK.round(100))
        self.jumps = Jumps(self._proven.get_prices, lambda: CHAIN, lambda: NETWORK.round(100))
        self._caplog = caplog

    def prove(self, index: int, btc: int, eth: int) -> list[dict[str, object]]:
        """Prove round `index` with these prices, and return the fields that were logged."""
        self._caplog.clear()
        prices = (btc * ONE, eth * ONE)
        round_ = NETWORK.round(index)
        event = Diagnostic(DiagnosticKind.PROVEN, NETWORK.document.hash, round_, prices=prices)
        self.jumps.observe(event)
        self._proven.observe(event)
        names = ("pair", "pairs", "before", "price", "change")
        return [
            {name: vars(one)[name] for name in names if name in vars(one)}
            for one in self._caplog.records
        ]


def test_jump_is_logged_once_and_counted_per_pair(
    caplog: pytest.LogCaptureFixture,
) -> None:
    log = JumpLog(caplog)
    assert log.jumps.get_counts() == {"BTC-USD": 0, "ETH-USD": 0}, "alerts need an initial 0"
    assert log.prove(0, 60_000, 3_000) == []
    assert log.prove(1, 60_000, 60_000) == [
        {"pair": "ETH-USD", "before": "3000", "price": "60000", "change": "+1900.0%"}
    ]
    assert log.prove(2, 60_000, 60_000) == []
    assert log.jumps.get_counts() == {"BTC-USD": 0, "ETH-USD": 1}


def test_log_names_largest_of_several_jumps(caplog: pytest.LogCaptureFixture) -> None:
    log = JumpLog(caplog)
    log.prove(0, 60_000, 3_000)
    (line,) = log.prove(1, 50_000, 1_000)
    assert (line["pair"], line["pairs"], line["change"]) == ("ETH-USD", 2, "-66.7%")


@pytest.mark.parametrize(
    ("prices", "jumps"),
    [
        ([3_000, 3_300, 2_970], 0),
        ([3_000, 3_301], 1),
        ([3_000, 2_699], 1),
        ([3_000, 0, 3_001], 0),
        ([3_000, 0, 6_000], 1),
    ],
    ids=["a tenth", "more", "less", "a gap", "a jump over a gap"],
)
def test_only_change_above_ten_percent_is_a_jump(
    caplog: pytest.LogCaptureFixture, prices: list[int], jumps: int
) -> None:
    log = JumpLog(caplog)
    assert sum(len(log.prove(index, 1, price)) for index, price in enumerate(prices)) == jumps


def test_late_report_is_ignored(caplog: pytest.LogCaptureFixture) -> None:
    log = JumpLog(caplog)
    assert log.prove(5, 1, 3_000) == log.prove(4, 1, 9_000) == log.prove(6, 1, 3_000) == []
