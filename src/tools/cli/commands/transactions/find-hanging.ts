/** `sluice transactions find-hanging` */

import { availablePartitions } from '../../../../client/admin/availability.ts';
import * as transactions from '../../../../client/admin/transactions.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { TopicPartition } from '../../../../common/base/units.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { allowedTopics } from '../../input/allowed-topics.ts';
import { duration } from '../../input/times.ts';
import { parseTopicSelection, selectedPartitions, type TopicSelection } from '../../input/topic-selection.ts';
import { reportUnavailable } from '../../output/outcomes.ts';
import { printRows, printWarning } from '../../output/output.ts';
import { selectPartitions } from '../topics/partitions.ts';

interface FindHangingOptions extends ClientOptions {
  readonly topic: readonly string[];
  readonly minAge?: string;
}

const COLUMNS = ['topic', 'partition', 'startOffset', 'producerId', 'producerEpoch', 'lastTimestamp'];

export async function findHangingTransactions(options: FindHangingOptions): Promise<void> {
  const minAgeMs = options.minAge === undefined ? undefined : duration('--min-age', options.minAge);
  await using cluster = await openCluster(options, 'sluice-transactions');
  const partitions = await partitionsToSearch(cluster, options.topic.map(parseTopicSelection));
  const { results: available, unavailable } = await availablePartitions(cluster, partitions);
  reportUnavailable(unavailable);
  const found = await transactions.findHangingTransactions(cluster, available, { minAgeMs });
  const rows = found.map(({ topic, partition, producer }) => {
    const { transactionStart: startOffset, producerId, producerEpoch, lastTimestamp } = producer;
    return { topic, partition, startOffset, producerId, producerEpoch, lastTimestamp };
  });
  printRows(rows, { json: options.json, columns: COLUMNS });
  if (rows.length > 0 && !(await transactions.seesAllTransactions(cluster))) {
    printWarning(
      'the user lacks Describe on some transactional IDs, and their healthy transactions are listed too. Abort none of these before a user with that permission has confirmed it.',
    );
  }
}

/** Describing the producers of a partition needs Read on its topic. */
async function partitionsToSearch(cluster: Cluster, selections: readonly TopicSelection[]): Promise<TopicPartition[]> {
  const readable = async (items: readonly { readonly topic: string }[]) =>
    new Set(
      await allowedTopics(
        cluster,
        items.map(({ topic }) => topic),
        'read',
      ),
    );
  if (selections.length > 0) {
    const topics = await readable(selections);
    return selectedPartitions(
      cluster,
      selections.filter(({ topic }) => topics.has(topic)),
    );
  }
  const all = await selectPartitions(cluster, [], { numbers: [], internal: true });
  const topics = await readable(all);
  return all.filter(({ topic }) => topics.has(topic));
}
