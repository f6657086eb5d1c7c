"""Prints sample prices, epochs and a trusted hash as JSON for the JavaScript tests."""

from __future__ import annotations

import sys
from dataclasses import replace

import msgspec

from gossip_price.formats.price_json import make_price
from support.api.reserialised import CASES, TRUST
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over
from support.protocol.networks import make_network

NETWORK = make_network(4)
SECOND = NETWORK.follow(start_index=10)
THIRD = SECOND.follow(start_index=10)
(ROW,) = NETWORK.rows(NETWORK.signed())
(LATE_ROW,) = NETWORK.rows(NETWORK.signed(20))
EPOCHS = {
    NETWORK.document: hand_over(NETWORK, SECOND, range(4)),
    SECOND.document: hand_over(SECOND, THIRD, range(4)),
    THIRD.document: None,
}
SHORT = replace(
    NETWORK, document=msgspec.structs.replace(NETWORK.document, protocol=2, pairs=("S-W",))
)
SAMPLE = {
    "short": make_price(SHORT.rows(SHORT.signed())[0], SHORT.document),
    "price": make_price(ROW, NETWORK.document),
    #: Signed by the first epoch's members after two later epochs had started.
    "late": make_price(LATE_ROW, NETWORK.document),
    "trust": "0x" + NETWORK.document.hash.hex(),
    "reserialised": {"cases": CASES, "trust": TRUST},
    **make_epochs(EPOCHS),
}
sys.stdout.buffer.write(msgspec.json.encode(SAMPLE))
