// HTTP requests to one untrusted node, bounded in time, size and rate.

import { NodeError, NodeTimeoutError } from "./client-errors.js";
import { monotonicS } from "./client-waiting.js";
import { concatBytes } from "./vendor/noble-hashes/utils.js";

/** How long to wait for a node whose previous request timed out. */
export const GRACE_S = 0.25;
/** Limit on the pause that a Retry-After header can cause. */
const RETRY_AFTER_MAX_S = 10;
/** Limit on a response or a stream event. */
const BYTES_MAX = 16 * 2 ** 20;
/** Parsing many tiny values takes far more time and memory than their size suggests. */
const CONTAINERS_MAX = 500_000;
const COMMAS_MAX = 2_000_000;
/** A node sends a keepalive comment after 15 s of silence. */
const STREAM_IDLE_S = 35;
const STREAM_BYTES_PER_S = 2 * 2 ** 20;
/** The least that a line or chunk counts towards the stream's rate, since each costs CPU time. */
const LINE_BYTES_MIN = 1024;
const DISCONNECTS = ["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"];
const LINE_FEED = 0x0a;
const PROBLEM_BYTES_MAX = 4096;
const CAUSE_CHARS_MAX = 300;
/** A browser opens six HTTP/1.1 connections to an origin, and other requests need one of them. */
const BROWSER_STREAMS_MAX = 5;
/** The number of open streams by origin. All clients share the connections. */
const streamCounts = new Map();

/** One node's API. `name` identifies it without the parts of its URL that can be secret. */
export class RemoteNode {
  /** The paths whose latest request timed out. */
  timedOut = new Set();
  #url;
  #headers = {};
  #secrets;
  #timeoutS;
  /** The monotonic time until which the node has rate-limited prices, and its error. */
  #limitedUntil = -Infinity;
  #limitError = null;

  constructor(text, number, timeoutS) {
    const { url, credentials } = parseUrl(text, number);
    this.name = `node ${number} (${url.origin})`;
    const parts = [url.username, url.password, url.pathname, url.search].join("/").split(/[/?&=]/);
    if (credentials !== ":") {
      const encoded = btoa(String.fromCharCode(...new TextEncoder().encode(credentials)));
      this.#headers.Authorization = `Basic ${encoded}`;
      parts.push(encoded, ...credentials.split(":"));
    }
    this.#secrets = [...parts, ...url.searchParams.values()]
      .filter((one) => one.length > 3)
      .sort((one, other) => other.length - one.length);
    this.#url = Object.assign(url, { username: "", password: "", hash: "" });
    this.#timeoutS = timeoutS;
  }

  /** Return an error, which may quote the node, as one short line without credentials. */
  describe(error) {
    let text = error instanceof NodeError ? error.message : `${error.reason}: ${error.message}`;
    for (const secret of this.#secrets) text = text.replaceAll(secret, "***");
    return text.slice(0, CAUSE_CHARS_MAX).replace(/\p{C}/gu, " ");
  }

  /** Return {text, etag}, where `text` is null if the response still has `etag`. */
  async get(scope, path, query, etag) {
    const controller = new AbortController();
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      controller.abort();
    }, 1000 * this.#timeoutS);
    const request = async (signal) => {
      const headers = etag ? { "If-None-Match": etag } : {};
      // Node.js decompresses over many turns of the event loop, which can take seconds on a busy
      // host. Browsers ignore this header.
      if (path === "prices/latest") headers["Accept-Encoding"] = "identity";
      const open = () => this.#open(path, query, headers, signal);
      // A node may close an idle connection as it is reused. Browsers retry by themselves.
      const response = await open().catch((error) => {
        if (DISCONNECTS.includes(error.cause?.code)) return open();
        throw error;
      });
      if (response.status === 304) return { text: null, etag };
      const tag = response.headers.get("ETag") ?? "";
      return {
        text: await read(response, BYTES_MAX),
        etag: /^[!-~]{1,200}$/.test(tag) ? tag : null,
      };
    };
    try {
      return await scope.run(request, controller);
    } catch (error) {
      if (isLate) throw new NodeTimeoutError(`no complete response within ${this.#timeoutS} s`);
      throw wrap(error);
    } finally {
      clearTimeout(timer);
      if (isLate) this.timedOut.add(path);
      else if (!scope.isClosed) this.timedOut.delete(path);
    }
  }

  /**
   * Return the latest proven prices, or the settled ones of a node that has no others. Throws
   * NodeError, without a request if the node's Retry-After has not passed.
   */
  async getPrices(scope, pairs) {
    if (monotonicS() < this.#limitedUntil) throw this.#limitError;
    const query = { pair: pairs.join(), state: "proven", brief: true };
    try {
      return (await this.get(scope, "prices/latest", query)).text;
    } catch (error) {
      if (error.status === 429) {
        this.#limitedUntil = monotonicS() + Math.min(error.retryAfterS || 1, RETRY_AFTER_MAX_S);
        this.#limitError = error;
      }
      throw error;
    }
  }

  /** Whether one more stream leaves a connection for requests. Browsers use HTTP/2 only with TLS. */
  get canStream() {
    const isLimited = globalThis.location !== undefined && this.#url.protocol === "http:";
    return !isLimited || (streamCounts.get(this.#url.origin) ?? 0) < BROWSER_STREAMS_MAX;
  }

  /** Yield the data of each `prices` event. Always ends by throwing NodeError. */
  async *streamPrices(scope, pairs) {
    const controller = new AbortController();
    const limit = async (seconds, promise) => {
      const expire = () => controller.abort(new NodeError("the stream timed out"));
      const timer = setTimeout(expire, 1000 * seconds);
      return promise.finally(() => clearTimeout(timer));
    };
    const { origin } = this.#url;
    streamCounts.set(origin, (streamCounts.get(origin) ?? 0) + 1);
    scope.add(controller);
    try {
      const [query, headers] = [
        { pair: pairs.join(), brief: true },
        { Accept: "text/event-stream" },
      ];
      const opening = this.#open("prices/stream", query, headers, controller.signal);
      const reader = (await limit(this.#timeoutS, opening)).body.getReader();
      let [name, data, size] = ["", [], 0];
      for await (const line of readLines(scope, () => limit(STREAM_IDLE_S, reader.read()))) {
        if (/^event(:|$)/.test(line)) name = line.slice(6).replace(/^ /, "");
        if (line.startsWith("data:")) {
          data.push(line.slice(5));
          size += data.at(-1).length + 1;
          checkSize(size, BYTES_MAX);
        }
        if (line !== "") continue;
        if (name === "prices") yield data.join("\n"); // a single line is not copied
        [name, data, size] = ["", [], 0];
      }
      throw new NodeError("the node closed the stream");
    } catch (error) {
      throw wrap(error);
    } finally {
      scope.remove(controller);
      streamCounts.set(origin, streamCounts.get(origin) - 1);
    }
  }

  async #open(path, query, headers, signal) {
    const url = new URL(this.#url);
    url.pathname = `${url.pathname.replace(/\/+$/, "")}/api/v1/${path}`;
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    // "no-store" bypasses the browser's cache. Unlike a header, it needs no CORS preflight.
    const options = { redirect: "manual", cache: "no-store", credentials: "omit", signal };
    const response = await fetch(url, { ...options, headers: { ...this.#headers, ...headers } });
    const { status } = response;
    if (status === 200 || (status === 304 && "If-None-Match" in headers)) return response;
    // A browser hides the status of a redirect.
    if (response.type === "opaqueredirect" || (status >= 300 && status < 400))
      throw new NodeError("redirects are not followed; use the final URL");
    const detail = await read(response, PROBLEM_BYTES_MAX)
      .then((text) => JSON.parse(text).detail)
      .catch(() => null);
    throw new NodeError(
      `status ${status}${typeof detail === "string" ? `: ${detail}` : ""}`,
      status,
      parseRetryAfterS(response.headers.get("Retry-After") ?? ""),
    );
  }
}

/** Convert a Retry-After value (seconds or a date) to seconds from now, or 0 if invalid. */
function parseRetryAfterS(text) {
  const seconds = /^[0-9.]+$/.test(text) ? Number(text) : (Date.parse(text) - Date.now()) / 1000;
  return seconds > 0 ? Math.ceil(seconds) : 0;
}

/** Return the list of at most `limit` objects under `field` of a JSON text. Throws NodeError. */
export function parseList(text, field, limit) {
  const invalid = (cause) => new NodeError(`invalid list of ${field}: ${cause}`);
  if (hasMore(text, /[[{]/g, CONTAINERS_MAX) || hasMore(text, /,/g, COMMAS_MAX))
    throw invalid("it has too many values");
  let list;
  try {
    list = JSON.parse(text)?.[field];
  } catch {
    throw invalid("it is not JSON");
  }
  if (!isList(list, limit) || !list.every(isObject))
    throw invalid(`expected at most ${limit} objects`);
  return list;
}

export const isList = (value, limit) => Array.isArray(value) && value.length <= limit;
export const isObject = (value) =>
  typeof value === "object" && value !== null && !Array.isArray(value);
export const matches = (pattern, value) => typeof value === "string" && pattern.test(value);

function hasMore(text, pattern, limit) {
  let count = 0;
  while (text.length > limit && count <= limit && pattern.test(text)) count++;
  return count > limit;
}

/** A byte order mark is kept, and therefore refused as in Python. */
const makeDecoder = () => new TextDecoder("utf-8", { ignoreBOM: true });

function parseUrl(text, number) {
  try {
    const url = new URL(text);
    // An unescaped / ? or # in a password would turn the text before it into the host.
    if (/^https?:$/.test(url.protocol) && !(url.pathname + url.search + url.hash).includes("@"))
      return { url, credentials: decodeURIComponent(`${url.username}:${url.password}`) };
  } catch {
    // The platform's error would quote the URL.
  }
  throw new TypeError(
    `node ${number}: expected a URL such as https://HOST:PORT, with special characters in credentials percent-encoded`,
  );
}

function wrap(error) {
  if (error instanceof NodeError) return error;
  // A browser reports a refused origin exactly like an unreachable node.
  const origin = error instanceof TypeError && globalThis.location?.origin;
  const hint = origin ? `; check that the node runs and has ${origin} in GP_CORSORIGINS` : "";
  return new NodeError(
    `request failed: ${error.cause?.message || error.cause?.code || error.message}${hint}`,
  );
}

async function read(response, limit) {
  const [reader, decoder] = [response.body.getReader(), makeDecoder()];
  let [text, size] = ["", 0];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return text + decoder.decode();
    size += value.length;
    checkSize(size, limit);
    text += decoder.decode(value, { stream: true });
  }
}

/**
 * Yield a stream's lines, slowing down a node that sends more than one second's allowance. Each line
 * is decoded whole, because Node.js decodes a stream into strings that are much slower to parse.
 */
async function* readLines(scope, readChunk) {
  const decoder = makeDecoder();
  let [buffer, length, busyUntil] = [new Uint8Array(), 0, -Infinity];
  const charge = async (size) => {
    const now = monotonicS();
    busyUntil = Math.max(busyUntil, now - 1) + size / STREAM_BYTES_PER_S;
    if (busyUntil > now) await scope.sleep(busyUntil - now);
  };
  const append = (bytes) => {
    // Doubling the size keeps the cost of many small chunks linear.
    if (length + bytes.length > buffer.length) buffer = concatBytes(buffer, buffer, bytes);
    buffer.set(bytes, length);
    length += bytes.length;
  };
  while (!scope.isClosed) {
    const { done, value } = await readChunk();
    if (done) return;
    await charge(value.length + LINE_BYTES_MIN);
    let start = 0;
    for (let end; (end = value.indexOf(LINE_FEED, start)) >= 0; start = end + 1) {
      if (scope.isClosed) return;
      append(value.subarray(start, end));
      const line = decoder.decode(buffer.subarray(0, length));
      yield line.endsWith("\r") ? line.slice(0, -1) : line;
      length = 0;
      await charge(LINE_BYTES_MIN);
    }
    append(value.subarray(start));
    checkSize(length, BYTES_MAX);
  }
}

function checkSize(size, limit) {
  if (size > limit) throw new NodeError(`the response exceeds the limit of ${limit / 2 ** 20} MiB`);
}
