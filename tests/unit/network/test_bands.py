import pytest

from gossip_price.network.bands import compute_confidence, find_bands, omit_edges


def test_a_pair_has_a_band_if_both_edges_are_listed():
    pairs = ("ETH-USDLOW", "BTC-USD", "ETH-USD", "ETH-USDHIGH")
    assert find_bands(pairs) == {"ETH-USD": ("ETH-USDLOW", "ETH-USDHIGH")}
    assert omit_edges(pairs) == ("BTC-USD", "ETH-USD")


@pytest.mark.parametrize(
    "pairs",
    [
        ("ETH-FLOW",),
        ("ETH-F", "ETH-FLOW"),
        ("ETH-FHIGH", "ETH-FLOW"),
        ("BTC-F", "ETH-FHIGH", "ETH-FLOW"),
    ],
)
def test_pairs_that_only_resemble_edges_are_ordinary(pairs):
    assert find_bands(pairs) == {}
    assert omit_edges(pairs) == pairs


def test_an_edge_has_no_band_of_its_own():
    pairs = ("A-B", "A-BHIGH", "A-BLOW", "A-BLOWHIGH", "A-BLOWLOW")
    assert list(find_bands(pairs)) == ["A-B"]
    assert omit_edges(pairs) == ("A-B", "A-BLOWHIGH", "A-BLOWLOW")


@pytest.mark.parametrize(
    ("low", "high", "confidence"), [(90, 103, 10), (99, 107, 7), (104, 102, 4), (97, 95, 5)]
)
def test_confidence_is_the_larger_distance_to_an_edge(low, high, confidence):
    assert compute_confidence(100, low, high) == confidence
