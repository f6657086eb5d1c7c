"""The arguments and output of current verification, in the command and in Python."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from compat.format1.recorded import NETWORK as FORMAT1_FILE
from gossip_price.adapters.network_file import read_network
from gossip_price.cli import run
from gossip_price.legacy.documents import list_format1
from gossip_price.legacy.trust import MixedEpochBook
from gossip_price.verifier import UnprovenError, verify_current
from support.protocol.networks import make_network
from support.verification.rotation import EPOCHS, NOW, OLD, hash_of, make_entry, sign_price

LIVE = make_network(4, start=1_500_000_000)
TRUST = ("--trust", hash_of(LIVE))
LISTED = {"epochs": [make_entry(LIVE)]}
Verify = Callable[..., tuple[int, str]]


def sign_aged(age_s: int) -> dict[str, Any]:
    return sign_price(LIVE, int(time.time()) - age_s)


@pytest.fixture
def verify(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Verify:
    """Return a function that runs the command, with each dict or list written to a JSON file."""

    def verify(*given: Any) -> tuple[int, str]:
        arguments = list(given)
        for position, value in enumerate(given):
            if not isinstance(value, str):
                arguments[position] = str(tmp_path / f"{position}.json")
                Path(arguments[position]).write_text(json.dumps(value))
        code = run(["verify", *arguments])
        return code, "".join(capsys.readouterr())

    return verify


def test_history_says_that_it_does_not_show_a_current_price(verify: Verify) -> None:
    code, output = verify(sign_aged(3600), *TRUST)
    assert code == 0
    assert "does not show that a price is recent" in output


def test_current_warns_only_without_an_epoch_list(verify: Verify) -> None:
    code, output = verify(sign_aged(0), *TRUST, "--max-age", "1h")
    assert code == 0
    assert "all proven and current\nno epoch list was given" in output
    listed = ("--epochs", {"epochs": [make_entry(LIVE)]})
    result = json.loads(verify(sign_aged(0), *TRUST, *listed, "--max-age", "1h", "--json")[1])
    assert (result["proven"], result["mode"], result["warnings"]) == (True, "current", [])


def test_every_price_must_be_current(verify: Verify) -> None:
    prices = [sign_aged(7200), sign_aged(0), sign_aged(9000)]
    code, output = verify(
        prices, "--network", LIVE.document.to_mapping(), "--max-age", "1h", "--all"
    )
    assert (code, output.count("too_old")) == (1, 2)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([sign_aged(0)], "needs --trust HASH or --network FILE"),
        (
            ["--database", "postgres:///unused?host=/nonexistent", *TRUST],
            "a database holds history",
        ),
        (
            [
                [
                    {
                        "signed": "ETH-USD 1",
                        "proof": "",
                        "signatures": "",
                        "id": "",
                        "epoch": "",
                        "round": 0,
                        "root": "",
                    }
                ],
                *TRUST,
            ],
            "an export holds history",
        ),
        ([sign_aged(0), *TRUST, "--since", "2020-01-01"], "--since would skip"),
        ([{"prices": []}, *TRUST], "has no price"),
    ],
    ids=["no trust", "database", "export", "since", "empty"],
)
def test_current_is_refused_where_it_cannot_apply(
    verify: Verify, arguments: list[Any], message: str
) -> None:
    code, output = verify(*arguments, "--current")
    assert code == 2
    assert message in output


def test_a_second_epochs_file_adds_to_the_first(verify: Verify) -> None:
    lists = ("--epochs", {"epochs": EPOCHS}, "--epochs", {"epochs": [make_entry(OLD)]})
    code, output = verify(sign_price(OLD, NOW), "--trust", hash_of(OLD), *lists)
    assert code == 1
    assert "epoch_left" in output


def test_python_uses_the_system_clock_and_takes_a_timedelta() -> None:
    price = sign_aged(3600)
    assert verify_current(price, hash_of(LIVE), LISTED, max_age=timedelta(days=1)).price == 2500
    with pytest.raises(UnprovenError, match="too_old"):
        verify_current(price, hash_of(LIVE), LISTED)


@pytest.mark.parametrize(
    "options",
    [
        {"max_age": float("nan")},
        {"max_age": -1},
        {"max_age": "90s"},
        {"now": datetime.now(UTC).replace(tzinfo=None)},
        {"now": 0},
    ],
)
def test_python_rejects_invalid_limits(options: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=f"{next(iter(options))}: expected"):
        verify_current(sign_aged(0), hash_of(LIVE), LISTED, **options)


@pytest.mark.parametrize("epochs", [None, []])
def test_python_needs_an_epoch_list(epochs: Any) -> None:
    with pytest.raises(ValueError, match="epochs: expected"):
        verify_current(sign_aged(0), hash_of(LIVE), epochs)


def test_a_format_1_price_is_never_current() -> None:
    last = list_format1(read_network(FORMAT1_FILE))[-1]
    book = MixedEpochBook({last: None}, {last.hash})
    with pytest.raises(UnprovenError, match="epoch_retired"):
        book.require_current(last.hash, last.start, last.start)
