/** Paths of the repository, the client programs and the cache for downloads. */
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

export const projectRoot: string = join(import.meta.dirname, '..', '..', '..');
export const clientsDirectory: string = join(projectRoot, 'test', 'compat', 'clients');

/**
 * With this Node option, package.json resolves imports of `sluice` to src/. It does not belong in NODE_OPTIONS, which would
 * also reach the processes that test the built package.
 */
export const FROM_SOURCE = '--conditions=sluice-source';

/** The absolute path of a source file of the repository. */
export function codePath(source: string): string {
  return join(projectRoot, source);
}

/** A path in dist/. `npm test` builds first if a selected test file or a helper of it imports this function. */
export function builtPath(path: string): string {
  return join(projectRoot, 'dist', path);
}

/** Directory for downloads and builds that later runs use again: `SLUICE_TEST_CACHE` or ~/.cache/sluice-test. */
export function cacheDirectory(): string {
  const directory = process.env['SLUICE_TEST_CACHE'] ?? join(homedir(), '.cache', 'sluice-test');
  mkdirSync(directory, { recursive: true });
  return directory;
}
