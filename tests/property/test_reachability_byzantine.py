"""Among four or more members, one Byzantine member can neither fake nor hide an isolation."""

from __future__ import annotations

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.heartbeats import Presence
from gossip_price.core.limits import HEARD_COUNT_MAX
from gossip_price.core.reachability import MemberPresence, find_isolated
from gossip_price.core.wire import encode_heard
from gossip_price.proofs.types import Now
from support.project.property_settings import examples
from support.protocol.crafted import make_heartbeat
from support.protocol.networks import make_network

EXAMPLES = examples(150)
NETWORKS = {members: make_network(members) for members in (4, 5, 7)}
TEMPLATES = {
    members: [make_heartbeat(network, index) for index in range(members)]
    for members, network in NETWORKS.items()
}
BEATS = 12


@pytest.mark.slow
@EXAMPLES
@given(st.data())
def test_one_byzantine_member_cannot_change_the_isolated_set(data: st.DataObject) -> None:
    members = data.draw(st.sampled_from(sorted(NETWORKS)))
    document = NETWORKS[members].document
    me, byzantine, other = data.draw(st.permutations(range(members)))[:3]
    isolated = data.draw(st.sampled_from([None, other]))
    presence = Presence()
    presence.record_report()
    counts = [[0] * members for _ in range(members)]
    for beat in range(1, BEATS + 1):
        now = Now(beat * 5_000, beat * 5_000)
        presence.count_beat(members, now.mono_ms, is_quiet=False)
        for author in range(members):
            if author == isolated:
                continue
            # The Byzantine member chooses which peers receive its heartbeat.
            receivers = [
                receiver
                for receiver in range(members)
                if receiver not in (author, isolated)
                and (author != byzantine or data.draw(st.booleans()))
            ]
            for receiver in receivers:
                counts[receiver][author] += 1
            if me not in receivers:
                continue
            presence.count_message(document.addresses[author], now.mono_ms)
            boot = 1
            sequence = beat
            heard = counts[author]
            clock_ms = now.wall_ms
            if author == byzantine:
                boot = data.draw(st.integers(0, 3))
                heard = data.draw(
                    st.lists(
                        st.integers(0, 3) | st.just(HEARD_COUNT_MAX),
                        min_size=members,
                        max_size=members,
                    )
                )
                clock_ms = data.draw(st.sampled_from([0, now.wall_ms, 2**53 - 1]))
            heartbeat = msgspec.structs.replace(
                TEMPLATES[members][author],
                boot=boot,
                sequence=sequence,
                clock_ms=clock_ms,
                heard=encode_heard(heard),
            )
            presence.take_heartbeat(heartbeat, document, now)
    ours = MemberPresence(document.addresses[me], received=Now(0, 0))
    found = set(find_isolated(presence.describe(document, ours))) - {document.addresses[byzantine]}
    assert found == (set() if isolated is None else {document.addresses[isolated]})
