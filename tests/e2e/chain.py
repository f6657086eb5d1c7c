"""An anvil chain in the cluster, with a contract and a pusher for one network."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any, Final

import httpx

from e2e.api import Object
from e2e.images import NODE
from e2e.network import Network
from e2e.port_forward import PortForward
from e2e.programs import ROOT, run
from gossip_price.evm.state import ContractState, list_state_calls

NAMESPACE: Final = "chains"
PUSHER: Final = "anvil"
CHAIN_ID: Final = 31337
#: The first of anvil's funded test accounts.
WALLET: Final = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
KEY: Final = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80"
#: The Service's port differs from anvil's, so the pusher's policy must allow the target port.
_URL: Final = f"http://anvil.{NAMESPACE}.svc"
_PORT: Final = 8545
_PROGRAM: Final = "/opt/anvil"


def find_anvil() -> Path:
    """Return anvil's Linux binary. It is a separate copy, which `make test-chain` leaves alone."""
    locked = ROOT / "tests" / "chain"
    own = ROOT / "build" / "e2e" / "chain"
    pattern = "node_modules/@foundry-rs/anvil-linux-*/bin/anvil"
    if found := list(own.glob(pattern)):
        return found[0]
    own.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        shutil.copy(locked / name, own)
    run("scripts/check-prerequisites", "js")
    run("npm", "ci", "--silent", "--ignore-scripts", "--os=linux", f"--prefix={own}")
    return next(own.glob(pattern))


class Chain:
    """Runs anvil and reads its contract. `start` adds the pusher to the network's spec."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._cluster = network.cluster
        self._forward = PortForward(self._cluster, NAMESPACE, "pod/anvil", _PORT)
        self.contract = ""

    def start(self) -> None:
        """Start a new chain, deploy the contract with the node image, and add the pusher."""
        # A copy on one Kubernetes node takes less time than building and loading an image.
        run("docker", "cp", str(find_anvil()), f"{self._cluster.name}-control-plane:{_PROGRAM}")
        self._kubectl("delete", "pod/anvil", "--ignore-not-found")  # left by KEEP=1
        self._cluster.apply(*_make_manifests())
        self._kubectl("wait", "pod/anvil", "--for=condition=Ready", "--timeout=2m")
        deploy = (
            f"cat >network.json && echo {KEY} >key && exec gossip-price deploy"
            f" --chain http://127.0.0.1:{_PORT} --key key --network network.json"
        )
        file = self._network.get_document()
        output = self._kubectl("exec", "-i", "anvil", "--", "sh", "-c", deploy, stdin=file)
        self.contract = output.split()[1]
        metadata = {"name": "anvil-pusher", "namespace": self._network.namespace}
        secret = {"metadata": metadata, "stringData": {"url": _URL, "key": KEY}}
        self._cluster.apply({"apiVersion": "v1", "kind": "Secret", **secret})
        pusher = {
            "name": PUSHER,
            "contract": self.contract,
            "chainId": CHAIN_ID,
            "rpcUrlSecret": {"name": metadata["name"], "key": "url"},
            "walletSecret": {"name": metadata["name"], "key": "key"},
            "heartbeat": "1s",
            "pollInterval": "2s",
            "largeMoveMaxFee": "1000gwei",
        }
        self._network.patch_spec(pushers=[pusher])

    def call(self, method: str, *parameters: object) -> Any:
        """Send a JSON-RPC request and return its result."""
        request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}
        url = f"http://127.0.0.1:{self._forward.open()}"
        response = httpx.post(url, json=request, timeout=30, trust_env=False).json()
        assert "result" in response, json.dumps(response)
        return response["result"]

    def read_state(self) -> ContractState:
        """Return the contract's state, with its price of ETH-USD."""
        (call,) = list_state_calls(self.contract, 2, [], ["ETH-USD"])
        output = self.call("eth_call", {"to": call.to, "data": f"0x{call.data.hex()}"}, "latest")
        return call.decode(bytes.fromhex(output[2:]))

    def _kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        return self._cluster.kubectl("-n", NAMESPACE, *arguments, stdin=stdin)


def _make_manifests() -> list[Object]:
    labels = {"app": "anvil"}
    metadata = {"name": "anvil", "namespace": NAMESPACE, "labels": labels}
    container = {
        "name": "anvil",
        "image": str(NODE),
        "imagePullPolicy": "IfNotPresent",
        "command": [_PROGRAM, "--host", "0.0.0.0", "--port", str(_PORT), "--quiet"],  # noqa: S104  # in a pod
        "readinessProbe": {"tcpSocket": {"port": _PORT}, "periodSeconds": 1},
        "volumeMounts": [{"name": "anvil", "mountPath": _PROGRAM, "readOnly": True}],
    }
    pod = {
        "nodeSelector": {"node-role.kubernetes.io/control-plane": ""},
        "tolerations": [{"operator": "Exists"}],
        "terminationGracePeriodSeconds": 0,
        "automountServiceAccountToken": False,
        "containers": [container],
        "volumes": [{"name": "anvil", "hostPath": {"path": _PROGRAM, "type": "File"}}],
    }
    service = {"selector": labels, "ports": [{"port": 80, "targetPort": _PORT}]}
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod},
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service},
    ]
