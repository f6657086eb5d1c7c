// The dashboard's state. API responses are authoritative, and events update it between responses.

import { formatUnits, parseUnits } from "./format.js";

const ROUNDS_KEPT = 100;
const PRICES_KEPT = 3000;
/** As in verify-epochs.js, which the page must work without. */
const AHEAD_MAX_S = 30;

/** Whether a round is so far ahead of the node's clock that it predates a correction of it. */
const isAhead = (state, round) => round > getNow(state) / 1000 + AHEAD_MAX_S;

export function makeState(view) {
  return {
    view, // what the URL requests; see view.js
    network: null,
    pair: null, // the selected pair, which differs from the view's if that is unknown
    quotes: null, // pair → its entry in the latest /pairs response
    quotesTimeMs: null, // the node's time when the latest finished /pairs request was sent
    history: null, // the chart's data; see candles.js
    rounds: [], // newest first; rounds and prices are of the chosen pair
    latest: makeLatest(),
    signed: new Map(), // pair → its newest price whose signatures this browser has verified
    epochs: [], // the latest /epochs response
    epochsProblem: null, // why that list may be incomplete
    settled: [], // the newest settled prices
    prices: [], // the table's settled prices, which are older while it is paused
    isPaused: false, // whether the table takes no newer prices, because it shows results
    sources: null, // this node's latest source results for the pair
    next: null, // pagination cursor for older prices
    unproven: 0, // number of invalid database rows that the node omitted from the latest page
    stream: "opening", // then "open" or "closed"; a bootstrap node needs none, which counts as open
    isUnreachable: false, // whether the node did not answer the latest /network request
    confirmed: null, // the local clocks at the latest /network response; see freshness.js
    failures: new Map(), // request key → why its latest attempt failed
    clock: null, // the node's latest timestamp, and the local monotonic time at which it arrived
    verdicts: new Map(), // price id → verification result, with the `json` that was verified
    hasSummary: false, // whether the user has asked to verify all rows
  };
}

/** Return the headline's initial state for a pair. See latest.js, and current.js for `verdict`. */
export const makeLatest = () => ({ price: null, verdict: null, hasLoaded: false, askedMs: 0 });

/**
 * Return a pair's newest price for panels that show no verdict, or null.
 *
 * This is the headline's price, unless verification has cast doubt on it.
 */
export function findQuotable(state, pair) {
  const { price, verdict } = state.latest;
  const isQuotable = verdict?.isSigned || ["checking", "unchecked"].includes(verdict?.kind);
  const found = isQuotable && price.pair === pair ? price : state.signed.get(pair);
  return found && !isAhead(state, found.report.round) ? found : null;
}

/** Record the node's time, so that displayed ages do not depend on the browser's clock. */
export function setClock(state, nowText) {
  const wallMs = Date.parse(nowText);
  if (!Number.isNaN(wallMs)) state.clock = { wallMs, atMs: performance.now() };
}

export function getNow(state) {
  if (state.clock === null) return Date.now();
  return state.clock.wallMs + (performance.now() - state.clock.atMs);
}

/** Take a /network response. A member's `state` then includes what the node knows before heartbeats do. */
export function setNetwork(state, network) {
  setClock(state, network.now);
  const missing = new Set(network.faults.flatMap((fault) => fault.missing));
  for (const member of network.members) {
    if (isOffline(member)) continue;
    if (member.disconnected) member.state = "disconnected";
    // With long rounds, a member can be back well before the next one shows it.
    else if (missing.has(member.address) && member.silentMs > 1000 * network.interval) member.state = "missing";
  }
  state.network = network;
}

/** Merge a /rounds response into the state. Late responses for another pair are ignored. */
export function setRounds(state, response) {
  setClock(state, response.now);
  if (response.pair !== state.pair) return;
  const isNew = new Set(response.rounds.map(({ round }) => round));
  const kept = state.rounds.filter(({ round }) => !isNew.has(round) && !isAhead(state, round));
  sortRounds(state, [...response.rounds, ...kept]);
}

function sortRounds(state, rounds) {
  state.rounds = rounds.sort((a, b) => b.round - a.round).slice(0, ROUNDS_KEPT);
}

/**
 * Compare each member's observation with the agreed price, or with their median if there is none.
 *
 * Returns {median, byMember: Map of address → {price, ratio, isOutlier}}. `median` is the reference
 * price as a decimal string, or null if there is none. `maxDeviation` is in basis points.
 */
export function analyzeObservations(observed, maxDeviation, agreed = null) {
  const units = observed
    .filter(({ price }) => price !== null)
    .map(({ price }) => parseUnits(price))
    .sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const count = units.length;
  const reference =
    agreed !== null
      ? parseUnits(agreed)
      : count === 0
        ? null
        : (units[(count - 1) >> 1] + units[count >> 1]) / 2n;
  const compare = ({ member, price }) => {
    if (price === null || reference === null)
      return [member, { price, ratio: null, isOutlier: false }];
    const distance = parseUnits(price) - reference;
    const size = distance < 0n ? -distance : distance;
    const isOutlier = size > 1n && size * 10_000n > BigInt(maxDeviation) * reference;
    return [member, { price, ratio: Number(distance) / Number(reference), isOutlier }];
  };
  return {
    median: reference === null ? null : formatUnits(reference),
    byMember: new Map(observed.map(compare)),
  };
}

/** Compare a round's observations with the price of its leading report, or with their median. */
export function analyzeRound({ network }, round) {
  const agreed = findLeadingReport(round)?.price ?? null;
  return analyzeObservations(round.observed, network?.maxDeviation ?? 10_000, agreed);
}

/** Merge a page of the latest prices into the table. Returns false, without merging, if it may leave a gap. */
export function addNewest(state, { prices, next }) {
  const known = new Set(state.prices.map((price) => price.id));
  if (state.isPaused) {
    addPrices(state, prices.filter((price) => known.has(price.id)));
    return true;
  }
  // A page can be empty because the node limits how far it searches.
  if (known.size > 0 && prices.length === 0) return true;
  // A node that catches up adds prices between known ones, so only the page's oldest is a safe link.
  if (known.size > 0 && !known.has(prices.at(-1).id)) return false;
  const oldest = state.prices.at(-1)?.report.round ?? Infinity;
  if (prices.length === 0 || prices.at(-1).report.round <= oldest) state.next = next;
  addPrices(state, prices);
  return true;
}

/** Return the first round between two prices, or null if they are from consecutive rounds. */
export function findRoundBetween({ network }, older, newer) {
  const nextRound = older.report.round + (older.document ?? network).interval;
  // A new epoch has its own interval, and can start before the previous one's next round.
  const epochStart = newer.document?.start;
  const first = epochStart > older.report.round ? Math.min(nextRound, epochStart) : nextRound;
  return first < newer.report.round ? first : null;
}

/** Return a price's verification result, or null if it is unverified or has changed since. */
export function getVerdict(state, price) {
  const verdict = state.verdicts.get(price.id);
  return verdict?.json === JSON.stringify(price) ? verdict : null;
}

/** Merge prices by id. The newer copy wins, because a settled price later becomes stored. */
export function addPrices(state, prices) {
  const kept = state.prices.filter((price) => !isAhead(state, price.report.round));
  const byId = new Map(kept.map((price) => [price.id, price]));
  for (const price of prices) byId.set(price.id, price);
  const order = (a, b) => b.report.round - a.report.round || (a.id < b.id ? 1 : -1);
  state.prices = [...byId.values()].sort(order).slice(0, PRICES_KEPT);
}

/** Apply one event to the state. Returns true if the rounds should be fetched again. */
export function applyEvent(state, name, data) {
  if (data.pair !== state.pair || typeof data.round !== "number") return false;
  const round = findRound(state, data);
  if (name === "observation") {
    if (!round.observed.some(({ member }) => member === data.member))
      round.observed.push({ member: data.member, price: data.price });
    return false;
  }
  if (name === "lost") {
    Object.assign(round, { state: "lost", reason: data.reason ?? null });
    return true;
  }
  const report = findReport(round, data);
  if (data.settlesAt) report.settlesAt = data.settlesAt;
  if (name === "signature") {
    if (!report.signers.includes(data.member)) report.signers.push(data.member);
  } else if (name === "receipt") {
    if (!report.receipts.includes(data.member)) report.receipts.push(data.member);
  }
  if (["proven", "settled", "stored"].includes(name)) round.state = name;
  else if (round.state === "observing") round.state = "signing";
  return true;
}

function findRound(state, { round, time, needed }) {
  const known = state.rounds.find((one) => one.round === round);
  if (known) return known;
  const created = {
    round,
    time,
    state: "observing",
    reason: null,
    needed: needed ?? state.network?.minimumSigners ?? null,
    observed: [],
    reports: [],
  };
  sortRounds(state, [created, ...state.rounds]);
  return created;
}

function findReport(round, { id, price }) {
  const known = round.reports.find((one) => one.id === id);
  if (known) {
    known.price ??= price; // votes can arrive before their proposal
    return known;
  }
  const created = { id, price: price ?? null, signers: [], receipts: [] };
  round.reports.push(created);
  return created;
}

/** Return the round's most advanced report, or null. A round with split votes has several. */
export function findLeadingReport(round) {
  const progress = (one) =>
    [one.storedAt, one.settledAt, one.provenAt].filter(Boolean).length * 1000 + one.signers.length;
  return [...round.reports].sort((a, b) => progress(b) - progress(a))[0] ?? null;
}

/** Return the relative change from the previous price if it exceeds `jumpRatio`, otherwise null. */
export function findJump({ network }, price, before) {
  if (!price || !before) return null;
  const ratio = Number(price) / Number(before) - 1;
  return Math.abs(ratio) > (network?.jumpRatio ?? Infinity) ? ratio : null;
}

/** Return the selected pair's proven and settled prices as {price, time}, newest first. */
export function listRecentPrices({ rounds, settled }) {
  const unsettled = rounds
    .filter(({ round, state }) => state === "proven" && round > (settled[0]?.report.round ?? 0))
    .map((round) => ({ price: findLeadingReport(round)?.price, time: round.time }));
  return [...unsettled.filter(({ price }) => price), ...settled];
}

export const isOffline = (member) => ["silent", "never", "disconnected", "missing"].includes(member?.state);

/** Return the word for an offline member. */
export const describeOffline = ({ state }) => (state === "never" ? "silent" : state);

/** Return the milliseconds since this node last saw a member, or null if it never has. */
export function computeLastSeenAgeMs(member, nowMs) {
  return member.lastSeen ? nowMs - Date.parse(member.lastSeen) : null;
}
