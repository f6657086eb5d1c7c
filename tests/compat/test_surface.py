"""The current version offers all that each release offered, and demands nothing new."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from compat.known_breaks import KNOWN_BREAKS
from compat.source_tree import CURRENT, RELEASES, ROOT, SAME_PROTOCOL
from compat.surface import describe_files, describe_version, find_breaks, read_snapshot


def test_released_surface_is_intact(tmp_path: Path, empty_url: str) -> None:
    # Not parametrized: each xdist worker would repeat the extraction.
    current = describe_version(CURRENT, tmp_path / "data", empty_url)
    problems: list[str] = []
    for commit in sorted(path.name for path in RELEASES.glob("*/")):
        breaks = find_breaks(read_snapshot(commit), current)
        for known in KNOWN_BREAKS.get(commit, ()):
            remaining = [fact for fact in breaks if not re.match(known.pattern, fact)]
            if remaining == breaks:
                problems.append(f"obsolete entry in known_breaks.py: {known.pattern}")
            breaks = remaining
        problems += (
            f"{'new' if ' ! ' in fact else 'removed'} since {commit}: {fact}" for fact in breaks
        )
    assert not problems, "\n".join(["see tests/compat/README.md", *problems])


@pytest.mark.parametrize("commit", SAME_PROTOCOL)
def test_released_alembic_revisions_are_unchanged(commit: str) -> None:
    revisions = {fact for fact in read_snapshot(commit) if fact.startswith("revision ")}
    assert revisions
    assert not revisions - set(describe_files(ROOT)), "restore the file and add a new revision"
