// Marks every panel as out of date while the node is unreachable.

import { make, setText } from "./dom.js";
import { formatTime } from "./format.js";
import { getNow, isOutdated } from "./model.js";

// Each panel has its own label, because a phone shows only one at a time.
const labels = [...document.querySelectorAll("main .card")].map((panel) =>
  panel.insertAdjacentElement("afterbegin", make("p", { class: "outdated-label", hidden: true })),
);

export function drawOutdated(state) {
  const isShown = isOutdated(state) && state.clock !== null;
  document.body.classList.toggle("outdated", isShown);
  const text = isShown ? `Out of date: last update at ${formatTime(state.clock.wallMs, getNow(state))} UTC` : "";
  for (const label of labels) {
    label.hidden = !isShown;
    setText(label, text);
  }
}
