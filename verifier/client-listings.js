// The prices that each node has last sent, before any verification.

import { NodeError, asFailure } from "./client-errors.js";
import { getPairs, listPrices, peekRound } from "./client-prices.js";
import { computeAgeMaxS } from "./verify-epochs.js";
import { AHEAD_MAX_S } from "./verify-epochs.js";

/** Limit on a price that is kept unread. One with the signatures of 256 members has about 55 kB. */
const PRICE_BYTES_MAX = 128 * 1024;

/** Requests prices and remembers them. A node can claim any round, so these only guide polls. */
export class Listings {
  #checker;
  #scope;
  /** By node and pair: {item, number}, with the request's number, as responses can overtake. */
  #kept;
  #count = 0;

  constructor(nodes, checker, scope) {
    this.nodes = nodes;
    this.#checker = checker;
    this.#scope = scope;
    this.#kept = new Map(nodes.map((node) => [node, new Map()]));
  }

  /**
   * Return {prices, error}: a node's unread prices by pair, and its failure or null. If it limits
   * the rate, its last prices take their place.
   */
  async request(node, pairs) {
    const kept = this.#kept.get(node);
    const number = this.#count++;
    let prices;
    try {
      prices = select(await node.getPrices(this.#scope, pairs), pairs);
    } catch (error) {
      const earlier = error.status === 429 ? pairs.filter((pair) => kept.get(pair)?.item) : [];
      prices = new Map(earlier.map((pair) => [pair, kept.get(pair).item]));
      return { prices, error: asFailure(error) };
    }
    for (const pair of pairs)
      if (number >= (kept.get(pair)?.number ?? 0)) kept.set(pair, { item: prices.get(pair), number });
    return { prices, error: null };
  }

  /** Return the newest round that a node claims for a pair, or -Infinity. */
  getRound(pair) {
    const horizon = Date.now() / 1000 + AHEAD_MAX_S;
    const items = [...this.#kept.values()].map((kept) => kept.get(pair)?.item).filter(Boolean);
    return Math.max(...items.map(peekRound).filter((round) => round <= horizon));
  }

  /** Whether a node claims a price so recent that it needs no database to serve it. */
  isPriced(pair) {
    const [active] = this.#checker.epochs.chain.listLive();
    const ageS = Date.now() / 1000 - this.getRound(pair);
    return getPairs(active).has(pair) && ageS <= computeAgeMaxS(active.interval);
  }
}

/** Return the prices of `pairs`, in a form that is safe to keep in memory. Throws NodeError. */
function select(text, pairs) {
  const listed = listPrices(text);
  const prices = new Map();
  for (const pair of pairs.filter((one) => listed.has(one))) {
    const { id, price, report, proof, signatures, band } = listed.get(pair);
    const item = { id, pair, price, report, proof, signatures, band };
    if (text.length > PRICE_BYTES_MAX && measure(item) > PRICE_BYTES_MAX)
      throw new NodeError(`invalid price: it exceeds ${PRICE_BYTES_MAX / 1024} KiB`);
    prices.set(pair, item);
  }
  return prices;
}

function measure(item) {
  try {
    return JSON.stringify(item).length;
  } catch {
    return Infinity; // it is nested too deeply
  }
}
