// Decides whether a price is valid now, and explains the result. Loaded with the verifier.
//
// The verifier's verdict is refined in two ways. A result that depends on whose clock is right is
// reported as a clock problem, and the first moments of a new epoch are reported as a wait.

import { formatDuration, formatTime } from "./format.js";
import { hasEpoch, lacksTrusted, OBSTACLES } from "./trust.js";
import { findVouched, Undecided, verifyCurrentPrice } from "./verify.js";

/** Clocks that differ by less agree. The node's time is known only up to the request latency. */
const CLOCK_TOLERANCE_MS = 5000;
/** How long a new epoch may lack its first price or its handover before that is a problem. */
const EPOCH_CHANGE_MS = 30_000;

/**
 * A verdict is {kind, text, isSigned}. `isSigned` means that a trusted quorum signed the price for
 * a round of its own epoch that has begun. Only `current` means that the price is valid now,
 * and only it has the verifier's `band`.
 */
const makeVerdict = (kind, text, isSigned = false) => ({ kind, text, isSigned });
const makeUnchecked = (detail) => makeVerdict("unchecked", `Not checked: ${detail}.`);

/**
 * Return the verdict on `price`, or null while the epochs load. `trusted` is from `readTrusted`.
 *
 * The price must be current by both clocks: the node could lie about its own, and a slow device
 * clock would hide an old price.
 */
export function checkCurrent(state, price, { trusted, nodeMs, deviceMs }) {
  if (trusted === null) return makeUnchecked(OBSTACLES.hash);
  const trust = findTrust(state, price, trusted);
  if (trust === null) {
    const problem = state.epochsProblem;
    return problem === null ? null : makeUnchecked(OBSTACLES.epochs(problem));
  }
  const byDevice = checkAt(price, trust, deviceMs);
  if (Math.abs(deviceMs - nodeMs) < CLOCK_TOLERANCE_MS) return byDevice;
  const byNode = checkAt(price, trust, nodeMs);
  if (byNode.kind !== "current") return byNode;
  if (byDevice.kind === "current" || byDevice.kind === "waiting") return byDevice;
  const skew = formatDuration(Math.abs(deviceMs - nodeMs));
  const side = deviceMs > nodeMs ? "ahead of" : "behind";
  return makeVerdict(
    "clock",
    `Signatures verified, age not confirmed: this device’s clock is ${skew} ${side} the node’s. Check your clock. If it is right, do not rely on this price.`,
    true,
  );
}

/** Return {hashes, epochs, source, isUsers} to verify against, or null if the epoch list is missing. */
function findTrust(state, { report, document }, trusted) {
  const { epochs, epochsProblem, network } = state;
  const isListed = hasEpoch(state, report.epoch) && hasEpoch(state, network.epoch.hash);
  const isLoaded = isListed || (epochs.length > 0 && epochsProblem === null);
  if (trusted.length > 0) {
    if (!isLoaded || lacksTrusted(state, trusted)) return null;
    return { hashes: trusted, epochs, source: "your trusted hash", isUsers: true };
  }
  const source = "this node’s member list";
  // The newest epoch vouches for all earlier ones, so no handover is needed.
  if (isLoaded) return { hashes: [epochs.at(-1).hash], epochs, source };
  // If the list failed to load, a price of the active epoch can do without it.
  if (epochsProblem === null || report.epoch !== network.epoch.hash) return null;
  return { hashes: [report.epoch], epochs: [{ hash: report.epoch, document }], source };
}

function checkAt(price, trust, nowMs) {
  try {
    const { band } = verifyCurrentPrice(price, trust.hashes, trust.epochs, { now: nowMs });
    const text = `Verified in your browser as a current price${band ? " with its band" : ""}, against ${trust.source}.`;
    return { ...makeVerdict("current", text, true), band };
  } catch (error) {
    if (error instanceof Undecided)
      return makeVerdict("undecided", `Undecided: ${error.message}.`);
    return explain(error, price, trust, nowMs);
  }
}

function explain({ reason, message }, { report, document }, { hashes, epochs, isUsers }, nowMs) {
  const isStarting = ({ start }) => Math.abs(nowMs - 1000 * start) < EPOCH_CHANGE_MS;
  if (reason === "too_old")
    return makeVerdict("old", "Too old: the signatures are valid, but this is not a current price.", true);
  const next = epochs.find((one) => one.document.previous === report.epoch)?.document;
  if (reason === "epoch_retired" && next !== undefined) {
    const wasActive = report.round < next.start;
    if (wasActive && isStarting(next))
      return makeVerdict("waiting", `Epoch ${next.epoch} has started. Waiting for its first price…`, true);
    const since = formatTime(1000 * next.start, nowMs);
    const text = `Retired epoch: epoch ${document.epoch} signed this price, and epoch ${next.epoch} replaced it at ${since} UTC.`;
    if (wasActive) return makeVerdict("retired", text, true);
    return makeVerdict("refused", `${text} Do not use this price.`);
  }
  const mayFollow = reason === "epoch_untrusted" && isStarting(document);
  if (mayFollow && findVouched(hashes, epochs).has(document.previous))
    return makeVerdict("waiting", `Not verified yet: waiting for the handover to epoch ${document.epoch}…`);
  const refusal = `Refused (${reason}): ${message}. Do not use this price.`;
  // The hash may have been saved long ago, for another network at this address.
  const hint = " This browser has a trusted hash for this address, under Price verification.";
  return makeVerdict("refused", reason === "epoch_untrusted" && isUsers ? refusal + hint : refusal);
}
