// Which epochs a verifier trusts, and for which rounds, by the rules of proofs/epoch_book.py.
//
// The epoch list may come from an attacker who holds retired keys. More entries can supply a missing
// link, but never undo an expiry or a conflict.

import {
  computeHandover,
  hashCanonical,
  readDocument,
  readSignatures,
  verifySignature,
} from "./verify-encoding.js";
import { Undecided, Unproven } from "./verify-errors.js";
import { listOf, objectOf } from "./verify-input.js";

/** How far a current price's round may be ahead of the verifier's clock. */
export const AHEAD_MAX_S = 30;
/** Return the age above which clients refuse a price by default. It allows one lost round. */
export const computeAgeMaxS = (intervalS) => 2 * intervalS + 60;
/** Anyone can add invalid signatures to a handover, and each one takes time to check. */
const HANDOVER_SIGNATURES_MAX = 1024;
const BOOKS_PER_LIST_MAX = 16;

const readEpochs = listOf(objectOf({ document: readDocument, handover: readSignatures }));

/** Cache per epoch list, because handover signatures are costly to check for every price. */
const cache = new WeakMap();

/** Return the book of an epoch list, and of the `document` with this `hash` if a price has one. */
export function openBook(anchors, epochs, hash, document) {
  // The caller may have changed the list in place.
  const content = JSON.stringify(epochs);
  if (cache.get(epochs)?.content !== content)
    cache.set(epochs, { content, entries: indexEpochs(epochs), books: new Map() });
  const { entries, books } = cache.get(epochs);
  const added = document && !entries.has(hash) ? [[hash, { document, handover: new Map() }]] : [];
  const key = JSON.stringify([anchors, added.length > 0 && hash]);
  if (!books.has(key)) {
    if (books.size >= BOOKS_PER_LIST_MAX) books.clear();
    books.set(key, new EpochBook(anchors, new Map([...entries, ...added])));
  }
  return books.get(key);
}

/** Index entries by hash. Duplicates are merged, because replacing one could erase a handover. */
function indexEpochs(epochs) {
  const entries = new Map();
  for (const { document, handover = [] } of readEpochs(epochs, "epochs")) {
    if (!document) throw new Undecided("malformed", "epochs: expected entries with a document");
    const hash = hashCanonical(document);
    if (!entries.has(hash)) entries.set(hash, { document, handover: new Map() });
    const merged = entries.get(hash).handover;
    for (const one of handover) merged.set(JSON.stringify(one), one);
    if (merged.size > HANDOVER_SIGNATURES_MAX) {
      const detail = `epoch ${hash} has more than ${HANDOVER_SIGNATURES_MAX} handover signatures`;
      throw new Undecided("malformed", detail);
    }
  }
  return entries;
}

class EpochBook {
  /** The trusted documents by hash. */
  trusted = new Map();
  /** The trusted documents, and those on every quorum-signed branch after a conflict. */
  #approved;
  /** The hashes of the signed successors of each trusted epoch whose quorum violated HAND-1. */
  #conflicts = new Map();
  #anchors;
  #entries;

  constructor(anchors, entries) {
    this.#anchors = anchors;
    this.#entries = entries;
    for (const hash of anchors) this.#trustBackward(hash);
    this.#approved = [...this.trusted.values()];
    this.#followHandovers();
  }

  /** Return a known document, trusted or not. */
  getDocument(hash) {
    if (this.#entries.has(hash)) return this.#find(hash);
    const fix = "pass the list from /api/v1/epochs";
    throw new Undecided("unknown_epoch", `epoch ${hash} is missing; ${fix}`);
  }

  /** Check that a report's epoch is trusted and had not expired by its round (VERIFY-1). */
  checkValid({ epoch, round }) {
    if (!this.trusted.has(epoch)) throw this.#explainUntrusted(epoch);
    if (round >= this.#findStartAfter(this.#find(epoch), 2))
      throw new Unproven(
        "epoch_left",
        `the epoch is not valid for round ${round}, because two later epochs had started by then`,
      );
  }

  /** Check that a report which passed `checkValid` is current at `nowS` (VERIFY-3). */
  checkCurrent({ epoch, round }, { nowS, maxAge }) {
    const document = this.#find(epoch);
    const missing = this.#anchors.find((hash) => !this.#entries.has(hash));
    if (missing)
      throw new Unproven(
        "epoch_untrusted",
        `the trusted epoch ${missing} is missing, and it may have replaced epoch ${document.epoch}`,
      );
    for (const hash of this.#conflicts.keys())
      if (this.#find(hash).networkId === document.networkId) throw this.#explainConflict(hash);
    const end = this.#findStartAfter(document, 1);
    if (Math.max(nowS, round) >= end)
      throw new Unproven(
        "epoch_retired",
        `epoch ${document.epoch} was replaced at Unix time ${end}, so its members no longer set the price; fetch a newer price`,
      );
    const ageS = nowS - round;
    const limitS = maxAge ?? computeAgeMaxS(document.interval);
    if (ageS > limitS)
      throw new Unproven(
        "too_old",
        `the round began ${ageS.toFixed(1)} s ago, and the maximum age is ${limitS} s; fetch a newer price, and check this host's clock`,
      );
    if (-ageS > AHEAD_MAX_S)
      throw new Unproven(
        "from_future",
        `the round begins in ${(-ageS).toFixed(1)} s, and at most ${AHEAD_MAX_S} s are allowed; check this host's clock`,
      );
  }

  #find(hash) {
    return this.#entries.get(hash)?.document;
  }

  /** Trust an epoch and its predecessors, stopping at the first missing or invalid link. */
  #trustBackward(anchor) {
    let after = null;
    for (let hash = anchor; this.#entries.has(hash); hash = after.previous) {
      const document = this.#find(hash);
      if (this.trusted.has(hash) || (after && !isLink(document, after))) return;
      this.trusted.set(hash, document);
      after = document;
    }
  }

  /**
   * Approve every quorum-signed branch, and trust the part that precedes any conflict. Handovers
   * from before a trusted hash are not read, so that retired keys cannot deny service.
   */
  #followHandovers() {
    const successors = new Map();
    for (const [hash, { document }] of this.#entries) {
      if (!successors.has(document.previous)) successors.set(document.previous, []);
      successors.get(document.previous).push(hash);
    }
    const pending = [...this.trusted.keys()].filter(
      (hash) => this.#findStartAfter(this.#find(hash), 1) === Infinity,
    );
    while (pending.length > 0) {
      const hash = pending.pop();
      const entry = this.#entries.get(hash);
      const signed = (successors.get(hash) ?? []).filter((next) =>
        hasHandedOver(entry, next, this.#find(next)),
      );
      const linked = signed.filter((next) => isLink(entry.document, this.#find(next)));
      this.#approved.push(...linked.map((next) => this.#find(next)));
      pending.push(...linked);
      if (signed.length === 0 || !this.trusted.has(hash)) continue;
      if (signed.length > 1 || linked.length === 0) this.#conflicts.set(hash, signed.sort());
      else this.trusted.set(linked[0], this.#find(linked[0]));
    }
  }

  /** Return the earliest start of an approved epoch at least `steps` later, or Infinity. */
  #findStartAfter({ networkId, epoch }, steps) {
    return this.#approved
      .filter((later) => later.networkId === networkId && later.epoch >= epoch + steps)
      .reduce((earliest, later) => Math.min(earliest, later.start), Infinity);
  }

  #explainConflict(hash) {
    const [first, second] = this.#conflicts.get(hash);
    const what = second ? `both ${first} and ${second}` : `${first}, which cannot follow it`;
    return new Unproven(
      "epoch_conflict",
      `a quorum of epoch ${this.#find(hash).epoch} signed a handover to ${what}, so its keys are compromised; obtain the hash of the active epoch from the members and trust that`,
    );
  }

  /** Walk back to where an untrusted epoch's chain meets the trusted chain or ends. */
  #explainUntrusted(hash) {
    const numbers = new Set([...this.trusted.values()].map(({ epoch }) => epoch));
    const foreign = () =>
      new Unproven("epoch_foreign", `epoch ${hash} conflicts with the trusted epochs`);
    for (let document = this.#find(hash); document; document = this.#find(document.previous)) {
      const { epoch, previous } = document;
      const before = this.#find(previous);
      if (numbers.has(epoch) || (!before && numbers.has(epoch - 1))) return foreign();
      if (this.#conflicts.has(previous)) return this.#explainConflict(previous);
      if (!this.trusted.has(previous)) continue;
      if (numbers.has(before.epoch + 1)) return foreign();
      break;
    }
    return new Unproven(
      "epoch_untrusted",
      `epoch ${hash} is not linked to a trusted epoch; check the trusted hash and the epoch list`,
    );
  }
}

/** Whether `after`, which names `before` as its predecessor, may follow it (EPOCH-1). */
export function isLink(before, after) {
  const members = new Set([...before.members, ...after.members].map(({ address }) => address));
  const faulty = Math.max(before.faulty, after.faulty);
  return (
    after.networkId === before.networkId &&
    after.epoch === before.epoch + 1 &&
    after.start > before.start &&
    after.start % before.interval === 0 &&
    before.minimumSigners + after.minimumSigners > members.size + faulty
  );
}

function hasHandedOver({ document, handover }, next, following) {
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
  const unsigned = new Set(document.members.map(({ address }) => address));
  let count = 0;
  for (const { signer, signature } of handover.values()) {
    try {
      if (unsigned.has(signer)) count += unsigned.delete(verifySignature(digest, signer, signature));
    } catch {
      // Ignore an invalid signature, since the valid ones may still form a quorum.
    }
    if (count >= document.minimumSigners) return true;
  }
  return false;
}
