"""A pusher from `spec.pushers` keeps a contract on anvil up to date."""

from __future__ import annotations

import json

from e2e.api import get_condition
from e2e.chain import CHAIN_ID, KEY, PUSHER, WALLET, Chain
from e2e.connections import try_to_reach
from e2e.network import INTERVAL_S, Network
from e2e.rounds import get_round
from e2e.waiting import eventually


def test_pusher_submits_prices_and_reports_its_state(main_network: Network, chain: Chain) -> None:
    main_network.wait("condition=PushersReady")
    (entry,) = main_network.get()["status"]["pushers"]
    assert (entry["name"], entry["wallet"], entry["chainId"]) == (PUSHER, WALLET, CHAIN_ID)
    assert entry["contractVersion"] == 3

    def has_stored_price() -> bool:
        answer = chain.read_state().answers["ETH-USD"]
        stored = {(price.round, price.price * 10**18) for price in main_network.database.read()}
        return answer.round >= get_round() - INTERVAL_S and (answer.round, answer.price) in stored

    eventually("the contract has a recent price of the database", has_stored_price)
    (pod,) = main_network.list_pods("pusher")
    name = pod["metadata"]["name"]
    ((labels, _),) = main_network.read_metric(name, "gossip_price_push_price_age_seconds")
    assert labels["pair"] == "ETH-USD"

    # The pusher notices that its contract is gone while the blocked connections time out.
    code = chain.call("eth_getCode", chain.contract, "latest")
    chain.call("anvil_setCode", chain.contract, "0x")
    try:
        node, postgres = (main_network.list_pods(one)[0] for one in ("node", "postgres"))
        expected = {
            (node["status"]["podIP"], 8080): "reached",
            (node["status"]["podIP"], 8000): "blocked",
            (postgres["status"]["podIP"], 5432): "blocked",
            ("feed.price-sources.svc", 8080): "blocked",  # open to any pod without a policy
        }
        assert (
            try_to_reach(main_network.cluster, main_network.namespace, name, expected) == expected
        )
        failing = main_network.wait_condition("PushersReady", "False", deadline_s=60)
        assert "contract" in failing["message"].lower()
        assert get_condition(main_network.get(), "Ready")["status"] == "True"
    finally:
        chain.call("anvil_setCode", chain.contract, code)
    main_network.wait("condition=PushersReady")
    (after,) = main_network.list_pods("pusher")
    assert after["metadata"]["name"] == name
    assert after["status"]["containerStatuses"][0]["restartCount"] == 0
    assert KEY not in json.dumps([after, main_network.get(), main_network.kubectl("logs", name)])
