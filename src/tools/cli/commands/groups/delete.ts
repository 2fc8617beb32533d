/** `sluice groups delete` */
import { Admin } from '../../../../client/admin/admin.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printOutcomes } from '../../output/outcomes.ts';

export async function deleteGroups(names: readonly string[], options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-groups');
  const outcomes = await new Admin(cluster).deleteGroups(names);
  printOutcomes(outcomes, { json: options.json, columns: ['group', 'deleted'] }, ({ id }) => {
    return { group: id, deleted: true };
  });
}
