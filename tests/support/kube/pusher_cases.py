"""Pusher entries, their Secrets, and mistakes that both the parser and the CRD must reject."""

from __future__ import annotations

import base64
from typing import Any, Final

CONTRACT: Final = "0x5FbDB2315678afecb367f032d93F642f64180aa3"
URL: Final = "https://rpc.example/v2/provider-token"
#: The private key 1 and its well-known address.
KEY: Final = "0" * 63 + "1"
WALLET: Final = "0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf"
_THRESHOLD: Final = {"pairs": ["USDC-USD"], "deviation": "0.1%", "heartbeat": "24h"}


def make_pusher(name: str = "base", secret: str | None = None, **fields: Any) -> dict[str, Any]:
    """Return an entry whose Secret has the pusher's name, unless `secret` is given."""
    return {
        "name": name,
        "contract": CONTRACT,
        "rpcUrlSecret": {"name": secret or name, "key": "url"},
        "walletSecret": {"name": secret or name, "key": "key"},
        **fields,
    }


def make_pusher_secret(name: str = "base", url: str = URL, key: str = KEY) -> dict[str, Any]:
    data = {"url": url, "key": key}
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name},
        "data": {field: base64.b64encode(text.encode()).decode() for field, text in data.items()},
    }


def _with(text: str, **fields: Any) -> tuple[list[dict[str, Any]], str]:
    return [make_pusher(secret="base", **fields)], text


#: Invalid values of `spec.pushers`, each with text that the error must contain.
REJECTED: Final = [
    *(_with("40 hexadecimal", contract=bad) for bad in ("0x12", "--dry-run", f"{CONTRACT}\n")),
    _with("contract", contract=1),
    *(_with("name", name=bad) for bad in ("Base", "-a", "a.b", "a" * 31)),
    *(_with("could collide", name=bad) for bad in ("node-0", "a-pusher-b", "allow-dns")),
    *(_with("such as 0.5%", deviation=bad) for bad in ("0.5", "101%", "0.001%", "-1%")),
    *(_with("unit gwei", maxFee=bad) for bad in ("100", "0gwei", "0.0gwei", "1e3gwei", "-1gwei")),
    _with("unit gwei", largeMoveMaxFee="500"),
    _with("higher than maxFee", largeMoveMaxFee="100gwei"),
    _with("higher than maxFee", maxFee="20 gwei", largeMoveMaxFee="9.5gwei"),
    _with("set both", largeMove="5%"),
    *(_with("such as 5%", largeMoveMaxFee="500gwei", largeMove=bad) for bad in ("0.00%", "5")),
    _with("sends no prices", handoversOnly=True, pairs=["ETH-USD"]),
    _with("sends no prices", handoversOnly=True, standby="1m"),
    _with("sends no prices", handoversOnly=True, largeMoveMaxFee="500gwei"),
    _with("remove pairs, thresholds", handoversOnly=True, thresholds=[_THRESHOLD]),
    _with("deviation, heartbeat or both", thresholds=[{"pairs": ["ETH-USD"]}]),
    _with("thresholds[0].pairs", thresholds=[{"deviation": "1%"}]),
    _with("thresholds[0].pairs", thresholds=[_THRESHOLD | {"pairs": []}]),
    _with("thresholds[0].pairs[0]", thresholds=[_THRESHOLD | {"pairs": ["A-B=1"]}]),
    _with("such as 0.5%", thresholds=[_THRESHOLD | {"deviation": "0.1"}]),
    _with("thresholds[0].heartbeat", thresholds=[_THRESHOLD | {"heartbeat": "25h"}]),
    _with("256", thresholds=257 * [_THRESHOLD]),
    _with("retiredPairs[0]", retiredPairs=["--dry-run"]),
    _with("deviation", deviation=1),
    _with("chainId", chainId=0),
    _with("pairs[0]", pairs=["--dry-run"]),
    _with("heartbeat", heartbeat="25h"),
    _with("heartbeat", heartbeat="2d"),
    _with("standby", standby="0s"),
    _with("pollInterval", pollInterval="fast"),
    _with("walletSecret", walletSecret={"name": "base"}),
    _with("rpcUrlSecret", rpcUrlSecret="https://rpc.example"),
    ([make_pusher(), make_pusher(secret="other")], "base"),
    ([make_pusher(), make_pusher("b", "base")], "its own wallet"),
    ([make_pusher(chainId=1), make_pusher("b", "base")], "its own wallet"),
    ([make_pusher(chainId=1), make_pusher("b", "base", chainId=1)], "its own wallet"),
    ([make_pusher(f"p{number}") for number in range(17)], "16"),
]
#: Mistakes that only the CRD rejects, because they do no harm on a host.
REJECTED_BY_CRD: Final = [
    _with("at least a megabyte", resources={"limits": {"memory": 512}}),
    _with("at least a megabyte", resources={"requests": {"ephemeral-storage": "10"}}),
]
#: Valid values at the limits.
ACCEPTED: Final = [
    [],
    [make_pusher(heartbeat="1d", resources={"limits": {"memory": "1M"}})],
    [make_pusher(chainId=1), make_pusher("b", "base", chainId=2**53 - 1)],
    [make_pusher("nodes-" + "a" * 24, deviation="0%", maxFee="0.000000001gwei", standby=86_400)],
    [make_pusher(deviation="100%", maxFee="20 gwei", heartbeat="24h", pairs=["A1-B1", "A1-B1"])],
    [make_pusher(maxFee="9 gwei", largeMoveMaxFee="10.5 gwei", largeMove="0.01%")],
    [make_pusher(handoversOnly=True, pairs=[], retiredPairs=["A1-B1"])],
    [make_pusher(handoversOnly=True, thresholds=[])],
    [make_pusher(thresholds=256 * [_THRESHOLD])],
    [make_pusher(thresholds=[{"pairs": ["A1-B1", "A1-B1"], "deviation": "0%"}])],
    [make_pusher(handoversOnly=False, pairs=["A1-B1"], retiredPairs=["A1-B1"])],
    [make_pusher(contract=CONTRACT.replace("F", "f", 1))],  # only the operator checks the checksum
    [make_pusher(f"p{number}") for number in range(16)],
]
