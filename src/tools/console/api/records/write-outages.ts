/** Finds the partitions that cannot take a record now. A producer would keep retrying them while the user waits. */

import { availablePartitions } from '../../../../client/admin/availability.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import type { PartitionInfo } from '../../../../client/cluster/metadata-cache.ts';
import { isOutage } from '../../../../client/cluster/silent-brokers.ts';
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { partitionName } from '../../../../common/base/units.ts';
import { partitionOfKey } from '../../../../common/records/murmur2.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import { readMinIsr } from '../../../inspect/cluster/min-isr.ts';
import { readAddingReplicas, silentReplicas } from '../../../inspect/cluster/replica-status.ts';
import { readTopic } from '../views/topics.ts';

/** Enough to find that a broker hangs. */
const MAX_CHECK_MS = 6000;

/**
 * Rejects if the partition of any record is known to be unavailable. Records with neither a key nor a partition get an available
 * one. A check that takes too long proves nothing, because it may be waiting for a broker that the records do not need.
 */
export function avoidingOutages(
  cluster: Cluster,
  topic: string,
  records: readonly ProducerRecord[],
): Promise<readonly ProducerRecord[]> {
  const checked = checkedRecords(cluster, topic, records).catch((error: unknown) => {
    if (!(error instanceof SluiceError && (isOutage(error) || error.code === 'CLUSTER_UNREACHABLE'))) throw error;
    const options = { retriable: true, remedy: 'The overview shows the cause.' };
    throw new SluiceError(error.code, `Nothing was sent, because ${error.message.replace(/\.$/, '')}.`, options);
  });
  return withTimeout(cluster.dependencies.clock, MAX_CHECK_MS, checked, () => records);
}

async function checkedRecords(
  cluster: Cluster,
  topic: string,
  records: readonly ProducerRecord[],
): Promise<readonly ProducerRecord[]> {
  const { partitions } = await readTopic({ cluster, params: { name: topic } });
  const wanted = records.map(
    ({ partition, key }) =>
      partition ?? (key == null ? undefined : partitionOfKey(Buffer.from(key), partitions.length)),
  );
  const candidates = partitions.filter(({ partition }) => wanted.includes(undefined) || wanted.includes(partition));
  const outages = await outagesOf(cluster, topic, candidates);
  if (outages.size === 0) return records;
  const { partition: available } = candidates.find(({ partition }) => !outages.has(partition)) ?? candidates[0]!;
  return records.map((record, index) => {
    const partition = wanted[index] ?? available;
    const reason = outages.get(partition);
    if (reason === undefined) return { ...record, partition };
    const message = `${partitionName(topic, partition)} is unavailable: ${reason}`;
    throw new SluiceError('LEADER_NOT_AVAILABLE', message, { retriable: true });
  });
}

/** Maps each unavailable partition to the reason. */
async function outagesOf(
  cluster: Cluster,
  topic: string,
  partitions: readonly PartitionInfo[],
): Promise<Map<number, string>> {
  const { results, unavailable } = await availablePartitions(
    cluster,
    partitions.map((each) => ({ ...each, topic })),
  );
  const outages = new Map(unavailable.map(({ partition, error }) => [partition, error.message]));
  // Without a controller, the metadata keeps listing dead brokers as in sync.
  const silent = await silentReplicas(cluster, results);
  const degraded = results.filter((each) => each.leader >= 0 && partitionHealth(each, { silent }).isUnderReplicated);
  if (degraded.length === 0) return outages;
  // Without permission to read the minimum, only the leader can tell.
  const minIsr = (await readMinIsr(new Admin(cluster), [topic]).catch(recoverWith(undefined)))?.get(topic);
  const withAdding = await readAddingReplicas(cluster, degraded);
  for (const each of degraded) {
    if (partitionHealth(withAdding(topic, each), { minIsr, silent }).isUnderMinIsr)
      outages.set(each.partition, 'fewer replicas are in sync than min.insync.replicas requires');
  }
  return outages;
}
