// How the page identifies a member. A name is an unsigned label, so its address is shown with it.

import { make } from "./dom.js";
import { shorten } from "./format.js";

/** Return the active epoch's member with this address, or only {address} if there is none. */
export function findMember(network, address) {
  return network?.members.find((one) => one.address === address) ?? { address };
}

/** Keep a name that may be right-to-left from reordering the text around it. */
export const isolate = (name) => (/^[ -~]*$/.test(name) ? name : `\u2068${name}\u2069`);

/** Return "Globex (0xfa82…DdD2)", or without a name "member 2 (0xfa82…DdD2)", which starts with `noun`. */
export function formatMember({ name, index, address }, noun = "member") {
  if (name) return `${isolate(name)} (${shorten(address)})`;
  return index === undefined ? shorten(address) : `${noun} ${index} (${shorten(address)})`;
}

/** Create an element with a member's name, or else `fallback`, and its short address. */
export function drawMember({ name, address }, fallback = null) {
  const label = name ?? fallback;
  return make(
    "span",
    { class: "member" },
    label && make("bdi", {}, label),
    " ",
    make("code", { title: address }, shorten(address)),
  );
}
