// Timers that leave nothing behind, so that Node.js can exit when the client is closed.

export const monotonicS = () => performance.now() / 1000;

/** Wait until `seconds` have passed or `signal` is aborted. */
export function sleep(seconds, signal) {
  return new Promise((resolve) => {
    if (signal.aborted || seconds <= 0) return resolve();
    const finish = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, 1000 * seconds);
    signal.addEventListener("abort", finish);
  });
}

/** Let timers and responses run. A timer would take 1 ms, or 1 s in a browser's hidden tab. */
export function yieldToEventLoop() {
  // In Node.js, a channel would take most of the CPU time of a call that reuses a price.
  if (globalThis.setImmediate) return new Promise((resolve) => globalThis.setImmediate(resolve));
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(null);
  });
}

/** Wait for `promise`, but at most `seconds`. Return whether it was fulfilled in time. */
export async function within(seconds, promise) {
  const done = new AbortController();
  try {
    return await Promise.race([promise.then(() => true), sleep(seconds, done.signal)]);
  } finally {
    done.abort();
  }
}

/** A set of cancellable operations. It avoids Node.js's limit on the listeners of one signal. */
export class Scope {
  isClosed = false;
  #children = new Set();

  /** Run `action` with a signal that is aborted when it ends or the scope is closed. */
  async run(action, controller = new AbortController()) {
    this.add(controller);
    try {
      return await action(controller.signal);
    } finally {
      this.remove(controller);
    }
  }

  add(controller) {
    if (this.isClosed) controller.abort();
    else this.#children.add(controller);
  }

  remove(controller) {
    this.#children.delete(controller);
    controller.abort();
  }

  sleep(seconds) {
    return this.run((signal) => sleep(seconds, signal));
  }

  /** Close the scope. The name lets one scope be added to another. */
  abort() {
    this.isClosed = true;
    for (const child of this.#children) this.remove(child);
  }
}
