"""Following handovers, conflicts and saved state."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from gossip_price.client import ClientError
from support.client.scripted_nodes import (
    FORGED,
    delay,
    follow,
    get_hash,
    list_epochs,
    sign_prices,
)
from support.verification.rotation import list_invalid_successors


@pytest.fixture
def state(tmp_path):
    return tmp_path / "epochs.json"


@pytest.fixture
def rival(serve, way, now):
    """A node with a longer chain that the retired keys signed."""
    chain = [way[0]]
    for step in range(len(way) + 1):
        chain.append(follow(chain[-1], now - 1000 + step))
    return serve(list_epochs(*chain), sign_prices(chain[-1], now, FORGED))


def read_newest(state):
    return json.loads(state.read_text())["newest"]


def test_rival_after_the_pinned_epoch_is_a_conflict(connect, rival, honest, way, state):
    honest.faults["epochs"] = delay(0.05)
    client = connect(rival, honest, state=state)
    for call in (lambda: client.latest("ETH-USD"), lambda: next(client.stream("ETH-USD"))):
        with pytest.raises(ClientError, match="epoch_conflict"):
            call()
    assert read_newest(state) == get_hash(way[0])


def test_repeated_entry_does_not_hide_a_handover(connect, rival, honest):
    rival.epochs = honest.epochs + rival.epochs
    with pytest.raises(ClientError, match="epoch_conflict"):
        connect(rival).latest("ETH-USD")


@pytest.mark.parametrize("field", ["members", "number", "network", "start"])
def test_signed_successor_that_cannot_follow_is_a_conflict(connect, honest, way, field):
    honest.epochs = list_epochs(*way, list_invalid_successors(way[-1], way[0])[field])
    with pytest.raises(ClientError, match="cannot follow"):
        connect(honest).latest("ETH-USD")


def test_trust_does_not_extend_back_through_an_invalid_link(connect, honest, way, now):
    chain = [way[-1]]
    for start in (now + 3600, now + 3601, now + 3601):
        chain.append(follow(chain[-1], start))
    honest.epochs = list_epochs(*chain)
    with pytest.raises(ClientError, match="epoch_untrusted"):
        connect(honest, trust=get_hash(chain[-1])).latest("ETH-USD")


def test_successor_without_a_quorum_is_ignored(connect, rival, honest, way):
    del rival.epochs[0]["handover"][2:]
    assert connect(rival, honest).latest("ETH-USD").epoch == get_hash(way[-1])


@pytest.mark.parametrize("gap", ["handover", "document"])
def test_link_from_a_later_node_completes_an_earlier_list(connect, serve, honest, way, now, gap):
    honest.epochs = honest.epochs[1:]
    if gap == "handover":
        honest.epochs = list_epochs(way[0]) + honest.epochs
    forger = serve(list_epochs(*way[:2]), sign_prices(way[1], now + 5, FORGED))
    assert connect(honest, forger).latest("ETH-USD").epoch == get_hash(way[-1])


def test_oversized_document_is_refused(connect, honest, way, now):
    listed = list_epochs(*way, follow(way[-1], now + 3600))
    huge = {"hash": "0x" + "1" * 64, "document": way[-1].document.to_mapping()}
    huge["document"] |= {"previous": get_hash(way[-1]), "pairs": ["A" * 2_000_000]}
    honest.epochs = [*listed[:-1], huge]
    with pytest.raises(ClientError, match="invalid list of epochs"):
        connect(honest).latest("ETH-USD")


def test_rival_before_the_pinned_epoch_is_ignored(connect, rival, honest, way, state, advance):
    listed = rival.epochs
    rival.epochs = honest.epochs
    first = connect(rival, honest, state=state)
    first.latest("ETH-USD")
    in_memory = connect(rival, honest)
    in_memory.latest("ETH-USD")
    rival.epochs = listed
    advance(in_memory, 11)
    for client in (in_memory, connect(rival, honest, state=state)):
        assert client.latest("ETH-USD").epoch == get_hash(way[-1])


def test_saved_state_refuses_retired_keys_without_an_honest_node(connect, honest, forger, state):
    connect(honest, state=state).latest("ETH-USD")
    saved = state.read_bytes()
    with pytest.raises(ClientError, match="epoch_left"):
        connect(forger, state=state).latest("ETH-USD")
    assert state.read_bytes() == saved


def test_announced_epoch_does_not_break_current_prices(connect, honest, way, now, state):
    announced = follow(way[-1], now + 3600)
    honest.epochs = list_epochs(*way, announced)
    for client in (connect(honest, state=state), connect(honest, trust=get_hash(announced))):
        assert client.latest("ETH-USD").epoch == get_hash(way[-1])
    assert read_newest(state) == get_hash(announced)
    honest.epochs = list_epochs(*way)
    assert connect(honest, state=state).latest("ETH-USD").epoch == get_hash(way[-1])


def test_clients_that_share_a_file_never_move_it_back(connect, serve, way, now, state):
    chain = [*way, *[None] * 2]
    for at in (-2, -1):
        chain[at] = follow(chain[at - 1], now + 3600 + at)
    prices = sign_prices(way[-1], now)
    clients = [
        connect(serve(list_epochs(*chain[: len(way) + more]), prices), state=state)
        for more in (2, 1, 0)
    ]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda one: one.latest("ETH-USD"), clients))
    assert read_newest(state) == get_hash(chain[-1])


def test_unusable_state_is_reported_and_left_alone(connect, honest, way, state):
    connect(honest, state=state).latest("ETH-USD")
    saved = state.read_text()
    for text, trust, message in [
        ("", way[0], "damaged"),
        ('{"name": "something else"}', way[0], "damaged"),
        (saved.replace('"skew":5', '"skew":6'), way[0], "damaged"),
        (saved, way[1], f"belongs to the trusted hash {get_hash(way[0])}"),
    ]:
        state.write_text(text)
        with pytest.raises(ClientError, match=f"state_unusable.*{message}"):
            connect(honest, trust=get_hash(trust), state=state).latest("ETH-USD")
        assert state.read_text() == text
    with pytest.raises(ClientError, match="state_unusable"):
        connect(honest, state=state.parent / "missing/epochs.json").latest("ETH-USD")
