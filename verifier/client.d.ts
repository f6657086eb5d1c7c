// Type declarations for client.js. docs/consumers/clients.md describes the behaviour and the limits.

import { type Band, Unproven } from "./verify.js";

export type { Band };

export interface ClientOptions {
  /** The URLs of nodes. One honest, reachable node among them is enough. */
  nodes: string | readonly string[];
  /** The hash of an epoch, obtained from a member and not from these nodes. */
  trust: string;
  /** Where to save later epochs. Default: they are kept only in memory. */
  storage?: StateStorage;
  /** Seconds from the start of a price's round. Default: twice the network's interval plus 60. */
  maxAge?: number;
  /** The time limit of each request, in seconds. Default: 3. */
  timeout?: number;
  /** Whether to refuse every price that comes without its band. Default: false. */
  requireBand?: boolean;
}

/** A price that a quorum of the active epoch has signed. Every field is verified. */
export interface CurrentPrice {
  pair: string;
  /** An exact decimal with up to 18 fractional digits. */
  price: string;
  /** The start of the round. */
  time: Date;
  /** The start of the round in Unix seconds. */
  round: number;
  /** The hash of the signing epoch. */
  epoch: string;
  signers: string[];
  /** An `update` call that stores this price in the contract. */
  calldata: `0x${string}`;
  /** Null does not mean that the price is certain: a leader or a node can omit the band. */
  band: Band | null;
}

/** Holds one text, which only this client and others with the same `trust` may write. */
export interface StateStorage {
  /** Return the saved text, or null if there is none. */
  load(): string | null | undefined | Promise<string | null | undefined>;
  /** Replace the text atomically. */
  save(text: string): void | Promise<void>;
  /** Run `action` while no other client does. Needed if several clients share the storage. */
  lock?<T>(action: () => Promise<T>): Promise<T>;
}

/** The client has no verified current price. */
export class ClientError extends Unproven {
  /** Each node's failure by its name. Neither contains credentials. */
  causes: Record<string, string>;
}

export class Client {
  /** Throws TypeError for an invalid option. */
  constructor(options: ClientOptions);
  /** The hash of the newest trusted epoch, which may not have started yet. */
  readonly trustedEpoch: string;
  /**
   * Return the newest verified price that any node has, or throw ClientError. Call it as often as
   * you like. A price is reused until its round ends, and calls share their requests. In a busy
   * program, a new price can therefore arrive 0.25 s late, or 2 s if it was missing.
   */
  latest(pair: string): Promise<CurrentPrice>;
  /**
   * Yield the current price of each pair, and then every newer one when it is proven. A slow reader
   * skips to each pair's newest price. Throws ClientError if no valid price arrives for about the
   * maximum age, or at once if retrying cannot help.
   */
  stream(...pairs: string[]): AsyncGenerator<CurrentPrice, void, void>;
  /** Stop all requests and end all streams. */
  close(): void;
}

/** Return a storage under `key` in `area` (default: localStorage), locked across tabs. */
export function webStorage(
  key: string,
  area?: { getItem(key: string): string | null; setItem(key: string, value: string): void },
): StateStorage;
