// The chain of trusted epochs, built from the epoch lists of untrusted nodes.

import { ClientError, NodeError } from "./client-errors.js";
import { isList, parseList } from "./client-node.js";
import { DOCUMENT_FIELDS, hashCanonical, readDocument } from "./verify-encoding.js";
import { openBook } from "./verify-epochs.js";
import { Unproven } from "./verify-errors.js";

export const MEMBERS_MAX = 256;
const EPOCHS_MAX = 10_000;
const PAIRS_MAX = 50_000;
/** An honest node lists one successor of an epoch. The limit bounds the signature checks. */
const SUCCESSORS_MAX = 4;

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
      const entry = byHash.get((this.#earlier[0] ?? this.#epochs[0]).document.previous);
      if (!entry) return;
      this.#earlier.unshift(readEntry(entry));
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
        const following = readEntry(candidate);
        const verdict = checkHandover(epoch, handover, following);
        if (verdict === "unsigned") continue;
        if (known || verdict === "invalid") {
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
  if (!isList(given?.members, MEMBERS_MAX) || !isList(given.pairs, PAIRS_MAX))
    throw new Error("a document's members or pairs are missing or too many");
  if (given.members.some(Array.isArray) || given.pairs.some((one) => typeof one !== "string"))
    throw new Error("a document's members or pairs are invalid");
  const document = readDocument(given, "document");
  if (!Object.keys(DOCUMENT_FIELDS).every((field) => field in document))
    throw new Error("a document is incomplete");
  return { hash: hashCanonical(document), document };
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

/** Return "valid", "unsigned", or "invalid" if a quorum signed an epoch that breaks EPOCH-1. */
function checkHandover({ hash, document }, signatures, following) {
  const handover = signatures.map(({ signer, signature }) => ({ signer, signature }));
  if (handover.length > SUCCESSORS_MAX * document.members.length)
    throw new Error(`epoch ${document.epoch} has too many signatures`);
  const book = openBook([hash], [{ document, handover }, following]);
  if (book.trusted.has(following.hash)) return "valid";
  try {
    book.checkCurrent({ epoch: hash, round: document.start }, { nowS: document.start });
  } catch (error) {
    if (error.reason !== "epoch_conflict") throw error;
    return "invalid";
  }
  return "unsigned";
}
