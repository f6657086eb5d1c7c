import pytest

from gossip_price.parsing.pyth_feeds import parse_pyth_feeds

ID = "ab" * 32


def test_the_id_defaults_to_the_name_and_the_decimals_to_eight():
    assert parse_pyth_feeds(["ETH-USD", f" BTC-USD:0=0x{ID}", f"SOL-USD:18={'CD' * 32}"]) == (
        ("ETH-USD", b"ETH-USD" + bytes(25), 8),
        ("BTC-USD", b"\xab" * 32, 0),
        ("SOL-USD", b"\xcd" * 32, 18),
    )


@pytest.mark.parametrize(
    "text", ["", "eth-usd", "ETH-USD:19", "ETH-USD:-8", "ETH-USD=0xab", f"ETH-USD={'0' * 64}"]
)
def test_a_malformed_feed_is_refused_with_the_format(text):
    with pytest.raises(ValueError, match=r"PAIR\[:DECIMALS\]\[=ID\]"):
        parse_pyth_feeds([text])


@pytest.mark.parametrize("texts", [["A-B", f"A-B={ID}"], [f"A-B={ID}", f"A-C={ID}"]])
def test_a_repeated_pair_or_id_is_refused(texts):
    with pytest.raises(ValueError, match="at most once"):
        parse_pyth_feeds(texts)


def test_the_default_id_of_another_pair_is_refused():
    with pytest.raises(ValueError, match="not the default ID of BTC-USD"):
        parse_pyth_feeds([f"ETH-USD={b'BTC-USD'.hex():0<64}"])
