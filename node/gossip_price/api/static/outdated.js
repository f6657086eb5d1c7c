// Marks a panel as out of date while the node does not respond, or the panel's own request fails.

import { make, setText } from "./dom.js";
import { formatTime } from "./format.js";
import { isOutdated } from "./freshness.js";
import { getNow } from "./model.js";

// Each panel has its own label, because a phone shows only one at a time.
const labels = new Map(
  [...document.querySelectorAll("main .card")].map((panel) => [
    panel,
    panel.insertAdjacentElement("afterbegin", make("p", { class: "outdated-label", hidden: true })),
  ]),
);

export function drawOutdated(state) {
  for (const [panel, label] of labels) {
    const text = describe(state, panel.dataset.request);
    panel.classList.toggle("outdated", text !== "");
    label.hidden = text === "";
    setText(label, text);
  }
}

function describe(state, request) {
  if (state.clock === null) return "";
  if (isOutdated(state)) return `Out of date: last update at ${formatTime(state.clock.wallMs, getNow(state))} UTC`;
  return state.failures.has(request) ? `Failed to load: ${state.failures.get(request)}. Retrying automatically.` : "";
}
