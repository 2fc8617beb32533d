/** Finds hanging transactions, which no coordinator will complete and which block `read_committed` consumers indefinitely. */

import { describeProducers } from '../../../client/admin/partitions.ts';
import {
  findHangingTransactions,
  type OpenTransaction,
  seesAllTransactions,
} from '../../../client/admin/transactions.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { FIRST_COPIED_PRODUCER_ID } from '../../../common/records/batch.ts';
import { allOffsets } from '../cluster/all-offsets.ts';
import type { Findings } from './findings.ts';

const MAX_REPORTED = 20;
const REMEDY =
  'Its outcome is unknown, for example because a power failure truncated the transaction log. ' +
  'Aborting it unblocks the consumers and hides its records in this partition from them. ' +
  'If it may have been committed, first read its records with read_uncommitted so that you can resend them.';

export async function checkHangingTransactions(
  cluster: Cluster,
  topics: readonly string[],
  findings: Findings,
): Promise<void> {
  const confirmed = await findHanging(cluster, await partitionsWithOpenTransactions(cluster, topics));
  // A user who cannot describe every transactional ID would see healthy transactions as hanging.
  if (confirmed.length === 0 || !(await seesAllTransactions(cluster))) return;
  for (const { topic, partition, producer } of confirmed.slice(0, MAX_REPORTED)) {
    const { producerId, transactionStart } = producer;
    const message = `a hanging transaction of producer ID ${producerId} blocks read_committed consumers of ${partitionName(topic, partition)} at offset ${transactionStart}`;
    const abort = {
      verb: 'transactions abort',
      names: [topic, `${partition}`],
      options: ['--start-offset', `${transactionStart}`],
    };
    findings.warning('hanging-transaction', message, { remedy: REMEDY, commands: [abort] });
  }
  if (confirmed.length <= MAX_REPORTED) return;
  findings.warning('hanging-transaction', `${confirmed.length - MAX_REPORTED} more transactions are hanging`, {
    remedy: 'This command lists all of them.',
    commands: [{ verb: 'transactions find-hanging' }],
  });
}

/** Listing the producers of every partition would be expensive. Omits partitions that the user may not read. */
async function partitionsWithOpenTransactions(cluster: Cluster, names: readonly string[]): Promise<TopicPartition[]> {
  const topics = names.flatMap((name) => cluster.lastKnownTopic(name) ?? []);
  // In this order, a write between the two requests does not look like an open transaction.
  const ends = await allOffsets(cluster, topics, 'latest');
  const stable = await allOffsets(cluster, topics, 'stable');
  const open = [...stable].flatMap(([topic, offsets]) =>
    offsets.flatMap((each, partition) =>
      each !== undefined && each.offset < (ends.get(topic)?.[partition]?.offset ?? 0) ? [{ topic, partition }] : [],
    ),
  );
  return open.length === 0
    ? []
    : (await describeProducers(cluster, open)).flatMap(({ ok, topic, partition }) =>
        ok ? [{ topic, partition }] : [],
      );
}

/** Other checks report unavailable coordinators. The source cluster completes the transactions of a mirror or a restore. */
async function findHanging(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<OpenTransaction[]> {
  if (partitions.length === 0) return [];
  const found = await findHangingTransactions(cluster, partitions).catch(recoverWith([], 'COORDINATOR_NOT_AVAILABLE'));
  return found.filter(({ producer }) => producer.producerId < FIRST_COPIED_PRODUCER_ID);
}
