"""Generates tests/golden/client-vectors.json, the responses on which all clients must agree.

Run `PYTHONPATH=tests .venv/bin/python -m support.client.vectors` after a change. The expected
results come from VERIFY-4, not from the output of a client.
"""

from __future__ import annotations

import json
from itertools import takewhile
from pathlib import Path

from msgspec.structs import replace

from gossip_price import crypto
from gossip_price.formats.price_json import make_brief_price
from gossip_price.proofs.handover import HANDOVER_TYPE, compute_handover_digest
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.types import Report, compute_price_id
from support.client.scripted_nodes import attach_bands, follow, get_hash, list_banded, list_epochs
from support.protocol.networks import SampleNetwork, make_network

PATH = Path(__file__).parents[2] / "golden/client-vectors.json"
ABOUT = (
    "Each character of a body stands for one byte. A vector replaces the range [from, to) of the"
    " `prices` or `epochs` body with a text. `latest` is the result for ETH-USD: accepted, refused"
    " or the reason, and `band` its low, high and confidence. `stream` lists the accepted pairs of"
    " BTC-USD and ETH-USD."
)
OK = "accepted"
UNAVAILABLE = "unavailable"
REFUSED = "refused"
ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
OTHER_HASH = "0x" + "11" * 32

OLD = make_network(4, pairs=list_banded("BTC-USD", "ETH-USD", "SOL-USD"), start=1_700_000_100)
#: The price, the high edge and the low edge of each pair, in the order of the document.
AMOUNTS = tuple(one * 10**15 for one in (2_500_250, 2_501_000, 2_498_500)) * 3
BAND = ["2498.5", "2501", "1.75"]
NEW = follow(OLD, OLD.round(4))
STRANGER = make_network(4, seed="stranger")


def sign(network, index=0, amounts=AMOUNTS):
    signed = network.signed(index, members=(0, 1, 2), prices=amounts, observers=())
    prices = [make_brief_price(row, network.document) for row in network.rows(signed)]
    listed = attach_bands(prices, network.document)
    return [listed[pair] for pair in network.document.listed_pairs]


def sign_digest(digest, network=NEW, members=(0, 1, 2)):
    return [
        {
            "signer": network.document.members[one].address,
            "signature": "0x" + crypto.sign(network.signing_secrets[one], digest).hex(),
        }
        for one in members
    ]


def sign_alone(amount, text, round_=NEW.document.start, epoch=NEW.document.hash):
    """Return ETH-USD as the only price of a signed report, which may violate its epoch."""
    leaf = compute_leaf("ETH-USD", amount)
    digest = NEW.compute_id(Report(epoch, round_, leaf))
    return ETH | {
        "id": "0x" + compute_price_id(digest, leaf).hex(),
        "price": text,
        "report": {"epoch": "0x" + epoch.hex(), "round": round_, "prices": "0x" + leaf.hex()},
        "proof": [],
        "band": None,
        "signatures": sign_digest(digest),
    }


def dump(field, items):
    return json.dumps({field: items}, separators=(",", ":"))


BTC, ETH, SOL = sign(NEW)
FIRST, SECOND = list_epochs(OLD, NEW)
BASE = {"prices": dump("prices", [ETH, BTC]), "epochs": dump("epochs", [FIRST, SECOND])}


def upper(text):
    return "0x" + text[2:].upper()


def list_spellings(signed):
    """Yield the name, the first signature's replacement and the result for a price."""
    signer = signed["signer"]
    text = signed["signature"]
    flipped = f"{text[:66]}{ORDER - int(text[66:130], 16):064x}{55 - int(text[130:], 16):x}"
    for name, change, result in [
        ("lower-case signer", {"signer": signer.lower()}, OK),
        ("upper-case signer", {"signer": upper(signer)}, OK),
        ("unknown field in a signature", {"note": 1}, OK),
        ("lone surrogate in an unknown key", {"\ud800": 1}, OK),
        ("wrong checksum", {"signer": "0x" + signer[2:].swapcase()}, "malformed"),
        ("signer without 0x", {"signer": signer[2:]}, "malformed"),
        ("signer with 0X", {"signer": "0X" + signer[2:]}, "malformed"),
        ("signer with a line feed", {"signer": signer + "\n"}, "malformed"),
        ("signer with a lone surrogate", {"signer": "\ud800"}, "malformed"),
        ("signer in a list", {"signer": [signer]}, UNAVAILABLE),
        ("another member as signer", {"signer": NEW.document.members[3].address}, "bad_signature"),
        ("upper-case signature", {"signature": upper(text)}, "malformed"),
        ("signature with a space", {"signature": f"{text[:4]} {text[4:]}"}, "malformed"),
        ("null signature", {"signature": None}, UNAVAILABLE),
        ("high s", {"signature": flipped}, "bad_signature"),
        ("v below 27", {"signature": f"{text[:130]}0{int(text[130:], 16) - 27}"}, "bad_signature"),
        ("r of zero", {"signature": "0x" + "0" * 64 + text[66:]}, "bad_signature"),
    ]:
        yield name, signed | change, result


def list_prices():
    """Yield the name, the replacement of ETH-USD and its result. BTC-USD follows and is valid."""
    signatures = ETH["signatures"]
    report = ETH["report"]
    proof = ETH["proof"]
    digest = NEW.compute_id(NEW.report(0, prices=AMOUNTS))
    later = sign(NEW, 1)[1]
    blank = {"signer": "", "signature": ""}
    for name, signed, result in list_spellings(signatures[0]):
        yield name, ETH | {"signatures": [signed, *signatures[1:]]}, result
    for name, field, value, result in [
        ("wrong id", "id", BTC["id"], "wrong_id"),
        ("upper-case id", "id", upper(ETH["id"]), UNAVAILABLE),
        ("no signatures", "signatures", [], "few_signers"),
        ("too few signatures", "signatures", signatures[:2], "few_signers"),
        ("reversed signatures", "signatures", signatures[::-1], OK),
        ("extra member", "signatures", sign_digest(digest, members=range(4)), OK),
        ("repeated signer", "signatures", [*signatures, signatures[0]], "repeated_signer"),
        ("non-member", "signatures", signatures + sign_digest(digest, STRANGER), "unknown_signer"),
        ("signatures of another round", "signatures", later["signatures"], "bad_signature"),
        ("extra blank signature", "signatures", [*signatures, blank], "malformed"),
        ("257 signatures", "signatures", [blank] * 257, UNAVAILABLE),
        ("padded price", "price", "02500.2500", OK),
        ("wrong price", "price", "2500.26", "wrong_root"),
        ("price as a number", "price", 2500.25, UNAVAILABLE),
        ("price with an exponent", "price", "2.50025e3", UNAVAILABLE),
        ("price with 19 decimals", "price", "2500.25" + "0" * 17, UNAVAILABLE),
        ("price with another script's digit", "price", "\u0662500.25", UNAVAILABLE),
        ("proof of another pair", "proof", BTC["proof"], "wrong_root"),
        ("upper-case proof", "proof", list(map(upper, proof)), UNAVAILABLE),
        ("proof of 17 hashes", "proof", [OTHER_HASH] * 17, UNAVAILABLE),
        ("another round", "report", report | {"round": NEW.round(1)}, "wrong_id"),
        ("round as a float", "report", report | {"round": float(report["round"])}, OK),
        ("round with a fraction", "report", report | {"round": report["round"] + 0.5}, UNAVAILABLE),
        ("round as text", "report", report | {"round": str(report["round"])}, UNAVAILABLE),
        ("round as true", "report", report | {"round": True}, UNAVAILABLE),
        ("negative round", "report", report | {"round": -15}, UNAVAILABLE),
        ("round of 2^53", "report", report | {"round": 2**53}, UNAVAILABLE),
        ("unknown epoch", "report", report | {"epoch": OTHER_HASH}, "epoch_untrusted"),
        ("wrong unsigned time", "time", "2001-01-01T00:00:00Z", OK),
        ("wrong unsigned network", "networkId", OTHER_HASH, OK),
        ("lone surrogate in an unknown field", "note", "\udc00", OK),
    ]:
        yield name, ETH | {field: value}, result
    for field in ("id", "price", "report", "proof", "signatures"):
        yield f"null {field}", ETH | {field: None}, UNAVAILABLE
        yield f"no {field}", {key: ETH[key] for key in ETH if key != field}, UNAVAILABLE
    yield "only price of a report", sign_alone(10**19, "10.0"), OK
    forged = sign_alone(10**18, "1") | {"signatures": signatures}
    yield "forged report with the signatures of a valid one", forged, "bad_signature"
    yield "signed zero", sign_alone(0, "0"), "price_range"
    yield "signed price above the range", sign_alone(8 * 10**28, "80000000000"), "price_range"
    yield "signed misaligned round", sign_alone(10**18, "1", NEW.round(0) + 1), "round_misaligned"
    yield "signed early round", sign_alone(10**18, "1", NEW.round(-1)), "epoch_not_started"
    yield "retired epoch", sign(OLD)[1], "epoch_retired"


def list_bands():
    """Yield the name, the replacement of ETH-USD, its result and the band that a client returns."""
    band = ETH["band"]
    low, high = band["low"], band["high"]
    wider = sign(NEW, 1, (*AMOUNTS[:4], 2_600 * 10**18, *AMOUNTS[5:]))[1]
    yield "no band", {key: ETH[key] for key in ETH if key != "band"}, OK, None
    yield "null band", ETH | {"band": None}, OK, None
    yield "wider band", wider, OK, ["2498.5", "2600", "99.75"]
    beside = sign(NEW, 0, (*AMOUNTS[:3], 2_400 * 10**18, *AMOUNTS[4:]))[1]
    yield "band beside the price", beside, OK, ["2498.5", "2501", "101"]
    yield "band of zero width", sign(NEW, 0, (10**18,) * 9)[1], OK, ["1", "1", "0"]
    for name, value, result in [
        ("false confidence", band | {"confidence": "0"}, OK),
        ("malformed confidence", band | {"confidence": []}, OK),
        ("padded edge", band | {"low": low | {"price": "02498.50"}}, OK),
        ("altered low edge", band | {"low": low | {"price": "2500"}}, "wrong_band"),
        ("altered high edge", band | {"high": high | {"price": "2500.5"}}, "wrong_band"),
        ("edge of zero", band | {"low": low | {"price": "0"}}, "wrong_band"),
        ("edge above the range", band | {"high": high | {"price": "9" * 11}}, "wrong_band"),
        ("exchanged edges", {"low": high, "high": low}, "wrong_band"),
        ("price as an edge", band | {"low": {key: ETH[key] for key in low}}, "wrong_band"),
        ("band of another pair", BTC["band"], "wrong_band"),
        ("band of another round", wider["band"], "wrong_band"),
        ("edge with 16 hashes", band | {"low": low | {"proof": [OTHER_HASH] * 16}}, "wrong_band"),
        ("edge with 17 hashes", band | {"low": low | {"proof": [OTHER_HASH] * 17}}, UNAVAILABLE),
        ("upper-case edge", band | {"low": low | {"proof": [upper(BTC["id"])]}}, UNAVAILABLE),
        ("edge as a number", band | {"low": low | {"price": 2498.5}}, UNAVAILABLE),
        ("edge without a proof", band | {"high": {"price": "2501"}}, UNAVAILABLE),
        ("null edge", band | {"high": None}, UNAVAILABLE),
        ("one edge", {"low": low}, UNAVAILABLE),
        *((f"band as {one!r}", one, UNAVAILABLE) for one in ({}, [], "", False, 0)),
    ]:
        yield name, ETH | {"band": value}, result, BAND if result == OK else None


def list_price_bodies():
    """Yield the name, the body, the result of `latest`, the pairs of `stream` and the band."""
    base = BASE["prices"]
    both = ["BTC-USD", "ETH-USD"]
    round_ = str(NEW.round(0))
    prices = [(*one, BAND if one[2] == OK and one[1]["band"] else None) for one in list_prices()]
    for name, price, result, band in [*prices, *list_bands()]:
        yield name, dump("prices", [price, BTC]), result, both if result == OK else both[:1], band
    for name, body, is_accepted in [
        ("unchanged", base, True),
        ("round with an exponent", base.replace(round_, f"{round_[:-1]}e1", 1), True),
        ("round beyond a float's digits", base.replace(round_, f"{round_}.{'0' * 20}1", 1), True),
        ("repeated key, last valid", base.replace('"id":', '"id":1,"id":', 1), True),
        ("escaped key", base.replace('"id":', '"\\u0069d":', 1), True),
        ("repeated list, last valid", '{"prices":1,' + base[1:], True),
        ("huge unknown numbers", f'{{"a":1e999,"b":{"9" * 4400},{base[1:]}', True),
        ("invalid UTF-8 in an unknown field", '{"a":"\xff",' + base[1:], True),
        ("repeated list, last empty", base[:-1] + ',"prices":[]}', False),
        ("byte order mark", "\xef\xbb\xbf" + base, False),
        ("NaN", '{"a":NaN,' + base[1:], False),
        ("control character in a string", '{"a":"\t",' + base[1:], False),
        ("text after the JSON", base + "x", False),
        ("repeated pair", dump("prices", [ETH, BTC, ETH]), False),
        ("item without a pair", dump("prices", [ETH, BTC, {}]), False),
        ("list as an item", dump("prices", [ETH, BTC, []]), False),
        ("101 prices", dump("prices", [ETH, BTC, *({"pair": str(n)} for n in range(99))]), False),
    ]:
        yield name, body, *((OK, both, BAND) if is_accepted else (UNAVAILABLE, [], None))
    yield "invalid price last", dump("prices", [ETH, BTC | {"id": ETH["id"]}]), OK, both[1:], BAND
    yield "malformed price last", dump("prices", [ETH, {"pair": "BTC-USD"}]), OK, both[1:], BAND
    yield "unrequested pair last", dump("prices", [ETH, BTC, {"pair": "X-Y"}]), OK, [], BAND


def sign_successor(changes):
    """Return the bodies for a signed successor, which may be invalid, and for its price."""
    document = SECOND["document"] | changes
    hash_ = crypto.keccak256(json.dumps(document, separators=(",", ":")).encode())
    addresses = [bytes.fromhex(one["address"][2:]) for one in document["members"]]
    terms = (hash_, document["start"], addresses, document["minimumSigners"])
    preimage = HANDOVER_TYPE.make_preimage(OLD.document.separator, OLD.document.hash, *terms)
    entries = [
        FIRST | {"handover": sign_digest(crypto.keccak256(preimage), OLD)},
        {"hash": "0x" + hash_.hex(), "document": document},
    ]
    price = sign_alone(10**18, "1", epoch=hash_)
    return {"epochs": dump("epochs", entries), "prices": dump("prices", [price])}


def list_epoch_bodies():
    """Yield the name, the bodies and whether the second epoch's price is accepted."""
    handover = FIRST["handover"]
    document = SECOND["document"]
    members = list(document["members"])
    junk = [{"signer": str(number), "signature": ""} for number in range(9)]
    rival = list_epochs(OLD, SampleNetwork(replace(NEW.document, skew=6), (), ()))
    broken = SECOND | {"document": document | {"skew": 6}}
    strangers = sign_digest(compute_handover_digest(OLD.document, NEW.document), STRANGER)
    lowered = [one | {"address": one["address"].lower()} for one in members]

    def hand(*signatures):
        return [FIRST | {"handover": signatures}, SECOND]

    def edit(**changes):
        return [FIRST, SECOND | {"document": document | changes}]

    lists = [
        (f"handover: {name}", hand(signed, *handover[1:]), result == OK)
        for name, signed, result in list_spellings(handover[0])
    ]
    for name, entries, is_accepted in [
        *lists,
        ("reversed epochs", [SECOND, FIRST], True),
        ("null last handover", [FIRST, SECOND | {"handover": None}], True),
        ("last handover as an object", [FIRST, SECOND | {"handover": {}}], False),
        ("handover in two entries", [hand(handover[0])[0], *hand(*handover[1:])], True),
        ("handover repeated six times", hand(*handover * 6), True),
        ("handover by one member thrice", hand(*handover[:1] * 3), False),
        ("handover completed by a non-member", hand(*handover[:2], strangers[0]), False),
        ("8 invalid signatures first", hand(*junk[:8], *handover), True),
        ("9 invalid signatures first", hand(*junk, *handover), False),
        ("9 invalid signatures last", hand(*handover, *junk), False),
        ("rival last", [FIRST, SECOND, *rival], False),
        ("rival first", [*rival, FIRST, SECOND], False),
        ("unsigned rival with a wrong hash", [FIRST, SECOND, broken | {"hash": OTHER_HASH}], True),
        ("altered copy first", [FIRST, broken, SECOND], False),
        ("altered copy last", [FIRST, SECOND, broken], False),
        ("entry without a document", [FIRST, SECOND, {"hash": OTHER_HASH}], False),
        ("upper-case hash", [FIRST, SECOND | {"hash": upper(SECOND["hash"])}], False),
        (
            "reordered document",
            [FIRST, SECOND | {"document": dict(sorted(document.items()))}],
            True,
        ),
        ("document with a float", edit(skew=5.0), True),
        ("document with a number as text", edit(skew="5"), False),
        ("document with true for 1", edit(faulty=True), False),
        ("document with an unknown field", edit(note=1), False),
        ("document with upper-case hex", edit(networkId=upper(document["networkId"])), False),
        ("document with lower-case addresses", edit(members=lowered), False),
    ]:
        yield name, {"epochs": dump("epochs", entries)}, is_accepted
    for name, changes, is_accepted in [
        ("short symbol in protocol 2", {"protocol": 2, "pairs": ["ETH-USD", "S-USD"]}, True),
        ("short symbol in protocol 1", {"pairs": ["ETH-USD", "S-USD"]}, False),
        ("unknown protocol", {"protocol": 3}, False),
        ("skew of 0", {"skew": 0}, False),
        ("unsorted pairs", {"pairs": ["ETH-USD", "BTC-USD"]}, False),
        ("unsorted members", {"members": members[::-1]}, False),
        ("invalid peer id", {"members": [members[0] | {"peerId": "x"}, *members[1:]]}, False),
    ]:
        yield f"signed successor: {name}", sign_successor(changes), is_accepted


def count_shared(one, other):
    """Return the length of the common prefix of two texts."""
    return len(list(takewhile(bool, map(str.__eq__, one, other))))


def make_edits(bodies):
    """Return each body as [from, to, text], which turns its base into it."""
    edits = {}
    for field, body in bodies.items():
        base = BASE[field]
        start = count_shared(base, body)
        kept = count_shared(base[start:][::-1], body[start:][::-1])
        edits[field] = [start, len(base) - kept, body[start : len(body) - kept]]
    return edits


def make_file():
    """Return the content of the file."""
    vectors = [
        {"name": name, "latest": latest, "stream": stream, "band": band}
        | make_edits({"prices": body})
        for name, body, latest, stream, band in list_price_bodies()
    ] + [
        {"name": name, "latest": OK if is_accepted else REFUSED}
        | {"band": BAND if is_accepted and "prices" not in bodies else None}
        | make_edits(bodies)
        for name, bodies, is_accepted in list_epoch_bodies()
    ]
    before = {"epochs": dump("epochs", list_epochs(OLD)), "prices": dump("prices", sign(OLD)[1:2])}
    return {
        "about": ABOUT,
        "trust": get_hash(OLD),
        "base": BASE,
        "beforeHandover": before,
        # Without its band it is delayed like the others that lack one, so it stays the last.
        "endOfStream": dump("prices", [SOL | {"band": None}]),
        "vectors": vectors,
    }


if __name__ == "__main__":
    content = make_file()
    lines = ",\n".join(f"  {json.dumps(one)}" for one in content.pop("vectors"))
    PATH.write_text(f'{json.dumps(content, indent=1)[:-2]},\n "vectors": [\n{lines}\n ]\n}}\n')
