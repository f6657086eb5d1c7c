// Verification of the prices that nodes send.

import { isSignatures } from "./client-chain.js";
import { ClientError, NodeError } from "./client-errors.js";
import { isList, matches, parseList } from "./client-node.js";
import { HASH, PRICE, checkProtocol } from "./verify-encoding.js";
import { openBook } from "./verify-epochs.js";
import { Unproven } from "./verify-errors.js";

const PRICES_MAX = 100;
const PROOF_HASHES_MAX = 16;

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
export function readPrice({ id, pair, price, report, proof, signatures }) {
  const { epoch, round, prices } = report ?? {};
  const isWellFormed =
    matches(PRICE, price) &&
    Number.isSafeInteger(round) &&
    round >= 0 &&
    isList(proof, PROOF_HASHES_MAX) &&
    [id, epoch, prices, ...proof].every((one) => matches(HASH, one)) &&
    isSignatures(signatures);
  if (!isWellFormed) throw new NodeError("invalid price: a field is missing or malformed");
  const reportKey = `${epoch} ${round} ${prices}`;
  const quorumKey = reportKey + JSON.stringify(signatures.map((one) => [one.signer, one.signature]));
  report = { epoch, round, prices };
  return { id, pair, price, proof, report, reportKey, signatures, quorumKey };
}

/** Verifies current prices (VERIFY-3). An undefined `maxAge` selects the rule's default. */
export class PriceChecker {
  /** The book of each view of the chain, which replaces a view instead of changing it. */
  #books = new WeakMap();

  constructor(epochs, maxAge) {
    this.epochs = epochs;
    this.maxAge = maxAge;
  }

  /** Check that the active or an announced epoch has each pair. Throws ClientError. */
  async requirePairs(pairs) {
    const listUnknown = () => {
      const live = this.epochs.chain.listLive();
      return pairs.filter((pair) => !live.some((one) => one.pairs.includes(pair)));
    };
    await this.epochs.ensureFresh();
    if (listUnknown().length > 0) await this.epochs.refresh();
    const unknown = listUnknown().slice(0, 10).join(", ");
    if (unknown) throw new ClientError("unknown_pair", `the network has no pair ${unknown}`);
  }

  /** Return a current report's epoch document, after a refresh if necessary. Throws Unproven. */
  async admit(report) {
    await this.epochs.ensureFresh();
    if (this.epochs.chain.view(report.epoch) === null) await this.epochs.refresh();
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
