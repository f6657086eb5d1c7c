// ABI encoding of the `update` call of contracts/PriceNetwork.sol, as in evm/calldata.py.

import { keccak_256 } from "./vendor/noble-hashes/sha3.js";
import { bytesToHex, utf8ToBytes } from "./vendor/noble-hashes/utils.js";

const UPDATE =
  "update((bytes32,uint64,uint256,address[]),uint64,(bytes32,uint256,bytes32[])[],(uint256,bytes32[2][]))";
const SELECTOR = bytesToHex(keccak_256(utf8ToBytes(UPDATE)).slice(0, 4));

const word = (number) => BigInt(number).toString(16).padStart(64, "0");
const list = (items, encode) =>
  word(items.length) + items.map((one) => encode(one)).join("");

/** Encode a tuple. A bigint is a static word, and a string is dynamic data in hex. */
function join(...parts) {
  let [head, tail] = ["", ""];
  for (const part of parts) {
    head += word(typeof part === "string" ? 32 * parts.length + tail.length / 2 : part);
    if (typeof part === "string") tail += part;
  }
  return head + tail;
}

/** Convert a signature to the 64-byte EIP-2098 form, which stores v in the top bit of s. */
function compact(signature) {
  const parity = BigInt(`0x${signature.slice(130)}`) - 27n;
  return signature.slice(2, 66) + word(BigInt(`0x${signature.slice(66, 130)}`) | (parity << 255n));
}

/**
 * Return a function that encodes a verified price of `report`, with the quorum of its signers that
 * have the lowest member indices.
 */
export function prepareUpdate(document, report, signatures) {
  const addresses = document.members.map(({ address }) => address);
  const chosen = signatures
    .map(({ signer, signature }) => ({ index: addresses.indexOf(signer), signature }))
    .sort((one, other) => one.index - other.index)
    .slice(0, document.minimumSigners);
  const members = chosen.reduce((mask, { index }) => mask | (1n << BigInt(index)), 0n);
  const numbers = [report.epoch, document.start, document.minimumSigners].map(BigInt);
  const terms = join(...numbers, list(addresses, word));
  const signed = join(
    members,
    list(chosen, ({ signature }) => compact(signature)),
  );
  return (pair, amount, proof) => {
    const name = BigInt(`0x${bytesToHex(utf8ToBytes(pair)).padEnd(64, "0")}`);
    const hashes = list(proof, (hash) => hash.slice(2));
    const prices = word(1) + join(join(name, amount, hashes));
    return `0x${SELECTOR}${join(terms, BigInt(report.round), prices, signed)}`;
  };
}
