"""The JavaScript client in Chromium, which allows only six connections to a node."""

import shutil
import subprocess
import time

import msgspec

from page.chromium import launch_chromium
from support.client import scripted_nodes as nodes
from support.localnet.live_network import ROOT

SCRIPT = """async ([trust, pair, other]) => {
  const { Client } = await import("/client.js");
  const client = new Client({ nodes: [location.origin], trust, timeout: 30 });
  const rounds = [];
  for (let count = 0; count < 8; count++)
    rounds.push((await client.stream(pair).next()).value.round);
  rounds.push((await client.latest(other)).round);
  client.close();
  return rounds;
}"""


async def test_streams_leave_a_connection_for_other_calls(tmp_path):
    package = shutil.copytree(ROOT / "verifier", tmp_path / "verifier")
    (tmp_path / "node").symlink_to(ROOT / "node")
    shutil.copy(ROOT / "LICENSE", tmp_path)
    subprocess.run(["sh", "copy.sh"], cwd=package, check=True)  # noqa: ASYNC221  # nothing else runs
    way = nodes.make_rotation()
    round_ = int(time.time()) - 5
    node = nodes.ScriptedNode(nodes.list_epochs(*way), nodes.sign_prices(way[-1], round_))

    def send_once(handler):
        handler.send(200, **{"Content-Type": "text/event-stream"})
        data = msgspec.json.encode({"prices": node.prices[:1]})
        handler.wfile.write(b"event: prices\ndata: " + data + b"\n\n")
        nodes.hang(handler)

    def send_file(handler):
        handler.send(200, (package / handler.path[1:]).read_bytes(), **javascript)

    javascript = {"Content-Type": "text/javascript"}
    node.faults = {file.name: send_file for file in package.rglob("*.js")}
    node.faults |= {"stream": send_once, "": nodes.reply(200, b"<!doctype html>")}
    try:
        async with launch_chromium() as browser:
            page = await browser.new_page()
            await page.goto(node.url)
            rounds = await page.evaluate(SCRIPT, [nodes.get_hash(way[0]), *nodes.PAIRS[:2]])
    finally:
        node.stop()
    assert rounds == [round_] * 9
    assert node.requests["stream"] == 5
