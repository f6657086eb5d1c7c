"""How a manifest halts, resumes and closes pairs, also beside mistakes."""

from decimal import Decimal

import pytest

from gossip_price.markets.gates import Gates, Idle, find_with_components
from gossip_price.markets.hours import Hours
from gossip_price.pricing.combining import Combination
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.spec.gates import find_idle_pairs, update_gates, update_gates_from_text
from gossip_price.spec.node_settings import PRICING, make_variables
from gossip_price.spec.parse import SpecError, load_yaml, make_resource, parse_network
from gossip_price.spec.price_rules import make_plan

ACME = "ACME-USD"
QUOTE = Quote(Decimal(1), 0)
WEEKDAYS = {"zone": "UTC", "open": ["Mon-Fri"]}
HALTED = Gates.of([ACME], {})
CLOSING = Gates.of([], {ACME: Hours("UTC", ("Mon-Fri",))})


def parse(pairs, **price):
    return parse_network(make_resource({"pairs": pairs, "price": price})).spec


def update(gates, *entries, **more):
    return update_gates(gates, {"spec": {"pairs": list(entries), **more}})


@pytest.mark.parametrize(
    "entry", [ACME, {"name": ACME, "halted": False}, {"name": ACME, "band": True}]
)
@pytest.mark.parametrize("gates", [HALTED, CLOSING])
def test_valid_entry_resumes_even_beside_a_mistake(gates, entry):
    assert update(gates, entry, {"name": "ETH-USD", "maxPrise": 1}, nodes=7) == Gates()


@pytest.mark.parametrize(
    "entries",
    [
        [],
        ["ETH-USD"],
        ["acme-usd"],
        [{"name": ACME, "haltd": True}],
        [{"name": ACME, "halted": "false"}],
        [{"name": ACME, "halted": 0}],
        [{"name": ACME, "halted": False, "maxPrice": "x"}],
        [{"nme": ACME}, None, 5, []],
        [ACME, {"name": ACME, "halted": True}],
    ],
)
def test_no_mistake_resumes(entries):
    assert update(HALTED, *entries) == HALTED


@pytest.mark.parametrize("text", [None, "", "spec: [", "spec: 5", "- 1", "spec: {pairs: ACME-USD}"])
def test_unreadable_file_changes_nothing(text):
    assert update_gates_from_text(HALTED, text) == HALTED


@pytest.mark.parametrize("value", ["true", "yes", "'true'", "1"])
def test_halt_applies_in_an_invalid_entry(value):
    text = f"spec: {{pairs: [{{name: {ACME}, maxPrice: x, halted: {value}}}], nodes: 5}}"
    assert update_gates_from_text(Gates(), text) == HALTED


@pytest.mark.parametrize(
    "fields",
    [
        "halted: false, halted: true",
        "halted: Yes, halted: false",
        "halted: true, jumpDelay: 30:00",
    ],
)
def test_file_with_a_repeated_key_or_an_ambiguous_value_halts_but_does_not_resume(fields):
    text = f"spec: {{pairs: [ETH-USD, {{name: {ACME}, {fields}}}]}}"
    assert update_gates_from_text(Gates.of(["ETH-USD"], {}), text).halted == {ACME, "ETH-USD"}


@pytest.mark.parametrize(("unlisted", "has_price"), [((), True), (("coinbase", "kraken"), False)])
def test_halted_rate_converts_no_quote_and_excuses_no_delisting(unlisted, has_price):
    sources = ["coinbase", "kraken", "gate", "okx"]
    spec = parse([ACME], sources=sources, components=[{"name": "USDT-USD", "halted": True}])
    results = {name: {"USDT-USD": QUOTE, ACME: QUOTE} for name in sources}
    for name in unlisted:
        results[name][ACME] = SourceError(Reason.UNLISTED, "no market")
    gated = spec.gates.find_idle(0)
    outcome = Combination(make_plan(spec), results, is_weighted=False, gated=gated)
    assert outcome.has_price(ACME) == has_price
    assert ACME not in outcome.unneeded


def test_invalid_hours_keep_the_earlier_ones():
    assert update(CLOSING, {"name": ACME, "hours": WEEKDAYS | {"zone": "Mars"}}) == CLOSING


def test_dates_may_be_unquoted_or_rewritten_by_kustomize():
    hours = "{zone: America/New_York, open: [Mon-Fri], closed: [2027-01-18, 2027-01-19T00:00:00Z]}"
    resource = make_resource(load_yaml(f"pairs: [{{name: {ACME}, hours: {hours}}}]"))
    gates = parse_network(resource).spec.gates
    assert gates == update_gates(Gates(), resource)
    assert gates.list_hours()[ACME].find_opening(1_800_288_000) == 1_800_421_200  # Wednesday 05:00


def test_hours_must_last_four_rounds():
    entry = {"name": ACME, "hours": {"zone": "UTC", "open": ["Mon 10:00-10:40", "2027-01-19"]}}
    assert parse([entry], interval="10m").gates.schedules
    with pytest.raises(SpecError, match="lasts 4 rounds"):
        parse([entry], interval="11m")


def test_settings_reach_no_variable_so_they_restart_nothing():
    gated = parse([{"name": ACME, "halted": True, "hours": WEEKDAYS}])
    assert make_variables(gated, PRICING) == make_variables(parse([ACME]), PRICING)


def test_read_replica_finds_the_same_idle_pairs_without_the_sources():
    spec = parse(
        [{"name": ACME, "sources": ["gate"]}, "BTC-USD", "ACME-BTC"],
        sources=["coinbase", "kraken", "bitstamp", "gate"],
        derived={"ACME-BTC": [ACME, "BTC-USD"]},
        components=[{"name": "USDT-USD", "halted": True}],
    )
    needs = spec.gates.list_needs(make_plan(spec))
    own = spec.gates.find_idle(0)
    found = {pair: find_with_components(pair, own, needs) for pair in spec.listed_pairs}
    assert found == {pair: find_idle_pairs(spec, 0).get(pair) for pair in spec.listed_pairs}
    assert found["ACME-BTC"] == Idle("halted", "USDT-USD")


def test_halted_rate_stops_only_the_pairs_that_have_too_few_other_sources():
    pairs = [
        {"name": "BTC-USD", "sources": ["coinbase", "kraken", "bitstamp", "gate"]},
        {"name": ACME, "sources": ["gate"]},
        "ACME-BTC",
    ]
    spec = parse(
        pairs,
        sources=["coinbase", "kraken", "bitstamp", "gate"],
        derived={"ACME-BTC": [ACME, "BTC-USD"]},
        components=[{"name": "USDT-USD", "halted": True}],
    )
    idle = find_idle_pairs(spec, 0)
    assert {pair: idle.get(pair) for pair in spec.listed_pairs} == {
        "BTC-USD": None,
        ACME: Idle("halted", "USDT-USD"),
        "ACME-BTC": Idle("halted", "USDT-USD"),
    }
