"""A host of docs/guides/host.md, whose system directories are under a temporary one.

Tests cannot assume a running systemd, so `Host` carries out the guide's `systemctl` lines. It
applies a unit's command, variables, credentials and state directory, but not its sandbox.
"""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from string import Template
from textwrap import indent

from support.localnet.guide import HOST, Organisation, read_block
from support.localnet.live_network import DEADLINE_S, ROOT


def read_directives(unit: str) -> dict[str, list[str]]:
    """Return the values of each directive in a unit's text."""
    directives = defaultdict(list)
    for name, value in re.findall(r"^(\w+)=(.*)", unit, re.MULTILINE):
        directives[name].append(value)
    return directives


@dataclass
class Host(Organisation):
    """An organisation that works in its /etc/gossip-price, and prints what it runs there."""

    #: The loopback port for peers. The next one is for HTTP.
    port: int = 0

    def __post_init__(self) -> None:
        super().__post_init__()
        self.root = self.directory
        self.services: dict[str, subprocess.Popen[str]] = {}
        self.variables |= {"CHECKOUT": str(ROOT), "PUBLIC_HOST": "localhost"}
        (self.root / "etc/systemd/system").mkdir(parents=True)
        self.run(read_block(HOST, "Install", -1))
        self.directory = self.root / "etc/gossip-price"

    def localise(self, text: str) -> str:
        """Replace the guide's system directories and listen addresses with this host's."""
        places = {
            "/opt/gossip-price/bin": str(Path(sys.executable).parent),
            "/0.0.0.0/": "/127.0.0.1/",
            "tcp/8000": f"tcp/{self.port}",
            ":8080": f":{self.port + 1}",
            **{path: f"{self.root}{path}" for path in ("/etc/", "/var/lib/", "/run/credentials/")},
        }
        return re.sub("|".join(map(re.escape, places)), lambda found: places[found[0]], text)

    def attempt(self, block: str, timeout_s: float = DEADLINE_S) -> tuple[int, str]:
        output = ""
        for part in re.split(r"(?:^| && )(systemctl .*)\n", block, flags=re.MULTILINE):
            if part.startswith("systemctl "):
                self._systemctl(shlex.split(Template(part).substitute(self.variables))[1:])
            elif part:
                assert "systemctl" not in part, "this would reach the real systemd"
                code, text = super().attempt(self.localise(part), timeout_s)
                output += text
                if code:
                    return code, output
        commands = indent(block, f"{self.name}# ")
        sys.stdout.write(f"\n[{time.strftime('%T')}]\n{commands}{output}")
        return 0, output

    def start_service(self, name: str, script: str) -> None:
        """Start a shell script that ends with `exec`, as the service `name`."""
        assert name not in self.services
        log = self.root / f"{name}.log"
        if log.exists():
            log.rename(f"{log}.{time.time_ns()}")
        self.services[name] = self.start(script, log)

    def read_log(self, name: str) -> str:
        """Return a service's output since its last start."""
        return (self.root / f"{name}.log").read_text()

    def read_public(self, name: str) -> str:
        """Return the command line and the environment of a running service."""
        process = Path("/proc", str(self.services[name].pid))
        return (process / "cmdline").read_text() + (process / "environ").read_text()

    def close(self) -> None:
        """Kill the services that still run."""
        for process in self.services.values():
            process.kill()
            process.wait()

    def _systemctl(self, arguments: list[str]) -> None:
        match arguments:
            case ["start", name] | ["enable", "--now", name]:
                self._start_unit(name)
            case ["stop", name] | ["disable", "--now", name]:
                self.services[name].terminate()
                assert self.services[name].wait(DEADLINE_S) == 0, self.read_log(name)
                del self.services[name]
            case ["restart", name]:
                self._systemctl(["stop", name])
                self._start_unit(name)
            case _:
                assert arguments == ["daemon-reload"]

    def _start_unit(self, name: str) -> None:
        credentials = self.root / f"run/credentials/{name}.service"
        text = (self.root / f"etc/systemd/system/{name}.service").read_text()
        unit = read_directives(self.localise(text).replace("%d", str(credentials)))
        _load_credentials(unit["LoadCredential"], credentials)
        for state in unit["StateDirectory"]:
            # With DynamicUser, systemd keeps the directory behind a link.
            (self.root / "var/lib/private" / state).mkdir(parents=True, exist_ok=True)
            if not (link := self.root / "var/lib" / state).exists():
                link.symlink_to(f"private/{state}")
        variables = [f"CREDENTIALS_DIRECTORY={credentials}", *unit["Environment"]]
        for file in unit["EnvironmentFile"]:
            variables += Path(file).read_text().splitlines()
        (command,) = unit["ExecStart"]
        self.start_service(name, f"set -f; cd /; export {shlex.join(variables)}; exec {command}")


def _load_credentials(entries: list[str], directory: Path) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(mode=0o700, parents=True)
    for entry in entries:
        name, _, path = entry.partition(":")
        source = Path(path)
        for file in filter(Path.is_file, source.rglob("*")) if source.is_dir() else [source]:
            copy = directory / "_".join((name, *file.relative_to(source).parts))
            shutil.copyfile(file, copy)
            # systemd shares a file of root through an ACL, which shows as group access.
            copy.chmod(0o440 if copy.stat().st_uid == 0 else 0o400)
