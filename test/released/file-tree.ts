/** Stores a directory tree in one compressed file. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

/** 1 MiB of random bytes, which a broker creates again. */
const RESERVE = '.sluice-reserve';

export function saveTree(file: string, root: string): void {
  const files = readdirSync(root, { recursive: true, withFileTypes: true }).filter(
    (each) => each.isFile() && each.name !== RESERVE,
  );
  const paths = files.map((each) => join(each.parentPath, each.name)).sort();
  const content = paths.map((path) => [path.slice(root.length + 1), readFileSync(path).toString('base64')]);
  writeFileSync(file, gzipSync(JSON.stringify(Object.fromEntries(content)), { level: 9 }));
}

/** Writes the files of a saved tree below `root`. */
export function restoreTree(file: string, root: string): void {
  const files: Readonly<Record<string, string>> = JSON.parse(gunzipSync(readFileSync(file)).toString());
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), Buffer.from(content, 'base64'));
  }
}
