// Says why a pair has no price although nothing has failed: it is halted, closed or withheld.

import { formatTime } from "./format.js";
import { getNow } from "./model.js";

/** The most pairs that a banner names. */
const PAIRS_NAMED = 5;

/** Return the node's entry for a pair whose price is not due, or null. */
export const findIdle = ({ network }, pair) => network?.idle?.[pair] ?? null;

/** Return "halted", "closed" or "withheld" if this node drops the pair's price, otherwise null. */
export function findPairState(state, pair) {
  const idle = findIdle(state, pair);
  if (idle !== null && idle.state !== "returning") return idle.state;
  return state.network?.withheld?.[pair] ? "withheld" : null;
}

/** Return the banners as {kind, key, title, text}: one for all halts, and one for the selected pair's hours. */
export function describeIdle(state) {
  const notices = [];
  const halted = Object.entries(state.network.idle ?? {}).filter(([, idle]) => idle.state === "halted");
  if (halted.length > 0) notices.push({ kind: "warn", key: "halted", title: "Halted.", text: describeHalts(halted) });
  const { pair } = state;
  const idle = findIdle(state, pair);
  const until = idle?.until ? `${formatTime(1000 * idle.until, getNow(state))} UTC` : null;
  if (idle?.state === "closed") {
    const subject = idle.cause === pair ? `The market of ${pair}` : `${pair} needs ${idle.cause}, whose market`;
    const text = `${subject} ${until ? `opens at ${until}` : "has no opening in the next weeks"}.`;
    notices.push({ kind: "note", key: "closed", title: "Market closed.", text });
  } else if (idle?.state === "returning") {
    notices.push({ kind: "note", key: "closed", title: "Resuming.", text: `A new ${pair} price is due by ${until}.` });
  }
  return notices;
}

function describeHalts(halted) {
  const pairs = listSome(halted.map(([pair]) => pair));
  const causes = listSome([...new Set(halted.map(([, { cause }]) => cause))]);
  const signed = halted.filter(([, { isSigned }]) => isSigned).map(([pair]) => pair);
  const others = signed.length > 0 ? ` The other members still sign ${listSome(signed)}.` : "";
  return `This node drops the price of ${pairs}.${others} To resume, set “halted: false” for ${causes} in the manifest.`;
}

function listSome(pairs) {
  const others = pairs.length - PAIRS_NAMED;
  return pairs.toSorted().slice(0, PAIRS_NAMED).join(", ") + (others > 0 ? ` and ${others} more` : "");
}
