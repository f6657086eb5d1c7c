// Decides what the page may present as current. Every panel takes that from here.

import { findLeadingReport, findRoundBetween } from "./model.js";
import { findIdle } from "./pair-states.js";

/** Interval for polling the network status, because a dead connection produces no events. */
export const POLL_MS = 10_000;
/** How long a response to that poll confirms the page's data. */
const CONFIRMED_MS = POLL_MS + 5000;

/** Read both clocks: the monotonic one can stop while the device sleeps, and the other can be set. */
export const readClocks = () => ({ monoMs: performance.now(), wallMs: Date.now() });

/** Return the time since a result of `readClocks`, which is infinite for null. */
export function measureElapsedMs(since) {
  if (since === null) return Infinity;
  return Math.max(performance.now() - since.monoMs, Math.abs(Date.now() - since.wallMs));
}

/** Whether the node has not confirmed the page's data lately. Without the event stream, polls do. */
export const isOutdated = (state) => state.isUnreachable || measureElapsedMs(state.confirmed) > CONFIRMED_MS;

/** Whether the data of a request, such as "prices", is current. */
export const isCurrent = (state, request) => !isOutdated(state) && !state.failures.has(request);

/** Return "live", "connecting" or "lost". */
export function getConnection(state) {
  if (state.isUnreachable || state.stream === "closed") return "lost";
  return state.stream === "open" && !isOutdated(state) ? "live" : "connecting";
}

/**
 * Whether the selected pair's newest proven price was overdue at the last request for a newer one.
 *
 * The node's limit includes the time to settle.
 */
export function isProvenOverdue(state, { report }) {
  const { overdueAge, settle } = state.network;
  return state.latest.askedMs / 1000 - report.round > overdueAge - settle;
}

/** Whether the headline's price is validly signed but too old. */
export const isLatestStale = ({ latest }) => ["old", "late"].includes(latest.verdict?.kind);

/**
 * Whether a pair's price from `timeMs` is stale.
 *
 * The list of pairs is judged by the time of its request, because newer prices may have settled since.
 */
export function isPriceStale(state, pair, timeMs) {
  if (findIdle(state, pair)) return false;
  if (pair === state.pair && isLatestStale(state)) return true;
  return timeMs !== null && state.quotesTimeMs - timeMs > 1000 * state.network.overdueAge;
}

/** Whether a round gives the selected pair no price. That can be certain long before it ends. */
export function isUnpriced({ network, pair }, round) {
  if (round.state === "lost") return true;
  if (["proven", "settled", "stored"].includes(round.state)) return findLeadingReport(round)?.price === null;
  const empty = round.observed.filter(({ price }) => price === null).length;
  if (network.members.length - empty < round.needed) return true;
  const { disagreement } = network;
  return disagreement?.round === round.round && disagreement.pairs.some((one) => one.pair === pair);
}

/** Return the first round without a price if the selected pair has had none since, otherwise null. */
export function findOutageStart(state) {
  const { network, latest, rounds } = state;
  const [newest] = state.prices;
  if (newest === undefined || !isCurrent(state, "latest") || !isCurrent(state, "prices")) return null;
  if (latest.price?.report.round !== newest.report.round) return null;
  const hasFailed = rounds.some((one) => one.round > newest.report.round && isUnpriced(state, one));
  if (!hasFailed && !isProvenOverdue(state, newest)) return null;
  const never = { report: { round: Infinity }, document: { start: Date.parse(network.epoch.start) / 1000 } };
  return findRoundBetween(state, newest, never);
}
