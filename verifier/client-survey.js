// The first poll for many pairs, of which some may have no price.

import { GRACE_S } from "./client-node.js";
import { Poll } from "./client-poll.js";
import { within } from "./client-waiting.js";

/**
 * One unpriced pair can stall this poll, so a call also requests its own pair alone. Those requests
 * go one at a time, which costs little while the nodes are merely slow. Once one has clearly
 * overtaken the survey, the others go at once.
 */
export class Survey extends Poll {
  #listings;
  #checker;
  #chosen = new Map();
  #alone = new Map();
  /** A promise that the next request for a pair alone may start. */
  #queue = Promise.resolve();
  #isStalled = false;

  constructor(listings, pairs, checker) {
    super(listings, pairs, checker);
    this.#listings = listings;
    this.#checker = checker;
  }

  /** Return this poll or one for the pair alone, whichever has its price first. */
  choosePoll(pair) {
    if (!this.#chosen.has(pair)) this.#chosen.set(pair, this.#choose(pair));
    return this.#chosen.get(pair);
  }

  async #choose(pair) {
    const alone = this.#pollAlone(pair);
    const surveyed = this.getResults(pair);
    const isAloneFirst = await Promise.race([surveyed.then(() => false), alone.then(() => true)]);
    // The prices of a stalled survey are already old when they arrive.
    if ((isAloneFirst || this.#isStalled) && (await alone)) return this.#alone.get(pair);
    if ((await surveyed).prices.size > 0) return this;
    return this.#alone.get(pair) ?? this;
  }

  /** Return whether a request for the pair alone was necessary, and got a price. */
  async #pollAlone(pair) {
    this.#queue = this.#queue.then(() => this.#startAlone(pair));
    await this.#queue;
    const poll = this.#alone.get(pair);
    if (!poll) return false;
    const hasPrice = (await poll.getResults(pair)).prices.size > 0;
    if (hasPrice && this.isUnanswered && poll.started >= this.started + GRACE_S)
      this.#isStalled = true;
    return hasPrice;
  }

  async #startAlone(pair) {
    if (!this.isUnanswered) return;
    const poll = new Poll(this.#listings, [pair], this.#checker);
    this.#alone.set(pair, poll);
    if (!this.#isStalled) await within(GRACE_S, poll.getResults(pair));
  }
}
