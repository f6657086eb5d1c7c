// Keeps a client's saved epochs in a file. This is the only module that needs Node.js.

import { mkdir, open, readFile, realpath, rename, rm, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const BYTES_MAX = 64 * 2 ** 20;
/** Node.js has no file locks that end with their process, so an abandoned lock must expire. */
const LOCK_EXPIRY_MS = 10_000;

const ifMissing = (value) => (error) => {
  if (error.code !== "ENOENT") throw error;
  return value;
};

/** Return a storage in a file, which several processes may share. */
export function fileStorage(path) {
  const absolute = resolve(path);
  const locate = () => realpath(absolute).catch(ifMissing(absolute));
  return {
    async load() {
      const status = await stat(absolute).catch(ifMissing(null));
      if (status === null) return null;
      if (!status.isFile() || status.size > BYTES_MAX)
        throw new Error(`${absolute} is not a regular file of at most 64 MiB`);
      return readFile(absolute, "utf8");
    },

    async save(text) {
      const target = await locate();
      const temporary = `${target}.new`;
      await rm(temporary, { force: true });
      const file = await open(temporary, "wx");
      try {
        await file.writeFile(text);
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(temporary, target);
    },

    async lock(action) {
      const lock = `${await locate()}.locked`;
      while (!(await acquire(lock))) await sleep(20);
      try {
        return await action();
      } finally {
        await rm(lock, { recursive: true, force: true });
      }
    },
  };
}

async function acquire(lock) {
  try {
    await mkdir(lock);
    return true;
  } catch (error) {
    if (error.code !== "EEXIST") throw error;
  }
  const status = await stat(lock).catch(ifMissing(null));
  if (status && Math.abs(Date.now() - status.mtimeMs) > LOCK_EXPIRY_MS)
    await rm(lock, { recursive: true, force: true });
  return false;
}
