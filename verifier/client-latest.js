// Finds the newest verified price of a pair among all nodes.

import { ClientError, NodeError, asFailure, summarize } from "./client-errors.js";
import { GRACE_S } from "./client-node.js";
import { listPrices, readPrice } from "./client-prices.js";
import { prove } from "./client-proof.js";
import { Scope, within } from "./client-waiting.js";

/** How long after an epoch's start to keep waiting for its first price. */
const FIRST_PRICE_S = 10;
const RETRY_S = 0.2;

/** Requests a price from all nodes at once. */
export class LatestPrices {
  #nodes;
  #checker;
  #chain;
  #scope;
  /** One request per node may outlive its call, to find out whether the node times out. */
  #probed = new Set();

  constructor(nodes, checker, scope) {
    this.#nodes = nodes;
    this.#checker = checker;
    this.#chain = checker.epochs.chain;
    this.#scope = scope;
  }

  /** Return the newest verified price. Throws ClientError. */
  async find(pair) {
    await this.#checker.requirePairs([pair]);
    for (;;) {
      const { prices, failures } = await this.#collect(pair);
      this.#chain.checkConflict();
      for (const [node, price] of [...prices].sort(
        ([, one], [, other]) => other.round - one.round || !one.band - !other.band,
      )) {
        try {
          this.#checker.recheck(price);
          return price;
        } catch (error) {
          failures.set(node, asFailure(error));
        }
      }
      const sinceS = Date.now() / 1000 - this.#chain.listLive()[0].start;
      if (sinceS < 0 || sinceS >= FIRST_PRICE_S || this.#scope.isClosed)
        throw summarize(`no node has a valid current price of ${pair}`, failures);
      await this.#scope.sleep(RETRY_S);
    }
  }

  /** Wait until no node is likely to add a newer price or a missing band. */
  async #collect(pair) {
    const [prices, failures, pending] = [new Map(), new Map(), new Map()];
    for (const node of this.#nodes) {
      const scope = new Scope();
      const done = this.#scope
        .run(() => this.#request(node, pair, scope), scope)
        .then(
          (price) => prices.set(node, price),
          (error) => failures.set(node, error),
        )
        .finally(() => pending.delete(node));
      pending.set(node, { scope, done });
    }
    const isBestPossible = (price) =>
      price.round + this.#chain.listLive()[0].interval > Date.now() / 1000 &&
      !this.#checker.lacksBand(price);
    while (pending.size > 0 && ![...prices.values()].some(isBestPossible)) {
      const next = Promise.race([...pending.values()].map(({ done }) => done));
      const isOptional =
        prices.size > 0 && [...pending.keys()].every((node) => node.timedOut.size > 0);
      if (!(await (isOptional ? within(GRACE_S, next) : next))) break;
    }
    for (const [node, { scope, done }] of pending) {
      if (this.#probed.has(node)) scope.abort();
      else done.then(() => this.#probed.delete(node));
      this.#probed.add(node);
    }
    for (const error of failures.values()) if (asFailure(error) instanceof ClientError) throw error;
    return { prices, failures };
  }

  async #request(node, pair, scope) {
    const item = listPrices(await node.getPrices(scope, [pair])).get(pair);
    if (!item) throw new NodeError(`the response has no price of ${pair}`);
    const refusal = this.#checker.refuseBandless(item);
    if (refusal) throw refusal;
    const given = readPrice(item);
    return prove(given, await this.#checker.admit(given.report));
  }
}
