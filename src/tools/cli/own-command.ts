import { basename, dirname, relative } from 'node:path';

/**
 * The command for suggestions to the user: `sluice` if it is installed globally, `npx sluice` if it is a dependency of the
 * user's project, otherwise the path of the script. Outside such a project, `npx sluice` would run another package, because
 * this one is not in the npm registry.
 */
export function ownCommand(script: string, workingDirectory: string): string {
  if (basename(script) !== 'sluice') return `node ${relative(workingDirectory, script)}`;
  return basename(dirname(script)) === '.bin' ? 'npx sluice' : 'sluice';
}
