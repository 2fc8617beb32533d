import { mkdirSync, writeFileSync } from 'node:fs';

/** Writes a file that does not exist yet. Throws EEXIST otherwise. `mode` says who may read it, for example 0o600. */
export function writeNewFile(path: string, content: string, mode: number): void {
  writeFileSync(path, content, { flag: 'wx', mode });
}

/** Like `writeNewFile`, for a directory whose parent exists. */
export function makeNewDirectory(path: string, mode: number): void {
  mkdirSync(path, { mode });
}
