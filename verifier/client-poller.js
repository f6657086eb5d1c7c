// Chooses the pairs of each poll, so that a round takes few requests and no pair delays another.
//
// A node searches its database for a pair without a recent price, and the whole response waits for
// that. Calls therefore depend on a request for several pairs only if all or none of them are priced.

import { Listings } from "./client-listings.js";
import { Poll } from "./client-poll.js";
import { PRICES_MAX, getPairs } from "./client-prices.js";
import { Schedule } from "./client-schedule.js";
import { Survey } from "./client-survey.js";
import { Usage } from "./client-usage.js";
import { yieldToEventLoop } from "./client-waiting.js";
import { omitEdges } from "./verify-bands.js";

/** How long a poll that found no price counts as evidence that the pair is unpriced. */
const UNPRICED_S = 30;

/** Provides the poll from which a call takes its price. */
export class Poller {
  #checker;
  #known;
  #listings;
  usage = new Usage();
  /** Each pair's last poll. */
  polls = new Map();
  #newest = null;

  constructor(nodes, checker, known, scope) {
    this.#checker = checker;
    this.#known = known;
    this.#listings = new Listings(nodes, checker, scope);
    this.schedule = new Schedule(checker, this.#listings, this.usage);
  }

  /** Return the pair's last poll, or a new one if that is due. */
  async getPoll(pair) {
    if (this.#isUnknown(pair)) await yieldToEventLoop(); // calls made together join one survey
    const last = this.polls.get(pair);
    if (last instanceof Survey && last.isUnanswered) return this.#join(last, pair);
    if (this.#isUnknown(pair)) return this.#pollUnknown(pair);
    if (!last || this.schedule.takePoll(pair, last, this.#newest))
      return this.#start(Poll, this.#choosePairs(pair), this.schedule.witness);
    return last;
  }

  get #active() {
    return this.#checker.epochs.chain.listLive()[0];
  }

  async #join(survey, pair) {
    const chosen = await survey.choosePoll(pair);
    if (this.polls.get(pair) === survey) this.polls.set(pair, chosen);
    return chosen;
  }

  /** Whether a pair may be unpriced, and no poll is finding that out. */
  #isUnknown(pair) {
    if (this.#listings.isPriced(pair)) return false;
    const last = this.polls.get(pair);
    if (!last || last.ageS >= UNPRICED_S) return true;
    return last instanceof Survey && last.isFinished && last.hasTimedOut;
  }

  #pollUnknown(pair) {
    const isActive = getPairs(this.#active).has(pair);
    const pairs = isActive ? this.#chooseUnknown(pair) : [pair];
    if (pairs.length === 1) return this.#start(Poll, pairs);
    return this.#join(this.#start(Survey, pairs), pair);
  }

  /** Return `first`, and the other unknown pairs that the next calls are likely to need. */
  #chooseUnknown(first) {
    const { pairs } = this.#active;
    const inUse = pairs.filter((pair) => this.usage.isInUse(pair));
    const listed = this.usage.isExploring ? omitEdges(pairs) : [];
    const candidates = new Set([first, ...inUse, ...listed]);
    return [...candidates].filter((pair) => this.#isUnknown(pair)).slice(0, PRICES_MAX);
  }

  /** Return `first`, and the pairs of its kind that the next calls are likely to need. */
  #choosePairs(first) {
    const live = this.#checker.epochs.chain.listLive();
    const activePairs = getPairs(live[0]);
    const isPriced = this.#listings.isPriced(first);
    const likely = live.flatMap(({ pairs }) => pairs.filter((pair) => this.usage.isInUse(pair)));
    if (isPriced && this.usage.isExploring) likely.push(...omitEdges(live[0].pairs));
    const getStarted = (pair) => this.polls.get(pair)?.started ?? -1;
    const chosen = new Set([first]);
    for (const pair of likely.sort((one, other) => getStarted(one) - getStarted(other))) {
      if (chosen.size === PRICES_MAX) break;
      // A node that lacks an announced pair's epoch refuses the whole request.
      const isSameEpoch = activePairs.has(pair) === activePairs.has(first);
      const isSameKind = isSameEpoch && this.#listings.isPriced(pair) === isPriced;
      if (isSameKind && this.#isNeeded(pair)) chosen.add(pair);
    }
    return [...chosen];
  }

  #isNeeded(pair) {
    if (this.#isUnknown(pair) || this.#known.getReusable(pair)) return false;
    const last = this.polls.get(pair);
    return !(last instanceof Survey && last.isUnanswered);
  }

  /** Start a poll. The price of `witness` shows which round a node has, if no other does. */
  #start(Kind, pairs, witness = null) {
    const requested = new Set(pairs);
    if (witness && this.#listings.isPriced(witness) && pairs.length < PRICES_MAX)
      requested.add(witness);
    const poll = new Kind(this.#listings, requested, this.#checker);
    this.#newest = poll;
    const keptS = this.#active.interval + UNPRICED_S;
    for (const [pair, one] of this.polls) if (one.ageS >= keptS) this.polls.delete(pair);
    for (const pair of pairs) this.polls.set(pair, poll);
    return poll;
  }
}
