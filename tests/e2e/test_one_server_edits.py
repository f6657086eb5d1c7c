"""No wrong edit or halted jump reaches one server's feed. `one_server.py` says what is replaced."""

from __future__ import annotations

import subprocess
import time
from contextlib import contextmanager

import pytest

from e2e import measured
from e2e.one_server import get_status, open_outside, open_server, read_step
from e2e.programs import find_script
from e2e.waiting import eventually
from support.localnet.guide import check_output
from support.manual import STEPS

HEADING = "Accept a withheld price"


def make_manifest(server, scale):
    """Scale the source of ETH-USD. BTC-USD keeps the rounds, and thus a rotation, going."""
    manifest = server.outside.read_manifest(5)
    source = manifest.partition("sources: [")[2].partition("]\n")[0]
    scaled = source.replace('"local"', f'"edited", "scale": {scale}')
    manifest = manifest.replace(source, f"{source}, {scaled}")
    manifest = manifest.replace("minPrice: 10}", "sources: [edited]}")
    return f"{manifest}    - {{name: BTC-USD, sources: [local]}}\n"


def edit(server, scale):
    (server.directory / "config" / "manifest.yaml").write_text(make_manifest(server, scale))
    server.run(read_step("Change a setting"))


def wait_for_rounds(server):
    """Wait until the network has stored two more rounds."""
    now_s = time.time()

    def count_rounds():
        rounds = server.query("SELECT round FROM prices WHERE pair = 'BTC-USD'")
        return sum(int(round_) > now_s for round_ in rounds)

    eventually("two rounds are stored", lambda: count_rounds() >= 2, deadline_s=180)


@pytest.mark.long
def test_doubled_price_never_reaches_the_feed_and_an_accepted_correction_does(tmp_path):
    with open_outside() as outside, open_server("acme", tmp_path, outside) as server:
        server.create(make_manifest(server, 1))
        server.deploy("ETH-USD")
        server.push_every_round()
        _, first = server.read_feed()

        edit(server, 2)
        server.wait_for_status("ETH-USD is withheld", "revert the edit")
        server.run("./manage rotate")
        wait_for_rounds(server)
        check_output(STEPS, HEADING, server.run(read_step(HEADING)), "too far from the last proven")
        assert server.read_feed()[1] == pytest.approx(first, rel=0.1)

        edit(server, 1)
        server.wait_for_update(time.time())
        (highest,) = server.query("SELECT max(price) FROM prices WHERE pair = 'ETH-USD'")
        assert float(highest) * 10**8 == pytest.approx(first, rel=0.1)

        edit(server, 100)
        wait_for_rounds(server)
        assert server.read_feed()[1] == pytest.approx(first, rel=0.1)
        accepted = server.run(read_step(HEADING, 1, PAIR="ETH-USD"))
        check_output(STEPS, HEADING, accepted, "is accepted in place of", number=1)
        server.wait_for_update(time.time())
        assert server.read_feed()[1] == pytest.approx(100 * first, rel=0.1)


@contextmanager
def run_api(host, port, *options):
    command = [find_script("gossip-price"), "feed", f"--host={host}", f"--port={port}", *options]
    with subprocess.Popen(command) as process:
        try:
            eventually("the API responds", lambda: get_status(f"http://{host}:{port}"))
            yield
        finally:
            process.terminate()


@pytest.mark.long
def test_jump_is_halted_during_its_wait_and_the_key_is_replaced_meanwhile(tmp_path):
    with open_outside() as outside, open_server("acme", tmp_path, outside) as server:
        port = next(outside.ports)
        manifest = outside.read_manifest(5).replace(f":{outside.api_port}/", f":{port}/")
        saved = server.directory / "config" / "manifest.yaml"
        with run_api(outside.host, port):
            server.create(manifest)
            server.deploy("ETH-USD")
            server.push_every_round()
            _, first = server.read_feed()

        with run_api(outside.host, port, "--start=ETH-USD=300000"):
            server.wait_for_status("ETH-USD is withheld", "halt the pair before")
            jumped_s = time.time()
            assert "too far from the last proven" in server.run(read_step(HEADING))
            saved.write_text(manifest.replace("minPrice: 10", "minPrice: 10, halted: true"))
            saved_s = time.time()
            eventually(
                "it is halted", lambda: get_status(f"{server.node_url}/api/v1/health") == 200
            )
            measured.report("halt on one server", f"{time.time() - saved_s:.0f} s")
            server.wait_for_status("ETH-USD is halted", "\nhealthy")

            assert "The key is replaced" in server.run("./manage rotate")
            eventually("the wait would be over", lambda: time.time() > jumped_s + 150, 200)
            server.wait_until_monitored()
            assert get_status(f"{server.node_url}/api/v1/alerts") == 503
            assert "pair_halted" in server.run(read_step("Get the pusher's status"))

        with run_api(outside.host, port):
            saved.write_text(manifest)
            server.wait_for_update(time.time())
        assert server.read_feed()[1] == pytest.approx(first, rel=0.1)
        (highest,) = server.query("SELECT max(price) FROM prices")
        assert float(highest) * 10**8 == pytest.approx(first, rel=0.1)
