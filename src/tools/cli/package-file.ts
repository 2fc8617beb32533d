import { fileURLToPath } from 'node:url';
import { installedPath } from '../../server/system/process/installation.ts';

/** Returns the absolute path of a file in this package. The bundled program is as deep in dist/ as this file. */
export function packageFile(path: string): string {
  const root = import.meta.url.endsWith('.ts') ? '../..' : '../../..';
  return installedPath(fileURLToPath(new URL(`${root}/${path}`, import.meta.url)));
}
