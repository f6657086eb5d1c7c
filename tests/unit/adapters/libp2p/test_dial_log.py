"""Which failed dials are logged."""

import errno
import logging
from functools import partial

import pytest

from gossip_price.adapters.libp2p import dial_log
from gossip_price.adapters.libp2p.dial_log import DialFailure, DialLog, explain_dial
from gossip_price.adapters.rate_limiter import KeyedBuckets

REFUSED = DialFailure("/dns/a.example/tcp/1", "connection refused", ip="192.0.2.1")
TIMED_OUT = REFUSED._replace(cause="timed out")


@pytest.fixture
def list_causes(caplog):
    caplog.set_level(logging.INFO, "gossip_price")
    return lambda: [record.cause for record in caplog.records]


def test_logs_each_change_of_cause(list_causes):
    log = DialLog(lambda _peer: True)
    for failure in (REFUSED, REFUSED, TIMED_OUT, TIMED_OUT, REFUSED):
        log.record("a", [failure])
    assert list_causes() == ["connection refused", "timed out", "connection refused"]


def test_rotating_dns_results_are_not_a_change(list_causes):
    log = DialLog(lambda _peer: True)
    log.record("a", [REFUSED, TIMED_OUT])
    log.record("a", [TIMED_OUT, REFUSED._replace(ip="192.0.2.2")])
    assert list_causes() == ["connection refused", "timed out"]


def test_unlisted_peers_are_neither_logged_nor_remembered(list_causes):
    listed = {"a", "b"}
    log = DialLog(lambda peer: peer in listed)
    log.record("a", [REFUSED])
    listed.remove("a")
    log.record("a", [DialFailure(REFUSED.address, "wrong peer ID")])
    log.record("b", [TIMED_OUT])
    listed.add("a")
    log.record("a", [REFUSED])
    assert list_causes() == ["connection refused", "timed out", "connection refused"]


def test_flapping_peer_is_rate_limited_and_its_lasting_cause_logged_later(list_causes, monkeypatch):
    now_s = 0.0
    monkeypatch.setattr(dial_log, "KeyedBuckets", partial(KeyedBuckets, now_s=lambda: now_s))
    log = DialLog(lambda _peer: True)
    for _ in range(100):
        log.forget("a")
        log.record("a", [REFUSED])
    log.record("a", [TIMED_OUT])
    log.record("b", [REFUSED])
    assert list_causes() == ["connection refused"] * 17
    now_s = 301.0
    log.record("a", [TIMED_OUT])
    assert list_causes()[17:] == ["timed out"]


def test_routing_error_has_the_text_of_the_operating_system():
    error = OSError(errno.EHOSTUNREACH, "Connect call failed ('192.0.2.1', 1)")
    assert explain_dial(REFUSED.address, error).cause == "no route to host"
