import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installedPath } from '../../server/system/process/installation.ts';

/** Returns the absolute path of a file in this package. This code runs in src/tools/cli or dist/bundle/cli. */
export function packageFile(path: string): string {
  return installedPath(fileURLToPath(new URL(`../../../${path}`, import.meta.url)));
}

/** Whether this code runs from the package's CommonJS bundle. */
export function isBundled(): boolean {
  return import.meta.dirname.endsWith(join('dist', 'bundle', 'cli'));
}
