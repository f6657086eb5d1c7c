"""`deploy` with a manifest and a record, and `check-deployment` on real and false contracts."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import httpx
import pytest

from chain.programs import KEY
from chain.pull_feed import BTC, ETH, SOL, list_names
from gossip_price.cli import check_deployment, deploy, deploy_checks, run
from gossip_price.evm.calldata import encode_follow
from gossip_price.evm.contracts import (
    SOLC_INPUT,
    make_feed_code,
    make_network_code,
    make_pull_feed_code,
)
from gossip_price.evm.provider import BoundedProvider
from gossip_price.formats.price_json import make_price
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from support.api.response_json import make_epochs
from support.evm.evm_chain import use_release
from support.protocol.crafted import hand_over
from support.protocol.networks import make_network

FIRST = make_network(4, start=1_500_000_000, pairs=(*list_names(ETH, BTC), "STETH-ETH"))
FUTURE = PythFeed("NEW-USD", 32 * b"\xef", 10)
PAIRS = [{"name": "ETH-USD", "band": True}, {"name": "BTC-USD", "band": True}, "STETH-ETH"]
NOT_FOUND = {"result": None}


class User:
    """Runs the commands, with a node that serves the epochs `networks` and the feeds `served`."""

    def __init__(self, anvil, capsys) -> None:
        self.anvil = anvil
        self.capsys = capsys
        self.networks = [FIRST]
        self.served = [ETH, BTC]
        self.signers = 3
        self.newest_in_file = None
        #: Responses that replace anvil's, by RPC method.
        self.responses = {}

    def drop_index(self, response=NOT_FOUND) -> None:
        """Find no transaction by its hash, as geth does for old ones."""
        self.responses["eth_getTransactionReceipt"] = response
        self.responses["eth_getTransactionByHash"] = response

    def respond(self, request: httpx.Request) -> httpx.Response:
        epochs = {one.document: () for one in self.networks}
        for before, after in zip(self.networks, self.networks[1:], strict=False):
            epochs[before.document] = hand_over(before, after, range(self.signers))
        feeds = [
            {"id": id_.hex(), "attributes": {"pair": pair, "decimals": str(decimals)}}
            for pair, id_, decimals in self.served
        ]
        routes = {"/api/v1/epochs": make_epochs(epochs), "/hermes/v2/price_feeds": feeds}
        routes["/api/v1/prices/latest"] = {"prices": self.list_prices()}
        if self.newest_in_file:
            routes["/api/v1/status"] = {"epoch": {"number": self.newest_in_file}}
        body = httpx.ByteStream(json.dumps(routes.get(request.url.path)).encode())
        return httpx.Response(200 if request.url.path in routes else 404, stream=body)

    def list_prices(self) -> list[dict]:
        """Return a proven price for each pair of each epoch."""
        prices = []
        for network in self.networks:
            signed = network.signed(0, prices=(3000 * 10**18,) * len(network.document.pairs))
            prices += (make_price(row, network.document) for row in network.rows(signed))
        return prices

    def run(self, command: str, *options: str) -> int:
        code = run([command, "--chain", self.anvil.url, "--url", "http://node", *options])
        self.output, self.errors = self.capsys.readouterr()
        return code

    def deploy(self, *options: str, pairs=PAIRS, known=(), feeds=(BTC, FUTURE)) -> int:
        epochs = [json.loads(one.document.canonical) for one in known or self.networks]
        Path("network.json").write_text(json.dumps({"epochs": epochs}))
        api = {"pythFeeds": list(map(str, feeds)), "pythGrid": "30s"}
        manifest = {"apiVersion": "gossip-price.io/v1alpha1", "kind": "PriceNetwork"}
        manifest |= {"metadata": {"name": "a"}, "spec": {"pairs": pairs, "api": api}}
        Path("network.yaml").write_text(json.dumps(manifest))
        files = "--key", "key", "--network", "network.json", "-f", "network.yaml"
        return self.run("deploy", *files, "--record", "record.json", *options)

    def check(self, address: str = "") -> int:
        target = ("--contract", address) if address else ("--record", "record.json")
        return self.run(
            "check-deployment", *target, "--trust", self.networks[0].document.hash.hex()
        )

    def refuse(self, address: str, reason: str) -> None:
        assert self.check(address) == 1
        assert reason in self.output
        assert "OK" not in self.output


@pytest.fixture
def user(anvil, tmp_path, monkeypatch, capsys) -> User:
    user = User(anvil, capsys)
    transport = httpx.MockTransport(user.respond)
    for module in (deploy_checks, check_deployment):
        monkeypatch.setattr(module, "make_client", lambda: httpx.AsyncClient(transport=transport))
    monkeypatch.setattr(deploy, "_POLL_INTERVAL_S", 0.01)
    request = BoundedProvider.make_request
    monkeypatch.setattr(
        BoundedProvider,
        "make_request",
        lambda one, method, params: user.responses.get(method) or request(one, method, params),
    )
    monkeypatch.chdir(tmp_path)
    Path("key").write_text(KEY.hex())
    return user


def read_record() -> dict:
    return json.loads(Path("record.json").read_text())


def test_manifest_is_deployed_recorded_and_checked(user) -> None:
    assert user.deploy("--feed", "BTC-USD:10", "--history") == 0
    assert "GP_PYTH_GRID=30s" in user.errors
    assert "warning: NEW-USD: listed in advance" in user.errors
    record = read_record()
    network, *feeds, pull = record["contracts"]
    assert (record["chainId"], record["priceNetwork"]) == (31337, network["address"])
    assert user.output.split()[1::2] == [one["address"] for one in record["contracts"]]
    decimals = {one["pair"]: one["decimals"] for one in feeds}
    assert decimals == {"BTC-USD": 10, "ETH-USD": 8, "STETH-ETH": 18}
    assert pull["grid"] == 30
    assert pull["feeds"] == [
        {"pair": pair, "id": f"0x{id_.hex()}", "decimals": decimals}
        for pair, id_, decimals in (BTC, FUTURE, ETH)
    ]
    for address in ("", network["address"], feeds[0]["address"].lower(), pull["address"]):
        assert user.check(address) == 0, user.errors
        assert all(member.address in user.output for member in FIRST.document.members)


def test_standard_json_input_reproduces_the_deployed_code(user) -> None:
    assert user.deploy() == 0
    script = "console.log(require('solc').compile(require('fs').readFileSync(0, 'utf8')))"
    with SOLC_INPUT.open() as given:
        output = subprocess.check_output(
            ["node", "-e", script], stdin=given, cwd=Path(__file__).parent
        )
    compiled = json.loads(output)["contracts"]
    for one in read_record()["contracts"]:
        code = compiled[f"{one['name']}.sol"][one["name"]]["evm"]["bytecode"]["object"]
        sent = user.anvil.request("eth_getTransactionByHash", one["transaction"])["input"]
        assert sent == f"0x{code}{one['constructorArguments'][2:]}"


def test_repeating_the_command_deploys_only_what_is_missing(user, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(deploy, "make_pull_feed_code", lambda *_: bytes.fromhex("60006000fd"))
        assert user.deploy() == 1
    assert (user.deploy(), user.output.split()[::2]) == (0, ["PullFeed"])
    assert (user.deploy(), user.output) == (0, "")
    pairs = [*PAIRS, {"name": "SOL-USD", "band": True}]
    before = read_record()
    assert user.deploy(pairs=pairs) == 2
    assert "lacks the pair or band SOL-USD" in user.errors
    user.networks.append(FIRST.follow(start_index=1, pairs=FIRST.document.pairs + list_names(SOL)))
    assert (user.deploy(pairs=pairs), user.output.split()[::2]) == (0, ["SOL-USD"])
    assert read_record()["contracts"][:-1] == before["contracts"]


def test_second_pull_feed_keeps_the_ids_of_the_first(user) -> None:
    sol = SOL._replace(id=32 * b"\1")
    assert user.deploy("--pull-feed", str(sol)) == 0
    assert (user.deploy("--pull-feed", "DOT-USD:8"), user.output) == (0, "")
    assert user.deploy("--pull-feed", "ETH-USD:9") == 0
    assert str(sol) in user.errors
    _name, second = user.output.split()
    user.refuse("", f"the nodes serve {ETH}, but {second} has")


@pytest.mark.parametrize(
    ("before", "after", "listed"),
    [
        ([BTC._replace(pair="BTC-UDS"), FUTURE], [BTC], {BTC, ETH, FUTURE}),
        ([BTC._replace(pair=ETH.pair)], [BTC], {BTC, ETH}),
        (
            [BTC._replace(id=FUTURE.id), FUTURE._replace(id=BTC.id)],
            [BTC, FUTURE],
            {BTC, ETH, FUTURE},
        ),
        ([BTC, ETH._replace(id=FUTURE.id)], [ETH.pair], {BTC, ETH}),
    ],
    ids=["mistyped", "moved", "swapped", "reset"],
)
def test_manifest_overrides_the_recorded_ids(user, before, after, listed) -> None:
    assert user.deploy(feeds=before) == 0
    first = user.output.split()[-1]
    assert user.deploy(feeds=after) == 0
    assert f"the PullFeed at {first} cannot be changed" in user.errors
    assert "need a new address" in user.errors
    second = read_record()["contracts"][-1]
    found = {(x["pair"], bytes.fromhex(x["id"][2:]), x["decimals"]) for x in second["feeds"]}
    assert (found, user.check(second["address"])) == (listed, 0)
    assert (user.deploy(feeds=after), user.output) == (0, "")


def test_record_with_the_pull_feed_of_0_3_0_is_checked_and_continued(user, monkeypatch) -> None:
    def make_released(*arguments) -> bytes:
        return use_release("fb3ef91", make_pull_feed_code(*arguments))

    with monkeypatch.context() as patch:
        patch.setattr(deploy, "make_pull_feed_code", make_released)
        assert user.deploy() == 0
    assert (user.check(), user.deploy(), user.output) == (0, 0, "")
    record = read_record()
    assert user.check(record["contracts"].pop()["address"]) == 0
    Path("record.json").write_text(json.dumps(record))
    assert (user.deploy(), user.output.split()[::2]) == (0, ["PullFeed"])


def test_check_without_a_node_says_what_it_omits(user, capsys) -> None:
    assert user.deploy() == 0
    files = "--record", "record.json", "--network", "network.json"
    assert run(["check-deployment", "--chain", user.anvil.url, *files]) == 0
    assert "NOT CHECKED: whether the network has a newer epoch" in capsys.readouterr().out
    user.networks = [make_network(4, seed="other")]
    assert user.run("check-deployment", *files) == 2
    assert "name a node of this network" in user.errors


def test_unsuitable_record_costs_nothing_and_is_kept(user) -> None:
    assert user.deploy() == 0
    record = read_record()
    lost = record["contracts"][1] | {"address": user.anvil.account}
    for text, options, error in [
        ('{"epochs": []}', (), "expected a file from `deploy --record`"),
        (json.dumps(record | {"chainId": 1}), (), "serves chain 31337, not 1"),
        (json.dumps(record), ("--contract", 40 * "1"), "name another file"),
        (json.dumps(record), ("--history",), "the recorded contract keeps no history"),
        (json.dumps(record | {"contracts": [lost]}), (), "the chain has no contract"),
        ("", ("--record", "missing/record.json"), "directory is missing"),
    ]:
        Path("record.json").write_text(text)
        assert user.deploy("--feed", "ETH-USD:9", *options) != 0
        assert error in user.errors
        assert (user.output, Path("record.json").read_text()) == ("", text)


@pytest.mark.parametrize(("start_index", "code"), [(1, 1), (10**9, 0)])
def test_network_file_whose_epoch_has_ended_is_refused(user, start_index, code) -> None:
    user.networks.append(FIRST.follow(start_index=start_index, seed="new keys"))
    assert user.deploy(known=[FIRST]) == code
    assert ("get the current network file" in user.errors) == (not user.output) == bool(code)


def write_contracts(contracts) -> None:
    Path("record.json").write_text(json.dumps(read_record() | {"contracts": contracts}))


@pytest.mark.parametrize("response", [NOT_FOUND, {"error": "transaction indexing is in progress"}])
def test_creation_that_left_the_index_is_read_from_its_block(user, response) -> None:
    assert user.deploy() == 0
    user.drop_index(response)
    assert user.check(read_record()["contracts"][-1]["address"]) == 0
    user.responses["eth_getLogs"] = {"error": "block range is too wide"}
    assert (user.check(), user.errors) == (0, "")
    assert "NOT CHECKED" not in user.output


@pytest.mark.parametrize("block", [None, 0, 10**9])
def test_record_without_the_right_blocks_says_how_to_supply_them(user, block) -> None:
    assert user.deploy() == 0
    network, *feeds, pull = read_record()["contracts"]
    older = [one | {"block": block} for one in (network, *feeds, pull)]
    write_contracts(older)
    assert user.check() == 0
    assert f'set "block": {network["block"]} for {network["address"]}' in user.errors
    user.drop_index()
    assert (user.check(), user.output.count("NOT CHECKED")) == (0, len(feeds))
    for response in ({"error": "block range is too wide"}, {"result": []}):
        user.responses["eth_getLogs"] = response
        assert (user.check(), user.output) == (2, "")
        assert network["transaction"] in user.errors
        assert 'set "block": NUMBER' in user.errors
    write_contracts([network, older[1], pull])
    assert user.check() == 0
    write_contracts([network, older[1] | {"decimals": 9}])
    user.refuse("", "`decimals` differs from the record")


def test_block_does_not_vouch_for_a_look_alike(user, anvil) -> None:
    assert user.deploy() == 0
    network = read_record()["contracts"][0]
    code = make_network_code(FIRST.document)
    false = anvil.transact(code[:1] + bytes([code[1] + 32]) + code[2:]).address
    user.drop_index()
    user.refuse(false, "its code is not")
    record = read_record() | {"priceNetwork": false, "contracts": [network | {"address": false}]}
    Path("record.json").write_text(json.dumps(record))
    user.refuse("", "did not create it directly")


@pytest.mark.parametrize(("field", "value", "code"), [("to", 40 * "1", 1), ("hash", 64 * "1", 2)])
def test_transaction_in_the_block_must_be_the_recorded_creation(user, field, value, code) -> None:
    assert user.deploy() == 0
    network = read_record()["contracts"][0]
    write_contracts([network])
    sent = user.anvil.request("eth_getTransactionByHash", network["transaction"])
    user.drop_index()
    other = sent | {field: f"0x{value}"}
    user.responses["eth_getTransactionByBlockNumberAndIndex"] = {"result": other}
    assert user.check() == code


def test_record_is_not_believed(user) -> None:
    assert user.deploy() == 0
    other = read_record()["contracts"]
    Path("record.json").unlink()
    assert user.deploy() == 0
    record = read_record()
    network, feed, *_ = record["contracts"]
    for contracts, reason in [
        ([network, feed | {"decimals": 9}], "`decimals` differs from the record"),
        ([network, feed | {"address": other[1]["address"]}], "did not create it directly"),
        ([network, other[1]], "not a feed of the network"),
    ]:
        Path("record.json").write_text(json.dumps(record | {"contracts": contracts}))
        user.refuse("", reason)
    Path("record.json").write_text(json.dumps(record | {"chainId": 1}))
    assert user.check() == 2
    brief = {name: network[name].lower() for name in ("name", "address", "transaction")}
    Path("record.json").write_text(json.dumps(record | {"contracts": [brief]}))
    assert user.check() == 0


@pytest.mark.parametrize(
    "served",
    [SOL._replace(id=FUTURE.id), ETH._replace(decimals=9), make_pyth_feed(BTC.pair)],
    ids=str,
)
def test_feed_that_the_nodes_serve_differently_is_found(user, pull, served) -> None:
    user.networks = [pull.network]
    user.served = [ETH, BTC, SOL]
    assert user.check(pull.contract.address) == 0
    user.served = [served]
    user.refuse(pull.contract.address, f"the nodes serve {served}")


def test_look_alike_with_the_same_code_and_event_is_found(user, anvil) -> None:
    code = make_network_code(FIRST.document)
    # Only the constructor differs: it keeps its free memory at another offset.
    altered = code[:1] + bytes([code[1] + 32]) + code[2:]
    real = anvil.transact(code)
    false = anvil.transact(altered)
    assert len({anvil.request("eth_getCode", one.address, "latest") for one in (real, false)}) == 1
    assert real.logs[0]["data"] == false.logs[0]["data"]
    assert user.check(real.address) == 0
    user.refuse(false.address, "its code is not")
    feed = anvil.transact(make_feed_code(bytes.fromhex(false.address[2:]), ETH.pair, 8)).address
    user.refuse(feed, "its code is not")


def test_other_signers_networks_and_feeds_are_found(user, anvil) -> None:
    document = FIRST.document
    other = make_network(4, seed="other").document
    code = make_network_code(document)
    real = bytes.fromhex(anvil.transact(code).address[2:])
    ids = [bytes.fromhex(one.network_id[2:]) for one in (document, other)]
    released = use_release(
        "8ddf1a7",
        make_pull_feed_code(
            bytes.fromhex(anvil.transact(use_release("8ddf1a7", code)).address[2:]),
            document,
            1,
            [ETH],
        ),
    )
    for creation, reason in [
        (code.replace(document.addresses[0], other.addresses[0]), "of a trusted epoch"),
        (code.replace(*ids), "of a trusted epoch"),
        (use_release("a0bdc29", code), "not version 2 or 3"),
        (make_pull_feed_code(real, other, 1, [ETH]), "not a feed of the network"),
        (make_pull_feed_code(real, document, 1, [SOL._replace(id=ETH.id)]), "the ID of ETH-USD"),
        (released.replace(b"ETH-USDLOW", b"BTC-USDLOW"), "from other pairs"),
        (use_release("a0bdc29", make_feed_code(real, ETH.pair, 8)), "not a PriceFeed"),
    ]:
        user.refuse(anvil.transact(creation).address, reason)
    user.refuse(anvil.account, "no contract")


def test_every_adopted_epoch_must_be_trusted(user, pull) -> None:
    first, second = user.networks = [pull.network, pull.network.follow(start_index=2, members=5)]
    thief = pull.follow(first, first.follow(start_index=1, seed="thief"))
    user.refuse(pull.address, "follows an epoch that is not trusted")
    pull.follow(thief, second)
    user.refuse(pull.address, "followed an untrusted epoch before epoch 2")


def test_contract_must_have_the_active_epoch(user, anvil) -> None:
    address = anvil.transact(make_network_code(FIRST.document)).address
    user.networks.append(second := FIRST.follow(start_index=1, members=5))
    user.refuse(address, "still trusts epoch 1")
    user.signers = 2
    assert user.check(address) == 2
    assert user.run("check-deployment", "--contract", address) == 2
    assert "pass --trust" in user.errors
    user.signers, handover = 3, dict(hand_over(FIRST, second, range(3)))
    anvil.transact(encode_follow(FIRST.document, second.document, handover), to=address)
    assert user.check(address) == 0


@pytest.mark.parametrize("keeps_history", [False, True])
def test_contracts_of_version_2_can_be_checked(user, anvil, keeps_history) -> None:
    def create(code: bytes) -> str:
        return anvil.transact(use_release("8ddf1a7", code)).address

    network = create(make_network_code(FIRST.document, keeps_history=keeps_history))
    address = bytes.fromhex(network[2:])
    for code in (
        make_feed_code(address, ETH.pair, 8),
        make_pull_feed_code(address, FIRST.document, 1, [ETH, BTC]),
    ):
        assert user.check(create(code)) == 0
        assert "version 2" in user.output
    assert user.check(create(make_pull_feed_code(address, FIRST.document, 1, [BTC]))) == 0
    assert "ETH-USD: not listed, NOT SERVED" in user.output
    assert user.deploy("--contract", network) == 0
    assert "omit --contract to deploy version 3" in user.errors
    assert user.check() == 0


@pytest.mark.parametrize("rival_index", [None, 10**9], ids=["restored", "forked"])
def test_check_fails_if_the_members_lack_the_contracts_epoch(user, rival_index) -> None:
    second = FIRST.follow(start_index=1)
    user.networks.append(second)
    assert user.deploy() == 0
    check = ("check-deployment", "--record", "record.json", "--network", "network.json")
    assert user.run(*check) == 0
    user.newest_in_file = 1  # The node has the second epoch only in its database.
    assert user.run(*check) == 1
    user.newest_in_file = None
    user.networks[1:] = [FIRST.follow(start_index=rival_index)] if rival_index else []
    user.signers = 2
    assert user.run(*check) == 1
    assert "which the network file of http://node lacks" in user.output
