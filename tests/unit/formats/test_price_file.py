"""Price files as other tools write them: layouts, spellings and limits."""

import json

import pytest

from gossip_price.cli import run
from gossip_price.formats import json_stream, json_values
from gossip_price.formats.json_stream import JsonStreamError, read_values
from gossip_price.formats.price_file import list_objects, parse_object
from gossip_price.formats.price_json import PriceFormatError, read_epochs, read_price
from gossip_price.formats.records import open_records
from gossip_price.verifier import UndecidedError, UnprovenError, verify
from support.api.reserialised import (
    CASES,
    LONG,
    NETWORK,
    PRICE,
    TRUST,
    rewrite,
    rewrite_hex,
    rewrite_integers,
)
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over

BOTH = [LONG, PRICE]
LAYOUTS = {
    "lines": "\r\n" + "\r\n\r\n".join(map(json.dumps, BOTH)),
    "concatenated": "".join(json.dumps(one, indent=2) for one in BOTH),
    "concatenated files": "".join("\ufeff" + json.dumps({"prices": [one]}) for one in BOTH),
    "jq --seq": "".join(f"\x1e{json.dumps(one)}\n" for one in BOTH),
    "jq --slurp": json.dumps([{"prices": [one]} for one in BOTH]),
    "PowerShell array": json.dumps({"value": BOTH, "Count": 2}),
    "repeated beside its list": json.dumps([one | {"prices": [one]} for one in BOTH]),
    "different beside its list": json.dumps(LONG | {"prices": [PRICE]}),
    "export with metadata": json.dumps({"id": 7, "time": "today", "prices": BOTH}),
    "brackets in text": json.dumps([one | {"note": '"' + "[" * 99} for one in BOTH]),
    "long number": json.dumps(BOTH).replace(f'"{LONG["price"]}"', LONG["price"]),
}


def get_verdict(price):
    try:
        verify(price, TRUST)
    except PriceFormatError:
        return "undecided malformed"
    except UnprovenError as error:
        return f"{'undecided' if isinstance(error, UndecidedError) else 'false'} {error.reason}"
    return "proven"


@pytest.mark.parametrize("name", CASES)
def test_reserialised_price_gets_expected_verdict(name, tmp_path, capsys):
    price, verdict = CASES[name]
    assert get_verdict(price) == get_verdict(json.dumps(price).encode("utf-16")) == verdict
    (tmp_path / "f").write_text(json.dumps(price))
    code = run(["verify", str(tmp_path / "f"), "--trust", TRUST])
    assert verdict.startswith(("proven", "false", "undecided")[code])
    assert "give --epochs" not in capsys.readouterr().out


@pytest.mark.parametrize("name", LAYOUTS)
def test_reads_prices_in_each_layout_and_encoding(tmp_path, name):
    for encoding in ("utf-8", "utf-16"):
        (tmp_path / "f").write_bytes(LAYOUTS[name].encode(encoding))
        with open_records(str(tmp_path / "f")) as records:
            prices = (read_price(record.fields).price for record in records)
            assert list(prices) == [read_price(one).price for one in BOTH]


@pytest.mark.parametrize("key", [str, str.capitalize, str.upper])
@pytest.mark.parametrize("change", [{}, {"price": "1"}, {"signatures": []}])
def test_top_level_price_of_a_page_is_verified_in_any_key_case(key, change, tmp_path):
    (tmp_path / "f").write_text(json.dumps(rewrite(PRICE | change | {"prices": [PRICE]}, key=key)))
    assert run(["verify", str(tmp_path / "f"), "--trust", TRUST]) == (1 if change else 0)


def test_reads_reserialised_epochs():
    following = NETWORK.follow(start_index=4)
    epochs = {NETWORK.document: hand_over(NETWORK, following, range(3)), following.document: None}
    made = json.loads(json.dumps(make_epochs(epochs)))
    del made["epochs"][1]["handover"]
    assert read_epochs(json.dumps(rewrite_hex(rewrite_integers(made, float), str.upper))) == epochs


ERRORS = {
    "line 3: invalid JSON: unexpected end of input": json.dumps(PRICE) + '\n\n{"id": "0x',
    "line 2: invalid JSON: Expecting value": "[]\n<html>\n",
    "limit of 64 levels": r'["]\"]\\",' * 65,
    "number is too large": "[1e" + "9" * 30 + "]",
    "not a JSON object": "null",
    'orient="records"': '{"id": {"0": "0x"}}',
    "ConvertTo-Json -Depth 10": json.dumps(CASES["PowerShell's depth"][0]),
}


@pytest.mark.parametrize("message", ERRORS)
def test_unreadable_input_names_the_cause(message):
    with pytest.raises(PriceFormatError, match=message):
        [parse_object(*one, read_price) for one in list_objects(iter([ERRORS[message]]))]


def test_input_can_be_split_into_chunks_at_any_position():
    text = '\n{"a": [1.5e1, null,\n "\\u00fc"]}\n\n[true] {}\n'
    for at in range(len(text)):
        values = list(read_values(iter([text[:at], "", text[at:]])))
        assert values == [(2, {"a": [15, None, "ü"]}), (5, [True]), (5, {})]


def test_limits_apply_to_a_document_but_not_to_json_lines(monkeypatch):
    monkeypatch.setattr(json_stream, "STREAMED_MAX", 64)
    monkeypatch.setattr(json_stream, "JSON_BYTES_MAX", 1024)
    monkeypatch.setattr(json_values, "ENTRIES_MAX", 100)
    assert len(list(read_values(iter("{}\n" * 400)))) == 400
    assert list(read_values(iter(json.dumps([0] * 100)))) == [(1, [0] * 100)]
    for count, limit in ((101, "100 entries"), (400, "1 KiB")):
        with pytest.raises(JsonStreamError, match=f"limit of {limit}.*JSON Lines"):
            list(read_values(iter(json.dumps([0] * count))))
