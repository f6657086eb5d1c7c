// The digests, hashes and signatures of docs/protocol.md, an epoch's encoding, and the
// checks of VERIFY-2 that verify.js and the client share. A failed check throws Unproven.

import { secp256k1 } from "./vendor/noble-curves/secp256k1.js";
import { keccak_256 } from "./vendor/noble-hashes/sha3.js";
import { bytesToHex, concatBytes, hexToBytes, utf8ToBytes } from "./vendor/noble-hashes/utils.js";
import { Unproven } from "./verify-errors.js";
import { listOf, objectOf, readDecimal, readHex, readInteger, unchanged } from "./verify-input.js";

const REPORT_TYPE = "Report(bytes32 epoch,uint64 round,bytes32 prices)";
const HANDOVER_TYPE =
  "Handover(bytes32 epoch,bytes32 next,uint64 start,address[] signers,uint256 minimumSigners)";
const DOMAIN_TYPE = "EIP712Domain(string name,string version,bytes32 salt)";
export const HASH = /^0x[0-9a-f]{64}$/;
export const ADDRESS = /^0x[0-9a-fA-F]{40}$/;
export const SIGNATURE = /^0x[0-9a-f]{130}$/;
/** A decimal price. The signed value is at most 2^96 - 1, in units of 10^-18. */
export const PRICE = /^(\d{1,11})(?:\.(\d{1,18}))?$/;
const PRICE_MAX = 2n ** 96n - 1n;
/** The supported protocol versions. They differ only in the pair names that they allow. */
const PROTOCOLS = [1, 2];
const HALF_ORDER = secp256k1.Point.Fn.ORDER / 2n;

const keccakText = (text) => keccak_256(utf8ToBytes(text));
export const toHex = (bytes) => `0x${bytesToHex(bytes)}`;
export const fromHex = (text) => hexToBytes(text.slice(2));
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

/** Return the parent of two Merkle nodes, given in hex and in any order. */
export const hashPair = (one, other) =>
  keccak_256(fromHex(one < other ? one + other.slice(2) : other + one.slice(2)));

/** Return the Merkle root for `leaf` and `proof`. */
export function computeRoot(leaf, proof) {
  return proof.reduce((node, sibling) => hashPair(toHex(node), sibling), leaf);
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

/** The fields of an epoch, in the canonical order used for hashing. */
export const DOCUMENT_FIELDS = {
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
export const readDocument = objectOf(DOCUMENT_FIELDS);
export const readSignatures = listOf(objectOf({ signer: readAddress, signature: readHex }));

export const hashCanonical = (document) => toHex(keccakText(JSON.stringify(document)));

/** Return an epoch's hash, which is the Keccak-256 of its canonical JSON. */
export function computeDocumentHash(document) {
  return hashCanonical(readDocument(document, "document"));
}

/** Return the address that signed `digest`, which must be `signer`. Throws Unproven. */
export function verifySignature(digest, signer, signature) {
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

export function checkProtocol({ epoch, protocol }) {
  if (!PROTOCOLS.includes(protocol))
    throw new Unproven(
      "unknown_protocol",
      `epoch ${epoch} uses protocol ${protocol}, which this verifier does not support; upgrade it`,
    );
}

/** Check that the report and the pair belong to this epoch. */
export function checkReport({ report, document, pair }) {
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

export const isInRange = (amount) => amount >= 1n && amount <= PRICE_MAX;

/** Check the `amount` of a price that was given as `written`. */
export function checkRange(amount, written) {
  if (!isInRange(amount))
    throw new Unproven(
      "price_range",
      `price ${written} is outside 1 to 2^96 - 1 (units of 10^-18)`,
    );
}

export const makeRootError = (root, { prices }) =>
  new Unproven("wrong_root", `the price and its proof lead to ${root}, the report has ${prices}`);

/**
 * Return {low, high, confidence} for the well-formed band of a proven price (VERIFY-5). `edges` is
 * the pair's entry in findBands, and `findRoot` returns a root in hex. Throws Unproven.
 */
export function proveBand({ pair, price, band, report }, edges, findRoot) {
  if (!edges) throw new Unproven("wrong_band", `${pair} has no band in this price's epoch`);
  const [low, high] = ["low", "high"].map((side) => {
    const amount = parsePrice(readDecimal(band[side].price));
    const root = findRoot(computeLeaf(edges[side], amount), band[side].proof);
    if (isInRange(amount) && root === report.prices) return amount;
    throw new Unproven("wrong_band", `the band's edge ${edges[side]} is not in the report`);
  });
  const middle = parsePrice(readDecimal(price));
  const distances = [middle - low, low - middle, middle - high, high - middle];
  const confidence = distances.reduce((one, other) => (one > other ? one : other));
  const format = (amount) => readDecimal(`${amount}e-18`);
  return { low: format(low), high: format(high), confidence: format(confidence) };
}

export function checkId(claimed, digest, leaf) {
  const id = toHex(computePriceId(digest, leaf));
  if (claimed !== id)
    throw new Unproven("wrong_id", `the id does not match the content; expected ${id}`);
}

/** Return the signers, which must be a quorum. `verify` returns the signer of one signature. */
export function verifyQuorum(document, signatures, verify) {
  const members = new Set(document.members.map(({ address }) => address));
  const signers = [];
  for (const one of signatures) {
    const address = verify(one);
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
  return signers;
}
