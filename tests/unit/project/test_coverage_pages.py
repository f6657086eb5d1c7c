"""Developer pages name test files that exist, and user pages name no tests."""

from __future__ import annotations

import re
from pathlib import Path

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
DEVELOPMENT = DOCS / "development"
#: A test module, with any directories before it.
TEST_FILE = re.compile(r"[\w./-]*\btest_\w+\.py\b")
#: A test module or function. Data files, such as the protocol's test vectors, may be cited.
TEST_NAME = re.compile(r"\btest_\w+")
#: A command that reproduces a benchmark figure may run a test file.
PYTEST_COMMAND = re.compile(r"-m pytest \S+")


def test_test_files_named_in_developer_pages_exist() -> None:
    # Paths start at the repository root, and links at the page. A bare name may be anywhere.
    names = {path.name for path in (ROOT / "tests").rglob("test_*.py")}
    cited = [
        (page, file)
        for page in DEVELOPMENT.rglob("*.md")
        for file in TEST_FILE.findall(page.read_text())
    ]
    missing = [
        f"{page.name}: {file}"
        for page, file in cited
        if not (file in names or (ROOT / file).is_file() or (page.parent / file).is_file())
    ]
    assert cited
    assert missing == []


def test_user_pages_name_no_tests() -> None:
    cited = [
        f"{page.relative_to(DOCS)}: {name}"
        for page in sorted(DOCS.rglob("*.md"))
        if DEVELOPMENT not in page.parents
        for name in TEST_NAME.findall(PYTEST_COMMAND.sub("", page.read_text()))
    ]
    assert cited == []
