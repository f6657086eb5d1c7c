// One request to every node for the prices of some pairs, shared by many calls.

import { ClientError, NodeError } from "./client-errors.js";
import { GRACE_S } from "./client-node.js";
import { listPrices, readPrice } from "./client-prices.js";
import { prove } from "./client-proof.js";
import { monotonicS, within } from "./client-waiting.js";

/**
 * Sends the requests at once. A pair's prices are verified when a call first needs them. A request
 * continues after the calls have returned, to find out whether its node times out.
 */
export class Poll {
  #checker;
  #started = monotonicS();
  #graceEnd = null;
  /** A promise of each node's unread prices by pair. */
  #responses = new Map();
  #results = new Map();
  #finished = new Set();

  constructor(nodes, pairs, checker, scope) {
    this.pairs = new Set(pairs);
    this.#checker = checker;
    for (const node of nodes) {
      const response = node.getPrices(scope, [...pairs].sort()).then(listPrices);
      response.catch(() => {}); // #verify reports the failure, if a call needs this response
      this.#responses.set(node, response);
    }
  }

  /** The time since the requests were sent. */
  get ageS() {
    return monotonicS() - this.#started;
  }

  /** Whether getResults has finished for this pair. */
  hasResults(pair) {
    return this.#finished.has(pair);
  }

  /**
   * Return {prices, failures} for one of `pairs`: the verified prices by node, and why other nodes
   * gave none. All callers get the same object.
   */
  getResults(pair) {
    if (!this.#results.has(pair)) this.#results.set(pair, this.#collect(pair));
    return this.#results.get(pair);
  }

  /** Wait until no node is likely to add a newer price or a missing band. */
  async #collect(pair) {
    const prices = new Map();
    const failures = new Map();
    const pending = new Map();
    for (const node of this.#responses.keys()) {
      const done = this.#verify(node, pair)
        .then(
          (price) => price && prices.set(node, price),
          (error) => failures.set(node, error),
        )
        .finally(() => pending.delete(node));
      pending.set(node, done);
    }
    while (pending.size > 0 && !this.#isDecided(prices, failures)) {
      const next = Promise.race(pending.values());
      const isOptional =
        prices.size > 0 && [...pending.keys()].every((node) => node.timedOut.size > 0);
      if (!(await (isOptional ? within(this.#getGraceS(), next) : next.then(() => true)))) break;
    }
    this.#finished.add(pair);
    return { prices, failures };
  }

  #isDecided(prices, failures) {
    if ([...failures.values()].some((error) => error instanceof ClientError)) return true;
    return [...prices.values()].some((price) => this.#checker.isBestPossible(price));
  }

  /** Return what is left of the wait for nodes that have timed out, which all pairs share. */
  #getGraceS() {
    this.#graceEnd ??= monotonicS() + GRACE_S;
    return this.#graceEnd - monotonicS();
  }

  /** Return a node's verified price, or null if it came too late. Throws Unproven. */
  async #verify(node, pair) {
    const item = (await this.#responses.get(node)).get(pair);
    if (this.hasResults(pair)) return null;
    if (!item) throw new NodeError(`the response has no price of ${pair}`);
    const refusal = this.#checker.refuseBandless(item);
    if (refusal) throw refusal;
    const given = readPrice(item);
    return prove(given, await this.#checker.admit(given.report));
  }
}
