"""Classification of the clients' error messages."""

from __future__ import annotations

import pytest

from gossip_price.adapters.rpc_errors import Cause, classify

#: Messages of geth and its forks, Nethermind, Besu, Erigon, Reth, anvil and Cosmos EVM.
MESSAGES = {
    Cause.ALREADY_KNOWN: (
        "already known|AlreadyKnown|Known transaction|ALREADY_EXISTS: already known"
        "|existing txn with same hash|transaction already imported|tx already in mempool"
    ),
    Cause.NONCE_USED: (
        "nonce too low: next nonce 5, tx nonce 4|Nonce too low|invalid transaction nonce"
        "|OldNonce, Current nonce: 5, nonce of rejected tx: 4|tx nonce is lower than account nonce"
    ),
    Cause.REPLACEMENT_UNDERPRICED: (
        "replacement transaction underpriced|ReplacementNotAllowed|OwnNonceAlreadyUsed"
        "|INTERNAL_ERROR: could not replace existing tx"
    ),
    Cause.UNDERPRICED: (
        "transaction underpriced|transaction gas price below minimum|FeeTooLowToCompete"
        "|Gas price below configured minimum gas price|Gas price below current base fee"
        "|fee too low|max fee per gas less than block base fee|gas price too low"
        "|provided fee < minimum global fee (0 < 9): insufficient fee"
    ),
    Cause.INSUFFICIENT_FUNDS: (
        "insufficient funds for gas * price + value|InsufficientFunds, Account balance: 0"
        "|Upfront cost exceeds account balance|not enough funds for gas"
        "|Upfront gas cost exceeds account balance|transaction up-front gas cost 0x9 exceeds"
    ),
    Cause.TOO_LARGE: (
        "exceeds block gas limit|oversized data: transaction size 140000, limit 131072"
        "|GasLimitExceeded|gas limit reached|transaction too large|gas limit is too high"
        "|Transaction gas limit cap exceeded|RLPTooLong"
    ),
    Cause.FEE_CAP: (
        "Transaction fee cap exceeded|tx fee (1.20 ether) exceeds the configured cap (1.00 ether)"
    ),
    Cause.GAS_TOO_LOW: (
        "intrinsic gas too low|Intrinsic gas exceeds gas limit|IntrinsicGas"
        "|gas limit too low: 5 (gas limit) < 9 (intrinsic gas): out of gas"
    ),
    Cause.TYPE_UNSUPPORTED: (
        "transaction type not supported|unsupported transaction type|Invalid transaction type"
        "|fork supporting this transaction type is not activated yet"
    ),
    Cause.REVERTED: "execution reverted|Execution reverted|VM execution error revert",
    Cause.BEHIND: "header not found|Unknown block|World state unavailable|node is syncing",
    Cause.RATE_LIMITED: "rate limit exceeded|Too Many Requests|limit exceeded",
    Cause.UNAVAILABLE: "Timeout expired|502 Bad Gateway",
    Cause.OTHER: "txpool is full|invalid sender|unknown transaction|nonce too high",
}


@pytest.mark.parametrize("cause", Cause)
def test_messages_of_the_major_clients_are_classified(cause: Cause) -> None:
    messages = MESSAGES[cause].split("|")
    assert {one: classify(-32000, one) for one in messages} == dict.fromkeys(messages, cause)


@pytest.mark.parametrize(
    ("message", "cause"),
    [
        ("max fee per gas less than block base fee 0x", Cause.UNDERPRICED),
        ("insufficient funds for gas + value. balance: 0, fee: 9 0x", Cause.INSUFFICIENT_FUNDS),
        ("not enough balance to cover the fee 0x", Cause.INSUFFICIENT_FUNDS),
        ("nonce too low. allowed nonce range: 5 - 25, actual: 4 0x", Cause.NONCE_USED),
        ("nonce too high. allowed nonce range: 5 - 25, actual: 40 0x", Cause.OTHER),
        (f"known transaction. transaction with hash 0x{'ab' * 32} is 0x", Cause.ALREADY_KNOWN),
        ("another transaction with the same nonce is in progress 0x", Cause.UNAVAILABLE),
        ("intrinsic gas too low 0x", Cause.GAS_TOO_LOW),
        ("exceeds block gas limit 0x", Cause.TOO_LARGE),
        ("Failed to serialize transaction: oversized data ", Cause.TOO_LARGE),
        ("Failed to serialize transaction: toAddressIsNull ", Cause.OTHER),
        ("execution reverted: insufficient funds 0x", Cause.REVERTED),
        ("insufficient funds 0x08c379a0", Cause.REVERTED),
        ("failed to validate the transaction. reason: Validation revert: 0x", Cause.OTHER),
        ("execution error ", Cause.REVERTED),
    ],
)
def test_code_3_is_a_revert_unless_it_is_a_rejection_of_zksync(message, cause) -> None:
    assert classify(3, message) is cause
