"""Track failing price sources per pair, and log when a failure starts, changes or ends.

A failure is logged once, with the source's error text, however many rounds it lasts.
"""

from __future__ import annotations

import logging
import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from gossip_price.adapters.sources.sender import BODY_INTRO, GOOD
from gossip_price.network.pairs import take_omitted
from gossip_price.parsing.redaction import CUT
from gossip_price.ports import Clock
from gossip_price.pricing.aggregation import Aggregate
from gossip_price.pricing.quotes import QuoteResult, QuoteResults, SourceError
from gossip_price.pricing.reasons import Reason

#: Log rate limit for a flapping source: the number of failures that may be logged in a burst.
LOG_BURST: Final = 5
#: After the burst, one more failure may be logged per interval (six per hour).
LOG_INTERVAL_MS: Final = 600_000
#: Matches numbers such as prices, ages and ids, which are ignored when comparing failures. HTTP
#: status codes are kept, because 401 and 451 need different fixes.
_NUMBERS: Final = re.compile(r"(?<!status )\b[\w.]*\d[\w.]*")
#: The reasons that concern the value of a live quote.
_LIVE: Final = (Reason.OUTLIER, Reason.OUT_OF_RANGE)
#: The reasons that usually last until the settings change, the most certain first.
_CORRECTABLE: Final = (Reason.SETTINGS, Reason.WRONG_PAIR, Reason.STALE)

log = logging.getLogger(__name__)
#: Commands that do not configure logging print the results themselves. This handler stops Python
#: from also writing bare log lines to stderr.
log.addHandler(logging.NullHandler())


@dataclass
class _FailureState:
    """The failure state of one source. `since_ms` has each failing pair's start (wall time)."""

    since_ms: dict[str, int] = field(default_factory=dict)
    #: The errors of the latest observation, by pair.
    errors: Mapping[str, SourceError] = field(default_factory=dict)
    #: When the source began failing for all pairs (wall time), or 0 if any pair succeeds.
    failing_since_ms: int = 0
    #: The logged failures by pair: when each was first logged (monotonic), and its fingerprint.
    logged: dict[str, tuple[int, str]] = field(default_factory=dict)
    #: When the log rate limit regains its full burst (monotonic).
    limited_until_ms: int = 0
    #: Number of observations whose failures the rate limit suppressed, and their pairs.
    suppressed: int = 0
    omitted: set[str] = field(default_factory=set)
    #: The observed pairs for which the source has had a live quote.
    served: set[str] = field(default_factory=set)


class Failures:
    """Tracks and logs the failures of all price sources across observations."""

    def __init__(self, names: Iterable[str], clock: Clock) -> None:
        self._clock = clock
        self._states = {name: _FailureState() for name in names}
        #: The number of results so far, by source and outcome.
        self.outcomes: Counter[tuple[str, str]] = Counter()
        #: An error of each source that failed for all pairs in the latest observation.
        self.errors: dict[str, str] = {}

    def find_since(self, name: str, pair: str) -> int | None:
        """Return when a source began failing for a pair (Unix ms), or None if it is not failing."""
        return self._states[name].since_ms.get(pair)

    def get_failing_since(self) -> Mapping[str, float]:
        """Return when each source began failing for all pairs (Unix seconds), or 0 if it works."""
        return {name: one.failing_since_ms / 1_000 for name, one in self._states.items()}

    def describe_rejected(self) -> dict[str, str]:
        """Return one rejected quote of each source that has any, as `PAIR: reason: detail`."""
        described = {}
        for name, state in self._states.items():
            rejected = [
                (_CORRECTABLE.index(error.reason), pair)
                for pair, error in state.errors.items()
                if error.reason in _CORRECTABLE
            ]
            if rejected:
                _, pair = min(rejected)
                described[name] = f"{pair}: {state.errors[pair]}"
        return described

    def list_expected(self, outcome: Aggregate) -> list[str]:
        """Return the sources that have or had a market for a pair, unless they fail for all."""
        return [
            name
            for name, result in outcome.results.items()
            if name in outcome.seen.sources
            or (
                not self._states[name].failing_since_ms
                and (not _lacks_market(result) or outcome.seen.pair in self._states[name].served)
            )
        ]

    def record(
        self, results_by_pair: Mapping[str, QuoteResults], flawless: Collection[str] = ()
    ) -> None:
        """Record an observation's results, and log new failures and recoveries.

        `flawless` lists further pairs, for which every source had a valid quote.
        """
        now = self._clock.now()
        errors: dict[str, dict[str, SourceError]] = {name: {} for name in self._states}
        quotes = dict.fromkeys(self._states, len(flawless))
        for pair, results in results_by_pair.items():
            for name, result in results.items():
                if isinstance(result, SourceError):
                    errors[name][pair] = result
                    if result.reason not in _LIVE:
                        continue
                else:
                    quotes[name] += 1
                self._states[name].served.add(pair)
        for name, state in self._states.items():
            state.errors = failing = errors[name]
            state.served &= results_by_pair.keys()
            if quotes[name]:
                self.outcomes[name, GOOD] += quotes[name]
            self.outcomes.update([(name, error.reason) for error in failing.values()])
            state.since_ms = {pair: state.since_ms.get(pair, now.wall_ms) for pair in failing}
            good = []
            for pair in [pair for pair in state.logged if pair not in failing]:
                if pair in flawless or name in results_by_pair.get(pair, ()):
                    good.append(pair)
                elif pair not in results_by_pair:
                    del state.logged[pair]  # the pair is no longer observed
            if quotes[name] or not failing:
                state.failing_since_ms = 0
                self.errors.pop(name, None)
            else:
                state.failing_since_ms = state.failing_since_ms or now.wall_ms
                # A pair that the source does not list says nothing about why the others fail.
                shown = min(failing.values(), key=_lacks_market)
                self.errors[name] = f"{shown.reason}: {shown.detail}"
            _log_recovered(name, state, good, now.mono_ms)
            _log_failing(name, state, failing, now.mono_ms)


def _lacks_market(result: QuoteResult) -> bool:
    return isinstance(result, SourceError) and result.reason in (Reason.UNLISTED, Reason.ILLIQUID)


def _log_failing(
    name: str, state: _FailureState, failing: Mapping[str, SourceError], mono_ms: int
) -> None:
    changed: dict[Reason, list[str]] = {}
    for pair, error in failing.items():
        if state.logged.get(pair, (0, ""))[1] != _get_fingerprint(error):
            changed.setdefault(error.reason, []).append(pair)
    if not changed and not state.omitted:
        return
    until_ms = max(mono_ms, state.limited_until_ms) + LOG_INTERVAL_MS
    if until_ms - mono_ms > LOG_BURST * LOG_INTERVAL_MS:
        state.suppressed += bool(changed)
        state.omitted.update(*changed.values())
        return
    state.limited_until_ms = until_ms
    if passed := take_omitted(state.omitted.difference(*changed.values())):
        log.warning("source_failed_briefly", extra={"source": name} | passed)
    state.omitted.clear()
    for reason, pairs in changed.items():
        fields = {"source": name, **_get_pair_fields(pairs), "reason": reason}
        fields["detail"] = failing[pairs[0]].detail
        if state.suppressed:
            fields["repeated"] = state.suppressed
            state.suppressed = 0
        # It is normal for an exchange not to list a pair.
        level = logging.INFO if reason is Reason.UNLISTED else logging.WARNING
        log.log(level, "source_failing", extra=fields)
        for pair in pairs:
            since_ms = state.logged.get(pair, (mono_ms, ""))[0]
            state.logged[pair] = since_ms, _get_fingerprint(failing[pair])


def _log_recovered(name: str, state: _FailureState, pairs: list[str], mono_ms: int) -> None:
    """Log the recovery of pairs whose failure was logged, which needs no separate rate limit."""
    if pairs:
        since_ms = min(state.logged.pop(pair)[0] for pair in pairs)
        after_s = round((mono_ms - since_ms) / 1_000, 1)
        fields = {"source": name, **_get_pair_fields(pairs), "after_s": after_s}
        log.info("source_recovered", extra=fields)


def _get_fingerprint(error: SourceError) -> str:
    """Return a fingerprint of a failure: its reason and its detail without variable numbers."""
    detail = error.detail
    if detail.endswith(CUT):  # the start of a long response changes with its prices and their order
        detail = detail.partition(BODY_INTRO)[0]
    return f"{error.reason} {_remove_numbers(detail)}"


#: A source repeats the same error for each pair that it does not list, in every round.
@lru_cache(maxsize=8_192)
def _remove_numbers(detail: str) -> str:
    return _NUMBERS.sub("", detail)


def _get_pair_fields(pairs: list[str]) -> dict[str, object]:
    """Return log fields with the first pair and, if there are several, their count."""
    return {"pair": pairs[0]} | ({"pairs": len(pairs)} if len(pairs) > 1 else {})
