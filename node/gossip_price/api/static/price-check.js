// Verifies a settled price as history, for the table of prices and the dialog of a round.

import { importWithRetry } from "./connection.js";
import { make } from "./dom.js";
import { findMember } from "./names.js";
import { hasEpoch, lacksTrusted, OBSTACLES, readTrusted, refreshEpochs } from "./trust.js";

/** The reason given when verification could not run. The price may still be valid. */
export const NOT_CHECKED = "not_checked";

/** The display of each result. `good` is "null" if the price is neither proven nor disproven. */
const OUTCOMES = {
  proven: { label: "Proven", title: "Proven in your browser", icon: "yes", good: "true" },
  unproven: { label: "Not proven", title: "NOT PROVEN", icon: "no", good: "false" },
  undecided: { label: "Undecided", title: "Undecided", icon: "unknown", good: "null" },
  unchecked: { label: "Not checked", title: "Not checked", icon: "unknown", good: "null" },
};

export function describeOutcome({ proven, reason, isUndecided }) {
  if (proven) return OUTCOMES.proven;
  if (reason === NOT_CHECKED) return OUTCOMES.unchecked;
  return isUndecided ? OUTCOMES.undecided : OUTCOMES.unproven;
}

/** See proof.js. Null until the first verification. */
let proof = null;

export async function checkPrice(state, price) {
  const skip = (detail) => ({ proven: false, reason: NOT_CHECKED, detail });
  try {
    proof = await importWithRetry(() => import("./proof.js"));
  } catch {
    return skip(OBSTACLES.verifier);
  }
  const trusted = readTrusted();
  if (trusted === null) return skip(OBSTACLES.hash);
  try {
    if (trusted.length > 0 && !hasEpoch(state, price.report.epoch)) await refreshEpochs(state);
  } catch (error) {
    return skip(OBSTACLES.epochs(error.message));
  }
  if (lacksTrusted(state, trusted)) return skip(OBSTACLES.epochs(state.epochsProblem));
  return proof.verifySettled(price, trusted, state.epochs);
}

/** Return the elements that explain a result of `checkPrice`, to which the caller has added `json`. */
export function drawDetails(verdict, network) {
  if (verdict.reason === NOT_CHECKED) return [make("p", {}, `${verdict.detail}.`)];
  return proof.drawDetails(verdict, verdict.signers?.map((address) => findMember(network, address).name));
}

export const describeTotals = (verdicts) => proof.describeTotals(verdicts);
