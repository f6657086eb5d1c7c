// Loads the candles of the selected pair and range, and finds the gaps between them.

import { describeFailure, fetchJson } from "./connection.js";
import { getNow } from "./model.js";

const [MINUTE, HOUR, DAY] = [60, 3600, 86_400];
/** The chart ranges. `stepS` is the length of one candle, and `period` is its display name. */
export const RANGES = new Map([
  ["1h", { name: "hour", spanS: HOUR, resolution: "1m", stepS: MINUTE, period: "minute" }],
  ["1d", { name: "day", spanS: DAY, resolution: "15m", stepS: 15 * MINUTE, period: "15 minutes" }],
  ["1w", { name: "week", spanS: 7 * DAY, resolution: "1h", stepS: HOUR, period: "hour" }],
  ["1M", { name: "month", spanS: 30 * DAY, resolution: "4h", stepS: 4 * HOUR, period: "4 hours" }],
  ["1y", { name: "year", spanS: 365 * DAY, resolution: "1d", stepS: DAY, period: "day" }],
]);
/** Minimum age of the candles before a new price reloads them. Long ranges barely change. */
const FRESH_MS = { hour: 2000, longer: 30_000 };
/** Reload interval without new prices, which picks up rows that were stored late. */
const IDLE_MS = 60_000;
const INCOMPLETE_MS = 15_000;
const RETRY_MS = 5000;

/**
 * Keep `state.history` up to date. Call this on every redraw; it sends a request only if one is due.
 *
 * Each selection has its own history object, and a response is written only to the object that
 * requested it. A late response therefore cannot appear under another pair or range.
 */
export function syncHistory(state) {
  if (state.pair === null || state.network.role === "bootstrap") return;
  const range = RANGES.get(state.view.range);
  if (state.history?.pair !== state.pair || state.history.range !== range) {
    state.history?.request?.abort();
    state.history = {
      pair: state.pair,
      range,
      loaded: null, // the latest response: {candles, isComplete, detail, fromS, toS, newestRound}
      problem: null, // why the latest request failed
      request: null, // the AbortController of the request in progress
      newestRound: 0, // the round of the latest settled price when the latest request was sent
      dueMs: 0,
      freshUntilMs: 0,
    };
  }
  const { history } = state;
  const nowMs = performance.now();
  const isBehind = (state.settled[0]?.report.round ?? history.newestRound) !== history.newestRound;
  const isDue = nowMs >= history.dueMs || (isBehind && nowMs >= history.freshUntilMs);
  if (isDue && history.request === null) load(state, history);
}

async function load(state, history) {
  const { pair, range } = history;
  const toS = getNow(state) / 1000;
  const fromS = Math.floor((toS - range.spanS) / range.stepS) * range.stepS;
  const from = new Date(1000 * fromS).toISOString().replace(".000", "");
  const query = new URLSearchParams({ pair, resolution: range.resolution, from });
  history.request = new AbortController();
  const newestRound = state.settled[0]?.report.round ?? 0;
  history.newestRound = newestRound;
  let waitMs;
  try {
    const { signal } = history.request;
    const { candles, complete, detail } = await fetchJson(`candles?${query}`, { signal });
    const parsed = candles.map((one) => ({ ...one, startS: Date.parse(one.time) / 1000 }));
    history.loaded = { candles: parsed, isComplete: complete, detail, fromS, toS, newestRound };
    history.problem = null;
    waitMs = complete ? IDLE_MS : INCOMPLETE_MS;
  } catch (error) {
    history.problem = describeFailure(error);
    waitMs = error.isTemporary ? 1000 * error.retryAfterS : RETRY_MS;
  }
  const freshMs = range.spanS === HOUR ? FRESH_MS.hour : FRESH_MS.longer;
  history.request = null;
  history.dueMs = performance.now() + waitMs;
  history.freshUntilMs = history.problem === null ? performance.now() + freshMs : history.dueMs;
  state.redraw();
}

/**
 * Return the latest price as {timeS, price} if the candles lack it, otherwise null.
 *
 * Candles cover only settled prices, so without this point the chart would lag the headline.
 */
export function findTip({ candles, newestRound }, latest) {
  const timeS = latest?.report.round;
  const isNewer = timeS > newestRound && timeS >= candles.at(-1)?.startS;
  return isNewer ? { timeS, price: latest.price } : null;
}

/**
 * Return the time up to which the candles have every price, in Unix seconds.
 *
 * `newestRound` alone can be far too early, if the candles loaded before the list of prices did.
 */
export const findSettledEnd = ({ toS, newestRound }, { settle }) => Math.max(newestRound, toS - settle);

/**
 * Split the candles into runs without a missing period, and return {runs, gaps}.
 *
 * A gap is [start, end] in Unix seconds. An empty period is not a gap if rounds are further apart
 * than candles, or if its prices may still be settling.
 */
export function findRuns({ candles, toS }, { stepS }, { interval, settle }) {
  const spacingS = Math.ceil(interval / stepS) * stepS;
  const runs = [];
  const gaps = [];
  let previous = null;
  for (const candle of candles) {
    const isAfterGap = previous !== null && candle.startS - previous.startS > spacingS;
    if (isAfterGap) gaps.push([previous.startS + stepS, candle.startS]);
    if (isAfterGap || previous === null) runs.push([]);
    runs.at(-1).push(candle);
    previous = candle;
  }
  if (previous !== null && toS - previous.startS > stepS + spacingS + 2 * settle)
    gaps.push([previous.startS + stepS, toS]);
  return { runs, gaps };
}
