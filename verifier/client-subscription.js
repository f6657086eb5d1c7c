// Merges the price streams of all nodes into one verified stream.

import { NodeError, asFailure, summarize } from "./client-errors.js";
import { GRACE_S } from "./client-node.js";
import { listPrices, peekRound, readPrice } from "./client-prices.js";
import { prove } from "./client-proof.js";
import { monotonicS, within } from "./client-waiting.js";
import { AHEAD_MAX_S, computeAgeMaxS } from "./verify-epochs.js";

const BACKOFF_MIN_S = 0.25;
const BACKOFF_MAX_S = 10;
const POLL_S = 1;
/** How long to poll a node without a stream before checking whether it has one now. */
const POLLING_S = 60;
/** Each polled price can include its epoch, so these requests are kept small. */
const POLLED_PAIRS_MAX = 20;
/** A pause after each polling request and refused price, which bounds the work for one node. */
const PAUSE_S = 0.1;
const CHECK_S = 1;
const RECENT_EVENTS_MAX = 8;
const RECENT_CHARS_MAX = 2 ** 20;
/** The shortest timer, which lets other nodes' events run. */
const YIELD_S = 0.001;

/** The prices of `pairs` until `scope` is closed. Rounds increase unless the clock steps back. */
export class Subscription {
  #nodes;
  #checker;
  #pairs;
  #scope;
  #rounds;
  /** Only each pair's newest price waits for a slow reader. */
  #unread = new Map();
  /** The last events, with the rounds that they claim. Most nodes send exactly the same text. */
  #recent = [];
  #wake = () => {};
  #arrivedAt = monotonicS();
  #failures = new Map();
  #isStarted = false;
  #bug = null;

  constructor(nodes, checker, pairs, scope) {
    this.#nodes = nodes;
    this.#checker = checker;
    this.#pairs = pairs;
    this.#scope = scope;
    this.#rounds = new Map(pairs.map((pair) => [pair, -1]));
    scope.add({ abort: () => this.#wake() });
  }

  /** Wait for the next price, or return null once the scope is closed. Throws ClientError. */
  async take() {
    while (!this.#scope.isClosed) {
      const arrived = new Promise((resolve) => (this.#wake = resolve));
      try {
        await this.#prepare();
      } catch (error) {
        if (!this.#isTemporary(error) || this.#isOverdue()) throw error;
        continue; // the tracker limits the rate of these retries
      }
      for (const [pair, { node, price }] of this.#unread) {
        this.#unread.delete(pair);
        try {
          this.#checker.recheck(price);
          return price;
        } catch (error) {
          this.#failures.set(node, asFailure(error));
        }
      }
      if (this.#isOverdue()) {
        const silent = this.#nodes.map((node) => [node, new NodeError("it sent no newer price")]);
        const waited = Math.round(monotonicS() - this.#arrivedAt);
        throw summarize(`no valid price for ${waited} s`, new Map([...silent, ...this.#failures]));
      }
      await within(CHECK_S, arrived);
    }
    return null;
  }

  async #prepare() {
    if (!this.#isStarted) {
      await this.#checker.requirePairs(this.#pairs);
      this.#isStarted = true;
      for (const node of this.#nodes) this.#follow(node).catch((error) => (this.#bug = error));
    }
    if (this.#bug) throw this.#bug;
    await this.#checker.epochs.ensureFresh();
  }

  /** Whether retrying can help. A hash that was never found is probably wrong. */
  #isTemporary({ reason }) {
    const isFound = this.#checker.epochs.chain.listPinned().length > 0;
    return reason === "unavailable" || (reason === "epoch_untrusted" && isFound);
  }

  /** Whether the last price, or with `maxAge` even the next one, is too old by now. */
  #isOverdue() {
    const interval = this.#checker.epochs.chain.listLive()[0]?.interval ?? 0;
    const { maxAge = null } = this.#checker;
    const limitS = maxAge === null ? computeAgeMaxS(interval) : interval + maxAge;
    return monotonicS() - this.#arrivedAt > limitS;
  }

  async #follow(node) {
    for (
      let backoff = BACKOFF_MIN_S;
      !this.#scope.isClosed;
      backoff = Math.min(2 * backoff, BACKOFF_MAX_S)
    ) {
      const started = monotonicS();
      await this.#listen(node).catch((error) => this.#failures.set(node, asFailure(error)));
      if (monotonicS() - started > BACKOFF_MAX_S) backoff = BACKOFF_MIN_S;
      await this.#scope.sleep((backoff * (1 + Math.random())) / 2);
    }
  }

  async #listen(node) {
    try {
      const events = node.canStream ? node.streamPrices(this.#scope, this.#pairs) : [];
      for await (const event of events) await this.#accept(node, event);
    } catch (error) {
      // A proxy may not publish the stream, and 503 means that the node has too many readers.
      if (![400, 404, 503].includes(error.status)) throw error;
    }
    const until = monotonicS() + POLLING_S;
    while (monotonicS() < until) {
      for (let first = 0; first < this.#pairs.length; first += POLLED_PAIRS_MAX)
        await this.#poll(node, this.#pairs.slice(first, first + POLLED_PAIRS_MAX));
      await this.#scope.sleep(POLL_S);
    }
  }

  async #poll(node, pairs) {
    let halves = [];
    try {
      await this.#accept(node, await node.getPrices(this.#scope, pairs));
    } catch (error) {
      if (![400, 404].includes(error.status)) throw error;
      this.#failures.set(node, error);
      // A node refuses the whole request if it does not know one pair.
      const middle = pairs.length >> 1;
      if (middle > 0) halves = [pairs.slice(0, middle), pairs.slice(middle)];
    }
    await this.#scope.sleep(PAUSE_S);
    for (const half of halves) await this.#poll(node, half);
  }

  /** Whether a round follows the pair's last, or a clock correction voided that one. */
  #isNewer(pair, round) {
    const last = this.#rounds.get(pair);
    return round > last || last > Date.now() / 1000 + AHEAD_MAX_S;
  }

  /** Whether an event repeats a recent one and has no newer price, so it need not be parsed. */
  #isRedundant(text) {
    const claims = this.#recent.find((one) => one.text === text)?.claims;
    return claims?.every(({ pair, round }) => !this.#isNewer(pair, round)) ?? false;
  }

  #remember(text, listed) {
    if (text.length > RECENT_CHARS_MAX) return;
    const claims = Array.from(listed, ([pair, item]) => ({ pair, round: peekRound(item) }));
    this.#recent = [{ text, claims }, ...this.#recent].slice(0, RECENT_EVENTS_MAX);
  }

  async #accept(node, text) {
    if (this.#isRedundant(text)) return;
    const listed = listPrices(text);
    if (![...listed.keys()].every((pair) => this.#rounds.has(pair)))
      throw new NodeError("it sent a pair that was not requested");
    this.#remember(text, listed);
    const refused = new Set();
    let admitted, document;
    for (const [pair, item] of listed) {
      if (!this.#isNewer(pair, peekRound(item)) || this.#scope.isClosed) continue;
      // An honest node can lack many bands at once, so this refusal must not pause it.
      const refusal = this.#checker.refuseBandless(item);
      if (refusal) {
        this.#failures.set(node, refusal);
        continue;
      }
      try {
        const given = readPrice(item);
        if (refused.has(given.reportKey)) continue;
        if (admitted !== given.quorumKey) {
          // Other signatures cost time, so other nodes go first.
          if (admitted) await this.#scope.sleep(YIELD_S);
          refused.add(given.reportKey);
          document = await this.#checker.admit(given.report);
          refused.delete(given.reportKey);
          admitted = given.quorumKey;
        }
        const price = prove(given, document);
        this.#failures.delete(node);
        if (!this.#checker.lacksBand(price)) this.#offer(node, price);
        // A copy with the band may overtake this one.
        else this.#scope.sleep(GRACE_S).then(() => this.#offer(node, price));
      } catch (error) {
        this.#failures.set(node, asFailure(error));
        admitted = undefined; // the epochs can change during the pause
        await this.#scope.sleep(PAUSE_S);
      }
    }
  }

  #offer(node, price) {
    if (!this.#isNewer(price.pair, price.round)) return;
    this.#rounds.set(price.pair, price.round);
    this.#checker.streamedRound = price.round;
    this.#unread.set(price.pair, { node, price });
    this.#arrivedAt = monotonicS();
    this.#wake();
  }
}
