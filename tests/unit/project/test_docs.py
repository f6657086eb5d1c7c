"""Links in the documentation resolve, and the index and command reference are current."""

from __future__ import annotations

import re
from pathlib import Path

from cli_page import render_page
from gossip_price.spec.parse import load_yaml, parse_network
from support.manual import read_block

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
PATTERNS = ("*.md", "docs/**/*.md", "charts/*/README.md", "benchmarks/README.md")
PAGES = sorted(page for pattern in PATTERNS for page in ROOT.glob(pattern))


def list_anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


def test_relative_links_and_anchors_resolve() -> None:
    broken = []
    for page in PAGES:
        for path, anchor in re.findall(r"\]\((?!\w+:)([^)#]*)#?([^)]*)\)", page.read_text()):
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in list_anchors(target)):
                broken.append(f"{page.relative_to(ROOT)}: {path}#{anchor}")
    assert broken == []


def test_pages_named_in_source_code_exist() -> None:
    files = [
        file for top in ("node", "operator", "simulator") for file in (ROOT / top).rglob("*.py")
    ]
    files += (ROOT / "contracts").glob("*.sol")  # deployed contracts keep their source
    named = {name for file in files for name in re.findall(r"docs/[\w/-]+\.md", file.read_text())}
    assert named
    assert {name for name in named if not (ROOT / name).is_file()} == set()


def test_only_the_pages_that_contracts_name_lie_outside_the_folders() -> None:
    assert {page.name for page in DOCS.glob("*.md")} == {"README.md", "protocol.md", "pyth.md"}


def test_indexes_list_every_page() -> None:
    linked = set()
    for index in (DOCS / "README.md", DOCS / "development/README.md"):
        lists = index.read_text().partition("## Older paths")[0]
        linked |= {(index.parent / to).resolve() for to in re.findall(r"\]\(([^)]+)\)", lists)}
    folders = (".", "start", "guides", "consumers", "run", "reference", "development")
    pages = {page for folder in folders for page in (DOCS / folder).glob("*.md")}
    assert {*pages, *DOCS.glob("*/README.md")} - linked == set()


def test_manifest_in_the_readme_is_valid() -> None:
    manifest = read_block(ROOT / "README.md", "Run on Kubernetes", language="yaml")
    assert parse_network(load_yaml(manifest)).spec.nodes.count == 4


def test_page_on_sources_opens_with_a_valid_manifest() -> None:
    manifest = (DOCS / "run/sources.md").read_text().split("```")[1].removeprefix("yaml")
    assert "ACME-USD" in parse_network(load_yaml(manifest)).spec.pairs


def test_command_reference_is_current() -> None:
    assert (DOCS / "reference/cli.md").read_text() == render_page(), "run `make docs`"


def test_no_command_has_a_secret_in_its_arguments() -> None:
    """Other users of a host can read the arguments of every process."""
    exposed = re.compile(
        r"--from-literal=(?!username=)|--private-key|--password[ =]"
        r"|(--database|psql)[ =]\W?(postgres(ql)?://\w+:[^@\s]+@|\$\(cat)"
    )
    patterns = ("node/**/*.py", "operator/**/*.py", "scripts/*", "examples/*", "charts/**/*.txt")
    files = [file for pattern in patterns for file in ROOT.glob(pattern) if file.is_file()]
    files += [*PAGES, ROOT / "compose.yaml"]
    files += [ROOT / "deploy" / "server" / name for name in ("compose.yaml", "manage")]
    assert [file for file in files if exposed.search(file.read_text())] == []
