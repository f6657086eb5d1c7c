"""Checks that every round has stored prices, unless the nodes logged a split vote for it."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable

from e2e import measured
from e2e.database import StoredPrice, check_one_report_per_round
from e2e.network import INTERVAL_S, SETTLE_S, Network

#: Time from the end of a round until its prices should be stored. It covers the maximum settling
#: time, a slow writer and a takeover by the next writer.
_STORED_S = 3 * SETTLE_S + 30
#: Final timeout. By then, even a member that was offline has written the prices that it signed.
_GIVE_UP_S = 240


def get_round(now: float | None = None) -> int:
    """Return the start of the round that contains `now`, in Unix seconds (default: the present)."""
    return int(time.time() if now is None else now) // INTERVAL_S * INTERVAL_S


def find_missing(prices: Iterable[StoredPrice], first: int, last: int) -> list[int]:
    """Return the rounds from `first` to `last`, inclusive, that have no price."""
    stored = {price.round for price in prices}
    return [number for number in range(first, last + 1, INTERVAL_S) if number not in stored]


def check_no_round_lost(
    network: Network, scenario: str, first: int, last: int | None = None
) -> None:
    """Assert that all rounds from `first` to `last` (default: the current round) get prices.

    A round may be missing only if a node logged a split vote for it. Such rounds are listed in the
    test summary.
    """
    last = get_round() if last is None else last
    missing = _wait_for_rounds(network, first, last)
    prices = network.database.read()
    check_one_report_per_round(prices)
    reasons = read_lost_rounds(network) if missing else {}
    unexplained = [number for number in missing if "split" not in reasons.get(number, set())]
    assert not unexplained, f"{scenario}: no price in rounds {unexplained}; nodes logged {reasons}"
    count = (last - first) // INTERVAL_S + 1
    summary = f"{count} rounds, {count - len(missing)} stored"
    split = f", votes split in {missing}" if missing else ""
    measured.report(scenario, summary + split)


def _wait_for_rounds(network: Network, first: int, last: int) -> list[int]:
    """Wait for the rounds to be stored, and return those that timed out or had a split vote."""
    stored_s = last + INTERVAL_S + _STORED_S
    given_up_s = last + INTERVAL_S + _GIVE_UP_S
    while True:
        missing = find_missing(network.database.read(), first, last)
        is_late = time.time() > stored_s
        if not missing or time.time() > given_up_s:
            return missing
        if is_late and all("split" in read_lost_rounds(network).get(n, set()) for n in missing):
            return missing
        time.sleep(2)


def read_lost_rounds(network: Network) -> dict[int, set[str]]:
    """Return the reasons in the nodes' `round_lost` log events, by round."""
    reasons: dict[int, set[str]] = {}
    for pod in network.list_pods("node"):
        log = network.kubectl("logs", pod["metadata"]["name"], "--tail=-1")
        for line in log.splitlines():
            if '"round_lost"' in line:
                entry = json.loads(line)
                reasons.setdefault(int(entry["round"]), set()).add(str(entry.get("reason")))
    return reasons
