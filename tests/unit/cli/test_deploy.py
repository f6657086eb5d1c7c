"""`gossip-price deploy`: failing endpoints, gas limits and pull feeds."""

from __future__ import annotations

import json
import time
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import pytest

from gossip_price.adapters.rpc_errors import READ_ATTEMPTS
from gossip_price.cli import deploy, deploy_plan, run
from gossip_price.crypto import get_address
from gossip_price.network.bands import add_edges, name_edges
from gossip_price.spec.parse import make_resource
from support.evm.evm_chain import RevertedError
from support.evm.evm_rpc import GWEI, RpcChain, RpcError, decode_transaction, serve
from support.protocol.networks import PAIR, make_network

KEY = 32 * b"\7"
NETWORK = make_network(4, start=1_500_000_000)
BANDED = make_network(4, start=1_500_000_000, pairs=(PAIR, *name_edges(PAIR), "BTC-USD"))
ID = 32 * "ab"


class FailingChain(RpcChain):
    """Fails the first `failures` requests after a transaction is sent."""

    def __init__(self, failures: int) -> None:
        super().__init__()
        self.balances[f"0x{get_address(KEY).hex()}"] = 10**20
        self._failures = failures

    def handle(self, method: str, params: list) -> object:
        if self.receipts and self._failures:
            self._failures -= 1
            raise RpcError("upstream connect error")
        return super().handle(method, params)


@pytest.fixture
def run_deploy(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(deploy, "_POLL_INTERVAL_S", 0)
    (tmp_path / "key").write_text(KEY.hex())
    files = ["--key", str(tmp_path / "key"), "--network", str(tmp_path / "network.json")]

    def run_on(chain: RpcChain, *options: str, networks=(NETWORK,)) -> int:
        epochs = {"epochs": [json.loads(one.document.canonical) for one in networks]}
        (tmp_path / "network.json").write_text(json.dumps(epochs))
        with serve(chain) as url:
            return run(["deploy", "--chain", url, *files, *options])

    return run_on


@pytest.fixture
def fast_clock(monkeypatch):
    """Advance the clock of `deploy` by 20 s whenever it is read."""
    clock = count(step=20)
    monkeypatch.setattr(deploy, "time", Mock(wraps=time, monotonic=lambda: next(clock)))


def test_passing_failure_does_not_lose_the_address(run_deploy, capsys) -> None:
    chain = FailingChain(2 * READ_ATTEMPTS)
    assert run_deploy(chain, "--history") == 0
    (receipt,) = chain.receipts.values()
    assert capsys.readouterr().out.lower() == f"pricenetwork {receipt['contractAddress']}\n"


def test_memory_without_a_unit_is_only_a_warning(run_deploy, tmp_path, capsys) -> None:
    manifest = tmp_path / "manifest.json"
    spec = {"nodes": {"resources": {"requests": {"memory": 512}}}}
    manifest.write_text(json.dumps(make_resource(spec)))
    assert run_deploy(FailingChain(0), "-f", str(manifest), "--feed", f"{PAIR}:8") == 0
    assert "requests.memory: a cluster refuses 512" in capsys.readouterr().err


def test_lasting_failure_names_the_transaction(run_deploy, capsys, monkeypatch) -> None:
    monkeypatch.setattr(deploy, "_FAILING_S", -1)
    chain = FailingChain(100)
    assert run_deploy(chain) == 1
    (transaction,) = chain.receipts
    assert f"check whether transaction {transaction} was mined" in capsys.readouterr().err


def test_interruption_names_the_transaction(run_deploy, capsys, monkeypatch) -> None:
    monkeypatch.setattr(deploy, "_wait", Mock(side_effect=KeyboardInterrupt))
    assert run_deploy(chain := FailingChain(0)) == 1
    assert next(iter(chain.receipts)) in capsys.readouterr().err


class RefusingChain(FailingChain):
    """Estimates a billion gas, and records the gas limit of each transaction that it refuses."""

    def __init__(self) -> None:
        super().__init__(0)
        self.limits: list[int] = []

    def handle(self, method: str, params: list) -> object:
        if method == "eth_sendRawTransaction":
            self.limits.append(decode_transaction(params[0])["gas"])
            raise RpcError("insufficient funds")
        return hex(10**9) if method == "eth_estimateGas" else super().handle(method, params)


def test_gas_limit_covers_a_large_estimate(run_deploy) -> None:
    assert run_deploy(chain := RefusingChain()) == 1
    assert min(chain.limits) >= 10**9


def test_invalid_node_url_is_a_usage_error(run_deploy, capsys) -> None:
    assert run_deploy(RefusingChain(), "--node", "ws://node:8081") == 2
    assert "--url: expected one URL" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ("--pull-feed BTC-USD", "BTC-USD has no band in the active epoch; set `band: true`"),
        ("--pull-feed SOL-USD", "--pull-feed: SOL-USD has no band"),
        (f"--pull-feed {name_edges(PAIR).low}", f"in the active epoch; use one of {PAIR},"),
        (f"--feed {name_edges(PAIR).low}", "cannot serve the band edge"),
        pytest.param(
            " ".join(f"--pull-feed C{i}-USD:8" for i in range(deploy_plan.PULL_FEEDS_MAX + 1)),
            "at most 180 feeds",
            id="too many",
        ),
        (f"--pull-feed {PAIR}:19", "--pull-feed: expected PAIR[:DECIMALS][=ID]"),
        (f"--pull-feed {PAIR} --pull-feed eth-usd:9", "each pair and each ID at most once"),
        (f"--pull-feed {PAIR} --grid 0", "--grid: expected at least 1s"),
        ("--grid 1m", "together with --pull-feed"),
        (f"--pull-feed {PAIR} --contract=", "--contract: expected an address"),
        (f"--contract 0x{40 * '1'}", "nothing to deploy"),
    ],
)
def test_invalid_pull_feed_costs_nothing(run_deploy, capsys, options, error) -> None:
    assert run_deploy(chain := RefusingChain(), *options.split(), networks=[BANDED]) == 2
    assert error in capsys.readouterr().err
    assert not chain.limits


@pytest.mark.parametrize(
    ("interval", "grid", "warning"),
    [(15, "1m", None), (15, "20s", "15s does not divide the grid"), (20, "1m", "exits after 30s")],
)
def test_unsuitable_interval_is_a_warning(run_deploy, capsys, interval, grid, warning) -> None:
    network = make_network(4, interval=interval, start=0, pairs=BANDED.document.pairs)
    assert run_deploy(RefusingChain(), "--pull-feed", PAIR, "--grid", grid, networks=[network]) == 1
    *warnings, unchecked, _failure = capsys.readouterr().err.splitlines()
    assert [warning in line for line in warnings] == [True] * bool(warning)
    assert unchecked.endswith("8 decimals suit prices from 0.0001 to 92233720368.54775807")


def test_grid_must_also_suit_an_announced_epoch(run_deploy, capsys) -> None:
    first = make_network(4, interval=5, start=0, pairs=BANDED.document.pairs)
    link = {"network_id": first.document.network_id, "previous": f"0x{first.document.hash.hex()}"}
    second = make_network(4, interval=15, epoch=2, start=15 * 10**9, **link)
    run_deploy(RefusingChain(), "--pull-feed", PAIR, networks=[first, second])
    assert "interval of 15s does not divide the grid of 5s" in capsys.readouterr().err


def test_failure_halfway_says_how_to_continue(run_deploy, capsys, monkeypatch) -> None:
    monkeypatch.setattr(deploy, "make_pull_feed_code", lambda *_: bytes.fromhex("60006000fd"))
    assert run_deploy(FailingChain(0), "--pull-feed", PAIR, networks=[BANDED]) == 1
    output, errors = capsys.readouterr()
    _name, address = output.split()
    assert errors.endswith(f"use --contract {address}\n")


def test_pull_feed_joins_an_existing_contract(run_deploy, capsys) -> None:
    chain = FailingChain(0)
    networks = [BANDED, BANDED.follow(start_index=1)]
    address = chain.chain.deploy_network(BANDED.document)
    options = "--contract", address, "--pull-feed", f"eth-usd:6=0x{ID}", "--grid", "1m"
    assert run_deploy(chain, *options, networks=networks) == 0
    output, errors = capsys.readouterr()
    name, pull_feed = output.split()
    assert name == "PullFeed"
    assert chain.chain.call(pull_feed, "network()") == [int(address, 16)]
    assert chain.chain.call(pull_feed, "grid()") == [60]
    assert f"GP_PYTH_FEEDS={PAIR}:6=0x{ID}\n" in errors
    assert f'spec.api.pythFeeds: ["{PAIR}:6=0x{ID}"]' in errors
    assert "the contract trusts epoch 1" in errors
    assert "warning: the active epoch is 2; run `gossip-price push`" in errors


def test_unsuitable_existing_contract_costs_nothing(run_deploy, capsys) -> None:
    chain = RefusingChain()
    for address, error in [
        (chain.chain.deploy_released_network(BANDED.document), "version 1, which does not"),
        (chain.chain.deploy_network(NETWORK.document), "not in the network file"),
        (f"0x{40 * '1'}", "deploy: there is no PriceNetwork"),
    ]:
        assert run_deploy(chain, "--contract", address, "--pull-feed", PAIR, networks=[BANDED]) == 1
        assert error in capsys.readouterr().err
    assert not chain.limits


def test_pairs_with_the_same_warning_share_it(run_deploy, capsys) -> None:
    pairs = [f"C{number}-USD" for number in range(10)]
    network = make_network(4, start=0, pairs=add_edges(pairs, pairs))
    options = [f"--pull-feed={pair}" for pair in pairs]
    run_deploy(RefusingChain(), *options, networks=[network])
    assert capsys.readouterr().err.count("warning: ") == 1


class QuietChain(FailingChain):
    """Suggests a tip of 500 gwei. It mines one of 10 gwei just as the next fee is being chosen."""

    def __init__(self) -> None:
        super().__init__(0)
        self.auto_mine = False
        self.base_fee = 7

    def _eth_max_priority_fee_per_gas(self) -> str:
        if any(one["maxPriorityFeePerGas"] >= 10 * GWEI for _, one in self.pool.values()):
            self.mine()
        return hex(500 * GWEI)


def test_low_tip_rises_without_deploying_twice(run_deploy, monkeypatch) -> None:
    monkeypatch.setattr(deploy, "STUCK_S", 0)
    chain = QuietChain()
    assert run_deploy(chain) == 0
    chain.mine()
    (receipt,) = chain.receipts.values()
    assert 10 * GWEI <= int(receipt["effectiveGasPrice"], 16) < 15 * GWEI


@pytest.mark.parametrize(
    ("base", "advice"), [(95, "raise --fee-max to 111 gwei"), (1, "already offers")]
)
def test_deadline_names_a_higher_limit_if_that_helps(run_deploy, fast_clock, capsys, base, advice):
    chain = FailingChain(0)
    chain.auto_mine = False
    chain.base_fee = base * GWEI
    assert run_deploy(chain) == 1
    assert advice in capsys.readouterr().err


class CheapCoin(FailingChain):
    """Asks for 500 gwei, but accepts a lower offer."""

    def handle(self, method: str, params: list) -> object:
        return hex(500 * GWEI) if method == "eth_gasPrice" else super().handle(method, params)


@pytest.mark.parametrize("base", [0, 95], ids=["still bidding", "final offer"])
def test_first_warning_and_the_error_name_the_asking_price(run_deploy, fast_clock, capsys, base):
    chain = CheapCoin(0)
    chain.auto_mine = False
    chain.base_fee = base * GWEI
    assert run_deploy(chain) == 1
    first, *_, last = capsys.readouterr().err.splitlines()
    assert ("asks for 500 gwei" in first, "asks for 500 gwei" in last) == (True, True)
    assert "111 gwei" not in last


def test_inflated_asking_price_does_not_stop_a_deployment(run_deploy, capsys) -> None:
    assert run_deploy(CheapCoin(0)) == 0
    assert "500 gwei" not in capsys.readouterr().err


class SmallBlocks(FailingChain):
    """Has room for the first contract only. `errors` has the message of each failing method."""

    def __init__(self, **errors: str) -> None:
        super().__init__(0)
        self.errors = errors

    def handle(self, method: str, params: list) -> object:
        if self.receipts and method in self.errors:
            raise RpcError(self.errors[method])
        result = super().handle(method, params)
        return result | {"gasLimit": hex(11_500_000)} if "getBlock" in method else result


@pytest.mark.parametrize(
    ("errors", "limit"),
    [
        ({"eth_estimateGas": "contract creation code storage out of gas"}, " of 11,500,000"),
        ({"eth_sendRawTransaction": "exceeds block gas limit"}, " of 11,500,000"),
        ({"eth_estimateGas": "out of gas", "eth_getBlockByNumber": "bad gateway"}, ""),
    ],
)
def test_contract_that_does_not_fit_is_named_with_the_limit(run_deploy, capsys, errors, limit):
    assert run_deploy(SmallBlocks(**errors), "--pull-feed", PAIR, networks=[BANDED]) == 1
    output = capsys.readouterr().err
    assert "cannot deploy PullFeed (eth_" in output
    assert f"block gas limit{limit}, or" in output
    assert "to deploy the remaining feeds" in output


class LaggingChain(FailingChain):
    """After serving a receipt, its latest block lacks that transaction until the next is sent."""

    is_behind = False

    def handle(self, method: str, params: list) -> object:
        if method in ("eth_getTransactionReceipt", "eth_sendRawTransaction"):
            self.is_behind = method == "eth_getTransactionReceipt"
        if self.is_behind and params[1:] == ["latest"]:
            if method == "eth_estimateGas":
                raise RevertedError("")
            return hex(len(self.receipts) - 1)
        return super().handle(method, params)


def test_backend_that_lacks_the_previous_contract_stops_nothing(run_deploy) -> None:
    assert run_deploy(chain := LaggingChain(0), "--pull-feed", PAIR, networks=[BANDED]) == 0
    assert len(chain.receipts) == 2
