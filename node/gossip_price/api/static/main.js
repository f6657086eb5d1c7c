// Dashboard entry point: fetches data from the node, subscribes to its events and schedules
// redraws.

import { ApiProblem, describeFailure, fetchJson, subscribe } from "./connection.js";
import { find, setText } from "./dom.js";
import { drawEvidence, setUpEvidence } from "./evidence.js";
import { listFaults } from "./faults.js";
import { measureElapsedMs, POLL_MS, readClocks } from "./freshness.js";
import { drawHeadline, drawNetworkInfo } from "./headline.js";
import { drawHistory, setUpHistory } from "./history.js";
import { checkLatest, refreshLatest } from "./latest.js";
import { drawMatrix } from "./matrix.js";
import { drawMembers } from "./members.js";
import {
  addNewest,
  addPrices,
  applyEvent,
  findQuotable,
  getNow,
  makeLatest,
  makeState,
  setNetwork,
  setRounds,
} from "./model.js";
import { drawNotices } from "./notices.js";
import { drawRounds } from "./now.js";
import { drawOutdated } from "./outdated.js";
import { drawPairs, setUpPairs } from "./pairs.js";
import {
  clearVerdicts,
  onTrustedHashInput,
  drawPrices,
  INITIAL_ROWS,
  verifyAll,
  verifyChanged,
} from "./prices.js";
import { drawFeed, refreshFeed } from "./pyth.js";
import { drawSources } from "./sources.js";
import { refreshEpochs, restoreTrusted, saveTrusted } from "./trust.js";
import { pinPair, readView, writeView } from "./view.js";

const ROUNDS = 12;
/** Number of prices that "Show older prices" adds. Proofs are costly, so only listed ones load. */
const OLDER_ROWS = 24;
/** Delay per pair before the table of pairs reloads, which bounds its traffic in large networks. */
const QUOTE_DELAY_MS = 4;
/** Delay that combines a burst of events into one request. */
const COALESCE_MS = 300;
/** Delay from an event to a request for the faults, which the node reuses for a second. */
const FAULTS_MS = 1100;
/** Retry delay if the node is unreachable when the page opens. */
const RETRY_MS = 2000;
const EVENTS = [
  "observation",
  "proposal",
  "signature",
  "proven",
  "settled",
  "stored",
  "receipt",
  "lost",
  "network",
  "gap",
];

const state = makeState(readView());
let shownCount = INITIAL_ROWS;
let drawing = false;
let quotesAskedMs = 0;
let polled = readClocks();
let resubscribe = () => {};
const scheduled = new Map(); // request key → timer

state.redraw = () => {
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    draw();
  });
};

function draw() {
  checkLatest(state);
  verifyChanged(state, shownCount);
  drawNetworkInfo(state);
  drawPairs(state);
  drawHistory(state);
  drawHeadline(state);
  drawRounds(state);
  drawSources(state);
  drawFeed(state);
  drawMatrix(state);
  drawMembers(state);
  drawPrices(state, shownCount);
  drawNotices(state);
  drawOutdated(state);
  drawEvidence(state);
  find("older").hidden = state.prices.length <= shownCount && state.next === null;
}

/** Run a request, record whether it failed, and retry if the node asks for that. */
async function attempt(key, request) {
  let isAnswered = true;
  try {
    await request();
    state.failures.delete(key);
  } catch (error) {
    isAnswered = error instanceof ApiProblem && error.status < 500;
    state.failures.set(key, describeFailure(error));
    if (error.isTemporary) schedule(key, request, 1000 * error.retryAfterS);
  }
  // Only /network decides whether the node is reachable, so ask it if this result says otherwise.
  if (key !== "network" && isAnswered === state.isUnreachable) schedule("network", refreshNetwork);
  state.redraw();
}

/** Schedule a request after a delay, unless one with the same key is already scheduled. */
function schedule(key, request, waitMs = COALESCE_MS) {
  if (scheduled.has(key)) return;
  scheduled.set(
    key,
    setTimeout(() => {
      scheduled.delete(key);
      attempt(key, request);
    }, waitMs),
  );
}

async function refreshNetwork() {
  const { confirmed } = state;
  let network;
  try {
    network = await fetchJson("network");
  } catch (error) {
    // A proxy answers with a server error in place of a node that has stopped.
    const isUnanswered = !(error instanceof ApiProblem) || error.status >= 500;
    if (confirmed === state.confirmed) state.isUnreachable = isUnanswered; // unless a later request succeeded
    throw error;
  }
  Object.assign(state, { isUnreachable: false, confirmed: readClocks() });
  const isNewEpoch = state.network !== null && state.network.epoch.hash !== network.epoch.hash;
  setNetwork(state, network);
  selectPair();
  // An overdue pair has no event, and the list of pairs must agree with the banner.
  if (listFaults(network, "price").length > 0 && !state.failures.has("pairs")) scheduleQuotes();
  if (!isNewEpoch || network.role === "bootstrap") return;
  attempt("epochs", loadEpochs);
  attempt("feed", loadFeed);
}

const loadEpochs = () => refreshEpochs(state);
const loadFeed = () => refreshFeed(state);
const loadLatest = () => refreshLatest(state);

async function refreshQuotes() {
  const askedMs = performance.now();
  const timeMs = getNow(state);
  try {
    const { pairs } = await fetchJson("pairs");
    if (askedMs < quotesAskedMs) return; // a later request finished first
    quotesAskedMs = askedMs;
    state.quotes = new Map(pairs.map((one) => [one.pair, one]));
  } finally {
    if (askedMs >= quotesAskedMs) state.quotesTimeMs = timeMs;
  }
}

function scheduleQuotes() {
  if (state.network === null || state.network.role === "bootstrap") return;
  schedule("pairs", refreshQuotes, COALESCE_MS + QUOTE_DELAY_MS * state.network.pairs.length);
}

const makePairPath = (path, limit) => `${path}?pair=${encodeURIComponent(state.pair)}&limit=${limit}`;

async function refreshRounds() {
  if (state.pair !== null) setRounds(state, await fetchJson(makePairPath("rounds", ROUNDS)));
}

async function refreshSources() {
  const { pair } = state;
  if (pair === null) return;
  const response = await fetchJson(`sources?pair=${encodeURIComponent(pair)}`);
  if (pair === state.pair) state.sources = response;
}

async function refreshPrices() {
  const { pair } = state;
  if (pair === null) return;
  const response = await fetchJson(makePairPath("prices", INITIAL_ROWS));
  if (pair !== state.pair) return;
  Object.assign(state, { settled: response.prices, unproven: response.unproven ?? 0 });
  if (addNewest(state, response)) return;
  // Prices may be missing between this page and the known ones, so start the list again.
  state.prices = [];
  shownCount = INITIAL_ROWS;
  addNewest(state, response);
}

async function loadOlderPrices() {
  const { pair, next } = state;
  const wanted = shownCount + OLDER_ROWS;
  setText(find("older-problem"), "");
  if (state.prices.length < wanted && next !== null) {
    const path = makePairPath("prices", wanted - state.prices.length);
    try {
      const response = await fetchJson(`${path}&cursor=${encodeURIComponent(next)}`);
      if (pair !== state.pair || next !== state.next) return;
      state.next = response.next;
      addPrices(state, response.prices);
      if (response.prices.length === 0 && response.next !== null)
        setText(find("older-problem"), "None found yet. Try again to search further back.");
    } catch (error) {
      if (!(error instanceof ApiProblem)) throw error;
      if (pair !== state.pair) return;
      setText(find("older-problem"), error.message);
    }
  }
  shownCount = Math.max(shownCount, Math.min(wanted, state.prices.length));
}

function resumePrices() {
  state.isPaused = false;
  clearVerdicts(state);
  find("verify-all").focus(); // the button that has the focus disappears
  attempt("prices", refreshPrices);
}

function changeView(change) {
  writeView(change);
  applyView();
}

function applyView() {
  state.view = readView();
  if (state.network !== null) selectPair();
  state.redraw();
}

/** Select the view's pair, or the first pair if it is unknown. Reopening the stream reloads it. */
function selectPair() {
  const { pairs, role } = state.network;
  if (state.view.pair === "" && role !== "bootstrap") {
    pinPair(pairs[0]); // a later epoch may have another first pair
    state.view = readView();
  }
  const requested = state.view.pair.toUpperCase();
  const pair = pairs.find((one) => one.toUpperCase() === requested) ?? pairs[0] ?? null;
  if (pair === state.pair) return;
  Object.assign(state, { pair, rounds: [], settled: [], prices: [], sources: null, next: null, unproven: 0 });
  state.isPaused = false;
  state.latest = makeLatest();
  for (const key of ["latest", ...PANELS.keys()]) state.failures.delete(key);
  shownCount = INITIAL_ROWS;
  setText(find("older-problem"), "");
  clearVerdicts(state);
  resubscribe();
}

/** Reload all data, to cover events that were missed while the stream was closed. */
function refreshAll() {
  attempt("latest", loadLatest);
  attempt("epochs", loadEpochs);
  attempt("network", refreshNetwork);
  for (const [key, request] of PANELS) attempt(key, request);
}

/** The requests of the panels that events keep up to date. */
const PANELS = new Map([
  ["rounds", refreshRounds],
  ["sources", refreshSources],
  ["prices", refreshPrices],
  ["feed", loadFeed],
]);

function poll() {
  polled = readClocks();
  attempt("network", refreshNetwork);
  scheduleQuotes(); // other pairs may have new prices while the selected one has no events
  if (state.pair === null || state.network.role === "bootstrap") return;
  // Handovers have no event, and the price must also advance if the event stream is refused.
  attempt("epochs", loadEpochs);
  attempt("latest", loadLatest);
  const needsPolls = state.stream !== "open" || mayLackEvents();
  for (const [key, request] of PANELS) {
    if (needsPolls || state.failures.has(key)) attempt(key, request);
  }
}

/** A round in which this node receives nothing has no event, and a proxy may hold events back. */
function mayLackEvents() {
  const { network, rounds, latest, settled } = state;
  const lacksRound = getNow(state) / 1000 > rounds[0]?.round + network.interval;
  const lacksPrice = latest.price?.report.round > settled[0]?.report.round;
  return lacksRound || lacksPrice;
}

function tick() {
  if (document.hidden) return;
  if (measureElapsedMs(polled) >= POLL_MS) poll();
  state.redraw();
}

/** A hidden tab gets no updates, so nothing is current until the node has responded again. */
function onVisibilityChange() {
  state.confirmed = polled = null;
  tick();
  draw(); // a hidden tab has no animation frames, and its title must lose the price
}

function onTrustChange() {
  state.signed.clear();
  onTrustedHashInput(state);
}

/**
 * Load the network status and subscribe to events. A bootstrap node has none and is only polled.
 */
async function start() {
  await attempt("network", refreshNetwork);
  if (state.network === null) setTimeout(start, RETRY_MS);
  else if (state.network.role === "bootstrap") {
    state.stream = "open";
    document.body.classList.add("bootstrap");
  } else {
    attempt("pairs", refreshQuotes);
    const getPath = () => `events?pair=${encodeURIComponent(state.pair)}`;
    resubscribe = subscribe(getPath, EVENTS, { onOpen, onDisconnect, onPause, onEvent });
  }
}

function onOpen() {
  state.stream = "open";
  if (performance.now() - quotesAskedMs > POLL_MS) scheduleQuotes();
  refreshAll();
}

function onDisconnect() {
  state.stream = "closed";
  state.redraw();
  attempt("network", refreshNetwork);
}

function onPause() {
  state.stream = "opening";
}

function onEvent(name, data) {
  if (name === "gap") refreshAll();
  else if (name === "network") schedule("network", refreshNetwork, FAULTS_MS);
  else if (applyEvent(state, name, data)) schedule("rounds", refreshRounds);
  // This node's own observation means that its sources have new results.
  if (name === "observation" && data.member === state.network?.me)
    schedule("sources", refreshSources);
  if (name === "proven") attempt("latest", loadLatest);
  else if (changesLatest(name, data)) schedule("latest", loadLatest);
  if (name === "settled" || name === "stored") {
    schedule("prices", refreshPrices);
    scheduleQuotes();
    if (listFaults(state.network, "waiting").length > 0) schedule("network", refreshNetwork, FAULTS_MS);
  }
  state.redraw();
}

/** Whether an event adds a signer to the headline's price or a newer one, or changes its state. */
function changesLatest(name, { round, signers, needed }) {
  const isChange = name === "signature" ? signers > needed : name === "settled" || name === "stored";
  return isChange && round >= (findQuotable(state, state.pair)?.report.round ?? 0);
}

// A URL without a port leads through a proxy, and the operator's routes do not publish the metrics.
find("metrics-link").hidden = location.port === "";
setUpPairs(state, changeView);
setUpHistory(state, changeView);
setUpEvidence(state, changeView);
find("unloaded").remove();
start();

setInterval(tick, 500);
document.addEventListener("visibilitychange", onVisibilityChange);

find("older").addEventListener("click", () => attempt("older", loadOlderPrices));
find("verify-all").addEventListener("click", () => verifyAll(state, shownCount));
find("resume").addEventListener("click", resumePrices);
find("trusted").addEventListener("input", () => {
  saveTrusted();
  onTrustChange();
});
restoreTrusted();
onTrustedHashInput(state);
// Back can revive a page whose field the browser has reset, and another tab can change the hash.
for (const name of ["pageshow", "storage"]) addEventListener(name, () => restoreTrusted() && onTrustChange());
addEventListener("popstate", applyView);
// Move the focus without navigating, which would replace a pair named in the URL's fragment.
find("skip").addEventListener("click", (event) => {
  event.preventDefault();
  find("main").focus();
});
