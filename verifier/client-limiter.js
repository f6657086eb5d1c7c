// A leaky-bucket rate limiter.

import { monotonicS } from "./client-waiting.js";

/** Allows `rate` events per second, and `burst` at once after a pause. */
export class LeakyBucket {
  #rate;
  #burst;
  #level = 0;
  #drainedAt = monotonicS();

  constructor(rate, burst) {
    this.#rate = rate;
    this.#burst = burst;
  }

  /** Return the seconds until one more fits within the limit, or 0 if it fits now. */
  getDelayS() {
    const now = monotonicS();
    this.#level = Math.max(0, this.#level - (now - this.#drainedAt) * this.#rate);
    this.#drainedAt = now;
    return Math.max(0, (this.#level + 1 - this.#burst) / this.#rate);
  }

  /** Charge one even if it exceeds the limit. Return the seconds to pause for it. */
  spend() {
    const delayS = this.getDelayS();
    this.#level += 1;
    return delayS;
  }
}
