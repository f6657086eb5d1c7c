import type { StateStorage } from "./client.js";

/** Return a storage in a file, which several Node.js processes may share. */
export function fileStorage(path: string): StateStorage;
