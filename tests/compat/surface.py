"""The public surface of a version, as a set of one-line facts.

A plain fact is something that users can rely on, so removing it is a break. A fact of the form
`SUBJECT ! DEMAND` is something that users must provide or handle, so adding it to a released
subject is a break.

Nothing here imports the version under inspection: its internal modules are free to move.
"""

from __future__ import annotations

import hashlib
import json
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import httpx
import yaml

from compat.database import query
from compat.processes import Network
from compat.schema_surface import describe_input, describe_openapi, describe_output
from compat.source_tree import LAST_RELEASE, RELEASES, SourceTree

_ROUTES_OUTSIDE_OPENAPI: Final = ("/", "/docs", "/livez", "/metrics", "/openapi.json", "/readyz")


def read_snapshot() -> set[str]:
    """Return the recorded facts about the last release."""
    return set((RELEASES / LAST_RELEASE / "surface.txt").read_text().splitlines())


def find_breaks(released: set[str], current: set[str]) -> list[str]:
    """Return the facts that were removed and the demands that were added."""
    removed = {fact for fact in released - current if " ! " not in fact}
    demanded = {fact for fact in current - released if fact.partition(" ! ")[0] in released}
    return sorted(removed | demanded)


def describe_version(version: SourceTree, directory: Path, empty_database: str) -> set[str]:
    """Return all facts about a version. Runs one of its nodes in `directory`."""
    version.run("network", "new", "--folder", directory)
    version.run("migrate", "--database", empty_database)
    with Network(directory, empty_database) as network:
        network.start([version])
        served = set(describe_node(network.nodes[0]))
    return {
        *served,
        *version.python(Path(__file__).with_name("python_surface.py")).splitlines(),
        *describe_database(empty_database),
        *describe_files(version.path),
    }


def describe_node(node: httpx.Client) -> Iterator[str]:
    yield from describe_openapi(node.get("/openapi.json").json())
    for path in _ROUTES_OUTSIDE_OPENAPI:
        if node.get(path).status_code != 404:
            yield f"http GET {path}"
    for name in re.findall(r"# TYPE (gossip_price_\w+)", node.get("/metrics").text):
        yield f"metric {name} is served by a node"


def describe_database(url: str) -> Iterator[str]:
    for one in query(url, "SELECT * FROM information_schema.columns WHERE table_schema = 'public'"):
        table = f"sql {one['table_name']}"
        column = f"{table}.{one['column_name']}"
        yield from (table, column, f"{column} ! can be {one['udt_name']}")
        is_filled = one["column_default"] or one["generation_expression"]
        if one["is_nullable"] == "YES":
            yield f"{column} ! can be null"
        elif not is_filled and one["is_identity"] == "NO":
            yield f"{table} ! requires {one['column_name']}"


def describe_files(root: Path) -> Iterator[str]:
    """Describe what can be read from a source tree without running it."""
    project = tomllib.loads(_read(root, "pyproject.toml"))["project"]
    yield from (f"package script {name}" for name in project["scripts"])
    yield from (f"package extra {name}" for name in project["optional-dependencies"])
    for name in re.findall(r"\balert: (\w+)", _read(root, "deploy/rules-*.yaml")):
        yield f"alert {name}"
    for path in root.glob("node/**/versions/r[0-9]*.py"):
        yield f"revision {path.name} has SHA-256 {hashlib.sha256(path.read_bytes()).hexdigest()}"
    yield from describe_input(
        "chart values", json.loads(_read(root, "charts/*/values.schema.json"))
    )
    yield from _describe_crd(yaml.safe_load(_read(root, "crds/pricenetworks.*.yaml"))["spec"])
    yield from _describe_presets(_read(root, "crds/pricenetworks.*.yaml"))
    yield from _describe_variables(root)
    yield from _describe_metrics(_read(root, "docs/**/metrics.md"))
    yield from _describe_javascript("js", _read(root, "node/**/verify.js"))
    yield from _describe_javascript("js declaration", _read(root, "verifier/verify.d.ts"))
    for module in ("client", "file-storage"):
        yield from _describe_javascript(f"js {module}", _read(root, f"verifier/{module}.js"))
        declarations = _read(root, f"verifier/{module}.d.ts")
        yield from _describe_javascript(f"js {module} declaration", declarations)
    for path in json.loads(_read(root, "verifier/package.json") or "{}").get("exports", ()):
        yield f"js package export {path}"
    for name, contract in json.loads(_read(root, "node/**/contracts.json") or "{}").items():
        for item in contract["abi"]:
            signature = f"{item.get('name', '')}({_format_abi(item.get('inputs', []))})"
            result = f"{item.get('stateMutability', '')} {_format_abi(item.get('outputs', []))}"
            yield f"abi {name} {item['type']} {signature} {result}".strip()


def _describe_crd(crd: Any) -> Iterator[str]:
    names = crd["names"]
    for name in (names["kind"], names["plural"], *names.get("shortNames", ())):
        yield f"crd name {name}.{crd['group']}"
    for version in crd["versions"]:
        if version["served"]:
            prefix = f"crd {version['name']}"
            fields = version["schema"]["openAPIV3Schema"]["properties"]
            yield from (f"{prefix} subresource {name}" for name in version["subresources"])
            yield from describe_input(f"{prefix} spec", fields["spec"])
            yield from describe_output(f"{prefix} status", fields["status"])


def _describe_presets(crd: str) -> Iterator[str]:
    """Read the pattern for a source that is only a name."""
    for names in re.findall(r"pattern: \^\((\S*\|coinbase\|\S*)\)\$", crd):
        yield from (f"preset {name}" for name in names.split("|"))


def _describe_variables(root: Path) -> Iterator[str]:
    """Read the node's generated reference table and the operator's declarations."""
    yield from ("env node", "env operator")
    table = _read(root, "docs/**/configuration.md")
    for name, default in re.findall(r"^\| `(GP_\w+)` \| (.*?) \|", table, re.MULTILINE):
        yield f"env node {name}"
        if "required" in default:
            yield f"env node ! requires {name}"
    source = _read(root, "operator/**/*.py")
    # Deprecated variables are the keys of a dictionary.
    yield from (f"env operator {name}" for name in re.findall(r'"(GPO_\w+)": ', source))
    for default, name in re.findall(r'Field\(\s*(default.*\s*)?alias="(GPO_\w+)"', source):
        yield f"env operator {name}"
        if not default:
            yield f"env operator ! requires {name}"


def _describe_metrics(page: str) -> Iterator[str]:
    """Read the generated tables: a scrape lacks the labels of series that have no sample yet."""
    rows = []
    for kind, table in re.findall(
        r"^\| (\w+) \| Description \|\n((?:\|.*\n)+)", page, re.MULTILINE
    ):
        for name, labels in re.findall(r"^\| `(\w+)(.*?)`", table, re.MULTILINE):
            rows.append((name, kind.lower(), labels))
    for name, kind, labels in rows:
        yield f"metric {name} has type {kind}"
        yield from (f"metric {name} has label {label}" for label in re.findall(r"\w+", labels))


def _describe_javascript(prefix: str, source: str) -> Iterator[str]:
    for name in re.findall(r"^export (?:async )?\w+ (\w+)", source, re.MULTILINE):
        yield f"{prefix} {name}"
    for listed in re.findall(r"^export \{(.*?)\}", source, re.MULTILINE | re.DOTALL):
        yield from (f"{prefix} {one.split()[-1]}" for one in listed.split(",") if one.strip())
    for name, listed in re.findall(r"^export function (\w+)\(([^)]*)\)", source, re.MULTILINE):
        parameters = re.sub(r"\{[^}]*\}|<[^>]*>", "_", listed).split(",")
        for position, parameter in enumerate(filter(str.strip, parameters), 1):
            if "=" not in parameter and "?" not in parameter:
                yield f"{prefix} {name} ! requires argument {position}"
    if prefix.endswith("declaration"):
        types = r"^export (?:class|interface) (\w+)[^\n]*\{\n(.*?)^\}"
        for name, body in re.findall(types, source, re.MULTILINE | re.DOTALL):
            for member in re.findall(r"^  (?:readonly )?(\w+)", body, re.MULTILINE):
                yield f"{prefix} {name}.{member}"


def _format_abi(parameters: list[Any]) -> str:
    return ",".join(
        one["type"].replace("tuple", f"({_format_abi(one.get('components', []))})")
        + (" indexed" if one.get("indexed") else "")
        for one in parameters
    )


def _read(root: Path, pattern: str) -> str:
    return "\n".join(path.read_text(encoding="utf-8") for path in sorted(root.glob(pattern)))
