// How a program calls `latest`, from which the client predicts its next calls.

import { monotonicS } from "./client-waiting.js";

/** How long after its last call a pair counts as being in use. */
const IN_USE_S = 120;
/** Up to this many calls in a row, or new pairs in IN_USE_S, get requests of their own. */
const FEW = 3;

/** The monotonic times of recent calls. */
export class Usage {
  #calledAt = new Map();
  #calls = Array(FEW + 1).fill(-Infinity);
  /** The calls for pairs that were not in use. */
  #firstCalls = [...this.#calls];

  noteCall(pair) {
    const now = monotonicS();
    if (!this.isInUse(pair)) this.#firstCalls = [...this.#firstCalls.slice(1), now];
    this.#calls = [...this.#calls.slice(1), now];
    this.#calledAt.set(pair, now);
  }

  /** Whether the program has recently called for a pair. */
  isInUse(pair) {
    return monotonicS() - (this.#calledAt.get(pair) ?? -Infinity) < IN_USE_S;
  }

  /** Whether calls come at more than four a second. */
  get isBusy() {
    return monotonicS() - this.#calls[0] < FEW / 4;
  }

  /** Whether the program keeps calling for new pairs, so that any pair may be next. */
  get isExploring() {
    return monotonicS() - this.#firstCalls[0] < IN_USE_S;
  }
}
