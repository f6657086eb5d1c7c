// The banners: the node's faults, early warnings, and what only this page can know.

import { find, make, setText } from "./dom.js";
import { describeFaults, listFaults, toSentence } from "./faults.js";
import { formatBasisPoints, formatPlural, formatPrice, formatRatio, formatSpread, formatTime, parseTime } from "./format.js";
import { getConnection, isOutdated } from "./freshness.js";
import { findJump, getNow, listRecentPrices } from "./model.js";
import { describeOutage } from "./outage.js";
import { describeIdle } from "./pair-states.js";

/** A price jump is shown as an alert while it is among this many latest prices. */
const JUMP_ALERT_PRICES = 12;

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

/** A member's name at the start of the sentence stays as it is written. */
function describeEpochChange({ members, networkFile }) {
  const text = networkFile.namedSummary;
  const startsWithName = members.some(({ name }) => name && text.startsWith(name));
  return startsWithName ? `${text}.` : toSentence(text);
}

/** `updatesOften` marks text with a running age or count, which screen readers should not repeat. */
const makeNotice = (kind, key, title, text, updatesOften = false) => ({ kind, key, title, text, updatesOften });

/** Return the banners in display order. */
export function findNotices(state, nowMs) {
  const notices = [];
  const add = (...fields) => notices.push(makeNotice(...fields));
  const { network, view } = state;
  if (getConnection(state) === "lost") add("bad", "connection", "Connection to this node lost.", "Reconnecting.");
  if (network === null) return notices;
  if (network.role === "bootstrap") {
    add(
      "note",
      "bootstrap",
      "This is the bootstrap node.",
      "It provides peer discovery and has no prices. Open a member’s dashboard to see them.",
    );
  }
  if (!isOutdated(state)) notices.push(...findWarnings(state, nowMs));
  const requested = view.pair;
  if (requested !== "" && state.pair !== null && requested.toUpperCase() !== state.pair.toUpperCase()) {
    add(
      "note",
      "unknown-pair",
      "Unknown pair.",
      `This network has no pair “${requested}”. Showing ${state.pair} instead.`,
    );
  }
  if (view.round !== "" && Number.isNaN(parseTime(view.round))) {
    add(
      "warn",
      "unreadable-round",
      "Unreadable time.",
      `Cannot open the round “${view.round}”. Give a date, a time and a zone, such as 2027-01-16T17:19:20Z or 2027-01-16 17:19:20+00.`,
    );
  }
  if (network.simulated) {
    add("note", "simulated", "Simulated prices.", "They are a random walk, not market data.");
  }
  return notices;
}

/** Return the banners about the network's present state. */
function findWarnings(state, nowMs) {
  const { network } = state;
  const notices = [...describeFaults(network), ...describeIdle(state)];
  const add = (...fields) => notices.push(makeNotice(...fields));
  const { quorum, members, networkFile: file } = network;
  if (file?.summary && !file.problem?.includes(file.summary)) {
    const isAgreed = members.every((one) => one.adoption === "adopted");
    add(isAgreed ? "note" : "warn", "adoption", "Epoch change.", describeEpochChange(network), true);
  }
  const outage = describeOutage(state);
  if (outage !== null) add(outage.kind, "outage", outage.title, outage.text, true);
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
  return notices;
}
