// What verification in the browser needs: the user's trusted hashes and the epochs.

import { fetchJson } from "./connection.js";
import { find } from "./dom.js";

const HASH = /^0x[0-9a-f]{64}$/;
/** A proxy may serve several networks under one origin. */
const STORAGE_KEY = `trusted ${location.pathname}`;
const PARTIAL = "the oldest epochs are in the node’s database, which is unavailable";
/** Why verification cannot run. */
export const OBSTACLES = {
  verifier: "the verifier failed to load; reload the page",
  hash: "the trusted hash is not 0x and 64 hex digits; correct it or clear the field",
  epochs: (problem) => `cannot load the epoch list: ${problem}`,
};

/**
 * Return the trusted hashes: an empty list if the field is empty, or null if it is malformed.
 *
 * Callers must not treat null as an empty list, or a mistyped hash would let prices pass without
 * the check that the user requested.
 */
export function readTrusted() {
  const hashes = find("trusted").value.toLowerCase().split(/[\s,]+/).filter(Boolean);
  return hashes.every((one) => HASH.test(one)) ? hashes : null;
}

/** Keep the field's text, or a reload or a new tab would accept a price that this page refused. */
export function saveTrusted() {
  try {
    localStorage.setItem(STORAGE_KEY, find("trusted").value);
  } catch {
    // Storage is unavailable, so the hash lasts only until the page is reloaded.
  }
}

/** Fill the field with the saved text. Returns whether that changed it. */
export function restoreTrusted() {
  const field = find("trusted");
  const before = field.value;
  try {
    field.value = localStorage.getItem(STORAGE_KEY) ?? before;
  } catch {
    // Storage is unavailable.
  }
  return field.value !== before;
}

export const hasEpoch = ({ epochs }, hash) => epochs.some((one) => one.hash === hash);

/** Whether a trusted hash may be missing from the list only because the list is incomplete. */
export const lacksTrusted = (state, trusted) =>
  state.epochsProblem !== null && !trusted.every((hash) => hasEpoch(state, hash));

/** Reload `state.epochs`. The verifier caches its work per list, so an unchanged list is kept. */
export async function refreshEpochs(state) {
  try {
    const response = await fetchJson("epochs", { cache: "no-cache" });
    const older = state.epochs.filter(({ hash }) => response.partial && !hasEpoch(response, hash));
    const epochs = [...older, ...response.epochs];
    if (JSON.stringify(epochs) !== JSON.stringify(state.epochs)) state.epochs = epochs;
    state.epochsProblem = response.partial ? PARTIAL : null;
  } catch (error) {
    state.epochsProblem = error.message;
    throw error;
  }
}
