// The banners: the node's faults, early warnings, and what only this page can know.

import { find, make, setText } from "./dom.js";
import { describeFaults, listFaults, toSentence } from "./faults.js";
import { formatBasisPoints, formatDuration, formatPlural, formatPrice, formatRatio, formatSpread, formatTime } from "./format.js";
import { findJump, findQuotable, getNow, isPriceStale, listRecentPrices } from "./model.js";
import { isolate } from "./names.js";
import { describeReason, isUnlisted } from "./sources.js";

/** A price jump is shown as an alert while it is among this many latest prices. */
const JUMP_ALERT_PRICES = 12;
/** The most failing sources that an alert names. The sources panel lists all. */
const SOURCES_NAMED = 5;
/** The most members that a sentence names. */
const MEMBERS_NAMED = 5;
/** The current round, which may still be collecting observations, and two finished ones. */
const ROUNDS_EXAMINED = 3;

export function drawNotices(state) {
  const notices = findNotices(state, getNow(state));
  const shown = find("notices");
  const kept = new Map([...shown.children].map((element) => [element.dataset.key, element]));
  notices.forEach(({ kind, key, title, text, updatesOften }, at) => {
    let element = kept.get(key);
    kept.delete(key);
    if (element === undefined) {
      const body = make("span", updatesOften ? { "aria-live": "off" } : {});
      element = make("p", {}, make("strong"), " ", body);
      element.dataset.key = key;
    }
    element.className = `notice ${kind}`;
    setText(element.querySelector("strong"), title);
    setText(element.querySelector("span"), text);
    if (shown.children[at] !== element) shown.insertBefore(element, shown.children[at] ?? null);
  });
  for (const obsolete of kept.values()) obsolete.remove();
}

/** Whether one of the node's faults already names the pair. */
function hasFault(network, kind, pair) {
  return listFaults(network, kind).some(({ text }) => text.split(/[ ,:]/).includes(pair));
}

function joinSome(labels) {
  const others = labels.length - MEMBERS_NAMED;
  return labels.slice(0, MEMBERS_NAMED).join(", ") + (others > 0 ? ` and ${others} more` : "");
}

function formatMembers({ members }, addresses) {
  const listed = members.filter(({ address }) => addresses.has(address));
  return joinSome(listed.map(({ name, index }) => (name ? isolate(name) : `member ${index}`)));
}

/** A member's name at the start of the sentence stays as it is written. */
function describeEpochChange({ members, networkFile }) {
  const text = networkFile.namedSummary;
  const startsWithName = members.some(({ name }) => name && text.startsWith(name));
  return startsWithName ? `${text}.` : toSentence(text);
}

/**
 * Explain why sources give the selected pair no price, as {kind, title, text}, or return null.
 *
 * This shows from the first failed round, and has the errors that the node's faults leave out.
 * Only this node's errors are known. Other members' failures show as observations without a price.
 */
function describeSourceProblem({ network, pair, rounds, sources }) {
  const { needed } = network.quorum;
  // With fewer observations than a quorum, working sources would not give a price either.
  const latest = rounds.slice(0, ROUNDS_EXAMINED).find((one) => one.observed.length >= needed);
  const observed = latest?.observed ?? [];
  const empty = new Set(observed.filter(({ price }) => price === null).map(({ member }) => member));
  const isOutage = !hasFault(network, "sources", pair) && empty.size > 0 && observed.length - empty.size < needed;
  const outage = `The sources of ${formatMembers(network, empty)} give no ${pair} price.`;
  const title = "Price sources are failing.";
  if (sources?.counted?.[pair] !== 0) return isOutage ? { kind: "bad", title, text: outage } : null;
  const failed = sources.answers.filter((one) => one.reason !== null && !isUnlisted(one));
  const countQuotes = (name) => sources.answers.filter((one) => one.pair === name && one.reason === null).length;
  const scarce = sources.answers.find((one) => isUnlisted(one) && countQuotes(one.pair) < sources.needed);
  if (failed.length === 0 && scarce) {
    const text = isOutage ? outage : `This node observes no ${pair} price.`;
    return { kind: isOutage ? "bad" : "warn", title: `Too few sources list ${scarce.pair}.`, text };
  }
  const errors = failed.slice(0, SOURCES_NAMED).map((one) => {
    const name = one.pair === pair ? one.source : `${one.source} (${one.pair})`;
    return `${name}: ${describeReason(one)}`;
  });
  if (failed.length > errors.length) errors.push(`and ${failed.length - errors.length} more`);
  const cause = errors.join("; ") || "Their prices are out of range or too far apart";
  return isOutage
    ? { kind: "bad", title, text: `${cause}. ${outage}` }
    : { kind: "warn", title: `This node observes no ${pair} price.`, text: `${cause}.` };
}

/**
 * Return the alert banners in display order, as {kind, key, title, text, updatesOften}.
 *
 * `updatesOften` marks text with a running age or count, which screen readers should not announce
 * on every change.
 */
function findNotices(state, nowMs) {
  const notices = [];
  const add = (kind, key, title, text, updatesOften = false) =>
    notices.push({ kind, key, title, text, updatesOften });
  const { network, connection } = state;
  if (connection === "lost") add("bad", "connection", "Connection to this node lost.", "Reconnecting.");
  if (network === null) return notices;
  if (network.role === "bootstrap") {
    add(
      "note",
      "bootstrap",
      "This is the bootstrap node.",
      "It provides peer discovery and has no prices. Open a member’s dashboard to see them.",
    );
  }
  notices.push(...describeFaults(network));
  const { quorum, members, networkFile: file } = network;
  if (file?.summary && !file.problem?.includes(file.summary)) {
    const isAgreed = members.every((one) => one.adoption === "adopted");
    add(isAgreed ? "note" : "warn", "adoption", "Epoch change.", describeEpochChange(network), true);
  }
  const sourceProblem = describeSourceProblem(state);
  if (sourceProblem !== null) add(sourceProblem.kind, "sources", sourceProblem.title, sourceProblem.text, true);
  const able = quorum.able ?? quorum.alive;
  const isQuorumLost = listFaults(network, "quorum").length > 0;
  if (able === quorum.needed && !isQuorumLost && members.length > quorum.needed) {
    const online = able === 1 ? "is online" : "are online";
    add(
      "warn",
      "margin",
      "Quorum at risk.",
      `Only the required ${formatPlural(quorum.needed, "member")} ${able < quorum.alive ? "can sign" : online}. If one more fails, no price can be proven.`,
    );
  }
  if (network.disagreement) {
    const { round, maxDeviation, needed, count, pairs } = network.disagreement;
    const one = pairs.find(({ pair }) => pair === state.pair) ?? pairs[0];
    const others = count > 1 ? ` and ${count - 1} more ${count === 2 ? "pair" : "pairs"}` : "";
    add(
      "bad",
      "disagreement",
      `Members disagree on ${one.pair}${others}.`,
      `The ${formatTime(1000 * round, nowMs)} UTC round has no ${one.pair} price: ${one.observations} observations range from ${formatPrice(one.low)} to ${formatPrice(one.high)} (spread ${formatSpread(one.spread)}), with ${one.agreeing} of the required ${needed} within maxDeviation (${formatBasisPoints(maxDeviation)}) of the median. Run “gossip-price sources” on each member and correct the sources that differ, or raise maxDeviation.`,
      true,
    );
  }
  if (state.unproven > 0) {
    add(
      "bad",
      "unproven",
      "The database contains invalid rows.",
      `${state.unproven} of the latest rows failed verification and are hidden. They may have been modified or inserted outside the network.`,
    );
  }
  const recent = listRecentPrices(state);
  const jumps = recent
    .slice(0, JUMP_ALERT_PRICES)
    .map(({ price, time }, at) => ({ time, ratio: findJump(state, price, recent[at + 1]?.price) }))
    .filter(({ ratio }) => ratio !== null);
  if (jumps.length > 0) {
    const [{ time, ratio }] = jumps;
    add(
      "warn",
      "jump",
      `${state.pair} price jump: ${formatRatio(ratio)}.`,
      `Detected in the ${formatTime(Date.parse(time), nowMs)} UTC round. Check whether the market moved or a source is faulty.`,
    );
  }
  const newest = findQuotable(state, state.pair);
  const isLive = connection === "live" && state.latest.hasLoaded;
  const isStale = newest && isLive && isPriceStale(state, state.pair, Date.parse(newest.time));
  if (isStale && !hasFault(network, "price", state.pair)) {
    add(
      "warn",
      "late",
      "Price is stale.",
      `The latest price is from ${formatTime(Date.parse(newest.time), nowMs)} UTC, but a new one is expected every ${formatDuration(1000 * network.interval)}.`,
    );
  }
  const requested = state.view.pair;
  if (requested !== "" && state.pair !== null && requested.toUpperCase() !== state.pair.toUpperCase()) {
    add(
      "note",
      "unknown-pair",
      "Unknown pair.",
      `This network has no pair “${requested}”. Showing ${state.pair} instead.`,
    );
  }
  if (network.simulated) {
    add("note", "simulated", "Simulated prices.", "They are a random walk, not market data.");
  }
  return notices;
}
