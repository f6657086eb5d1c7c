// Display formatting. Times are in UTC, so that users in every time zone see the same round times.

/** Abbreviate an address or id to its first six and last four characters. */
export function shorten(hex) {
  return hex.length > 12 ? `${hex.slice(0, 6)}…${hex.slice(-4)}` : hex;
}

/** Maximum number of de-emphasised trailing digits in a displayed price. */
const TAIL_MAX = 6;
/** An ellipsis needs the room of this many digits. */
export const ELLIPSIS_DIGITS = 2;

const groupDigits = (whole) => whole.replace(/\B(?=(\d{3})+$)/g, ",");

/** Split a decimal string into its prominent leading digits and its tail, which ends in … if it is cut. */
export function splitPrice(text) {
  const [whole, fraction = ""] = text.split(".");
  const grouped = groupDigits(whole);
  // For prices below 1, the head extends to the second significant digit.
  const lead = whole === "0" ? Math.max(2, fraction.search(/[1-9]/) + 2) : 2;
  const head = fraction.slice(0, lead);
  const rest = fraction.slice(lead).replace(/0+$/, "");
  const tail = rest.length > TAIL_MAX ? `${rest.slice(0, TAIL_MAX - ELLIPSIS_DIGITS)}…` : rest;
  return { head: head === "" ? grouped : `${grouped}.${head}`, tail };
}

export function formatPrice(text) {
  const { head, tail } = splitPrice(text);
  return head + tail;
}

/** Format a price for an overview: six significant digits (five below 1), at least two decimals. */
export function formatShortPrice(text) {
  const price = Number(text);
  const digits = price < 1 ? 5 : 6;
  const decimals = Math.min(18, Math.max(2, digits - 1 - Math.floor(Math.log10(price))));
  const [whole, fraction] = price.toFixed(decimals).split(".");
  return `${groupDigits(whole)}.${fraction}`;
}

/** Return a function that formats decimal strings with enough decimals to show `smallest`. */
export function makeFormatter(smallest) {
  const digits = smallest < 1000 ? Math.min(18, Math.max(2, 1 - Math.floor(Math.log10(smallest)))) : 0;
  return new Intl.NumberFormat("en", { minimumFractionDigits: digits, maximumFractionDigits: digits }).format;
}

/** Parse a decimal string into an exact BigInt in units of 10^-18. */
export function parseUnits(text) {
  const [whole, part = ""] = text.split(".");
  return BigInt(whole + part.padEnd(18, "0"));
}

export function formatUnits(units) {
  const digits = String(units).padStart(19, "0");
  return `${digits.slice(0, -18)}.${digits.slice(-18)}`.replace(/\.?0+$/, "");
}

/** Prefix the formatted size of `value` with its sign, unless the size was rounded to zero. */
const addSign = (value, size) => (Number(size) === 0 ? size : `${value < 0 ? "−" : "+"}${size}`);

/** Format a ratio as a signed percentage, such as +0.02 %, −5.1 % or 0.00 %. */
export function formatRatio(ratio) {
  const percent = Math.abs(100 * ratio);
  return `${addSign(ratio, percent.toFixed(percent < 1 ? 2 : 1))}\u00a0%`;
}

/** Format the relative width of a price range, such as 2.35 %. */
export const formatSpread = (ratio) => `${(100 * ratio).toFixed(2)}\u00a0%`;

/** Format a confidence relative to its price. It never rounds to zero, which would claim certainty. */
export const formatConfidence = (ratio) => (ratio < 1e-4 ? `<${formatSpread(1e-4)}` : formatSpread(ratio));

/** Format basis points as a percentage without trailing zeros, such as 1 % or 0.25 %. */
export const formatBasisPoints = (points) => `${points / 100}\u00a0%`;

const pad = (number) => String(number).padStart(2, "0");

/** Format a UTC time as 17:05:00, preceded by the date if that differs from the date of `nowMs`. */
export function formatTime(ms, nowMs = ms) {
  if (Number.isNaN(ms)) return "unknown time";
  const date = new Date(ms);
  const clock = [date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds()].map(pad).join(":");
  const day = date.toISOString().slice(0, 10);
  return day === new Date(nowMs).toISOString().slice(0, 10) ? clock : `${day} ${clock}`;
}

/** A date, a time and a zone. A URL's query decodes the zone's unescaped plus sign as a space. */
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d)?)(?:\.\d+)? ?(?:Z|UTC|([-+ ])(\d\d)(?::?(\d\d))?)$/i;

/** Parse a time in RFC 3339 or as psql prints it, to whole seconds. Returns Unix milliseconds, or NaN. */
export function parseTime(text) {
  const [, date, clock, sign, hours = "00", minutes = "00"] = TIME.exec(text.trim()) ?? [];
  // Date.parse accepts 30 February.
  if (!new Date(date).toJSON()?.startsWith(date)) return NaN;
  return Date.parse(`${date}T${clock}${sign === "-" ? "-" : "+"}${hours}:${minutes}`);
}

/** Format a UTC time like `formatTime`, but without seconds. */
export const formatMinute = (ms, nowMs = ms) => formatTime(ms, nowMs).slice(0, -3);

/** Format a duration in its two largest units: 12 s, 3 min 5 s, 2 h 10 min, 4 d 3 h. */
export function formatDuration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 60) return `${s}\u00a0s`;
  const units = [
    ["d", 86_400],
    ["h", 3600],
    ["min", 60],
    ["s", 1],
  ];
  const first = units.findIndex(([, size]) => s >= size);
  const [[name, size], next] = [units[first], units[first + 1]];
  const rest = Math.floor((s % size) / next[1]);
  const whole = `${Math.floor(s / size)}\u00a0${name}`;
  return rest === 0 ? whole : `${whole} ${rest}\u00a0${next[0]}`;
}

/** Format an age in steps of five seconds, because a constantly changing table is hard to read. */
export function formatAgo(ms) {
  return ms < 10_000 ? "just now" : `${formatDuration(5000 * Math.round(ms / 5000))} ago`;
}

/** Format a clock offset, such as +12 ms or −1.4 s. */
export function formatOffset(ms) {
  const size = Math.abs(ms);
  return size < 1000
    ? `${addSign(ms, size.toFixed(0))}\u00a0ms`
    : `${addSign(ms, (size / 1000).toFixed(1))}\u00a0s`;
}

/** Format a count with its noun, such as 1 member or 4 members. */
export const formatPlural = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

/** Abbreviate a large count: 12345 becomes 12.3k. */
export function formatCount(count) {
  if (count < 1000) return String(count);
  return count < 1e6 ? `${(count / 1e3).toPrecision(3)}k` : `${(count / 1e6).toPrecision(3)}M`;
}
