/** `sluice transactions find-hanging` */

import { availablePartitions } from '../../../../client/admin/availability.ts';
import * as transactions from '../../../../client/admin/transactions.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { duration } from '../../input/times.ts';
import { parseTopicSelection, selectedPartitions } from '../../input/topic-selection.ts';
import { reportUnavailable } from '../../output/outcomes.ts';
import { printRows } from '../../output/output.ts';
import { selectPartitions } from '../topics/partitions.ts';

interface FindHangingOptions extends ClientOptions {
  readonly topic: readonly string[];
  readonly minAge: string;
}

const COLUMNS = ['topic', 'partition', 'startOffset', 'producerId', 'producerEpoch', 'lastTimestamp'];

export async function findHangingTransactions(options: FindHangingOptions): Promise<void> {
  const since = systemClock.wallMs() - duration('--min-age', options.minAge);
  await using cluster = await openCluster(options, 'sluice-transactions');
  const partitions =
    options.topic.length === 0
      ? await selectPartitions(cluster, [], { numbers: [], internal: true })
      : await selectedPartitions(cluster, options.topic.map(parseTopicSelection));
  const { results: available, unavailable } = await availablePartitions(cluster, partitions);
  reportUnavailable(unavailable);
  const found = await transactions.findHangingTransactions(cluster, available, since);
  const rows = found.map(({ topic, partition, producer }) => {
    const { transactionStart: startOffset, producerId, producerEpoch, lastTimestamp } = producer;
    return { topic, partition, startOffset, producerId, producerEpoch, lastTimestamp };
  });
  printRows(rows, { json: options.json, columns: COLUMNS });
}
