import { basename, dirname, relative } from 'node:path';

/**
 * The command name to use in suggestions: `sluice` if it is installed globally, otherwise the script's path. Never
 * `npx`, which in another directory would install whatever package has this name in the registry.
 */
export function commandName(script: string, workingDirectory: string): string {
  if (basename(script) !== 'sluice') return `node ${relative(workingDirectory, script)}`;
  return basename(dirname(script)) === '.bin' ? relative(workingDirectory, script) : 'sluice';
}
