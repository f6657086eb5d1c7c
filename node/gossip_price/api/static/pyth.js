// The selected pair's feed ID and Hermes URL, if it has a band.

import { ApiProblem, fetchJson } from "./connection.js";
import { find, setText } from "./dom.js";

const UNLISTED_DECIMALS = 8;
/** The last response: {pair, feed} or {pair, problem}. */
let loaded = {};

const hasBand = ({ network, pair }) => network?.bands?.includes(pair);

export async function refreshFeed(state) {
  const { pair } = state;
  if (!hasBand(state)) return;
  try {
    const feeds = await fetchJson(`price_feeds?query=${encodeURIComponent(pair)}`, { base: "hermes/v2" });
    if (pair === state.pair) loaded = { pair, feed: feeds.find((one) => one.attributes.pair === pair) };
  } catch (error) {
    if (error instanceof ApiProblem && pair === state.pair)
      loaded = { pair, problem: `Cannot read /hermes, which a proxy must also publish: ${error.message}` };
    throw error;
  }
}

export function drawFeed(state) {
  const { pair, feed, problem } = loaded;
  find("pyth").hidden = !hasBand(state) || pair !== state.pair;
  find("pyth-values").hidden = !feed;
  const decimals = feed?.attributes.decimals;
  setText(find("pyth-aside"), feed ? `${pair}, ${decimals} decimals` : "");
  setText(find("pyth-id"), feed ? `0x${feed.id}` : "");
  setText(find("pyth-url"), new URL("hermes", location.href).href);
  const isSmallFor = (places) => Number(state.latest.price?.price) < Number(`1000e-${places}`);
  const skips = isSmallFor(UNLISTED_DECIMALS) ? ", and a PullFeed that does not list the pair skips such prices" : "";
  const warning = `Rounding to ${decimals} decimals can change a price this small by more than 0.1%${skips}. Give the feed more decimals.`;
  setText(find("pyth-problem"), problem ?? (isSmallFor(decimals) ? warning : ""));
}
