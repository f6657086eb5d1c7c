"""Test processes that run at the same time never share a port."""

import os
import subprocess
import sys

from support.localnet.live_network import DEADLINE_S, ROOT, find_free_ports

COUNT = 5
# The search starts at a place that depends on the process ID, so the other process gets this one's.
OTHER = f"""
import os
from support.localnet.live_network import find_free_ports
os.getpid = os.getppid
print(find_free_ports({COUNT}))
"""


def test_ports_without_a_server_stay_with_their_process():
    ours = find_free_ports(COUNT)
    environment = os.environ | {"PYTHONPATH": f"{ROOT / 'node'}:{ROOT / 'tests'}"}
    theirs = subprocess.check_output(
        [sys.executable, "-c", OTHER], env=environment, timeout=DEADLINE_S
    )
    assert abs(int(theirs) - ours) >= COUNT
