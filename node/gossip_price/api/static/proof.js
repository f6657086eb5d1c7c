// Verifies settled prices and describes the results. Loaded with the verifier.

import { explainMissingBand } from "./band.js";
import { make, makeIcon } from "./dom.js";
import { formatPlural, shorten } from "./format.js";
import { Undecided, verifyPrice } from "./verify.js";

const makeItem = (...children) => make("li", {}, ...children);
const makeCode = (text) => make("code", {}, text);

export function verifySettled(price, trusted, epochs) {
  try {
    const isDirectlyTrusted = trusted.includes(price.report.epoch);
    return { proven: true, isDirectlyTrusted, ...verifyPrice(price, trusted, epochs) };
  } catch (error) {
    const isUndecided = error instanceof Undecided;
    return { proven: false, isUndecided, reason: error.reason, detail: error.message };
  }
}

/** Return the elements that say what the verifier established, or why it could not. `names` are the signers'. */
export function drawDetails(verdict, names) {
  if (verdict.proven) return [drawEvidence(verdict, names)];
  return [
    make("p", {}, makeCode(verdict.reason), `: ${verdict.detail}`),
    verdict.isUndecided ? make("p", {}, "The price may be valid, but this data is not enough to check it.") : null,
  ];
}

function drawEvidence(verdict, names) {
  const signers = verdict.signers.map((address, at) =>
    makeItem(makeIcon("yes"), makeCode(address), names[at] && make("bdi", {}, names[at])),
  );
  return make(
    "ul",
    {},
    makeItem("The Merkle proof links this pair and price to the signed root. Price ID: ", makeCode(verdict.id)),
    drawBandEvidence(verdict),
    makeItem(
      `Signed by ${formatPlural(signers.length, "member")} (${verdict.needed} required):`,
      make("ul", { class: "signed" }, ...signers),
      names.some(Boolean) ? "Only the addresses are proven. The names are this node’s labels." : null,
    ),
    makeItem(
      `The member list comes from epoch ${verdict.epoch}, whose recomputed hash is `,
      makeCode(verdict.documentHash),
      verdict.isRelative
        ? ". This node supplied the epoch, so compare the hash with one from an independent source."
        : verdict.isDirectlyTrusted
          ? ". It matches your trusted hash."
          : ". The network’s epochs link it to your trusted hash.",
    ),
  );
}

function drawBandEvidence({ band, json }) {
  const missing = explainMissingBand(JSON.parse(json));
  if (!band) return missing && makeItem(`${missing}. Only the price is proven.`);
  return makeItem(
    `Two more proofs link its band, ${band.low} to ${band.high}, to the same root. The recomputed confidence is ±\u00a0${band.confidence}.`,
  );
}

/** Return [text, isGood] to summarise `verdicts`. `isGood` is null if the worst is undecided. */
export function describeTotals(verdicts) {
  const total = verdicts.length;
  const undecided = verdicts.filter((one) => one.isUndecided).length;
  const unproven = verdicts.filter((one) => !one.proven).length - undecided;
  if (unproven + undecided > 0) {
    const describe = (count, text) =>
      count === 0 ? "" : `${count} of ${formatPlural(total, "price")} ${count === 1 ? "is" : "are"} ${text}. `;
    return [
      `${describe(unproven, "NOT PROVEN")}${describe(undecided, "undecided and may be valid")}See the reasons below.`,
      unproven > 0 ? false : null,
    ];
  }
  const hashes = [...new Set(verdicts.map((one) => one.documentHash))];
  const trust = verdicts[0].isRelative
    ? `against epoch hash ${hashes.map(shorten).join(", ")}, supplied by this node`
    : "against your trusted hash";
  const signatures = verdicts.flatMap((one) => one.signers).length;
  const subject = total === 1 ? "The price is" : `All ${total} prices are`;
  return [`${subject} proven ${trust} (${formatPlural(signatures, "signature")} checked).`, true];
}
