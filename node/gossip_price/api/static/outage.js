// Words the one banner for prices that are missing or overdue, whoever noticed that first.

import { formatFaults, listFaults } from "./faults.js";
import { formatDuration, formatTime } from "./format.js";
import { isCurrent, isLatestStale } from "./freshness.js";
import { getNow } from "./model.js";
import { isolate } from "./names.js";
import { findIdle, findPairState } from "./pair-states.js";
import { describeReason, isUnlisted } from "./sources.js";

/** The most failing sources that a sentence names. The sources panel lists all. */
const SOURCES_NAMED = 5;
/** The most members that a sentence names. */
const MEMBERS_NAMED = 5;
/** The current round, which may still be collecting observations, and two finished ones. */
const ROUNDS_EXAMINED = 3;

/**
 * Return the banner as {kind, title, text}, or null.
 *
 * The node's faults cover all pairs, but only once a price is overdue, and omit the sources' errors.
 * The page adds what it knows about the selected pair from its first failed round.
 */
export function describeOutage(state) {
  const { network, pair } = state;
  const [overdue, failing] = ["price", "sources"].map((kind) => listFaults(network, kind));
  const isCovered = (faults) => faults.some(({ pairs }) => pairs.includes(pair));
  // An idle or withheld pair has a banner of its own.
  const isExplained = findIdle(state, pair) !== null || findPairState(state, pair) !== null;
  const stale = isExplained || isCovered(overdue) ? null : describeStale(state);
  const unobserved = isExplained || isCovered(failing) ? null : describeUnobserved(state);
  const ownFailure = describeOwnFailure(state);
  // The page's sentence about this node's sources says more than the fault for the same pair.
  const isRepeated = ({ member, pairs }) => ownFailure !== null && member !== null && pairs.join() === pair;
  const lines = [
    ...formatFaults(network, overdue),
    stale,
    ...formatFaults(network, failing.filter((fault) => !isRepeated(fault))),
    unobserved,
    ownFailure,
  ];
  const text = lines.filter(Boolean).join("\n");
  if (overdue.length > 0) return { kind: "bad", title: "Price overdue.", text };
  // Only this node's own sources are known to fail.
  const isOwn = ownFailure !== null || failing.some(({ member }) => member !== null);
  if (failing.length > 0 || unobserved !== null) return { kind: "bad", title: isOwn ? "Source failure." : "No price.", text };
  if (stale !== null) return { kind: "warn", title: "Price is stale.", text };
  return ownFailure === null ? null : { kind: "warn", title: "Source failure.", text };
}

function describeStale(state) {
  if (!isLatestStale(state) || !isCurrent(state, "latest")) return null;
  const time = formatTime(Date.parse(state.latest.price.time), getNow(state));
  const interval = formatDuration(1000 * state.network.interval);
  return `The latest ${state.pair} price is from ${time} UTC, but a new one is expected every ${interval}.`;
}

/** Name the members that observed no price, if too few others did. This node cannot know why. */
function describeUnobserved({ network, pair, rounds }) {
  const { needed } = network.quorum;
  // With fewer observations than a quorum, working sources would not give a price either.
  const latest = rounds.slice(0, ROUNDS_EXAMINED).find((one) => one.observed.length >= needed);
  const observed = latest?.observed ?? [];
  const empty = new Set(observed.filter(({ price }) => price === null).map(({ member }) => member));
  if (empty.size === 0 || observed.length - empty.size >= needed) return null;
  const members = network.members.filter(({ address }) => empty.has(address));
  const labels = members.map(({ name, index }) => (name ? isolate(name) : `member ${index}`));
  const subject = joinSome(labels, MEMBERS_NAMED, ", ").replace(/^member/, "Member");
  return `${subject} ${labels.length === 1 ? "observes" : "observe"} no ${pair} price.`;
}

/** Explain why this node's sources give the selected pair no price, or return null if they give one. */
export function describeOwnFailure(state) {
  const { pair, sources } = state;
  if (sources?.counted?.[pair] !== 0 || !isCurrent(state, "sources") || findIdle(state, pair)) return null;
  return `This node observes no ${pair} price. ${explainSources(sources, pair)}.`;
}

function explainSources({ answers, needed }, pair) {
  const failed = answers.filter((one) => one.reason !== null && !isUnlisted(one));
  const errors = failed.map((one) => {
    const name = one.pair === pair ? one.source : `${one.source} (${one.pair})`;
    return `${name}: ${describeReason(one)}`;
  });
  if (errors.length > 0) return joinSome(errors, SOURCES_NAMED, "; ");
  const countQuotes = (name) => answers.filter((one) => one.pair === name && one.reason === null).length;
  const scarce = answers.find((one) => isUnlisted(one) && countQuotes(one.pair) < needed);
  return scarce ? `Too few sources list ${scarce.pair}` : "Its sources’ prices are out of range or too far apart";
}

function joinSome(texts, most, separator) {
  const others = texts.length - most;
  return texts.slice(0, most).join(separator) + (others > 0 ? ` and ${others} more` : "");
}
