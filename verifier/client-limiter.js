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

  /** Charge one only if it fits within the limit, and return whether it did. */
  take() {
    const now = monotonicS();
    this.#level = Math.max(0, this.#level - (now - this.#drainedAt) * this.#rate);
    this.#drainedAt = now;
    if (this.#level + 1 > this.#burst) return false;
    this.#level += 1;
    return true;
  }
}
