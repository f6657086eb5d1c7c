"""The current version offers all that the last release offered, and demands nothing new."""

from __future__ import annotations

import json
import re
import tomllib
from pathlib import Path

import pytest

from compat.known_breaks import KNOWN_BREAKS
from compat.source_tree import CURRENT, RELEASES, ROOT
from compat.surface import describe_files, describe_version, find_breaks, read_snapshot
from gossip_price import __version__

COMMITS = sorted(path.name for path in RELEASES.glob("*/"))


@pytest.mark.parametrize("commit", COMMITS)
def test_version_is_not_that_of_a_release(commit: str) -> None:
    # The version is the default image tag, and the operator migrates once per image name.
    released = (RELEASES / commit / "version.txt").read_text().split()[-1]
    assert __version__ != released, "set a new version; see tests/compat/README.md"


def test_packages_have_the_version_that_the_program_prints() -> None:
    python = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    npm = json.loads((ROOT / "verifier/package.json").read_text())
    assert python["version"] == npm["version"] == __version__


@pytest.mark.slow
def test_released_surface_is_intact(tmp_path: Path, empty_url: str) -> None:
    breaks = find_breaks(read_snapshot(), describe_version(CURRENT, tmp_path / "data", empty_url))
    problems: list[str] = []
    for pattern in KNOWN_BREAKS:
        remaining = [fact for fact in breaks if not re.match(pattern, fact)]
        if remaining == breaks:
            problems.append(f"obsolete entry in known_breaks.py: {pattern}")
        breaks = remaining
    problems += (f"{'new' if ' ! ' in fact else 'removed'}: {fact}" for fact in breaks)
    assert not problems, "\n".join(["see tests/compat/README.md", *problems])


@pytest.mark.slow
def test_released_alembic_revisions_are_unchanged() -> None:
    revisions = {fact for fact in read_snapshot() if fact.startswith("revision ")}
    assert revisions
    assert not revisions - set(describe_files(ROOT)), "restore the file and add a new revision"
