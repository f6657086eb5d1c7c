"""Every setting reads a percentage in the same way."""

import re

import pytest

from gossip_price.cli.push import parse_percent
from gossip_price.parsing.percentages import parse_percentage
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from gossip_price.spec.pushers import FORMATS
from support.kube.pusher_cases import make_pusher


def read_everywhere(text):
    pair = {"name": "ETH-USD", "band": True, "maxJump": text, "outlierLimit": text}
    pusher = make_pusher(deviation=text, largeMove=text, largeMoveMaxFee="500gwei")
    given = {"pairs": [pair], "price": {"maxDeviation": text}, "pushers": [pusher]}
    return parse_network(make_resource(given)).spec


@pytest.mark.parametrize(
    ("text", "points"),
    [("20%", 2000), ("20 %", 2000), ("20\N{NO-BREAK SPACE}%", 2000), (" 0.50% ", 50), (".05%", 5)],
)
def test_all_settings_accept_the_same_forms(text, points):
    spec = read_everywhere(text)
    pair = spec.price_bounds["ETH-USD"]
    (pusher,) = spec.pushers
    assert pair.max_jump == pair.outlier_limit == spec.price.max_deviation == points
    assert parse_percent(text) == points
    assert parse_percent(pusher.deviation) == parse_percent(pusher.large_move) == points
    assert not re.search(r"\s", pusher.deviation + pusher.large_move)


@pytest.mark.parametrize("text", ["%", ".%", "2 0%", "20%%", "0,5%", "0.005%", "-1%", "1e1%", "٢%"])
def test_other_text_is_no_percentage(text):
    assert parse_percentage(text) is None
    with pytest.raises(SpecError, match="percentage"):
        read_everywhere(text)


@pytest.mark.parametrize("field", ["deviation", "largeMove"])
def test_crd_accepts_the_space_for_a_pusher(field):
    assert re.fullmatch(FORMATS[field][0], "20 %")
