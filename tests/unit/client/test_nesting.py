"""Deeply nested JSON fails only its node, even if the application has raised the recursion limit.

The client runs in its own process, because exhausting the stack would crash it.
"""

import json
import subprocess
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.client import ClientError
from gossip_price.formats.json_values import is_too_deep
from support.client.scripted_nodes import delay, get_hash, list_epochs, reply
from support.localnet.live_network import DEADLINE_S, make_environment

#: A thread's stack is this small with musl, where the 4 KiB of an error response can exhaust it.
PROGRAM = """
import sys, threading
from gossip_price.client import Client
sys.setrecursionlimit(100_000)
threading.stack_size(128 << 10)
with Client(sys.argv[2:], sys.argv[1], timeout=60) as client:
    print(client.latest("ETH-USD").price)
    print(next(client.stream("ETH-USD")).price)
"""
NESTED = b'{"note":' + b"[" * 200_000


@pytest.mark.slow
@pytest.mark.parametrize(
    ("route", "fault"),
    [
        ("epochs", reply(200, NESTED)),
        ("epochs", reply(500, NESTED[:4000])),
        ("latest", reply(200, NESTED)),
        ("stream", reply(200, b"event: prices\ndata: " + NESTED + b"\n\n")),
    ],
    ids=["epochs", "error", "latest", "event"],
)
def test_application_survives(serve, honest, way, route, fault):
    faulty = serve(list_epochs(*way), [])
    faulty.faults[route] = fault

    def respond_after_the_fault(handler):
        while faulty.requests[route] == 0 and delay(0.01)(handler):
            pass
        return delay(0.2)(handler)  # time for the client to read the fault before it can exit

    honest.faults[route] = respond_after_the_fault
    command = [sys.executable, "-c", PROGRAM, get_hash(way[0]), faulty.url, honest.url]
    done = subprocess.run(
        command,
        env=make_environment(),
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    assert (done.returncode, done.stdout.split()) == (0, ["2500.123456789012345678"] * 2)


@pytest.mark.parametrize(("depth", "is_accepted"), [(100, True), (101, False)])
def test_limit_is_the_lowest_that_the_protocol_allows(connect, honest, depth, is_accepted):
    note = json.loads("[" * (depth - 3) + "]" * (depth - 3))
    honest.prices = [one | {"note": note} for one in honest.prices]
    client = connect(honest)
    if is_accepted:
        assert client.latest("ETH-USD").pair == "ETH-USD"
    else:
        with pytest.raises(ClientError, match="more than 100 levels of nesting"):
            client.latest("ETH-USD")


TEXTS = st.text('[]{}"\\é,', max_size=6)
VALUES = st.recursive(TEXTS, lambda inner: st.lists(inner) | st.dictionaries(TEXTS, inner))


def measure_depth(value):
    if isinstance(value, str):
        return 0
    items = value.values() if isinstance(value, dict) else value
    return 1 + max(map(measure_depth, items), default=0)


@given(VALUES, st.booleans())
def test_brackets_and_escapes_in_strings_do_not_count(value, is_ascii):
    raw = json.dumps(value, ensure_ascii=is_ascii).encode()
    depth = measure_depth(value)
    assert is_too_deep(raw, depth - 1)
    assert not is_too_deep(raw, depth)
