/** Executes a reassignment plan and throttles its replication traffic (KIP-73). */
import type { BrokerId, TopicPartition } from '../../../common/base/units.ts';
import type { ReplicaMove } from '../../admin/brokers.ts';
import type { ConfigChange } from '../../admin/configs.ts';
import { allOrThrow, type Outcome } from '../../admin/outcome.ts';
import type { PlannedReassignment, RebalancePlan } from '../../admin/rebalance-plan.ts';
import type { Admin } from './admin.ts';

export interface ReassignmentPlan extends RebalancePlan {
  /** The log directories in which brokers put the new replicas. */
  readonly directories?: readonly ReplicaMove[];
}

export interface ReassignmentSettings {
  /** Bytes per second for each of `brokers` that is not fenced. Undefined sets no limit. */
  readonly throttle: number | undefined;
  readonly brokers: readonly { readonly id: BrokerId; readonly fenced?: boolean }[];
  /** Gets the outcomes of each request, so that the caller knows them even if a later request fails. */
  readonly onOutcomes: (outcomes: readonly Outcome<TopicPartition>[]) => void;
}

/** Larger requests could exceed `socket.request.max.bytes` of the broker. */
const MAX_PARTITIONS_PER_REQUEST = 1000;
const RATES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const;
const LEADERS = 'leader.replication.throttled.replicas';
const FOLLOWERS = 'follower.replication.throttled.replicas';

/** The controller stores the progress. Call `removeThrottle` when no reassignment is left. */
export async function startReassignments(
  admin: Admin,
  plan: ReassignmentPlan,
  settings: ReassignmentSettings,
): Promise<void> {
  const { moves, directories = [] } = plan;
  const { throttle, onOutcomes } = settings;
  // A broker remembers the directory for a replica that it does not have yet, although it answers REPLICA_NOT_AVAILABLE.
  const placed = await admin.moveReplicas(directories);
  onOutcomes(placed.filter((outcome) => outcome.ok || outcome.error.code !== 'REPLICA_NOT_AVAILABLE'));
  if (throttle !== undefined) await setThrottle(admin, moves, settings);
  const reassignments = moves.map(({ topic, partition, target }) => ({ topic, partition, replicas: target }));
  for (let at = 0; at < moves.length; at += MAX_PARTITIONS_PER_REQUEST) {
    onOutcomes(await admin.reassignPartitions(reassignments.slice(at, at + MAX_PARTITIONS_PER_REQUEST)));
  }
}

/** Cancels all reassignments in progress and removes the throttle. */
export async function cancelAllReassignments(admin: Admin): Promise<Outcome<TopicPartition>[]> {
  const ongoing = await admin.ongoingReassignments();
  const outcomes = await admin.reassignPartitions(ongoing.map((each) => ({ ...each, replicas: null })));
  await removeThrottle(admin);
  return outcomes;
}

/** The brokers that have to copy the partition. */
export function newReplicas({ replicas, target }: Pick<PlannedReassignment, 'replicas' | 'target'>): BrokerId[] {
  return target.filter((id) => !replicas.includes(id));
}

/** Throttles only the replicas that take part: existing ones as leaders, new ones as followers. */
async function setThrottle(
  admin: Admin,
  moves: readonly PlannedReassignment[],
  { throttle, brokers }: ReassignmentSettings,
): Promise<void> {
  const rates = Object.fromEntries(RATES.map((name) => [name, String(throttle)]));
  const changes: ConfigChange[] = brokers
    .filter(({ fenced }) => !fenced)
    .map(({ id }) => ({ type: 'broker', name: String(id), set: rates }));
  const topics = new Map<string, { leaders: string[]; followers: string[] }>();
  for (const { topic, partition, replicas, target } of moves) {
    const added = newReplicas({ replicas, target });
    if (added.length === 0) continue;
    const throttled = topics.get(topic) ?? { leaders: [], followers: [] };
    topics.set(topic, throttled);
    throttled.leaders.push(...replicas.map((id) => `${partition}:${id}`));
    throttled.followers.push(...added.map((id) => `${partition}:${id}`));
  }
  for (const [name, { leaders, followers }] of topics) {
    changes.push({ type: 'topic', name, set: { [LEADERS]: leaders.join(','), [FOLLOWERS]: followers.join(',') } });
  }
  allOrThrow(await admin.alterConfigs(changes));
}

/** Removes the throttle from all brokers and topics, including any left behind by an earlier command. */
export async function removeThrottle(admin: Admin): Promise<void> {
  const [{ brokers }, topics] = await Promise.all([admin.describeCluster(), admin.listTopics()]);
  const resources = [
    ...brokers
      .filter(({ fenced }) => !fenced)
      .map(({ id }) => ({ type: 'broker' as const, name: String(id), options: RATES })),
    ...topics.map(({ name }) => ({ type: 'topic' as const, name, options: [LEADERS, FOLLOWERS] })),
  ];
  const changes = (await admin.describeConfigs(resources)).flatMap((described): ConfigChange[] => {
    if (!described.ok) return [];
    const { type, name, entries } = described;
    // A value that is set for this broker or topic has the type of the resource as its source.
    const remove = entries.filter(({ source }) => source === type).map((entry) => entry.name);
    return remove.length === 0 ? [] : [{ type, name, remove }];
  });
  if (changes.length > 0) allOrThrow(await admin.alterConfigs(changes));
}

/** Undefined if the move copies a partition of unknown size. */
export function bytesToCopy(move: PlannedReassignment): number | undefined {
  const copies = newReplicas(move).length;
  if (copies === 0) return 0;
  return move.bytes === undefined ? undefined : move.bytes * copies;
}
