"""The compaction and retention ages in the settings, the spec and the operator's pods."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price.config.settings import SettingsError, load_settings
from gossip_price.parsing.history_limits import format_age, parse_compact_after, parse_retention
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from gossip_price_operator.resources.migration import get_migration_name
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import make_inputs


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("1h", 3_600), ("90m", 5_400), ("1d12h", 129_600), (" 365d ", 31_536_000), ("3601s", 3_601)],
)
def test_ages_round_trip(text: str, seconds: int) -> None:
    assert parse_compact_after(text) == parse_compact_after(format_age(seconds)) == seconds


@pytest.mark.parametrize(
    "value",
    [
        365,
        31_536_000,
        "31536000",
        True,
        "",
        "0",
        "off",
        "1y",
        "12M",
        "3 months",
        "1.5d",
        "-30d",
        "3O0d",
    ],
)
def test_age_needs_a_known_unit(value: object) -> None:
    for parse in (parse_compact_after, parse_retention):
        with pytest.raises(ValueError, match="a duration with a unit"):
            parse(value)


@pytest.mark.parametrize(
    ("history", "message"),
    [
        ({"compactAfter": "59m59s"}, "compactAfter: got '59m59s', expected at least 1h"),
        ({"retention": "191h"}, "retention: got '191h', expected at least 8d"),
        ({"retention": "12m"}, "m means minutes"),
        ({"retention": "36501d"}, "at most 36500d"),
        ({"compactAfter": "365d", "retention": "30d"}, "swapped"),
        ({"retension": "30d"}, "did you mean retention?"),
    ],
)
def test_spec_rejects_unsafe_ages(history: dict[str, str], message: str) -> None:
    with pytest.raises(SpecError) as caught:
        parse_network(make_resource({"history": history}))
    assert message in str(caught.value)


@pytest.mark.parametrize(
    ("environ", "message"),
    [
        ({"GP_RETENTION": "31536000"}, "GP_RETENTION: got '31536000', expected a duration"),
        ({"GP_COMPACT_AFTER": "365d", "GP_RETENTION": "30d"}, "GP_RETENTION: .* swapped"),
        ({"GP_JOURNAL_MAX_SIZE": "512m"}, "GP_JOURNAL_MAX_SIZE: .* at least 16Mi"),
        ({"GP_JOURNAL_MAX_SIZE": "1GB"}, "GP_JOURNAL_MAX_SIZE: .* such as 512Mi"),
    ],
)
def test_settings_reject_unsafe_values(environ: dict[str, str], message: str) -> None:
    with pytest.raises(SettingsError, match=message):
        load_settings(environ)


@pytest.mark.parametrize("history", [None, {}, {"retention": None}])
def test_empty_history_changes_no_pod(history: dict[str, Any] | None) -> None:
    before, after = make_inputs(), make_inputs({"history": history})
    assert make_node(before, 0) == make_node(after, 0)
    assert get_migration_name(before) == get_migration_name(after)


def test_retention_alone_reaches_nodes_of_an_external_database_and_reruns_the_migration() -> None:
    spec = {"postgres": {"external": {"secretName": "db"}}}
    inputs = make_inputs({**spec, "history": {"retention": "720h"}})
    (container,) = make_node(inputs, 0)["spec"]["template"]["spec"]["containers"]
    variables = {one["name"]: one.get("value") for one in container["env"]}
    assert (variables["GP_RETENTION"], variables.get("GP_COMPACT_AFTER")) == ("30d", None)
    assert get_migration_name(inputs) != get_migration_name(make_inputs(spec))


@pytest.mark.parametrize(("size", "value"), [(None, None), (0, "0"), ("0", "0"), ("64Ki", "65536")])
def test_evidence_size_reaches_members_only_if_set(size: object, value: str | None) -> None:
    node = make_node(make_inputs({"nodes": {"evidenceSize": size}}), 0)
    (container,) = node["spec"]["template"]["spec"]["containers"]
    variables = {one["name"]: one.get("value") for one in container["env"]}
    assert variables.get("GP_EVIDENCE_MAX_SIZE") == value


@pytest.mark.parametrize("size", [65_535, "64m", "64MB", "-1Mi", "", False, 0.5])
def test_invalid_evidence_size_is_rejected(size: object) -> None:
    with pytest.raises(SpecError, match=r"nodes\.evidenceSize: .* at least 64Ki"):
        make_inputs({"nodes": {"evidenceSize": size}})
