"""Rewrite constraints.txt with the newest versions that the declared bounds allow.

    make pins                  # update every package
    make pins ARGS=pyyaml      # update the named ones, and others only as far as those require

Either form also adds the pins of new dependencies and removes those that nothing needs.
"""

from __future__ import annotations

import re
import sys
import tempfile
import tomllib
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from image_sbom import SBOM_TOOLS
from install_packages import (
    install_uv,
    list_ignored,
    make_uv_variables,
    read_pip_settings,
    run_module,
)

CONSTRAINTS: Final = Path("constraints.txt")
#: The oldest supported Python, which needs the most packages.
_TARGET: Final = ("--python-version", "3.13.0", "--python-platform", "linux")
REQUIREMENTS: Final = (
    "pyproject.toml",
    "scripts/website/requirements.txt",
    "tests/foundry/slither-requirements.txt",
    "tests/support/api/generator-requirements.txt",
)
_TOOLS: Final = ("uv", *SBOM_TOOLS)
#: libp2p needs miniupnpc. This release has no source, and no wheel after Python 3.13.
_INSTALLABLE: Final = "miniupnpc!=2.3.5"


def list_overrides() -> list[str]:
    """Return the bounds that replace those of the tools that are installed with --no-deps.

    Slither declares an older web3, and openapi-python-client an older httpx. An override also
    replaces the project's own bounds, so it repeats them.
    """
    extras = tomllib.loads(Path("pyproject.toml").read_text())["project"]["optional-dependencies"]
    httpx = [line for lines in extras.values() for line in lines if re.match(r"httpx[<=>]", line)]
    return ["web3>=8,<9", *httpx]


def resolve(previous: str, packages: Sequence[str]) -> str | None:
    """Return the new pins, or None if pip or uv has reported an error."""
    settings = read_pip_settings()
    if ignored := list_ignored(settings):
        print(f"Warning: uv ignores pip's setting {', '.join(ignored)}.", file=sys.stderr)
    upgrade = [f"--upgrade-package={name}" for name in packages] or ["--upgrade"]
    with tempfile.TemporaryDirectory() as directory:
        tools, override, pins = (Path(directory, name) for name in ("tools", "override", "pins"))
        tools.write_text("\n".join([*_TOOLS, _INSTALLABLE]))
        override.write_text("\n".join(list_overrides()))
        pins.write_text(previous)  # uv keeps the versions in its output file, except for upgrades
        is_resolved = install_uv() and run_module(
            *("uv", "pip", "compile", *REQUIREMENTS, str(tools), "--all-extras", *_TARGET),
            *(*upgrade, f"--overrides={override}", f"--output-file={pins}"),
            *("--no-annotate", "--no-header", "--quiet"),
            **make_uv_variables(settings),
        )
        return pins.read_text() if is_resolved else None


def main(packages: Sequence[str]) -> int:
    """Replace the pins below the file's comments, and return the exit code."""
    previous = CONSTRAINTS.read_text()
    pins = resolve(previous, packages)
    if pins is None:
        print(f"{CONSTRAINTS} is unchanged. See the error above.", file=sys.stderr)
        return 1
    pinned = {line.partition("==")[0] for line in pins.splitlines()}
    if unknown := [name for name in packages if re.sub(r"[-_.]+", "-", name).lower() not in pinned]:
        print(
            f"{CONSTRAINTS} is unchanged, because nothing needs {', '.join(unknown)}. Check the"
            " spelling, or declare the package in pyproject.toml.",
            file=sys.stderr,
        )
        return 1
    comments = [line for line in previous.splitlines(keepends=True) if line.startswith("#")]
    CONSTRAINTS.write_text("".join(comments) + pins)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
