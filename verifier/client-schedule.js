// Decides whether a call that has no price of the current round needs a new poll.
//
// A node allows an address 20 requests a second by default. Shared among 32 processes, that is about
// six for each in a round of 10 s, of which the epochs take two.

import { LeakyBucket } from "./client-limiter.js";
import { monotonicS } from "./client-waiting.js";
import { AHEAD_MAX_S } from "./verify-epochs.js";

/** The time between a busy program's polls while a price is due. */
const PAUSE_S = 0.25;
/** How long further calls join a poll to which no node has responded yet. */
const JOIN_S = 1;
/** A price is punctual if it comes at most this much later in its round than the last one did. */
const PUNCTUAL_S = 1;
/** Limit on that allowance for the last price, which covers slow sources and a clock that is ahead. */
const LAG_MAX_S = 5;
/** The time between polls for all missing prices together, after a burst. */
const MISSING_S = 2;
const MISSING_BURST = 3;
/** No poll serves calls for longer, except with a price of the current round. */
const SHARED_S = 10;

/** Follows the network's rounds, and polls often only while a new price is likely. */
export class Schedule {
  #checker;
  #listings;
  #usage;
  #missing = new LeakyBucket(1 / MISSING_S, MISSING_BURST);
  /** The newest verified round, a pair that has it, and the poll that first showed it. */
  #round = -Infinity;
  witness = null;
  #shownAt = -Infinity;
  #lagS = 0;
  /** The monotonic time at which a call last returned a price of that round. */
  #confirmedAt = -Infinity;

  constructor(checker, listings, usage) {
    this.#checker = checker;
    this.#listings = listings;
    this.#usage = usage;
  }

  /** Record a verified price, and its poll unless it is reused. */
  notePrice(price, poll = null) {
    const now = Date.now() / 1000;
    if (poll && (price.round > this.#round || this.#round > now + AHEAD_MAX_S)) {
      this.#round = price.round;
      this.witness = price.pair;
      this.#shownAt = poll.started;
      this.#lagS = Math.min(Math.max(0, now - price.round), LAG_MAX_S);
    }
    if (price.round === this.#round) this.#confirmedAt = monotonicS();
  }

  /** Whether to replace a pair's `last` poll now. `newest` is the last of any pair. */
  takePoll(pair, last, newest) {
    if (last.ageS >= SHARED_S) return true;
    const isPriced = this.#listings.isPriced(pair);
    if (last.isUnanswered && last.ageS < JOIN_S) return false;
    if (this.#usage.isBusy && last.ageS < PAUSE_S) return false;
    // A report has all prices of its round, so a node that has it will not add this pair's.
    const isSeenByAll = this.#doAllNodesHaveRound(last);
    // But if a node has failed, the others may be withholding a price that it has.
    const mayBeWithheld = isPriced && !last.isAnsweredByAll;
    if (isSeenByAll && this.#isCurrent(last) && !mayBeWithheld) return false;
    if (isPriced && this.#isOutdated(last, newest)) return true;
    if (this.#isPunctual(pair, last)) return !(isPriced && this.#hasNoNews(newest));
    if (!isPriced && isSeenByAll && this.#isWatchedByOthers(pair)) return false;
    return this.#missing.take();
  }

  /** Whether the nodes had the newest round, except for those that are far behind. */
  #doAllNodesHaveRound(last) {
    const previous = this.#round - this.#checker.epochs.chain.listLive()[0].interval;
    const rounds = last.rounds.filter((one) => one >= previous);
    return rounds.length > 0 && this.#round > -Infinity && Math.min(...rounds) >= this.#round;
  }

  /** Whether the newest round had begun at the poll, and has not ended. */
  #isCurrent(last) {
    const hasBegun = this.#round <= Math.min(last.sentAt, Date.now() / 1000);
    return hasBegun && this.#checker.isNewestPossible(this.#round);
  }

  /** Whether a later poll for other pairs has shown a newer round. */
  #isOutdated(last, newest) {
    return last.started < this.#shownAt || newest.newestRound > last.newestRound;
  }

  /** Whether the pair's next price is due, and was not yet late at its last poll. */
  #isPunctual(pair, last) {
    const [active] = this.#checker.epochs.chain.listLive();
    const round = Math.min(this.#listings.getRound(pair), this.#round);
    // If this host's clock is behind, it cannot tell when a price is due.
    if (round > Math.min(last.sentAt, Date.now() / 1000)) return true;
    if (this.#checker.isNewestPossible(round)) return false;
    const due = round < active.start ? active.start : round + active.interval;
    return last.sentAt < due + this.#lagS + PUNCTUAL_S;
  }

  /** Whether the calls for pairs that are still priced will find the next round. */
  #isWatchedByOthers(pair) {
    const isBehind = this.#listings.getRound(pair) < this.#round;
    return isBehind && monotonicS() - this.#confirmedAt < MISSING_S;
  }

  /** Whether a poll for other pairs has just shown that no newer round is proven. */
  #hasNoNews(newest) {
    const isRecent = this.#usage.isBusy && newest.ageS < PAUSE_S;
    return isRecent && newest.isFinished && newest.newestRound === this.#round;
  }
}
