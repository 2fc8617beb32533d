import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import { readReassignmentProgress } from '../../../inspect/views/reassignment-progress.ts';
import { ReassignmentThroughput } from '../../../inspect/views/reassignment-throughput.ts';
import { printMessage } from '../../output/output.ts';
import { formatBytes, startProgress } from '../../output/progress.ts';

const POLL_INTERVAL_MS = 1000;
/** Without a terminal there is no progress bar, so print a periodic line to show that the command is still running. */
const MESSAGE_INTERVAL_MS = 10_000;
/** Brokers learn that a reassignment has finished later than the controller does, so recheck any mismatch. */
const MAX_RECHECKS = 3;

/**
 * Waits until all reassignments, or those in `only`, have ended. Returns the names of the partitions whose reassignment
 * was cancelled.
 */
export async function watchReassignments(cluster: Cluster, only?: readonly TopicPartition[]): Promise<string[]> {
  const admin = new Admin(cluster);
  const throughput = new ReassignmentThroughput();
  const watched = only && new Set(only.map(({ topic, partition }) => partitionName(topic, partition)));
  const targets = new Map<string, readonly BrokerId[]>();
  const progress = startProgress(1, systemClock);
  let maxCount = 0;
  let messageMs = systemClock.monotonicMs();
  for (;;) {
    const ongoing = (await admin.ongoingReassignments()).filter(
      ({ topic, partition }) => watched?.has(partitionName(topic, partition)) ?? true,
    );
    for (const { topic, partition, replicas, removing } of ongoing) {
      const target = replicas.filter((id) => !removing.includes(id));
      targets.set(partitionName(topic, partition), target);
    }
    maxCount = Math.max(maxCount, ongoing.length);
    if (ongoing.length === 0) break;
    const copies = throughput.measure(await readReassignmentProgress(cluster, ongoing), systemClock.monotonicMs());
    const state = [
      `${maxCount - ongoing.length} of ${maxCount} partitions reassigned`,
      ...formatTotal(
        copies.map((each) => each.remainingBytes),
        ' remaining',
      ),
      ...formatTotal(
        copies.map((each) => each.bytesPerSecond),
        '/s',
      ),
    ].join(', ');
    progress.update((maxCount - ongoing.length) / maxCount, () => state);
    if (!process.stderr.isTTY && systemClock.monotonicMs() - messageMs >= MESSAGE_INTERVAL_MS) {
      messageMs = systemClock.monotonicMs();
      printMessage(state);
    }
    await sleep(systemClock, POLL_INTERVAL_MS);
  }
  progress.end();
  for (let rechecks = 0; ; rechecks++) {
    const cancelled = await cancelledPartitions(admin, targets);
    if (cancelled.length === 0 || rechecks === MAX_RECHECKS) return cancelled;
    await sleep(systemClock, POLL_INTERVAL_MS);
  }
}

/** Empty if any part is unknown. */
function formatTotal(bytes: readonly (number | null)[], suffix: string): string[] {
  return bytes.every((each) => each !== null) ? [formatBytes(bytes.reduce((sum, each) => sum + each, 0)) + suffix] : [];
}

/**
 * A cancelled reassignment disappears from the list just like a finished one, but its replicas do not match the target.
 */
async function cancelledPartitions(admin: Admin, targets: ReadonlyMap<string, readonly BrokerId[]>): Promise<string[]> {
  if (targets.size === 0) return [];
  const names: string[] = [];
  for (const { name: topic, partitions } of await admin.listTopics()) {
    for (const { partition, replicas } of partitions) {
      const name = partitionName(topic, partition);
      const target = targets.get(name) ?? replicas;
      if (target.length !== replicas.length || !target.every((id) => replicas.includes(id))) names.push(name);
    }
  }
  return names;
}
