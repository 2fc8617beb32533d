/** Keeps the package of a command that runs for long, so that an upgrade does not affect it. */
import { resolve } from 'node:path';
import type { Logger } from '../../common/base/logging/logger.ts';
import { openFileLimit } from '../../server/storage/directories/process-limits.ts';
import { disk } from '../../server/system/files/disk.ts';
import { installedPath, keepInstallation, runningNode } from '../../server/system/process/installation.ts';
import { packageFile } from './package-file.ts';

/** The package may have this many descriptors for each one that logs may have. Connections need the rest. */
const MAX_SHARE_OF_OPEN_FILES = 1 / 4;

let mainFile: string | undefined;

export function keepPackage(logger: Logger): void {
  // Only the bundle loads everything with `require`. On Windows, open files would make the upgrade fail.
  if (import.meta.dirname !== packageFile('dist/bundle/cli') || process.platform === 'win32') return;
  mainFile = packageFile('dist/bundle/cli/main.js');
  keepInstallation({
    root: resolve(packageFile('')),
    folder: packageFile('dist/bundle'),
    maxOpenFiles: () => openFileLimit(disk) * MAX_SHARE_OF_OPEN_FILES,
    logger,
  });
}

/** The Node and the script that start another process of the same version as this one. */
export function ownProgram(): { readonly node: string; readonly script: string | undefined } {
  if (mainFile === undefined) return { node: process.execPath, script: process.argv[1] };
  return { node: runningNode(), script: installedPath(mainFile) };
}
