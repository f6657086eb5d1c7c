// Plots candles as a line of closing prices, with a band from low to high and shaded gaps.
// A dashed line leads on to the latest price if no candle has it yet.

import uPlot from "./vendor/uplot/dist/uPlot.esm.js";
import { find, setText } from "./dom.js";
import { formatMinute, formatShortPrice, formatTime } from "./format.js";

const DAY_S = 86_400;
const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");
/** The least part of a range that the time axis covers. */
const RANGE_SHARE_MIN = 0.1;
let plot = null;
let shown = null;
/** The plotted points, as {timeS, price, candle}. A point without a candle breaks the line. */
let points = [];

/** Resolve a CSS colour variable for the current theme. */
function readColour(name) {
  const probe = document.createElement("i");
  probe.style.color = `var(--${name})`;
  document.body.append(probe);
  const colour = getComputedStyle(probe).color;
  probe.remove();
  return colour;
}

/** Plot the candles with their {runs, gaps, stepS, tip}, or remove the chart if `series` is null. */
export function drawChart(series) {
  shown = series;
  if (series === null) {
    removePlot();
    return;
  }
  const { runs, gaps, stepS, toS, newestRound, tip } = series;
  // The open candle ends at its latest price, which leaves room for the tip.
  const endS = tip === null ? toS : Math.max(newestRound, runs.at(-1).at(-1).startS);
  points = runs.flatMap((run) => [
    { timeS: run[0].startS - 1 },
    { timeS: run[0].startS, price: run[0].open, candle: run[0] },
    ...run.map((candle) => {
      const timeS = Math.max(candle.startS + 1, Math.min(candle.startS + stepS, endS));
      return { timeS, price: candle.close, candle };
    }),
  ]);
  const last = points.at(-1);
  if (tip !== null) points.push({ timeS: Math.max(tip.timeS, last.timeS + 1), price: tip.price });
  const isJoined = tip !== null && !gaps.some(([from]) => from >= last.timeS);
  const isDashed = (point) => (point === last ? isJoined : !point.candle && point.price);
  const column = (read) => points.map((point) => (point.candle ? Number(read(point)) : null));
  const data = [
    points.map(({ timeS }) => timeS),
    column(({ price }) => price),
    column(({ candle }) => candle.low),
    column(({ candle }) => candle.high),
    points.map((point) => (isDashed(point) ? Number(point.price) : null)),
  ];
  if (plot === null) plot = makePlot(data);
  else plot.setData(data);
}

function removePlot() {
  plot?.destroy();
  plot = null;
  setText(find("readout"), "");
}

function makePlot(data) {
  const box = find("chart");
  const [line, band, ink, grid, gap] = ["accent", "band", "ink-2", "rule", "gap"].map(readColour);
  const axis = {
    stroke: ink,
    font: "12px Inter, system-ui, sans-serif",
    ticks: { show: false },
    border: { show: false },
  };
  const dot = { show: true, size: 6, fill: line, stroke: line };
  const filterEnd = (hasTip) => () => ((shown?.tip !== null) === hasTip ? [points.length - 1] : []);
  return new uPlot(
    {
      ...measure(box),
      tzDate: (s) => uPlot.tzDate(new Date(s * 1000), "UTC"),
      legend: { show: false },
      cursor: {
        y: false,
        drag: { x: false, y: false },
        points: { size: 8, stroke: line, fill: line },
      },
      scales: { x: { time: true, range: findTimeRange }, y: { range: padRange } },
      padding: [10, 0, 0, 16],
      axes: [
        {
          ...axis,
          grid: { show: false },
          space: 56,
          size: 30,
          values: (_, splits) => splits.map(formatTimeTick),
        },
        {
          ...axis,
          side: 1,
          gap: 8,
          grid: { stroke: grid, width: 1 },
          space: 44,
          size: (_, values) => 16 + 7.2 * Math.max(4, ...(values ?? []).map((one) => one.length)),
          values: (_, splits) => formatTicks(splits),
        },
      ],
      series: [
        {},
        { stroke: line, width: 1.75, cap: "round", points: { ...dot, filter: filterEnd(false) } },
        { stroke: "transparent", points: { show: false } },
        { stroke: "transparent", points: { show: false } },
        { stroke: line, width: 1.5, dash: [3, 3], points: { ...dot, filter: filterEnd(true) } },
      ],
      bands: [{ series: [3, 2], fill: band }],
      hooks: { setCursor: [showReadout], drawClear: [(chart) => shadeGaps(chart, gap)] },
    },
    data,
    box,
  );
}

/** The time axis ends now. It covers the whole range unless the history is known to be shorter. */
function findTimeRange() {
  const { candles, isComplete, fromS } = shown;
  const toS = Math.max(shown.toS, points.at(-1).timeS);
  if (!isComplete) return [fromS, toS];
  return [Math.min(candles[0].startS, toS - RANGE_SHARE_MIN * (toS - fromS)), toS];
}

/** Leave room above and below the prices, also if they are constant. */
function padRange(_, low, high) {
  const margin = Math.max(0.08 * (high - low), 0.00005 * high);
  return [Math.max(0, low - margin), high + margin];
}

function shadeGaps(chart, colour) {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.fillStyle = colour;
  for (const gap of shown?.gaps ?? []) {
    const [left, right] = gap.map((timeS) => chart.valToPos(timeS, "x", true));
    ctx.fillRect(left, bbox.top, Math.max(1, right - left), bbox.height);
  }
  ctx.restore();
}

/** Label a tick with its time, or at midnight with its day, or in long ranges with its month. */
function formatTimeTick(timeS, _, splits) {
  const date = new Date(1000 * timeS);
  if (timeS % DAY_S !== 0) return formatMinute(1000 * timeS);
  const month = MONTHS[date.getUTCMonth()];
  if (!(splits[1] - splits[0] >= 28 * DAY_S)) return `${date.getUTCDate()} ${month}`;
  return date.getUTCMonth() === 0 ? String(date.getUTCFullYear()) : month;
}

/** Format axis labels with enough decimals to distinguish adjacent ticks. */
function formatTicks(splits) {
  const step = Math.abs((splits[1] ?? 1) - (splits[0] ?? 0)) || 1;
  const decimals = Math.min(18, Math.max(0, Math.ceil(-Math.log10(step) + 0.001)));
  return splits.map((value) =>
    value.toLocaleString("en", {
      minimumFractionDigits: decimals,
      maximumFractionDigits: decimals,
    }),
  );
}

const measure = (box) => ({ width: Math.max(200, box.clientWidth), height: box.clientHeight });

function showReadout(chart) {
  const { idx, left } = chart.cursor;
  const point = points[idx ?? -1];
  let text = "";
  if (shown?.tip && point === points.at(-1)) {
    const time = formatTime(1000 * shown.tip.timeS, 1000 * shown.toS);
    text = `${time} · Latest price ${formatShortPrice(point.price)}`;
  } else if (point !== undefined) {
    const timeS = chart.posToVal(left, "x");
    const candle = shown.candles.findLast(({ startS }) => startS <= timeS);
    const isInGap = shown.gaps.some(([from, to]) => from <= timeS && timeS < to);
    text = candle === undefined || isInGap ? "No prices at this time" : describeCandle(candle);
  }
  setText(find("readout"), text);
}

function describeCandle({ startS, low, high, close, count }) {
  const start = formatMinute(1000 * startS, 1000 * shown.toS);
  const time = shown.stepS === DAY_S ? new Date(1000 * startS).toISOString().slice(0, 10) : start;
  const [from, to, last] = [low, high, close].map(formatShortPrice);
  const prices = `${count.toLocaleString("en")} ${count === 1 ? "price" : "prices"}`;
  return `${time} · ${from} to ${to} · Close ${last} · ${prices}`;
}

/** Recreate the chart so that it uses the current theme's colours. */
function recolour() {
  removePlot();
  drawChart(shown);
}

addEventListener("themechange", recolour);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", recolour);
new ResizeObserver(() => plot?.setSize(measure(find("chart")))).observe(find("chart"));
