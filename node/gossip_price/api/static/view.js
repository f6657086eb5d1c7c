// The view: the pair, round, chart range, search text and sort order, which the URL's query holds.

import { RANGES } from "./candles.js";
import { setText } from "./dom.js";
import { formatTime } from "./format.js";
import { getNow } from "./model.js";
import { ORDERS } from "./pair-list.js";

/** Longer values in the URL are truncated. The search field has the same limit. */
const TEXT_MAX = 64;
const DEFAULTS = { pair: "", round: "", range: "1h", q: "", sort: "" };

/** Format a time as the view's `round`, in RFC 3339. An invalid time chooses no round. */
export const formatRound = (ms) => new Date(ms).toJSON()?.replace(".000", "") ?? "";

/** Return the view that the URL describes. The URL is untrusted, so `pair` and `round` may be invalid. */
export function readView() {
  const query = new URLSearchParams(location.search);
  const read = (name) => (query.get(name) ?? "").slice(0, TEXT_MAX);
  return {
    pair: readPairFragment() ?? read("pair"),
    round: read("round"),
    range: RANGES.has(read("range")) ? read("range") : DEFAULTS.range,
    q: read("q"),
    sort: ORDERS.has(read("sort").replace(/^-/, "")) ? read("sort") : DEFAULTS.sort,
  };
}

/** Return the pair of a link such as /#BTC-USD, or null if the fragment is not a pair. */
function readPairFragment() {
  try {
    const text = decodeURIComponent(location.hash.slice(1));
    return /^[^-\s]+-[^-\s]+$/.test(text) ? text.slice(0, TEXT_MAX) : null;
  } catch {
    return null;
  }
}

/** Return a view's URL. It keeps the page's path, which may include a proxy's prefix. */
export function formatViewUrl(view) {
  const url = new URL(location.href);
  url.hash = "";
  for (const [name, value] of Object.entries(DEFAULTS)) {
    if (view[name] === value) url.searchParams.delete(name);
    else url.searchParams.set(name, view[name]);
  }
  return url.href;
}

/** Make `link` show a round's time and lead to its evidence. See evidence.js. */
export function setRoundLink(link, state, ms, suffix = "") {
  const round = formatRound(ms);
  link.dataset.round = round;
  link.href = formatViewUrl({ ...DEFAULTS, pair: state.pair, round });
  link.title = "Explain this round";
  setText(link, formatTime(ms, getNow(state)) + suffix);
}

/** Name the pair in the URL without adding a history entry. */
export function pinPair(pair) {
  history.replaceState(history.state, "", formatViewUrl({ ...readView(), pair }));
}

/** Apply `change` to the view in the URL. Consecutive edits of the search share a history entry. */
export function writeView(change) {
  const url = formatViewUrl({ ...readView(), ...change });
  if (url === location.href) return;
  const isSearch = "q" in change;
  if (isSearch && history.state?.isSearch) history.replaceState({ isSearch }, "", url);
  else history.pushState({ isSearch }, "", url);
}
