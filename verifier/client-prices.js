// Verification of the prices that nodes send.

import { encodeUpdate } from "./client-calldata.js";
import { MEMBERS_MAX } from "./client-chain.js";
import { ClientError, NodeError } from "./client-errors.js";
import { isList, parseList } from "./client-node.js";
import { HASH, PRICE, computeLeaf, computeRoot, parsePrice, toHex } from "./verify-encoding.js";
import { openBook } from "./verify-epochs.js";
import { readDecimal } from "./verify-input.js";
import { Unproven, verifyCurrentPrice } from "./verify.js";

const PRICES_MAX = 100;
const PROOF_HASHES_MAX = 16;
const REPORTS_MAX = 64;
const SIGNATURE = /^0x[0-9a-f]{130}$/;

const matches = (pattern, value) => typeof value === "string" && pattern.test(value);

/** Parse the signed fields of a response or event, without verifying them. Throws NodeError. */
export function readPrices(text) {
  return parseList(text, "prices", PRICES_MAX).map(
    ({ id, pair, price, report, proof, signatures }) => {
      const { epoch, round, prices } = report ?? {};
      const isWellFormed =
        typeof pair === "string" &&
        matches(PRICE, price) &&
        Number.isSafeInteger(round) &&
        isList(proof, PROOF_HASHES_MAX) &&
        [id, epoch, prices, ...proof].every((one) => matches(HASH, one)) &&
        isList(signatures, MEMBERS_MAX) &&
        signatures.every(
          (one) => typeof one?.signer === "string" && matches(SIGNATURE, one.signature),
        );
      if (!isWellFormed)
        throw new NodeError("invalid list of prices: a field is missing or malformed");
      return { id, pair, price, report: { epoch, round, prices }, proof, signatures };
    },
  );
}

/** Verifies current prices (VERIFY-3). An undefined `maxAge` selects the rule's default. */
export class PriceChecker {
  /** The verified signatures of recent reports, which all pairs of a round share. */
  #reports = new Map();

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

  /** Verify a price, refreshing the epochs first if necessary. Throws Unproven. */
  async verify(given) {
    const { epoch, round } = given.report;
    await this.epochs.ensureFresh();
    if (this.epochs.chain.view(epoch) === null) await this.epochs.refresh();
    this.recheck({ epoch, round });
    const view = this.epochs.chain.view(epoch);
    const signatures = this.#verifySignatures(given, view);
    return {
      pair: given.pair,
      price: readDecimal(given.price),
      time: new Date(1000 * round),
      round,
      epoch,
      signers: signatures
        .map(({ signer }) => signer)
        .sort((one, other) => (BigInt(one) < BigInt(other) ? -1 : 1)),
      calldata: encodeUpdate(view[0].document, { ...given, signatures }),
    };
  }

  /** Check that an epoch is trusted and that its prices of `round` are current. Throws Unproven. */
  recheck({ epoch, round }) {
    const view = this.epochs.chain.view(epoch);
    if (view === null)
      throw new Unproven(
        "epoch_untrusted",
        `no signed handover leads from the trusted epoch to ${epoch}`,
      );
    const book = openBook([view.at(-1).hash], view);
    book.checkValid({ epoch, round });
    book.checkCurrent({ epoch, round }, { nowS: Date.now() / 1000, maxAge: this.maxAge });
  }

  /** Return a quorum's signatures for a price. Another price of the same report needs only its proof. */
  #verifySignatures(given, view) {
    const { pair, price, proof, report } = given;
    const { networkId, pairs } = view[0].document;
    const key = JSON.stringify(report);
    const isInReport = () =>
      toHex(computeRoot(computeLeaf(pair, parsePrice(price)), proof)) === report.prices;
    if (this.#reports.has(key) && pairs.includes(pair) && isInReport())
      return this.#reports.get(key);
    const { signers } = verifyCurrentPrice({ ...given, networkId }, view.at(-1).hash, view, {
      maxAge: this.maxAge,
    });
    if (this.#reports.size >= REPORTS_MAX) this.#reports.clear();
    this.#reports.set(
      key,
      given.signatures.map(({ signature }, at) => ({ signer: signers[at], signature })),
    );
    return this.#reports.get(key);
  }
}
