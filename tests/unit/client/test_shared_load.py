"""`latest` in a service that calls it for every request: reuse, its checks and request rates."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qs, urlsplit

import msgspec
import pytest

from gossip_price.client import ClientError
from gossip_price.formats.price_json import make_brief_price
from support.client import scripted_nodes as nodes
from support.client.js_client import JsClient
from support.client.scripted_nodes import follow, get_hash, list_banded, list_epochs
from support.protocol.networks import make_network
from support.verification.rotation import list_invalid_successors

PAIRS = tuple(f"A{number:03}-USD" for number in range(50))
INTERVAL = 3600


@pytest.fixture
def way():
    """One epoch with rounds of an hour. Tests set the client's clock to the start of round 10."""
    return (make_network(4, interval=INTERVAL, pairs=PAIRS),)


@pytest.fixture
def enter_round(way, set_clock):
    def enter(client, index, seconds=1):
        set_clock(client, way[0].round(index) + seconds - time.time())

    return enter


@pytest.fixture
def start(connect, serve, enter_round):
    """Return a function that starts a node, and a client that is in round 10."""

    def run(network, prices, **options):
        node = serve(list_epochs(network), prices)
        client = connect(node, trust=get_hash(network), timeout=60, **options)
        enter_round(client, 10)
        return node, client

    return run


def sign(network, index):
    rows = network.rows(network.signed(index, observers=()))
    return [make_brief_price(row, network.document) for row in rows]


def call(client, pair):
    """Return the price's round, or the reason of the error."""
    try:
        return client.latest(pair).round
    except ClientError as error:
        return error.reason


def call_in_turn(client, pairs):
    return [call(client, pair) for pair in pairs]


def call_together(client, pairs):
    """Make all calls at once, on the client's event loop."""
    if isinstance(client, JsClient):
        return client.call("latestTogether", pairs)

    async def run():
        results = await asyncio.gather(*map(client._client.latest, pairs), return_exceptions=True)
        return [one.reason if isinstance(one, ClientError) else one.round for one in results]

    return client._worker.run(run())


def start_call(client, pair, pool):
    """Start a call in the background, and return a function that waits for its round."""
    if isinstance(client, JsClient):
        client.call("startLatest", pair)
        return lambda: client.call("finishLatest")
    return pool.submit(call, client, pair).result


def call_until_timer(client, pair, limit):
    """Return the number of calls in a row, at most `limit`, after which a due timer has run."""
    if isinstance(client, JsClient):
        return client.call("latestUntilTimer", pair, limit)

    async def run():
        fired = asyncio.Event()
        asyncio.get_running_loop().call_later(0, fired.set)
        count = 0
        while count < limit and not fired.is_set():
            await client._client.latest(pair)
            count += 1
        return count

    return client._worker.run(run())


def list_requested(node):
    queries = [parse_qs(urlsplit(path).query) for path, _ in node.seen if "latest" in path]
    return [query["pair"][0].split(",") for query in queries]


def test_price_is_reused_until_its_round_ends(start, way, enter_round):
    node, client = start(way[0], sign(way[0], 10))
    assert set(call_in_turn(client, PAIRS[:1] * 20)) == {way[0].round(10)}
    enter_round(client, 10, INTERVAL - 60)
    assert call(client, PAIRS[0]) == way[0].round(10)
    assert list_requested(node) == [[PAIRS[0]]]
    node.prices = sign(way[0], 11)
    enter_round(client, 11, 0)
    assert call(client, PAIRS[0]) == way[0].round(11)


def test_reused_price_must_not_be_too_old(start, way, enter_round):
    _, client = start(way[0], sign(way[0], 10), max_age=600)
    assert call(client, PAIRS[0]) == way[0].round(10)
    enter_round(client, 10, 601)
    assert call(client, PAIRS[0]) == "too_old"


@pytest.mark.parametrize("reason", ["epoch_retired", "epoch_conflict", "unavailable"])
def test_reused_price_needs_the_refresh_of_epochs(start, way, advance, enter_round, reason):
    node, client = start(way[0], sign(way[0], 10))
    enter_round(client, 10, 60)
    assert call(client, PAIRS[0]) == way[0].round(10)
    if reason == "epoch_retired":
        node.epochs = list_epochs(way[0], follow(way[0], way[0].round(10)))
    elif reason == "epoch_conflict":
        node.epochs = list_epochs(way[0], list_invalid_successors(way[0], way[0])["start"])
    else:
        node.faults["epochs"] = nodes.reply(503)
    advance(client, 11)
    assert call(client, PAIRS[0]) == reason


def test_price_is_not_reused_by_a_clock_that_is_evidently_behind(start, way, enter_round):
    node, client = start(way[0], sign(way[0], 10))
    enter_round(client, 10, -29)
    assert call(client, PAIRS[0]) == way[0].round(10)
    enter_round(client, 10)
    assert call(client, PAIRS[0]) == way[0].round(10)
    enter_round(client, 10, -29)
    assert call(client, PAIRS[0]) == way[0].round(10)
    assert node.requests["latest"] == 3


def test_stream_ends_the_reuse_when_the_clock_is_behind(start, way, enter_round):
    node, client = start(way[0], sign(way[0], 10))
    enter_round(client, 11, -29)
    assert call(client, PAIRS[0]) == way[0].round(10)
    node.prices = sign(way[0], 11)
    assert next(client.stream(PAIRS[1])).round == call(client, PAIRS[0]) == way[0].round(11)


@pytest.mark.parametrize("state", ["current", "late", "unpriced", "bandless", "refused", "down"])
def test_requests_do_not_grow_with_calls(start, state):
    has_bands = state in ("bandless", "refused")
    network = make_network(4, interval=INTERVAL, pairs=list_banded(*PAIRS) if has_bands else PAIRS)
    index = 9 if state == "late" else 10
    prices = [] if state == "unpriced" else sign(network, index)
    node, client = start(network, prices, require_band=state == "refused")
    if state == "down":
        node.faults["latest"] = nodes.reply(503)
    began_s = time.monotonic()
    results = call_in_turn(client, PAIRS * 3) + call_together(client, PAIRS * 6)
    seconds = time.monotonic() - began_s
    reasons = {"unpriced": "unavailable", "down": "unavailable", "refused": "band_missing"}
    assert set(results) == {reasons.get(state, network.round(index))}
    assert node.requests["latest"] <= 10 + 5 * seconds


def test_simultaneous_first_calls_share_requests_of_100_pairs(start):
    pairs = tuple(f"A{number:03}-USD" for number in range(120))
    network = make_network(4, interval=INTERVAL, pairs=pairs)
    node, client = start(network, sign(network, 10))
    assert set(call_together(client, pairs * 2)) == {network.round(10)}
    assert max(map(len, list_requested(node))) == 100


def test_busy_program_gets_a_late_price_when_it_arrives(start, way):
    node, client = start(way[0], sign(way[0], 9))
    assert set(call_in_turn(client, PAIRS[:1] * 10)) == {way[0].round(9)}
    node.prices = sign(way[0], 10)
    deadline = time.monotonic() + 30
    while call(client, PAIRS[0]) != way[0].round(10):
        assert time.monotonic() < deadline
    assert {pair for pairs in list_requested(node) for pair in pairs} == {PAIRS[0]}


def test_slow_poll_does_not_displace_a_newer_price(start, way, advance):
    node, client = start(way[0], sign(way[0], 9))
    arrived = threading.Event()
    released = threading.Event()

    def respond_late(handler):
        body = msgspec.json.encode({"prices": node.prices[:1]})
        arrived.set()
        released.wait(30)
        handler.send(200, body)

    node.faults["latest"] = respond_late
    with ThreadPoolExecutor() as pool:
        finish = start_call(client, PAIRS[0], pool)
        assert arrived.wait(30)
        del node.faults["latest"]
        node.prices = sign(way[0], 10)
        advance(client, 3.1)
        assert call(client, PAIRS[0]) == way[0].round(10)
        released.set()
        assert finish() == call(client, PAIRS[0]) == way[0].round(10)
    assert node.requests["latest"] == 2


def test_calls_for_other_pairs_do_not_prolong_a_result(start, way, advance):
    node, client = start(way[0], sign(way[0], 9))
    assert call(client, PAIRS[0]) == way[0].round(9)
    advance(client, 0.9)
    node.prices = [one for one in sign(way[0], 10) if one["pair"] != PAIRS[1]]
    assert set(call_in_turn(client, PAIRS[1:2] * 3)) == {"unavailable"}
    advance(client, 0.11)
    assert call(client, PAIRS[0]) == way[0].round(10)


def test_shared_results_are_checked_at_each_call(start, way, enter_round):
    """A price without its band is never reused, but its poll is shared for 10 s."""
    network = make_network(4, interval=INTERVAL, pairs=list_banded(PAIRS[0]))
    _, client = start(network, sign(network, 10), max_age=600)
    enter_round(client, 10, 595)
    assert call(client, PAIRS[0]) in (network.round(10), "too_old")
    enter_round(client, 10, 601)
    assert call(client, PAIRS[0]) == "too_old"


def test_pair_without_a_price_cannot_fail_the_others(start, way):
    node, client = start(way[0], sign(way[0], 9))
    priced, unpriced = PAIRS[:2]
    node.prices = [one for one in node.prices if one["pair"] != unpriced]
    node.unknown_pairs = {"NEW-USD"}
    announced = follow(way[0], way[0].round(20), pairs=(*PAIRS, "NEW-USD"))
    node.epochs = list_epochs(way[0], announced)
    expected = [way[0].round(9), "unavailable"]
    assert call_together(client, [priced, "NEW-USD"]) == expected
    assert call_together(client, [priced, unpriced]) == expected


def explore(node, client):
    """Call for so many pairs that the client requests all, and wait until it has their prices."""
    call_in_turn(client, PAIRS[:4])
    call(client, PAIRS[-1])
    for pair in PAIRS[4:-2]:
        before = node.requests["latest"]
        call(client, pair)
        if node.requests["latest"] == before:
            return
    pytest.fail("every pair needed a request")


def test_one_request_serves_all_pairs_of_a_round(start, way, enter_round):
    node, client = start(way[0], sign(way[0], 10))
    explore(node, client)
    node.prices = sign(way[0], 11)
    node.seen.clear()
    enter_round(client, 11)
    assert set(call_in_turn(client, PAIRS)) == {way[0].round(11)}
    assert [pairs for pairs in list_requested(node) if len(pairs) > 1] == [list(PAIRS)]


@pytest.mark.parametrize("reason", ["too_old", "epoch_retired", "wrong_root"])
def test_price_that_was_requested_in_advance_is_checked(start, way, enter_round, advance, reason):
    prices = sign(way[0], 10)
    if reason == "wrong_root":
        prices[-2]["price"] = "1"
    node, client = start(way[0], prices, max_age=600)
    explore(node, client)
    if reason == "epoch_retired":
        node.epochs = list_epochs(way[0], follow(way[0], way[0].round(10)))
    enter_round(client, 10, 601 if reason == "too_old" else 60)
    advance(client, 11)
    assert call(client, PAIRS[-2]) == reason


@pytest.mark.parametrize("is_used", [False, True])
def test_call_does_not_wait_for_an_unpriced_pair(start, way, enter_round, is_used):
    """This node never answers a request with that pair, as if it waited for its database."""
    unpriced, *priced = PAIRS[:12]
    node, client = start(way[0], sign(way[0], 10)[1:])
    node.faults["latest"] = lambda handler: unpriced not in handler.path or nodes.hang(handler)
    with ThreadPoolExecutor() as pool:
        finish = start_call(client, unpriced, pool) if is_used else None
        try:
            assert set(call_together(client, priced)) == {way[0].round(10)}
            node.prices = sign(way[0], 11)[1:]
            enter_round(client, 11)
            assert set(call_in_turn(client, PAIRS[1:20])) == {way[0].round(11)}
        finally:
            node.stopped.set()
        assert finish is None or finish() == "unavailable"


def test_pair_that_a_round_lacks_is_requested_again_in_the_next(start, way, enter_round, advance):
    node, client = start(way[0], sign(way[0], 10)[1:])
    assert call_in_turn(client, PAIRS[1::-1]) == [way[0].round(10), "unavailable"]
    began_s = time.monotonic()
    for _ in range(4):
        advance(client, 2)
        assert call(client, PAIRS[0]) == "unavailable"
    assert node.requests["latest"] <= 3 + (time.monotonic() - began_s) // 2
    node.prices = sign(way[0], 11)
    enter_round(client, 11)
    assert call(client, PAIRS[0]) == way[0].round(11)


@pytest.mark.parametrize("reason", ["too_old", "epoch_retired", None])
def test_last_price_stands_while_the_node_limits_the_rate(start, way, enter_round, advance, reason):
    node, client = start(way[0], sign(way[0], 10), max_age=INTERVAL + 600)
    assert call(client, PAIRS[0]) == way[0].round(10)
    node.faults["latest"] = nodes.reply(429, **{"Retry-After": "3600"})
    enter_round(client, 11)
    began_s = time.monotonic()
    for _ in range(2):
        assert call(client, PAIRS[0]) == way[0].round(10)
        advance(client, 2)
    assert node.requests["latest"] <= 2 + (time.monotonic() - began_s) // 6
    if reason == "epoch_retired":
        node.epochs = list_epochs(way[0], follow(way[0], way[0].round(11)))
    elif reason is None:
        del node.faults["latest"]
        node.prices = sign(way[0], 11)
    enter_round(client, 11, 601 if reason == "too_old" else 60)
    advance(client, 11)
    if reason is None:
        assert call(client, PAIRS[0]) == way[0].round(11)
    else:
        with pytest.raises(ClientError, match="status 429"):
            client.latest(PAIRS[0])


@pytest.mark.parametrize(
    ("count", "interval", "period"), [(50, 10, 90), (130, 600, 600), (130, 60, 150), (50, 10, 600)]
)
def test_periodic_job_needs_few_requests(
    connect, serve, set_clock, advance, *, count, interval, period
):
    pairs = tuple(f"A{number:03}-USD" for number in range(count))
    network = make_network(4, interval=interval, pairs=pairs)
    node = serve(list_epochs(network), [])
    client = connect(node, trust=get_hash(network), timeout=60)
    for run in range(3):
        index = 10 + run * period // interval
        node.prices = sign(network, index)
        node.seen.clear()
        set_clock(client, network.round(index) + 1 - time.time())
        assert [call(client, pair) for pair in pairs] == [network.round(index)] * count
        # On a slow host, calls also request their pairs alone while a first request is under way.
        assert len(list_requested(node)) <= count // 3
        advance(client, period)


def test_node_cannot_withhold_a_price_after_another_has_failed(
    connect, serve, way, enter_round, advance
):
    (network,) = way
    honest = serve(list_epochs(network), sign(network, 9))
    liar = serve(list_epochs(network), sign(network, 10)[1:])
    client = connect(honest, liar, trust=get_hash(network), timeout=60)
    enter_round(client, 10)
    assert call(client, PAIRS[0]) == network.round(9)
    assert call(client, PAIRS[1]) == network.round(10)
    honest.faults["latest"] = nodes.reply(503)
    advance(client, 2)
    assert call(client, PAIRS[0]) == "unavailable"
    del honest.faults["latest"]
    honest.prices = sign(network, 10)
    advance(client, 2)
    assert call(client, PAIRS[0]) == network.round(10)


def test_lone_node_cannot_withhold_a_price_for_a_whole_round(start, way, advance):
    node, client = start(way[0], sign(way[0], 10)[1:])
    assert call(client, PAIRS[1]) == way[0].round(10)
    assert call(client, PAIRS[0]) == "unavailable"
    node.prices = sign(way[0], 10)
    advance(client, 10)
    assert call(client, PAIRS[0]) == way[0].round(10)


def test_oversized_price_is_not_kept(start, way):
    prices = sign(way[0], 10)
    prices[0]["document"] = prices[1]["id"] = "0" * 200_000
    _, client = start(way[0], prices)
    assert call(client, PAIRS[0]) == way[0].round(10)
    with pytest.raises(ClientError, match="exceeds 128 KiB"):
        client.latest(PAIRS[1])


def test_caller_cannot_change_the_price_of_another(start, way):
    _, client = start(way[0], sign(way[0], 10))
    price = client.latest(PAIRS[0])
    if isinstance(client, JsClient):
        client.call("spoilLatest", PAIRS[0])
    else:
        with pytest.raises(AttributeError):
            price.signers = ()
    assert client.latest(PAIRS[0]) == price


def test_loop_of_reused_prices_lets_other_tasks_run(start, way):
    node, client = start(way[0], sign(way[0], 10))
    client.latest(PAIRS[0])
    assert call_until_timer(client, PAIRS[0], 2_000) < 2_000
    assert node.requests["latest"] == 1
