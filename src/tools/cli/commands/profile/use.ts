/** `sluice profile use` */
import type { JsonOptions } from '../../connection/connection-options.ts';
import { namedProfile, readProfiles, writeProfiles } from '../../connection/profiles.ts';
import { printMessage } from '../../output/output.ts';
import { printProfiles } from './list.ts';

export function useProfile(name: string | undefined, options: JsonOptions): void {
  // Throws if the profile does not exist.
  if (name !== undefined) namedProfile(name);
  const next = { ...readProfiles(), current: name ?? null };
  writeProfiles(next);
  if (name === undefined && !options.json) printMessage('there is no current profile now');
  else printProfiles(next, options, name === undefined ? [] : [name]);
}
