"""How GP_TRANSPORT, `up --transport` and `spec.transport` select each process's transport."""

from __future__ import annotations

import argparse
import asyncio
import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from gossip_price.cli import up
from gossip_price.localnet.data_directory import DataDirectory
from gossip_price.localnet.launch import Launch
from gossip_price.localnet.processes import Layout, make_node_children
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from gossip_price_operator.resources.bootstrap import make_bootstrap
from gossip_price_operator.resources.metadata import get_template_hash
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import make_inputs
from support.localnet.live_network import make_environment

LIBRARY = "py-libp2p"


def list_local_variables(data: Path, *arguments: str) -> list[str | None]:
    """Return GP_TRANSPORT of the bootstrap node and of each node that `up` would start."""
    parser = argparse.ArgumentParser()
    up.configure(parser)
    options = up.make_launch_options(parser.parse_args(["--data", str(data), *arguments]))

    async def load() -> Any:
        with closing(DataDirectory.open(data)) as directory:
            return Launch(options)._load_or_create_network(directory)

    network, wanted = asyncio.run(load())
    children = make_node_children(
        (), {}, network, Layout(1, (2, 3, 4, 5, 6), 7), network_path=data, database="", prices={},
        access="Private", transport=wanted.spec.transport,
    )  # fmt: skip
    return [child.environment.get("GP_TRANSPORT") for child in children]


def render(spec: dict[str, Any]) -> list[Any]:
    """Return the workloads of the bootstrap node and of four nodes."""
    inputs = make_inputs(spec)
    return [make_bootstrap(inputs), *(make_node(inputs, number) for number in range(4))]


def test_up_can_change_the_transport_of_an_existing_network(tmp_path: Path) -> None:
    assert list_local_variables(tmp_path, "--transport", LIBRARY) == 5 * [LIBRARY]
    mixed = list_local_variables(tmp_path, "--transport", "mixed")
    assert mixed == [None, None, LIBRARY, None, LIBRARY]
    assert list_local_variables(tmp_path) == 5 * [None]


def test_up_uses_the_manifest_unless_the_option_is_given(tmp_path: Path) -> None:
    file = tmp_path / "network.yaml"
    data = tmp_path / "data"
    file.write_text(json.dumps(make_resource({"transport": "PyLibp2p"})))
    assert list_local_variables(data, "-f", str(file)) == 5 * [LIBRARY]
    assert list_local_variables(data, "-f", str(file), "--transport", "builtin") == 5 * [None]


def test_invalid_field_lists_the_values() -> None:
    with pytest.raises(SpecError, match=r"spec\.transport: .*Builtin.*PyLibp2p.*Mixed"):
        parse_network(make_resource({"transport": LIBRARY}))


@pytest.mark.parametrize(
    ("choice", "expected"),
    [
        ("Builtin", 5 * [None]),
        ("PyLibp2p", 5 * [LIBRARY]),
        ("Mixed", [None, LIBRARY, None, LIBRARY, None]),
    ],
)
def test_operator_restarts_only_the_pods_that_move_to_the_library(
    choice: str, expected: list[str | None]
) -> None:
    workloads = zip(render({}), render({"transport": choice}), expected, strict=True)
    for before, after, name in workloads:
        (container,) = after["spec"]["template"]["spec"]["containers"]
        variables = {one["name"]: one.get("value") for one in container["env"]}
        assert variables.get("GP_TRANSPORT") == name
        assert (get_template_hash(before) == get_template_hash(after)) == (name is None)
        if name is not None:  # the status must be able to say why the library does not start
            assert container["terminationMessagePolicy"] == "FallbackToLogsOnError"


def load_in_subprocess(name: str, *, before: str = "", after: str = "") -> str:
    script = (
        "import sys\n"
        "from gossip_price.network.transports import TransportName\n"
        "from gossip_price.runtime.app import load_transport\n"
        f"{before}\nload_transport(TransportName({name!r}))\n{after}"
    )
    command = [sys.executable, "-c", script]
    done = subprocess.run(
        command, env=make_environment(), capture_output=True, text=True, check=False
    )
    return done.stdout + done.stderr


@pytest.mark.slow
def test_builtin_transport_does_not_import_the_library() -> None:
    output = load_in_subprocess("builtin", after="print({'trio', 'libp2p'} & set(sys.modules))")
    assert output == "set()\n"


@pytest.mark.slow
def test_missing_system_library_is_reported_with_the_remedy() -> None:
    finder = (
        "class Finder:\n"
        "    def find_spec(self, name, *_):\n"
        "        if name in ('libp2p', 'trio'):\n"
        "            raise ImportError('libgmp.so.10: cannot open shared object file')\n"
        "sys.meta_path.insert(0, Finder())"
    )
    output = load_in_subprocess(LIBRARY, before=finder)
    assert "GP_TRANSPORT: py-libp2p cannot be loaded (libgmp.so.10: cannot open" in output
    assert "libgmp10" in output
