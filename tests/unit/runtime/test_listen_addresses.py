"""The host guide's addresses for IPv4 and IPv6 reach the transport."""

import os
import subprocess
from pathlib import Path

from gossip_price.config.settings import load_settings
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.runtime.app import configure_transport
from support.localnet.guide import HOST, read_block
from support.p2p.p2p_network import DOCUMENT, secret


def test_host_guide_listens_on_both_ip_versions(tmp_path: Path) -> None:
    script = "\n".join(read_block(HOST, "Configure the member", number) for number in (1, 2))
    shell = {"PATH": os.environ["PATH"], "PUBLIC_HOST": "acme.example"}
    subprocess.run(["/bin/sh", "-ec", script], cwd=tmp_path, env=shell, check=True)
    file = tmp_path / "member.env"
    variables = dict(line.split("=") for line in file.read_text().splitlines())
    for name in ("GP_NETWORK_FILE", "GP_IDENTITYKEY_FILE"):
        variables[name] = str(file)  # The settings check only that it is readable.
    variables["GP_JOURNAL_FILE"] = str(tmp_path / "journal")
    config = configure_transport(
        load_settings(variables), NetworkFile((DOCUMENT,)), EpochChain([DOCUMENT]), secret(1), {}
    )
    assert config.listen == ("/ip4/0.0.0.0/tcp/8000", "/ip6/::/tcp/8000")
    assert config.announce == ("/dns/acme.example/tcp/8000",)
