"""Repair scheduling in isolation: which report to request, from which peer, and when."""

from __future__ import annotations

from gossip_price.core.limits import (
    HEARTBEAT_MS,
    OPEN_IDS_MAX,
    REPAIR_BACKOFF_MAX_MS,
    REPAIR_HEDGE_MS,
    REPAIR_REQUESTS_MAX,
    REPAIR_RETRY_MS,
)
from gossip_price.core.sync.repair import Repair

ONE = b"1" * 32
TWO = b"2" * 32


def lack_all(_id: bytes, bits: int) -> int:
    return bits


def lack_none(_id: bytes, _bits: int) -> int:
    return 0


def test_no_request_before_the_gossip_delay_expires() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 1_000)
    assert repair.get_deadline_ms() == 1_000
    assert repair.take_request(lack_all, 999) is None
    assert repair.take_request(lack_all, 1_000) == ("a", ONE)
    assert repair.has_request_in_flight("a")
    assert repair.get_deadline_ms() is None


def test_no_request_for_data_that_gossip_delivered_meanwhile() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 1_000)
    assert repair.take_request(lack_none, 1_000) is None
    assert repair.get_deadline_ms() is None


def test_later_claims_neither_postpone_nor_cancel_pending_ones() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 500)
    repair.add_claims("a", {TWO: 0b1}, 1_500)
    assert repair.take_request(lack_all, 500) == ("a", ONE)
    # The same holds for claims that arrive while a request is in flight.
    repair.add_claims("a", {ONE: 0b1}, 2_000)
    repair.handle_response("a", 0b1, 600)
    assert repair.get_deadline_ms() == 700
    assert repair.take_request(lack_all, 700) == ("a", TWO)


def test_claim_with_an_earlier_deadline_advances_the_request() -> None:
    repair = Repair()
    repair.add_claims("a", {TWO: 0b1}, 1_500)
    repair.add_claims("a", {ONE: 0b1}, 700)
    assert repair.get_deadline_ms() == 700


def test_request_is_hedged_when_the_first_peer_does_not_respond() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b01}, 0)
    repair.add_claims("b", {ONE: 0b10}, 20)
    assert repair.take_request(lack_all, 0) == ("a", ONE)
    assert repair.take_request(lack_all, 20) is None
    assert repair.get_deadline_ms() == REPAIR_HEDGE_MS
    assert repair.take_request(lack_all, REPAIR_HEDGE_MS) == ("b", ONE)


def test_another_peer_is_tried_after_the_first_fails() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 0)
    repair.add_claims("b", {ONE: 0b1, TWO: 0b1}, 0)
    assert repair.take_request(lack_all, 0) == ("a", ONE)
    assert repair.take_request(lack_all, 0) == ("b", TWO)
    repair.take_failure("a", 50, is_peer_fault=True)
    repair.handle_response("b", 0b1, 60)
    assert repair.take_request(lack_all, 160) == ("b", ONE)


def test_concurrent_requests_are_limited_per_peer_and_in_total() -> None:
    repair = Repair()
    for number in range(REPAIR_REQUESTS_MAX + 2):
        repair.add_claims(f"peer {number}", {bytes([number]) * 32: 0b1, ONE: 0b1}, 0)
    taken = [repair.take_request(lack_all, 5_000) for _ in range(REPAIR_REQUESTS_MAX + 2)]
    assert [request is not None for request in taken] == [True] * REPAIR_REQUESTS_MAX + [False] * 2
    assert len({request[0] for request in taken if request}) == REPAIR_REQUESTS_MAX
    assert repair.get_deadline_ms() is None
    repair.take_failure("peer 0", 6_000, is_peer_fault=False)
    assert repair.get_deadline_ms() is not None


def test_request_waits_while_the_peer_has_another_in_flight() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 0)
    assert repair.take_request(lack_all, 0, {"a"}) is None
    due_ms = repair.get_deadline_ms()
    assert due_ms is not None
    assert repair.take_request(lack_all, due_ms) == ("a", ONE)


def test_successful_response_is_promptly_followed_by_the_next_request() -> None:
    repair = Repair()
    many = {number.to_bytes(32, "big"): 0b1 for number in range(20)}
    repair.add_claims("a", many, 0)
    requested: list[bytes] = []
    now_ms = 0
    while request := repair.take_request(lack_all, now_ms):
        requested.append(request[1])
        repair.handle_response("a", 0b1, now_ms)
        now_ms = repair.get_deadline_ms() or now_ms
    assert requested == list(many)
    assert now_ms <= 2_000


def test_same_claim_is_retried_only_after_a_delay_or_with_new_signers() -> None:
    repair = Repair()

    def is_requested(claimed: int, now_ms: int) -> bool:
        repair.add_claims("a", {ONE: claimed}, now_ms)
        request = repair.take_request(lack_all, now_ms)
        if request is not None:
            repair.handle_response("a", claimed, now_ms)
            assert repair.take_request(lack_all, now_ms + 100) is None
        return request is not None

    assert is_requested(0b01, 0)
    assert not is_requested(0b01, 5_000)
    assert is_requested(0b11, 10_000)
    assert not is_requested(0b11, 15_000)
    assert is_requested(0b11, 10_000 + REPAIR_RETRY_MS)


def test_backoff_doubles_until_the_peer_delivers_a_claim() -> None:
    repair = Repair()
    waits = []
    now_ms = 0
    for number in range(10):
        repair.add_claims("a", {bytes([number]) * 32: 0b1}, now_ms)
        due_ms = repair.get_deadline_ms()
        assert due_ms is not None
        waits.append(due_ms - now_ms)
        now_ms = due_ms
        assert repair.take_request(lack_all, now_ms) is not None
        repair.handle_response("a", 0, now_ms)
    assert waits[:4] == [0, HEARTBEAT_MS, 2 * HEARTBEAT_MS, 4 * HEARTBEAT_MS]
    assert waits[-1] == REPAIR_BACKOFF_MAX_MS
    now_ms += REPAIR_BACKOFF_MAX_MS
    repair.add_claims("a", {ONE: 0b1}, now_ms)
    assert repair.take_request(lack_all, now_ms) is not None
    repair.handle_response("a", 0b1, now_ms)
    repair.add_claims("a", {TWO: 0b1}, now_ms)
    assert repair.take_request(lack_all, now_ms + 100) is not None
    # The backoff was reset, so the next failure gets the initial delay.
    now_ms += 100
    repair.handle_response("a", 0, now_ms)
    repair.add_claims("a", {bytes(32): 0b1}, now_ms)
    assert repair.get_deadline_ms() == now_ms + HEARTBEAT_MS


def test_fewer_signers_than_claimed_causes_backoff() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b11}, 0)
    repair.take_request(lack_all, 0)
    repair.handle_response("a", 0b01, 0)
    repair.add_claims("a", {TWO: 0b1}, 0)
    assert repair.get_deadline_ms() == HEARTBEAT_MS


def test_unreachable_peer_is_retried_after_its_next_heartbeat() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 0)
    repair.take_request(lack_all, 0)
    repair.take_failure("a", 1, is_peer_fault=False)
    assert repair.get_deadline_ms() is None
    repair.add_claims("a", {ONE: 0b1}, 5_000)
    assert repair.take_request(lack_all, 5_000) == ("a", ONE)


def test_failed_request_is_not_retried_without_a_new_claim() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 0)
    repair.take_request(lack_all, 0)
    repair.take_failure("a", 5_000, is_peer_fault=True)
    assert repair.get_deadline_ms() is None


def test_claims_per_peer_are_bounded() -> None:
    repair = Repair()
    for beat in range(10):
        ids = [(beat * OPEN_IDS_MAX + place).to_bytes(32, "big") for place in range(OPEN_IDS_MAX)]
        repair.add_claims("a", dict.fromkeys(ids, 0b1), 1_000)
    requested = set()
    now_ms = 1_000
    while request := repair.take_request(lack_all, now_ms):
        requested.add(request[1])
        repair.handle_response("a", 0b1, now_ms)
        now_ms += 100
    assert requested == set(ids)


def test_removed_member_is_forgotten_after_its_request_completes() -> None:
    repair = Repair()
    repair.add_claims("a", {ONE: 0b1}, 0)
    repair.add_claims("b", {TWO: 0b1}, 9_000)
    repair.take_request(lack_all, 0)
    repair.forget_all_but(frozenset())
    assert repair.has_request_in_flight("a")
    assert repair.get_deadline_ms() is None
    repair.handle_response("a", 0, 1)
    repair.forget_all_but(frozenset())
    repair.add_claims("a", {ONE: 0b1}, 2)
    assert repair.take_request(lack_all, 2) == ("a", ONE)
