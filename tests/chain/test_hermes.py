"""Pyth's client and consumer between the network of examples/pyth.yaml and anvil."""

from __future__ import annotations

import asyncio
import base64
import json
import re
import subprocess
from pathlib import Path

import pytest

from chain.client import RevertError
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.adapters.network_file import read_network
from gossip_price.cli import run
from gossip_price.crypto import keccak256
from support.localnet.live_network import DEADLINE_S, ROOT, LiveNetwork, find_free_ports

HERE = Path(__file__).parent


def run_node(*arguments: str) -> str:
    return subprocess.check_output(["node", *arguments], cwd=HERE, text=True, timeout=DEADLINE_S)


def get_data(update: dict) -> list[bytes]:
    decode = {"hex": bytes.fromhex, "base64": base64.b64decode}[update["binary"]["encoding"]]
    return list(map(decode, update["binary"]["data"]))


def get_price(update: dict) -> tuple[int, ...]:
    (parsed,) = update["parsed"]
    return tuple(int(parsed["price"][key]) for key in ("price", "conf", "expo", "publish_time"))


def pull(chain, address: str, url: str, after: int) -> list[bytes]:
    """Check that the contract agrees with each of the client's responses. Return one's data."""
    found = json.loads(run_node("hermes.js", f"{url}/hermes", str(after)))
    (id_,) = (bytes.fromhex(feed["id"]) for feed in found["feeds"])
    pyth = chain.attach("IPyth", address).functions
    consumer = chain.deploy("PythAggregatorV3", address, id_).functions
    for update in (found["streamed"], found["latest"]):
        chain.send(consumer.updateFeeds(get_data(update)))
        price, *_, time_s = get_price(update)
        assert pyth.getPriceUnsafe(id_).call() == get_price(update)
        assert consumer.latestRoundData().call() == (time_s, price, time_s, time_s, time_s)
    time_s = get_price(found["streamed"])[3] - 1
    data = get_data(found["timed"])
    ((_, price, _),) = pyth.parsePriceFeedUpdatesUnique(data, [id_], time_s, 2**64 - 1).call()
    assert price == get_price(found["timed"]) == get_price(found["streamed"])
    return data


async def follow(*options: str) -> None:
    async with start_pusher(*options) as pusher:
        while (await pusher.wait_for("mined"))["why"] != "handover to epoch 2":
            pass


def test_prices_are_pulled_through_a_key_rotation(anvil, tmp_path, capsys) -> None:
    port = find_free_ports(6)
    file = tmp_path / "data/network.json"
    options = ["-f", str(ROOT / "examples/pyth.yaml"), "--nodes", "5", "--interval", "2s"]
    options += ["--data", str(file.parent), "--port", str(port)]
    (tmp_path / "key").write_text(KEY.hex())
    with LiveNetwork(*options, port=port) as network, start_anvil() as chain:
        chain.compiled = anvil.compiled
        url = f"http://127.0.0.1:{port + 1}"
        shared = ["--chain", chain.url, "--key", str(tmp_path / "key"), "--url", url]
        shared += ["--record", str(tmp_path / "record.json")]
        network.wait_for_stored(1)
        assert run(["deploy", *shared, "--network", str(file), "--pull-feed", "ETH-USD"]) == 0
        output, errors = capsys.readouterr()
        addresses = dict(line.split() for line in output.splitlines())
        assert f"ETH-USD: ID 0x{b'ETH-USD'.hex():0<64}, 8 decimals" in errors
        assert not re.search("warning|GP_PYTH_FEEDS", errors)
        retired = pull(chain, addresses["PullFeed"], url, 0)

        change = ["--remove", network.get_member(5), "--lead", "7s", "--proven"]
        assert run(["network", "next", str(file), *change]) == 0
        first, second = read_network(file).epochs
        assert set(second.addresses) < set(first.addresses)
        only_handovers = "--handovers-only", "--every", "1s"
        asyncio.run(follow(*shared, *only_handovers))
        pull(chain, addresses["PullFeed"], url, second.start - 1)
        with pytest.raises(RevertError) as caught:
            chain.attach("IPyth", addresses["PullFeed"]).functions.updatePriceFeeds(retired).call()
        assert caught.value.data == f"0x{keccak256(b'InvalidUpdateDataSource()')[:4].hex()}"

        script = re.search(r"```js\n(.*?)```", (ROOT / "docs/pyth.md").read_text(), re.DOTALL)[1]
        script = script.replace("http://127.0.0.1:8081", url) + "console.log(updateData[0]);"
        documented = run_node("--input-type=module", "--eval", script).strip()
        till = chain.deploy("Till", addresses["PullFeed"]).functions
        assert till.getPrice([bytes.fromhex(documented.removeprefix("0x"))]).call() > 0
