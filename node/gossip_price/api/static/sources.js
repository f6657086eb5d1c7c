// This node's latest source results for the selected pair, including outliers and errors.

import { drawIfChanged, find, make, makeIcon, setText } from "./dom.js";
import { formatPrice, formatRatio, formatTime } from "./format.js";
import { getNow } from "./model.js";
import { findIdle, findPairState } from "./pair-states.js";

/** Whether a source has no market for the pair, which is normal and not a failure. */
export const isUnlisted = ({ reason }) => reason === "unlisted";

export const describeReason = (result) => (isUnlisted(result) ? "not listed" : (result.detail ?? result.reason));

export function drawSources(state) {
  const { sources, pair, network } = state;
  const all = sources?.answers ?? [];
  // A derived pair is not fetched directly, so show the results for its component pairs.
  const direct = all.filter((one) => one.pair === pair);
  const shown = (direct.length > 0 ? direct : all).toSorted(
    (a, b) => isUnlisted(a) - isUnlisted(b) || (a.reason === null) - (b.reason === null),
  );
  const isUnavailable = sources?.available === false;
  find("sources").hidden = shown.length === 0 && !isUnavailable;
  find("sources-none").hidden = !isUnavailable;
  if (shown.length === 0) return;
  const listed = shown.filter((one) => !isUnlisted(one)).length;
  const healthy = shown.filter(({ reason }) => reason === null).length;
  const counted = sources.counted?.[pair];
  const basis = counted ? `${pair} from ${counted} ${counted === 1 ? "source" : "sources"}: ` : "";
  // An outlier is not healthy, but may still count towards the price.
  const [usable, word] = direct.length > 0 && counted > healthy ? [counted, "live"] : [healthy, "healthy"];
  const counts = `${basis}${usable} of ${listed} ${word}${direct.length > 0 ? `, ${sources.needed} required` : ""}`;
  const pairState = findPairState(state, pair);
  const dropped = { withheld: `${counts}, but the price is withheld` }[pairState] ?? `Not used while ${pair} is ${pairState}`;
  setText(find("sources-aside"), pairState === null ? counts : dropped);
  const isIdle = findIdle(state, pair) !== null;
  const hasTooFewSources = direct.length > 0 && usable < sources.needed && !isIdle;
  setText(find("sources-verdict"), hasTooFewSources ? `This node has too few healthy sources to observe ${pair}.` : "");
  const maxRatio = (network?.maxDeviation ?? 10_000) / 10_000;
  drawIfChanged(find("sources-list"), [shown, pair, isIdle], () =>
    shown.map((one) => drawResult(one, pair, maxRatio, getNow(state), isIdle)),
  );
}

function drawResult(result, pair, maxRatio, now, isIdle) {
  const { source, market, price, ratio, time, latencyMs, reason, failingSince } = result;
  if (isUnlisted(result))
    return make("li", { class: "market" }, make("b", {}, source), `does not list ${result.pair}`);
  // No quote is at fault while its pair or its conversion rate is idle.
  const isExcused = isIdle || ["halted", "closed"].includes(reason);
  const isOutlier = !isExcused && Math.abs(ratio ?? 0) > maxRatio;
  const details = [
    market,
    latencyMs === null ? "" : `latency ${latencyMs} ms`,
    time === null ? "" : `source timestamp ${formatTime(Date.parse(time), now)} UTC`,
  ];
  return make(
    "li",
    { class: reason === null || isExcused ? "" : "failing", title: details.filter(Boolean).join(", ") },
    makeIcon(reason === null ? "yes" : isExcused ? "unknown" : "no"),
    make("b", {}, source),
    market === pair ? null : make("span", { class: "market" }, market),
    price === null ? null : make("span", { class: "number" }, formatPrice(price)),
    ratio === null
      ? null
      : make("span", { class: isOutlier ? "number off" : "number market" }, formatRatio(ratio)),
    reason === null ? null : make("span", { class: isExcused ? "market" : "detail" }, describeReason(result)),
    failingSince === null
      ? null
      : make("span", { class: "market" }, `since ${formatTime(Date.parse(failingSince), now)}`),
  );
}
