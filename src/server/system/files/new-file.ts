import { mkdirSync, writeFileSync } from 'node:fs';

/** Writes a file that does not exist yet. Throws EEXIST otherwise. `mode` says who may read it, for example 0o600. */
export function writeNewFile(path: string, content: string, mode: number): void {
  writeFileSync(path, content, { flag: 'wx', mode });
}

/** Like `writeNewFile`, for a directory whose parent exists. */
export function makeNewDirectory(path: string, mode: number): void {
  mkdirSync(path, { mode });
}

/** Creates a directory and its parents for files that other accounts may need, unlike `FileSystem.makeDirectory`. */
export function makeSharedDirectory(path: string): void {
  mkdirSync(path, { recursive: true });
}
