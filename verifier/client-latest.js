// Finds the newest verified price of a pair among all nodes.

import { ClientError, asFailure, summarize } from "./client-errors.js";
import { KnownPrices } from "./client-known.js";
import { Poller } from "./client-poller.js";
import { yieldToEventLoop } from "./client-waiting.js";

/** How long after an epoch's start to keep waiting for its first price. */
const FIRST_PRICE_S = 10;
const RETRY_S = 0.2;

/** Reuses a pair's price while no newer one can exist, and otherwise polls all nodes. */
export class LatestPrices {
  #checker;
  #scope;
  #known;
  #poller;

  constructor(nodes, checker, scope) {
    this.#checker = checker;
    this.#scope = scope;
    this.#known = new KnownPrices(checker);
    this.#poller = new Poller(nodes, checker, this.#known, scope);
  }

  /** Return the newest verified price, as an object that other calls share. Throws ClientError. */
  async find(pair) {
    // A loop of calls that need no request must not starve the epoch refresh or other tasks.
    await yieldToEventLoop();
    await this.#checker.requirePairs([pair]);
    this.#poller.usage.noteCall(pair);
    for (;;) {
      const reusable = this.#findReusable(pair);
      if (reusable) {
        this.#poller.schedule.notePrice(reusable);
        return reusable;
      }
      const poll = await this.#poller.getPoll(pair);
      const { prices, failures } = this.#recheck(await poll.getResults(pair));
      const fromLaterPoll = this.#known.getReusable(pair);
      if (fromLaterPoll) return fromLaterPoll;
      const [newest] = prices.sort(
        (one, other) => other.round - one.round || !one.band - !other.band,
      );
      if (newest) {
        this.#remember(newest, poll);
        return newest;
      }
      if (!this.#hasEpochJustStarted() || this.#scope.isClosed)
        throw summarize(`no node has a valid current price of ${pair}`, failures);
      await this.#scope.sleep(RETRY_S);
    }
  }

  /** Return the best possible price from an earlier call or a poll for another pair, or null. */
  #findReusable(pair) {
    const known = this.#known.getReusable(pair);
    if (known) return known;
    const poll = this.#poller.polls.get(pair);
    const price = poll?.findBest(pair);
    if (price) this.#remember(price, poll);
    return this.#known.getReusable(pair);
  }

  #remember(price, poll) {
    this.#known.remember(price, poll.sentAt);
    this.#poller.schedule.notePrice(price, poll);
  }

  /** Return a poll's results as they are now: a price can expire, or its epoch be retired. */
  #recheck(results) {
    for (const error of results.failures.values())
      if (asFailure(error) instanceof ClientError) throw error;
    this.#checker.epochs.chain.checkConflict();
    const prices = [];
    const failures = new Map(results.failures);
    for (const [node, price] of results.prices) {
      try {
        this.#checker.recheck(price);
        prices.push(price);
      } catch (error) {
        failures.set(node, asFailure(error));
      }
    }
    return { prices, failures };
  }

  #hasEpochJustStarted() {
    const [active] = this.#checker.epochs.chain.listLive();
    const sinceS = Date.now() / 1000 - active.start;
    return sinceS >= 0 && sinceS < FIRST_PRICE_S;
  }
}
