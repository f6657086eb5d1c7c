"""Key Secrets, signer entries, and a fake cluster whose nodes follow its epochs."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from typing import Any, Final

from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest, NodeHealth
from gossip_price_operator.resources.network_file import read_network_file
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_health, make_identity, make_secret
from support.kube.pusher_cases import KEY, WALLET, make_pusher

KMS: Final = "awskms:alias/node?region=eu-west-1"
KEYSTORE: Final = "keystore:keystore.json?password-file=password"


def make_text_secret(name: str, data: Mapping[str, str]) -> Manifest:
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name},
        "data": {key: base64.b64encode(text.encode()).decode() for key, text in data.items()},
    }


def make_key_secret(name: str, seed: int) -> Manifest:
    """Return a user's Secret with the keys of `make_identity(seed)`."""
    keys = {"signing.key": make_secret(seed), "identity.key": make_secret(1000 + seed)}
    return make_text_secret(name, {key: secret.hex() for key, secret in keys.items()})


def make_signer_pusher(name: str = "base", **wallet: str) -> dict[str, Any]:
    entry = make_pusher(name, wallet={"signer": KMS, "address": WALLET, **wallet})
    del entry["walletSecret"]
    return entry


def _with_entry(**fields: Any) -> dict[str, Any]:
    return {"keys": {"existing": [{"node": 0, "secretName": "keys", **fields}]}}


#: Specs that both the parser and the CRD reject, each with text that the error must contain.
REJECTED: Final = [
    *(({"networkId": bad}, "64 hexadecimal") for bad in ("0x12", "ab" * 32, "")),
    (_with_entry(signer=KMS), "address is required"),
    (_with_entry(address="0x12"), "40 hexadecimal"),
    (_with_entry(serviceAccountName="Not a name"), "serviceAccountName"),
    *(
        (_with_entry(signer=bad, address=WALLET), "signer URI")
        for bad in (
            "vault:key",
            KEY,
            "keystore:keystore.json",
            "keystore:keystore.json?password=hunter2",
            "web3signer:https://signer",
            f"web3signer:https://user:hunter2@signer?key={WALLET}",
        )
    ),
    ({"pushers": [make_signer_pusher(signer="vault:key")]}, "signer URI"),
    ({"pushers": [make_signer_pusher(address="0x12")]}, "40 hexadecimal"),
    ({"pushers": [make_pusher() | make_signer_pusher()]}, "exactly one of"),
    ({"pushers": [{**make_signer_pusher(), "wallet": None}]}, "exactly one of"),
    ({"pushers": [make_signer_pusher(), make_signer_pusher("b")]}, "its own wallet"),
    *(({"memberNames": {bad: "Acme"}}, "40 hexadecimal") for bad in ("node-0", f"0x{KEY}")),
    *(
        ({"memberNames": {WALLET: bad}}, "printable characters")
        for bad in ("", " ", "\u200d", "a\n", "a\tb", "\x1b[0m", "a\u202eb", "a\u2028b", "a\xa0b")
    ),
    ({"memberNames": {WALLET: "a" * 64}}, "63"),
    ({"memberNames": {WALLET: 3}}, "string"),
    ({"memberNames": {f"0x{number:a>40}": "a" for number in range(257)}}, "256"),
]
ACCEPTED: Final = [
    {"memberNames": {f"0x{number:040x}": "東" * 63 for number in range(256)}},
    {"memberNames": {WALLET.upper(): '<b>"A" & $(B)</b> 🚀'}},
    {"memberNames": {WALLET.replace("E", "e", 1): "क्\u200dष"}},
    {"networkId": "0x" + "aB" * 32, "nodes": {"restartedAt": "2027-01-15T08:00:00Z"}},
    _with_entry(address=WALLET, serviceAccountName="node-0"),
    *(
        _with_entry(signer=good, address=WALLET.lower())
        for good in (
            KMS,
            KEYSTORE,
            "file:/mnt/vault/signing.key",
            f"web3signer:https://signer.keys.svc:9000?ca-file=ca.crt&key={WALLET}",
        )
    ),
    {"pushers": [make_signer_pusher(), make_pusher("b")]},
]


class KeyCluster(FakeCluster):
    """A `FakeCluster` whose nodes load each epoch, and prove rounds in it."""

    async def fetch(self, addresses: Mapping[int, str]) -> dict[int, NodeHealth]:
        if not addresses:
            return {}
        chain = self.chain
        active = chain.get_current(self.now_s)
        epochs = {"known_epoch": chain.newest.epoch, "proven_epoch": active.epoch}
        usual = make_health(self.now_s, active.interval, **epochs)
        return {number: self.health.get(number, usual) for number in addresses}

    @property
    def chain(self) -> EpochChain:
        return EpochChain(read_network_file(self.server.objects[k.CONFIG_MAP, "eth-epochs"]).epochs)

    def get_pod(self, number: int) -> Manifest:
        """Return the pod spec in a node's Deployment."""
        live = self.server.objects[k.DEPLOYMENT, f"eth-node-{number}"]
        pod: Manifest = live["spec"]["template"]["spec"]
        return pod

    def get_variables(self, number: int) -> dict[str, str]:
        variables = self.get_pod(number)["containers"][0]["env"]
        return {variable["name"]: variable.get("value") for variable in variables}

    def count_margin(self, document: Document, without: set[str]) -> int:
        """Return by how many members the Deployments outside `without` exceed the quorum."""
        running = {
            self.server.objects[k.DEPLOYMENT, name]["metadata"]["annotations"][names.ADDRESS]
            for name in self.server.find(k.DEPLOYMENT) - without
        }
        return sum(one.address in running for one in document.members) - document.minimum_signers

    def set_keys(self, *entries: Mapping[str, Any], **spec: Any) -> None:
        self.server.change(k.NETWORK, "eth", spec={"keys": {"existing": list(entries)}, **spec})

    def add_keys(self, node: int, seed: int) -> dict[str, Any]:
        """Create a Secret with new keys, and return an entry for it."""
        self.server.put(make_key_secret(f"mine-{seed}", seed), manager="kubectl")
        return {"node": node, "secretName": f"mine-{seed}", "address": make_identity(seed).address}

    async def finish(self) -> int:
        """Reconcile until Ready. Return the lowest margin, counting restarting nodes as offline."""
        margins = []
        for _ in range(60):
            before = self._list_generations()
            outcome = await self.reconcile()
            assert self.conditions["Stalled"]["status"] == "False", self.conditions["Stalled"]
            restarting = {name for name, _ in self._list_generations() - before}
            margins.append(self.count_margin(self.chain.get_current(self.now_s), restarting))
            if outcome.is_ready:
                return min(margins)
            self.now_s += 70
        raise AssertionError(self.conditions["Reconciling"])

    def _list_generations(self) -> set[tuple[str, int]]:
        return {
            (name, self.server.objects[k.DEPLOYMENT, name]["metadata"]["generation"])
            for name in self.server.find(k.DEPLOYMENT)
        }
