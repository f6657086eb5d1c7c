"""Transactions signed with a local key and with a remote signer."""

from contextlib import closing

import pytest
from eth_account import Account
from werkzeug import Response

from gossip_price.adapters.signer import remote
from gossip_price.evm.fees import Offer
from gossip_price.evm.signing import Transaction, TransactionSigner
from gossip_price.parsing.signer_uri import SignerUri
from support.signers.fake_web3signer import FakeWeb3Signer

SECRET = (1).to_bytes(32)


@pytest.mark.parametrize("tip", [None, 0, 10**9])
@pytest.mark.parametrize(
    "transaction",
    [Transaction(1, 0, 21_000, b"", b""), Transaction(2**53, 300, 10**7, bytes(20), bytes(999))],
)
def test_encoding_equals_that_of_eth_account(transaction, tip):
    fee = 10**11
    fields = (
        {"gasPrice": fee} if tip is None else {"maxFeePerGas": fee, "maxPriorityFeePerGas": tip}
    )
    fields |= {name: getattr(transaction, name) for name in ("nonce", "gas", "to", "data")}
    expected = Account.sign_transaction(fields | {"chainId": transaction.chain_id}, SECRET)
    signed = TransactionSigner(SECRET).sign(transaction, Offer(fee=fee, tip=tip))
    assert signed == expected.raw_transaction


def test_pusher_reports_a_failing_signer_and_recovers(world, monkeypatch):
    monkeypatch.setattr(remote, "RETRY_DELAYS_S", (0,))
    pusher = world.start()
    with FakeWeb3Signer().serve() as service:
        pusher.wallet.signer = TransactionSigner.open(
            SignerUri.parse(service.add_key(SECRET)), None
        )
        with closing(pusher.wallet.signer):
            service.error_rate = 1
            assert world.run(pusher, 2) == {"signer_failed"}
            assert not world.chain.received
            service.error_rate, service.scripted = 0, [Response("", 503)]
            assert world.run(pusher) == set(), "one failure is retried within the poll"
            assert (world.run(pusher), world.dollars()) == (set(), 3000)
