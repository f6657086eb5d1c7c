// Verifies the proof and signatures of a well-formed price (VERIFY-2).
//
// The prices of a report share most of that work. Only pure functions are cached, by all of their
// input, so an earlier price never changes the result for a later one.

import { prepareUpdate } from "./client-calldata.js";
import { getBands } from "./client-prices.js";
import {
  ADDRESS,
  SIGNATURE,
  checkId,
  checkRange,
  checkReport,
  computeId,
  computeLeaf,
  formatAddress,
  fromHex,
  hashPair,
  makeRootError,
  parsePrice,
  proveBand,
  toHex,
  verifyQuorum,
  verifySignature,
} from "./verify-encoding.js";
import { Unproven } from "./verify-errors.js";
import { readDecimal } from "./verify-input.js";

/** Return a cache of at most `limit` results. A failure is not kept, and neither is its key. */
function makeCache(limit) {
  const results = new Map();
  return (key, compute) => {
    let result = results.get(key);
    if (result === undefined) {
      result = compute();
      if (results.size >= limit) results.clear();
      results.set(key, result);
    }
    return result;
  };
}

const cachedDigest = makeCache(64);
const cachedSigner = makeCache(1024);
const cachedQuorum = makeCache(16);
/** Each Merkle node's last sibling and their parent. A key of both nodes would be slower. */
const parents = new Map();
const PARENTS_MAX = 4096;

/** Return the CurrentPrice for a price whose report is current in `document`. Throws Unproven. */
export function prove(given, document) {
  const { id, pair, price, proof, report, reportKey, signatures, quorumKey } = given;
  checkReport({ report, document, pair });
  const amount = parsePrice(price);
  checkRange(amount, price);
  const leaf = computeLeaf(pair, amount);
  const root = findRoot(leaf, proof);
  if (root !== report.prices) throw makeRootError(root, report);
  // Both keys contain the epoch's hash, which determines `document`.
  const digest = cachedDigest(reportKey, () => computeId(report, document.networkId));
  checkId(id, digest, leaf);
  const quorum = cachedQuorum(quorumKey, () => {
    const signers = verifyQuorum(document, signatures, (one) => recoverSigner(digest, one));
    const signed = signatures.map(({ signature }, at) => ({ signer: signers[at], signature }));
    return {
      signers: signers.sort((one, other) => (BigInt(one) < BigInt(other) ? -1 : 1)),
      encode: prepareUpdate(document, report, signed),
    };
  });
  return {
    pair,
    price: readDecimal(price),
    time: new Date(1000 * report.round),
    round: report.round,
    epoch: report.epoch,
    signers: [...quorum.signers],
    calldata: quorum.encode(pair, amount, proof),
    band: given.band && proveBand(given, getBands(document).get(pair), findRoot),
  };
}

/** Return the address that signed `digest`, which must be `signer`. Throws Unproven. */
export function recoverSigner(digest, { signer, signature }) {
  const address = ADDRESS.test(signer) && formatAddress(fromHex(signer));
  const isMixedCase = /[a-f]/.test(signer) && /[A-F]/.test(signer);
  if (!address || (isMixedCase && signer !== address) || !SIGNATURE.test(signature))
    throw new Unproven("malformed", "a signer's address or signature is not correctly encoded");
  return cachedSigner(toHex(digest) + address + signature, () =>
    verifySignature(digest, address, signature),
  );
}

const findRoot = (leaf, proof) => proof.reduce(findParent, toHex(leaf));

function findParent(node, sibling) {
  const known = parents.get(node);
  if (known?.sibling === sibling) return known.parent;
  const parent = toHex(hashPair(node, sibling));
  if (parents.size >= PARENTS_MAX) parents.clear();
  parents.set(node, { sibling, parent }).set(sibling, { sibling: node, parent });
  return parent;
}
