"""The snapshot matches the last release, and the guard notices edits to that release's source."""

from __future__ import annotations

from pathlib import Path

from compat.source_tree import LAST_RELEASE, RELEASES, extract_release
from compat.surface import describe_version, find_breaks, read_snapshot

#: File of the release, text in it, its replacement, and the break that must be reported.
EDITS = (
    ("cli/up.py", '"--for"', '"--during"', "cli gossip-price up --for"),
    ("cli/status/__init__.py", '"--url",', '"--url", required=True,', "status ! requires --url"),
    ("reference/configuration.md", "GP_WEIGHTS", "GP_WEIGHT", "env node GP_WEIGHTS"),
    ("process/settings.py", "GPO_RUNBOOKS", "GPO_X", "env operator GPO_RUNBOOKS"),
    ("http/app.py", '"/livez"', '"/alive"', "http GET /livez"),
    ("openapi/prices.py", 'Parameter("cursor"', 'Parameter("page"', "prices query cursor"),
    ("responses/sources.py", "    market:", "    symbol:", "sources body.answers[].market"),
    ("crds/*.yaml", " paused:", " stopped:", "crd v1alpha1 spec.paused"),
    ("values.schema.json", '"resync"', '"sync"', "chart values.operator.resync"),
    ("metrics/counters.py", "_catchups_", "_syncs_", "catchups_total is served by a node"),
    ("reference/metrics.md", "{source,outcome}", "{source}", "answers_total has label outcome"),
    ("rules-network.yaml", "PriceJump", "PriceMove", "alert GossipPriceJump"),
    ("r0001_prices.py", "moved_by", "mover", "sql quarantine.moved_by"),
    ("r0001_prices.py", "prove themselves", "are signed", "revision r0001_prices.py"),
    ("gossip_price/verifier.py", 'str = b""', "str", "verify ! requires epochs"),
    ("static/verify.js", "function verifyPrice", "function check", "js verifyPrice"),
    ("evm/contracts.json", '"latestRoundData"', '"last"', "abi PriceFeed function latestRoundData"),
)


def test_snapshot_matches_the_release(tmp_path: Path, empty_url: str) -> None:
    release = extract_release(LAST_RELEASE, tmp_path / "source")
    assert describe_version(release, tmp_path / "data", empty_url) == read_snapshot(), (
        f"run tests/compat/record.py {LAST_RELEASE} --surface-only"
    )
    assert release.run("--version") == (RELEASES / LAST_RELEASE / "version.txt").read_text()


def test_guard_reports_every_kind_of_break(tmp_path: Path, empty_url: str) -> None:
    edited = extract_release(LAST_RELEASE, tmp_path / "source")
    for pattern, old, new, _ in EDITS:
        (path,) = edited.path.rglob(pattern)
        path.write_text(path.read_text().replace(old, new))
    facts = describe_version(edited, tmp_path / "data", empty_url)
    report = "\n".join(find_breaks(read_snapshot(), facts))
    assert [expected for *_, expected in EDITS if expected not in report] == []
