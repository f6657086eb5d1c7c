"""Fuzz the shipped contracts with Foundry and analyse their source with Slither.

`make test-contracts` installs the tools and runs this script. Its arguments go to `forge test`.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
TESTS = ROOT / "tests/foundry"
SHIPPED = ROOT / "node/gossip_price/evm"
WORK = ROOT / "build/contracts"
#: Outside WORK, because Slither would ask forge for a compiler if it found a foundry.toml.
SOURCES = ROOT / "build/contract-sources"
#: Its table of accepted findings is the only list of them.
PAGE = "docs/development/contract-invariants.md"
#: How often the fuzzer must reach each case that the tests name.
REACHED_MIN = 3


def prepare() -> None:
    """Create a Foundry project in WORK from the tests and the shipped compiler input."""
    for directory in (WORK, SOURCES):
        shutil.rmtree(directory, ignore_errors=True)
    shutil.copytree(TESTS / "src", WORK / "src")
    shutil.copy(TESTS / "foundry.toml", WORK)
    shutil.copy(SHIPPED / "contracts.json", WORK)
    sources = json.loads((SHIPPED / "solc-input.json").read_bytes())["sources"]
    for path in ROOT.glob("contracts/*.sol"):
        if sources.get(path.name) != {"content": path.read_bytes().decode()}:
            sys.exit(f"{path.name} differs from the compiled source; run `make contracts`")
    for name, source in sources.items():
        path = SOURCES / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(source["content"].encode())
    shutil.copytree(SOURCES, WORK / "contracts")
    # Without the shipped settings, so that Slither selects the output that it needs.
    (SOURCES / "input.json").write_text(json.dumps({"sources": sources}))


def fuzz(arguments: list[str]) -> list[str]:
    """Run the invariant tests, and return the problems."""
    # npm's launcher, node_modules/.bin/forge, exits with 0 even if a test fails.
    (forge,) = TESTS.glob("node_modules/@foundry-rs/forge-*/bin/forge")
    (WORK / "cases.txt").touch()
    if _run(WORK, forge, "test", "--root", WORK, "--use", TESTS / "solc", *arguments):
        return ["forge test failed; see its output above"]
    reached = Counter((WORK / "cases.txt").read_text().splitlines())
    source = "".join(path.read_text() for path in TESTS.glob("src/*.sol"))
    cases = sorted(re.findall(r'reach\(\s*"([^"]+)"', source), key=lambda case: -reached[case])
    for case in cases:
        print(f"{reached[case]:6} {case}")
    return [
        f"the fuzzer reached '{case}' fewer than {REACHED_MIN} times; make the case more likely"
        for case in cases
        if reached[case] < REACHED_MIN
    ]


def analyse() -> list[str]:
    """Run all of Slither's detectors, and return the differences from the accepted findings."""
    output = WORK / "slither.json"
    options = ["--compile-force-framework", "solc-json", "--fail-none", "--json", str(output)]
    slither = ROOT / "build/slither/bin/slither"
    if _run(SOURCES, slither, SOURCES / "input.json", *options, is_quiet=True):
        return ["Slither failed; see its output above"]
    findings = [
        (_identify(finding), finding["description"])
        for finding in json.loads(output.read_bytes())["results"]["detectors"]
        if not _is_in_libraries(finding)
    ]
    found = Counter(key for key, _ in findings)
    rows = re.findall(r"^\| `([a-z0-9-]+)` \| (`.+?) \|", (ROOT / PAGE).read_text(), re.M)
    accepted = Counter(
        f"{detector} in {place}"
        for detector, places in rows
        for place, count in re.findall(r"`(.+?)`(?: \((\d+)\))?", places)
        for _ in range(int(count or 1))
    )
    print(f"Slither: {found.total()} findings, of which {(found & accepted).total()} are accepted")
    return [
        f"new finding, {key}; fix it or accept it in {PAGE}:\n{description}"
        for key, description in findings
        if found[key] > accepted[key]
    ] + [f"Slither no longer reports {key}; remove it from {PAGE}" for key in accepted - found]


def _is_in_libraries(finding: dict[str, Any]) -> bool:
    files = [one["source_mapping"]["filename_relative"] for one in finding["elements"]]
    return bool(files) and all(name.startswith("@") for name in files)


def _identify(finding: dict[str, Any]) -> str:
    """Return the detector and the declaration, which unlike line numbers survive other edits."""
    names: list[str] = []
    element = next(iter(finding["elements"]), None)
    while element:
        if element["type"] not in ("node", "pragma"):
            names.insert(0, element["name"])
        element = element.get("type_specific_fields", {}).get("parent")
    return f"{finding['check']} in {'.'.join(names) or '*'}"


def _run(directory: Path, *command: str | Path, is_quiet: bool = False) -> int:
    # Slither takes `solc` from PATH.
    environ = {**os.environ, "PATH": f"{TESTS}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run(  # noqa: S603
        command, cwd=directory, env=environ, capture_output=is_quiet, text=True, check=False
    )
    if done.returncode and is_quiet:
        print(done.stdout, done.stderr)
    return done.returncode


if __name__ == "__main__":
    prepare()
    sys.exit("\n".join(fuzz(sys.argv[1:]) + analyse()) or 0)
