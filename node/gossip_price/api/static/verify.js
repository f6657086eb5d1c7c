// Verifies a signed price offline, in a browser or Node.js. It applies the rules of core/proof.py
// to the encodings in docs/protocol.md and makes no network requests.

import { secp256k1 } from "./vendor/noble-curves/secp256k1.js";
import { keccak_256 } from "./vendor/noble-hashes/sha3.js";
import { bytesToHex, concatBytes, hexToBytes, utf8ToBytes } from "./vendor/noble-hashes/utils.js";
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

const REPORT_TYPE = "Report(bytes32 epoch,uint64 round,bytes32 prices)";
const HANDOVER_TYPE =
  "Handover(bytes32 epoch,bytes32 next,uint64 start,address[] signers,uint256 minimumSigners)";
const DOMAIN_TYPE = "EIP712Domain(string name,string version,bytes32 salt)";
const HASH = /^0x[0-9a-f]{64}$/;
const ADDRESS = /^0x[0-9a-fA-F]{40}$/;
/** Start of the year 10000 in Unix seconds. RFC 3339 cannot represent later times. */
const TIMESTAMP_END_S = 253_402_300_800;
const SIGNATURE = /^0x[0-9a-f]{130}$/;
/** A decimal price. The signed value is at most 2^96 - 1, in units of 10^-18. */
const PRICE = /^(\d{1,11})(?:\.(\d{1,18}))?$/;
const PRICE_MAX = 2n ** 96n - 1n;
/** The supported protocol versions. They differ only in the pair names that they allow. */
const PROTOCOLS = [1, 2];
/** Maximum length of a Merkle proof, which is enough for 50,000 pairs. */
const PROOF_HASHES_MAX = 16;
const HALF_ORDER = secp256k1.Point.Fn.ORDER / 2n;

/** Verification failed. `reason` is the same code that `gossip-price verify` reports. */
export class Unproven extends Error {
  constructor(reason, detail) {
    super(detail);
    this.reason = reason;
  }
}

/** The price could not be checked and may be valid. The message gives the cause and the fix. */
export class Undecided extends Unproven {}

const keccakText = (text) => keccak_256(utf8ToBytes(text));
const toHex = (bytes) => `0x${bytesToHex(bytes)}`;
const fromHex = (text) => hexToBytes(text.slice(2));
const word = (number) => hexToBytes(BigInt(number).toString(16).padStart(64, "0"));

/** Format a 20-byte address with its EIP-55 mixed-case checksum. */
export function formatAddress(bytes) {
  const digits = bytesToHex(bytes);
  const hash = bytesToHex(keccakText(digits));
  return `0x${[...digits].map((digit, at) => (parseInt(hash[at], 16) >= 8 ? digit.toUpperCase() : digit)).join("")}`;
}

const wordOfAddress = (address) => hexToBytes(address.slice(2).toLowerCase().padStart(64, "0"));

/** Return the EIP-712 digest of a struct in this network's domain, given its encoded values. */
function computeDigest(networkId, type, ...values) {
  const domain = keccak_256(
    concatBytes(
      keccakText(DOMAIN_TYPE),
      keccakText("gossip-price"),
      keccakText("1"),
      fromHex(networkId),
    ),
  );
  const content = keccak_256(concatBytes(keccakText(type), ...values));
  return keccak_256(concatBytes(Uint8Array.of(0x19, 0x01), domain, content));
}

/** Return a report's id, which is the 32-byte digest that members sign. */
export function computeId({ epoch, round, prices }, networkId) {
  return computeDigest(networkId, REPORT_TYPE, fromHex(epoch), word(round), fromHex(prices));
}

/** Return the 32-byte digest that an epoch's members sign to approve the next epoch. */
export function computeHandover({ epoch, next, start, signers, minimumSigners }, networkId) {
  const roster = keccak_256(concatBytes(...signers.map(wordOfAddress)));
  const values = [fromHex(epoch), fromHex(next), word(start), roster, word(minimumSigners)];
  return computeDigest(networkId, HANDOVER_TYPE, ...values);
}

/** Return a price's Merkle leaf. It is hashed twice so that an inner node cannot pose as a leaf. */
export function computeLeaf(pair, price) {
  const name = new Uint8Array(32);
  name.set(utf8ToBytes(pair));
  return keccak_256(keccak_256(concatBytes(name, word(price))));
}

/** Return the Merkle root for `leaf` and `proof`. Each pair of hashes is sorted before hashing. */
export function computeRoot(leaf, proof) {
  return proof.reduce((node, sibling) => {
    const [first, second] = [toHex(node), sibling].sort();
    return keccak_256(concatBytes(fromHex(first), fromHex(second)));
  }, leaf);
}

/** Return a price's id, which is the hash of its report id and Merkle leaf. */
export const computePriceId = (reportId, leaf) => keccak_256(concatBytes(reportId, leaf));

/** Parse a decimal string into the integer that members sign, in units of 10^-18. */
export function parsePrice(text) {
  const [, whole, part = ""] = PRICE.exec(text);
  return BigInt(whole + part.padEnd(18, "0"));
}

/**
 * Recover the signer's address from a 65-byte signature. Throws unless v is 27 or 28 and s is low.
 */
export function recover(digest, signature) {
  const v = signature[64];
  if (v !== 27 && v !== 28) throw new Error(`v must be 27 or 28, got ${v}`);
  if (BigInt(toHex(signature.slice(32, 64))) > HALF_ORDER)
    throw new Error("s is in the upper half of the curve order");
  const given = concatBytes(Uint8Array.of(v - 27), signature.slice(0, 64));
  const point = secp256k1.Signature.fromBytes(given, "recovered").recoverPublicKey(digest);
  return formatAddress(keccak_256(point.toBytes(false).slice(1)).slice(-20));
}

function readAddress(value) {
  const hex = readHex(value);
  return typeof hex === "string" && ADDRESS.test(hex) ? formatAddress(fromHex(hex)) : value;
}

/** The fields of an epoch document, in the canonical order used for hashing. */
const DOCUMENT_FIELDS = {
  protocol: readInteger,
  networkId: readHex,
  epoch: readInteger,
  previous: readHex,
  start: readInteger,
  interval: readInteger,
  minimumSigners: readInteger,
  faulty: readInteger,
  fallbackDelay: readInteger,
  skew: readInteger,
  settle: readInteger,
  settleCap: readInteger,
  maxDeviation: readInteger,
  pairs: listOf(unchanged),
  members: listOf(objectOf({ address: readAddress, peerId: unchanged })),
};
const readDocument = objectOf(DOCUMENT_FIELDS);
const readSignatures = listOf(objectOf({ signer: readAddress, signature: readHex }));
const readEpochs = listOf(objectOf({ document: readDocument, handover: readSignatures }));
const readPrice = objectOf({
  id: readHex,
  pair: unchanged,
  price: unchanged,
  time: unchanged,
  observedAt: unchanged,
  networkId: readHex,
  report: objectOf({ epoch: readHex, round: readInteger, prices: readHex }),
  proof: listOf(readHex),
  signatures: readSignatures,
  observed: unchanged,
  document: readDocument,
});

const hashCanonical = (document) => toHex(keccakText(JSON.stringify(document)));

/** Return an epoch document's hash, which is the Keccak-256 of its canonical JSON. */
export function computeDocumentHash(document) {
  return hashCanonical(readDocument(document, "document"));
}

/**
 * Verify `price`, a price object from the HTTP API.
 *
 * `trusted` lists trusted epoch hashes. If it is empty, the price is checked only against the epoch
 * document that it includes. `epochs`, from /api/v1/epochs, links trusted epochs to other epochs.
 *
 * Returns {id, documentHash, epoch, needed, signers, isRelative}. Throws Unproven, or its subclass
 * Undecided if the JSON is incomplete or has lost information.
 */
export function verifyPrice(price, trusted = [], epochs = []) {
  try {
    return prove(readPrice(price, "the price"), Array.from(trusted, readHex), epochs);
  } catch (error) {
    if (error instanceof Unproven) throw error;
    throw new Undecided("malformed", `the input is not a valid price: ${error.message}`);
  }
}

function prove(price, trusted, epochs) {
  const { report, document, networkId, signatures } = price;
  checkShape(price);
  const documentHash = hashCanonical(document);
  if (report.epoch !== documentHash) {
    throw new Unproven(
      "wrong_epoch",
      `the report belongs to epoch ${report.epoch}, but the included epoch document has hash ${documentHash}`,
    );
  }
  if (document.networkId !== networkId) {
    throw new Unproven(
      "wrong_network",
      `the epoch document belongs to another network, ${document.networkId}`,
    );
  }
  if (trusted.length > 0) checkEpoch(report, trusted, epochs);
  checkDocument(document);
  const unclearTime = checkTime(price);
  checkReport(price);
  const { leaf, roundedPrice } = checkAmount(price);
  const digest = computeId(report, networkId);
  const id = toHex(computePriceId(digest, leaf));
  if (price.id !== id)
    throw new Unproven("wrong_id", `the id does not match the content; expected ${id}`);
  const members = new Set(document.members.map(({ address }) => address));
  const signers = [];
  for (const { signer, signature } of signatures) {
    const address = verifySignature(digest, signer, signature);
    if (!members.has(address))
      throw new Unproven("unknown_signer", `${address} is not a member of epoch ${document.epoch}`);
    if (signers.includes(address))
      throw new Unproven("repeated_signer", `${address} appears more than once`);
    signers.push(address);
  }
  if (signers.length < document.minimumSigners) {
    throw new Unproven(
      "few_signers",
      `${signers.length} members signed, epoch ${document.epoch} needs ${document.minimumSigners}`,
    );
  }
  // Last, so that lost information never hides an invalid signature.
  if (roundedPrice || unclearTime) throw roundedPrice ?? unclearTime;
  return {
    id: price.id,
    documentHash,
    epoch: document.epoch,
    needed: document.minimumSigners,
    signers,
    isRelative: trusted.length === 0,
  };
}

/**
 * Return the set of epoch hashes that the `trusted` hashes vouch for, including themselves.
 *
 * Earlier epochs qualify because each document contains its predecessor's hash. A later epoch
 * qualifies if a quorum of its predecessor signed the handover.
 */
export function findVouched(trusted, epochs) {
  const endorsed = new Set(trusted);
  const known = indexEpochs(epochs);
  for (let hash of trusted) {
    while (known.has(hash)) {
      hash = known.get(hash).document.previous;
      endorsed.add(hash);
    }
  }
  const hasTrustedSuccessor = (hash) =>
    [...known].some(([one, { document }]) => endorsed.has(one) && document.previous === hash);
  const ends = [...endorsed].filter((hash) => known.has(hash) && !hasTrustedSuccessor(hash));
  while (ends.length > 0) {
    const end = ends.pop();
    const following = [...known.entries()].filter(
      ([next, { document }]) =>
        document.previous === end && hasHandedOver(known.get(end), next, document),
    );
    // If quorums signed handovers to two different successors, trust neither.
    if (following.length === 1) {
      endorsed.add(following[0][0]);
      ends.push(following[0][0]);
    }
  }
  return endorsed;
}

const indexEpochs = (epochs) =>
  new Map(readEpochs(epochs, "epochs").map((one) => [hashCanonical(one.document), one]));

/** Cache per epoch list, because handover signatures are costly to check for every price. */
const trustCache = new WeakMap();

function resolveTrust(trusted, epochs) {
  const key = [epochs.length, ...trusted].join();
  if (trustCache.get(epochs)?.key !== key) {
    const known = new Map([...indexEpochs(epochs)].map(([hash, one]) => [hash, one.document]));
    trustCache.set(epochs, { key, known, endorsed: findVouched(trusted, epochs) });
  }
  return trustCache.get(epochs);
}

/** Check that the report's epoch is trusted and had not expired by the report's round. */
function checkEpoch({ epoch, round }, trusted, epochs) {
  const { known, endorsed } = resolveTrust(trusted, epochs);
  if (!endorsed.has(epoch)) {
    throw new Unproven(
      "epoch_untrusted",
      `epoch ${epoch} is not linked to a trusted epoch; check the trusted hash and the epoch list`,
    );
  }
  for (const [later, { previous, start }] of known) {
    if (endorsed.has(later) && known.get(previous)?.previous === epoch && round >= start)
      throw new Unproven(
        "epoch_left",
        `the epoch is not valid for round ${round}, because two later epochs had started by then`,
      );
  }
}

function hasHandedOver({ document, handover = [] }, next, following) {
  const digest = computeHandover(
    {
      epoch: following.previous,
      next,
      start: following.start,
      signers: following.members.map(({ address }) => address),
      minimumSigners: following.minimumSigners,
    },
    document.networkId,
  );
  const members = new Set(document.members.map(({ address }) => address));
  const signers = new Set();
  for (const { signer, signature } of handover) {
    try {
      if (members.has(verifySignature(digest, signer, signature))) signers.add(signer);
    } catch {
      // Ignore an invalid signature, since the valid ones may still form a quorum.
    }
  }
  return signers.size >= document.minimumSigners;
}

function verifySignature(digest, signer, signature) {
  if (!SIGNATURE.test(signature))
    throw new Unproven("malformed", `the signature of ${signer} is not 0x and 130 hex digits`);
  let address;
  try {
    address = recover(digest, fromHex(signature));
  } catch (error) {
    throw new Unproven("bad_signature", `the signature of ${signer} is invalid: ${error.message}`);
  }
  if (address !== signer)
    throw new Unproven(
      "bad_signature",
      `the signature of ${signer} does not match this content and signer`,
    );
  return address;
}

const makeMalformedError = (field) =>
  new Undecided(
    "malformed",
    `${field} is missing or invalid; verify the JSON as the API returned it`,
  );

function checkShape({ id, networkId, pair, price, proof = [], report, signatures, document }) {
  const require = (condition, field) => {
    if (!condition) throw makeMalformedError(field);
  };
  require(HASH.test(id), "id");
  require(HASH.test(networkId), "networkId");
  require(typeof pair === "string", "pair");
  require(PRICE.test(readDecimal(price)), "price");
  require(report && typeof report === "object", "report");
  require(HASH.test(report.epoch), "report.epoch");
  require(isCount(report.round), "report.round");
  require(HASH.test(report.prices), "report.prices");
  require(Array.isArray(proof) && proof.length <= PROOF_HASHES_MAX, "proof");
  require(proof.every((one) => HASH.test(one)), "proof");
  require(Array.isArray(signatures) && signatures.length <= 256, "signatures");
  const areText = (...values) => values.every((one) => typeof one === "string");
  require(signatures.every((one) => areText(one.signer, one.signature)), "signatures");
  require(document, "document");
  for (const field of Object.keys(DOCUMENT_FIELDS)) require(field in document, `document.${field}`);
  require(document.members.every((one) => areText(one.address, one.peerId)), "document.members");
}

const isCount = (value) => Number.isSafeInteger(value) && value >= 0;

/** Check the protocol version and the epoch parameters that the proof's safety depends on. */
function checkDocument(document) {
  const { epoch, members, minimumSigners, faulty, interval, protocol } = document;
  const fail = (detail) => {
    throw new Unproven("document_invalid", `epoch ${epoch}: ${detail}`);
  };
  if (!PROTOCOLS.includes(protocol))
    throw new Unproven(
      "unknown_protocol",
      `epoch ${epoch} uses protocol ${protocol}, which this verifier does not support; upgrade it`,
    );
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
      (one) => ADDRESS.test(one) && formatAddress(hexToBytes(one.slice(2).toLowerCase())) === one,
    )
  )
    fail("a member's address is invalid");
  if (new Set(addresses).size !== addresses.length) fail("a member is listed more than once");
}

/** Check that the report and the pair belong to this epoch. */
function checkReport({ report, document, pair }) {
  if (report.round % document.interval !== 0)
    throw new Unproven(
      "round_misaligned",
      `round ${report.round} is not a multiple of the ${document.interval} s interval`,
    );
  if (report.round < document.start)
    throw new Unproven("epoch_not_started", `round ${report.round} is before the epoch's start`);
  if (!document.pairs.includes(pair))
    throw new Unproven("unknown_pair", `epoch ${document.epoch} has no pair ${pair}`);
}

/**
 * Check the price's Merkle proof and return {leaf}. If the price is a floating-point approximation
 * of the signed price, return the signed price's leaf and a `roundedPrice` error to throw later.
 */
function checkAmount({ report, pair, price, proof, observed }) {
  const isInRange = (amount) => amount >= 1n && amount <= PRICE_MAX;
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
  if (!isInRange(given))
    throw new Unproven("price_range", `price ${price} is outside 1 to 2^96 - 1 (units of 10^-18)`);
  throw new Unproven(
    "wrong_root",
    `the price and its proof lead to ${getRoot(given)}, the report has ${report.prices}`,
  );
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
