"""Parsing of `spec.pushers`."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price.spec.parse import SpecError, make_resource, parse_network
from support.kube.pusher_cases import ACCEPTED, CONTRACT, KEY, REJECTED, URL, make_pusher
from support.protocol.spec_cases import parse_yaml


@pytest.mark.parametrize(("pushers", "text"), REJECTED)
def test_invalid_pushers_are_rejected(pushers: list[Any], text: str) -> None:
    with pytest.raises(SpecError, match=r"^spec\.pushers") as caught:
        parse_network(make_resource({"pushers": pushers}))
    assert text in str(caught.value)


@pytest.mark.parametrize("pushers", ACCEPTED)
def test_values_at_the_limits_are_accepted(pushers: list[Any]) -> None:
    assert len(parse_network(make_resource({"pushers": pushers})).spec.pushers) == len(pushers)


def test_credentials_in_place_of_references_are_not_quoted() -> None:
    with pytest.raises(SpecError) as caught:
        parse_network(make_resource({"pushers": [make_pusher(rpcUrlSecret=URL, walletSecret=KEY)]}))
    assert [problem.given for problem in caught.value.problems] == [None, None]


def test_unquoted_address_stays_text() -> None:
    network = parse_yaml(f"""
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {{name: eth}}
spec:
  pushers:
    - name: base
      contract: {CONTRACT}
      rpcUrlSecret: {{name: base, key: url}}
      walletSecret: {{name: base, key: key}}
""")
    assert network.spec.pushers[0].contract == CONTRACT
