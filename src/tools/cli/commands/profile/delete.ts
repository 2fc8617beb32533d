/** `sluice profile delete` */

import { namedProfile, readProfiles, writeProfiles } from '../../connection/profiles.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printRows } from '../../output/output.ts';
import { formatCounted } from '../../output/progress.ts';

export async function deleteProfiles(names: readonly string[], options: SafetyOptions): Promise<void> {
  // Throws if a profile does not exist, before any is deleted.
  const targets = names.map((name) => ({ name, brokers: namedProfile(name).brokers }));
  if (!(await approve(options, () => ({ action: `delete ${formatCounted(names.length, 'profile')}`, targets }))))
    return;
  const { current, profiles } = readProfiles();
  const remaining = Object.fromEntries(Object.entries(profiles).filter(([name]) => !names.includes(name)));
  writeProfiles({ current: current !== null && names.includes(current) ? null : current, profiles: remaining });
  const rows = names.map((name) => ({ name, deleted: true }));
  printRows(rows, { json: options.json, columns: ['name', 'deleted'] });
}
