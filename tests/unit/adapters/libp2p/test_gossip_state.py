"""Frame splitting, mesh backoffs, and the choice of ids for IHAVE and IWANT."""

from __future__ import annotations

import random
from types import SimpleNamespace
from typing import Any

import pytest

from gossip_price.adapters.libp2p import advertising, message_cache
from gossip_price.adapters.libp2p.advertising import IHAVE_LINGER_S, IHAVE_PEERS, Advertiser
from gossip_price.adapters.libp2p.delimited import MessageSplitter, encode_delimited
from gossip_price.adapters.libp2p.forwarding import Plan
from gossip_price.adapters.libp2p.limits import ProtocolError
from gossip_price.adapters.libp2p.mesh import BACKOFF_MAX_S, MESH_LOW, PRUNED_MAX, Mesh
from gossip_price.adapters.libp2p.message_cache import MessageCache
from gossip_price.adapters.libp2p.schemas import PubsubFrame, PubsubMessage

PEERS = [f"peer{number}" for number in range(20)]


@pytest.mark.parametrize("seed", range(20))
def test_splitter_passes_on_all_messages_within_the_limit_however_input_is_cut(seed: int) -> None:
    generator = random.Random(seed)  # noqa: S311  # test data
    frames = [
        [generator.randbytes(generator.choice([0, 5, 150, 400])) for _ in range(count)]
        for count in generator.choices(range(5), k=20)
    ]
    data = b"".join(
        encode_delimited(PubsubFrame(publish=[{"data": one} for one in frame])) for frame in frames
    )
    pieces: list[bytes] = []
    splitter = MessageSplitter(pieces.append, 200)
    while data:
        size = generator.choice([1, 2, 50, 1000])
        splitter.feed(data[:size])
        data = data[size:]
    received = [one.data for piece in pieces for one in PubsubFrame.FromString(piece).publish]
    assert received == [one for frame in frames for one in frame if len(one) < 200]
    assert max(map(len, pieces)) <= 200


def test_splitter_skips_the_rest_of_an_oversized_frame_after_an_unknown_field_type() -> None:
    pieces: list[bytes] = []
    splitter = MessageSplitter(pieces.append, 4)
    for byte in b"\x08\x12\x00\x50\x01\x12\x00\x12\x00" + b"\x02ok":
        splitter.feed(bytes([byte]))
    assert pieces == [b"\x12\x00", b"ok"]


@pytest.mark.parametrize("data", [b"\x08\x12\x07", b"\xff" * 9])
def test_splitter_rejects_impossible_lengths(data: bytes) -> None:
    with pytest.raises(ProtocolError):
        MessageSplitter(print, 4).feed(data)


def test_backoff_defaults_never_shortens_and_is_bounded() -> None:
    mesh = Mesh()
    for peer, backoff_s in (("default", 0), ("default", 5), ("huge", 2**64 - 1)):
        mesh.handle_prune(peer, backoff_s, 0)
    assert mesh.pruned == {"default": 60, "huge": BACKOFF_MAX_S}
    for number in range(2 * PRUNED_MAX):
        mesh.handle_prune(str(number), 0, 0)
    assert len(mesh.pruned) == PRUNED_MAX


def test_early_graft_is_refused_and_restarts_the_backoff() -> None:
    mesh = Mesh()
    mesh.handle_prune("peer", 10, 0)
    assert not mesh.handle_graft("peer", 9)
    assert mesh.pruned == {"peer": 69}
    assert mesh.handle_graft("peer", 69)
    assert not mesh.pruned


def test_mesh_is_refilled_only_after_the_backoff_and_only_to_its_lower_bound() -> None:
    mesh = Mesh()
    for peer in PEERS[1:]:
        mesh.handle_prune(peer, 10, 0)
    assert mesh.refill(frozenset(PEERS), 11) == []
    assert mesh.refill(frozenset(PEERS), 12) == PEERS[1:MESH_LOW]
    assert mesh.refill(frozenset(PEERS), 100) == []


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Any:
    clock = SimpleNamespace(now_s=0.0)
    clock.monotonic = lambda: clock.now_s
    for module in (advertising, message_cache):
        monkeypatch.setattr(module, "time", clock)
    return clock


def test_id_is_requested_from_three_peers_a_second(clock: Any) -> None:
    cache = MessageCache()
    ihaves = [SimpleNamespace(messageIDs=[b"id", b"id", b"seen"])]
    requests = [cache.request(peer, ihaves, {b"seen"}) for peer in "aabcd"]
    assert requests == [[b"id"], [], [b"id"], [b"id"], []]
    clock.now_s = 1.1
    assert cache.request("d", ihaves, {b"seen"}) == [b"id"]


def test_cached_message_is_served_once_to_each_peer_until_it_expires(clock: Any) -> None:
    cache = MessageCache()
    iwants = [SimpleNamespace(messageIDs=[b"0"])]
    served = []
    for now_s, peer in ((0, "a"), (1, "a"), (6, "b"), (7, "c")):
        clock.now_s = now_s
        cache.add(b"%d" % now_s, "topic", "author", PubsubMessage())
        served.append(len(list(cache.serve(peer, iwants))))
    assert served == [1, 0, 1, 0]


def list_ihaves(
    clock: Any, authors: list[str], lacking: tuple[str, ...] = (), **options: Any
) -> list[tuple[float, set[str]]]:
    """Cache a message of each author, and return the time and recipients of each IHAVE."""
    cache = MessageCache()
    advertiser = Advertiser(
        cache,
        plan=lambda _author, _topic: Plan((), lacking),
        get_subscribers=lambda _topic: PEERS,
        **options,
    )
    ids = [b"%d" % number for number in range(len(authors))]
    for id_, author in zip(ids, authors, strict=True):
        cache.add(id_, "topic", author, PubsubMessage())
        advertiser.add(author, "topic")
    sent = []
    while advertiser.due_s is not None:
        clock.now_s = advertiser.due_s
        for recipients, frame in advertiser.take():
            assert frame.control.ihave[0].messageIDs == ids
            sent.append((clock.now_s, recipients))
    return sent


@pytest.mark.parametrize(("authors", "at_s"), [(["a", "b"], 1), (["a", "a"], IHAVE_LINGER_S)])
def test_messages_are_advertised_once_to_a_sample(
    clock: Any, authors: list[str], at_s: float
) -> None:
    sent = list_ihaves(clock, authors)
    assert [(time_s, len(recipients)) for time_s, recipients in sent] == [(at_s, IHAVE_PEERS)]


def test_peer_without_a_link_to_the_author_gets_three_ihaves(clock: Any) -> None:
    sent = list_ihaves(clock, ["a"], lacking=("far",))
    assert [time_s for time_s, recipients in sent if "far" in recipients] == [1, 2, 3]
    assert [len(recipients) for _, recipients in sent] == [IHAVE_PEERS + 1, 1, 1]


def test_unsampled_topic_is_advertised_only_to_peers_without_a_link(clock: Any) -> None:
    assert list_ihaves(clock, ["a", "b"], unsampled={"topic"}) == []
    sent = list_ihaves(clock, ["a"], lacking=("far",), unsampled={"topic"})
    assert [recipients for _, recipients in sent] == [{"far"}] * 3
