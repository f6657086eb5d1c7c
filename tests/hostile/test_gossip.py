"""Who is let in gossips nonsense, too much, and the same again: prices flow, and memory is flat."""

from __future__ import annotations

import pytest

from hostile.attack_process import Attack
from hostile.hostile_network import HostileNetwork

WHO = pytest.mark.parametrize("is_stranger", [False, True], ids=["member", "stranger"])


def name(is_stranger: bool) -> str:
    return "a stranger" if is_stranger else "a member"


@WHO
@pytest.mark.long
def test_one_frame_of_thousands_of_messages_stops_nobody(
    network: HostileNetwork, is_stranger: bool
) -> None:
    tiny = Attack("send_tiny_messages", {"messages": 4500}, is_stranger=is_stranger)
    network.attack(f"{name(is_stranger)}: one frame of 4,500 messages", tiny)


@pytest.mark.parametrize(("is_stranger", "rate"), [(False, 20), (False, 200), (True, 200)], ids=str)
@pytest.mark.long
def test_prices_flow_while_somebody_sends_empty_messages(
    network: HostileNetwork, is_stranger: bool, rate: int
) -> None:
    empty = Attack("flood", {"kind": "empty", "rate": rate}, is_stranger=is_stranger)
    network.attack(f"{name(is_stranger)}: {rate} empty messages a second", empty)


@pytest.mark.parametrize(
    ("kind", "rate"), [("badly signed", 200), ("subscriptions", 5), ("control", 10)]
)
@pytest.mark.long
def test_prices_flow_while_a_member_floods(network: HostileNetwork, kind: str, rate: int) -> None:
    network.attack(
        f"a member: {rate} frames a second, {kind}", Attack("flood", {"kind": kind, "rate": rate})
    )


@pytest.mark.parametrize("kind", ["observations", "votes", "proposals"])
@pytest.mark.long
def test_prices_flow_while_strangers_speak_in_a_members_name(
    network: HostileNetwork, kind: str
) -> None:
    """Who does is cut off at once, and comes back as somebody else."""
    flood = Attack("flood", {"kind": kind, "rate": 20}, is_stranger=True)
    network.attack(f"strangers: {kind} in a member's name", flood)


@pytest.mark.long
def test_prices_flow_while_a_member_that_has_a_vote_floods(network: HostileNetwork) -> None:
    """Validly signed: 4 observations and 16 votes a message, of the round that goes on."""
    flood = Attack("flood", {"kind": "observations and votes", "rate": 20}, has_vote=True)
    network.attack("a member with a vote: 400 observations and votes a second", flood)


@pytest.mark.long
def test_nobody_is_blamed_for_passing_on_a_padded_message(network: HostileNetwork) -> None:
    padded = Attack("flood", {"kind": "padded", "rate": 1})
    network.attack("a member: one message a second, padded to a full frame", padded)


def test_nobody_is_blamed_for_what_somebody_else_replays(network: HostileNetwork) -> None:
    network.attack(
        "a member: others' messages again, 200 a second", Attack("replay", {"rate": 200})
    )


@pytest.mark.long
def test_who_wants_a_message_thousands_of_times_is_not_given_it_so_often(
    network: HostileNetwork,
) -> None:
    wanted = Attack("want_one_message", {"times": 2688})
    network.attack("a member: wants 900 KB 2,688 times", wanted)


def test_prices_flow_while_a_member_asks_everything_all_the_time(network: HostileNetwork) -> None:
    asked = Attack("ask_everything", {"rate": 200})
    network.attack("a member: 200 questions a second, no answer read", asked)
