"""Installations by pip outside the checkout, without constraints.txt."""

import json
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import httpx
import pytest

from gossip_price import install_coincurve
from support.localnet.live_network import find_free_ports
from support.manual import read_block
from support.project.dependencies import list_declared, list_hidden
from support.project.virtual_environment import TIMEOUT_S, VirtualEnvironment

GUIDE = "start/installation.md", "With pip"


def wait_for_event(process, name):
    lines = []
    for line in process.stdout:
        lines.append(line)
        if line.startswith("{") and (event := json.loads(line))["event"] == name:
            return event
    raise AssertionError(f"no {name} event:\n{''.join(lines)}")


def query_without_node_extra(installed, url):
    script = (
        "import sys; from gossip_price.__main__ import main;"
        f" sys.modules.update(dict.fromkeys({list_hidden(['client'])})); main()"
    )
    with installed.start("python", "-c", script, "status", "--url", url) as status:
        # A network that has just started may be degraded, so the exit code varies.
        assert "ETH-USD" in status.communicate(timeout=60)[0]
    exported = installed.run("python", "-c", script, "export", "-", "--url", url, "--since", "1h")
    assert ",ETH-USD," in exported


def store_and_verify_price(installed):
    """Run a network until it stores a price. Leave price.json and network.json in `installed`."""
    port = find_free_ports(5)
    options = ("--feed", "simulated", "--interval", "5s", "--settle", "2s", "--for", "3m")
    with (
        # Not in tmp_path: under root, Postgres runs as a user who cannot enter it.
        tempfile.TemporaryDirectory() as data,
        installed.start(
            "gossip-price", "up", *options, "--data", data, "--port", port, "--log-format", "json"
        ) as up,
        httpx.Client(base_url=f"http://127.0.0.1:{port + 1}", trust_env=False, timeout=60) as node,
    ):
        try:
            database = wait_for_event(up, "started")["database"]
            wait_for_event(up, "stored")
            network = shutil.copy(Path(data, "network.json"), installed.path)
            report = installed.run(
                "gossip-price", "verify", "--database", database, "--network", network, "--json"
            )
            assert json.loads(report)["rows"] >= 1
            price = node.get("/api/v1/prices/latest?pair=ETH-USD").raise_for_status()
            (installed.path / "price.json").write_bytes(price.content)
            for page in ("/", "/docs", "/metrics"):
                node.get(page).raise_for_status()
            query_without_node_extra(installed, str(node.base_url))
        finally:
            up.terminate()
            output, _ = up.communicate(timeout=60)
    assert up.returncode == 0, output


def follow_guide(directory, source):
    """Install all extras from the URL `source`, with the guide's commands."""
    installed = VirtualEnvironment(directory / "gossip-price-env")
    commands = read_block(*GUIDE, 1, {"python3.15": sys.executable})
    environ = installed.environ | {"SOURCE": source}
    shell = ["sh", "-ec", commands]
    subprocess.run(shell, cwd=directory, env=environ, timeout=TIMEOUT_S, check=True)
    return installed


def install_with_coincurve(directory, requirement):
    installed = VirtualEnvironment.create(directory, requirement)
    installed.install_missing("gossip-price", "keys", "new")
    return installed


@pytest.fixture(scope="module")
def bare(wheel, tmp_path_factory):
    """An installation without extras."""
    return install_with_coincurve(tmp_path_factory.mktemp("bare"), wheel)


def verify_without_extras(bare, directory):
    arguments = (directory / "price.json", "--network", directory / "network.json", "--json")
    assert json.loads(bare.run("gossip-price", "verify", *arguments))["rows"] == 1


def test_wheel_built_from_sdist_contains_every_source_file(source, wheel):
    expected = {
        path.relative_to(package.parent).as_posix()
        for package in source.glob("*/gossip_price*/")
        if package.suffix != ".egg-info"
        for path in package.rglob("*")
        if path.is_file()
    }
    with zipfile.ZipFile(wheel) as archive:
        assert {name for name in archive.namelist() if ".dist-info/" not in name} == expected


def test_guide_installs_a_wheel_that_stores_a_price(wheel, bare, tmp_path):
    installed = follow_guide(tmp_path, wheel.as_uri())
    store_and_verify_price(installed)
    verify_without_extras(bare, installed.path)
    installed.run("gossip-price", "deploy", "--help")
    assert "all invariants held" in installed.run("gossip-price", "simulate", "--seed", "1")
    assert "GPO_NODE_IMAGE" in installed.run("gossip-price-operator", code=2)


def test_guide_installs_a_git_url_that_stores_a_price(git_url, tmp_path):
    store_and_verify_price(follow_guide(tmp_path, git_url))


def test_guide_quotes_the_error_of_plain_pip(wheel, tmp_path):
    installed = VirtualEnvironment.create(tmp_path, "--no-deps", wheel)
    # pip's cache may hold a coincurve that was built before.
    install = ("install", "--no-cache-dir", "--no-deps", install_coincurve.REQUIREMENT)
    output = installed.run("python", "-m", "pip", *install, code=1)
    assert read_block(*GUIDE, language="text") in output


def test_plain_pip_installs_a_node_on_python_3_13(wheel, python_3_13, tmp_path):
    installed = VirtualEnvironment.create(tmp_path, f"{wheel}[node,local]", python=python_3_13)
    store_and_verify_price(installed)


@pytest.mark.long
def test_git_url_with_the_suggested_extras_stores_a_price(git_url, bare, tmp_path):
    installed = install_with_coincurve(tmp_path, f"gossip-price @ {git_url}")
    installed.install_missing("gossip-price", "status", "--help")
    installed.run("python", "-c", "import gossip_price.cli.status, gossip_price.cli.export.node")
    assert not list(tmp_path.glob("lib/*/site-packages/libp2p"))
    installed.install_missing("gossip-price", "up", "--feed", "simulated", "--for", "1s")
    store_and_verify_price(installed)
    verify_without_extras(bare, tmp_path)


@pytest.mark.long
def test_oldest_allowed_dependencies_store_a_price(wheel, python_3_13, tmp_path):
    declared = list_declared(["node", "local", "push"])
    oldest = [re.sub(r">=(?=\d)", "==", str(one)) for one in declared]
    # Most of them have no wheel for a later Python.
    installed = VirtualEnvironment.create(tmp_path / "venv", wheel, *oldest, python=python_3_13)
    store_and_verify_price(installed)
    installed.run("gossip-price", "deploy", "--help")
    assert "all invariants held" in installed.run("gossip-price", "simulate", "--seed", "1")


@pytest.mark.long
def test_operator_extra_can_be_added_after_the_wheel_is_deleted(wheel, tmp_path):
    download = Path(shutil.copy(wheel, tmp_path))
    installed = install_with_coincurve(tmp_path / "venv", download)
    download.unlink()
    installed.install_missing("gossip-price-operator")
    output = installed.run("gossip-price-operator", code=2, GPO_NODE_IMAGE="n", KUBECONFIG="absent")
    assert "absent: No such file" in output


def test_bare_install_creates_a_network(bare, tmp_path):
    bare.run("gossip-price", "network", "new", "--folder", tmp_path)
    assert (tmp_path / "network.json").is_file()


@pytest.mark.parametrize("command", ["node", "verify --database postgresql://user@127.0.0.1:1/db"])
def test_bare_install_explains_a_late_import(bare, wheel, command):
    (line,) = bare.run("gossip-price", *command.split(), code=2).splitlines()
    assert line.endswith(f"; run: {bare.path}/bin/python -m pip install '{wheel}[node]'")
