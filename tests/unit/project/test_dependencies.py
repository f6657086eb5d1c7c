"""pyproject.toml and constraints.txt agree with the source and with each other."""

import ast
import sys

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from gossip_price import install_coincurve
from support.project.dependencies import (
    PROJECT,
    ROOT,
    RUNTIME_EXTRAS,
    list_declared,
    map_modules,
    resolve,
)


def find_imports(directory):
    for path in (ROOT / directory).rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.Import):
                yield from (alias.name.partition(".")[0] for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and not node.level:
                yield node.module.partition(".")[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("directory", "extras"),
    [
        ("node", ["node", "local", "push", "keystore", "awskms", "parquet"]),
        ("operator", ["operator"]),
    ],
)
def test_every_imported_package_is_declared(directory, extras):
    declared = {canonicalize_name(one.name) for one in list_declared(extras)}
    builtin = {"gossip_price", "gossip_price_operator", "gossip_price_simulator"}
    builtin |= sys.stdlib_module_names
    builtin |= {"backports", "compression"}  # each Python has only one of the two
    imported = set(find_imports(directory)) - builtin
    assert {module for module in imported if not map_modules()[module] & declared} == set()


def test_requirements_are_pinned_within_their_bounds():
    lines = (ROOT / "constraints.txt").read_text().splitlines()
    pairs = (line.split("==") for line in lines if not line.startswith("#"))
    pins = {canonicalize_name(name): version for name, version in pairs}
    assert resolve(RUNTIME_EXTRAS) <= pins.keys()
    for one in list_declared([*RUNTIME_EXTRAS, "dev"]):
        assert pins[canonicalize_name(one.name)] in one.specifier, one


def test_coincurve_is_built_at_its_pinned_version():
    assert install_coincurve.REQUIREMENT in (ROOT / "constraints.txt").read_text().splitlines()


def test_all_includes_every_runtime_extra():
    (line,) = PROJECT["optional-dependencies"]["all"]
    assert Requirement(line).extras == set(RUNTIME_EXTRAS)
