"""Any configuration file or environment either parses or raises the documented error."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.config.settings import Settings, SettingsError, load_settings
from gossip_price.network.document import DocumentError, NetworkFile, Peers
from gossip_price.network.multiaddrs import check_dial, check_full, check_listen, parse_multiaddr
from gossip_price.parsing.problems import Problem
from gossip_price.spec.parse import SpecError, make_document, parse_network
from gossip_price.spec.parts import NetworkSpec
from support.project.property_settings import examples
from support.protocol.networks import make_network
from support.protocol.spec_cases import NETWORK_ID, make_members, make_raw, parse_yaml

NETWORK_FILE = NetworkFile((make_network(4).document,), Peers(("/dns4/a/tcp/1",))).encode()
SCALARS = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-(10**20), 10**20),
    st.floats(),
    st.text(max_size=8),
    st.dates(),
)
ANYTHING = st.recursive(
    SCALARS,
    lambda inner: st.one_of(
        st.lists(inner, max_size=3),
        st.dictionaries(st.one_of(st.text(max_size=4), st.integers()), inner, max_size=3),
    ),
    max_leaves=6,
)
NAMES = st.sampled_from([str(field.alias) for field in NetworkSpec.model_fields.values()])
INNER = st.sampled_from(
    [
        *("name", "interval", "sources", "minSources"),
        *("count", "minimumSigners", "settle", "mode", "managed", "external", "peers"),
        *("storage", "existing", "maxDeviation", "bootstrap", "url", "path"),
    ]
)
LIKELY = st.sampled_from(
    [
        "ETH-USD",
        "10m",
        {"name": "coinbase"},
        ["ETH-USD", "BTC-USD"],
        "1%",
        "0.1",
        3,
        4,
        100,
        [],
        {},
    ]
)
VALUES = st.recursive(
    st.one_of(LIKELY, SCALARS),
    lambda inner: st.one_of(st.lists(inner, max_size=3), st.dictionaries(INNER, inner, max_size=3)),
    max_leaves=6,
)


def attempt[T](read: Callable[[], T]) -> T | tuple[Problem, ...]:
    """Return the parsed value or the validation problems. Any other exception fails the test."""
    try:
        return read()
    except (SpecError, SettingsError) as error:
        return error.problems


def has_reasons(result: object) -> bool:
    """Return whether the result is a value, or problems that each state a path and expectation."""
    if not isinstance(result, tuple):
        return True
    return bool(result) and all(
        (problem.path or problem.is_sentence) and problem.allowed for problem in result
    )


@pytest.mark.slow
@examples(300)
@given(st.one_of(ANYTHING, st.dictionaries(NAMES, VALUES, max_size=4)))
def test_any_spec_yields_a_document_or_is_rejected_with_reasons(
    spec: Any,
) -> None:
    network = attempt(lambda: parse_network(make_raw(spec)))
    assert has_reasons(network)
    if isinstance(network, tuple):
        return
    count = network.spec.nodes.count
    document = make_document(
        network.spec, make_members(count), network_id=NETWORK_ID, start=1_700_000_000
    )
    assert document.minimum_signers <= count


@examples(100)
@given(ANYTHING)
def test_any_resource_is_parsed_or_rejected(raw: Any) -> None:
    assert has_reasons(attempt(lambda: parse_network(raw)))


@examples(200)
@given(st.text(max_size=60))
def test_any_yaml_text_is_parsed_or_rejected(text: str) -> None:
    assert has_reasons(attempt(lambda: parse_yaml(text)))


@pytest.mark.slow
@examples(200)
@given(
    st.dictionaries(
        st.one_of(
            st.sampled_from([str(field.alias) for field in Settings.model_fields.values()]),
            st.text(max_size=5).map("GP_".__add__),
        ),
        st.one_of(st.text(max_size=30), st.from_regex(r"/(ip4|dns)/[0-9.a]{1,9}/tcp/\d{1,6}")),
        max_size=6,
    )
)
def test_any_environment_is_parsed_or_rejected_with_reasons(environ: dict[str, str]) -> None:
    assert has_reasons(attempt(lambda: load_settings(environ)))


@examples(300)
@given(st.integers(0, len(NETWORK_FILE) - 1), st.binary(min_size=1, max_size=3))
def test_corrupted_network_file_is_parsed_or_rejected(place: int, written: bytes) -> None:
    damaged = NETWORK_FILE[:place] + written + NETWORK_FILE[place + len(written) :]
    with suppress(DocumentError):
        NetworkFile.parse(damaged)


@given(st.one_of(st.text(max_size=60), st.from_regex(r"/(ip[46]|dns[46]?)/\S{1,9}/tcp/\d{1,6}")))
def test_any_multiaddr_text_is_parsed_or_rejected(text: str) -> None:
    for check in (check_listen, check_dial, check_full):
        with suppress(ValueError):
            assert check(text) == text
            assert 0 <= parse_multiaddr(text).port <= 65535
