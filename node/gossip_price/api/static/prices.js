// The table of settled prices, which the user can verify as history: age does not matter here.
//
// Verifying pauses the table, so that new prices neither join checked rows nor push a proof away.

import { drawBand } from "./band.js";
import { find, make, makeCell, makeIcon, makeJump, makeTable, setText } from "./dom.js";
import { formatPlural, formatPrice, formatTime, shorten } from "./format.js";
import { findOutageStart } from "./freshness.js";
import { findJump, findRoundBetween, getNow, getVerdict } from "./model.js";
import { findMember } from "./names.js";
import { checkPrice, describeOutcome, describeTotals, drawDetails, NOT_CHECKED } from "./price-check.js";
import { readTrusted } from "./trust.js";
import { setRoundLink } from "./view.js";

const COLUMNS = ["Round", "Price", "Signatures", "State", "ID", "Proof"];
export const INITIAL_ROWS = 12;

let body = null;

/** Validate the trusted hash field and discard the results that relied on its previous value. */
export function onTrustedHashInput(state) {
  const isInvalid = readTrusted() === null;
  find("trusted").setAttribute("aria-invalid", String(isInvalid));
  const message =
    "Invalid epoch hash. Enter 0x and 64 hex digits (separate several hashes with spaces), or clear the field. Verification is disabled until then.";
  setText(find("trusted-problem"), isInvalid ? message : "");
  clearVerdicts(state);
}

export function clearVerdicts(state) {
  Object.assign(state, { verdicts: new Map(), hasSummary: false });
  state.redraw();
}

/** Draw the latest `count` prices. Existing rows are reused so that they keep keyboard focus. */
export function drawPrices(state, count) {
  if (body === null) {
    const table = makeTable("Prices", COLUMNS, []);
    find("prices").append(table);
    body = table.tBodies[0];
  }
  const kept = new Map([...body.children].map((row) => [row.dataset.key, row]));
  const outageStart = findOutageStart(state);
  const wanted = outageStart === null ? [] : [drawGap(state, outageStart, null, kept)];
  const shown = state.prices.slice(0, count);
  for (const [at, price] of shown.entries()) {
    const jump = findJump(state, price.price, state.prices[at + 1]?.price);
    const verdict = getVerdict(state, price);
    const row = drawRow(state, price, jump, verdict?.band, kept.get(price.id));
    updateButton(row, verdict);
    wanted.push(row);
    if (verdict?.open)
      wanted.push(drawProofIfChanged(kept.get(`proof ${price.id}`), verdict, state.network));
    const missing = at + 1 < shown.length ? findRoundBetween(state, shown[at + 1], price) : null;
    if (missing !== null) wanted.push(drawGap(state, missing, price.report.round, kept));
  }
  wanted.forEach((row, at) => {
    if (body.children[at] !== row) body.insertBefore(row, body.children[at] ?? null);
  });
  while (body.children.length > wanted.length) body.lastElementChild.remove();
  find("verify-all").disabled = state.prices.length === 0;
  find("resume").hidden = !state.isPaused;
  drawSummary(state, shown);
}

/** Return the row for the rounds from `first` until before `end`, or until now. Other nodes may have their prices. */
function drawGap(state, first, end, kept) {
  const key = `gap ${state.pair} ${first} ${end}`;
  if (kept.has(key)) return kept.get(key);
  const link = make("a");
  setRoundLink(link, state, 1000 * first);
  const format = (round) => formatTime(1000 * round, getNow(state));
  const text = end === null ? `No price since ${format(first)} UTC.` : `This node has no price from this round until ${format(end)}.`;
  return make(
    "tr",
    { role: "row", class: end === null ? "gap-row ongoing" : "gap-row", "data-key": key },
    makeCell(COLUMNS[0], link, { class: "number when" }),
    make("td", { role: "cell", colspan: COLUMNS.length - 1 }, text),
  );
}

function drawProofIfChanged(before, verdict, network) {
  const names = verdict.signers?.map((address) => findMember(network, address).name);
  const text = JSON.stringify([verdict, names]);
  if (before && before.shown === text) return before;
  const row = drawProof(verdict, network);
  row.dataset.key = `proof ${verdict.id}`;
  row.shown = text;
  return row;
}

/** Update or create a price's row. Its controls are reused so that a click in progress is not lost. */
function drawRow(state, price, jump, band, before) {
  const text = JSON.stringify([price, jump, band]);
  const row = before ?? makeRow(state, price.id);
  if (row.shown === text) return row;
  setRoundLink(row.querySelector("a"), state, Date.parse(price.time));
  for (const cell of [...row.cells].slice(1, -1)) cell.remove();
  row.lastElementChild.before(...drawCells(price, jump, band));
  row.shown = text;
  return row;
}

function makeRow(state, id) {
  const button = make("button", { type: "button", "data-verify": id }, "Verify");
  button.addEventListener("click", () => verifyOne(state, id));
  const cell = makeCell(COLUMNS.at(-1), button, { class: "act" });
  const round = makeCell(COLUMNS[0], make("a"), { class: "number when" });
  return make("tr", { role: "row", "data-key": id }, round, cell);
}

function drawCells(price, jump, band) {
  const [, amount, signatures, at, id] = COLUMNS;
  return [
    makeCell(amount, [formatPrice(price.price), makeJump(jump), drawBand(price, band)], { class: "number amount", title: price.price }),
    makeCell(signatures, `${price.signatures.length} of ${price.document?.members.length ?? "?"}`, {
      class: "number count",
    }),
    makeCell(at, make("span", { class: `state ${price.state}` }, price.state)),
    makeCell(id, make("code", { title: price.id }, shorten(price.id))),
  ];
}

/** Verify a price and toggle the row that shows the details. */
function verifyOne(state, id) {
  const open = state.verdicts.get(id)?.open === true;
  state.isPaused = true;
  return verify(state, id, () => !open);
}

/** Verify again any verified price whose JSON has changed, for example from settled to stored. */
export function verifyChanged(state, count) {
  for (const price of state.prices.slice(0, count)) {
    const verdict = state.verdicts.get(price.id);
    if (verdict && !verdict.isStale && getVerdict(state, price) === null) {
      verdict.isStale = true; // avoid starting a second verification
      verify(state, price.id, (latest) => verdict.open || !latest.proven);
    }
  }
}

async function verify(state, id, isOpen) {
  const { verdicts } = state; // a result is discarded with these if they are cleared meanwhile
  const verdict = await checkDisplayedPrice(state, id);
  if (verdict === null) return;
  verdicts.set(id, { ...verdict, open: isOpen(verdict) });
  state.redraw();
}

/** Verify a displayed price, retrying if it changes meanwhile. Returns null if it was removed. */
async function checkDisplayedPrice(state, id) {
  for (;;) {
    const shown = state.prices.find((one) => one.id === id);
    if (shown === undefined) return null;
    const json = JSON.stringify(shown);
    const verdict = await checkPrice(state, shown);
    if (JSON.stringify(state.prices.find((one) => one.id === id)) === json)
      return { id, ...verdict, json };
  }
}

/** Verify all displayed prices in small batches, so that the page stays responsive. */
export async function verifyAll(state, count) {
  clearVerdicts(state);
  const { verdicts } = state;
  const shown = state.prices.slice(0, count);
  if (shown.length === 0) return;
  Object.assign(state, { isPaused: true, hasSummary: true });
  for (const [at, price] of shown.entries()) {
    const verdict = await checkDisplayedPrice(state, price.id);
    // The results are cleared if the pair or the trusted hash changes, or the table resumes.
    if (verdict === null || verdicts !== state.verdicts) return;
    verdicts.set(price.id, { ...verdict, open: !verdict.proven && verdict.reason !== NOT_CHECKED });
    state.redraw();
    if (verdict.reason === NOT_CHECKED) return;
    if (at % 4 === 3) await new Promise((resolve) => setTimeout(resolve));
  }
}

/** Show the result on the row's button, which is updated in place so that it keeps focus. */
function updateButton(row, verdict) {
  const button = row.querySelector("button");
  button.setAttribute("aria-expanded", String(verdict?.open === true));
  const { label = "Verify", icon, good = "" } = verdict === null ? {} : describeOutcome(verdict);
  if (button.textContent === label) return;
  button.dataset.good = good;
  button.replaceChildren(...(icon ? [makeIcon(icon)] : []), label);
}

function drawSummary(state, shown) {
  const [text, good] = state.hasSummary && shown.length > 0 ? describeRows(state, shown) : ["", null];
  find("verify-summary").dataset.good = String(good);
  setText(find("verify-summary"), text);
}

/** Return [text, isGood] for the results of the `shown` prices. */
function describeRows(state, shown) {
  const verdicts = shown.map((price) => getVerdict(state, price)).filter(Boolean);
  const skipped = verdicts.find(({ reason }) => reason === NOT_CHECKED);
  if (skipped) return [`Verification could not run: ${skipped.detail}.`, null];
  if (verdicts.length < shown.length) return [`Checked ${verdicts.length} of ${formatPlural(shown.length, "price")}.`, null];
  return describeTotals(verdicts);
}

function drawProof(verdict, network) {
  const { title, icon, good } = describeOutcome(verdict);
  const details = drawDetails(verdict, network);
  const attributes = { role: "cell", colspan: COLUMNS.length, class: "proof", "data-good": good };
  const cell = make("td", attributes, make("p", { class: "outcome" }, makeIcon(icon), title), ...details);
  return make("tr", { role: "row", class: "proof-row" }, cell);
}
