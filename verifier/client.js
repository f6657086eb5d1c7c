// Fetches current prices from several nodes and verifies them, in a browser or Node.js. It has the
// same design as the Python package gossip_price.client. client.d.ts documents the interface.

import { TrustedChain } from "./client-chain.js";
import { PAIR } from "./client-document.js";
import { EpochTracker } from "./client-epochs.js";
import { LatestPrices } from "./client-latest.js";
import { RemoteNode } from "./client-node.js";
import { PriceChecker } from "./client-prices.js";
import { SavedState } from "./client-state.js";
import { Subscription } from "./client-subscription.js";
import { Scope } from "./client-waiting.js";
import { HASH } from "./verify-encoding.js";
import { readHex } from "./verify-input.js";

export { ClientError } from "./client-errors.js";
export { webStorage } from "./client-state.js";

const NODES_MAX = 32;
/** The pairs of a stream must fit in a node's limit on the request line. */
const PAIRS_MAX = 500;
/** Timers overflow after about 24 days. */
const TIMEOUT_MAX_S = 86_400;

export class Client {
  #scope = new Scope();
  #nodes;
  #chain;
  #checker;
  #latest;

  constructor({ nodes, trust, storage, maxAge, timeout = 3, requireBand = false, ...others } = {}) {
    const [unknown] = Object.keys(others);
    if (unknown)
      throw new TypeError(
        "expected the options nodes, trust, storage, maxAge, timeout and requireBand",
      );
    const urls = [nodes ?? []].flat();
    if (urls.length < 1 || urls.length > NODES_MAX)
      throw new TypeError(`nodes: expected 1 to ${NODES_MAX} URLs, got ${urls.length}`);
    const hash = readHex(trust);
    if (typeof hash !== "string" || !HASH.test(hash))
      throw new TypeError("trust: expected an epoch hash, 0x and 64 hex digits");
    checkSeconds("timeout", timeout);
    if (maxAge !== undefined) checkSeconds("maxAge", maxAge);
    this.#nodes = urls.map(
      (url, at) => new RemoteNode(url, at + 1, Math.min(timeout, TIMEOUT_MAX_S)),
    );
    this.#chain = new TrustedChain(hash);
    const state = storage === undefined ? null : new SavedState(storage, hash);
    this.#checker = new PriceChecker(
      new EpochTracker(this.#nodes, this.#chain, state, this.#scope),
      maxAge,
      requireBand,
    );
    this.#latest = new LatestPrices(this.#nodes, this.#checker, this.#scope);
  }

  get trustedEpoch() {
    return this.#chain.listPinned().at(-1)?.hash ?? this.#chain.trust;
  }

  async latest(pair) {
    this.#checkCall([pair]);
    // A caller may change its price, which must not affect other calls.
    return structuredClone(await this.#latest.find(pair));
  }

  async *stream(...pairs) {
    this.#checkCall(pairs);
    const scope = new Scope();
    this.#scope.add(scope);
    try {
      const subscription = new Subscription(
        this.#nodes,
        this.#checker,
        [...new Set(pairs)].sort(),
        scope,
      );
      for (let price; (price = await subscription.take());) yield price;
    } finally {
      this.#scope.remove(scope);
    }
  }

  close() {
    this.#scope.abort();
  }

  #checkCall(pairs) {
    if (this.#scope.isClosed) throw new Error("the client is closed");
    if (pairs.length < 1 || pairs.length > PAIRS_MAX)
      throw new TypeError(`expected 1 to ${PAIRS_MAX} pairs, got ${pairs.length}`);
    for (const pair of pairs)
      if (typeof pair !== "string" || !PAIR.test(pair))
        throw new TypeError(
          `expected a pair such as ETH-USD per argument, got ${String(pair).slice(0, 80)}`,
        );
  }
}

function checkSeconds(name, value) {
  if (!Number.isFinite(value) || value <= 0)
    throw new TypeError(`${name}: expected a positive number of seconds, got ${value}`);
}
