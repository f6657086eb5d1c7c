"""Networks whose members use each kind of signer, with slow and unreliable remote ones.

`SIGNER_ROUNDS=N` sets the number of rounds.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Final

import httpx
import pytest

from faults.fault_network import DEADLINE_S
from faults.fault_table import report
from faults.real_network import RealNetwork
from faults.table import read_table
from gossip_price.adapters.keyfiles import read_key
from gossip_price.crypto import get_address
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice
from support.localnet.live_network import make_environment
from support.signers.fake_web3signer import FakeWeb3Signer
from support.signers.keystores import PASSWORD, write_keystore
from support.signers.moto_kms import ENVIRONMENT, MotoKms

LATENCY_S: Final = 0.2
ERROR_RATE: Final = 0.05


def use_signer(network: RealNetwork, node: int, uri: str) -> None:
    variables = network.environments[node]
    del variables["GP_SIGNINGKEY_FILE"]
    for name in [name for name in variables if name.startswith("AWS_")]:
        del variables[name]
    variables |= ENVIRONMENT | {"GP_SIGNER": uri, "GP_LOGLEVEL": "debug"}
    variables["GP_SIGNER_ADDRESS"] = network.documents[0].members[node].address


@pytest.mark.parametrize(
    ("schemes", "count"),
    [
        pytest.param(("file", "keystore", "awskms", "web3signer"), 3, id="all-signers"),
        pytest.param(4 * ("awskms",), 20, id="awskms"),
        pytest.param(4 * ("web3signer",), 20, id="web3signer"),
    ],
)
@pytest.mark.long
def test_no_round_is_lost(
    work_dir: Path,
    postgres: EmbeddedPostgres,
    template: str,
    transport: TransportChoice,
    schemes: tuple[str, ...],
    count: int,
) -> None:
    """The quorum is three of four, so every round needs a remote signer."""
    count = int(os.environ.get("SIGNER_ROUNDS", count))
    with (
        MotoKms(LATENCY_S, ERROR_RATE).serve() as kms,
        FakeWeb3Signer(LATENCY_S, ERROR_RATE).serve() as web3signer,
        closing(RealNetwork(work_dir, postgres, template, transport)) as network,
    ):
        document = network.documents[0]
        secrets = [read_key(network.signers[node]) for node in range(4)]
        for node, scheme in enumerate(schemes):
            if scheme == "file":
                uri = f"file:{network.signers[node]}"
            elif scheme == "keystore":
                uri = write_keystore(work_dir, secrets[node])
            else:
                uri = (kms if scheme == "awskms" else web3signer).add_key(secrets[node])
            use_signer(network, node, uri)
        with network.disturbed("startup"):  # `start` would wait for two stored rounds first
            for node in range(4):
                network.start_node(node)
            for node in range(4):
                network.wait_until_signing(node)
        first = document.get_round(network.now_ms() // 1000)
        rounds = range(first, first + count * document.interval, document.interval)
        network.wait_for(
            lambda _: network.now_ms() >= rounds[-2] * 1000,
            "the last round but one",
            deadline_s=DEADLINE_S + count * document.interval,
        )
        network.end_faults()
        verdict = network.finish()
        rows = [one.row for one in read_table(network.url) if one.row.claim.round in rounds]
        logs = "".join((work_dir / f"node-{node}.log").read_text() for node in range(4))
    assert sorted(row.claim.round for row in rows) == list(rounds)
    signed = [sum(get_address(one) in dict(row.signatures) for row in rows) for one in secrets]
    assert all(signed), signed
    hidden = (PASSWORD.split()[0], ENVIRONMENT["AWS_SESSION_TOKEN"], *map(bytes.hex, secrets))
    assert not [one for one in hidden if one in logs]
    members = ", ".join(f"{scheme} {one}" for scheme, one in zip(schemes, signed, strict=True))
    errors = kms.errors + web3signer.errors
    requests = kms.requests + web3signer.requests
    report(
        "slow and failing signers",
        f"{errors} of {requests} requests failed; {len(rows)} of {count} rounds stored, signed by"
        f" {members}",
        verdict,
        transport,
    )


@pytest.mark.long
def test_members_report_an_outage_of_their_signer_and_recover(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    with (
        MotoKms().serve() as kms,
        FakeWeb3Signer().serve() as web3signer,
        closing(RealNetwork(work_dir, postgres, template, transport)) as network,
    ):
        for node, service in enumerate(2 * (kms, web3signer)):
            use_signer(network, node, service.add_key(read_key(network.signers[node])))
        network.start()
        with network.disturbed("signers"):
            kms.error_rate = 1
            web3signer.latency_s = 60
            for node, cause in enumerate(2 * ("ThrottlingException", "no response within")):
                network.wait_for_event("signer_failed", node=node)
                url = f"http://{network.environments[node]['GP_HTTPADDR']}/readyz"
                assert cause in httpx.get(url, trust_env=False, timeout=DEADLINE_S).text
            mark = network.mark()
            kms.error_rate = web3signer.latency_s = 0
            for node in range(4):
                network.wait_until_signing(node, after=mark)
        network.end_faults()
        report("signer outage", "KMS throttles and Web3Signer hangs", network.finish(), transport)


def test_node_with_a_plain_key_loads_no_signer_library() -> None:
    script = "import sys, gossip_price.cli.node, gossip_price.runtime.member; print(*sys.modules)"
    loaded = subprocess.check_output(
        [sys.executable, "-c", script], env=make_environment(), text=True
    )
    assert not {"botocore", "eth_keyfile"} & set(loaded.split())
