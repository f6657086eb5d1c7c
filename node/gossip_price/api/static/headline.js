// The page header, and the latest price with its age, signers and verdict.

import { drawBand } from "./band.js";
import { drawIfChanged, find, make, makeIcon, setText } from "./dom.js";
import { ELLIPSIS_DIGITS, formatPlural, formatPrice, formatRatio, formatDuration, formatTime, shorten, splitPrice } from "./format.js";
import { getConnection } from "./freshness.js";
import { getNow, analyzeObservations } from "./model.js";
import { drawMember, findMember, formatMember } from "./names.js";

/** The icon and colour of each kind of verdict; see current.js. Only a current price is green. */
const VERDICTS = {
  current: { icon: "yes", good: "true" },
  checking: { icon: "unknown", good: "" },
  waiting: { icon: "unknown", good: "" },
  unchecked: { icon: "unknown", good: "null" },
  undecided: { icon: "unknown", good: "null" },
  clock: { icon: "unknown", good: "null" },
  late: { icon: "unknown", good: "null" },
  outdated: { icon: "unknown", good: "null" },
  old: { icon: "no", good: "null" },
  retired: { icon: "no", good: "null" },
  refused: { icon: "no", good: "false" },
};

export function drawHeadline(state) {
  const { price: newest, verdict, hasLoaded } = state.latest;
  const unloaded = state.failures.has("latest") ? "Price unavailable" : "Loading…";
  const waiting = hasLoaded ? "No price yet" : unloaded;
  drawIfChanged(find("price"), newest ? [newest.id, newest.price] : waiting, () => {
    if (newest === null) return [make("span", { class: "waiting" }, waiting)];
    const { head, tail } = splitPrice(newest.price);
    const quote = newest.pair.split("-")[1] ?? "";
    const tailWidth = tail.replace("…", "0".repeat(ELLIPSIS_DIGITS)).length;
    find("price").style.setProperty("--characters", head.length + tailWidth);
    return [
      make("data", { value: newest.price, title: newest.price }, head, make("span", { class: "tail" }, tail)),
      make("span", { class: "unit" }, quote),
    ];
  });
  drawIfChanged(find("price-band"), [newest?.id, newest?.price, { band: newest?.band }, verdict?.band], () =>
    [newest && drawBand(newest, verdict?.band)].filter(Boolean),
  );
  drawVerdict(verdict);
  if (newest === null) {
    document.title = "gossip-price";
    setText(find("next"), "");
    const text = describeFirstPrice(state);
    drawIfChanged(find("price-facts"), text, () => [text]);
    drawIfChanged(find("price-signers"), null, () => []);
    return;
  }
  // A tab's title has no room for a warning.
  const title = verdict.kind === "current" ? `${splitPrice(newest.price).head} ` : "";
  document.title = `${title}${newest.pair} · gossip-price`;
  const now = getNow(state);
  const ageMs = now - Date.parse(newest.time);
  const age = ageMs < -1000 ? `${formatDuration(-ageMs)} ahead` : `${formatDuration(ageMs)} ago`;
  const isRefused = verdict.kind === "refused";
  const stage = newest.state === "proven" ? "proven, not yet settled" : newest.state;
  const shown = [newest.pair, age, isRefused ? "refused" : stage, newest.time];
  setText(find("next"), describeNext(state, now));
  drawIfChanged(find("price-facts"), shown, () => [
    make("strong", {}, shown[0]),
    `, ${age}, round `,
    make("time", { datetime: newest.time }, formatTime(Date.parse(newest.time), now)),
    ` UTC, ${shown[2]}`,
  ]);
  const members = state.network?.members ?? [];
  const signers = newest.signatures.map((one) => findMember(state.network, one.signer));
  const { document: epoch, observed = [], price } = newest;
  const identities = signers.map(({ address, index, name }) => [address, index, name]);
  drawIfChanged(find("price-signers"), [identities, observed, members.length, isRefused], () => {
    if (isRefused) return [];
    const { byMember } = analyzeObservations(observed, epoch?.maxDeviation ?? 10_000, price);
    const count = [...byMember.values()].filter((one) => one.price !== null).length;
    const median = count < 2 ? "" : `Median of ${count} observations. `;
    return [
      make(
        "p",
        {},
        `${median}Signed by ${signers.length} of ${formatPlural(epoch?.members.length ?? members.length, "member")} (${epoch?.minimumSigners ?? "?"} required).`,
      ),
      make("ul", {}, ...signers.map((one) => drawSigner(one, byMember.get(one.address)))),
    ];
  });
}

function drawSigner(member, observation) {
  const { address, index } = member;
  const price = observation?.price ? formatPrice(observation.price) : "";
  const deviation = observation?.isOutlier ? ` (outlier: ${formatRatio(observation.ratio)})` : "";
  return make(
    "li",
    { title: `${address} signed${price ? ` and observed ${observation.price}${deviation}` : ""}` },
    makeIcon("yes"),
    drawMember(member, index === undefined ? null : `Member ${index}`),
    price ? make("span", { class: observation.isOutlier ? "number off" : "number" }, `observed ${price}`) : null,
  );
}

function describeNext(state, now) {
  if (getConnection(state) !== "live") return "";
  const intervalMs = 1000 * state.network.interval;
  return `Next round in ${formatDuration(1000 * Math.ceil((intervalMs - (now % intervalMs)) / 1000))}`;
}

function describeFirstPrice({ network, latest }) {
  if (!latest.hasLoaded) return "";
  return `The first price appears once it is signed by ${formatPlural(network.quorum.needed, "member")}.`;
}

/** The text is the same for every current price, so screen readers announce only real changes. */
function drawVerdict(verdict) {
  find("headline").dataset.verdict = verdict?.kind ?? "";
  const result = find("newest-verdict");
  const { icon, good = "" } = VERDICTS[verdict?.kind] ?? {};
  result.dataset.good = good;
  drawIfChanged(result, verdict?.text ?? null, () =>
    verdict === null ? [] : [makeIcon(icon), make("span", {}, verdict.text)],
  );
}

export function drawNetworkInfo(state) {
  const { network, clock } = state;
  const connection = getConnection(state);
  const link = find("link");
  link.dataset.status = connection;
  const text = { connecting: "Connecting…", live: "Live", lost: "Disconnected" };
  setText(link.querySelector("span"), text[connection]);
  if (network === null || clock === null) return;
  const members = formatPlural(network.members.length, "member");
  const signatures = formatPlural(network.quorum.needed, "signature");
  setText(find("tagline"), `Prices observed and signed by ${members}. Each price requires ${signatures}.`);
  drawIfChanged(find("document"), network.epoch, () => [
    `epoch ${network.epoch.number}, `,
    make("code", {}, network.epoch.hash),
  ]);
  const me = network.me === null ? `a ${network.role} node` : formatMember(findMember(network, network.me));
  setText(
    find("about"),
    `Served by ${me} of network ${shorten(network.networkId)}. Epoch ${network.epoch.number}, one round every ${formatDuration(1000 * network.interval)}. Times are UTC.`,
  );
}
