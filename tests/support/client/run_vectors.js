// Prints the results of new and used clients for the vectors on standard input, as run_vectors.py
// returns them. `fetch` is replaced, so nothing is sent.
import { readFileSync } from "node:fs";
import { Client, ClientError } from "./client.js";

const file = JSON.parse(readFileSync(0, "utf8"));
const nodes = new Map();

globalThis.fetch = async (url, { cache, headers }) => {
  // A browser must bypass its cache, and send no header that nodes refuse in a preflight.
  // It drops Accept-Encoding by itself.
  const isSafe = (name) => name === "Accept" || name === "Accept-Encoding";
  if (cache !== "no-store" || !Object.keys(headers).every(isSafe)) process.exit(3);
  const [, number, , , ...path] = url.pathname.split("/");
  const node = nodes.get(number);
  let body = path[0] === "epochs" ? node.epochs : node.prices;
  if (path[1] === "stream") {
    body = `event: prices\ndata:${body}\n\nevent: prices\ndata:${file.endOfStream}\n\n`;
    node.prices = file.endOfStream;
  }
  return new Response(Buffer.from(body, "latin1"));
};

async function run(vector, isUsed) {
  const [number, node] = [String(nodes.size), {}];
  nodes.set(number, node);
  const options = { trust: file.trust, maxAge: 1e10, timeout: 600 };
  const client = new Client({ nodes: `http://127.0.0.1:1/${number}`, ...options });
  if (isUsed) {
    Object.assign(node, vector.epochs ? file.beforeHandover : file.base);
    await client.latest("ETH-USD");
  }
  for (const [field, base] of Object.entries(file.base)) {
    const [from, to, text] = vector[field] ?? [0, 0, ""];
    node[field] = base.slice(0, from) + text + base.slice(to);
  }
  const result = { latest: "accepted" };
  try {
    const { price, signers, calldata, band } = await client.latest("ETH-USD");
    result.value = [price, ...signers, calldata];
    result.band = band && [band.low, band.high, band.confidence];
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    result.latest = vector.epochs ? "refused" : error.reason;
  }
  if (!vector.epochs) {
    result.stream = [];
    for await (const { pair } of client.stream("BTC-USD", "ETH-USD", "SOL-USD")) {
      if (pair === "SOL-USD") break;
      result.stream.push(pair);
    }
    result.stream.sort();
  }
  client.close();
  return result;
}

const results = [];
for (const isUsed of [false, true])
  results.push(await Promise.all(file.vectors.map((vector) => run(vector, isUsed))));
console.log(JSON.stringify(results));
