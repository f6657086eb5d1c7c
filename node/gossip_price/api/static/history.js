// The price history panel: the range buttons, the chart, its summary and its load status.

import { findRuns, findSettledEnd, findTip, RANGES, syncHistory } from "./candles.js";
import { importWithRetry } from "./connection.js";
import { downloadCsv } from "./csv.js";
import { find, make, setText } from "./dom.js";
import { formatDuration, formatMinute, formatRatio, formatShortPrice } from "./format.js";
import { findQuotable } from "./model.js";

/** The chart library is large, so it loads separately and does not delay the first price. */
let chart = null;
let hasChartFailed = false;
let drawn = null;

const hasCandles = ({ loaded }) => loaded?.candles.length > 0;

export function setUpHistory(state, changeView) {
  for (const [range, { name }] of RANGES) {
    const label = `${range}: last ${name}`;
    const button = make("button", { type: "button", value: range, "aria-label": label }, range);
    button.addEventListener("click", () => changeView({ range }));
    find("ranges").append(button);
  }
  find("download").addEventListener("click", () => {
    syncHistory(state); // the latest selection may not have been drawn yet
    if (hasCandles(state.history)) downloadCsv(state.history);
  });
  importWithRetry(() => import("./chart.js"))
    .then(
      (module) => (chart = module),
      () => (hasChartFailed = true),
    )
    .then(state.redraw);
}

export function drawHistory(state) {
  syncHistory(state);
  for (const button of find("ranges").children)
    button.setAttribute("aria-pressed", String(button.value === state.view.range));
  if (state.history === null) return;
  const { pair, range, loaded, problem } = state.history;
  setText(find("chart-title"), `${pair} price history`);
  setText(find("chart-period"), `Low to high per ${range.period}`);
  setText(find("chart-empty"), describeEmpty(state.history));
  setText(find("chart-problem"), describeProblem(state.history));
  find("chart").setAttribute("aria-busy", String(loaded === null && problem === null));
  find("download").disabled = !hasCandles(state.history);
  const tip = loaded && findTip(loaded, findQuotable(state, pair));
  const tipKey = JSON.stringify(tip);
  if (drawn?.loaded === loaded && drawn.chart === chart && drawn.tipKey === tipKey) return;
  drawn = { loaded, chart, tipKey };
  const series = hasCandles(state.history) ? findRuns(loaded, range, state.network) : null;
  const summary = series ? summarize(loaded.candles, tip) : "";
  setText(find("chart-summary"), summary);
  setText(find("chart-coverage"), series ? describeCoverage(loaded, range, series.gaps) : "");
  find("chart-gaps").hidden = !series?.gaps.length;
  const settledS = loaded && findSettledEnd(loaded, state.network);
  chart?.drawChart(series && { ...series, ...loaded, stepS: range.stepS, settledS, tip });
}

/** Return the text that takes the place of the chart, or "" if there is a chart. */
function describeEmpty({ range, loaded, problem }) {
  if (hasChartFailed) return "The chart failed to load. Reload the page.";
  if (loaded === null) return problem === null ? "Loading…" : "History is unavailable";
  if (loaded.candles.length > 0) return "";
  return loaded.isComplete ? `No settled prices in the last ${range.name}` : "History is unavailable";
}

function describeProblem({ loaded, problem }) {
  if (problem !== null) {
    const failure = loaded === null ? "History failed to load" : "History may be out of date";
    return `${failure}: ${problem}. Retrying automatically.`;
  }
  if (loaded === null || loaded.isComplete) return "";
  return `History is incomplete: ${loaded.detail ?? "the node could not read all prices"}.`;
}

function summarize(settled, tip) {
  const candles = tip ? [...settled, { low: tip.price, high: tip.price, close: tip.price }] : settled;
  const sortBy = (field) => candles.map((one) => one[field]).sort((a, b) => a - b);
  const [low, high] = [sortBy("low")[0], sortBy("high").at(-1)].map(formatShortPrice);
  const change = formatRatio(candles.at(-1).close / candles[0].open - 1);
  const last = formatShortPrice(candles.at(-1).close);
  return `Low\u00a0${low} · High\u00a0${high} · Last\u00a0${last} · Change\u00a0${change}`;
}

/** Describe the parts of the range that have no prices. */
function describeCoverage({ candles, isComplete, fromS, toS }, { stepS }, gaps) {
  const sentences = [];
  const [{ startS }] = candles;
  if (startS - fromS > stepS) {
    const missing = isComplete ? "No prices" : "Nothing loaded";
    sentences.push(`${missing} before ${formatMinute(1000 * startS, 1000 * toS)} UTC.`);
  }
  if (gaps.length > 0) {
    const total = formatDuration(1000 * gaps.reduce((sum, [from, to]) => sum + to - from, 0));
    sentences.push(`${gaps.length} ${gaps.length === 1 ? "gap" : "gaps"} (${total}).`);
  }
  return sentences.join(" ");
}
