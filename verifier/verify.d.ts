// Types of verify.js, the module by which the live page proves prices. docs/api.md has the JSON.

/** A price as a node's HTTP API gives it; what else stands there is not read. */
export interface Price {
  id: string;
  pair: string;
  price: string;
  time?: string;
  networkId: string;
  report: { epoch: string; round: number; prices: string };
  proof: string[];
  signatures: Signature[];
  document: NetworkDocument;
}

export interface Signature {
  signer: string;
  signature: string;
}

/** An epoch: who may sign, and how many of them must. Its hash is what to trust. */
export interface NetworkDocument {
  protocol: number;
  networkId: string;
  epoch: number;
  previous: string;
  start: number;
  interval: number;
  minimumSigners: number;
  faulty: number;
  fallbackDelay: number;
  skew: number;
  settle: number;
  settleCap: number;
  maxDeviation: number;
  pairs: string[];
  members: { address: string; peerId: string }[];
}

/** An epoch of `/api/v1/epochs`, with who has signed for the one after it. */
export interface Epoch {
  hash: string;
  document: NetworkDocument;
  handover: Signature[];
}

export interface Proven {
  id: string;
  documentHash: string;
  epoch: number;
  /** How many members had to sign, and who has. */
  needed: number;
  signers: string[];
  /** Whether nothing was trusted but the document that came with the price. */
  isRelative: boolean;
}

/** The rule that does not hold: `reason` is the label that `gossip-price verify` gives, too. */
export class Unproven extends Error {
  reason: string;
}

/** The price could not be checked and may be valid: the JSON is incomplete (`malformed`) or has
 * lost information (`rounded_price`, `unclear_time`). The message gives the fix. */
export class Undecided extends Unproven {}

/** Prove a price. `trusted` are hashes of documents that you have from a member of the network;
 * `epochs` lead from there to later ones. Throws Unproven. */
export function verifyPrice(price: Price, trusted?: string[], epochs?: Epoch[]): Proven;

/** The hash of a network document. */
export function computeDocumentHash(document: NetworkDocument): string;
