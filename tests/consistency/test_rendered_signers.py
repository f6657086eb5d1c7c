"""Nodes and pushers understand the signer settings that the operator renders."""

from __future__ import annotations

import argparse

import pytest

from gossip_price.cli import push
from gossip_price.config.settings import Settings
from gossip_price.network.keys import parse_address
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price_operator.resources.node import KEYS_PATH, make_node
from gossip_price_operator.resources.pusher import SECRETS_PATH, make_pusher
from support.kube.key_cases import KEYSTORE, KMS, make_signer_pusher
from support.kube.operator_cases import make_inputs
from support.kube.pusher_cases import WALLET
from support.kube.rendered import ACCESS

SIGNERS = [
    KEYSTORE,
    f"{KMS}&endpoint=https://kms.example:8443&credentials-file=aws",
    f"web3signer:https://signer.keys.svc:9000/a?key={WALLET}&ca-file=/mnt/ca%20$(HOME).crt",
]


@pytest.mark.parametrize("signer", SIGNERS)
def test_node_gets_its_signer(signer: str) -> None:
    entry = {"node": 0, "secretName": "keys", "signer": signer, "address": WALLET}
    pod = make_node(make_inputs({"keys": {"existing": [entry]}}), 0)["spec"]["template"]["spec"]
    variables = {one["name"]: one.get("value") for one in pod["containers"][0]["env"]}
    known = {field.alias for field in Settings.model_fields.values()}
    assert {"GP_SIGNER", "GP_SIGNER_ADDRESS"} <= variables.keys() & known
    assert "$" not in variables["GP_SIGNER"]
    assert SignerUri.parse(variables["GP_SIGNER"]) == SignerUri.parse(signer).resolve(KEYS_PATH)


@pytest.mark.parametrize("signer", SIGNERS)
def test_pusher_gets_its_signer(signer: str) -> None:
    inputs = make_inputs({"pushers": [make_signer_pusher(signer=signer, secretName="keys")]})
    pod = make_pusher(inputs, inputs.spec.pushers[0], ACCESS)["spec"]["template"]["spec"]
    arguments = pod["containers"][0]["args"][1:]
    assert "$" not in "".join(arguments)
    parser = argparse.ArgumentParser(allow_abbrev=False)
    push.configure(parser)
    options = parser.parse_args(arguments)
    assert options.signer == SignerUri.parse(signer).resolve(f"{SECRETS_PATH}/signer")
    assert options.signer_address == parse_address(WALLET)
