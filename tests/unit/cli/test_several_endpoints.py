"""How the commands read several RPC URLs, and which of the endpoints they use."""

from __future__ import annotations

import json
from contextlib import ExitStack
from pathlib import Path

import pytest

from gossip_price.cli import push, run
from support.evm.evm_rpc import RpcChain, RpcError, serve
from support.protocol.networks import make_network

SECRET = "5ec2e7c0ffee"
CONTRACT = "--contract 0x" + "12" * 20
COMMANDS = {
    "deploy": "deploy --key key --network network.json",
    "check-deployment": f"check-deployment {CONTRACT} --network network.json",
    "push": f"push {CONTRACT} --key key --dry-run --url NODE",
}


class Endpoint(RpcChain):
    """Answers only for its chain ID and gas price, or refuses everything if it has no chain."""

    def __init__(self, chain_id: int | None) -> None:
        self._chain_id = chain_id
        self.requests: list[str] = []

    @property
    def is_used(self) -> bool:
        return bool(set(self.requests) - {"eth_chainId"})

    def handle(self, method, params):
        self.requests.append(method)
        if self._chain_id is None or method not in ("eth_chainId", "eth_gasPrice"):
            raise RpcError(f"not allowed for key {SECRET}")
        return hex(self._chain_id if method == "eth_chainId" else 10**9)


@pytest.fixture
def call(tmp_path, monkeypatch, capsys):
    """Runs a command with an endpoint for each chain ID, whose URLs `save` writes to a file."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(push, "configure_logs", lambda *_: None)
    Path("key").write_text(32 * "07")
    document = json.loads(make_network(4, start=1_500_000_000).document.canonical)
    Path("network.json").write_text(json.dumps({"epochs": [document]}))

    def start(command, *chain_ids, save=None):
        endpoints = [Endpoint(chain_id) for chain_id in chain_ids]
        with ExitStack() as stack:
            urls = [f"{stack.enter_context(serve(one))}/{SECRET}" for one in endpoints]
            options = [f"--chain={url}" for url in urls]
            if save is not None:
                Path("urls").write_bytes(save(urls))
                options = ["--chain-file=urls"]
            code = run([*command.replace("NODE", urls[0]).split(), *options])
        output = "".join(capsys.readouterr())
        assert SECRET not in output
        return code, output, [one.is_used for one in endpoints]

    return start


@pytest.mark.parametrize(
    "save",
    [
        None,
        lambda urls: "\n".join(urls).encode(),
        lambda urls: ("\r\n" + " \r\n\r\n\t".join(urls) + "\r\n").encode("utf-8-sig"),
        lambda urls: "\r\n".join([*urls, urls[0]]).encode("utf-16"),
    ],
)
def test_chain_checks_every_url_however_the_file_was_saved(call, save):
    lines = [f"endpoint {n}: chain ID 5\nendpoint {n}: gas price 1 gwei\n" for n in (1, 2)]
    assert call("chain", 5, 5, save=save)[:2] == (0, "".join(lines))


@pytest.mark.parametrize(
    ("command", "chain_ids", "message"),
    [
        ("chain", (None, 5), "endpoint 1: eth_chainId: not allowed"),
        ("chain", (5, 5, 5, None), "endpoint 4: eth_chainId: not allowed"),
        ("chain", (5, 1), "the endpoints serve different chains"),
        ("chain --chain-id 5", (1, 5), "endpoint 1: --chain-id: expected chain 5"),
    ],
)
def test_chain_fails_if_any_endpoint_does(call, command, chain_ids, message):
    code, output, _ = call(command, *chain_ids)
    assert (code, message in output, "chain ID 5" in output) == (1, True, True), output


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "expected one URL"),
        ("URL\nURL2\nURL3\nURL4\nURL5", "got 5 URLs, expected at most 4"),
        ("URL URL2", "several URLs on one line"),
        ("URL,URL2", "several URLs on one line"),
        (f"URL\nwss://127.0.0.1/{SECRET}", "endpoint 2: expected one URL"),
    ],
)
def test_bad_list_is_a_usage_error(call, text, message):
    code, output, used = call("chain", 5, save=lambda urls: text.replace("URL", urls[0]).encode())
    assert (code, message in output, used) == (2, True, [False]), output
    assert output.startswith("gossip-price chain: --chain-file: ")


def test_push_needs_the_chain_id(call):
    code, output, _ = call(COMMANDS["push"].replace("--dry-run", ""), 5, 5)
    assert (code, "--chain-id: required with several RPC URLs" in output) == (2, True)


@pytest.mark.parametrize("name", COMMANDS)
def test_command_uses_the_first_endpoint_with_the_right_chain(call, name):
    _, output, used = call(f"{COMMANDS[name]} --chain-id 5", None, 1, 5, 5)
    assert used == [False, False, True, False]
    assert "warning: endpoint 1 fails" in output
    assert "warning: endpoint 2 serves chain 1, not 5" in output


@pytest.mark.parametrize(("name", "code"), [("deploy", 1), ("check-deployment", 2), ("push", 1)])
def test_command_names_each_failure_if_no_endpoint_works(call, name, code):
    found, output, used = call(f"{COMMANDS[name]} --chain-id 5", None, 1)
    assert (found, used) == (code, [False, False])
    assert "endpoint 1 fails (eth_chainId" in output
    assert "endpoint 2 serves chain 1, not 5" in output


def test_deploy_without_a_chain_id_needs_endpoints_that_agree(call):
    assert call(COMMANDS["deploy"], None, 5, 5)[2] == [False, True, False]
    code, output, used = call(COMMANDS["deploy"], None, 1, 5)
    assert (code, any(used)) == (1, False)
    assert "the endpoints serve the chains 1 and 5" in output
