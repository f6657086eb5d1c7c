"""The form, sequence numbers and deduplication of pubsub messages, which both transports share."""

from __future__ import annotations

import time
from types import SimpleNamespace
from typing import Any

import pytest

from gossip_price.adapters.libp2p import gossip_rules
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.gossip_rules import MessageRules, Topic
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.schemas import PubsubMessage
from support.p2p.p2p_network import admit_all, secret

AUTHOR = Identity(secret(2))


def make_rules() -> MessageRules:
    return MessageRules(Identity(secret(1)), {"topic": Topic(admit_all, print)}, Counters())


def sign(at_s: int = 1, **changes: Any) -> Any:
    fields = {"from_id": AUTHOR.id, "seqno": (at_s * 10**9).to_bytes(8), "topicIDs": ["topic"]}
    message = PubsubMessage(**fields | changes)
    message.signature = AUTHOR.sign(b"libp2p-pubsub:" + message.SerializeToString())
    return message


@pytest.mark.parametrize(
    "changes",
    [
        {"seqno": bytes(7)},
        {"topicIDs": ["topic", "topic"]},
        {"from_id": AUTHOR.id[:3] + b"\x03" + AUTHOR.id[4:]},
    ],
    ids=["short seqno", "two topics", "key of type ECDSA"],
)
def test_validly_signed_message_of_the_wrong_form_is_dropped(changes: dict[str, Any]) -> None:
    assert make_rules().validate(sign(**changes), "forwarder") is None


def test_forgery_is_dropped_and_does_not_displace_the_real_message() -> None:
    rules = make_rules()
    forged = sign()
    forged.data = b"altered"
    assert [rules.validate(one, "forwarder") for one in (forged, sign())] == [None, AUTHOR.peer]


def test_second_copy_of_a_message_is_dropped() -> None:
    rules = make_rules()
    assert [rules.validate(sign(), peer) for peer in ("first", "second")] == [AUTHOR.peer, None]


def test_only_the_author_can_move_its_replay_window_back() -> None:
    rules = make_rules()
    assert rules.validate(sign(1000), "forwarder")
    assert not rules.validate(sign(100), "forwarder")
    assert rules.validate(sign(100), AUTHOR.peer)
    assert rules.validate(sign(101), "forwarder")


def test_sequence_number_increases_if_the_clock_does_not(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(time_ns=iter([50, 50, 10, 90]).__next__, monotonic=time.monotonic)
    monkeypatch.setattr(gossip_rules, "time", clock)
    rules = make_rules()
    assert [int.from_bytes(rules.sign("topic", b"").seqno) for _ in range(4)] == [50, 51, 52, 90]
