/** Paths of the repository, the client programs and the cache for downloads. */
import { existsSync, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const MARKER = join('test', 'compat', 'clients', 'java', 'pom.xml');

/** The repository's root. This file runs from source and from dist/, so it searches the parent directories. */
export const projectRoot: string = findProjectRoot();
export const clientsDirectory: string = join(projectRoot, 'test', 'compat', 'clients');

function findProjectRoot(): string {
  const start = dirname(fileURLToPath(import.meta.url));
  for (let directory = start; ; directory = dirname(directory)) {
    if (existsSync(join(directory, MARKER))) return directory;
    if (directory === dirname(directory)) break;
  }
  const workingDirectory = process.cwd();
  if (existsSync(join(workingDirectory, MARKER))) return workingDirectory;
  throw new Error(`no ${MARKER} above ${start} or in ${workingDirectory}: run the tests in the root of the repository`);
}

/** Directory for downloads and builds that later runs use again: `SLUICE_TEST_CACHE` or ~/.cache/sluice-test. */
export function cacheDirectory(): string {
  const directory = process.env['SLUICE_TEST_CACHE'] ?? join(homedir(), '.cache', 'sluice-test');
  mkdirSync(directory, { recursive: true });
  return directory;
}
