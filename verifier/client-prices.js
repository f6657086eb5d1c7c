// Verification of the prices that nodes send.

import { isSignatures } from "./client-document.js";
import { ClientError, NodeError } from "./client-errors.js";
import { isList, matches, parseList } from "./client-node.js";
import { findBands } from "./verify-bands.js";
import { HASH, PRICE, checkProtocol } from "./verify-encoding.js";
import { openBook } from "./verify-epochs.js";
import { Unproven } from "./verify-errors.js";

/** Limit on the prices in a response or a stream event. */
export const PRICES_MAX = 100;
const PROOF_HASHES_MAX = 16;

const bands = new WeakMap();
const pairSets = new WeakMap();

/** Return the Set of an epoch's pairs, which must not change. */
export function getPairs(document) {
  if (!pairSets.has(document)) pairSets.set(document, new Set(document.pairs));
  return pairSets.get(document);
}

/** Return the result of findBands for an epoch, which must not change. */
export function getBands(document) {
  if (!bands.has(document)) bands.set(document, findBands(document.pairs));
  return bands.get(document);
}

/** Whether a price or an edge has a well-formed amount and proof. */
const isLeaf = (one) =>
  matches(PRICE, one?.price) &&
  isList(one.proof, PROOF_HASHES_MAX) &&
  one.proof.every((hash) => matches(HASH, hash));

/** Return the unread prices of a response or event by pair. Throws NodeError. */
export function listPrices(text) {
  const items = parseList(text, "prices", PRICES_MAX);
  const listed = new Map(items.map((one) => [one.pair, one]));
  if (listed.size < items.length || items.some(({ pair }) => typeof pair !== "string"))
    throw new NodeError("invalid list of prices: a pair is missing or repeated");
  return listed;
}

/** Return the round that an unread price claims, or Infinity if it has none. */
export const peekRound = ({ report }) =>
  typeof report?.round === "number" ? report.round : Infinity;

/**
 * Parse the signed fields of a price, without verifying them. `reportKey` identifies its report, and
 * `quorumKey` its report and signatures. Throws NodeError.
 */
export function readPrice({ id, pair, price, report, proof, signatures, band = null }) {
  const { epoch, round, prices } = report ?? {};
  const isWellFormed =
    isLeaf({ price, proof }) &&
    (band === null || (isLeaf(band.low) && isLeaf(band.high))) &&
    Number.isSafeInteger(round) &&
    round >= 0 &&
    [id, epoch, prices].every((one) => matches(HASH, one)) &&
    isSignatures(signatures);
  if (!isWellFormed) throw new NodeError("invalid price: a field is missing or malformed");
  const reportKey = `${epoch} ${round} ${prices}`;
  const quorumKey = reportKey + JSON.stringify(signatures.map((one) => [one.signer, one.signature]));
  report = { epoch, round, prices };
  return { id, pair, price, proof, band, report, reportKey, signatures, quorumKey };
}

/** Verifies current prices (VERIFY-3). An undefined `maxAge` selects the rule's default. */
export class PriceChecker {
  /** The book of each view of the chain, which replaces a view instead of changing it. */
  #books = new WeakMap();
  #requireBand;
  /** The round of a stream's last price, which has begun even if this clock is behind. */
  streamedRound = 0;

  constructor(epochs, maxAge, requireBand) {
    this.epochs = epochs;
    this.maxAge = maxAge;
    this.#requireBand = requireBand;
  }

  /**
   * Check that the active or an announced epoch has each pair, and its band if required. Throws
   * ClientError.
   */
  async requirePairs(pairs) {
    await this.epochs.ensureFresh();
    if (this.#findUnknown(pairs)) await this.epochs.refresh();
    const error = this.#findUnknown(pairs);
    if (error) throw error;
  }

  #findUnknown(pairs) {
    const live = this.epochs.chain.listLive();
    const list = (has) =>
      pairs.filter((pair) => !live.some((one) => has(one, pair))).slice(0, 10).join(", ");
    const unknown = list((one, pair) => getPairs(one).has(pair));
    if (unknown) return new ClientError("unknown_pair", `the network has no pair ${unknown}`);
    const bandless = this.#requireBand && list((one, pair) => getBands(one).has(pair));
    return bandless && new ClientError("unknown_band", `the network has no band for ${bandless}`);
  }

  /** Return the error for an unread price that lacks a required band, or null. */
  refuseBandless({ band = null }) {
    if (!this.#requireBand || band !== null) return null;
    return new Unproven("band_missing", "the leader or this node omitted the price's band");
  }

  /** Whether another node may have a band for this price. */
  lacksBand({ pair, band }) {
    return !band && getBands(this.epochs.chain.listLive()[0]).has(pair);
  }

  /** Whether no node can have a newer price, or a band that this one lacks. */
  isBestPossible(price) {
    return this.isNewestPossible(price.round) && !this.lacksBand(price);
  }

  /** Whether no round has begun after this one. */
  isNewestPossible(round) {
    const [active] = this.epochs.chain.listLive();
    const hasEnded = Math.max(Date.now() / 1000, this.streamedRound) >= round + active.interval;
    return round >= active.start && !hasEnded;
  }

  /** Whether the price's round has not begun by this host's clock. */
  isEarly({ round }) {
    return Date.now() / 1000 < round;
  }

  /** Return a current report's epoch, after a refresh if necessary. Throws Unproven. */
  async admit(report) {
    await this.epochs.ensureFresh();
    if (this.epochs.chain.view(report.epoch) === null) await this.epochs.refresh();
    return this.admitKnown(report);
  }

  /** Return a current report's epoch, if the epochs are fresh. Throws Unproven. */
  admitKnown(report) {
    this.recheck(report);
    return this.epochs.chain.view(report.epoch)[0].document;
  }

  /** Check that an epoch is trusted and that its prices of `round` are current. Throws Unproven. */
  recheck({ epoch, round }) {
    const view = this.epochs.chain.view(epoch);
    if (view === null)
      throw new Unproven(
        "epoch_untrusted",
        `no signed handover leads from the trusted epoch to ${epoch}`,
      );
    if (!this.#books.has(view)) this.#books.set(view, openBook([view.at(-1).hash], view));
    const book = this.#books.get(view);
    book.checkValid({ epoch, round });
    checkProtocol(view[0].document);
    book.checkCurrent({ epoch, round }, { nowS: Date.now() / 1000, maxAge: this.maxAge });
  }
}
