"""The warning about a high `maxDeviation`, from the commands, the node and the operator."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.network_file import NetworkWatch, write_network
from gossip_price.cli import run
from gossip_price.network.disagreement import find_deviation_warnings
from gossip_price.network.document import NetworkFile, Peers
from gossip_price.network.epochs import EpochChain
from gossip_price.spec.parse import make_resource
from gossip_price_operator.status.events import make_events
from support.protocol.networks import make_network

ADD = [f"--add={one.address},{one.peer_id}" for one in make_network(4).document.members]
AROUND_THE_LIMIT = pytest.mark.parametrize(("value", "count"), [("20%", 0), ("20.01%", 1)])


@pytest.mark.parametrize(("points", "rise"), [(5_000, "by 100%"), (10_000, "without limit")])
def test_warning_gives_the_possible_rise_and_the_fix(points, rise):
    (warning,) = find_deviation_warnings(points)
    assert f"raise a price {rise}," in warning
    assert warning.endswith("set it to 20% or less")


@AROUND_THE_LIMIT
@pytest.mark.parametrize("members", [[], ADD])
def test_network_new_warns_once(value, count, members, tmp_path, capsys):
    assert run(["network", "new", f"--data={tmp_path}", f"--max-deviation={value}", *members]) == 0
    assert capsys.readouterr().err.count(f"warning: maxDeviation is {value}") == count


@AROUND_THE_LIMIT
def test_node_warns_at_start_and_after_network_next(value, count, tmp_path, capsys, caplog):
    path = tmp_path / "network.json"
    file = NetworkFile((make_network(4, start=15_000, max_deviation=5_000).document,), Peers())
    write_network(path, file)
    callbacks = {"take": Mock(), "admit": Mock(), "announce": Mock()}
    watch = NetworkWatch(path, file, EpochChain(file.epochs), clock=SystemClock(), **callbacks)
    watch.poll()
    assert caplog.messages.count("max_deviation_high") == 1
    assert run(["network", "next", str(path), f"--max-deviation={value}", "--proven"]) == 0
    assert capsys.readouterr().err.count("warning: maxDeviation is") == count
    watch.poll()
    assert caplog.messages.count("max_deviation_high") == 1 + count


@AROUND_THE_LIMIT
def test_operator_records_an_event(value, count):
    resource = make_resource({"price": {"maxDeviation": value}})
    resource["metadata"] |= {"namespace": "n", "uid": "u", "resourceVersion": "1", "generation": 1}
    events = make_events(resource, {}, {"observedGeneration": 1})
    found = [(event["type"], event["reason"]) for event in events]
    assert found == count * [("Warning", "MaxDeviationHigh")]
