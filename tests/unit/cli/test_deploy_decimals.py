"""`gossip-price deploy` creates no feed whose default decimals misstate the current price."""

from __future__ import annotations

import json
import random
import re
from fractions import Fraction
from pathlib import Path

import httpx
import pytest

from gossip_price.cli import deploy, deploy_checks, run
from gossip_price.evm.record import Deployed, describe_creation
from gossip_price.formats.price_json import make_price
from gossip_price.network.bands import add_edges
from gossip_price.spec.parse import make_resource
from support.evm.evm_rpc import RpcChain, serve
from support.protocol.networks import make_network

PAIR = "TINY-USD"
PAIRS = (PAIR, "TINY-ETH", "NEW-USD")
NETWORK = make_network(4, start=1_500_000_000, pairs=add_edges(PAIRS, [PAIR]))
ADDRESS = f"0x{40 * '1'}"
ID = f"0x{32 * 'ab'}"
URL = "--url http://node"
TINY = 19 * 10**9
DOLLAR = 10**18
LOSS = "TINY-USD: at 8 decimals, the price 0.000000019 reads as 0.00000001, which is 47.37% low"


class User:
    """Runs `deploy` against a node that proves `prices`, and keeps what it would send."""

    def __init__(self, chain_url: str, capsys) -> None:
        self._chain_url = chain_url
        self._capsys = capsys
        self.prices: dict[str, int] = {}
        #: Fields that replace those of each served price.
        self.forged: dict[str, str] = {}
        self.created: list[Deployed] = []
        self.errors = ""

    def respond(self, request: httpx.Request) -> httpx.Response:
        document = NETWORK.document
        signed = NETWORK.signed(0, prices=tuple(self.prices.get(x, 1) for x in document.pairs))
        rows = [row for row in NETWORK.rows(signed) if row.pair in self.prices]
        body = {"prices": [make_price(row, document) | self.forged for row in rows]}
        status = 200 if rows and "prices" in request.url.path else 404
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    def create(self, _rpc, _wallet, code: bytes, _name: str) -> Deployed:
        self.created.append(describe_creation(code, ADDRESS, None))
        return self.created[-1]

    def deploy(self, options: str, *pyth_feeds: str) -> int:
        """Run the command. `-f manifest` requests every pair, with these `api.pythFeeds`."""
        spec = {"pairs": [{"name": PAIR, "band": True}, *PAIRS[1:]]}
        spec["api"] = {"pythFeeds": list(pyth_feeds)}
        Path("manifest").write_text(json.dumps(make_resource(spec)))
        self.created = []
        command = f"deploy --chain {self._chain_url} --key key --network network.json {options}"
        code = run(command.split())
        self.errors = self._capsys.readouterr().err
        assert code == 0 or not self.created
        return code

    def list_decimals(self) -> list[tuple[str, int]]:
        """Return the pair and decimals of each feed that the last run created."""
        feeds = [(contract.pair, contract.decimals) for contract in self.created if contract.pair]
        listings = [listing for contract in self.created for listing in contract.pyth_feeds]
        return feeds + [(listing.pair, listing.decimals) for listing in listings]

    def list_suggestions(self) -> str:
        return " ".join(re.findall(r"use (--(?:pull-)?feed \S+)$", self.errors, re.MULTILINE))


@pytest.fixture
def user(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("key").write_text(32 * "07")
    Path("network.json").write_text(
        json.dumps({"epochs": [json.loads(NETWORK.document.canonical)]})
    )
    with serve(RpcChain()) as url:
        user = User(url, capsys)
        transport = httpx.MockTransport(user.respond)
        monkeypatch.setattr(
            deploy_checks, "make_client", lambda: httpx.AsyncClient(transport=transport)
        )
        monkeypatch.setattr(deploy, "_deploy", user.create)
        monkeypatch.setattr(deploy, "check_recorded", lambda *_: None)
        monkeypatch.setattr(deploy, "find_trusted", lambda *_, **__: NETWORK.document)
        yield user


def is_misstated(price: int, decimals: int) -> bool:
    return Fraction(price % 10 ** (18 - decimals), price) > Fraction(1, 10_000)


def test_generated_prices_are_right_or_refused(user) -> None:
    """A price from 0.0001 is never refused, and the suggested options resolve a refusal."""
    rng = random.Random(117)  # noqa: S311  # seeded
    requests = [f"--feed {PAIR}", "--feed TINY-ETH", f"--pull-feed {PAIR}", "-f manifest"]
    wrong = []
    refused = 0
    for _ in range(100):
        user.prices = {pair: int(10 ** rng.uniform(6, 24)) for pair in PAIRS}
        request = rng.choice(requests)
        # Without a price, a PullFeed has only a warning.
        has_url = "--pull-feed" in request or rng.random() < 0.8
        if user.deploy(f"{request} {URL if has_url else ''}") != 0:
            refused += 1
            if not has_url:
                continue
            assert min(user.prices[PAIR], user.prices["NEW-USD"]) < DOLLAR // 10_000
            kept = request if request == "-f manifest" else ""
            assert user.deploy(f"{kept} {URL} {user.list_suggestions()}") == 0
        created = user.list_decimals()
        assert created
        if any(is_misstated(user.prices[pair], decimals) for pair, decimals in created):
            wrong.append((request, user.prices))
    assert not wrong, f"{len(wrong)} wrong, {refused} refused"
    assert 20 < refused < 80


@pytest.mark.parametrize(("price", "code"), [(10**14 - 1, 1), (10**14, 0), (10**10, 1)])
def test_limit_is_the_step_and_not_the_remainder(user, price, code) -> None:
    user.prices = {PAIR: price}
    assert user.deploy(f"--feed {PAIR} {URL}") == code


@pytest.mark.parametrize(
    ("options", "forged", "cause"),
    [
        (f"--feed {PAIR}", {}, "TINY-USD: cannot check the price (no --url is given)"),
        ("-f manifest", {}, "TINY-USD, NEW-USD: cannot check"),
        (f"-f manifest {URL}", {}, "\n  NEW-USD: cannot check the price (http://node: no proven"),
        (f"--feed {PAIR} {URL}", {"price": "2"}, "cannot check the price (http://node: "),
    ],
)
def test_default_without_a_proven_price_is_refused(user, options, forged, cause) -> None:
    user.prices = {PAIR: DOLLAR}
    user.forged = forged
    assert user.deploy(options) == 1
    assert cause in user.errors
    assert re.search("--url once the pair has a price, .* --feed PAIR:DECIMALS", user.errors)


def test_refusal_shows_no_credentials(user) -> None:
    assert user.deploy(f"--feed {PAIR} --url http://me:hunter2@node") == 1
    assert "cannot check" in user.errors
    assert "hunter2" not in user.errors


@pytest.mark.parametrize("options", [f"--feed {PAIR}:8", "--feed TINY-ETH", ""])
def test_chosen_or_exact_decimals_need_no_price(user, options) -> None:
    assert user.deploy(options) == 0
    assert "cannot check" not in user.errors


@pytest.mark.parametrize("option", ["--feed", "--pull-feed"])
def test_chosen_decimals_that_lose_precision_are_a_warning(user, option) -> None:
    user.prices = {PAIR: TINY}
    assert user.deploy(f"{option} {PAIR}:8 {URL}") == 0
    assert f"warning: {LOSS}" in user.errors
    assert user.list_suggestions() == f"{option} {PAIR}:14"


def test_pull_feed_without_a_price_is_a_warning(user) -> None:
    assert user.deploy(f"--pull-feed {PAIR}") == 0
    assert f"warning: {PAIR}: cannot check" in user.errors


@pytest.mark.parametrize(
    ("options", "entries", "suggestion"),
    [
        ("", [], f"{PAIR}:14"),
        ("", [f"{PAIR}={ID}"], f"{PAIR}:14={ID}"),
        ("", [f"{PAIR}:8={ID}"], None),
        (f"--pull-feed {PAIR}", [f"{PAIR}:8"], f"{PAIR}:14"),
        (f"--pull-feed {PAIR.lower()}:8={ID}", [PAIR], None),
        ("", [f"{PAIR}:14", f"NEW-USD={ID}"], f"NEW-USD:14={ID}"),
    ],
)
def test_pull_feed_is_refused_unless_its_entry_has_decimals(user, options, entries, suggestion):
    user.prices = dict.fromkeys(PAIRS, TINY)
    exact = f"--feed {PAIR}:18 --feed NEW-USD:18"
    assert user.deploy(f"-f manifest {exact} {URL} {options}", *entries) == bool(suggestion)
    if suggestion:
        assert user.list_suggestions() == f"--pull-feed {suggestion}"


def test_recorded_feeds_are_not_checked_again(user) -> None:
    user.prices = dict.fromkeys(PAIRS, DOLLAR)
    assert user.deploy(f"-f manifest --record record {URL}") == 0
    user.prices = dict.fromkeys(PAIRS, TINY)
    for options in ("-f manifest", f"-f manifest {URL}", f"--feed {PAIR} --pull-feed {PAIR}"):
        assert (user.deploy(f"{options} --record record"), user.created) == (0, [])


def test_replaced_pull_feed_keeps_the_decimals_that_were_chosen(user) -> None:
    user.prices = {PAIR: TINY}
    assert user.deploy(f"--pull-feed {PAIR}:9 --record record {URL}") == 0
    assert user.deploy(f"--pull-feed NEW-USD:12 --record record {URL}") == 0
    assert (PAIR, 9) in user.list_decimals()


@pytest.mark.parametrize(
    ("option", "price", "effect", "suggested"),
    [
        ("--feed {}:8", 449 * 10**9, "0.00000044, which is 2.00% low, and moves in steps of 2", 13),
        ("--feed {}:8", 449 * 10**7, "reads as 0, so the feed has no price", 15),
        ("--feed {}:8", 10**14 - 1, "0.00009999, which is 0.01% low", 11),
        ("--feed {}:0", 3000 * DOLLAR, "3000, which is 0.00% low, and moves in steps of 0.03%", 3),
        ("--feed {}:17", 1, "reads as 0", 18),
        ("--pull-feed {}:18", 3000 * DOLLAR, "above which updates revert", 13),
        ("--pull-feed {}:14", 3000 * DOLLAR, "above which updates revert", 13),
        ("--pull-feed {}", 10**9 * DOLLAR, "above which updates revert", 7),
    ],
)
def test_suggested_decimals_suit_the_price(user, option, price, effect, suggested) -> None:
    user.prices = {PAIR: price}
    assert user.deploy(f"{option.format(PAIR)} {URL}") == 0
    assert effect in user.errors
    suggestion = user.list_suggestions()
    assert suggestion == f"{option.split()[0]} {PAIR}:{suggested}"
    assert (user.deploy(f"{suggestion} {URL}"), user.list_suggestions()) == (0, "")
