from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import aclosing
from decimal import Decimal
from itertools import count

import httpx
import pytest
from msgspec.structs import replace

from gossip_price.adapters.network_file import write_network
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.cli import feed as command
from gossip_price.cli import run
from gossip_price.localnet.feed import (
    DEFAULT_STARTS,
    Walk,
    make_feed_server,
    parse_start,
)
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.network.document import NetworkFile
from support.protocol.networks import make_network
from support.sources.canned_server import ManualClock

NOW_S = 1_700_000_000
WEEK = range(NOW_S, NOW_S + 7 * 86_400, 997)


@pytest.fixture
async def feed() -> AsyncIterator[httpx.AsyncClient]:
    server = make_feed_server("127.0.0.1:0", Walk(seed=7), lambda: NOW_S + 0.9)
    await server.start()
    async with httpx.AsyncClient(base_url=server.url, trust_env=False) as client:
        yield client
    await server.aclose()


async def test_lists_the_currencies_that_the_network_file_gains(tmp_path) -> None:
    first = make_network(4, pairs=("ETH-USD", "OLD-USD")).document
    second = replace(
        first,
        epoch=2,
        previous=f"0x{first.hash.hex()}",
        start=first.start + 100 * first.interval,
        pairs=("ETH-USD", "NEW-USD"),
    )
    file = tmp_path / "network.json"
    write_network(file, NetworkFile((first,)))
    seconds = count(NOW_S)
    server = make_feed_server("127.0.0.1:0", Walk(), lambda: next(seconds), network_file=file)
    await server.start()
    async with aclosing(server), httpx.AsyncClient(base_url=server.url, trust_env=False) as client:

        async def list_added() -> set[str]:
            rates = (await client.get("/v2/exchange-rates")).json()["data"]["rates"]
            return rates.keys() - {*DEFAULT_STARTS, "USD"}

        assert await list_added() == {"OLD"}
        write_network(file, NetworkFile((first, second)))
        assert await list_added() == {"OLD", "NEW"}
        file.write_text("{")
        assert await list_added() == {"OLD", "NEW"}


def test_added_currency_changes_no_price() -> None:
    walk = Walk()
    walk.compute_rates("USD", NOW_S)
    walk.add_listed(["AAA"])
    assert walk.compute_rates("USD", NOW_S) == Walk(listed=["AAA"]).compute_rates("USD", NOW_S)


async def test_response_has_coinbase_format(feed: httpx.AsyncClient) -> None:
    response = await feed.get("/v2/exchange-rates?currency=ETH")
    assert response.status_code == 200
    assert response.headers["content-type"] == "application/json"
    data = response.json()["data"]
    assert data["currency"] == "ETH"
    assert set(data["rates"]) == {*DEFAULT_STARTS, "USD"}
    assert data["rates"]["ETH"] == "1"
    assert all(isinstance(rate, str) for rate in data["rates"].values())


async def test_base_currency_defaults_to_usd_and_ignores_case(feed: httpx.AsyncClient) -> None:
    assert (await feed.get("/v2/exchange-rates")).json()["data"]["currency"] == "USD"
    response = await feed.get("/v2/exchange-rates?currency=eth")
    assert response.json()["data"]["currency"] == "ETH"


@pytest.mark.parametrize(
    ("method", "path", "status", "error"),
    [
        ("GET", "exchange-rates?currency=<b>", 400, ("invalid_request", "Invalid currency (?)")),
        ("GET", "nothing", 404, ("not_found", "Not found")),
        ("POST", "exchange-rates", 405, ("invalid_request", "Method not allowed")),
    ],
)
async def test_errors_have_coinbase_format_and_status(
    feed: httpx.AsyncClient, method: str, path: str, status: int, error: tuple[str, str]
) -> None:
    response = await feed.request(method, f"/v2/{path}")
    assert response.status_code == status
    assert response.json() == {"errors": [{"id": error[0], "message": error[1]}]}


async def test_http_price_source_reads_the_feed() -> None:
    fictitious = [f"C{number:03}" for number in range(200)]
    walk = Walk(listed=fictitious, seed=7)
    server = make_feed_server("127.0.0.1:0", walk, lambda: NOW_S)
    await server.start()
    source = make_coinbase_like("simulated", server.url, simulated=True)
    observer = HttpPriceSource(
        [source], min_sources=1, max_age_s=60, timeout_s=5, clock=ManualClock(NOW_S * 1_000)
    )
    alone = await observer.observe(["ETH-USD"], 5)
    pairs = ["ETH-USD", *(f"{currency}-USD" for currency in fictitious)]
    together = await observer.observe(pairs, 5)
    await observer.aclose()
    await server.aclose()
    assert alone[0] == together[0], "single and batched requests must give the same price"
    for price in together:
        value = walk.compute_value(price.pair.partition("-")[0], NOW_S)
        assert price.price == int(value.scaleb(18))
    assert observer.simulated


def test_unknown_currency_gets_price_derived_from_its_name() -> None:
    rates = Walk(seed=7).compute_rates("FOO", NOW_S)
    assert rates["FOO"] == "1"
    assert rates["USD"] == Walk(seed=7).compute_rates("FOO", NOW_S)["USD"]
    assert rates["USD"] != Walk(seed=7).compute_rates("BAR", NOW_S)["USD"]
    assert "FOO" not in Walk().compute_rates("USD", NOW_S)
    assert "FOO" in Walk(listed=["FOO"]).compute_rates("USD", NOW_S)


def test_same_seed_and_second_give_same_price() -> None:
    assert Walk(seed=7).compute_rates("ETH", NOW_S) == Walk(seed=7).compute_rates("ETH", NOW_S)
    assert Walk(seed=7).compute_rates("ETH", NOW_S) != Walk(seed=8).compute_rates("ETH", NOW_S)


def test_price_changes_less_than_10_basis_points_per_second() -> None:
    walk = Walk(seed=7)
    for second in WEEK:
        now = walk.compute_value("ETH", second)
        then = walk.compute_value("ETH", second + 1)
        assert abs(then / now - 1) < Decimal("0.001")


def test_price_varies_but_stays_near_its_start() -> None:
    values = [Walk(seed=7).compute_value("ETH", second) for second in WEEK]
    assert len(set(values)) > len(values) * 0.99
    assert all(2_500 < value < 3_500 for value in values)


def test_price_is_constant_without_volatility() -> None:
    walk = Walk({"ETH": Decimal("2000.5")}, volatility=0)
    assert {walk.compute_rates("ETH", second)["USD"] for second in WEEK} == {"2000.5"}


def test_tiny_rates_are_written_without_an_exponent() -> None:
    walk = Walk({"ETH": Decimal(3_000), "SHIB": Decimal("0.000008")}, volatility=0)
    assert walk.compute_rates("SHIB", NOW_S)["ETH"] == "0.0000000026666667"


@pytest.mark.parametrize(
    "text", ["ETH=3000", "ETH-EUR=3000", "ETH-USD=0", "ETH-USD=-1", "ETH-USD=1e3", "USD-USD=2", ""]
)
def test_rejects_invalid_start_with_an_example(text: str) -> None:
    with pytest.raises(ValueError, match=r"expected CURRENCY-USD=PRICE, e\.g\. ETH-USD=3000"):
        parse_start(text)


@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        (["--start", "ETH=1"], 2, "--start: got 'ETH=1'"),
        (["--volatility", "2"], 2, "volatility: got 2.0, expected 0 to 1"),
        (["--port", "70000"], 2, "invalid listen address '127.0.0.1:70000'"),
    ],
)
def test_invalid_option_error_shows_allowed_values(
    capsys: pytest.CaptureFixture[str], arguments: list[str], code: int, message: str
) -> None:
    assert run(["feed", *arguments]) == code
    assert message in capsys.readouterr().err


async def test_port_in_use_error_names_the_address(capsys: pytest.CaptureFixture[str]) -> None:
    server = make_feed_server("127.0.0.1:0", Walk())
    await server.start()
    with pytest.raises(OSError, match=f"cannot listen on {server.address}"):
        await command._serve(server.address, Walk())
    await server.aclose()


def test_rates_of_all_currencies_equal_single_rates_at_any_time() -> None:
    walk = Walk(listed=["C001"])
    for second in (NOW_S, NOW_S + 1, NOW_S + 4, NOW_S + 70_000, NOW_S):
        rates = walk.compute_rates("FOO", second)
        assert rates == {quote: Walk().compute_rate("FOO", quote, second) for quote in rates}
