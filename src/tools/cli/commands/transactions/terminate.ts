/** `sluice transactions terminate` */

import * as transactions from '../../../../client/admin/transactions.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printRows } from '../../output/output.ts';

export async function terminateTransaction(
  transactionalId: string,
  options: ClientOptions & SafetyOptions,
): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-transactions');
  const makePlan = async () => {
    const { producerId, state, partitions } = await transactions.describeTransaction(cluster, transactionalId);
    const targets = [{ transactionalId, producerId, state, partitions: partitions.length }];
    return { action: `abort the open transaction of ${transactionalId}, and fence its producer`, targets };
  };
  if (!(await approve(options, makePlan))) return;
  await transactions.terminateTransaction(cluster, transactionalId);
  printRows([{ transactionalId, terminated: true }], {
    json: options.json,
    columns: ['transactionalId', 'terminated'],
  });
}
