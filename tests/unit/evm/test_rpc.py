"""Which requests are repeated, for a load balancer's lagging backends or for a rate limit."""

from __future__ import annotations

from itertools import count
from unittest.mock import Mock

import pytest

from gossip_price.adapters.rpc_errors import READ_ATTEMPTS, Cause, ResponseError, RpcError
from gossip_price.evm import rpc
from gossip_price.evm.rpc import Rpc

LAGGING = {"error": {"code": -32000, "message": "header not found"}}


def respond(*responses: object) -> Mock:
    return Mock(url="", make_request=Mock(side_effect=responses))


@pytest.mark.parametrize(
    "response",
    [
        LAGGING,
        {"error": {"code": 3, "message": "Unknown block"}},
        {"error": "height 9 is after the last accepted one"},
        {"result": None},
        {"result": "0x"},
        {},
        ResponseError(Cause.UNAVAILABLE, "status 503"),
    ],
    ids=str,
)
def test_read_is_repeated_whatever_the_response(response: object) -> None:
    responses = *[response] * (READ_ATTEMPTS - 1), {"result": "0x07"}
    assert Rpc(respond(*responses)).call("", b"", 9) == b"\7"
    assert Rpc(respond(*responses)).read_nonce("", 9) == 7


@pytest.mark.parametrize(
    ("response", "takes_s", "attempts"),
    [
        (LAGGING, 0, READ_ATTEMPTS),
        ({"error": {"code": 3, "message": "execution reverted"}}, 0, 1),
        ({"error": {"code": -32000, "message": "too many requests"}}, 0, 4),
        ({"error": {"code": -32005, "message": "slow down"}}, 0, 4),
        (RpcError(Cause.RATE_LIMITED, "status 429", retry_after_s=2), 0, 4),
        (RpcError(Cause.RATE_LIMITED, "status 429", retry_after_s=3), 0, 1),
        ({"error": {"code": -32000, "message": "no backend responded"}}, 5, 1),
        (RpcError(Cause.UNAVAILABLE, "ReadTimeout"), 0, 1),
    ],
)
def test_attempts_are_bounded(monkeypatch, response: object, takes_s: int, attempts: int) -> None:
    monkeypatch.setattr(rpc, "time", Mock(monotonic=count(0, takes_s).__next__))
    provider = respond(*[response] * 10)
    with pytest.raises(RpcError):
        Rpc(provider).call("", b"", 9)
    assert provider.make_request.call_count == attempts


@pytest.mark.parametrize("lagging", [LAGGING, {"result": "0x"}])
def test_rate_limit_leaves_the_repetitions_for_a_lagging_backend(monkeypatch, lagging) -> None:
    pauses = []
    monkeypatch.setattr(rpc, "time", Mock(monotonic=lambda: sum(pauses), sleep=pauses.append))
    refused = RpcError(Cause.RATE_LIMITED, "status 429")
    provider = respond(refused, refused, refused, lagging, {"result": "0x07"})
    assert Rpc(provider).call("", b"", 9) == b"\7"


def test_transaction_is_sent_once() -> None:
    with pytest.raises(RpcError, match="header not found"):
        Rpc(respond(LAGGING, {"result": "0x07"})).send(b"")


def test_rate_limited_transaction_is_repeated_unchanged(monkeypatch) -> None:
    monkeypatch.setattr(rpc, "time", Mock())
    provider = respond(RpcError(Cause.RATE_LIMITED, "status 429"), {"result": "0x07"})
    Rpc(provider).send(b"\1")
    requests = [one.args for one in provider.make_request.call_args_list]
    assert requests == 2 * [("eth_sendRawTransaction", ["0x01"])]


@pytest.mark.parametrize(("numbers", "found"), [([8, 9], 9), ([8] * READ_ATTEMPTS, 8)])
def test_head_below_a_known_block_is_read_again(numbers: list[int], found: int) -> None:
    heads = ({"result": {"number": one, "timestamp": 0, "gasLimit": 0}} for one in numbers)
    assert Rpc(respond(*heads)).read_head(9).number == found
