"""Merging signatures is a set union over members, regardless of order, loss and duplication."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.quorum import Tally, read_signers
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.types import Now
from support.project.property_settings import examples
from support.protocol.networks import make_network

NETWORK = make_network(7)
DOCUMENT = NETWORK.document
#: Supplies the prices. `learn_prices` does not count its signature.
SIGNED = NETWORK.signed(members=(0,))
REPORT = SIGNED.report
ID = NETWORK.compute_id(REPORT)
SIGNATURES = [NETWORK.sign(REPORT, member) for member in range(7)]
MEMBERS = st.lists(st.integers(0, 6), max_size=20)
EXAMPLES = examples(150)


def merge(*groups: list[int], proposed_at: int = 0) -> Tally:
    """Merge one vote per second. The prices arrive just before vote number `proposed_at`."""
    tally = Tally(ID, REPORT, DOCUMENT)
    votes = [member for group in groups for member in group]
    for number, member in enumerate(votes):
        if number == proposed_at:
            tally.learn_prices(SIGNED, Now(number * 1000, number * 1000))
        tally.merge(member, SIGNATURES[member].signature, Now(number * 1000, number * 1000))
    if proposed_at >= len(votes):
        tally.learn_prices(SIGNED, Now(proposed_at * 1000, proposed_at * 1000))
    return tally


@EXAMPLES
@given(MEMBERS, MEMBERS, MEMBERS)
def test_merge_is_a_union(one: list[int], two: list[int], three: list[int]) -> None:
    expected = {member: SIGNATURES[member].signature for member in {*one, *two, *three}}
    for groups in ((one, two, three), (three, one, two), (one, one, two, three, two)):
        tally = merge(*groups)
        assert tally.signatures == expected
        assert tally.signer_bits == sum(1 << member for member in expected)
        assert tally.is_complete is (len(expected) == 7)


@EXAMPLES
@given(MEMBERS, st.integers(0, 20))
def test_proven_requires_a_quorum_of_distinct_members_and_known_prices(
    members: list[int], proposed_at: int
) -> None:
    """The report is proven when the later of the two conditions is met."""
    tally = merge(members, proposed_at=proposed_at)
    firsts = [number for number, member in enumerate(members) if member not in members[:number]]
    quorum = firsts[DOCUMENT.minimum_signers - 1 :]
    assert tally.is_proven is bool(quorum)
    if quorum:
        assert tally.proven_ms == max(quorum[0], proposed_at) * 1000
    unknown = Tally(ID, REPORT, DOCUMENT)
    for member in members:
        unknown.merge(member, SIGNATURES[member].signature, Now(0, 0))
    assert not unknown.is_proven


@EXAMPLES
@given(MEMBERS)
def test_report_settles_after_the_last_new_signer_or_at_the_cap(members: list[int]) -> None:
    tally = merge(members)
    assert (tally.settles_ms is None) is not tally.is_proven
    if tally.proven_ms is None:
        return
    last = max(members.index(member) for member in set(members))
    assert tally.settles_ms == min(
        (last + DOCUMENT.settle) * 1000, tally.proven_ms + DOCUMENT.settle_cap * 1000
    )


@EXAMPLES
@given(st.permutations(range(7)), st.integers(1, 7))
def test_signatures_are_sent_in_member_order(members: list[int], count: int) -> None:
    signed = merge(members[:count]).to_signed()
    assert [signature.member for signature in signed.signatures] == sorted(members[:count])
    assert read_signers(signed) == sum(1 << member for member in members[:count])
    assert (signed.prices, signed.observations) == (SIGNED.prices, SIGNED.observations)


@EXAMPLES
@given(st.sets(st.integers(0, 6), min_size=1))
def test_first_signer_has_the_earliest_leader_slot(members: set[int]) -> None:
    signers = {DOCUMENT.addresses[member] for member in members}
    leaders = order_leaders(DOCUMENT, REPORT.round)
    assert merge(sorted(members)).first_signer == next(one for one in leaders if one in signers)


def test_first_valid_signature_is_kept() -> None:
    tally = merge([0])
    assert not tally.merge(0, b"x" * 65, Now(9, 9))
    assert tally.signatures[0] == SIGNATURES[0].signature
    assert tally.last_signer_ms == 0


@EXAMPLES
@given(MEMBERS, st.integers(0, 2**10 - 1))
def test_find_missing_returns_members_without_a_local_signature(
    members: list[int], bits: int
) -> None:
    missing = merge(members).find_missing(bits)
    assert missing == sum(1 << one for one in range(7) if bits >> one & 1 and one not in members)
