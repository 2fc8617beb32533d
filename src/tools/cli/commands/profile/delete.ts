/** `sluice profile delete` */
import type { JsonOptions } from '../../connection/connection-options.ts';
import { namedProfile, readProfiles, writeProfiles } from '../../connection/profiles.ts';
import { printRows } from '../../output/output.ts';

export function deleteProfiles(names: readonly string[], options: JsonOptions): void {
  // Throws if a profile does not exist, before any is deleted.
  for (const name of names) namedProfile(name);
  const { current, profiles } = readProfiles();
  const remaining = Object.fromEntries(Object.entries(profiles).filter(([name]) => !names.includes(name)));
  writeProfiles({ current: current !== null && names.includes(current) ? null : current, profiles: remaining });
  const rows = names.map((name) => ({ name, deleted: true }));
  printRows(rows, { json: options.json, columns: ['name', 'deleted'] });
}
