// The saved form of a client's trusted epochs, which only ever grows.

import { readEpoch } from "./client-chain.js";
import { ClientError } from "./client-errors.js";

/** Return a storage under `key` in `area`. Where Web Locks exist, tabs take turns to write. */
export function webStorage(key, area = globalThis.localStorage) {
  if (!area) throw new TypeError("localStorage is not available; in Node.js, use fileStorage");
  return {
    load: () => area.getItem(key),
    save: (text) => area.setItem(key, text),
    lock: (action) =>
      globalThis.navigator?.locks?.request(`gossip-price ${key}`, action) ?? action(),
  };
}

/** The saved successors of the epoch with the hash `trust`. */
export class SavedState {
  #storage;
  #trust;
  #cached = { text: null, epochs: [] };

  constructor(storage, trust) {
    if (typeof storage?.load !== "function" || typeof storage.save !== "function")
      throw new TypeError("storage: expected an object with the methods load and save");
    this.#storage = storage;
    this.#trust = trust;
  }

  /** Save `epochs` if they extend the saved ones, and return what is saved now. */
  async advance(epochs) {
    const extend = async () => {
      const saved = await this.#load();
      const isBehind =
        saved.length < epochs.length && saved.every(({ hash }, at) => hash === epochs[at].hash);
      if (!isBehind) return saved;
      const documents = epochs.map((one) => one.document);
      const state = {
        format: 1,
        trust: this.#trust,
        newest: epochs.at(-1).hash,
        epochs: documents,
      };
      await this.#storage.save(`${JSON.stringify(state)}\n`);
      return epochs;
    };
    try {
      const saved = await this.#load();
      if (saved.length >= epochs.length) return saved;
      return await (this.#storage.lock ? this.#storage.lock(extend) : extend());
    } catch (error) {
      if (error instanceof ClientError) throw error;
      throw new ClientError("state_unusable", `cannot use the storage: ${error?.message ?? error}`);
    }
  }

  async #load() {
    const text = (await this.#storage.load()) ?? null;
    if (text !== this.#cached.text)
      this.#cached = { text, epochs: text === null ? [] : this.#parse(text) };
    return this.#cached.epochs;
  }

  #parse(text) {
    const epochs = readState(text);
    if (epochs === null)
      throw new ClientError(
        "state_unusable",
        "the saved state is damaged or is not a client's state; restore it, or use a new storage with a recent trusted hash",
      );
    if (epochs[0].hash !== this.#trust)
      throw new ClientError(
        "state_unusable",
        `the saved state belongs to the trusted hash ${epochs[0].hash}; pass that hash, or use a new storage`,
      );
    return epochs;
  }
}

/** Return the saved epochs, or null if their hashes reveal any damage. */
function readState(text) {
  try {
    const { format, trust, newest, epochs: documents } = JSON.parse(text);
    const epochs = documents.map(readEpoch);
    const isLinked = epochs
      .slice(1)
      .every(({ document }, at) => document.previous === epochs[at].hash);
    return format === 1 && isLinked && epochs[0].hash === trust && epochs.at(-1).hash === newest
      ? epochs
      : null;
  } catch {
    return null;
  }
}
