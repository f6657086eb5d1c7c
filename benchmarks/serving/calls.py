"""A web service that calls a client's `latest` for each of its requests."""

from __future__ import annotations

import json
import statistics
import sys
from typing import Final

from load import run_process
from rig import MEMBERS, Rig

CALLS_PER_S: Final = 1_000
SECONDS: Final = 60
PAIRS: Final = 50

#: Both services start their calls on a schedule, whether or not earlier ones have returned. They
#: print their requests to the nodes, the seconds from each call's due time to its price, the
#: errors, and the time and CPU time that they took.
_PYTHON: Final = """
import json, sys, time
from concurrent.futures import ThreadPoolExecutor
from gossip_price.client import Client, ClientError
from gossip_price.client.node import Node

trust, nodes, pairs, rate, count = json.loads(sys.argv[1])
client = Client(nodes, trust)
result = {"requests": 0, "waits": [], "errors": []}
get = Node.get

def count_request(*arguments):
    result["requests"] += 1
    return get(*arguments)

def call(pair, due):
    try:
        client.latest(pair)
        result["waits"].append(time.monotonic() - due)
    except ClientError as error:
        result["errors"].append(str(error))

Node.get = count_request
began = time.monotonic()
cpu_before = time.process_time()
with ThreadPoolExecutor(32) as pool:
    for number in range(count):
        due = began + number / rate
        time.sleep(max(0, due - time.monotonic()))
        pool.submit(call, pairs[number % len(pairs)], due)
result["seconds"] = time.monotonic() - began
result["cpu"] = time.process_time() - cpu_before
print(json.dumps(result))
"""
_JAVASCRIPT: Final = """
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "./client.js";

const [trust, nodes, pairs, rate, count] = JSON.parse(process.argv[1]);
const client = new Client({ nodes, trust });
const result = { requests: 0, waits: [], errors: [] };
const now = () => performance.now() / 1000;
const send = fetch;

globalThis.fetch = (...values) => {
  result.requests++;
  return send(...values);
};

async function call(pair, due) {
  try {
    await client.latest(pair);
    result.waits.push(now() - due);
  } catch (error) {
    result.errors.push(error.message);
  }
}

const began = now();
const cpuBefore = process.cpuUsage();
const calls = [];
for (let number = 0; number < count; number++) {
  const due = began + number / rate;
  if (due > now()) await sleep(1000 * (due - now()));
  calls.push(call(pairs[number % pairs.length], due));
}
await Promise.all(calls);
const { user, system } = process.cpuUsage(cpuBefore);
console.log(JSON.stringify({ ...result, seconds: now() - began, cpu: (user + system) / 1e6 }));
"""
_SERVICES: Final = {
    "Python": (sys.executable, "-c", _PYTHON),
    "JavaScript": ("node", "--input-type=module", "--eval", _JAVASCRIPT),
}


def measure_calls(rig: Rig) -> None:
    """Print each client's errors, requests and cost while it serves CALLS_PER_S calls a second."""
    rig.nodes  # noqa: B018  # starts the network
    count = CALLS_PER_S * rig.scale(SECONDS)
    trust = f"0x{rig.history.document.hash.hex()}"
    urls = [rig.get_url(member) for member in MEMBERS]
    argument = json.dumps([trust, urls, rig.pairs[:PAIRS], CALLS_PER_S, count])
    for language, command in _SERVICES.items():
        with run_process(*command, argument, tree=rig.trees[0]) as service:
            result = json.loads(next(iter(service.stdout or ())))
        name = f"{language} latest()"
        waits = result["waits"]
        rig.figures.add(f"{name}, failed calls of {count:,}", count - len(waits), at_most=0)
        if result["errors"]:
            rig.figures.note(result["errors"][0])
        # The last calls return after the schedule has ended.
        rate = len(waits) / result["seconds"]
        rig.figures.add(f"{name}, calls per second", rate, at_least=0.98 * CALLS_PER_S)
        requests_per_s = result["requests"] / len(urls) / result["seconds"]
        rig.figures.add(f"{name}, requests per second and node", requests_per_s, at_most=5)
        rig.figures.add(f"{name}, CPU ms per call", 1000 * result["cpu"] / count)
        if len(waits) > 1:
            percentiles = statistics.quantiles(waits, n=100)
            rig.figures.add(f"{name}, median ms to the price", 1000 * percentiles[49])
            rig.figures.note(f"{1000 * percentiles[98]:,.0f} ms at the 99th percentile")
