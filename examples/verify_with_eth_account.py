"""Recover the signers of a price's report using only eth-account.

    python examples/verify_with_eth_account.py < price.json

This does not verify the price. It does not check that the price belongs to the report, that the
signers are a quorum of the active epoch, or that the round is recent. `gossip_price.client` does.
"""

import json
import sys

from eth_account import Account
from eth_account.messages import encode_typed_data

price = json.load(sys.stdin)
report = price["report"]
signed = encode_typed_data(
    domain_data={"name": "gossip-price", "version": "1", "salt": price["networkId"]},
    message_types={
        "Report": [
            {"name": "epoch", "type": "bytes32"},
            {"name": "round", "type": "uint64"},
            {"name": "prices", "type": "bytes32"},
        ]
    },
    message_data=report,
)
for one in price["signatures"]:
    signer = Account.recover_message(signed, signature=one["signature"])
    claimed = one["signer"]
    print(signer, "signed" if signer == claimed else f"does not match the claimed signer {claimed}")
