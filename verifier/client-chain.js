// The chain of trusted epochs, built from the epoch lists of untrusted nodes.

import { isSignatures, readValidDocument } from "./client-document.js";
import { ClientError, NodeError, asFailure } from "./client-errors.js";
import { isObject, matches, parseList } from "./client-node.js";
import { recoverSigner } from "./client-proof.js";
import { HASH, computeHandover, hashCanonical } from "./verify-encoding.js";
import { isLink } from "./verify-epochs.js";
import { Unproven } from "./verify-errors.js";

const EPOCHS_MAX = 10_000;
// Hashing and signature checks block the event loop, so one list could make honest nodes time out.
/** An honest node lists one successor of an epoch. */
const SUCCESSORS_MAX = 4;
/** An honest node lists one valid signature per signer. */
const SURPLUS_SIGNATURES_MAX = 8;

/**
 * The epoch with the hash `trust`, its predecessors, and the successors that quorums signed. Each
 * epoch is {hash, document}. Rivals that branch off before the pinned epoch are ignored, and later
 * ones are a conflict. Only linked documents are kept, and each handover is verified once.
 */
export class TrustedChain {
  /** The trusted epoch and its successors. Empty until a node or the saved state has it. */
  #epochs = [];
  #earlier = [];
  #pinned = 0;
  /** The position of the earliest epoch whose handovers conflict, and what was signed. */
  #fork = null;
  #views = new Map();

  constructor(trust) {
    this.trust = trust;
  }

  get #known() {
    return [...this.#earlier, ...this.#epochs];
  }

  /** The hash of the last epoch, or null. After it changes, a list can prove more. */
  get tip() {
    return this.#epochs.at(-1)?.hash ?? null;
  }

  /** Return the epoch with this hash and the two after it, which suffice to verify its prices. */
  view(hash) {
    this.checkConflict();
    if (!this.#views.has(hash)) {
      const known = this.#known;
      const position = known.findIndex((one) => one.hash === hash);
      if (position < 0) return null;
      this.#views.set(hash, known.slice(position, position + 3));
    }
    return this.#views.get(hash);
  }

  /** Return the document of the active epoch, followed by those that are announced. */
  listLive() {
    const documents = this.#known.map((one) => one.document);
    const active = documents.findLastIndex((one) => one.start <= Date.now() / 1000);
    return documents.slice(Math.max(0, active));
  }

  /** Throw if a quorum has signed two successors of an epoch, or an invalid one. */
  checkConflict() {
    if (this.#fork === null) return;
    const { epoch } = this.#epochs[this.#fork.position].document;
    throw new ClientError(
      "epoch_conflict",
      `a quorum of epoch ${epoch} signed a handover to ${this.#fork.signed}; obtain the hash of the active epoch from the members and trust that`,
    );
  }

  /** Pin the newest undisputed epoch. */
  pin() {
    this.#pinned = this.#fork?.position ?? Math.max(0, this.#epochs.length - 1);
  }

  /** Return the epochs from the trusted one to the pinned one. */
  listPinned() {
    return this.#epochs.slice(0, this.#pinned + 1);
  }

  /** Pin the epochs that were saved, possibly by another process. */
  restore(saved) {
    const pinned = this.listPinned();
    const at = pinned.findIndex(({ hash }, index) => saved[index] && saved[index].hash !== hash);
    if (at > 0)
      this.#fork = { position: at - 1, signed: `both ${pinned[at].hash} and ${saved[at].hash}` };
    if (at > 0 || saved.length <= pinned.length) return;
    this.#pinned = saved.length - 1;
    if (this.#epochs[this.#pinned]?.hash !== saved.at(-1).hash) {
      [this.#epochs, this.#fork] = [[...saved], null];
      this.#views.clear();
    } else if (this.#fork?.position < this.#pinned) this.#fork = null;
  }

  /** Add what a response of /api/v1/epochs proves. Throws Unproven if it is unusable. */
  merge(text) {
    const entries = parseList(text, "epochs", EPOCHS_MAX);
    const byHash = groupBy(entries, (one) => one.hash);
    try {
      if (!entries.every(isEntry)) throw new Error("a field is missing or malformed");
      this.#extendBackward(byHash);
      this.#extendForward(byHash, groupBy(entries, (one) => one.document.previous));
    } catch (error) {
      throw new NodeError(`invalid list of epochs: ${error.message}`);
    }
    if (!this.#known.some(({ hash }) => byHash.has(hash)))
      throw new Unproven(
        "epoch_untrusted",
        "the node does not list the trusted epoch; check the trusted hash and the node's URL",
      );
  }

  #extendBackward(byHash) {
    if (this.#epochs.length === 0) {
      if (!byHash.has(this.trust)) return;
      this.#epochs.push(readCopies(byHash.get(this.trust)));
    }
    for (;;) {
      const oldest = (this.#earlier[0] ?? this.#epochs[0]).document;
      if (!byHash.has(oldest.previous)) return;
      const before = readCopies(byHash.get(oldest.previous));
      if (!isLink(before.document, oldest)) return;
      this.#earlier.unshift(before);
    }
  }

  #extendForward(byHash, successors) {
    for (
      let position = this.#pinned;
      position < (this.#fork?.position ?? this.#epochs.length);
      position++
    ) {
      const epoch = this.#epochs[position];
      const listed = (byHash.get(epoch.hash) ?? []).flatMap((one) => one.handover ?? []);
      const handover = groupBy(listed, (one) => JSON.stringify([one.signer, one.signature]));
      const candidates = successors.get(epoch.hash) ?? [];
      if (Math.max(candidates.length, handover.size / epoch.document.members.length) > SUCCESSORS_MAX)
        throw new Error(`epoch ${epoch.document.epoch} has too many successors or signatures`);
      const known = this.#epochs.slice(position + 1, position + 2);
      // All candidates are read before any is followed, so that their order does not matter.
      const signed = candidates
        .filter((one) => one.hash !== known[0]?.hash && isHandedOver(epoch, one, handover))
        .map((one) => readCopies([one]));
      if (signed.length === 0) continue;
      const [first, second] = new Set([...known, ...signed].map(({ hash }) => hash));
      if (second || !isLink(epoch.document, signed[0].document)) {
        const what = second ? `both ${first} and ${second}` : `${first}, which cannot follow it`;
        this.#fork = { position, signed: what };
        return;
      }
      this.#epochs.push(signed[0]);
      this.#views.clear();
    }
  }
}

/** Return {hash, document} for an unverified document. Throws if it is invalid. */
export function readEpoch(given) {
  const document = readValidDocument(given);
  return { hash: hashCanonical(document), document };
}

const isEntry = ({ hash, document, handover }) =>
  typeof hash === "string" &&
  isObject(document) &&
  typeof document.previous === "string" &&
  isSignatures(handover ?? []);

function groupBy(items, getKey) {
  const groups = new Map();
  for (const item of items) {
    if (!groups.has(getKey(item))) groups.set(getKey(item), []);
    groups.get(getKey(item)).push(item);
  }
  return groups;
}

/** Return the epoch of the entries that claim one hash. All of them must match it. */
function readCopies(copies) {
  if (copies.length > SUCCESSORS_MAX) throw new Error("an epoch is listed too often");
  const epochs = copies.map((one) => readEpoch(one.document));
  if (epochs.some(({ hash }) => hash !== copies[0].hash))
    throw new Error("an epoch does not match its hash");
  return epochs[0];
}

/** Whether a quorum of an epoch signed the hash that `entry` claims, which is cheaper to check. */
function isHandedOver({ hash, document }, entry, handover) {
  const { start, members, minimumSigners } = readValidDocument(entry.document);
  if (!matches(HASH, entry.hash)) throw new Error("an epoch does not match its hash");
  const signers = members.map(({ address }) => address);
  const terms = { epoch: hash, next: entry.hash, start, signers, minimumSigners };
  const digest = computeHandover(terms, document.networkId);
  const unsigned = new Set(document.members.map(({ address }) => address));
  let surplus = 0;
  for (const [one] of handover.values()) {
    try {
      if (unsigned.delete(recoverSigner(digest, one))) continue;
    } catch (error) {
      asFailure(error);
    }
    if (++surplus > SURPLUS_SIGNATURES_MAX)
      throw new Error(`epoch ${document.epoch} has too many invalid signatures`);
  }
  return document.members.length - unsigned.size >= document.minimumSigners;
}
