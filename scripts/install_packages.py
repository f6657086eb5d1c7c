"""Install packages into a virtual environment, at the versions pinned in constraints.txt.

    .venv/bin/python scripts/install_packages.py ENVIRONMENT ARGUMENT…

It uses uv, which does not read pip's settings, so the index and the CA are passed on. pip does the
installation if it has a setting that cannot be passed on, or if uv fails.
"""

from __future__ import annotations

import ast
import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

_CONSTRAINTS: Final = ("-c", "constraints.txt")
_PIP_INSTALL: Final = ("install", "--disable-pip-version-check", "--no-compile", *_CONSTRAINTS)
#: The variable that gives uv each of pip's settings. Arguments would expose an index's password.
_VARIABLES: Final = {
    "index-url": "UV_DEFAULT_INDEX",
    "find-links": "UV_FIND_LINKS",
    "build-constraint": "UV_BUILD_CONSTRAINT",
    "cert": "SSL_CERT_FILE",
    "client-cert": "SSL_CLIENT_CERT",
    "timeout": "UV_HTTP_TIMEOUT",
    "default-timeout": "UV_HTTP_TIMEOUT",
}
#: Settings that affect neither which packages are installed nor where they come from.
_HARMLESS: Final = frozenset({
    "break-system-packages", "cache-dir", "compile", "config-file", "disable-pip-version-check",
    "index", "no-cache-dir", "no-color", "no-input", "progress-bar", "quiet", "require-virtualenv",
    "retries", "root-user-action",
})  # fmt: skip


def read_pip_settings() -> dict[str, str]:
    """Return the settings that `pip install` takes from its files and variables."""
    listed = subprocess.check_output([sys.executable, "-m", "pip", "config", "list"], text=True)
    entries = [line.partition("=") for line in listed.splitlines()]
    return {
        name.removeprefix(section): ast.literal_eval(value)
        for section in ("global.", "install.", ":env:.")  # a later one overrides
        for name, _, value in entries
        if name.startswith(section) and value != "''"
    }


def make_uv_variables(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that make uv follow pip's settings."""
    variables = {_VARIABLES[name]: value for name, value in settings.items() if name in _VARIABLES}
    # pip skips a missing directory, but uv would fail.
    links = variables.pop("UV_FIND_LINKS", "").split()
    if links := [link for link in links if ":" in link or Path(link).expanduser().exists()]:
        variables["UV_FIND_LINKS"] = ",".join(links)
    if bundle := os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE"):
        variables.setdefault("SSL_CERT_FILE", bundle)
    return {"UV_SYSTEM_CERTS": "true", **variables}


def list_ignored(settings: Mapping[str, str]) -> list[str]:
    """Return the names of pip's settings that matter but cannot be passed on to uv."""
    return sorted(settings.keys() - _VARIABLES.keys() - _HARMLESS)


def run_module(*arguments: str, **variables: str) -> bool:
    """Run a module with this interpreter, and return whether it succeeded."""
    command = [sys.executable, "-m", *arguments]
    return subprocess.call(command, env=os.environ | variables) == 0  # noqa: S603 - make's arguments


def install_uv() -> bool:
    """Install uv beside this interpreter, and return whether that succeeded."""
    return run_module("pip", *_PIP_INSTALL, "--quiet", "--only-binary=uv", "uv")


def install(environment: str, *arguments: str) -> bool:
    """Install with uv or else with pip, and return whether that succeeded."""
    target = ("--python", f"{environment}/bin/python")
    settings = read_pip_settings()
    if ignored := list_ignored(settings):
        reason = f"uv would ignore its setting {', '.join(ignored)}"
    elif install_uv() and run_module(
        "uv", "pip", "install", *target, *_CONSTRAINTS, *arguments, **make_uv_variables(settings)
    ):
        return True
    else:
        reason = "uv failed"
    print(f"Installing with pip, which takes a few minutes, because {reason}.", file=sys.stderr)
    return run_module("pip", *target, *_PIP_INSTALL, *arguments)


if __name__ == "__main__":
    sys.exit(0 if install(*sys.argv[1:]) else 1)
