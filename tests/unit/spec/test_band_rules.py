"""`band: true` in a PriceNetwork, and the lists of pairs that would be misread."""

import pytest

from gossip_price.network.pairs import format_pairs, make_sample_pairs
from gossip_price.spec.parse import SpecError, make_document, parse_network
from support.kube.pusher_cases import make_pusher
from support.protocol.spec_cases import NETWORK_ID, make_members, make_raw

ETH = {"name": "ETH-USD", "band": True}


def parse(**spec):
    return parse_network(make_raw(spec)).spec


def test_a_band_adds_two_pairs_and_leaves_the_protocol():
    spec = parse(pairs=[ETH | {"bandFloor": "1%"}, {"name": "BTC-USD", "band": False}])
    document = make_document(spec, make_members(4), network_id=NETWORK_ID, start=0)
    assert spec.listed_pairs == ("ETH-USD", "BTC-USD")
    assert document.pairs == ("BTC-USD", "ETH-USD", "ETH-USDHIGH", "ETH-USDLOW")
    assert (document.protocol, format_pairs(document.pairs)) == (1, "BTC-USD, ETH-USD (band)")


@pytest.mark.parametrize(
    "pairs",
    [
        ["ETH-FLOW"],
        ["ETH-F", "ETH-FLOW"],
        [{"name": "ETH-FLOW", "band": True}, "ETH-F"],
        [{"name": "ABCDEFGHIJKL-ABCDEFGH", "band": True}],
    ],
)
def test_names_that_only_resemble_a_collision_are_accepted(pairs):
    assert len(parse(pairs=pairs).listed_pairs) == len(pairs)


def test_sources_are_not_asked_to_cover_edges():
    source = {"name": "own", "url": "https://a.example/{base}", "path": ["usd"]}
    assert parse(pairs=[ETH], price={"sources": [source]}).banded_pairs == ("ETH-USD",)


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (
            {"pairs": [ETH, "ETH-USDLOW"]},
            "spec.pairs: ETH-USDLOW is an edge of the band of ETH-USD",
        ),
        ({"pairs": [ETH, ETH | {"name": "ETH-USDHIGH"}]}, "ETH-USDHIGH is an edge"),
        ({"pairs": [{"name": "ETH-F", "band": True}, "ETH-FLOW"]}, "ETH-FLOW is an edge"),
        ({"pairs": ["ETH-F", "ETH-FLOW", "ETH-FHIGH"]}, "are reserved for the band of ETH-F; if"),
        ({"pairs": [ETH | {"name": "ETH-ABCDEFGHI"}]}, "ETH-ABCDEFGHIHIGH, whose part after"),
        ({"pairs": [{"name": "ETH-USD", "bandFloor": "1%"}]}, "pairs[0]: bandFloor has no effect"),
        ({"pairs": [ETH | {"band": False, "bandFloor": 5}]}, "bandFloor has no effect"),
        ({"pairs": [ETH | {"band": "true"}]}, "spec.pairs[0].band"),
        (
            {"price": {"derived": {"ETH-USDLOW": ["USDLOW-ETH"]}}},
            "spec.price.derived: ETH-USDLOW is an edge",
        ),
        (
            {"price": {"derived": {"USDHIGH-ETH": ["ETH-USDHIGH"]}}},
            "spec.price.derived: ETH-USDHIGH is an edge",
        ),
        ({"api": {"pythFeeds": ["ETH-USDLOW:6"]}}, "spec.api.pythFeeds: ETH-USDLOW is an edge"),
        ({"api": {"pythGrid": "0s"}}, "spec.api.pythGrid"),
        (
            {"pushers": [make_pusher(pairs=["ETH-USD", "ETH-USDLOW"])]},
            "spec.pushers[0].pairs: ETH-USDLOW is an edge",
        ),
    ],
)
def test_refuses(spec, expected):
    with pytest.raises(SpecError) as caught:
        parse(**{"pairs": [ETH]} | spec)
    (problem,) = caught.value.problems
    assert expected in str(problem)


@pytest.mark.parametrize(
    "given", [{"documentRef": {"name": "shared"}}, {"pairs": [ETH]}, {"pairs": ["BTC-USD"]}]
)
def test_pyth_feeds_may_name_a_future_pair_or_band(given):
    spec = parse(**given, api={"pythFeeds": ["BTC-USD:6"]})
    assert spec.api.pyth_feeds == ("BTC-USD:6",)


def test_bands_count_towards_the_limit_on_pairs():
    pairs = [ETH, *make_sample_pairs(300)[-248:]]
    nodes = {"count": 200}
    assert len(parse(pairs=pairs[:-1], nodes=nodes).pairs) == 250
    with pytest.raises(
        SpecError, match=r"251 pairs \(a band counts as two more pairs\).*at most 250"
    ):
        parse(pairs=pairs, nodes=nodes)
