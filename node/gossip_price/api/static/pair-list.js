// The contents of the table of pairs: one entry per pair, searched and sorted.

import { findQuotable } from "./model.js";

const DAY_MS = 86_400_000;
/** A change counts as a 24-hour change if its period is this close to a day. */
const DAY_TOLERANCE_MS = 3_600_000;

/** The sortable columns, in display order. `read` returns an entry's sort key, or null. */
export const ORDERS = new Map([
  ["pair", { label: "Pair", read: ({ pair }) => pair }],
  ["price", { label: "Price", read: ({ price }) => price && Number(price) }],
  ["confidence", { label: "Conf.", name: "Conf. (confidence)", read: ({ confidence }) => confidence }],
  ["change", { label: "24 h", name: "24 h change", read: ({ change }) => change }],
  ["age", { label: "Age", read: ({ timeMs }) => timeMs && -timeMs }],
  ["sources", { label: "Sources", read: ({ sources }) => sources }],
]);

/**
 * Return a pair's entry. Unknown values are null.
 *
 * The list of all pairs has settled prices, so a newer price from the headline replaces its entry.
 */
export function describePair(state, pair) {
  const quote = state.quotes?.get(pair) ?? {};
  const latest = findQuotable(state, pair);
  const isNewer = latest !== null && !(Date.parse(quote.time) > Date.parse(latest.time));
  const { price = null, time = null } = isNewer ? latest : quote;
  const confidence = parseFloat(isNewer ? latest.band?.confidence : quote.confidence);
  const timeMs = time === null ? null : Date.parse(time);
  const periodMs = timeMs - Date.parse(quote.previousTime);
  const hasChange = price !== null && periodMs > 0;
  return {
    pair,
    price,
    confidence: confidence >= 0 ? confidence / price : null,
    timeMs,
    change: hasChange ? price / quote.previous - 1 : null,
    // The period of the change if it is not a day, as in a network that started today.
    otherPeriodMs: hasChange && Math.abs(periodMs - DAY_MS) > DAY_TOLERANCE_MS ? periodMs : null,
    sources: quote.sources ?? null,
  };
}

/** Remove what a search ignores: "btc usd", "BTC/USD" and "btcusd" all find BTC-USD. */
const normalize = (text) => text.toUpperCase().replace(/[-/\s]/g, "");

/** Return the listed pair that a search names, or else the first that starts with it, or the first. */
export function findBestMatch(listed, search) {
  const wanted = normalize(search);
  const starting = listed.filter((pair) => normalize(pair).startsWith(wanted));
  return starting.find((pair) => normalize(pair) === wanted) ?? starting[0] ?? listed[0];
}

/** Return the pairs that match the view's search, in its sort order or else the epoch's order. */
export function listPairs(state) {
  const { q, sort } = state.view;
  const words = q.split(/\s+/).map(normalize);
  const found = state.network.pairs.filter((pair) => words.every((word) => normalize(pair).includes(word)));
  if (sort === "") return found;
  const { read } = ORDERS.get(sort.replace(/^-/, ""));
  const sign = sort.startsWith("-") ? -1 : 1;
  return found
    .map((pair) => ({ pair, key: read(describePair(state, pair)) }))
    .sort(({ key: a }, { key: b }) => (a === null) - (b === null) || sign * ((a > b) - (a < b)))
    .map(({ pair }) => pair);
}
