"""Message validation: each case changes one thing and is accepted, ignored or rejected."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from gossip_price import crypto
from gossip_price.core import validation
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import MESSAGE_BYTES_MAX
from gossip_price.core.wire import WIRE_VERSION
from gossip_price.proofs.types import (
    Observation,
    Signature,
    SignedReport,
    Vote,
    pack_prices,
    unpack_prices,
)
from support.protocol.crafted import Part, get_leaders, make_heartbeat, make_receipt, pack
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, STORE, Node, World

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
DOCUMENT = NETWORK.document
OTHER_NETWORK = make_network(4, pairs=DOCUMENT.pairs, seed="strangers")
#: The start of round 2, in which the messages arrive.
NOW = START + 30
#: The leader order of that round. FIRST sends the messages, and the member RECEIVER gets them.
FIRST, OTHER, THIRD, RECEIVER = get_leaders(NETWORK, 2)

replace = msgspec.structs.replace
Case = tuple[Any, DiagnosticKind | None, str]


def reject(part: Any, reason: str) -> Case:
    return part, DiagnosticKind.REJECTED, reason


def ignore(part: Any, reason: str) -> Case:
    return part, DiagnosticKind.IGNORED, reason


def accept(part: Any) -> Case:
    return part, None, ""


def flip_s(signature: bytes) -> bytes:
    """Return the malleated form of the signature, with a high s."""
    s = crypto.CURVE_ORDER - int.from_bytes(signature[32:64], "big")
    return signature[:32] + s.to_bytes(32, "big") + bytes([55 - signature[64]])


def observe(member: int = FIRST, **fields: Any) -> Observation:
    """Return a validly signed observation with these fields changed."""
    changed = replace(NETWORK.observation(member, 2), **fields)
    secret = NETWORK.signing_secrets[member]
    signature = crypto.sign(secret, changed.compute_digest(DOCUMENT.separator))
    return replace(changed, signature=signature)


SEEN = observe()
ONE_PRICE = pack_prices((PRICE,))

OBSERVATIONS: dict[str, Case] = {
    "valid": accept(SEEN),
    "no prices observed": accept(observe(prices=pack_prices((0, 0)))),
    "too few prices": reject(observe(prices=ONE_PRICE), "prices_length"),
    "too many prices": reject(observe(prices=ONE_PRICE * 3), "prices_length"),
    "partial price": reject(observe(prices=ONE_PRICE * 2 + b"x"), "prices_length"),
    "from another member": reject(observe(OTHER), "not_the_author"),
    "index beyond the roster": reject(replace(SEEN, member=4), "unknown_signer"),
    "unsigned": reject(replace(SEEN, signature=bytes(65)), "bad_signature"),
    "signed over other prices": reject(
        replace(SEEN, prices=pack_prices((PRICE, PRICE + 1))), "bad_signature"
    ),
    "signed with a high s": reject(
        replace(SEEN, signature=flip_s(SEEN.signature)), "bad_signature"
    ),
    "misaligned round": reject(observe(round=NOW + 1), "round_misaligned"),
    "round before the epoch": reject(observe(round=START - 15), "epoch_not_started"),
    "future round": ignore(observe(round=NOW + 15), "future_round"),
    "stale round": ignore(observe(round=START), "stale_round"),
    "unknown epoch": ignore(observe(epoch=b"e" * 32), "unknown_epoch"),
    "from another network": ignore(OTHER_NETWORK.observation(0, 2), "unknown_epoch"),
}

REPORT = NETWORK.report(2)
VOTE = NETWORK.vote(REPORT, FIRST)


def vote(**fields: Any) -> Vote:
    """Return a validly signed vote for the report with these fields changed."""
    return NETWORK.vote(replace(REPORT, **fields), FIRST)


def sign_vote(signature: bytes, member: int = FIRST) -> Vote:
    return Vote(REPORT, Signature(member, signature))


VOTES: dict[str, Case] = {
    "valid": accept(VOTE),
    "for an unknown report": accept(vote(prices=b"p" * 32)),
    "from another member": reject(NETWORK.vote(REPORT, OTHER), "not_the_author"),
    "index beyond the roster": reject(sign_vote(VOTE.signature.signature, 4), "unknown_signer"),
    "signed by another member": reject(
        sign_vote(NETWORK.sign(REPORT, OTHER).signature), "bad_signature"
    ),
    "signature over another report": reject(
        sign_vote(NETWORK.sign(NETWORK.report(1), FIRST).signature), "bad_signature"
    ),
    "high s": reject(sign_vote(flip_s(VOTE.signature.signature)), "bad_signature"),
    "all-zero signature": reject(sign_vote(bytes(65)), "bad_signature"),
    "misaligned round": reject(vote(round=NOW + 1), "round_misaligned"),
    "round before the epoch": reject(vote(round=START - 15), "epoch_not_started"),
    "future round": ignore(vote(round=NOW + 15), "future_round"),
    "stale round": ignore(vote(round=START), "stale_round"),
    "unknown epoch": ignore(vote(epoch=b"e" * 32), "unknown_epoch"),
}

PROPOSAL = NETWORK.signed(2, members=(FIRST,))
#: The same proposal with observations from only three of the four members.
OF_THREE = NETWORK.signed(2, members=(FIRST,), observers=(FIRST, OTHER, THIRD))


def propose(prices: tuple[int, ...], *observations: Observation) -> SignedReport:
    """Return a proposal with these prices and observations."""
    report = NETWORK.report(2, prices=prices)
    signatures = (NETWORK.sign(report, FIRST),)
    return SignedReport(report, pack_prices(prices), signatures, observations)


def replace_observation(place: int, observation: Observation) -> SignedReport:
    """Return the proposal with the observation at index `place` replaced."""
    seen = list(PROPOSAL.observations)
    seen[place] = observation
    return replace(PROPOSAL, observations=tuple(seen))


PROPOSALS: dict[str, Case] = {
    "valid": accept(PROPOSAL),
    "from three observations": accept(OF_THREE),
    "signed by two": reject(NETWORK.signed(2, members=(FIRST, OTHER)), "no_proposal"),
    "without observations": reject(replace(PROPOSAL, observations=()), "no_proposal"),
    "from another member": reject(NETWORK.signed(2, members=(OTHER,)), "not_the_author"),
    "index beyond the roster": reject(
        replace(PROPOSAL, signatures=(replace(PROPOSAL.signatures[0], member=4),)),
        "unknown_signer",
    ),
    "signed by another member": reject(
        replace(PROPOSAL, signatures=(Signature(FIRST, NETWORK.sign(REPORT, OTHER).signature),)),
        "bad_signature",
    ),
    "too few prices": reject(replace(PROPOSAL, prices=ONE_PRICE), "prices_length"),
    "partial price": reject(replace(PROPOSAL, prices=PROPOSAL.prices + b"x"), "prices_length"),
    "all prices zero": reject(replace(PROPOSAL, prices=bytes(24)), "no_price"),
    "prices differ from the signed root": reject(
        replace(PROPOSAL, prices=pack_prices((PRICE, PRICE + 1))), "wrong_root"
    ),
    "prices not derived from the observations": reject(
        propose((PRICE, PRICE + 1), *PROPOSAL.observations), "does_not_follow"
    ),
    "omitted pair": reject(propose((PRICE, 0), *PROPOSAL.observations), "does_not_follow"),
    "from too few observations": reject(
        replace(PROPOSAL, observations=PROPOSAL.observations[:2]), "does_not_follow"
    ),
    "repeated observer": reject(
        replace(PROPOSAL, observations=(*PROPOSAL.observations, observe(OTHER))),
        "repeated_observer",
    ),
    "observation of the previous round": reject(
        replace_observation(OTHER, NETWORK.observation(OTHER, 1)), "other_observation"
    ),
    "observation of another epoch": reject(
        replace_observation(OTHER, observe(OTHER, epoch=OTHER_NETWORK.document.hash)),
        "other_observation",
    ),
    "observation with too few prices": reject(
        replace_observation(OTHER, observe(OTHER, prices=ONE_PRICE)), "prices_length"
    ),
    "observer beyond the roster": reject(
        replace_observation(OTHER, replace(observe(OTHER), member=4)), "unknown_signer"
    ),
    "unsigned observation": reject(
        replace_observation(OTHER, replace(observe(OTHER), signature=bytes(65))), "bad_signature"
    ),
    "altered copy of a known observation": reject(
        replace_observation(RECEIVER, replace(observe(RECEIVER), prices=pack_prices((1, 1)))),
        "bad_signature",
    ),
    "round before the epoch": reject(
        replace(PROPOSAL, report=replace(REPORT, round=START - 15)), "epoch_not_started"
    ),
    "future round": ignore(NETWORK.signed(3, members=(FIRST,)), "future_round"),
    "stale round": ignore(NETWORK.signed(0, members=(FIRST,)), "stale_round"),
    "unknown epoch": ignore(OTHER_NETWORK.signed(2, members=(FIRST,)), "unknown_epoch"),
}


def begin() -> World:
    """Return a world with one running member, two seconds into the round."""
    world = World(NETWORK, alive=[RECEIVER])
    world.run_until(NOW + 2)
    return world


def deliver(data: bytes, *, author: int = FIRST) -> Node:
    """Deliver one message from `author` to the running member, and return that node."""
    world = begin()
    world.send(author, data)
    world.run_until(NOW + 3)
    return world.nodes[RECEIVER]


def get_merged(node: Node) -> list[int]:
    """Return the other members whose signatures the node has merged."""
    members = [diagnostic.member for diagnostic in node.get_diagnostics(DiagnosticKind.COSIGNED)]
    return [DOCUMENT.index_by_address[one] for one in members if one != node.signer.address]


def check(node: Node, author: int, kind: DiagnosticKind | None, reason: str) -> None:
    reported = [
        *node.get_diagnostics(DiagnosticKind.REJECTED),
        *node.get_diagnostics(DiagnosticKind.IGNORED),
    ]
    peer_id = DOCUMENT.members[author].peer_id
    expected = [] if kind is None else [(kind, reason, peer_id)]
    assert [
        (diagnostic.kind, diagnostic.reason, diagnostic.author) for diagnostic in reported
    ] == expected
    penalties = [(peer_id, reason)] if kind is DiagnosticKind.REJECTED else []
    assert node.penalized == penalties


@pytest.mark.parametrize("case", OBSERVATIONS)
def test_validates_observations(case: str) -> None:
    observation, kind, reason = OBSERVATIONS[case]
    node = deliver(pack(observation))
    check(node, FIRST, kind, reason)
    taken = {
        diagnostic.member: diagnostic.prices
        for diagnostic in node.get_diagnostics(DiagnosticKind.OBSERVED)
        if diagnostic.member != node.signer.address
    }
    expected = {} if kind else {DOCUMENT.addresses[FIRST]: unpack_prices(observation.prices)}
    assert taken == expected


@pytest.mark.parametrize("case", VOTES)
def test_validates_votes(case: str) -> None:
    vote, kind, reason = VOTES[case]
    node = deliver(pack(vote))
    check(node, FIRST, kind, reason)
    assert get_merged(node) == ([] if kind else [FIRST])
    assert not node.get_diagnostics(DiagnosticKind.SIGNED), (
        "a vote without its proposal is never cosigned"
    )


@pytest.mark.parametrize("case", PROPOSALS)
def test_validates_proposals(case: str) -> None:
    proposal, kind, reason = PROPOSALS[case]
    node = deliver(pack(proposal))
    check(node, FIRST, kind, reason)
    assert get_merged(node) == ([] if kind else [FIRST])
    assert len(node.get_diagnostics(DiagnosticKind.SIGNED)) == (0 if kind else 1)


MESSAGES: dict[str, Case] = {
    "empty": reject(b"", "malformed"),
    "noise": reject(b"\x93\x01\xc1" + bytes(40), "malformed"),
    "too long": reject(bytes(MESSAGE_BYTES_MAX + 1), "size"),
    "another version": ignore(
        msgspec.msgpack.encode([WIRE_VERSION + 1, "what comes next"]), "version"
    ),
    "valid heartbeat": accept(pack(make_heartbeat(NETWORK, FIRST))),
    "heartbeat of another member": reject(pack(make_heartbeat(NETWORK, OTHER)), "not_the_author"),
    "heartbeat signed by another member": reject(
        pack(make_heartbeat(NETWORK, FIRST, signer=OTHER)), "bad_signature"
    ),
    "heartbeat of a non-member": reject(
        pack(make_heartbeat(OTHER_NETWORK, 0, epoch=DOCUMENT.hash)), "unknown_member"
    ),
    "heartbeat with a connection beyond the roster": reject(
        pack(make_heartbeat(NETWORK, FIRST, connected=b"\x10")), "malformed"
    ),
    "heartbeat with too few message counts": reject(
        pack(make_heartbeat(NETWORK, FIRST, heard=bytes(12))), "malformed"
    ),
    "heartbeat of an unknown epoch": ignore(
        pack(make_heartbeat(OTHER_NETWORK, 0)), "unknown_epoch"
    ),
    "valid receipt": accept(pack(make_receipt(NETWORK, FIRST, [b"i" * 32]))),
    "receipt of another member": reject(
        pack(make_receipt(NETWORK, OTHER, [b"i" * 32])), "not_the_author"
    ),
    "receipt signed by another member": reject(
        pack(make_receipt(NETWORK, FIRST, [b"i" * 32], signer=OTHER)), "bad_signature"
    ),
    "receipt of a non-member": ignore(
        pack(make_receipt(OTHER_NETWORK, 0, [b"i" * 32])), "unknown_writer"
    ),
}


@pytest.mark.parametrize("case", MESSAGES)
def test_validates_envelopes_heartbeats_and_receipts(case: str) -> None:
    data, kind, reason = MESSAGES[case]
    check(deliver(data), FIRST, kind, reason)


# --- reports in responses ----------------------------------------------------------------------

PROVEN = NETWORK.signed(2, members=(FIRST, OTHER, THIRD))
OLD = replace(NETWORK.signed(0, members=(FIRST, OTHER, THIRD)), observations=())


def sign_as(signed: SignedReport, place: int, member: int) -> SignedReport:
    """Return the report with one signature attributed to another member."""
    signatures = list(signed.signatures)
    signatures[place] = replace(signatures[place], member=member)
    return replace(signed, signatures=tuple(signatures))


REPORTS: dict[str, Case] = {
    "signed by a quorum": accept(PROVEN),
    "signed by one": accept(PROPOSAL),
    "signed only by another member": accept(NETWORK.signed(2, members=(OTHER,))),
    "signed by a quorum, without observations": accept(replace(PROVEN, observations=())),
    "signed by one, without observations": ignore(
        replace(PROPOSAL, observations=()), "no_observations"
    ),
    "old and signed by a quorum": accept(OLD),
    "old and signed by two": ignore(replace(OLD, signatures=OLD.signatures[:2]), "stale_round"),
    "old with a forged signature": reject(sign_as(OLD, 2, RECEIVER), "bad_signature"),
    "old with other prices": reject(replace(OLD, prices=pack_prices((1, 1))), "wrong_root"),
    "future round": ignore(NETWORK.signed(3), "future_round"),
    "misaligned round": reject(
        replace(PROVEN, report=replace(REPORT, round=NOW + 1)), "round_misaligned"
    ),
    "repeated signer": reject(sign_as(PROVEN, 1, FIRST), "repeated_signer"),
    "index beyond the roster": reject(sign_as(PROVEN, 1, 4), "unknown_signer"),
    "signed by a quorum, not derived from the observations": reject(
        replace(PROVEN, observations=PROVEN.observations[:2]), "does_not_follow"
    ),
}


def request_report(signed: SignedReport) -> tuple[World, Node]:
    """Make a peer advertise `signed` and serve it when the running member requests it."""
    world = begin()
    world.offer(FIRST, signed)
    world.run_until(NOW + 7)
    return world, world.nodes[RECEIVER]


@pytest.mark.parametrize("case", REPORTS)
def test_validates_reports_in_responses(case: str) -> None:
    signed, kind, reason = REPORTS[case]
    _, node = request_report(signed)
    check(node, FIRST, kind, reason)
    assert get_merged(node) == ([] if kind else [one.member for one in signed.signatures])
    # A member signs only a report whose observations it has checked itself.
    may_sign = kind is None and signed.observations
    assert len(node.get_diagnostics(DiagnosticKind.SIGNED)) == (1 if may_sign else 0)


def test_old_proven_report_is_merged_and_stored_but_never_signed() -> None:
    world, node = request_report(OLD)
    world.run_until(NOW + 120)
    rows = [row for row in world.get_rows() if row.report.round == START]
    assert [(row.pair, len(row.signatures), row.observed) for row in rows] == [
        (pair, 3, None) for pair in DOCUMENT.pairs
    ]
    assert not [
        diagnostic
        for diagnostic in node.get_diagnostics(DiagnosticKind.SIGNED)
        if diagnostic.round == START
    ]


# --- messages with several items ---------------------------------------------------------------


def test_rejected_vote_discards_the_rest_of_the_message() -> None:
    invalid = NETWORK.vote(REPORT, OTHER)
    node = deliver(pack(invalid, VOTE, invalid, make_receipt(NETWORK, OTHER, [b"i" * 32])))
    check(node, FIRST, DiagnosticKind.REJECTED, "not_the_author")
    assert get_merged(node) == []


@pytest.mark.parametrize(
    "invalid",
    [
        NETWORK.observation(OTHER, 2),
        NETWORK.signed(2, members=(OTHER,)),
        make_heartbeat(NETWORK, OTHER),
        make_receipt(NETWORK, OTHER, [b"i" * 32]),
    ],
    ids=lambda part: type(part).__name__,
)
def test_rejected_item_of_any_type_discards_the_rest_of_the_message(invalid: Part) -> None:
    check(deliver(pack(invalid, invalid)), FIRST, DiagnosticKind.REJECTED, "not_the_author")


def test_ignored_item_does_not_discard_the_rest_of_the_message() -> None:
    node = deliver(pack(vote(round=NOW + 15), VOTE))
    check(node, FIRST, DiagnosticKind.IGNORED, "future_round")
    assert get_merged(node) == [FIRST]


def test_known_signatures_are_not_verified_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """Signature recovery is expensive, so it runs once per observation and once per vote."""
    recovered: list[bytes] = []

    def recover(digest: bytes, signature: bytes) -> bytes:
        recovered.append(signature)
        return crypto.recover(digest, signature)

    monkeypatch.setattr(validation, "recover", recover)
    world = begin()
    for _ in range(3):
        world.send(OTHER, pack(NETWORK.observation(OTHER, 2)))
        world.send(FIRST, pack(PROPOSAL))
        world.send(OTHER, pack(NETWORK.vote(REPORT, OTHER)))
    world.run_until(NOW + 3)
    theirs = [one for one in PROPOSAL.observations if one.member != RECEIVER]
    known = [one.signature for one in theirs] + [one.signature for one in PROVEN.signatures[:2]]
    own = [one for one in PROPOSAL.observations if one.member == RECEIVER]
    # The member's own observation in the proposal equals the one that it already has.
    assert own
    assert sorted(recovered) == sorted(known)
    assert get_merged(world.nodes[RECEIVER]) == [FIRST, OTHER]


@pytest.mark.parametrize("kind", ["heartbeat", "receipt", "observation"])
def test_vote_signature_is_invalid_for_other_message_types(kind: str) -> None:
    signature = VOTE.signature.signature
    parts: dict[str, Part] = {
        "heartbeat": replace(make_heartbeat(NETWORK, FIRST), signature=signature),
        "receipt": replace(
            make_receipt(NETWORK, FIRST, [NETWORK.compute_id(REPORT)], store=STORE),
            signature=signature,
        ),
        "observation": replace(SEEN, signature=signature),
    }
    check(deliver(pack(parts[kind])), FIRST, DiagnosticKind.REJECTED, "bad_signature")
