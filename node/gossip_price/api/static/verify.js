// Verifies a signed price offline, in a browser or Node.js. It applies the rules of proofs/proof.py
// and makes no network requests. A copy needs every verify*.js file and vendor/noble-*.

import { findBands } from "./verify-bands.js";
import {
  ADDRESS,
  DOCUMENT_FIELDS,
  HASH,
  PRICE,
  checkId,
  checkProtocol,
  checkRange,
  checkReport,
  computeId,
  computeLeaf,
  computeRoot,
  formatAddress,
  fromHex,
  hashCanonical,
  isInRange,
  makeRootError,
  parsePrice,
  proveBand,
  readDocument,
  readSignatures,
  toHex,
  verifyQuorum,
  verifySignature,
} from "./verify-encoding.js";
import { openBook } from "./verify-epochs.js";
import { Undecided, Unproven } from "./verify-errors.js";
import {
  listOf,
  matchesTime,
  mayBeRounded,
  objectOf,
  readDecimal,
  readHex,
  readInteger,
  unchanged,
} from "./verify-input.js";

export {
  computeDocumentHash,
  computeHandover,
  computeId,
  computeLeaf,
  computePriceId,
  computeRoot,
  formatAddress,
  parsePrice,
  recover,
} from "./verify-encoding.js";
export { Undecided, Unproven };

/** Start of the year 10000 in Unix seconds. RFC 3339 cannot represent later times. */
const TIMESTAMP_END_S = 253_402_300_800;
/** Maximum length of a Merkle proof, which is enough for 50,000 pairs. */
const PROOF_HASHES_MAX = 16;

const readEdge = objectOf({ price: unchanged, proof: listOf(readHex) });
const readPrice = objectOf({
  id: readHex,
  pair: unchanged,
  price: unchanged,
  time: unchanged,
  observedAt: unchanged, // a copy of `time` in responses saved from releases up to 0.8.0
  networkId: readHex,
  report: objectOf({ epoch: readHex, round: readInteger, prices: readHex }),
  proof: listOf(readHex),
  band: objectOf({ low: readEdge, high: readEdge, confidence: unchanged }),
  signatures: readSignatures,
  observed: unchanged,
  document: readDocument,
});

/**
 * Verify `price`, a price object from the HTTP API, as history. This does not show that it is recent
 * or that its signers are still members; use verifyCurrentPrice for that.
 *
 * `trusted` lists trusted hashes. If it is empty, the price is checked only against the epoch
 * document that it includes. `epochs`, from /api/v1/epochs, links trusted epochs to other epochs.
 *
 * Returns {id, documentHash, epoch, needed, signers, isRelative, band}. Throws Unproven, or its
 * subclass Undecided if the JSON is incomplete or has lost information.
 */
export function verifyPrice(price, trusted = [], epochs = []) {
  return readingInput(() => prove(readPrice(price, "the price"), readTrust(trusted), epochs));
}

/**
 * Verify `price` as verifyPrice does, and check that it is recent and that its epoch is active.
 *
 * `trust` is a trusted hash or a list of them. `epochs` is a fresh epoch list; a handover that
 * it omits cannot be detected. `maxAge` is in seconds from the start of the round, by default twice
 * the epoch's interval plus 60. `now` is a Date, or milliseconds as from Date.now().
 *
 * Throws as verifyPrice does, or with the reason epoch_conflict, epoch_retired, too_old or
 * from_future. Throws TypeError if an argument other than the price is missing or invalid.
 */
export function verifyCurrentPrice(price, trust, epochs, options = {}) {
  const { maxAge, now = Date.now(), ...others } = options ?? {};
  if (typeof options !== "object" || Object.keys(others).length > 0)
    throw new TypeError("options: expected an object with maxAge or now, such as { maxAge: 90 }");
  const trusted = readTrust(trust ?? []);
  if (trusted.length === 0 || !trusted.every((one) => HASH.test(one)))
    throw new TypeError("trust: expected the hash of a trusted epoch, 0x and 64 hex digits");
  requireEpochs(epochs);
  if (maxAge !== undefined && !(typeof maxAge === "number" && maxAge >= 0))
    throw new TypeError(`maxAge: expected 0 or more seconds, got ${maxAge}`);
  const nowMs = now instanceof Date ? now.getTime() : now;
  if (!Number.isFinite(nowMs))
    throw new TypeError(`now: expected a Date or milliseconds, got ${now}`);
  return readingInput(() =>
    prove(readPrice(price, "the price"), trusted, epochs, { nowS: nowMs / 1000, maxAge }),
  );
}

/**
 * Return the set of epoch hashes that the `trusted` hashes vouch for, including themselves.
 *
 * Earlier epochs qualify because each document contains its predecessor's hash. A later epoch
 * qualifies if a quorum of its predecessor signed the handover to it, and to no other.
 */
export function findVouched(trusted, epochs) {
  const hashes = readTrust(trusted);
  const found = [...openBook(hashes, epochs).trusted];
  return new Set([...hashes, ...found.flatMap(([hash, { previous }]) => [hash, previous])]);
}

/** Return {hash, document} of the trusted epoch that starts last, or null if none is listed. */
export function findNewestTrusted(trust, epochs) {
  requireEpochs(epochs);
  const found = readingInput(() => [...openBook(readTrust(trust), epochs).trusted]);
  const [newest] = found.sort(([, one], [, other]) => other.start - one.start);
  return newest ? { hash: newest[0], document: structuredClone(newest[1]) } : null;
}

function requireEpochs(epochs) {
  if (typeof epochs !== "object" || epochs === null || "epochs" in epochs)
    throw new TypeError("epochs: expected the list in the `epochs` field of /api/v1/epochs");
}

const readTrust = (trust) =>
  Array.from(typeof trust === "string" && trust ? [trust] : trust, readHex);

function readingInput(read) {
  try {
    return read();
  } catch (error) {
    if (error instanceof Unproven) throw error;
    throw new Undecided("malformed", `the input is not a valid price: ${error.message}`);
  }
}

/** Verify a normalised price. `current` is {nowS, maxAge}, or undefined for history. */
function prove(given, trusted, epochs, current) {
  checkShape(given);
  const { report, networkId, signatures } = given;
  const document = given.document ?? openBook(trusted, epochs).getDocument(report.epoch);
  checkDocumentShape(document);
  const price = { ...given, document };
  const documentHash = hashCanonical(document);
  if (report.epoch !== documentHash) {
    throw new Unproven(
      "wrong_epoch",
      `the report belongs to epoch ${report.epoch}, but the included epoch has hash ${documentHash}`,
    );
  }
  if (document.networkId !== networkId) {
    throw new Unproven(
      "wrong_network",
      `the epoch belongs to another network, ${document.networkId}`,
    );
  }
  const book = trusted.length > 0 ? openBook(trusted, epochs, documentHash, document) : null;
  book?.checkValid(report);
  checkDocument(document);
  const unclearTime = checkTime(price);
  checkReport(price);
  const { leaf, roundedPrice } = checkAmount(price);
  const digest = computeId(report, networkId);
  checkId(price.id, digest, leaf);
  const signers = verifyQuorum(document, signatures, (one) =>
    verifySignature(digest, one.signer, one.signature),
  );
  // Last, so that lost information never hides an invalid signature.
  if (roundedPrice) throw roundedPrice;
  const band = price.band ? checkBand(price) : null;
  if (unclearTime) throw unclearTime;
  if (current) book.checkCurrent(report, current);
  return {
    id: price.id,
    documentHash,
    epoch: document.epoch,
    needed: document.minimumSigners,
    signers,
    isRelative: trusted.length === 0,
    band,
  };
}

const makeMalformedError = (field) =>
  new Undecided(
    "malformed",
    `${field} is missing or invalid; verify the JSON as the API returned it`,
  );

function requireField(condition, field) {
  if (!condition) throw makeMalformedError(field);
}

const areText = (...values) => values.every((one) => typeof one === "string");

const isProof = (proof) =>
  Array.isArray(proof) && proof.length <= PROOF_HASHES_MAX && proof.every((one) => HASH.test(one));

function checkShape({ id, networkId, pair, price, proof = [], band, report, signatures }) {
  requireField(HASH.test(id), "id");
  requireField(HASH.test(networkId), "networkId");
  requireField(typeof pair === "string", "pair");
  requireField(PRICE.test(readDecimal(price)), "price");
  requireField(report && typeof report === "object", "report");
  requireField(HASH.test(report.epoch), "report.epoch");
  requireField(isCount(report.round), "report.round");
  requireField(HASH.test(report.prices), "report.prices");
  requireField(isProof(proof), "proof");
  for (const edge of band ? [band.low, band.high] : [])
    requireField(PRICE.test(readDecimal(edge?.price)) && isProof(edge.proof), "band");
  requireField(PRICE.test(readDecimal(band?.confidence ?? 0)), "band");
  requireField(Array.isArray(signatures) && signatures.length <= 256, "signatures");
  requireField(signatures.every((one) => areText(one.signer, one.signature)), "signatures");
}

function checkDocumentShape(document) {
  for (const field of Object.keys(DOCUMENT_FIELDS))
    requireField(field in document, `document.${field}`);
  const areMembers = document.members.every((one) => areText(one.address, one.peerId));
  requireField(areMembers, "document.members");
}

const isCount = (value) => Number.isSafeInteger(value) && value >= 0;

/** Check the protocol version and the epoch parameters that the proof's safety depends on. */
function checkDocument(document) {
  const { epoch, members, minimumSigners, faulty, interval } = document;
  const fail = (detail) => {
    throw new Unproven("document_invalid", `epoch ${epoch}: ${detail}`);
  };
  checkProtocol(document);
  if (![epoch, minimumSigners, faulty, interval, document.start].every(isCount) || interval < 1)
    fail("numeric fields must be non-negative integers, and interval must be at least 1");
  if (minimumSigners < 1 || minimumSigners > members.length)
    fail("minimumSigners must be between 1 and the number of members");
  if (2 * minimumSigners <= members.length + faulty)
    fail("minimumSigners is too low to prevent two conflicting prices in one round");
  if (minimumSigners <= 2 * faulty)
    fail("minimumSigners must exceed 2 * faulty, or Byzantine members could set the price");
  const addresses = members.map(({ address }) => address);
  if (
    !addresses.every(
      (one) => ADDRESS.test(one) && formatAddress(fromHex(one.toLowerCase())) === one,
    )
  )
    fail("a member's address is invalid");
  if (new Set(addresses).size !== addresses.length) fail("a member is listed more than once");
}

/**
 * Check the price's Merkle proof and return {leaf}. If the price is a floating-point approximation
 * of the signed price, return the signed price's leaf and a `roundedPrice` error to throw later.
 */
function checkAmount({ report, pair, price, proof, observed }) {
  const getRoot = (amount) => toHex(computeRoot(computeLeaf(pair, amount), proof ?? []));
  const isSigned = (amount) => isInRange(amount) && getRoot(amount) === report.prices;
  const given = parsePrice(readDecimal(price));
  if (isSigned(given)) return { leaf: computeLeaf(pair, given) };
  // Go's omitempty drops the empty proof of a report's only price; any other proof is needed.
  if (proof === undefined) throw makeMalformedError("proof");
  const median = findMedian(observed);
  const exact = isSigned(median) ? readDecimal(`${median}e-18`) : null;
  if (mayBeRounded(price, exact)) {
    const cause =
      exact === null
        ? "does not match its proof, and may have lost digits as a floating-point number"
        : `is a floating-point approximation of the signed price ${exact}`;
    const fix = "fetch the price again and keep it a string";
    const roundedPrice = new Undecided("rounded_price", `${price} ${cause}; ${fix}`);
    if (exact === null) throw roundedPrice;
    return { leaf: computeLeaf(pair, median), roundedPrice };
  }
  checkRange(given, price);
  throw makeRootError(getRoot(given), report);
}

/** Return the band of a proven price. Its unsigned `confidence`, if present, must be correct. */
function checkBand(price) {
  const { low, high, confidence } = price.band;
  try {
    const edges = findBands(price.document.pairs).get(price.pair);
    const band = proveBand(price, edges, (leaf, proof) => toHex(computeRoot(leaf, proof)));
    if (readDecimal(confidence ?? band.confidence) === band.confidence) return band;
    throw new Unproven("wrong_band", `the band's edges give a confidence of ${band.confidence}`);
  } catch (error) {
    if (areText(low.price, high.price, confidence ?? "")) throw error;
    const fix = "fetch the price again and keep the band's values strings";
    throw new Undecided("rounded_price", `${error.message}, but digits may have been lost; ${fix}`);
  }
}

/** Return the median of the observations, which are not verified, or 0 if there are none. */
function findMedian(observed) {
  const amounts = (Array.isArray(observed) ? observed : [])
    .map((one) => readDecimal(one?.price))
    .filter((text) => PRICE.test(text))
    .map(parsePrice)
    .sort((one, other) => Number(one - other));
  const count = amounts.length;
  return count === 0 ? 0n : (amounts[(count - 1) >> 1] + amounts[count >> 1]) / 2n;
}

/** Check that the price's timestamps match its round. Return an error if one is ambiguous. */
function checkTime(price) {
  const { round } = price.report;
  let unclear;
  for (const name of ["time", "observedAt"].filter((one) => one in price)) {
    const matches = matchesTime(price[name], round);
    const detail = `${name} is ${price[name]}, but the round started at ${formatTimestamp(round)}`;
    if (matches === false) throw new Unproven("wrong_time", detail);
    const fix = "the format or time zone is unknown: use RFC 3339, or remove the field";
    if (matches === null) unclear ??= new Undecided("unclear_time", `${detail}; ${fix}`);
  }
  return unclear;
}

/** Format Unix seconds as RFC 3339, or return null after the year 9999. */
function formatTimestamp(s) {
  return s < TIMESTAMP_END_S ? `${new Date(1000 * s).toISOString().slice(0, 19)}Z` : null;
}
