// Validates an epoch by the rules of network/document.py, and the form of its members' signatures.

import { isList, isObject, matches } from "./client-node.js";
import { ADDRESS, DOCUMENT_FIELDS, HASH, formatAddress, fromHex } from "./verify-encoding.js";

const MEMBERS_MAX = 256;
export const PAIR = /^[A-Z0-9]{1,12}-[A-Z0-9]{1,12}$/;
const MEMBER_PAIRS_MAX = 50_000;
const DAY_S = 86_400;
const FIELDS = Object.keys(DOCUMENT_FIELDS);
const BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
/** Released documents may have white space after a peer id. */
const PEER_ID = /^(16Uiu2[1-9A-HJ-NP-Za-km-z]{47})[\p{White_Space}\x1c-\x1f]{0,14}$/u;
/** The bytes that precede a 33-byte secp256k1 key in a peer id. */
const PEER_ID_PREFIX = 0x002508021221n;

/** Return a document with its fields in canonical order. Throws if it is invalid. */
export function readValidDocument(given) {
  const require = (holds, field) => {
    if (!holds) throw new Error(`an epoch has invalid ${field}`);
  };
  require(hasSize(given, FIELDS.length), "fields");
  const { members, pairs, minimumSigners, faulty } = given;
  require(isList(members, MEMBERS_MAX) && members.every(isMember), "members");
  require(isAscending(members.map(({ address }) => address.toLowerCase())), "members");
  require(new Set(members.map(({ peerId }) => peerId)).size === members.length, "members");
  for (const [field, low, high = Number.MAX_SAFE_INTEGER] of [
    ["protocol", 1, 65_535],
    ["epoch", 1],
    ["start", 0],
    ["interval", 1, DAY_S],
    ["faulty", 0, MEMBERS_MAX],
    ["fallbackDelay", 2, DAY_S],
    ["skew", 1, 3600],
    ["settle", 1, DAY_S],
    ["settleCap", given.settle, 3 * DAY_S],
    ["maxDeviation", 1, 10_000],
    ["minimumSigners", 1, members.length],
  ])
    require(Number.isInteger(given[field]) && low <= given[field] && given[field] <= high, field);
  require(matches(HASH, given.networkId), "networkId");
  require(matches(HASH, given.previous), "previous");
  require((given.epoch === 1) === (BigInt(given.previous) === 0n), "previous");
  require(given.start % given.interval === 0, "start");
  require(2 * minimumSigners > members.length + faulty, "minimumSigners");
  require(minimumSigners > 2 * faulty, "minimumSigners");
  const isPair = (one) => matches(PAIR, one) && (given.protocol > 1 || !/^.-|-.$/.test(one));
  require(isList(pairs, MEMBER_PAIRS_MAX / members.length) && pairs.length > 0, "pairs");
  require(pairs.every(isPair) && isAscending(pairs), "pairs");
  return {
    ...Object.fromEntries(FIELDS.map((field) => [field, given[field]])),
    members: members.map(({ address, peerId }) => ({ address, peerId })),
  };
}

const hasSize = (value, size) => isObject(value) && Object.keys(value).length === size;
const isAscending = (texts) => texts.every((one, at) => at === 0 || texts[at - 1] < one);

function isMember(member) {
  if (!hasSize(member, 2) || !matches(ADDRESS, member.address) || !matches(PEER_ID, member.peerId))
    return false;
  const digits = [...PEER_ID.exec(member.peerId)[1]].map((one) => BigInt(BASE58.indexOf(one)));
  const prefix = digits.reduce((sum, digit) => 58n * sum + digit) >> (8n * 33n);
  return prefix === PEER_ID_PREFIX && formatAddress(fromHex(member.address)) === member.address;
}

/** Whether a value is a list of unverified signatures. */
export const isSignatures = (value) =>
  isList(value, MEMBERS_MAX) &&
  value.every((one) => typeof one?.signer === "string" && typeof one.signature === "string");
