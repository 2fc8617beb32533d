/** `sluice users list` */
import { Admin } from '../../../../client/admin/admin.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printRows } from '../../output/output.ts';

export async function listUsers(options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-users');
  const rows = (await new Admin(cluster).listUsers()).map((user) => ({ ...user }));
  printRows(rows, { json: options.json, columns: ['name', 'mechanism', 'iterations'] });
}
