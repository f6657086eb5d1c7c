from __future__ import annotations

import signal
import subprocess
import sys

import httpx
import pytest


@pytest.mark.slow
def test_feed_prints_url_first_and_exits_0_on_sigterm() -> None:
    process = subprocess.Popen(
        [sys.executable, "-m", "gossip_price", "feed", "--seed", "1", "--start", "ETH-USD=2000",
         "--volatility", "0", "--pairs", "FOO-BAR"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env={"PYTHONPATH": ":".join(sys.path)},
    )  # fmt: skip
    try:
        assert process.stdout is not None
        url = process.stdout.readline().strip()
        response = httpx.get(f"{url}/v2/exchange-rates?currency=ETH", trust_env=False, timeout=10)
        rates = response.json()["data"]["rates"]
        assert rates["USD"] == "2000"
        assert {"FOO", "BAR"} <= rates.keys()
        process.send_signal(signal.SIGTERM)
        output, errors = process.communicate(timeout=10)
    finally:
        process.kill()
        process.wait()
    assert (process.returncode, output, errors) == (0, "", "")
