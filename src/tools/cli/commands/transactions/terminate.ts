/** `sluice transactions terminate` */
import * as transactions from '../../../../client/admin/transactions.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printRows } from '../../output/output.ts';

export async function terminateTransaction(transactionalId: string, options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-transactions');
  await transactions.terminateTransaction(cluster, transactionalId);
  printRows([{ transactionalId, terminated: true }], {
    json: options.json,
    columns: ['transactionalId', 'terminated'],
  });
}
