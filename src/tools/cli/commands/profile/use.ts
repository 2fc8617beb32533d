/** `sluice profile use` */

import { namedProfile, readProfiles, writeProfiles } from '../../connection/profiles.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printMessage } from '../../output/output.ts';
import { printProfiles } from './list.ts';

export async function useProfile(name: string | undefined, options: SafetyOptions): Promise<void> {
  // Throws if the profile does not exist.
  if (name !== undefined) namedProfile(name);
  const action = name === undefined ? 'unset the current profile' : `make ${name} the current profile`;
  if (!(await approve(options, () => ({ action })))) return;
  const next = { ...readProfiles(), current: name ?? null };
  writeProfiles(next);
  if (name === undefined && !options.json) printMessage('there is no current profile now');
  else printProfiles(next, options, name === undefined ? [] : [name]);
}
