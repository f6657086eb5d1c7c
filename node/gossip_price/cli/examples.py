"""The example in each command's help."""

from __future__ import annotations

from typing import Final

#: The arguments that follow each command.
EXAMPLES: Final = {
    "": "up --feed simulated --data data-simulated",
    "up": "--feed simulated --pairs ETH-USD,BTC-USD --data demo",
    "node": "-f manifest.yaml --config node.yaml",
    "price": "ETH-USD BTC-USD --url http://127.0.0.1:8081"
    " --trust 0x5a97e8c0a937c83a8b2ddd2cbab0bbd7f2d1304f2c16fcd2f52dc00ef6416119",
    "status": "--url http://127.0.0.1:8081",
    "explain": "ETH-USD 2026-11-23T09:00 --url http://127.0.0.1:8081 http://127.0.0.1:8082",
    "sources": "--pairs ETH-USD,BTC-USD",
    "accept": "ETH-USD --data /var/lib/gossip-price",
    "verify": "prices.csv --network data/network.json",
    "export": "prices.csv --url http://127.0.0.1:8081 --since 1h",
    "keys": "new --data keys",
    "keys new": "--data keys",
    "keys show": "--data keys --json",
    "keys encrypt": "--data keys --password-file password",
    "network": "show data/network.json",
    "network new": "--data demo --pairs ETH-USD,BTC-USD --interval 1m",
    "network next": "data/network.json --add-pair SOL-USD --dry-run",
    "network show": "data/network.json --json",
    "network update": "network.json --url http://127.0.0.1:8080",
    "network wait": "network.json --url http://127.0.0.1:8080",
    "migrate": "--database postgresql://prices_owner@localhost/prices",
    "compact": "--database postgresql://prices_owner@localhost/prices --compact-after 6h",
    "backup": "eth-usd --namespace prices --output eth-usd.zip",
    "restore": "eth-usd.zip --namespace prices",
    "chain": "--chain http://127.0.0.1:8545",
    "deploy": "--chain http://127.0.0.1:8545 --key wallet.key --network data/network.json"
    " --url http://127.0.0.1:8081 --feed ETH-USD",
    "check-deployment": '--chain http://127.0.0.1:8545 --contract "$CONTRACT"'
    " --network data/network.json --url http://127.0.0.1:8081",
    "push": '--chain http://127.0.0.1:8545 --key wallet.key --contract "$CONTRACT" --dry-run',
    "simulate": "--seed 1 --for 1h --trace",
    "feed": "--port 9000 --start ETH-USD=3000",
    "completion": "bash > ~/.gossip-price.bash",
}
