/** `sluice transactions describe` */

import { fromCoordinator } from '../../../../client/admin/coordinators.ts';
import * as transactions from '../../../../client/admin/transactions.ts';
import { partitionName } from '../../../../common/base/units.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printRows, type Row, reportError } from '../../output/output.ts';

const COLUMNS = [
  'transactionalId',
  'coordinator',
  'producerId',
  'producerEpoch',
  'state',
  'timeoutMs',
  'startedAt',
  'partitions',
];

export async function describeTransactions(ids: readonly string[], options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-transactions');
  const rows: Row[] = [];
  for (const id of ids) {
    try {
      const { partitions, startedAt, ...transaction } = await fromCoordinator(
        cluster,
        { kind: 'transactional id', key: id },
        (signal) => transactions.describeTransaction(cluster, id, { signal }),
      );
      const names = partitions.map(({ topic, partition }) => partitionName(topic, partition)).join(' ');
      rows.push({ ...transaction, startedAt: startedAt < 0 ? null : startedAt, partitions: names || null });
    } catch (error) {
      reportError(error);
    }
  }
  printRows(rows, { json: options.json, columns: COLUMNS });
}
