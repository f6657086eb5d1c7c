// Keeps the trusted epochs up to date by requesting them from all nodes.
//
// A node can hide a handover but cannot forge one. Prices therefore wait for the lists of all nodes,
// and an epoch is pinned only after every node has had its full timeout to show a rival.

import { ClientError, asFailure, summarize } from "./client-errors.js";
import { GRACE_S } from "./client-node.js";
import { monotonicS, within } from "./client-waiting.js";

/** Prices wait for a refresh if the last one is older. At half this age, one starts early. */
const FRESH_S = 10;
/** The least time between two refreshes, which a node can provoke by naming an unknown epoch. */
const PAUSE_S = 1;

/** Refreshes `chain` from `nodes`, and saves it in `state` unless that is null. */
export class EpochTracker {
  #nodes;
  #state;
  #scope;
  /** Each node's latest epoch list as {text, etag}, and the chain's `tip` after its last merge. */
  #lists = new Map();
  #failures = new Map();
  /** The failure of the saved state, or a bug, in the last refresh. */
  #error = null;
  #started = -Infinity;
  /** Monotonic and Unix time of the last success. Only the latter counts system sleep. */
  #refreshed = [-Infinity, -Infinity];
  /** The refresh in progress: promises for its first merge and for its end. */
  #running = null;

  constructor(nodes, chain, state, scope) {
    this.chain = chain;
    this.#nodes = nodes;
    this.#state = state;
    this.#scope = scope;
  }

  /** Return once the chain is recent enough to verify prices. Throws ClientError. */
  async ensureFresh() {
    const age = Math.max(monotonicS() - this.#refreshed[0], Date.now() / 1000 - this.#refreshed[1]);
    if (age > FRESH_S || this.#error) await this.refresh();
    else if (age > FRESH_S / 2) this.#start();
    this.chain.checkConflict();
  }

  /** Wait for the next refresh. Throws ClientError. */
  async refresh() {
    const before = this.#refreshed;
    if (this.#running?.isMerged) await this.#running.ended;
    await this.#start().merged;
    if (this.#scope.isClosed) throw new ClientError("unavailable", "the client is closed");
    if (this.#error) throw this.#error;
    this.chain.checkConflict();
    if (this.#refreshed === before)
      throw summarize("no node provided the trusted epochs", this.#failures);
  }

  #start() {
    if (this.#running === null) {
      const running = (this.#running = { isMerged: false });
      running.merged = new Promise((resolve) => {
        const release = () => resolve((running.isMerged = true));
        running.ended = this.#run(release)
          .catch((error) => (this.#error = error))
          .finally(() => {
            this.#running = null;
            release();
          });
      });
    }
    return this.#running;
  }

  async #run(release) {
    await this.#scope.sleep(this.#started + PAUSE_S - monotonicS());
    this.#started = monotonicS();
    await this.#synchronize();
    const responses = new Map();
    const isExpected = this.#nodes.map((node) => !node.timedOut.has("epochs"));
    const requests = this.#nodes.map(async (node) => {
      const request = node.get(this.#scope, "epochs", {}, this.#lists.get(node)?.etag);
      responses.set(node, await request.catch(asFailure));
    });
    await within(GRACE_S, Promise.all(requests));
    await Promise.all(requests.filter((_, at) => isExpected[at]));
    // Merging starts only now, so that a costly list cannot make another node time out.
    const isIncomplete = responses.size < requests.length;
    if (this.#merge(responses) && isIncomplete) {
      this.#refreshed = [monotonicS(), Date.now() / 1000];
      release();
    }
    await Promise.all(requests);
    this.#merge(responses);
    if (this.#scope.isClosed || this.#failures.size === this.#nodes.length) return;
    this.chain.pin();
    await this.#synchronize();
    this.#refreshed = [monotonicS(), Date.now() / 1000];
  }

  /** Remove and merge the responses. Return whether any was usable. */
  #merge(responses) {
    // After closing, the responses of the slower nodes are missing.
    if (this.#scope.isClosed) return false;
    const answered = [...responses.keys()];
    for (const [node, response] of responses) {
      if (response instanceof Error) {
        this.#failures.set(node, response);
        this.#lists.delete(node);
      } else if (response.text !== null) this.#lists.set(node, response);
    }
    responses.clear();
    // One list can supply a link that another lacks, so repeat until the chain stops growing.
    const listStale = () => [...this.#lists].filter(([, { tip }]) => tip !== this.chain.tip);
    for (let stale; (stale = listStale()).length > 0; ) {
      for (const [node, list] of stale) {
        try {
          this.chain.merge(list.text);
          this.#failures.delete(node);
        } catch (error) {
          this.#failures.set(node, asFailure(error));
        }
        list.tip = this.chain.tip;
      }
    }
    return answered.some((node) => !this.#failures.has(node));
  }

  async #synchronize() {
    if (this.#state) this.chain.restore(await this.#state.advance(this.chain.listPinned()));
    this.#error = null;
  }
}
