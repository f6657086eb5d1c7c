"""Runs a real Alertmanager with the shipped inhibition rules."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import httpx

from gossip_price_operator.manifests.rule_files import format_files
from support.localnet.live_network import find_free_ports
from support.monitoring.real_prometheus import ROOT, Labels, find_program

_ROUTE = "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n"
#: Alertmanager takes in alerts in order, so it has seen all others once it inhibits the last one.
_LAST = [
    {"alertname": f"GossipPrice{name}", "network_job": "last"}
    for name in ("QuorumLost", "NoPriceStored")
]


def find_uninhibited(alerts: Sequence[Labels], directory: Path) -> list[Labels]:
    """Send firing alerts to a new Alertmanager, and return those that it would notify."""
    config = directory / "alertmanager.yaml"
    address = f"127.0.0.1:{find_free_ports(1)}"
    config.write_text(format_files()["inhibit-rules.yaml"] + _ROUTE)
    process = subprocess.Popen(
        [
            find_program("alertmanager", "prometheus-alertmanager"),
            f"--config.file={config}",
            f"--storage.path={directory / 'alertmanager'}",
            f"--web.listen-address={address}",
            "--cluster.listen-address=",
            "--log.level=error",
        ],
        cwd=ROOT,  # The copy from scripts/check-test-tools finds its templates from here.
    )
    url = f"http://{address}/api/v2/alerts"
    deadline = time.monotonic() + 60
    try:
        with httpx.Client(trust_env=False, timeout=30) as client:
            while True:
                assert process.poll() is None, "Alertmanager exited"
                assert time.monotonic() < deadline, "Alertmanager inhibited nothing within 60 s"
                with suppress(httpx.ConnectError):
                    body = [{"labels": labels} for labels in (*alerts, *_LAST)]
                    client.post(url, json=body).raise_for_status()
                    if (
                        len(client.get(f"{url}?inhibited=false&filter=network_job=last").json())
                        == 1
                    ):
                        found = client.get(f"{url}?inhibited=false").json()
                        return [one["labels"] for one in found if one["labels"] not in _LAST]
                time.sleep(0.1)
    finally:
        process.terminate()
        process.wait(30)
