// Tests the dashboard's decisions that need no browser. `make test-js` runs them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { findSettledEnd } from "../../node/gossip_price/api/static/candles.js";
import { parseTime } from "../../node/gossip_price/api/static/format.js";
import { findOutageStart, getConnection, isCurrent, isUnpriced, readClocks } from "../../node/gossip_price/api/static/freshness.js";
import { makeState, setNetwork } from "../../node/gossip_price/api/static/model.js";
import { findNotices } from "../../node/gossip_price/api/static/notices.js";
import { findBestMatch } from "../../node/gossip_price/api/static/pair-list.js";

const PAIR = "ETH-USD";
const LAST = 1_800_000_000;
const SEEDS = 2000;

/** Return a seeded function that picks one of its arguments. */
function makePicker(seed) {
  let value = seed;
  return (...choices) => {
    value = (Math.imul(value, 1_664_525) + 1_013_904_223) >>> 0;
    return choices[(value >>> 12) % choices.length];
  };
}

/** Return the state of a live page whose newest price is of the round LAST. */
function makeLive({ members = 4, interval = 5, faults = [], change = {} } = {}) {
  const state = makeState({ pair: PAIR, round: "" });
  const needed = members - Math.floor((members - 1) / 3);
  setNetwork(state, {
    now: new Date(1000 * (LAST + 1)).toISOString(),
    epoch: { start: "2027-01-01T00:00:00Z" },
    interval,
    settle: 30,
    overdueAge: 30 + 3 * interval,
    members: Array.from({ length: members }, (_, index) => ({ index, address: `0x${index}`, state: "alive", ...change })),
    quorum: { alive: members, able: members, needed },
    faults,
  });
  const price = { pair: PAIR, price: "1", time: new Date(1000 * LAST).toISOString(), report: { round: LAST } };
  Object.assign(state.latest, { price, verdict: { kind: "current" }, hasLoaded: true, askedMs: 1000 * LAST });
  return Object.assign(state, { pair: PAIR, stream: "open", confirmed: readClocks(), prices: [price] });
}

/** Return the round after LAST, with an observation for each of `prices`. */
function makeRound({ network }, prices) {
  const observed = prices.map((price, index) => ({ member: `0x${index}`, price }));
  return { round: LAST + network.interval, state: "observing", needed: network.quorum.needed, observed, reports: [] };
}

/** Return a page in a generated source outage, of which any subset of the signs has arrived. */
function makeOutage(pick) {
  const faults = [
    pick(null, { kind: "sources", member: "0x0", text: "own sources", pairs: pick([PAIR], [PAIR, "A-B"]) }),
    pick(null, { kind: "sources", member: null, text: "all sources", pairs: pick([PAIR], ["A-B"]) }),
    pick(null, { kind: "price", member: null, text: "overdue", pairs: pick([PAIR], ["A-B"]) }),
  ];
  const state = makeLive({ members: pick(1, 4, 7), interval: pick(5, 600), faults: faults.filter(Boolean) });
  state.rounds = [makeRound(state, state.network.members.map(() => null))];
  state.latest.verdict.kind = pick("current", "late", "old", "refused");
  const answers = [{ source: "kraken", pair: PAIR, reason: pick("http_5xx", "unlisted") }];
  state.sources = pick(null, { counted: { [PAIR]: 0 }, needed: 1, answers });
  return state;
}

const listKeys = (state) => findNotices(state, 1000 * LAST).map(({ key }) => key);

test("a source outage has one banner, and a row that starts at its first round", () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const state = makeOutage(makePicker(seed));
    assert.deepEqual(listKeys(state), ["outage"], `seed ${seed}`);
    assert.equal(findOutageStart(state), LAST + state.network.interval, `seed ${seed}`);
  }
});

test("nothing reads as current without a recent response from the node", () => {
  const losses = [
    (state) => (state.isUnreachable = true),
    (state) => (state.confirmed = null), // the tab was hidden
    (state) => (state.confirmed.monoMs -= 16_000), // the node hangs
    (state) => (state.confirmed.wallMs -= 3_600_000), // the device slept
  ];
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const pick = makePicker(seed);
    const state = makeOutage(pick);
    state.stream = pick("opening", "open", "closed");
    state.unproven = pick(0, 2);
    pick(...losses)(state);
    assert.notEqual(getConnection(state), "live", `seed ${seed}`);
    assert.deepEqual(listKeys(state).filter((key) => key !== "connection"), [], `seed ${seed}`);
    assert.equal(findOutageStart(state), null, `seed ${seed}`);
    assert.equal(isCurrent(state, pick("latest", "rounds", "sources", "prices")), false, `seed ${seed}`);
  }
});

test("a round in progress has no price exactly if too few members can still observe one", () => {
  for (const [members, prices, expected] of [
    [1, [], false],
    [1, [null], true],
    [4, [null, "1"], false],
    [4, [null, "1", "1", "1"], false],
    [4, [null, null], true],
    [7, [null, null, "1"], false],
  ]) {
    const state = makeLive({ members });
    state.rounds = [makeRound(state, prices)];
    assert.equal(isUnpriced(state, state.rounds[0]), expected, JSON.stringify([members, prices]));
    assert.equal(findOutageStart(state) !== null, expected);
  }
});

test("an outage that began before the known rounds has its row until a newer price is proven", () => {
  const state = makeLive();
  state.latest.askedMs += 3_600_000;
  assert.equal(findOutageStart(state), LAST + 5);
  state.latest.price = { report: { round: LAST + 3595 } };
  assert.equal(findOutageStart(state), null);
});

test("a member that missed the latest rounds is missing unless it has been seen since", () => {
  const faults = [{ kind: "quorum", missing: ["0x1"] }];
  const getState = (interval) => makeLive({ interval, faults, change: { silentMs: 20_000 } }).network.members[1].state;
  assert.deepEqual([5, 600].map(getState), ["missing", "alive"]);
});

test("a search selects the pair that it names", () => {
  const listed = ["CBETH-USD", "ETH-USDT", "ETH-USD"];
  for (const search of ["ETH-USD", "eth/usd", " eth usd"]) assert.equal(findBestMatch(listed, search), "ETH-USD");
  assert.equal(findBestMatch(listed, "eth"), "ETH-USDT");
  assert.equal(findBestMatch(listed, "usd"), "CBETH-USD");
});

test("the open candle runs up to the settling prices, even if their list has not loaded", () => {
  assert.equal(findSettledEnd({ toS: LAST, newestRound: 0 }, { settle: 30 }), LAST - 30);
});

test("reads a time in RFC 3339 or from psql, also with its plus sign decoded as a space", () => {
  const zones = ["17:19:20Z", "17:19:20 UTC", "17:19:20.123456+00", "17:19:20 00", "22:49:20+05:30", "22:49:20 05:30", "09:19:20-08"];
  for (const text of zones.flatMap((time) => [`2027-01-16T${time}`, `2027-01-16 ${time}`]))
    assert.equal(parseTime(text), Date.UTC(2027, 0, 16, 17, 19, 20), text);
  for (const text of ["", "yesterday", "2027-01-16", "2027-01-16 17:19:20", "2027-02-30T00:00:00Z", "2027-01-16T25:00:00Z"])
    assert.ok(Number.isNaN(parseTime(text)), text);
});
