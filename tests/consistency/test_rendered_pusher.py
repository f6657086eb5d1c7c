"""`gossip-price push` understands the arguments that the operator renders."""

from __future__ import annotations

import argparse
from typing import Any

from gossip_price.cli import push
from gossip_price_operator.resources.pusher import render_pusher
from support.kube.operator_cases import make_inputs
from support.kube.pusher_cases import ACCEPTED, CONTRACT, make_pusher
from support.kube.rendered import ACCESS


def parse(entry: dict[str, Any]) -> argparse.Namespace:
    """Return the pusher's options, asserting that the files which they name are mounted."""
    inputs = make_inputs({"pushers": [entry]})
    _, deployment = render_pusher(inputs, inputs.spec.pushers[0], ACCESS)
    pod = deployment["spec"]["template"]["spec"]
    ((container,), (volume,)) = pod["containers"], pod["volumes"]
    parser = argparse.ArgumentParser(allow_abbrev=False)
    push.configure(parser)
    options = parser.parse_args(container["args"][1:])
    items = (source["secret"]["items"][0] for source in volume["projected"]["sources"])
    directory = container["volumeMounts"][0]["mountPath"]
    mounted = {item["key"]: f"{directory}/{item['path']}" for item in items}
    assert mounted == {"url": str(options.chain_file), "key": str(options.key)}
    assert options.metrics == container["ports"][0]["containerPort"]
    return options


def test_every_field_reaches_the_pusher_in_its_unit() -> None:
    fields = {"chainId": 10, "pairs": ["ETH-USD", "BTC-USD"], "deviation": "1.25%"}
    fields |= {"heartbeat": "2h", "standby": "1m", "pollInterval": 7, "maxFee": "0.05 gwei"}
    options = parse(make_pusher(**fields, largeMove="7.5%", largeMoveMaxFee="2 gwei"))
    assert (options.large_move, options.large_move_fee_max) == (750, 2 * 10**9)
    assert (options.contract, options.chain_id) == (CONTRACT, 10)
    assert options.pairs == ["BTC-USD", "ETH-USD"]
    assert (options.deviation, options.fee_max) == (125, 50_000_000)
    assert (options.heartbeat, options.standby, options.every) == (7200, 60, 7)


def test_each_pair_gets_the_last_value_that_names_it_or_else_the_pushers() -> None:
    thresholds = [
        {"pairs": ["USDT-USD", "USDC-USD", "DAI-USD"], "deviation": "0.1%", "heartbeat": "1d"},
        {"pairs": ["USDT-USD", "ACME-USD"], "deviation": "0%"},
        {"pairs": ["DAI-USD", "NAV-USD"], "heartbeat": 90},
    ]
    options = parse(make_pusher(deviation="1%", heartbeat="2h", thresholds=thresholds))
    expected = {
        "USDC-USD": (10, 86_400),
        "USDT-USD": (0, 86_400),
        "DAI-USD": (10, 90),
        "ACME-USD": (0, 7200),
        "NAV-USD": (100, 90),
        "ETH-USD": (100, 7200),
    }
    for pair, values in expected.items():
        policy = push._make_policy(options).for_pair(pair)
        assert (policy.deviation_bp, policy.heartbeat_s) == values, pair


def test_spec_has_the_defaults_of_the_command() -> None:
    parser = argparse.ArgumentParser()
    push.configure(parser)
    options = parse(make_pusher())
    for name in ("chain_id", "pairs", "deviation", "heartbeat", "standby", "every", "fee_max"):
        assert getattr(options, name) == parser.get_default(name)


def test_values_at_the_limits_are_accepted() -> None:
    for pushers in ACCEPTED:
        for entry in pushers[:2]:
            assert parse(entry).contract == entry["contract"]


def test_handover_only_pusher_gets_no_price_options() -> None:
    retired = ["BTC-USD", "SOL-USD"]
    options = parse(make_pusher(handoversOnly=True, retiredPairs=retired, deviation="1%"))
    assert (options.handovers_only, options.retired_pairs, options.deviation) == (True, retired, 50)
