// One request to every node for the prices of some pairs, shared by many calls.

import { ClientError, NodeError, NodeTimeoutError, asFailure } from "./client-errors.js";
import { GRACE_S } from "./client-node.js";
import { peekRound, readPrice } from "./client-prices.js";
import { prove } from "./client-proof.js";
import { monotonicS, within } from "./client-waiting.js";

/**
 * Sends the requests at once. A pair's prices are verified when a call first needs them. A request
 * continues after the calls have returned, to find out whether its node times out.
 */
export class Poll {
  /** The monotonic time and the Unix time of the requests. */
  started = monotonicS();
  sentAt = Date.now() / 1000;
  /** The newest round that each node claims, for those that have sent prices. */
  rounds = [];
  #checker;
  #graceEnd = null;
  /** A promise of each node's listing, and the listings so far. */
  #responses = new Map();
  #received = [];
  #results = new Map();
  #finished = new Set();

  constructor(listings, pairs, checker) {
    this.#checker = checker;
    for (const node of listings.nodes) {
      const response = this.#request(listings, node, [...pairs].sort());
      response.catch(() => {}); // #verify reports the failure, if a call needs this response
      this.#responses.set(node, response);
    }
  }

  /** The time since the requests were sent. System sleep and steps of the clock count too. */
  get ageS() {
    return Math.max(monotonicS() - this.started, Math.abs(Date.now() / 1000 - this.sentAt));
  }

  /** Whether every request has ended. */
  get isFinished() {
    return this.#received.length === this.#responses.size;
  }

  /** Whether no node has sent prices yet, and one still may. */
  get isUnanswered() {
    return this.rounds.length === 0 && !this.isFinished;
  }

  /** Whether every node has sent prices. */
  get isAnsweredByAll() {
    return this.rounds.length === this.#responses.size;
  }

  /** Whether a request timed out, and no node has sent prices. */
  get hasTimedOut() {
    const isTimeout = ({ error }) => error instanceof NodeTimeoutError;
    return this.rounds.length === 0 && this.#received.some(isTimeout);
  }

  /** The newest round that any node claims, or -Infinity. */
  get newestRound() {
    return Math.max(...this.rounds);
  }

  /** Return a verified price that no node can improve on, if one has arrived unread, or null. */
  findBest(pair) {
    if (this.#finished.has(pair)) return null;
    for (const { prices } of this.#received) {
      const item = prices.get(pair);
      if (!item || !this.#isBestRound(peekRound(item))) continue;
      if (this.#checker.refuseBandless(item)) continue;
      try {
        const given = readPrice(item);
        const price = prove(given, this.#checker.admitKnown(given.report));
        if (this.#checker.isBestPossible(price)) return price;
      } catch (error) {
        asFailure(error); // getResults reports it
      }
    }
    return null;
  }

  /**
   * Return {prices, failures} for a requested pair: the verified prices by node, and why other
   * nodes gave none. All callers get the same object.
   */
  getResults(pair) {
    if (!this.#results.has(pair)) this.#results.set(pair, this.#collect(pair));
    return this.#results.get(pair);
  }

  #isBestRound(round) {
    return round <= this.sentAt && this.#checker.isNewestPossible(round);
  }

  async #request(listings, node, pairs) {
    const listing = await listings.request(node, pairs);
    this.#received.push(listing);
    if (listing.prices.size > 0 && !listing.error)
      this.rounds.push(Math.max(...[...listing.prices.values()].map(peekRound)));
    return listing;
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
    const listing = await this.#responses.get(node);
    if (this.#finished.has(pair)) return null;
    try {
      const item = listing.prices.get(pair);
      if (!item) throw new NodeError(`the response has no price of ${pair}`);
      const refusal = this.#checker.refuseBandless(item);
      if (refusal) throw refusal;
      const given = readPrice(item);
      return prove(given, await this.#checker.admit(given.report));
    } catch (error) {
      throw asFailure(error) instanceof ClientError ? error : (listing.error ?? error);
    }
  }
}
