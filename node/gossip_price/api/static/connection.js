// Client for the node's HTTP API: requests with a timeout, and an event stream that reconnects.

const REQUEST_TIMEOUT_MS = 8000;
const IMPORT_ATTEMPTS = 3;
const IMPORT_RETRY_MS = 500;
const BACKOFF_MS = { initial: 1000, max: 8000 };
const RETRY_AFTER_S = { missing: 2, min: 1, max: 3600 };

/** Route → {problem, untilMs} of its latest 429 response. */
const rateLimits = new Map();

/** An error response or invalid JSON from the node. `problem` is the RFC 9457 body, if any. */
export class ApiProblem extends Error {
  constructor(status, problem, retryAfterS) {
    super(problem?.detail ?? `unexpected response from the node (HTTP ${status})`);
    this.status = status;
    this.retryAfterS = retryAfterS;
    /** Whether the client is rate limited or the database is unavailable. */
    this.isTemporary = status === 429 || status === 503;
  }
}

/** Return the cause of an error from `fetchJson`, for display. */
export const describeFailure = (error) => (error instanceof ApiProblem ? error.message : "no valid response from the node");

/**
 * GET a path under `base` and return the parsed JSON.
 *
 * Throws ApiProblem for an error status or an unreadable body, and the error from fetch() if the
 * node is unreachable, times out or `signal` aborts. After a 429, requests to the same route fail
 * without being sent until the Retry-After delay has passed. `cache` is the option of fetch().
 */
export async function fetchJson(path, { signal = null, cache = "no-store", base = "api/v1" } = {}) {
  const [route] = path.split("?");
  const limit = rateLimits.get(route);
  const leftMs = (limit?.untilMs ?? 0) - performance.now();
  if (leftMs > 0) throw new ApiProblem(429, limit.problem, leftMs / 1000);
  const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(`${base}/${path}`, {
    headers: { accept: "application/json" },
    cache,
    signal: signal === null ? timeout : AbortSignal.any([timeout, signal]),
  });
  const body = await response.json().catch(() => null);
  if (response.ok && body !== null) return body;
  const retryAfterS = readRetryAfterS(response.headers);
  if (response.status === 429)
    rateLimits.set(route, { problem: body, untilMs: performance.now() + 1000 * retryAfterS });
  throw new ApiProblem(response.status, body, retryAfterS);
}

/** Return the Retry-After delay. The node sends seconds, but a proxy may send a date. */
function readRetryAfterS(headers) {
  const text = headers.get("retry-after") ?? "";
  const nowMs = Date.parse(headers.get("date")) || Date.now();
  const delayS = /^\d+$/.test(text) ? Number(text) : (Date.parse(text) - nowMs) / 1000;
  if (Number.isNaN(delayS)) return RETRY_AFTER_S.missing;
  return Math.min(RETRY_AFTER_S.max, Math.max(RETRY_AFTER_S.min, delayS));
}

/** Run a dynamic import and retry on failure, such as when a phone switches networks. */
export async function importWithRetry(importModule) {
  for (let attemptsLeft = IMPORT_ATTEMPTS; ; attemptsLeft -= 1) {
    try {
      return await importModule();
    } catch (error) {
      if (attemptsLeft === 1) throw error;
      await new Promise((resolve) => setTimeout(resolve, IMPORT_RETRY_MS));
    }
  }
}

/**
 * Subscribe to the named server-sent events while the tab is visible.
 *
 * EventSource stops reconnecting after some errors, so this function handles every reconnection
 * itself, with exponential backoff. A hidden tab closes its stream to free one of the node's
 * limited stream slots. `getPath` returns the stream's path; call the returned function to
 * reconnect after that path changes.
 */
export function subscribe(getPath, names, { onEvent, onOpen, onDisconnect, onPause }) {
  let stream = null;
  let waitMs = BACKOFF_MS.initial;
  let timer = null;

  function open() {
    clearTimeout(timer);
    close();
    stream = new EventSource(`api/v1/${getPath()}`);
    stream.addEventListener("open", () => {
      waitMs = BACKOFF_MS.initial;
      onOpen();
    });
    stream.addEventListener("error", () => {
      close();
      onDisconnect();
      timer = setTimeout(open, waitMs);
      waitMs = Math.min(2 * waitMs, BACKOFF_MS.max);
    });
    for (const name of names) {
      stream.addEventListener(name, (message) => onEvent(name, JSON.parse(message.data)));
    }
  }

  function close() {
    stream?.close();
    stream = null;
  }

  document.addEventListener("visibilitychange", () => {
    if (document.hidden) {
      clearTimeout(timer);
      close();
      onPause();
    } else if (stream === null) {
      open();
    }
  });
  addEventListener("online", open);
  open();
  return open;
}
