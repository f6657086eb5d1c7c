// Saves the chart's candles as a CSV file. Prices keep the node's exact decimal text.

import { make } from "./dom.js";

const COLUMNS = ["time", "pair", "open", "high", "low", "close", "count"];
/** A browser may read the file only after the user has confirmed the download. */
const KEEP_MS = 60_000;

/** Download a history that has loaded; see candles.js. */
export function downloadCsv({ pair, range, loaded }) {
  const records = loaded.candles.map((candle) => ({ ...candle, pair }));
  const rows = records.map((record) => COLUMNS.map((column) => formatField(record[column])));
  const lines = [COLUMNS, ...rows].map((row) => `${row.join(",")}\r\n`);
  const href = URL.createObjectURL(new Blob(lines, { type: "text/csv" }));
  const loadedAt = new Date(1000 * loaded.toS).toISOString().replace(/[-:]|\.\d+/g, "");
  const warning = loaded.isComplete ? "" : "-incomplete";
  make("a", { href, download: `${pair}-last-${range.name}-${loadedAt}${warning}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEEP_MS);
}

/** Quote anything but a time, pair or number, with an apostrophe so that it cannot be a formula. */
function formatField(value) {
  const text = String(value);
  return /^\w[\w.:-]*$/.test(text) ? text : `"'${text.replaceAll('"', '""')}"`;
}
