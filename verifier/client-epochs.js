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
  #etags = new Map();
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
      const request = node.get(this.#scope, "epochs", {}, this.#etags.get(node));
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
    let isUsable = false;
    // After closing, the responses of the slower nodes are missing.
    for (const [node, response] of this.#scope.isClosed ? [] : responses) {
      try {
        if (response instanceof Error) throw response;
        if (response.text !== null) this.chain.merge(response.text);
        this.#etags.set(node, response.etag);
        this.#failures.delete(node);
        isUsable = true;
      } catch (error) {
        this.#etags.delete(node);
        this.#failures.set(node, asFailure(error));
      }
    }
    responses.clear();
    return isUsable;
  }

  async #synchronize() {
    if (this.#state) this.chain.restore(await this.#state.advance(this.chain.listPinned()));
    this.#error = null;
  }
}
