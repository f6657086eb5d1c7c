"""The project's declared requirements, and the installed distributions that they lead to."""

import tomllib
from functools import cache
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[3]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
RUNTIME_EXTRAS = [name for name in PROJECT["optional-dependencies"] if name not in ("all", "dev")]


def list_declared(extras):
    """Return the direct requirements of an installation with `extras`."""
    optional = (line for extra in extras for line in PROJECT["optional-dependencies"][extra])
    return [Requirement(line) for line in (*PROJECT["dependencies"], *optional)]


def resolve(extras):
    """Return the names of the direct and transitive requirements on this Python."""
    pending = [one for one in list_declared(extras) if not one.marker or one.marker.evaluate()]
    seen = set()
    while pending:
        requirement = pending.pop()
        name = canonicalize_name(requirement.name)
        for extra in ("", *requirement.extras):
            if (name, extra) not in seen:
                seen.add((name, extra))
                children = map(Requirement, metadata.requires(name) or ())
                pending += [
                    c for c in children if not c.marker or c.marker.evaluate({"extra": extra})
                ]
    return {name for name, _ in seen}


@cache
def map_modules():
    """Return the names of the distributions that provide each top-level module."""
    found = metadata.packages_distributions()
    return {module: set(map(canonicalize_name, names)) for module, names in found.items()}


def list_hidden(extras):
    """Return the installed modules that an installation with only `extras` would lack.

    That installation has coincurve, as it has after `install_coincurve`.
    """
    available = resolve(extras) | {"gossip-price", "pip", "coincurve"}
    return [module for module, names in map_modules().items() if not names & available]
