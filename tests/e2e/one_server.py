"""Servers that follow the two one-server guides, with anvil and a simulated price API.

Each server is a copy of the checkout with its own Compose project and Docker network. It reaches
the chain, the API and the other servers' published ports through the gateway of Docker's default
bridge, so this needs Docker Engine on the same Linux host.

The guide's commands run unchanged, except for ports, host names and `--lead`. Its manifest gets the
local API instead of exchanges, and rounds of five seconds.
"""

from __future__ import annotations

import io
import json
import os
import re
import shutil
import subprocess
import tarfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from ipaddress import ip_network
from pathlib import Path
from typing import Final

import httpx

from e2e import images
from e2e.chain import find_anvil
from e2e.compose import ComposeProject, require_compose
from e2e.programs import ROOT, attempt, find_script, run
from e2e.waiting import eventually
from support import manual
from support.localnet.guide import check_output
from support.localnet.live_network import find_free_ports

GUIDE: Final = "guides/one-server.md"
OPERATIONS: Final = "guides/operate-one-server.md"
_CHECKOUT: Final = ("deploy", "node", "operator", "scripts", ".dockerignore", ".gitignore")
_BUILD_FILES: Final = (
    "Dockerfile.node",
    "LICENSE",
    "README.md",
    "constraints.txt",
    "pyproject.toml",
)
_PORTS: Final = 32
#: A tenth of an ether, which counts as low at the default fee limit, but not at the guide's.
FUNDS: Final = 10**17


def find_guide(heading: str) -> str:
    return GUIDE if f"## {heading}\n" in (manual.DOCS / GUIDE).read_text() else OPERATIONS


def read_block(heading: str, number: int = 0, edits: dict[str, str] | None = None) -> str:
    return manual.read_block(find_guide(heading), heading, number, edits)


def read_step(heading: str, number: int = 0, page: str = manual.STEPS, **values: str) -> str:
    """Return a runbook step's commands for one server, with values for its placeholders."""
    return manual.read_block(page, heading, number, values, platform="One server")


class Outside:
    """What the servers reach: the chain and the price API. It also hands out free ports."""

    def __init__(self) -> None:
        template = "{{(index .IPAM.Config 0).Subnet}}"
        subnet = run("docker", "network", "inspect", "bridge", "--format", template).strip()
        self.host = str(ip_network(subnet)[1])
        first = find_free_ports(_PORTS)
        self.ports = iter(range(first, first + _PORTS))
        self.chain_port, self.api_port = next(self.ports), next(self.ports)
        #: The query stands for a provider's API key.
        self.rpc = f"http://{self.host}:{self.chain_port}/?key=5ec2e7c0ffee"
        self.api = f"http://{self.host}:{self.api_port}"

    def fund(self, address: str, wei: int) -> None:
        call = {"method": "anvil_setBalance", "params": [address, hex(wei)]}
        assert "error" not in httpx.post(self.rpc, json={"jsonrpc": "2.0", "id": 1, **call}).json()

    def read_manifest(self, interval_s: int) -> str:
        url = f"{self.api}/v2/exchange-rates?currency={{base}}"
        source = {"name": "local", "url": url, "path": ["data", "rates", "{quote}"]}
        edits = {
            "[coinbase, kraken, bitstamp]": json.dumps([source]),
            "minSources: 2": "minSources: 1\n  consensus: {settle: 2s}",
            "interval: 1m": f"interval: {interval_s}s",
        }
        return manual.read_block(GUIDE, "Write the manifest", edits=edits, language="yaml")


@contextmanager
def open_outside(*anvil_options: str) -> Iterator[Outside]:
    require_compose()
    outside = Outside()
    commands = (
        (find_anvil(), "--silent", f"--port={outside.chain_port}", *anvil_options),
        (find_script("gossip-price"), "feed", f"--port={outside.api_port}"),
    )
    with ExitStack() as stack:
        for command in commands:
            process = subprocess.Popen([*command, f"--host={outside.host}"])
            stack.enter_context(process)
            stack.callback(process.terminate)
        for url in (outside.rpc, outside.api):
            eventually(f"{url} responds", lambda url=url: get_status(url))
        yield outside


def get_status(url: str) -> int | None:
    """Return the status of a response, or None if there is none."""
    with suppress(httpx.TransportError):
        return httpx.get(url).status_code
    return None


class Server:
    """A home directory with a clone, in which commands run as a user would type them."""

    def __init__(self, name: str, parent: Path, outside: Outside, like: Server | None) -> None:
        self.outside = outside
        self.home = parent / name
        self.clone = self.home / "gossip-price"
        self.directory = self.clone / "deploy" / "server"
        self.pull()
        self.ports = like.ports if like else [next(outside.ports) for _ in range(3)]
        self.node_url, self.pusher_url = (f"http://127.0.0.1:{port}" for port in self.ports[:2])
        project = (
            like.compose.name if like else f"gossip-price-{name}-{os.getpid()}-{self.ports[0]}"
        )
        variables = {"POSTGRES_IMAGE": images.get_postgres()}
        self._compose_variables = variables
        self.use_project(project)
        cast = next(find_anvil().parents[2].glob("cast-linux-*/bin"))
        self.variables = variables | {
            "HOME": str(self.home),
            "DOCKER_CONFIG": os.environ.get("DOCKER_CONFIG") or str(Path.home() / ".docker"),
            "PATH": f"{cast}:{os.environ['PATH']}",
            "ORG": name,
            "RPC": outside.rpc,
        }
        self.feed = like.feed if like else ""
        self.wallet = like.wallet if like else ""
        self.trusted_hash = like.trusted_hash if like else ""

    def pull(self) -> None:
        """Copy what the image and the project need, without this checkout's own ignored files."""
        options = "--cached", "--others", "--exclude-standard"
        for name in run("git", "ls-files", *options, *_CHECKOUT, *_BUILD_FILES).splitlines():
            (self.clone / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.clone / name)

    def use_project(self, name: str) -> None:
        """Inspect and later destroy the project of this name."""
        variables = self._compose_variables | {"COMPOSE_PROJECT_NAME": name}
        self.compose = ComposeProject([self.directory / "compose.yaml"], variables)

    def rename_default_project(self) -> str:
        """Make this server's name the clone's default, as this host may have a real server."""
        for file in (self.directory / "compose.yaml", *self.directory.glob("lib/*.sh")):
            file.write_text(file.read_text().replace("gossip-price-server", self.compose.name))
        return self.compose.name

    def avoid_defaults(self) -> None:
        """Replace the default ports and project name, which may be in use on this host."""
        names = ("HTTP_ADDRESS", "PUSHER_ADDRESS", "PEER_ADDRESS")
        lines = (f"{name}=127.0.0.1:{port}\n" for name, port in zip(names, self.ports, strict=True))
        project = f"COMPOSE_PROJECT_NAME={self.compose.name}\n"
        (self.directory / ".env").write_text(project + "".join(lines))

    def attempt(self, block: str, typed: str = "") -> tuple[int, str]:
        """Run commands with the input `typed`, and return their exit code and output."""
        start = self.clone if block.startswith("cd deploy/server") else self.directory
        script = f"cd {start}; exec 2>&1; {block}"
        done = attempt("bash", "-euc", script, stdin=typed, environ=self.variables, deadline_s=1200)
        return done.returncode, done.stdout

    def run(self, block: str, typed: str = "") -> str:
        code, output = self.attempt(block, typed)
        assert code == 0, f"{block}\n{output}"
        return output

    def follow(self, heading: str, *shown: str, number: int = 0, typed: str = "") -> str:
        """Run a block of the guide, whose output must have the phrases that the guide shows."""
        output = self.run(read_block(heading, number), typed)
        if shown:
            check_output(find_guide(heading), heading, output, *shown, number=number)
        return output

    def set_up(self, interval_s: int = 5) -> None:
        """Follow the guide from the manifest to a feed with a price."""
        self.create(self.outside.read_manifest(interval_s))
        self.deploy("ETH-USD")

    def create(self, manifest: str) -> None:
        code, output = self.check_sources(manifest)
        assert code == 0, output
        self.initialize()

    def check_sources(self, manifest: str) -> tuple[int, str]:
        self.avoid_defaults()
        (self.home / "manifest.yaml").write_text(manifest)
        return self.attempt(read_block("Check the sources"))

    def initialize(self) -> None:
        created = self.follow("Set up the server", "trusted hash")
        self.trusted_hash = find_value("trusted hash", created)

    def deploy(self, pair: str) -> None:
        self.wait_for_status("\nhealthy")
        wallet = self.follow(
            "Deploy the feed", "chain ID", "address", typed=f"{self.outside.rpc}\n"
        )
        self.wallet = find_value("address", wallet)
        self.outside.fund(self.wallet, FUNDS)
        deployed = self.follow("Deploy the feed", "PriceNetwork", "8 decimals", number=1)
        self.feed = find_value(pair, deployed)
        eventually("the feed has a price", self.read_feed)

    def push_every_round(self) -> None:
        """Shorten the heartbeat, so that a test need not wait for the price to move."""
        setting = 'PUSH_OPTIONS="--deviation 1 --heartbeat ETH-USD=5s"'
        self.run(f"echo '{setting}' >> .env; docker compose up --detach")

    def wait_for_status(self, *phrases: str) -> None:
        def find_missing() -> list[str]:
            output = self.attempt(read_block("Set up the server", 1))[1]
            return [f"{phrase!r} is not in {output}" for phrase in phrases if phrase not in output]

        try:
            eventually("status has the phrases", lambda: not find_missing(), deadline_s=240)
        except AssertionError as error:
            logs = self.compose.run("logs", "--tail=60")
            raise AssertionError("\n".join([*find_missing(), logs])) from error

    def wait_until_monitored(self) -> None:
        """Wait until both URLs for uptime monitors pass."""
        for url in (f"{self.node_url}/api/v1/health", f"{self.pusher_url}/readyz?alerts"):
            eventually(f"{url} passes", lambda url=url: get_status(url) == 200)

    def read_feed(self, feed: str | None = None) -> tuple[int, int] | None:
        """Return the round and the answer of a feed, or None if it has no price."""
        code, output = self.attempt(f"FEED={feed or self.feed}; {read_block('Deploy the feed', 2)}")
        if code != 0:
            return None
        round_, answer, *_ = (int(line.split()[0]) for line in output.splitlines())
        return round_, answer

    def wait_for_update(self, after_s: float) -> None:
        """Wait until the first feed has the price of a round that began after a time."""
        eventually("the feed is updated", lambda: self.read_feed()[0] > after_s, deadline_s=180)

    def back_up(self) -> Path:
        return Path(self.follow("Back up").splitlines()[-1])

    def list_archives(self) -> list[Path]:
        """Return the archives that `manage` has saved by itself, oldest first."""
        return sorted(self.home.glob("gossip-price-backups/*/*.tar.gz"), key=lambda one: one.name)

    def query(self, statement: str) -> list[str]:
        psql = "psql", "--username=prices_reader", "--dbname=prices", "-tAc", statement
        return self.compose.run("exec", "-T", "postgres", *psql).splitlines()

    def change(self, statement: str) -> None:
        psql = "psql", "--username=prices_owner", "--dbname=prices", "-c", statement
        self.compose.run("exec", "-T", "postgres", *psql)

    def refuse(self, command: str, message: str, typed: str = "") -> str:
        code, output = self.attempt(command, typed)
        assert code != 0, output
        assert message in output
        return output

    def read_verified_price(self) -> str:
        """Verify a current price from the hash that the first epoch had."""
        options = "--url", self.node_url, "--trust", self.trusted_hash
        return run(find_script("gossip-price"), "price", "ETH-USD", *options)

    def destroy(self) -> None:
        self.compose.remove()
        volumes = (f"{self.compose.name}_{name}" for name in ("member", "network", "wallet"))
        run("docker", "volume", "rm", "--force", *volumes)
        attempt("docker", "image", "rm", "--no-prune", f"{self.compose.name}-node")


@contextmanager
def open_server(
    name: str, parent: Path, outside: Outside, like: Server | None = None
) -> Iterator[Server]:
    """Yield an empty server. One that replaces the server `like` has its settings and its feed."""
    server = Server(name, parent, outside, like)
    try:
        yield server
    finally:
        server.destroy()


def find_value(label: str, output: str) -> str:
    """Return the hash or address that follows `label` at the start of a line."""
    return re.findall(rf"^{label} +(0x[0-9a-fA-F]+)", output, re.MULTILINE)[-1]


def find_prices(archive: Path) -> Path:
    """Return the prices file that `./manage backup` saved with an archive."""
    return archive.with_name(archive.name.replace(".tar.gz", ".prices.dump"))


def read_archive(path: Path | str) -> dict[str, bytes]:
    with tarfile.open(path) as archive:
        files = (one for one in archive if one.isfile())
        return {one.name.removeprefix("./"): archive.extractfile(one).read() for one in files}


def write_archive(path: Path, files: dict[str, bytes]) -> None:
    with tarfile.open(path, "w:gz") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            entry.mode = 0o600 if name.endswith(".key") else 0o644
            archive.addfile(entry, io.BytesIO(content))
