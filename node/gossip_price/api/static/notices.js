// The alert banners.

import { find, make, setText } from "./dom.js";
import {
  formatAgo,
  formatBasisPoints,
  formatDuration,
  formatPrice,
  formatRatio,
  formatSpread,
  formatTime,
  shorten,
} from "./format.js";
import {
  computeLastSeenAgeMs,
  findJump,
  findQuotable,
  getNow,
  isOffline,
  isPriceStale,
  listRecentPrices,
} from "./model.js";
import { describeReason, isUnlisted } from "./sources.js";

/** Consecutive outlier rounds before a warning. A single one may be a sudden market move. */
const OUTLIER_ROUNDS = 3;
/** A price jump is shown as an alert while it is among this many latest prices. */
const JUMP_ALERT_PRICES = 12;
/** The most failing sources that an alert names. The sources panel lists all. */
const SOURCES_NAMED = 5;
/** The current round, which may still be collecting observations, and two finished ones. */
const ROUNDS_EXAMINED = 3;
const OBSTACLES = {
  journal: "Its journal is not writable.",
  clock: "Its clock is wrong, or not yet confirmed after a correction.",
  signer: "Its signer is failing.",
  protocol: "It does not support the epoch’s protocol.",
  not_voting: "It is online, but has not voted in the latest rounds.",
};

const toSentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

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

function formatMembers({ members }, addresses) {
  const numbers = members.filter(({ address }) => addresses.has(address)).map(({ index }) => index);
  return `${numbers.length === 1 ? "member" : "members"} ${numbers.join(", ")}`;
}

/**
 * Return the members that took part in the last two finished rounds if they are too few, or null.
 *
 * Heartbeats take minutes to show that a member has stopped while no report is open.
 */
function findTooFewActive({ network, rounds }) {
  const latest = rounds.slice(0, ROUNDS_EXAMINED);
  if (latest.length < ROUNDS_EXAMINED || latest.some(({ reports }) => reports.length > 0)) return null;
  const active = new Set(latest.slice(1).flatMap(({ observed }) => observed.map(({ member }) => member)));
  return active.size > 0 && active.size < network.quorum.needed ? active : null;
}

/**
 * Explain why sources give the selected pair no price, as {kind, title, text}, or return null.
 *
 * Only this node's errors are known. Other members' failures show as observations without a price.
 */
function describeSourceProblem({ network, pair, rounds, sources }) {
  const { needed } = network.quorum;
  // With fewer observations than a quorum, working sources would not give a price either.
  const latest = rounds.slice(0, ROUNDS_EXAMINED).find((one) => one.observed.length >= needed);
  const observed = latest?.observed ?? [];
  const empty = new Set(observed.filter(({ price }) => price === null).map(({ member }) => member));
  const isOutage = empty.size > 0 && observed.length - empty.size < needed;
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
    : { kind: "warn", title: "This node’s price sources are failing.", text: `${cause}. It observes no ${pair} price.` };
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
  if (connection.status === "lost") {
    const asOf = state.clock
      ? ` Showing data from ${formatTime(state.clock.wallMs)} UTC.`
      : "";
    add("bad", "connection", "Connection to this node lost.", `Reconnecting.${asOf}`);
  }
  if (network === null) return notices;
  if (network.role === "bootstrap") {
    add(
      "note",
      "bootstrap",
      "This is the bootstrap node.",
      "It provides peer discovery and has no prices. Open a member’s dashboard to see them.",
    );
  }
  const { quorum, members, connections, isolated = [], deaf = [], relays = [] } = network;
  const name = (address) => {
    const member = members.find((one) => one.address === address);
    return member ? `${member.index} (${shorten(address)})` : shorten(address);
  };
  const unable = members.filter((member) => member.cannotSign);
  const able = quorum.able ?? quorum.alive;
  const active = findTooFewActive(state);
  const file = network.networkFile;
  if (file?.problem) add("bad", "file", "Network files differ.", toSentence(file.problem));
  if (file?.summary && !file.problem?.includes(file.summary)) {
    const isAgreed = members.every((one) => one.adoption === "adopted");
    add(isAgreed ? "note" : "warn", "adoption", "Epoch change.", toSentence(file.summary), true);
  }
  // The members of another epoch may well have a quorum.
  const isCutOff = Boolean(file?.problem) && members.some((one) => one.inOtherEpoch);
  // A bootstrap node receives no heartbeats, so its margin is null.
  if (quorum.margin < 0 && !isCutOff) {
    add(
      "bad",
      "quorum",
      "Quorum lost.",
      unable.length > 0
        ? `Only ${able} of ${members.length} members can sign, but ${quorum.needed} must. No price can be proven until more members recover.`
        : `This node sees ${quorum.alive} of ${members.length} members online, but ${quorum.needed} must sign. No price can be proven until more members reconnect.`,
    );
  } else if (active !== null && !isCutOff) {
    add(
      "bad",
      "quorum",
      "Quorum lost.",
      `Only ${formatMembers(network, active)} took part in the latest rounds, but ${quorum.needed} must sign.`,
    );
  }
  const sourceProblem = describeSourceProblem(state);
  if (sourceProblem !== null) add(sourceProblem.kind, "sources", sourceProblem.title, sourceProblem.text, true);
  if (able === quorum.needed && active === null && members.length > quorum.needed) {
    add(
      "warn",
      "margin",
      "Quorum at risk.",
      `Only the required ${quorum.needed} members ${unable.length > 0 ? "can sign" : "are online"}. If one more fails, no price can be proven.`,
    );
  }
  for (const address of relays.slice(0, 3)) {
    add(
      "warn",
      `relay-${address}`,
      `Member ${name(address)} is the only link between other members.`,
      "If it fails, no price can be proven. Let the others connect to each other.",
    );
  }
  if (connections && connections.peers === 0) {
    add(
      "bad",
      "alone",
      "This node has no peer connections.",
      "Its data may be out of date.",
    );
  }
  for (const member of unable.slice(0, 3)) {
    add(
      "warn",
      `unable-${member.index}`,
      `Member ${name(member.address)} cannot sign.`,
      OBSTACLES[member.cannotSign] ?? "",
    );
  }
  const silent = members.filter((one) => isOffline(one) && !one.inOtherEpoch);
  for (const member of silent.slice(0, 3)) {
    const ageMs = computeLastSeenAgeMs(member, nowMs);
    const [status, since] =
      ageMs === null
        ? ["has not been seen since this node started", ""]
        : ["is silent", `Last seen ${formatAgo(ageMs)}.`];
    add("warn", `silent-${member.address}`, `Member ${name(member.address)} ${status}.`, since, true);
  }
  if (silent.length > 3)
    add("warn", "silent-more", `Other silent members: ${silent.length - 3}.`, "");
  const listed = new Set(members.filter((one) => isOffline(one) || one.inOtherEpoch).map((one) => one.address));
  for (const address of isolated.filter((one) => !listed.has(one)).slice(0, 3)) {
    add(
      "warn",
      `isolated-${address}`,
      `Member ${name(address)} is isolated.`,
      "Most other members report receiving nothing from it.",
    );
  }
  for (const address of deaf.filter((one) => !listed.has(one)).slice(0, 3)) {
    add(
      "warn",
      `deaf-${address}`,
      `Member ${name(address)} is not receiving messages.`,
      "Its inbound traffic from some or all members has stopped.",
    );
  }
  for (const { address, deviation } of members) {
    if (!deviation || deviation.roundsOff < OUTLIER_ROUNDS) continue;
    add(
      "warn",
      `off-${address}`,
      `Member ${name(address)} reports outlier prices.`,
      `${deviation.pair} deviates by ${formatRatio(deviation.ratio)}. The member has exceeded the deviation limit for ${deviation.roundsOff} consecutive rounds.`,
      true,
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
  const me = members.find((one) => one.me);
  if (me?.database === false) {
    add(
      "warn",
      "database",
      "This node cannot reach its database.",
      "New prices are kept in its journal. Older prices are unavailable from this node.",
    );
  }
  for (const [problem, text] of Object.entries(network.problems ?? {})) {
    add("warn", `problem-${problem}`, `${problem}:`, text);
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
  const isLive = connection.status === "live" && state.latest.hasLoaded;
  if (newest && isLive && isPriceStale(state, state.pair, Date.parse(newest.time))) {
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
