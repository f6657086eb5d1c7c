// Verifies the settled price of the round that the dialog shows. This needs no evidence, so it also
// works on a listener and behind a proxy.

import { describeFailure, fetchJson } from "./connection.js";
import { drawIfChanged, find, make, makeIcon } from "./dom.js";
import { formatPrice, formatTime } from "./format.js";
import { getNow } from "./model.js";
import { checkPrice, describeOutcome, drawDetails, NOT_CHECKED } from "./price-check.js";
import { readTrusted } from "./trust.js";
import { formatRound } from "./view.js";

/** Delay before a round that may still settle, or a failed request, is requested again. */
const REFRESH_MS = 2000;

/** The chosen round's request: {key, dueMs, result}. A result is {price, verdict} or {text}. */
let request = null;

/** Draw the result for the round that contains `timeMs`. `mayChange` means that it may yet settle. */
export function drawRoundProof(state, pair, timeMs, mayChange) {
  const key = JSON.stringify([pair, timeMs, readTrusted()]);
  if (request?.key !== key) request = { key, dueMs: 0, result: { text: "Loading the signed price…" } };
  if (performance.now() >= request.dueMs) load(state, request, pair, timeMs, mayChange).then(state.redraw);
  const { result } = request;
  drawIfChanged(find("round-proof"), result, () => [
    result.verdict ? drawProof(state, result) : make("p", { class: "aside" }, result.text),
  ]);
}

async function load(state, target, pair, timeMs, mayChange) {
  target.dueMs = Infinity;
  let delayMs = REFRESH_MS;
  try {
    const price = await fetchRoundPrice(pair, timeMs);
    if (price === null) {
      target.result = { text: `This node has no settled ${pair} price of this round to verify.` };
      if (!mayChange) delayMs = Infinity;
    } else {
      target.result = { price, verdict: { ...(await checkPrice(state, price)), json: JSON.stringify(price) } };
      if (target.result.verdict.reason !== NOT_CHECKED) delayMs = Infinity;
    }
  } catch (error) {
    target.result = { text: `The signed price failed to load: ${describeFailure(error)}.` };
    if (error.isTemporary) delayMs = 1000 * error.retryAfterS;
    else if (error.status < 500) delayMs = Infinity;
  }
  target.dueMs = performance.now() + delayMs;
}

/** Return the price of the round that contains `timeMs`, or null. The node also offers earlier ones. */
async function fetchRoundPrice(pair, timeMs) {
  try {
    const price = await fetchJson(`prices/at?${new URLSearchParams({ pair, time: formatRound(timeMs) })}`);
    const intoRoundS = timeMs / 1000 - price.report.round;
    return price.pair === pair && intoRoundS >= 0 && intoRoundS < price.document.interval ? price : null;
  } catch (error) {
    if (error.status === 404) return null;
    throw error;
  }
}

function drawProof(state, { price, verdict }) {
  const { title, icon, good } = describeOutcome(verdict);
  const time = formatTime(1000 * price.report.round, getNow(state));
  return make(
    "details",
    { class: "proof", "data-good": good, open: !verdict.proven },
    make("summary", { class: "outcome" }, makeIcon(icon), ` ${title}: ${formatPrice(price.price)} at ${time} UTC`),
    ...drawDetails(verdict, state.network),
  );
}
