// Remembers the last verified price of each pair.

import { asFailure } from "./client-errors.js";

/** Prices that were verified earlier. Their age and epoch are checked again on every use. */
export class KnownPrices {
  #checker;
  #prices = new Map();

  constructor(checker) {
    this.#checker = checker;
  }

  /** Replace the pair's price with one that was requested at a Unix time. */
  remember(price, requestedAt) {
    // If this host's clock is behind, it cannot tell when the price's round ends.
    if (requestedAt < price.round) this.#prices.delete(price.pair);
    else this.#prices.set(price.pair, price);
  }

  /** Return the pair's price if it is still valid and no node can have a better one, or null. */
  getReusable(pair) {
    const price = this.#prices.get(pair);
    if (!price || this.#checker.isEarly(price)) return null;
    try {
      this.#checker.recheck(price);
    } catch (error) {
      asFailure(error);
      return null;
    }
    return this.#checker.isBestPossible(price) ? price : null;
  }
}
