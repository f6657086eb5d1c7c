"""Reads code blocks from the manual, so that tests run what its readers run."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

DOCS = Path(__file__).parents[2] / "docs"
STEPS = "runbooks/steps.md"


def read_block(
    page: str | Path,
    heading: str,
    number: int = 0,
    edits: Mapping[str, str] | None = None,
    language: str = "sh",
    platform: str = "",
) -> str:
    """Return a fenced block of a section, with each key of `edits` replaced by its value.

    `page` is relative to docs/, and `number` counts the section's blocks in `language`.
    `platform` selects the lines below a comment such as `# Host`.
    """
    text = (DOCS / page).read_text()
    flags = re.MULTILINE | re.DOTALL
    sections = re.findall(rf"^##+ {re.escape(heading)}\n(.*?)(?=^##+ |\Z)", text, flags)
    assert len(sections) == 1, f"{page} has {len(sections)} sections named {heading!r}"
    block = re.findall(rf"^```{language}\n(.*?)^```", sections[0], flags)[number]
    if platform:
        (block,) = re.findall(rf"^# {platform}\b[^\n]*\n(.*?)(?=^# |\Z)", block, flags)
    for old, new in (edits or {}).items():
        assert old in block, f"{page}, {heading}: the block no longer contains {old!r}"
        block = block.replace(old, new)
    return block
