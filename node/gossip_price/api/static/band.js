// A price's confidence and band, as shown beside it.

import { make } from "./dom.js";
import { formatConfidence, makeFormatter } from "./format.js";
import { findBands } from "./verify-bands.js";

/** Say why a price lacks its pair's band. Returns null if it has one, or the pair has none. */
export function explainMissingBand({ pair, band, document }) {
  if (band || !findBands(document?.pairs ?? []).has(pair)) return null;
  return band === null ? "No band in this report" : "No band: this node did not send it";
}

/** Return a price's band, or null if its pair has none. `verified` is the verifier's result. */
export function drawBand(price, verified) {
  const warn = (text) => text && make("p", { class: "band-values off" }, text);
  if (!verified && !price.band) return warn(explainMissingBand(price));
  const { band } = price;
  const { low, high, confidence } = verified ?? { ...band, low: band.low?.price, high: band.high?.price };
  if (![low, high, confidence].every((one) => parseFloat(one) >= 0)) return warn("Unreadable band");
  const format = makeFormatter(Math.min(low, Number(confidence) || low));
  const percent = formatConfidence(confidence / price.price);
  const draw = (label, title, text) => make("span", { title }, make("span", {}, label), make("b", {}, text), " ");
  return make(
    "p",
    { class: "band-values", "data-verified": Boolean(verified) },
    draw("Confidence ", confidence, `±\u00a0${format(confidence)} (${percent})`),
    draw("Band ", `${low} to ${high}`, `${format(low)} to ${format(high)}`),
  );
}
