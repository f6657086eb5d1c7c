// Lets tests/unit/client control the installed client, with one JSON request and response per line.
import { createInterface } from "node:readline";
import { Client } from "gossip-price-verify/client";
import { fileStorage } from "gossip-price-verify/file-storage";

const realNow = Date.now;
let client, stream, started;
const commands = {
  open({ state, ...options }) {
    client = new Client({ ...options, storage: state && fileStorage(state) });
  },
  trustedEpoch: () => client.trustedEpoch,
  latest: (pair) => client.latest(pair),
  startLatest(pair) {
    started = client.latest(pair).then(
      (price) => price.round,
      (error) => error.reason,
    );
  },
  finishLatest: () => started,
  async latestTogether(pairs) {
    const results = await Promise.allSettled(pairs.map((pair) => client.latest(pair)));
    return results.map((one) => one.value?.round ?? one.reason.reason);
  },
  async latestUntilTimer(pair, limit) {
    let hasFired = false;
    setTimeout(() => (hasFired = true));
    let count = 0;
    for (; count < limit && !hasFired; count++) await client.latest(pair);
    return count;
  },
  async spoilLatest(pair) {
    (await client.latest(pair)).signers.pop();
  },
  stream(...pairs) {
    stream = client.stream(...pairs);
  },
  async startStreams(pair, count) {
    const streams = Array.from({ length: count }, () => client.stream(pair));
    const rounds = [];
    for (const one of streams) rounds.push((await one.next()).value.round);
    return rounds;
  },
  next: async () => (await stream.next()).value,
  advance(seconds) {
    const now = performance.now.bind(performance);
    performance.now = () => now() + 1000 * seconds;
  },
  prolong(seconds) {
    const start = setTimeout;
    globalThis.setTimeout = (action, ms) => start(action, ms === 1000 * seconds ? 600_000 : ms);
  },
  setClock(offsetS) {
    Date.now = () => realNow() + 1000 * offsetS;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...values] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ result: await commands[name](...values) }));
  } catch ({ reason, message, causes }) {
    console.log(JSON.stringify({ reason, message, causes }));
  }
}
client?.close();
