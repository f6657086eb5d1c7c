// Lists what the verifier established about a proven price. Loaded when the user verifies one.

import { make, makeIcon } from "./dom.js";

const makeItem = (...children) => make("li", {}, ...children);
const makeCode = (text) => make("code", {}, text);

export function drawEvidence(verdict) {
  const signers = verdict.signers.map((one) => makeItem(makeIcon("yes"), makeCode(one)));
  return make(
    "ul",
    {},
    makeItem("The Merkle proof links this pair and price to the signed root. Price ID: ", makeCode(verdict.id)),
    makeItem(
      `Valid signatures from ${signers.length} distinct members (${verdict.needed} required):`,
      make("ul", { class: "signed" }, ...signers),
    ),
    makeItem(
      `The member list comes from the document of epoch ${verdict.epoch}, whose recomputed hash is `,
      makeCode(verdict.documentHash),
      verdict.isRelative
        ? ". This node supplied the document, so compare the hash with one from an independent source."
        : verdict.isDirectlyTrusted
          ? ". It matches your trusted hash."
          : ". The epoch chain links it to your trusted hash.",
    ),
  );
}
