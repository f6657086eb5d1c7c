// Plots candles as a line of closing prices, with a band from low to high and shaded gaps.
// A dashed line leads on to the latest price if no candle has it yet.

import uPlot from "./vendor/uplot/dist/uPlot.esm.js";
import { find, setText } from "./dom.js";
import { formatMinute, formatPlural, formatShortPrice, formatTime } from "./format.js";

const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86_400;
/** A nominal month, which stands for a calendar month in `TICK_STEPS_S`. */
const MONTH_S = 30 * DAY_S;
/** The possible distances between time ticks. None is below a minute, the shortest candle. */
const TICK_STEPS_S = [
  ...[1, 2, 5, 10, 15, 30].map((minutes) => minutes * MINUTE_S),
  ...[1, 2, 3, 4, 6, 8, 12].map((hours) => hours * HOUR_S),
  ...[1, 2, 3, 5, 7, 10, 15].map((days) => days * DAY_S),
  ...[1, 2, 3, 4, 6, 12].map((months) => months * MONTH_S),
];
const TICK_SPACE_PX = 56;
/** Less than half, because the next possible step can be over twice as long as necessary. */
const TICK_SPACE_SHARE_MAX = 0.45;
/** The smallest distance between price ticks that uPlot supports. */
const PRICE_STEP_MIN = 1e-16;
const PRICE_GAP_PX = 8;
const AXIS_FONT = "12px Inter, system-ui, sans-serif";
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

/** Plot the candles with their {runs, gaps, stepS, settledS, tip}, or remove the chart if `series` is null. */
export function drawChart(series) {
  shown = series;
  if (series === null) {
    removePlot();
    return;
  }
  const { runs, gaps, stepS, toS, settledS, tip } = series;
  // The open candle leaves room for the tip.
  const endS = tip === null ? toS : settledS;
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
    font: AXIS_FONT,
    ticks: { show: false },
    border: { show: false },
  };
  const dot = { show: true, size: 6, fill: line, stroke: line };
  const filterEnd = (hasTip) => () => ((shown?.tip !== null) === hasTip ? [points.length - 1] : []);
  return new uPlot(
    {
      ...measure(box),
      legend: { show: false },
      cursor: {
        y: false,
        drag: { x: false, y: false },
        points: { size: 8, stroke: line, fill: line },
      },
      scales: { x: { time: false, range: findTimeRange }, y: { range: padRange } },
      padding: [10, 0, 0, 16],
      axes: [
        {
          ...axis,
          grid: { show: false },
          space: findTickSpace,
          size: 30,
          incrs: TICK_STEPS_S,
          splits: (_chart, _axis, fromS, toS, stepS) => findTimeTicks(fromS, toS, stepS),
          values: (_chart, ticks, _axis, _space, stepS) => formatTimeTicks(ticks, stepS),
        },
        {
          ...axis,
          side: 1,
          gap: PRICE_GAP_PX,
          grid: { stroke: grid, width: 1 },
          space: 44,
          size: measurePriceAxis,
          values: (_chart, ticks, _axis, _space, step) => formatPriceTicks(ticks, step),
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
  const margin = Math.max(0.08 * (high - low), 0.00005 * high, PRICE_STEP_MIN);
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

/** Return the least distance between time ticks, reduced so that a narrow axis still has one. */
function findTickSpace(_chart, _axis, _fromS, _toS, widthPx) {
  return Math.min(TICK_SPACE_PX, TICK_SPACE_SHARE_MAX * widthPx);
}

/**
 * Return the multiples of `stepS` in a range, or for longer steps the starts of calendar months.
 *
 * uPlot's own time ticks use the browser's time zone, and miss midnight UTC after a clock change.
 */
function findTimeTicks(fromS, toS, stepS) {
  if (stepS < MONTH_S) return findMultiples(fromS, toS, stepS);
  const months = stepS / MONTH_S;
  return findMultiples(fromS, toS, DAY_S).filter((timeS) => {
    const date = new Date(1000 * timeS);
    return date.getUTCDate() === 1 && date.getUTCMonth() % months === 0;
  });
}

function findMultiples(from, to, step) {
  const multiples = [];
  for (let value = Math.ceil(from / step) * step; value <= to; value += step) multiples.push(value);
  return multiples;
}

/** Label each tick with its time, or at midnight with its day, or in long ranges with its month. */
function formatTimeTicks(ticks, stepS) {
  return ticks.map((timeS) => {
    if (timeS % DAY_S !== 0) return formatMinute(1000 * timeS);
    const date = new Date(1000 * timeS);
    const month = MONTHS[date.getUTCMonth()];
    if (stepS < MONTH_S) return `${date.getUTCDate()} ${month}`;
    return date.getUTCMonth() === 0 ? String(date.getUTCFullYear()) : month;
  });
}

/** Label each tick with as many decimals as `step` has, so that no label is rounded. */
function formatPriceTicks(ticks, step) {
  const [, fraction = ""] = step.toLocaleString("en", { maximumFractionDigits: 18 }).split(".");
  const decimals = { minimumFractionDigits: fraction.length, maximumFractionDigits: fraction.length };
  return ticks.map((price) => price.toLocaleString("en", decimals));
}

/** Return the width that the price labels need. uPlot first asks without any labels. */
function measurePriceAxis({ ctx }, labels) {
  ctx.save();
  ctx.font = AXIS_FONT;
  const widths = (labels ?? []).map((label) => ctx.measureText(label).width);
  ctx.restore();
  return 2 * PRICE_GAP_PX + Math.max(0, ...widths);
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
  return `${time} · ${from} to ${to} · Close ${last} · ${formatPlural(count, "price")}`;
}

/** Recreate the chart so that it uses the current theme's colours. */
function recolour() {
  removePlot();
  drawChart(shown);
}

addEventListener("themechange", recolour);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", recolour);
new ResizeObserver(() => plot?.setSize(measure(find("chart")))).observe(find("chart"));
