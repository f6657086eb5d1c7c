// The dialog that shows what this member recorded about the selected pair in the chosen round.

import { ApiProblem, fetchJson } from "./connection.js";
import { drawIfChanged, find, make, makeCell, makeTable, setText } from "./dom.js";
import { formatPlural, formatPrice, formatTime, parseTime } from "./format.js";
import { getNow } from "./model.js";
import { drawMember } from "./names.js";
import { drawRoundProof } from "./round-proof.js";
import { describeReason, isUnlisted } from "./sources.js";
import { formatRound } from "./view.js";

/** Delay before a round that may still change, or a failed request, is requested again. */
const REFRESH_MS = 2000;
const UNPUBLISHED =
  "A proxy in front of this node does not publish /evidence/v1/round. Publishing it is opt-in, because exchanges restrict redistribution of their quotes. Open the member’s dashboard directly.";
/** Display text for a round without a price. A member may stop before it records a round's end. */
const OUTCOMES = { open: "no result recorded", unpriced: "no price for this pair", lost: "no signed report" };

const [dialog, older, newer] = ["evidence", "round-older", "round-newer"].map(find);
/** The chosen round's request: {path, dueMs, evidence, problem}. */
let request = null;

/** A past round may have a pair that the network no longer has, and that the page cannot select. */
const getPair = ({ view, pair }) => view.pair.toUpperCase() || pair;

export function setUpEvidence(state, changeView) {
  document.addEventListener("click", (event) => {
    const round = event.target.closest("[data-round]")?.dataset.round;
    if (!round || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    changeView({ pair: dialog.open ? getPair(state) : state.pair, round });
  });
  find("round-close").addEventListener("click", () => dialog.close());
  dialog.addEventListener("close", () => {
    if (request !== null) changeView({ round: "" }); // the user closed it, not the URL
    request = null;
  });
}

export function drawEvidence(state) {
  const { network, view } = state;
  const pair = getPair(state);
  const timeMs = parseTime(view.round);
  if (Number.isNaN(timeMs) || state.pair === null || network.role === "bootstrap") {
    request = null;
    dialog.close();
    return;
  }
  const path = `round?${new URLSearchParams({ pair, time: formatRound(timeMs) })}`;
  if (request === null) dialog.showModal();
  if (request?.path !== path) request = { path, dueMs: 0, evidence: null, problem: "" };
  const { evidence, problem } = request;
  const now = getNow(state);
  const intervalMs = 1000 * (evidence ?? network).interval;
  const startMs = evidence ? 1000 * evidence.round : timeMs - (timeMs % intervalMs);
  const mayChange = Math.abs(now - startMs) < 2 * intervalMs + 1000 * network.settle;
  if (performance.now() >= request.dueMs) load(request, mayChange).then(state.redraw);
  drawRoundProof(state, pair, timeMs, mayChange);

  // An earlier epoch may have had shorter rounds, which a step of a whole interval would skip.
  older.dataset.round = formatRound(startMs - 1000);
  newer.dataset.round = startMs + intervalMs > now ? "" : formatRound(startMs + intervalMs);
  newer.ariaDisabled = String(newer.dataset.round === "");
  setText(find("evidence-title"), `${pair} at ${formatTime(startMs, now)} UTC`);
  setText(find("evidence-summary"), evidence?.namedSummary ?? (problem ? "" : "Loading…"));
  setText(find("evidence-problem"), problem);
  drawIfChanged(find("evidence-body"), evidence, () => (evidence ? drawBody(evidence) : []));
}

async function load(target, mayChange) {
  let delayMs = mayChange ? REFRESH_MS : Infinity;
  target.dueMs = Infinity;
  try {
    target.evidence = await fetchJson(target.path, { base: "evidence/v1" });
    target.problem = "";
  } catch (error) {
    const isResponse = error instanceof ApiProblem;
    target.problem = isResponse ? error.message : "Cannot reach the node. Retrying…";
    if (!isResponse) delayMs = REFRESH_MS;
    else if (error.isTemporary || error.status >= 500) delayMs = 1000 * error.retryAfterS;
    else if ([403, 404].includes(error.status) && !error.message.startsWith("no evidence")) {
      target.problem = UNPUBLISHED;
      delayMs = Infinity;
    }
  }
  target.dueMs = performance.now() + delayMs;
}

const showPrice = (price) => (price ? formatPrice(price) : "no price");

function drawBody(evidence) {
  const { notice, members, needed, outcome, price, confidence, signers, observations, steps } = evidence;
  const result = price ? formatPrice(price) + (confidence ? ` ± ${formatPrice(confidence)}` : "") : (OUTCOMES[outcome] ?? "no price");
  const report = outcome === "unpriced" ? "a report without this pair" : "a report";
  const rows = Array.from({ length: members }, (_, index) => {
    const one = observations.find((observation) => observation.member === index);
    return [
      drawObserver(evidence, index),
      one ? showPrice(one.price) : "not received",
      { true: "yes", false: "no" }[one?.used] ?? "–",
      signers.includes(index) ? "yes" : "no",
    ];
  });
  return [
    make("p", { class: "aside" }, notice),
    make("h3", {}, `Outcome: ${result}`),
    make("p", { class: "aside" }, `${signers.length} of ${formatPlural(members, "member")} signed ${report}, ${needed} required.`),
    drawTable("Observations", ["Member", "Observation", "In the report", "Signed"], rows),
    ...(steps.length > 0 ? steps.map(drawStep) : [make("h3", {}, "This node did not query its sources")]),
  ];
}

/** The roster is that of the round's epoch, whose numbers may differ from today's. */
function drawObserver({ member, roster }, index) {
  const own = index === member ? " (this node)" : "";
  const observer = roster[index];
  return [observer?.name ? drawMember(observer) : String(index), own];
}

function drawStep({ pair, role, price, reason, detail, quotes }) {
  const columns = ["Source", "Quoted", "Converted", "Book", "Counted"];
  // The detail repeats every source's raw error, even if unlisted. The tables show those instead.
  const cause = detail?.replace(/(required sources) \(.*/s, "$1") ?? reason;
  return make(
    "section",
    {},
    make("h3", {}, `This node’s ${pair} ${role}: ${price ? formatPrice(price) : "none"}`),
    reason ? make("p", { class: "off" }, cause) : null,
    quotes.length > 0 ? drawTable(`Sources of ${pair}`, columns, quotes.map(drawQuote)) : null,
  );
}

function drawQuote(quote) {
  const { source, quoted, rate, price, inverted, counted, reason } = quote;
  const book = ["bid", "ask", "last", "volume", "time"]
    .filter((name) => quote[name])
    .map((name) => `${name}\u00a0${quote[name]}`);
  if (inverted) book.unshift("opposite pair");
  const cause = reason === "no_rate" ? `no ${rate} rate` : describeReason(quote);
  const verdict = (counted ? "yes" : "no") + (reason ? `: ${cause}` : "");
  return [
    source,
    quoted || price ? formatPrice(quoted ?? price) : null,
    rate ? [showPrice(price), make("p", { class: "aside" }, `via ${rate}`)] : null,
    book.length > 0 ? book.map((text) => make("span", { class: "aside book" }, text)) : null,
    make("span", { class: reason && !isUnlisted(quote) ? "off" : null }, verdict),
  ];
}

function drawTable(label, columns, rows) {
  const drawRow = (cells) => make("tr", { role: "row" }, ...cells.map((one, at) => makeCell(columns[at], one)));
  return makeTable(label, columns, rows.map(drawRow));
}
