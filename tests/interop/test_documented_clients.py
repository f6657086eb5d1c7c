"""The documented clients run against `up`, and recover from outages.

The examples are taken from the pages. Only their ports and their placeholder hash are replaced.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest
from playwright.async_api import expect

from page.chromium import TIMEOUT_MS, launch_chromium
from support.localnet.live_network import (
    DEADLINE_S,
    ROOT,
    find_free_ports,
    make_environment,
    run_command,
)
from support.manual import read_block

#: A name for each code block of a page, in order. The test below uses every one of them.
BLOCKS = {
    "clients.md": [
        "price-clients",
        "blocking",
        "asyncio",
        "install",
        "node",
        "cors",
        "page",
        "serve",
    ],
    "verification.md": ["verify-sh", "verify-python", "verify-node"],
}
PRICE = r"ETH-USD \d+\.?\d* (\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)"
#: npm needs no registry, because the package has no dependencies.
OFFLINE = {"npm_config_offline": "true", "npm_config_update_notifier": "false"}


def read_examples():
    examples = {"readme": read_block(ROOT / "README.md", "Read verified prices", language="python")}
    examples["price-readme"] = read_block(ROOT / "README.md", "Read verified prices")
    examples["price-tour"] = read_block("start/tour.md", "Read prices")
    for page, names in BLOCKS.items():
        text = (ROOT / "docs/consumers" / page).read_text()
        blocks = re.findall(r"^ *```\w*\n(.*?)^ *```", text, re.MULTILINE | re.DOTALL)
        assert len(blocks) == len(names), f"name each block of {page} in BLOCKS, and run it"
        prose = re.sub(r"```.*?```", "", text, flags=re.DOTALL)
        assert "\n\n    " not in prose, f"{page} has an indented block, which is not run"
        examples |= zip(names, blocks, strict=True)
    for page in ("README.md", "docs/start/tour.md"):
        lines = re.findall(r"^ *(curl .*)", (ROOT / page).read_text(), re.MULTILINE)
        examples |= {f"curl-{Path(page).stem}-{number}": one for number, one in enumerate(lines)}
    return examples


class Terminal:
    """A running shell command and its output."""

    def __init__(self, command, directory, log):
        environment = make_environment() | OFFLINE | {"PYTHONUNBUFFERED": "1", "COLUMNS": "80"}
        environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
        self.log = log
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", command],
                cwd=directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )

    async def wait_for(self, pattern, accept=bool):
        """Return the first match in the output that `accept` accepts."""
        deadline = time.monotonic() + DEADLINE_S
        while True:
            is_running = self.process.poll() is None and time.monotonic() < deadline
            text = self.log.read_text()
            if found := next(filter(accept, re.finditer(pattern, text, re.DOTALL)), None):
                return found
            assert is_running, f"{self.log.name} has no {pattern}:\n{text[-3000:]}"
            await asyncio.sleep(0.1)

    async def finish(self):
        code = await asyncio.to_thread(self.process.wait, DEADLINE_S)
        assert code == 0, f"{self.log.name}:\n{self.log.read_text()}"

    def stop(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)
        self.process.wait(DEADLINE_S)


@pytest.fixture
def start(tmp_path):
    """Start commands in a directory that stands in for the checkout."""
    shutil.copytree(ROOT / "verifier", tmp_path / "verifier")  # packing it writes files
    (tmp_path / "node").symlink_to(ROOT / "node")
    (tmp_path / ".venv").symlink_to(sys.prefix)
    with contextlib.ExitStack() as stack:

        def start(name, command, directory=""):
            (tmp_path / directory).mkdir(exist_ok=True)
            terminal = Terminal(command, tmp_path / directory, tmp_path / f"{name}.log")
            stack.callback(terminal.stop)
            return terminal

        yield start


async def read_banner(up):
    """Return the trusted hash and the `price` command."""
    return (await up.wait_for(r"\ntrusted hash (0x\w{64})\n.*?\n\n(.*?)\n\nPress")).groups()


async def wait_for_new_prices(streams, page):
    """Wait until every client shows a round that starts after this call."""
    now = tuple(time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime()).split())
    for stream in streams:
        await stream.wait_for(PRICE, lambda found: found.groups() > now)
    await page.wait_for_function(
        "(now) => document.querySelector('output').value.match(/^ETH-USD [\\d.]+ (.*)/)?.[1] > now",
        arg="T".join(now) + ".999Z",
        timeout=TIMEOUT_MS,
    )


async def check_price_commands(start, examples):
    """Run the examples of `gossip-price price`, and remove them from `examples`."""
    for name in ("price-readme", "price-tour", "price-clients", "price-banner"):
        command = start(name, examples.pop(name))
        await command.finish()
        assert re.fullmatch(f"{PRICE}Z\n", command.log.read_text())


async def test_examples_print_verified_prices_and_survive_outages(start, tmp_path):
    port = find_free_ports(6)
    ports = {"8081": port + 1, "8082": port + 2, "5173": port + 5}
    examples = {
        name: re.sub(rf"\b({'|'.join(ports)})\b", lambda found: str(ports[found[1]]), text)
        for name, text in read_examples().items()
    }
    options = f"--feed simulated --interval 2s --port {port}"
    run_network = examples.pop("cors").replace("make run", f"exec gossip-price up {options}")
    up = start("up", run_network)
    install = start("install", examples.pop("install"))
    trust, offered = await read_banner(up)
    examples["price-banner"] = offered
    examples = {name: re.sub(r"0x[0-9a-f]{64}", trust, text) for name, text in examples.items()}
    await install.finish()

    def run(name, program, file, directory):
        (tmp_path / directory).mkdir(exist_ok=True)
        (tmp_path / directory / file).write_text(examples.pop(name))
        return start(name, f"{program} {file}", directory)

    # These start before the first price, so they also have to wait or retry.
    streams = [
        run("blocking", "python", "blocking.py", "python"),
        run("asyncio", "python", "asynchronous.py", "python"),
        run("readme", "python", "readme.py", "python"),
        run("node", "node", "prices.mjs", "app"),
    ]
    (tmp_path / "app/index.html").write_text(examples.pop("page"))
    await start("serve", examples.pop("serve"), "app").wait_for("Serving")
    async with launch_chromium() as browser:
        page = await browser.new_page()
        await page.goto(f"http://localhost:{ports['5173']}/")  # an origin that is not listed
        await expect(page.locator("output")).to_contain_text("GP_CORSORIGINS", timeout=TIMEOUT_MS)
        await page.goto(f"http://127.0.0.1:{ports['5173']}/")
        await expect(page.locator("output")).to_have_text(re.compile(PRICE), timeout=TIMEOUT_MS)
        proven = f"http://127.0.0.1:{port + 1}/api/v1/prices/latest?state=proven"
        await start("ready", f"until curl --fail '{proven}'; do sleep 0.2; done").finish()

        # The first price is proven, and settles only 30 s later.
        curls = [start(name, examples.pop(name)) for name in list(examples) if "curl" in name]
        verifiers = [
            start("verify-sh", examples.pop("verify-sh")),
            run("verify-python", "python", "verify.py", "python"),
            run("verify-node", "node", "verify.mjs", "app"),
        ]
        await check_price_commands(start, examples)
        assert not examples, "every example must run"
        await curls[0].wait_for(r'"state": ?"proven"')
        for curl in curls:
            await curl.wait_for(r'"price": ?"\d')
            curl.stop()
        for verifier in verifiers:
            await verifier.finish()
        for verifier in verifiers[1:]:
            await verifier.wait_for(r"^\d+\.?\d* .*0x\w{40}")

        (first,) = (
            child
            for child in psutil.Process(up.process.pid).children()
            if child.environ().get("GP_HTTPADDR", "").endswith(f":{port + 1}")
        )
        first.suspend()
        await wait_for_new_prices(streams, page)
        first.kill()

        # All nodes stop, and return with a new epoch.
        up.stop()
        change = ("--add-pair", "BTC-USD", "--lead", "1s", "--proven")
        file = tmp_path / "data/network.json"
        changed = run_command("network", "next", str(file), *change)
        assert changed.returncode == 0, changed.stderr
        await asyncio.sleep(json.loads(file.read_text())["epochs"][-1]["start"] - time.time())
        newer_trust, offered = await read_banner(start("up-again", run_network))
        assert newer_trust != trust
        await start("banner-again", f"until {offered}; do sleep 0.2; done").wait_for(r"BTC-USD \d")
        await wait_for_new_prices(streams, page)
