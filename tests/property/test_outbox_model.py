"""The outbox sends each item exactly once, in messages within the receivers' limits."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core import events as ev
from gossip_price.core.limits import MESSAGE_BYTES_MAX, RECEIPT_LINGER_MS
from gossip_price.core.outbox import Outbox
from gossip_price.core.signing import Signing
from gossip_price.core.step import StepEffects
from gossip_price.core.wire import Envelope, decode
from gossip_price.network.document import MEMBER_PAIRS_MAX
from gossip_price.proofs.types import Observation, SignedReport, pack_prices
from support.project.property_settings import examples
from support.protocol.crafted import Part, make_heartbeat, make_receipt
from support.protocol.networks import make_network

EXAMPLES = examples(60)
NETWORK = make_network(4)
REPORT = NETWORK.report()
RECEIPT = make_receipt(NETWORK, 0, [bytes([number]) * 32 for number in range(256)])
PARTS: list[Part] = [
    NETWORK.observation(0),
    NETWORK.signed(members=(0,)),
    NETWORK.vote(REPORT, 0),
    RECEIPT,
    make_heartbeat(NETWORK, 0),
]
#: The maximum number of each entry of PARTS per message.
MOST = (1, 1, 16, 16, 4)


def publish(outbox: Outbox, effects: StepEffects) -> list[Envelope]:
    """Flush the outbox and return the envelopes that it sent."""
    outbox.publish()
    messages = [one.data for one in effects.take() if isinstance(one, ev.Publish)]
    assert all(len(message) <= MESSAGE_BYTES_MAX for message in messages)
    return [decode(message) for message in messages]


def list_parts(envelope: Envelope) -> list[Part]:
    return [
        *envelope.observations, *envelope.proposals, *envelope.votes, *envelope.receipts,
        *envelope.heartbeats,
    ]  # fmt: skip


@EXAMPLES
@given(st.lists(st.sampled_from(PARTS), max_size=60))
def test_each_item_is_sent_once_in_as_few_messages_as_possible(parts: list[Part]) -> None:
    effects = StepEffects()
    outbox = Outbox(effects, Signing(effects))
    for part in parts:
        outbox.add(part, 0)
    envelopes = publish(outbox, effects)
    sent = [part for envelope in envelopes for part in list_parts(envelope)]
    assert sorted(map(PARTS.index, sent)) == sorted(map(PARTS.index, parts))
    counts = [-(-parts.count(one) // most) for one, most in zip(PARTS, MOST, strict=True)]
    proposals = counts.pop(1)
    assert len(envelopes) == proposals + max(counts)
    assert outbox.deadline_ms is None
    assert publish(outbox, effects) == []


@pytest.mark.parametrize("members", [2, 4, 256])
def test_items_with_the_maximum_pairs_fit_the_message_limit(members: int) -> None:
    """This holds even if a proposal and further observations are signed in one loop iteration."""
    prices = pack_prices([2**96 - 1] * (MEMBER_PAIRS_MAX // members))
    signature = NETWORK.sign(REPORT, 0)
    seen = [Observation(bytes(32), 2**53 - 1, i, prices, bytes(65)) for i in range(members)]
    effects = StepEffects()
    outbox = Outbox(effects, Signing(effects))
    outbox.add(SignedReport(REPORT, prices, (signature,), tuple(seen)), 0)
    for part in (seen[0], seen[0], *PARTS[2:] * 4):
        outbox.add(part, 0)
    proposal, *others = publish(outbox, effects)
    assert len(proposal.proposals[0].observations) == members
    assert [len(one.observations) for one in others] == [1, 1]


@EXAMPLES
@given(st.lists(st.tuples(st.sampled_from(PARTS), st.integers(0, 400)), min_size=1, max_size=20))
def test_only_receipts_linger_and_for_at_most_a_second(
    added: list[tuple[Part, int]],
) -> None:
    effects = StepEffects()
    outbox = Outbox(effects, Signing(effects))
    now_ms = 0
    dues = []
    for part, gap_ms in added:
        now_ms += gap_ms
        outbox.add(part, now_ms)
        dues.append(now_ms + (RECEIPT_LINGER_MS if part == RECEIPT else 0))
        assert outbox.deadline_ms == min(dues)


def test_observation_is_sent_when_signed_unless_it_was_discarded() -> None:
    effects = StepEffects()
    outbox = Outbox(effects, Signing(effects))
    observation = NETWORK.observation(1)
    separator = NETWORK.document.separator
    for is_dropped in (True, False):
        outbox.sign(observation, separator, 0)
        (sign,) = effects.take()
        assert isinstance(sign, ev.Sign)
        assert sign.digest == observation.compute_digest(separator)
        if is_dropped:
            outbox.drop_unsigned(sign.digest)
        signed = ev.Signed(sign.digest, observation.signature)
        sent = outbox.take_signature(signed, 0)
        assert sent == (None if is_dropped else observation)
    assert [one.observations for one in publish(outbox, effects)] == [(observation,)]
