// Decides when to poll the nodes and for which pairs, so that requests do not grow with calls.
//
// A program that calls `latest` now and then gets a new poll for each call. In a busy one, calls
// share the recent polls, and each poll also requests the pairs that the next calls are likely to
// need.

import { LeakyBucket } from "./client-limiter.js";
import { Poll } from "./client-poll.js";
import { PRICES_MAX } from "./client-prices.js";
import { monotonicS, yieldToEventLoop } from "./client-waiting.js";
import { omitEdges } from "./verify-bands.js";

/** The sustained rate and the burst size of polls, for all pairs together. */
const POLLS_PER_S = 4;
const POLLS_BURST = 3;
/** How long a poll may serve further calls while that limit allows no new one. */
const SHARED_S = 1;
/** How long after its last call a pair counts as being in use. */
const IN_USE_S = 60;

// Pairs of different groups are never requested together, so that one cannot fail another.
const PRICED = "priced";
/** A node searches its database for a pair without a recent price, which can be slow or fail. */
const UNPRICED = "unpriced";
/** A node that lacks the pair's epoch refuses the whole request. */
const ANNOUNCED = "announced";

/** Provides the poll from which a call takes its price. */
export class Poller {
  #nodes;
  #checker;
  #known;
  #scope;
  #limit = new LeakyBucket(POLLS_PER_S, POLLS_BURST);
  /** The recent polls, newest first. */
  #polls = [];
  /** The pairs that calls are waiting for in order of arrival, and whether each is new. */
  #waiting = new Map();
  /** A promise of the poll that is about to start, or null. */
  #next = null;
  /** The monotonic times of each pair's last call and last poll. */
  #usedAt = new Map();
  #polledAt = new Map();

  constructor(nodes, checker, known, scope) {
    this.#nodes = nodes;
    this.#checker = checker;
    this.#known = known;
    this.#scope = scope;
  }

  /** Record a call, and return whether its pair is new, which means that it was not in use. */
  noteCall(pair) {
    const isNew = !this.#isInUse(pair);
    this.#usedAt.set(pair, monotonicS());
    return isNew;
  }

  /** Return a recent poll that has the pair, or else wait for a new one. */
  async getPoll(pair, isNew) {
    let poll = this.#findShared(pair);
    while (!poll?.pairs.has(pair)) {
      if (!this.#waiting.has(pair)) this.#waiting.set(pair, isNew);
      this.#next ??= this.#startPoll().finally(() => (this.#next = null));
      poll = await this.#next;
    }
    return poll;
  }

  #findShared(pair) {
    const poll = this.#polls.find((one) => one.pairs.has(pair));
    if (!poll) return null;
    if (this.#isAtLimit()) return poll.ageS < SHARED_S ? poll : null;
    const isUnderWay = poll.ageS < 1 / POLLS_PER_S && !poll.hasResults(pair);
    return isUnderWay ? poll : null;
  }

  /** Start a poll for the pair that has waited longest, as soon as the limit allows. */
  async #startPoll() {
    const [[first, isNew]] = this.#waiting;
    // A pair is new at most once a minute, and waiting would slow a loop over many pairs.
    const isExempt = isNew && this.#isAtLimit();
    if (!isExempt) await this.#scope.sleep(this.#limit.spend());
    await yieldToEventLoop(); // calls that were made together join the poll
    const pairs = this.#choosePairs(this.#getGroup(first), isNew);
    for (const pair of pairs) {
      this.#waiting.delete(pair);
      this.#polledAt.set(pair, monotonicS());
    }
    const poll = new Poll(this.#nodes, pairs, this.#checker, this.#scope);
    this.#polls = [poll, ...this.#polls.filter((one) => one.ageS < SHARED_S)];
    return poll;
  }

  /** Return the waiting pairs of a group, and in a busy program its other likely pairs. */
  #choosePairs(group, isNew) {
    const likely = this.#isAtLimit() ? this.#listLikely(isNew) : [];
    const chosen = [];
    for (const pair of new Set([...this.#waiting.keys(), ...likely])) {
      const isNeeded = this.#waiting.has(pair) || !this.#known.getReusable(pair);
      if (isNeeded && this.#getGroup(pair) === group) chosen.push(pair);
      if (chosen.length === PRICES_MAX) break;
    }
    return chosen;
  }

  /** Return pairs that later calls may need, those with the oldest poll first. */
  #listLikely(includeUnused) {
    const likely = [];
    for (const { pairs } of this.#checker.epochs.chain.listLive()) {
      likely.push(...pairs.filter((pair) => this.#isInUse(pair)));
      if (includeUnused) likely.push(...omitEdges(pairs));
    }
    const getPolledAt = (pair) => this.#polledAt.get(pair) ?? 0;
    return likely.sort((one, other) => getPolledAt(one) - getPolledAt(other));
  }

  #getGroup(pair) {
    if (this.#known.getCurrent(pair)) return PRICED;
    const [active] = this.#checker.epochs.chain.listLive();
    return active.pairs.includes(pair) ? UNPRICED : ANNOUNCED;
  }

  #isAtLimit() {
    return this.#limit.getDelayS() > 0;
  }

  #isInUse(pair) {
    return monotonicS() - (this.#usedAt.get(pair) ?? -Infinity) < IN_USE_S;
  }
}
