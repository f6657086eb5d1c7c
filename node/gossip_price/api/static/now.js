// The current round panel: observations, their median, signatures and the settlement countdown.

import { drawIfChanged, find, make, makeIcon, makeJump, setText } from "./dom.js";
import { formatPlural, formatPrice, formatRatio, formatDuration } from "./format.js";
import { isUnpriced } from "./freshness.js";
import { describeOffline, findJump, findLeadingReport, getNow, isOffline, analyzeRound } from "./model.js";
import { drawMember, formatMember } from "./names.js";
import { describeOwnFailure } from "./outage.js";
import { findIdle, findPairState } from "./pair-states.js";
import { setRoundLink } from "./view.js";

const PREVIOUS_ROUNDS = 4;
/** Display text for the reasons why a round is lost. The node's metrics use the same keys. */
const REASONS = {
  split: "votes were split",
  too_few_signers: "too few signatures",
  too_few_observations: "too few observations",
  no_proposal: "no report was proposed",
};
/** Above this many members, each member is drawn as a small square. */
const CHIPS_MAX = 24;
/** Minimum range of the scale on each side of the median, as a ratio. */
const SCALE_MIN = 0.0002;

export function drawRounds(state) {
  const [current = null, ...before] = state.rounds;
  const now = getNow(state);
  drawCurrent(state, current, now);
  drawPreviousRounds(state, before, now);
}

function drawCurrent(state, round, now) {
  if (round === null) {
    clearCurrent(state, now);
    return;
  }
  const leading = findLeadingReport(round);
  const analysis = analyzeRound(state, round);
  setRoundLink(find("now-time"), state, 1000 * round.round, " UTC");
  const hasNoPrice = isUnpriced(state, round);
  setText(find("now-stage"), hasNoPrice ? `No ${state.pair} price${explainUnpriced(state, round)}` : describe(state, round, leading));
  setText(find("now-cause"), hasNoPrice ? (describeOwnFailure(state) ?? "") : "");
  find("now-stage").dataset.state = getPairState(state, round);
  drawMeter(find("now-meter"), state, round, leading, now);
  const members = state.network?.members ?? [];
  drawMedian(round, analysis, members);
  const signers = hasNoPrice ? [] : (leading?.signers ?? []); // a report can have only other pairs
  drawIfChanged(
    find("now-chips"),
    [round.round, members.map((one) => [one.address, one.name, one.state]), signers, [...analysis.byMember]],
    () => members.map((member) => drawChip(member, signers, analysis.byMember.get(member.address))),
  );
  find("now-chips").classList.toggle("idle", getPairState(state, round) === "idle");
  find("now-chips").classList.toggle("dense", members.length > CHIPS_MAX);
}

/** Remove the round of the previously selected pair. */
function clearCurrent(state, now) {
  // Even without a known round, this link leads to those from before a restart.
  const intervalMs = 1000 * state.network?.interval;
  if (intervalMs) setRoundLink(find("now-time"), state, now - (now % intervalMs), " UTC");
  setText(find("now-stage"), "Waiting for the first round");
  find("now-stage").dataset.state = "";
  setText(find("now-cause"), "");
  setMeter(find("now-meter"), "", 0, "");
  find("now-scale").hidden = true;
  for (const id of ["now-median", "now-chips"]) drawIfChanged(find(id), null, () => []);
}

/**
 * Draw the median and plot each observation around it. Outliers are clamped to the scale's ends.
 */
function drawMedian(round, { median, byMember }, members) {
  const count = [...byMember.values()].filter(({ price }) => price !== null).length;
  const soFar = round.state === "observing" ? " so far" : "";
  const text = ` median of ${formatPlural(count, "observation")}${soFar}`;
  drawIfChanged(find("now-median"), [median, text], () =>
    median === null ? [] : [make("b", { title: median }, formatPrice(median)), text],
  );
  const scale = find("now-scale");
  scale.hidden = median === null;
  const inliers = [...byMember.values()].filter(
    ({ ratio, isOutlier }) => ratio !== null && !isOutlier,
  );
  const halfRange = 1.2 * Math.max(SCALE_MIN, ...inliers.map(({ ratio }) => Math.abs(ratio)));
  scale.dataset.low = formatRatio(-halfRange);
  scale.dataset.high = formatRatio(halfRange);
  const dots = new Map([...scale.children].map((dot) => [dot.dataset.member, dot]));
  for (const member of members) {
    const one = byMember.get(member.address);
    let dot = dots.get(member.address);
    if (one === undefined || one.ratio === null) {
      dot?.remove();
      continue;
    }
    if (dot === undefined) {
      dot = make("i", { "data-member": member.address });
      scale.append(dot);
    }
    dot.className = one.isOutlier ? "off" : "";
    dot.style.left = `${50 + 50 * Math.max(-1, Math.min(1, one.ratio / halfRange))}%`;
  }
}

function drawChip(member, signers, observation) {
  const signed = signers.includes(member.address);
  const [style, text] = describeChip(member, signed, observation);
  const priceText = describeObservation(observation, signed);
  return make(
    "div",
    {
      class: `chip ${style} ${observation?.isOutlier ? "off" : ""}`,
      title: `${formatMember(member, "Member")}: ${text}${observation?.price ? `, observed ${observation.price}` : ""}${observation?.isOutlier ? " (outlier)" : ""}`,
    },
    drawMember(member, `Member ${member.index}`),
    make("span", { class: "dot" }, signed ? makeIcon("yes") : null),
    make("span", { class: "word" }, text),
    make("span", { class: "observation" }, priceText),
  );
}

/** Return a chip's style and text. */
function describeChip(member, signed, observation) {
  if (signed) return ["signed", "signed"];
  if (isOffline(member)) return ["silent", describeOffline(member)];
  if (!observation) return ["waiting", "waiting"];
  return observation.price === null ? ["unpriced", "no price"] : ["observed", "observed"];
}

function describeObservation(observation, signed) {
  if (!observation) return "";
  if (observation.price === null) return signed ? "no price" : "";
  return observation.isOutlier
    ? `${formatPrice(observation.price)} ${formatRatio(observation.ratio)}`
    : formatPrice(observation.price);
}

function getPairState(state, round) {
  if (!isUnpriced(state, round)) return round.state;
  return isIdleIn(state, round) ? "idle" : "lost";
}

/** Whether the selected pair is halted or closed, and no member observed it in the round. */
function isIdleIn(state, { observed }) {
  return findIdle(state, state.pair) !== null && observed.every(({ price }) => price === null);
}

/** Return a one-line status for the current round, which has a price or may still get one. */
function describe({ network }, round, leading) {
  const members = network.members.length;
  const count = `${leading?.signers.length ?? 0} of ${members}`;
  switch (round.state) {
    case "observing":
      return round.observed.length === 0
        ? "Waiting for observations"
        : `${round.observed.length} of ${formatPlural(members, "observation")} received`;
    case "signing":
      return `${count} signed, ${round.needed} required`;
    case "proven":
      return `Quorum reached: ${count} signed`;
    case "settled":
      return `Settled, signed by ${count}`;
    case "stored":
      return `Stored, signed by ${count}`;
    default:
      return round.state;
  }
}

/** Return why a round has no price for the selected pair, after a colon, or "" if that is unknown. */
function explainUnpriced(page, round) {
  const { state, reason, observed, needed } = round;
  const pairState = findPairState(page, page.pair);
  if (pairState !== null && isIdleIn(page, round)) return `: ${pairState}`;
  if (pairState === "withheld" && round === page.rounds[0]) return ": withheld by this node";
  if (reason && reason !== "no_price") return `: ${REASONS[reason] ?? reason}`;
  const count = observed.filter(({ price }) => price !== null).length;
  if (count === 0 && observed.length > 0) return ": no member observed one";
  if (count < needed) return `: ${count} of ${formatPlural(needed, "required observation")}`;
  return state === "lost" && !reason ? "" : ": observations disagree";
}

/** Return a short status for a previous round. */
function describeBriefly(state, round, leading) {
  if (isUnpriced(state, round)) return `no price${explainUnpriced(state, round)}`;
  const label = { signing: "not proven", proven: "settling", observing: "no report" }[round.state] ?? round.state;
  return leading ? `${label}, ${leading.signers.length} of ${state.network.members.length}` : label;
}

/** Draw the progress bar: signatures towards the quorum, then the time left until settlement. */
function drawMeter(meter, state, round, leading, now) {
  let fraction = 0;
  let text = "";
  const pairState = getPairState(state, round);
  if (pairState === "signing" && leading) {
    fraction = leading.signers.length / Math.max(1, round.needed ?? 1);
  } else if (pairState === "proven") {
    const leftMs = leading?.settlesAt ? Date.parse(leading.settlesAt) - now : null;
    if (leftMs === null) fraction = 1;
    else {
      fraction = Math.min(1, Math.max(0, leftMs / (1000 * (state.network?.settle || 1))));
      text = leftMs > 0 ? `settles in ${formatDuration(leftMs)}` : "settling";
    }
  } else if (pairState === "settled" || pairState === "stored") {
    fraction = 1;
  }
  setMeter(meter, pairState, fraction, text);
}

function setMeter(meter, state, fraction, label) {
  Object.assign(meter.dataset, { state, label });
  meter.firstElementChild.style.width = `${(100 * Math.min(1, fraction)).toFixed(1)}%`;
}

/** Existing lanes are reused, so that their links keep keyboard focus. */
function drawPreviousRounds(state, rounds, now) {
  const lanes = find("lanes");
  const prices = rounds.map((round) => findLeadingReport(round)?.price);
  const shown = rounds.slice(0, PREVIOUS_ROUNDS);
  shown.forEach((round, at) => {
    const lane = [...lanes.children].find((one) => one.round === round.round) ?? makeLane(round);
    if (lanes.children[at] !== lane) lanes.insertBefore(lane, lanes.children[at] ?? null);
    const [link, status, price, meter] = lane.children;
    const leading = findLeadingReport(round);
    const jump = findJump(state, prices[at], prices.slice(at + 1).find(Boolean));
    lane.dataset.state = getPairState(state, round);
    setRoundLink(link, state, 1000 * round.round);
    setText(status, describeBriefly(state, round, leading));
    drawIfChanged(price, [prices[at], jump], () => (prices[at] ? [formatPrice(prices[at]), makeJump(jump) ?? ""] : []));
    drawMeter(meter, state, round, leading, now);
  });
  while (lanes.children.length > shown.length) lanes.lastElementChild.remove();
}

function makeLane({ round }) {
  const lane = make(
    "li",
    { class: "lane" },
    make("a", { class: "lane-time" }),
    make("span", { class: "lane-status" }),
    make("span"),
    make("div", { class: "meter small", "aria-hidden": "true" }, make("i")),
  );
  return Object.assign(lane, { round });
}
