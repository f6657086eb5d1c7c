"""The rounds and events that a node reports, driven by a simulated network."""

from __future__ import annotations

import asyncio
from itertools import count

from msgspec import to_builtins

from gossip_price.api import make_app, make_round_routes
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import format_address
from gossip_price.readmodel.live import EventRing, LiveBoard, PresenceWatch
from gossip_price.readmodel.live.rounds import RoundBook
from support.api.api_node import connect
from support.api.observed_world import ObservedWorld
from support.protocol.crafted import get_leaders
from support.protocol.networks import PAIR, PRICE, START, SampleNetwork, make_network
from support.sources.simulated_loop import SimulatedLoop, simulate

NETWORK = make_network(4)
MEMBERS = [format_address(address) for address in NETWORK.document.addresses]
DEVIATING_MEMBER = 3


def observe_price(member: int, unix_s: int) -> int:
    """Return a member's observed price. Three nearly agree, and the fourth is 5% higher."""
    return PRICE * 21 // 20 if member == DEVIATING_MEMBER else PRICE + member * 10**17


async def test_a_round_goes_from_observing_to_stored() -> None:
    world = ObservedWorld(NETWORK, fetch_ms=900, latency_ms=200)
    states: list[str] = []
    for tenths in range(430):
        world.run_until_ms(START * 1000 + tenths * 100)
        (seen,) = [one for one in await world.fetch_rounds() if one["round"] == START]
        states += [] if states[-1:] == [seen["state"]] else [seen["state"]]
    # Node 0 is this round's database writer.
    assert states == ["observing", "signing", "proven", "settled", "stored"]


async def test_rounds_of_a_clock_that_was_ahead_disappear_after_its_correction() -> None:
    world = ObservedWorld(NETWORK, price=lambda member, unix_s: PRICE)
    world.run_until(START + 5)
    world.nodes[0].clock_error_ms = 8 * 3_600_000
    world.run_until(START + 25)
    assert (await world.fetch_rounds())[0]["round"] > START + 8 * 3_600
    world.nodes[0].clock_error_ms = 0
    world.market.price = lambda member, unix_s: PRICE * (member + 1)
    world.run_until(START + 44)
    assert (await world.fetch_rounds())[0]["round"] == START + 30
    assert world.board is not None
    disagreement = world.board.get_disagreement()
    assert disagreement is not None
    assert disagreement.round == START + 30


async def test_proven_round_lists_observations_signers_and_settle_time() -> None:
    world = ObservedWorld(NETWORK, price=observe_price)
    world.run_until(START + 5)
    (seen,) = await world.fetch_rounds(limit=1)
    assert (seen["round"], seen["state"], seen["needed"]) == (START, "proven", 3)
    assert seen["time"] == "2027-01-16T00:00:00Z"
    assert seen["observed"] == [
        {"member": member, "price": price}
        for member, price in zip(MEMBERS, ("2500", "2500.1", "2500.2", "2625"), strict=True)
    ]
    (report,) = seen["reports"]
    assert report["price"] == "2500.15", "the median"
    assert sorted(report["signers"]) == sorted(MEMBERS)
    assert report["settlesAt"] > report["provenAt"] > seen["time"][:-1]
    assert (report["settledAt"], report["storedAt"]) == (None, None)


async def test_receipt_alone_does_not_mark_round_as_stored() -> None:
    world = ObservedWorld(NETWORK)
    world.run_until(START + 60)
    ours = {
        diagnostic.round for diagnostic in world.nodes[0].get_diagnostics(DiagnosticKind.STORED)
    }
    receipts = {
        diagnostic.round: diagnostic.member
        for diagnostic in world.nodes[0].get_diagnostics(DiagnosticKind.RECEIPT)
    }
    assert ours ^ receipts.keys()
    rounds = {one["round"]: one for one in await world.fetch_rounds(limit=100)}
    for round_ in ours | receipts.keys():
        (report,) = rounds[round_]["reports"]
        assert rounds[round_]["state"] == ("stored" if round_ in ours else "settled")
        assert (report["storedAt"] is not None) == (round_ in ours)
        assert report["receipts"] == [
            format_address(receipts[one]) for one in receipts if one == round_
        ]


async def test_round_without_observations_is_lost_with_reason() -> None:
    world = ObservedWorld(NETWORK, price=lambda member, unix_s: None)
    world.run_until(START + 120)
    rounds = await world.fetch_rounds(limit=100)
    lost = {one["round"]: one["reason"] for one in rounds if one["state"] == "lost"}
    assert lost[START] == "no_price"
    assert world.list_events("lost")[0]["reason"] == "no_price"


async def test_each_step_emits_one_event_in_order() -> None:
    world = ObservedWorld(NETWORK, price=observe_price)
    world.run_until(START + 40)
    first = [(name, data) for name, data in world.events if data.get("round") == START]
    names = [name for name, _ in first]
    assert sorted(names[:4]) == ["observation"] * 4
    assert names[4:6] == ["proposal", "signature"]
    assert sorted(names[6:-2]) == ["proven", *["signature"] * 3]
    assert names[-2] == "settled"
    assert names[-1] in ("stored", "receipt")
    signatures = [data for name, data in first if name == "signature"]
    assert sorted(data["member"] for data in signatures) == sorted(MEMBERS)
    assert [data["signers"] for data in signatures] == [1, 2, 3, 4]
    assert {data["price"] for name, data in first if name == "observation"} >= {"2625", "2500"}
    assert {data["price"] for name, data in first if name != "observation"} == {"2500.15"}
    leader = MEMBERS[get_leaders(NETWORK, 0)[0]]
    assert next(data for name, data in first if name == "proposal")["member"] == leader


async def test_tracks_each_members_deviation_from_agreed_price() -> None:
    world = ObservedWorld(NETWORK, price=observe_price)
    world.run_until(START + 45 + 31)
    assert world.board is not None
    deviations = world.board.get_deviations()
    found = [deviations[address] for address in NETWORK.document.addresses]
    assert [round(one.ratio, 5) for one in found] == [-0.00006, -0.00002, 0.00002, 0.04994]
    assert [one.rounds_off for one in found] == [0, 0, 0, 4]
    assert {one.pair for one in found} == {PAIR}


async def test_responses_for_one_of_many_pairs_stay_small() -> None:
    pairs = tuple(f"C{number:03}-USD" for number in range(200))
    network = make_network(4, pairs=pairs)
    board, ring = make_board(START, network)
    prices = tuple(PRICE + number * 10**18 for number in range(200))
    observe(board, network, prices)
    client = connect(make_app(make_round_routes(board)))
    response = await client.get("/api/v1/rounds?pair=C007-USD")
    (seen,) = response.json()["rounds"]
    assert [one["price"] for one in seen["observed"]] == ["2507"]
    assert len(response.content) < 500
    events = ring.read("C042-USD", 0, ring.last)
    assert events is not None
    assert b'"price":"2542"' in events
    assert len(events) < 300
    for query, words in (
        ("", "required because the network has more than 64 pairs"),
        ("?pair=X-USD", "invalid value 'X-USD'"),
    ):
        refused = await client.get(f"/api/v1/rounds{query}")
        assert (refused.status_code, refused.json()["parameter"]) == (400, "pair")
        assert words in refused.json()["detail"]


async def test_proven_round_has_null_price_for_unpriced_pair() -> None:
    network = make_network(4, pairs=("AAA-USD", "BBB-USD"))
    board, _ = make_board(START, network)
    signed = network.signed(prices=(PRICE, 0))
    diagnostic = Diagnostic(
        DiagnosticKind.PROVEN,
        epoch=network.document.hash,
        round=START,
        id=network.compute_id(signed.report),
        prices=(PRICE, 0),
    )
    board.observe(diagnostic)
    results = [
        to_builtins(board.describe_rounds(pair, 1).rounds[0]) for pair in network.document.pairs
    ]
    assert [one["state"] for one in results] == ["proven", "proven"]
    assert [one["reports"][0]["price"] for one in results] == ["2500", None]


def test_presence_checks_notify_only_on_change() -> None:
    results: list[str] = []
    watch = PresenceWatch(lambda: results.append("network"), count_changes=iter((0, 1, 1)).__next__)
    for _ in range(3):
        watch.check()
    assert results == ["network"], "only the second check found a change"


def test_connections_that_change_together_share_one_prompt_notification() -> None:
    async def main(loop: SimulatedLoop) -> list[float]:
        times: list[float] = []
        watch = PresenceWatch(lambda: times.append(loop.time()), count_changes=count(1).__next__)
        for pause_s in (0.25, 2, 2):
            watch.check_soon()
            await asyncio.sleep(pause_s)
        return times

    assert simulate(main) == [1, 3.25]


async def test_restarted_node_shows_signers_of_report_proven_earlier() -> None:
    world = ObservedWorld(NETWORK)
    world.run_until(START + 10)
    world.board = None
    world.restart(0)
    world.run_until(START + 45)
    (seen,) = [one for one in await world.fetch_rounds(limit=100) if one["round"] == START]
    (report,) = seen["reports"]
    assert sorted(report["signers"]) == sorted(MEMBERS)
    assert (report["provenAt"], report["settledAt"] is None) == (None, False)


def make_board(wall_s: int, network: SampleNetwork = NETWORK) -> tuple[LiveBoard, EventRing]:
    ring = EventRing(1)
    chain = EpochChain([network.document])
    board = LiveBoard(
        ring,
        get_chain=lambda: chain,
        find_settled=lambda id_: None,
        wall_ms=lambda: wall_s * 1000,
    )
    return board, ring


def observe(
    board: LiveBoard, network: SampleNetwork, prices: tuple[int, ...], start: int = START
) -> None:
    """Deliver an observation by member 0 to the board."""
    document = network.document
    member = document.addresses[0]
    board.observe(
        Diagnostic(
            DiagnosticKind.OBSERVED, epoch=document.hash, round=start, member=member, prices=prices
        )
    )


def test_catching_up_on_old_rounds_emits_no_events() -> None:
    board, ring = make_board(START + 7 * 86_400)
    for index in range(1_000):
        id_ = index.to_bytes(32, "big")
        board.observe(
            Diagnostic(DiagnosticKind.PROVEN, round=NETWORK.round(index), id=id_, prices=(PRICE,))
        )
    assert ring.last == 0


def test_ignores_invalid_rounds_and_malformed_or_repeated_observations() -> None:
    board, ring = make_board(START + 15)
    for start in (START + 1, START + 900, 0):
        observe(board, NETWORK, (PRICE,), start)
    observe(board, NETWORK, (PRICE, PRICE))
    assert ring.last == 0
    for price in (PRICE, 2 * PRICE):  # Only the first observation counts.
        observe(board, NETWORK, (price,))
    assert ring.last == 1


def test_oldest_round_is_evicted_and_not_added_again() -> None:
    book = RoundBook(rounds_max=3)
    for start in (30, 15, 45, 60):
        book.add(NETWORK.document, start)
    assert [seen.start for seen in book] == [60, 45, 30]
    assert book.add(NETWORK.document, 15) is None


def test_price_limit_reduces_number_of_rounds_kept() -> None:
    book = RoundBook(prices_max=20)
    for start in range(10):
        book.add(NETWORK.document, start)
    # Each round has five prices: four observations and the agreed price.
    assert [seen.start for seen in book] == [9, 8, 7, 6]
