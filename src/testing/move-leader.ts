import type { Outcome } from '../client/admin/outcome.ts';
import { checked, optional, text, wholeNumber } from '../client/base/arguments.ts';
import { SluiceError } from '../common/base/errors.ts';
import { type BrokerId, partitionName } from '../common/base/units.ts';
import type { PartitionImage } from '../server/metadata/image.ts';
import type { RunningCluster } from './running-cluster.ts';
import { stoppedBrokers, unavailable } from './stopped-brokers.ts';
import { until } from './until.ts';

const MAX_MOVE_MS = 30_000;

/**
 * Makes the broker the preferred leader and elects it, as an operator would. A broker without a replica takes over the
 * leader's replica.
 */
export async function moveLeader(
  cluster: RunningCluster,
  topic: string,
  partition: number,
  id?: BrokerId,
): Promise<BrokerId> {
  checked('topic', topic, text);
  checked('partition', partition, wholeNumber(0));
  checked('id', id, optional(wholeNumber(0)));
  cluster.checkOpen();
  const name = partitionName(topic, partition);
  const current = (): PartitionImage => {
    const found = cluster.image?.topics.byName.get(topic)?.partitions[partition];
    if (found === undefined)
      throw new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', `the cluster has no partition ${name}`);
    return found;
  };
  let target = id;
  await cluster.change(async () => {
    if (cluster.image === undefined) throw unavailable(stoppedBrokers(cluster)!);
    const before = current();
    const leader = checkedLeader(cluster, name, id ?? nextLeader(cluster, before));
    target = leader;
    if (leader === before.leader) return;
    const replaced = before.replicas.includes(leader) ? leader : before.leader;
    const replicas = [leader, ...before.replicas.filter((each) => each !== replaced)];
    const admin = cluster.internalClient.admin();
    succeed(await admin.reassignPartitions([{ topic, partition, replicas }]));
    const problem = () =>
      current().addingReplicas.length === 0 ? undefined : `broker ${leader} is still copying ${name}`;
    await until(problem, { timeoutMs: MAX_MOVE_MS });
    succeed(await admin.electLeaders('preferred', [{ topic, partition }]));
  });
  return target!;
}

/** Picks the next broker round-robin, so that repeated calls reach all of them. In-sync replicas are preferred. */
export function nextLeader(cluster: RunningCluster, { leader, isr }: PartitionImage): BrokerId | undefined {
  const running = cluster.brokers.flatMap(({ id, services }) => (services === undefined || id === leader ? [] : [id]));
  const inSync = running.filter((id) => isr.includes(id));
  const candidates = inSync.length > 0 ? inSync : running;
  return candidates.find((id) => id > leader) ?? candidates[0];
}

function checkedLeader(cluster: RunningCluster, name: string, id: BrokerId | undefined): BrokerId {
  if (id !== undefined && cluster.broker(id).services !== undefined) return id;
  const reason = id === undefined ? 'no other broker is running' : `broker ${id} is stopped`;
  throw new SluiceError('INVALID_ARGUMENT', `cannot move the leader of ${name}: ${reason}`, {
    remedy: cluster.brokers.length === 1 ? 'Use startCluster({ brokers: 3 }).' : 'Start a broker first.',
  });
}

function succeed(outcomes: readonly Outcome<object>[]): void {
  for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
}
