// The first poll for many pairs, of which some may have no price.

import { GRACE_S } from "./client-node.js";
import { Poll } from "./client-poll.js";
import { within } from "./client-waiting.js";

/** A nearby node answers a survey within this time, which saves all other requests. */
const HEAD_START_S = 0.1;
/** A request that succeeds within this time shows that neither a node nor this host is overloaded. */
const QUICK_S = 0.5;

/**
 * One unpriced pair can stall this poll, so a call also requests its own pair alone. Those requests
 * go one at a time, which costs little while the nodes are merely slow. Once a quick one has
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
    await within(HEAD_START_S - this.ageS, this.getResults(pair));
    this.#queue = this.#queue.then(() => this.#startAlone(pair));
    await this.#queue;
    const poll = this.#alone.get(pair);
    if (!poll) return false;
    const hasPrice = (await poll.getResults(pair)).prices.size > 0;
    const hasOvertaken = this.isUnanswered && poll.started >= this.started + GRACE_S;
    if (hasPrice && hasOvertaken && poll.ageS < QUICK_S) this.#isStalled = true;
    return hasPrice;
  }

  async #startAlone(pair) {
    if (!this.isUnanswered) return;
    const poll = new Poll(this.#listings, [pair], this.#checker);
    this.#alone.set(pair, poll);
    if (this.#isStalled) return;
    // This pair may be the unpriced one, so the next must not wait for it for long.
    const unanswered = [...this.#alone.values()].filter((one) => one.isUnanswered).length;
    await within(GRACE_S * unanswered ** 2, poll.getResults(pair));
  }
}
