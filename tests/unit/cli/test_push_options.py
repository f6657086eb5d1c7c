"""Numeric options of `push` and `deploy`."""

from __future__ import annotations

import argparse

import pytest

from gossip_price.cli.chain_options import parse_gwei
from gossip_price.cli.push import parse_percent


def test_values_convert_to_basis_points_and_wei() -> None:
    assert [parse_percent(text) for text in ("0", "0.5", "1.25%")] == [0, 50, 125]
    assert [parse_gwei(text) for text in ("20", "0.05")] == [20 * 10**9, 5 * 10**7]


@pytest.mark.parametrize("parse", [parse_percent, parse_gwei])
@pytest.mark.parametrize("text", ["", "x", "-1", "nan", "snan", "inf", "1e999999", "1e-12"])
def test_invalid_number_is_a_usage_error(parse, text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError, match="expected"):
        parse(text)
