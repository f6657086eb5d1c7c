// The table of all pairs. Only the rows in view are in the document, so its cost does not grow with
// the network. The rows are one tab stop, and the arrow keys move between them.

import { find, make, setText } from "./dom.js";
import { formatConfidence, formatDuration, formatRatio, formatShortPrice } from "./format.js";
import { isPriceStale } from "./freshness.js";
import { getNow } from "./model.js";
import { describePair, findBestMatch, listPairs, ORDERS } from "./pair-list.js";
import { findPairState } from "./pair-states.js";
import { formatViewUrl } from "./view.js";

/** Rows drawn above and below the visible ones, so that scrolling shows no empty space. */
const EXTRA_ROWS = 12;
/** Names and prices with more characters than this use a smaller font. */
const LONG_TEXT = 11;
const UNKNOWN = "–";

const [scroller, search, table] = ["pair-scroll", "search", "pairs"].map(find);
const [body] = table.tBodies;
const rows = new Map(); // pair → its row in the document
let listed = []; // the matching pairs, in display order
let drawn = {}; // the inputs from which `listed` was computed
let active = null; // the pair whose row is the tab stop

export function setUpPairs(state, changeView) {
  for (const [key, { label, name }] of ORDERS) {
    const button = make("button", { type: "button", value: key, "aria-label": name, title: name }, label);
    button.addEventListener("click", () => changeView({ sort: findNextSort(state.view.sort, key) }));
    table.tHead.rows[0].append(make("th", { scope: "col", role: "columnheader" }, button));
  }
  search.addEventListener("input", () => changeView({ q: search.value }));
  search.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" && event.key !== "ArrowDown") return;
    event.preventDefault();
    drawPairs(state); // the latest keystroke may not have been drawn yet
    if (listed.length === 0) return;
    if (event.key === "Enter") changeView({ pair: findBestMatch(listed, search.value) });
    else focusRow(state, 0);
  });
  body.addEventListener("click", (event) => {
    const row = event.target.closest("tr");
    // With a modifier key, the browser opens the link in another tab or window.
    if (row === null || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    row.querySelector("a").focus({ preventScroll: true });
    changeView({ pair: row.dataset.pair });
  });
  body.addEventListener("focusin", (event) => (active = event.target.closest("tr").dataset.pair));
  body.addEventListener("keydown", (event) => {
    const page = Math.floor(scroller.clientHeight / getRowHeight()) - 1;
    const all = listed.length;
    const steps = { ArrowUp: -1, ArrowDown: 1, PageUp: -page, PageDown: page, Home: -all, End: all };
    if (!Object.hasOwn(steps, event.key) || event.altKey) return;
    event.preventDefault();
    focusRow(state, Math.max(0, Math.min(all - 1, listed.indexOf(active) + steps[event.key])));
  });
  scroller.addEventListener("scroll", () => drawRows(state));
}

/** A column's button cycles through ascending, descending and the epoch's order. */
function findNextSort(sort, key) {
  if (sort === key) return `-${key}`;
  return sort === `-${key}` ? "" : key;
}

export function drawPairs(state) {
  const { network, view, pair, quotes } = state;
  if (search.value !== view.q) search.value = view.q;
  if (network === null) return;
  const total = network.pairs.length;
  arrange(total <= 1 && view.q === "");
  const isNewQuery = drawn.q !== view.q || drawn.sort !== view.sort;
  const isNewPair = drawn.pair !== pair;
  // New prices do not reorder the rows under the mouse, or a click could select the wrong pair.
  const isHeld = drawn.quotes && body.matches(":hover") && matchMedia("(hover: hover)").matches;
  const isNewData = drawn.quotes !== quotes || drawn.network !== network;
  const isFirstData = !drawn.quotes && isNewData;
  if (isNewQuery || (isNewData && !isHeld)) {
    listed = listPairs(state);
    drawn = { ...drawn, q: view.q, sort: view.sort, quotes, network };
    body.style.setProperty("--count", listed.length);
    table.setAttribute("aria-rowcount", listed.length + 1);
    drawSort(view.sort);
    const hasOtherPeriod = (one) => describePair(state, one).otherPeriodMs !== null;
    find("pairs-note").hidden = !listed.some(hasOtherPeriod);
  }
  if (isNewQuery) scroller.scrollTop = 0;
  if (isNewPair || (isFirstData && view.pair !== "")) {
    drawn.pair = pair;
    if (!body.contains(document.activeElement)) active = pair;
    // Prices that load late must not scroll away from the row that has the focus.
    reveal(listed.indexOf(isNewPair ? pair : active), { isCentred: true });
  }
  if (!listed.includes(active)) active = listed[0] ?? null;
  drawRows(state);
  const [matches, all] = [listed.length, total].map((count) => count.toLocaleString("en"));
  setText(find("pairs-count"), view.q === "" ? `${all} in total` : `${matches} of ${all}`);
  setText(find("pairs-empty"), listed.length === 0 ? `No pair matches “${view.q}”.` : "");
}

/** With several pairs the table comes first, because it selects what the other panels show. */
function arrange(isSingle) {
  const market = find("market");
  if (market.classList.contains("single") === isSingle) return;
  // Leave the search field in place while it is being used.
  if (document.activeElement === search) return;
  market.classList.toggle("single", isSingle);
  if (isSingle) market.before(find("lead"));
  else market.after(find("lead"));
}

function drawSort(sort) {
  for (const cell of table.tHead.rows[0].cells) {
    const key = cell.firstElementChild.value;
    cell.ariaSort = sort === key ? "ascending" : sort === `-${key}` ? "descending" : null;
  }
}

/** The header is as high as a row. The height depends on the width of the table. */
const getRowHeight = () => table.tHead.offsetHeight || 1;

/** If the row at `index` is out of view, scroll it to the centre or else to the nearest edge. */
function reveal(index, { isCentred = false } = {}) {
  const height = getRowHeight();
  const [least, most] = [(index + 2) * height - scroller.clientHeight, index * height];
  const nearest = Math.min(most, Math.max(least, scroller.scrollTop));
  if (index < 0 || nearest === scroller.scrollTop) return;
  const isFar = Math.abs(nearest - scroller.scrollTop) > height;
  scroller.scrollTop = isCentred && isFar ? (least + most) / 2 : nearest;
}

function focusRow(state, index) {
  active = listed[index];
  reveal(index);
  drawRows(state);
  rows.get(active).querySelector("a").focus();
}

function drawRows(state) {
  const height = getRowHeight();
  const first = scroller.scrollTop / height - EXTRA_ROWS;
  const last = (scroller.scrollTop + scroller.clientHeight) / height + EXTRA_ROWS;
  const wanted = new Map(); // pair → index
  listed.forEach((pair, index) => {
    if ((index >= first && index <= last) || pair === active) wanted.set(pair, index);
  });
  for (const [pair, row] of rows) {
    if (wanted.has(pair)) continue;
    rows.delete(pair);
    row.remove();
  }
  let next = body.firstElementChild;
  for (const [pair, index] of wanted) {
    if (!rows.has(pair)) rows.set(pair, makeRow(pair));
    const row = rows.get(pair);
    updateRow(state, row, index);
    // Moving the focused row would blur it, so the other rows move around it.
    if (row === next || row.contains(document.activeElement)) next = row.nextElementSibling;
    else body.insertBefore(row, next);
  }
}

function makeRow(pair) {
  const link = make("a", { class: pair.length > LONG_TEXT ? "long" : null }, pair);
  const cells = Array.from({ length: ORDERS.size - 1 }, () => make("td", { role: "cell" }));
  const head = make("th", { scope: "row", role: "rowheader" }, link);
  return make("tr", { role: "row", "data-pair": pair }, head, ...cells);
}

function updateRow(state, row, index) {
  const entry = describePair(state, row.dataset.pair);
  const { pair, price, confidence, timeMs, change, otherPeriodMs, sources } = entry;
  const ageMs = timeMs === null ? null : getNow(state) - timeMs;
  const isStale = isPriceStale(state, pair, timeMs);
  // Only the largest unit fits.
  const age = ageMs === null ? UNKNOWN : formatDuration(ageMs).split(" ")[0];
  const missing = state.quotes === null ? UNKNOWN : "no price";
  const pairState = findPairState(state, pair);
  const shown = JSON.stringify([entry, index, age, isStale, pairState, missing, state.view, state.pair, active]);
  if (row.shown === shown) return;
  row.shown = shown;
  row.style.setProperty("--index", index);
  row.ariaRowIndex = index + 2;
  row.toggleAttribute("data-stale", isStale);
  const [head, priceCell, confidenceCell, changeCell, ageCell, sourcesCell] = row.cells;
  Object.assign(head.firstElementChild, {
    href: formatViewUrl({ ...state.view, pair }),
    tabIndex: pair === active ? 0 : -1,
    ariaCurrent: String(pair === state.pair),
  });
  if (price === null) setCell(priceCell, missing, "minor");
  else {
    const text = formatShortPrice(price);
    setCell(priceCell, text, text.length > LONG_TEXT ? "long" : "", price);
  }
  if (confidence === null) setCell(confidenceCell, UNKNOWN, "minor absent");
  else setCell(confidenceCell, `±${formatConfidence(confidence)}`, "minor");
  const percent = change === null ? UNKNOWN : formatRatio(change);
  const direction = isStale || pairState ? "minor" : ({ "+": "up", "−": "down" }[percent[0]] ?? "minor");
  if (otherPeriodMs === null) setCell(changeCell, percent, direction);
  else setCell(changeCell, `${percent}*`, direction, `Change over ${formatDuration(otherPeriodMs)}`);
  if (pairState === null) setCell(ageCell, age, isStale ? "stale" : "minor", isStale ? "Stale price" : "");
  else setCell(ageCell, pairState, pairState === "closed" ? "minor word" : "stale word", `Age of the last price: ${age}`);
  setCell(sourcesCell, String(sources ?? UNKNOWN), "minor");
  sourcesCell.dataset.unit = sources === 1 ? "source" : "sources";
}

function setCell(cell, text, className, title = "") {
  setText(cell, text);
  Object.assign(cell, { className, title });
}
