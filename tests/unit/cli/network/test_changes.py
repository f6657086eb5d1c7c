"""A change keeps every value that it does not name, or says why it cannot."""

from __future__ import annotations

from itertools import product

import pytest
from msgspec.structs import asdict, replace

from gossip_price.cli.network.changes import Change, find_target
from gossip_price.network.document import Document, DocumentError, Member
from gossip_price.network.epochs import EpochChain
from gossip_price.network.planner import plan_next
from support.protocol.networks import make_network

NEW = make_network(4, seed="new").document.members
#: Every value differs from its default.
CHOSEN = replace(
    make_network(7, minimum_signers=6, faulty=1, interval=420, start=0).document,
    skew=5,
    fallback_delay=4,
    settle=7,
    settle_cap=50,
    max_deviation=33,
)


def carry_out(epochs: list[Document], change: Change) -> list[Document]:
    """Repeat the request, as its user does, until its last epoch is appended."""
    while True:
        target = find_target(epochs, change).document
        now_s = epochs[-1].start + 1
        plan = plan_next(epochs[-1], target, is_proven=True, now_s=now_s, is_resumable=True)
        assert plan.document is not None
        epochs = [*EpochChain([*epochs, plan.document]).documents]
        if len(plan.steps) == 1:
            return epochs


def swap(document: Document, added: int, removed: int, **values: int) -> Change:
    leaving = [member.address for member in document.members[:removed]]
    return Change(add=NEW[:added], remove=leaving, values=values)


def list_changed(before: Document, after: Document) -> set[str]:
    changed = {name for name, value in asdict(after).items() if value != getattr(before, name)}
    return changed - {"epoch", "previous", "start"}


@pytest.mark.parametrize(
    ("change", "name"),
    [
        (Change(values={"interval": 10}), "interval"),
        (Change(values={"interval": 600}), "interval"),  # by way of 1m, whose default skew is 5
        (Change(values={"settle": 20}), "settle"),
        (Change(values={"max_deviation": 200}), "max_deviation"),
        (Change(values={"minimum_signers": 7}), "minimum_signers"),
        (Change(values={"protocol": 2}), "protocol"),
        (Change(pairs=["BTC-USD"]), "pairs"),
        (swap(CHOSEN, 1, 0), "members"),
        (swap(CHOSEN, 0, 1), "members"),
        (swap(CHOSEN, 3, 3), "members"),
    ],
)
def test_only_the_named_value_changes(change: Change, name: str) -> None:
    epochs = carry_out([CHOSEN], change)
    assert list_changed(CHOSEN, epochs[-1]) == {name}
    for step in epochs[:-1]:
        assert list_changed(CHOSEN, step) <= {name, "minimum_signers"}
        assert step.minimum_signers >= 6


@pytest.mark.parametrize(
    ("before", "added", "removed", "named", "after"),
    [
        ((3, 4), 1, 0, {}, (4, 5, 1)),
        ((3, 4), 3, 0, {}, (5, 7, 2)),
        ((3, 4), 1, 1, {}, (3, 4, 1)),
        ((3, 3), 1, 0, {}, (3, 4, 1)),
        ((3, 4), 0, 1, {}, (3, 3, 1)),
        ((4, 5), 0, 1, {}, (3, 4, 1)),
        ((4, 6), 1, 1, {}, (4, 6, 1)),
        ((5, 7), 0, 1, {}, (5, 6, 2)),
        ((5, 7), 0, 2, {}, (4, 5, 1)),
        ((5, 7), 0, 1, {"minimum_signers": 4}, (4, 6, 1)),
        ((6, 7), 1, 0, {}, (6, 8, 2)),
        ((6, 7), 3, 0, {}, (7, 10, 3)),
        ((6, 7), 0, 1, {}, (6, 6, 2)),
        ((6, 7), 0, 3, {}, (4, 4, 1)),
        ((4, 6), 0, 0, {"faulty": 2}, (5, 6, 2)),
    ],
)
def test_threshold_and_faulty_after_a_change_of_members(
    before: tuple[int, int], added: int, removed: int, named: dict[str, int], after: tuple[int, ...]
) -> None:
    first = make_network(before[1], minimum_signers=before[0]).document
    change = swap(first, added, removed, **named)
    last = carry_out([first], change)[-1]
    assert (last.minimum_signers, len(last.members), last.faulty) == after
    unnamed = list_changed(first, last) - {"members", *named}
    assert find_target([first], change).reasons.keys() == unnamed


@pytest.mark.parametrize("count", range(4, 11))
def test_repeating_a_request_reaches_the_target_that_it_first_printed(count: int) -> None:
    default = make_network(count).document
    for threshold, added, removed in product(
        range(default.minimum_signers, count + 1), range(1, 4), range(3)
    ):
        first = replace(default, minimum_signers=threshold)
        change = swap(first, added, removed)
        last = carry_out([first], change)[-1]
        assert not list_changed(find_target([first], change).document, last)


def test_durations_at_their_default_follow_with_a_reason() -> None:
    first = make_network(4, interval=420, start=0, skew=21).document
    change = Change(values={"interval": 600, "settle": 5})
    last = carry_out([first], change)[-1]
    assert (last.skew, last.fallback_delay, last.settle_cap) == (30, 10, 15)
    assert find_target([first], change).reasons.keys() == {"skew", "settle_cap"}
    assert find_target([CHOSEN], Change(values={"settle": 60})).document.settle_cap == 60


def test_chosen_skew_survives_an_interval_whose_default_it_is() -> None:
    epochs = [replace(CHOSEN, skew=30)]
    for interval in (600, 420):
        epochs = carry_out(epochs, Change(values={"interval": interval}))
    assert {document.skew for document in epochs} == {30}


@pytest.mark.parametrize(("added", "removed"), [(0, 1), (2, 2)])
def test_finished_removal_is_an_error_however_many_epochs_it_took(added: int, removed: int) -> None:
    first = make_network(5).document
    change = swap(first, added, removed)
    with pytest.raises(DocumentError, match="is not a member of epoch"):
        find_target(carry_out([first], change), change)


def test_later_choice_is_not_mistaken_for_an_intermediate_epoch() -> None:
    first = make_network(4).document
    epochs = carry_out([first], swap(first, 1, 0, minimum_signers=5))
    target = find_target(epochs, swap(first, 1, 1))
    assert (target.origin.epoch, target.document.minimum_signers) == (2, 4)


MEMBER = CHOSEN.members[0]


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (Change(remove=[NEW[0].address]), "is not a member of epoch 1"),
        (Change(remove=[MEMBER.address] * 2), "is given 2 times"),
        (Change(add=[MEMBER], remove=[MEMBER.address]), "is also given to --remove"),
        (Change(add=[NEW[0], NEW[0]]), "is given 2 times"),
        (Change(add=[NEW[0], Member(NEW[1].address, NEW[0].peer_id)]), "is given 2 times"),
        (Change(add=[Member(NEW[0].address, MEMBER.peer_id)]), "its own identity key"),
        (Change(add_pairs=["ETH-USD"], remove_pairs=["ETH-USD"]), "is also given"),
        (Change(remove_pairs=["ETH-UDS"]), "has no pair ETH-UDS, only ETH-USD"),
        (Change(pairs=["A1-USD", "A1-USD"]), "is given 2 times"),
        (swap(CHOSEN, 0, 7), "no member would remain"),
        (Change(values={"minimum_signers": 0}), "minimumSigners: got 0"),
        (Change(values={"faulty": 4}), "--faulty: got 4, which needs at least 9 members"),
    ],
)
def test_rejects_impossible_request(change: Change, expected: str) -> None:
    with pytest.raises(DocumentError, match=expected):
        find_target([CHOSEN], change)


@pytest.mark.parametrize("remove", [[], [MEMBER.address]])
def test_adding_a_current_address_replaces_its_peer_id(remove: list[str]) -> None:
    moved = Member(MEMBER.address, NEW[0].peer_id)
    last = carry_out([CHOSEN], Change(add=[moved], remove=remove))[-1]
    assert last.members == (moved, *CHOSEN.members[1:])
    assert list_changed(CHOSEN, last) == {"members"}


def test_adding_what_exists_only_warns() -> None:
    target = find_target([CHOSEN], Change(add=[MEMBER], add_pairs=["ETH-USD"]))
    assert target.document == CHOSEN
    assert target.warnings == (
        f"--add: {MEMBER.address} is already a member of epoch 1",
        "--add-pair: epoch 1 already has ETH-USD",
    )


def test_request_that_lists_current_members_returns_to_its_threshold() -> None:
    first = make_network(4).document
    change = Change(add=[*first.members[1:], NEW[0]], remove=[first.members[0].address])
    assert [one.minimum_signers for one in carry_out([first], change)] == [3, 4, 3]
