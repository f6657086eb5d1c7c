// The chain of trusted epochs, built from the epoch lists of untrusted nodes.

import { ClientError, NodeError } from "./client-errors.js";
import { isList, parseList } from "./client-node.js";
import {
  ADDRESS,
  DOCUMENT_FIELDS,
  HASH,
  computeHandover,
  hashCanonical,
  readDocument,
  readSignatures,
  verifySignature,
} from "./verify-encoding.js";
import { isLink } from "./verify-epochs.js";
import { Unproven } from "./verify-errors.js";

export const MEMBERS_MAX = 256;
const EPOCHS_MAX = 10_000;
const PAIRS_MAX = 50_000;
/** An honest node lists one successor of an epoch. The limit bounds the signature checks. */
const SUCCESSORS_MAX = 4;
// Hashing and signature checks block the event loop, so one list could make honest nodes time out.
/** A document with the most pairs and members is smaller than this. */
const DOCUMENT_CHARS_MAX = 1_500_000;
/** An honest node lists only valid signatures. */
const INVALID_SIGNATURES_MAX = 8;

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
    const byHash = new Map(entries.map((one) => [one.hash, one]));
    try {
      this.#extendBackward(byHash);
      this.#extendForward(entries);
    } catch (error) {
      throw new NodeError(`invalid list of epochs: ${error.message}`);
    }
    if (!this.#known.some(({ hash }) => byHash.has(hash)))
      throw new Unproven(
        "epoch_untrusted",
        "the node does not list the trusted epoch; check hash and URL",
      );
  }

  #extendBackward(byHash) {
    if (this.#epochs.length === 0) {
      if (!byHash.has(this.trust)) return;
      this.#epochs.push(readEntry(byHash.get(this.trust)));
    }
    for (;;) {
      const oldest = (this.#earlier[0] ?? this.#epochs[0]).document;
      if (!byHash.has(oldest.previous)) return;
      const before = readEntry(byHash.get(oldest.previous));
      if (!isLink(before.document, oldest)) return;
      this.#earlier.unshift(before);
    }
  }

  #extendForward(entries) {
    const successors = groupBy(entries, (one) => one.document?.previous);
    const copies = groupBy(entries, (one) => one.hash);
    for (
      let position = this.#pinned;
      position < (this.#fork?.position ?? this.#epochs.length);
      position++
    ) {
      const epoch = this.#epochs[position];
      const handover = (copies.get(epoch.hash) ?? []).flatMap((one) => one.handover ?? []);
      const candidates = successors.get(epoch.hash) ?? [];
      if (candidates.length > SUCCESSORS_MAX)
        throw new Error(`epoch ${epoch.document.epoch} has too many successors`);
      for (const candidate of candidates) {
        const known = this.#epochs[position + 1];
        if (known && known.hash === candidate.hash) continue;
        if (!isHandedOver(epoch, handover, candidate)) continue;
        const following = readEntry(candidate);
        if (known || !isLink(epoch.document, following.document)) {
          const { hash } = following;
          const signed = known
            ? `both ${known.hash} and ${hash}`
            : `${hash}, which cannot follow it`;
          this.#fork = { position, signed };
          return;
        }
        this.#epochs.push(following);
        this.#views.clear();
      }
    }
  }
}

/** Return {hash, document} for an unverified document. Throws if it has the wrong shape. */
export function readEpoch(given) {
  const document = readBounded(given);
  return { hash: hashCanonical(document), document };
}

function readBounded(given) {
  if (!isList(given?.members, MEMBERS_MAX) || !isList(given.pairs, PAIRS_MAX))
    throw new Error("a document's members or pairs are missing or too many");
  if (given.members.some(Array.isArray) || given.pairs.some((one) => typeof one !== "string"))
    throw new Error("a document's members or pairs are invalid");
  const document = readDocument(given, "document");
  if (!Object.keys(DOCUMENT_FIELDS).every((field) => field in document))
    throw new Error("a document is incomplete");
  if (JSON.stringify(document).length > DOCUMENT_CHARS_MAX)
    throw new Error(`a document has over ${DOCUMENT_CHARS_MAX} characters`);
  return document;
}

function groupBy(items, getKey) {
  const groups = new Map();
  for (const item of items) {
    if (!groups.has(getKey(item))) groups.set(getKey(item), []);
    groups.get(getKey(item)).push(item);
  }
  return groups;
}

function readEntry(entry) {
  const epoch = readEpoch(entry.document);
  if (epoch.hash !== entry.hash) throw new Error("a document does not match its hash");
  return epoch;
}

/** Whether a quorum of an epoch signed the hash that `entry` claims, which is cheaper to check. */
function isHandedOver({ hash, document }, signatures, entry) {
  if (signatures.length > SUCCESSORS_MAX * document.members.length)
    throw new Error(`epoch ${document.epoch} has too many signatures`);
  const { start, members, minimumSigners } = readBounded(entry.document);
  if (!HASH.test(entry.hash)) throw new Error("a document does not match its hash");
  const signers = members.map(({ address }) => address);
  if (!signers.every((one) => ADDRESS.test(one))) throw new Error("an address is invalid");
  if (![start, minimumSigners].every(Number.isSafeInteger)) throw new Error("a number is invalid");
  const terms = { epoch: hash, next: entry.hash, start, signers, minimumSigners };
  const digest = computeHandover(terms, document.networkId);
  const unsigned = new Set(document.members.map(({ address }) => address));
  let invalid = 0;
  for (const { signer, signature } of readSignatures(signatures, "handover")) {
    try {
      if (unsigned.has(signer)) unsigned.delete(verifySignature(digest, signer, signature));
    } catch {
      if (++invalid > INVALID_SIGNATURES_MAX)
        throw new Error(`epoch ${document.epoch} has too many invalid signatures`);
    }
    if (document.members.length - unsigned.size >= document.minimumSigners) return true;
  }
  return false;
}
