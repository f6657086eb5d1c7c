"""A web service with a client in each of many worker processes, which share one address."""

from __future__ import annotations

import json
import random
import statistics
import sys
import time
from contextlib import ExitStack
from typing import Any, Final

from load import run_process
from rig import Rig

from compat.source_tree import CURRENT
from gossip_price.api.http.rate_limit import BURST, RATE
from gossip_price.network.pairs import make_sample_pairs
from support.localnet.live_network import LiveNetwork, find_free_ports

WORKERS: Final = 32
CALLS_PER_S: Final = (1, 100)
#: Calls start in groups, because waking for each would take more CPU time than the call itself.
TICKS_PER_S: Final = 10
SECONDS: Final = 60
MEMBERS: Final = 4
INTERVAL_S: Final = 10
PRICED: Final = make_sample_pairs(50)
#: The simulated feed does not know this currency.
UNPRICED: Final = "ETH-NONE"

#: A worker first fetches a price with another client, because 32 processes that load and compile
#: their code together occupy a small host for longer than a request's timeout. It prints a line,
#: waits for the file `start`, and starts its calls on schedule, whether or not earlier ones have
#: returned. It prints its CPU time, the Unix time and status of each response, and for each call
#: the pair, the Unix times at which it was due and returned, and the round or the error.
_PYTHON: Final = """
import asyncio, json, os, sys, time
from gossip_price.adapters.http_client import Transport
from gossip_price.client import AsyncClient, ClientError

trust, nodes, schedule, start = json.loads(open(sys.argv[1]).read())
result = {"responses": [], "calls": []}
send = Transport.handle_async_request

async def record_response(*arguments):
    response = await send(*arguments)
    result["responses"].append((time.time(), response.status_code))
    return response

async def call(client, pair, due):
    try:
        outcome = (await client.latest(pair)).round
    except ClientError as error:
        outcome = str(error)
    result["calls"].append((pair, due, time.time(), outcome))

async def main():
    async with AsyncClient(nodes, trust) as client:
        await client.latest("ETH-USD")
    print(flush=True)
    while not os.path.exists(start):
        await asyncio.sleep(0.1)
    Transport.handle_async_request = record_response
    began = time.time()
    cpu_before = time.process_time()
    async with AsyncClient(nodes, trust) as client, asyncio.TaskGroup() as calls:
        for pair, offset in schedule:
            if (pause := began + offset - time.time()) > 0:
                await asyncio.sleep(pause)
            calls.create_task(call(client, pair, began + offset))
    print(json.dumps(result | {"cpu": time.process_time() - cpu_before}))

asyncio.run(main())
"""
_JAVASCRIPT: Final = """
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "./client.js";

const [trust, nodes, schedule, start] = JSON.parse(readFileSync(process.argv[1]));
const result = { responses: [], calls: [] };
const now = () => Date.now() / 1000;
const send = fetch;

async function recordResponse(...values) {
  const response = await send(...values);
  result.responses.push([now(), response.status]);
  return response;
}

async function call(pair, due) {
  const outcome = await client.latest(pair).then((price) => price.round, (error) => error.message);
  result.calls.push([pair, due, now(), outcome]);
}

await new Client({ nodes, trust }).latest("ETH-USD");
console.log();
while (!existsSync(start)) await sleep(100);
globalThis.fetch = recordResponse;
const client = new Client({ nodes, trust });
const began = now();
const cpuBefore = process.cpuUsage();
const calls = [];
for (const [pair, offset] of schedule) {
  const due = began + offset;
  if (due > now()) await sleep(1000 * (due - now()));
  calls.push(call(pair, due));
}
await Promise.all(calls);
const { user, system } = process.cpuUsage(cpuBefore);
console.log(JSON.stringify({ ...result, cpu: (user + system) / 1e6 }));
"""
_COMMANDS: Final = {
    "Python": (sys.executable, "-c", _PYTHON),
    "JavaScript": ("node", "--input-type=module", "--eval", _JAVASCRIPT),
}


def measure_workers(rig: Rig) -> None:
    """Print the errors, requests and delays of WORKERS processes that start at the same time."""
    port = find_free_ports(MEMBERS + 1)
    urls = [f"http://127.0.0.1:{port + number + 1}" for number in range(MEMBERS)]
    feed_command = (sys.executable, "-m", "gossip_price", "feed", "--pairs", ",".join(PRICED))
    with ExitStack() as stack:
        feed = stack.enter_context(run_process(*feed_command, tree=CURRENT))
        feed_url = next(iter(feed.stdout or ())).strip()
        arguments = (
            "--nodes", str(MEMBERS), "--interval", f"{INTERVAL_S}s", "--port", str(port),
            "--pairs", ",".join([*PRICED, UNPRICED]), "--feed", feed_url,
            "--data", str(rig.directory / "workers"),
        )  # fmt: skip
        network = stack.enter_context(LiveNetwork(*arguments, port=port))
        network.wait_for_event("proven")
        trust = json.loads(network.get(1, "/api/v1/epochs"))["epochs"][0]["hash"]
        seconds = rig.scale(SECONDS, least=3 * INTERVAL_S)
        rig.figures.note(
            f"{WORKERS} workers for {seconds} s; {len(PRICED)} pairs from a simulated feed, one"
            f" without a price, and {INTERVAL_S} s rounds; the workers' code is loaded in advance"
        )
        for language, command in _COMMANDS.items():
            for rate in CALLS_PER_S:
                results = _run_workers(rig, command, (trust, urls), rate, seconds)
                _report(rig, f"{language}, {rate} a second", results, seconds)


def _run_workers(
    rig: Rig,
    command: tuple[str, ...],
    network: tuple[str, list[str]],
    rate: int,
    seconds: int,
) -> list[dict[str, Any]]:
    """Start the workers' calls together and return their results."""
    start = rig.directory / "start"
    start.unlink(missing_ok=True)
    with ExitStack() as stack:
        outputs = []
        for number in range(WORKERS):
            draw = random.Random(number)
            pairs = draw.choices([*PRICED, UNPRICED], k=rate * seconds)
            offsets = (TICKS_PER_S * count // rate / TICKS_PER_S for count in range(len(pairs)))
            schedule = list(zip(pairs, offsets, strict=True))
            path = rig.directory / f"worker-{number}.json"
            path.write_text(json.dumps([*network, schedule, str(start)]))
            worker = stack.enter_context(run_process(*command, path, tree=rig.trees[0]))
            outputs.append(iter(worker.stdout or ()))
            next(outputs[-1])
        time.sleep(BURST / RATE)  # the address regains its whole burst
        start.touch()
        return [json.loads(next(output)) for output in outputs]


def _report(rig: Rig, name: str, results: list[dict[str, Any]], seconds: int) -> None:
    calls = [call for one in results for call in one["calls"] if call[0] != UNPRICED]
    responses = [response for one in results for response in one["responses"]]
    errors = [outcome for *_, outcome in calls if isinstance(outcome, str)]
    rig.figures.add(f"{name}, failed calls of {len(calls):,}", len(errors), at_most=0)
    if errors:
        rig.figures.note(errors[0])
    limited = sum(status == 429 for _, status in responses)
    rig.figures.add(f"{name}, rate-limited requests", limited, at_most=0)
    # The burst could hide an excess for minutes, so the rate after the start has its own target.
    steady_s = min(due for _, due, *_ in calls) + INTERVAL_S
    steady_seconds = seconds - INTERVAL_S
    count = sum(steady_s <= time_s < steady_s + steady_seconds for time_s, _ in responses)
    per_s = count / MEMBERS / steady_seconds
    rig.figures.add(f"{name}, requests per second and node", per_s, at_most=RATE)
    cpu_s = sum(one["cpu"] for one in results)
    rig.figures.add(f"{name}, cores used by the workers", cpu_s / seconds)
    waits = [returned - due for _, due, returned, _ in calls if due >= steady_s]
    percentiles = statistics.quantiles(waits, n=100)
    rig.figures.add(f"{name}, median ms to the price", 1000 * percentiles[49])
    rig.figures.note(f"{1000 * percentiles[98]:,.0f} ms at the 99th percentile")
