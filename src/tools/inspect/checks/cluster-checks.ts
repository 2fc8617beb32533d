/** Cluster checks that need only metadata and configuration. */

import { formatPartitions, isUnavailable } from '../../../client/admin/availability.ts';
import type { LogDirectory } from '../../../client/admin/brokers.ts';
import { COORDINATOR_TOPICS } from '../../../client/admin/coordinators.ts';
import type { Outcome } from '../../../client/admin/outcome.ts';
import type { BrokerVersions } from '../../../client/cluster/api-versions.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import {
  availableBrokers,
  type ClusterPartition,
  type ClusterState,
} from '../../../client/public/admin/cluster-state.ts';
import { formatBytes, formatCounted } from '../../../common/base/text/quantities.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { type PartitionHealth, partitionHealth } from '../../../server/inspect/partition-health.ts';
import type { MinIsrByTopic } from '../cluster/min-isr.ts';
import type { Command } from './command-text.ts';
import type { Advice, Findings } from './findings.ts';
import { checkReplication, type ReplicaPlacement } from './replication-checks.ts';

export function checkVersions(
  brokers: ReadonlyMap<BrokerId, { readonly versions: BrokerVersions }>,
  findings: Findings,
): void {
  const brokersByVersions = new Map<string, BrokerId[]>();
  for (const [id, { versions }] of brokers) {
    const ranges = [...versions.ranges].map(([key, { from, to }]) => `${key}:${from}-${to}`);
    const text = ranges.sort().join(' ');
    brokersByVersions.set(text, [...(brokersByVersions.get(text) ?? []), id]);
  }
  if (brokersByVersions.size > 1) {
    const groups = [...brokersByVersions.values()].map((ids) => ids.join(', ')).join(', and another on ');
    const remedy = 'If an upgrade is in progress, finish it. Clients use the versions that all brokers support.';
    findings.warning('versions', `brokers support different API versions: one set on ${groups}`, remedy);
  } else if (brokersByVersions.size === 1) findings.ok('versions', 'all brokers support the same API versions');
  const [first] = brokers.values();
  const features = first?.versions.features.map(({ name, level }) => `${name}=${level}`) ?? [];
  if (features.length > 0) findings.ok('features', `features: ${features.join(', ')}`);
}

/** Facts about an outage that the metadata does not show. */
export interface Outage {
  /** Brokers that the metadata lists as available but that do not respond. */
  readonly silent: ReadonlySet<BrokerId>;
  /** True if there is no active controller, so leaders and ISRs cannot change, not even by command. */
  readonly isFrozen: boolean;
  /** Partitions with a replica that was being rebuilt from a missing leader. A forced election could choose an empty log. */
  readonly interruptedRebuilds?: ReadonlySet<string>;
}

const NO_OUTAGE: Outage = { silent: new Set(), isFrozen: false };
const MAX_SUGGESTED_ELECTIONS = 5;

export function startBrokerRemedy(id: BrokerId): string {
  return `Start broker ${id} (docs/runbooks/operations.md, "Start a stopped broker").`;
}

export function checkBrokers(state: ClusterState, findings: Findings, outage: Outage = NO_OUTAGE): void {
  const { brokers, partitions } = state;
  const remedyFor = (id: BrokerId): string | Advice => {
    const others = availableBrokers(state).filter((other) => other !== id).length;
    // A reassignment needs a leader to replicate from and a broker that has no replica yet.
    const canMove = ({ leader, replicas }: ClusterPartition) =>
      !replicas.includes(id) || (leader >= 0 && replicas.length <= others);
    if (outage.isFrozen || outage.silent.size > 0 || !partitions.every(canMove)) return startBrokerRemedy(id);
    const commands: Command[] = [{ verb: 'cluster drain', options: ['--execute', '--watch'], names: [`${id}`] }];
    if (brokers.some((broker) => broker.id === id)) commands.push({ verb: 'cluster unregister', names: [`${id}`] });
    return { remedy: `${startBrokerRemedy(id)} If it is permanently lost, remove it from the cluster.`, commands };
  };
  for (const { id } of brokers.filter(({ fenced }) => fenced)) {
    findings.warning(
      'broker',
      `broker ${id} is registered but fenced: it is down or cannot reach the controller`,
      remedyFor(id),
      id,
    );
  }
  const registered = new Set(brokers.map(({ id }) => id));
  const missing = new Set(partitions.flatMap(({ replicas }) => replicas.filter((id) => !registered.has(id))));
  for (const id of missing)
    findings.warning('broker', `broker ${id} has replicas, but is not registered`, remedyFor(id), id);
}

/** Returns the partitions that have no reachable leader or that reject writes with acks=all. */
export function checkPartitions(
  state: ClusterState,
  minIsr: MinIsrByTopic,
  findings: Findings,
  outage: Outage = NO_OUTAGE,
  placement?: ReplicaPlacement,
): ClusterPartition[] {
  const { silent, isFrozen } = outage;
  const { partitions } = state;
  const unavailable = partitions.filter((partition) => isUnavailable(partition, silent));
  const withLeader = partitions.filter((partition) => !isUnavailable(partition, silent));
  // With an active controller, a broker that remains in the ISR may be unreachable only from this client.
  const healthOf = (each: ClusterPartition): PartitionHealth =>
    partitionHealth(each, { minIsr: minIsr.get(each.topic), silent: isFrozen ? silent : undefined });
  const underReplicated = withLeader.filter((each) => healthOf(each).isUnderReplicated);
  const underMinIsr = withLeader.filter((each) => healthOf(each).isUnderMinIsr);
  if (unavailable.length > 0) reportUnavailable(unavailable, state, outage, findings);
  if (underMinIsr.length > 0) {
    const running = availableBrokers(state).filter((id) => !silent.has(id));
    const leaders = [...new Set(underMinIsr.map(({ leader }) => leader))].sort((left, right) => left - right);
    const step = underMinIsr.every(({ replicas }) => replicas.every((id) => running.includes(id)))
      ? `All their brokers are running. Check the followers' disks and their connections to broker ${leaders.join(', ')}, and wait for them to catch up.`
      : 'Start the missing brokers.';
    const remedy = `${step} Until then, producers with acks=all cannot write to these partitions.`;
    const message = `${formatPartitions(underMinIsr)} with fewer in-sync replicas than min.insync.replicas`;
    findings.error('min-in-sync', message, remedy);
  }
  if (underReplicated.length > 0) {
    const remedy = isFrozen
      ? 'Start the missing brokers. Without a controller they cannot be removed from the ISR, so producers with acks=all are blocked.'
      : {
          remedy: 'Check that their brokers are running and have free disk space. This command shows the replicas.',
          commands: [{ verb: 'topics describe', options: ['--under-replicated'] }],
        };
    findings.warning('replicas', `${formatPartitions(underReplicated)} with replicas that are not in sync`, remedy);
  }
  if (unavailable.length + underReplicated.length === 0) {
    findings.ok('replicas', `all ${partitions.length} partitions have a leader, and all replicas are in sync`);
  }
  checkReplication(state, { minIsr, placement, isResponding: !isFrozen && silent.size === 0 }, findings);
  return [...unavailable, ...underMinIsr];
}

function reportUnavailable(
  unavailable: readonly ClusterPartition[],
  state: ClusterState,
  { silent, isFrozen, interruptedRebuilds }: Outage,
  findings: Findings,
): void {
  // List user topics before internal topics, because operators recognize them.
  const sorted = unavailable.toSorted((left, right) => Number(left.internal) - Number(right.internal));
  const running = availableBrokers(state).filter((id) => !silent.has(id));
  const leaderless = sorted.filter(({ leader }) => leader < 0);
  const reason = leaderless.length === sorted.length ? 'without a leader' : 'without a reachable leader';
  const missing = [...new Set(sorted.flatMap(({ replicas }) => replicas.filter((id) => !running.includes(id))))];
  const start =
    missing.length === 0
      ? 'Check the logs of the brokers that host their replicas.'
      : `Bring back broker ${missing.sort((left, right) => left - right).join(', ')}.`;
  const isElectable = ({ topic, partition, replicas }: ClusterPartition): boolean =>
    replicas.some((id) => running.includes(id)) && !interruptedRebuilds?.has(`${topic}-${partition}`);
  const electable = isFrozen || missing.length === 0 ? [] : leaderless.filter(isElectable);
  const selection = electable
    .slice(0, MAX_SUGGESTED_ELECTIONS)
    .flatMap(({ topic, partition }) => ['--topic', `${topic}:${partition}`]);
  const commands = [{ verb: 'topics describe', options: ['--unavailable'] }];
  if (electable.length > 0) commands.push({ verb: 'cluster elect-leaders', options: ['--unclean', ...selection] });
  const more =
    electable.length === 0
      ? 'This command lists the partitions.'
      : 'The first command lists the partitions. If the brokers are permanently lost, the second forces an unclean leader election, which may lose records.';
  const caution = interruptedRebuilds?.size
    ? ' If a disk is permanently lost, first follow "Recover from losing the leader during a rebuild" in docs/runbooks/recovery.md.'
    : '';
  findings.error('leaders', `${formatPartitions(sorted)} ${reason} cannot be read or written`, {
    remedy: `${start}${caution} ${more}`,
    commands,
  });
  for (const [kind, topic] of Object.entries(COORDINATOR_TOPICS)) {
    const count = unavailable.filter((each) => each.topic === topic).length;
    if (count === 0) continue;
    const total = state.partitions.filter((each) => each.topic === topic).length;
    const message = `the ${kind}s in ${count} of ${formatCounted(total, 'partition')} of ${topic} have no coordinator: they cannot commit, and are missing from listings`;
    findings.error('coordinators', message, start);
  }
}

/**
 * Space is low only when it is below both limits: a small disk can be under the byte limit while half empty, and a
 * large disk at 90% can have days of capacity left.
 */
const LOW_SPACE = { ratio: 0.15, bytes: 10 * 2 ** 30 };
const CRITICAL_SPACE = { ratio: 0.03, bytes: 2 ** 30 };

export function checkDisks(directories: readonly Outcome<LogDirectory>[], findings: Findings): void {
  for (const directory of directories) {
    const { broker, path, totalBytes, usableBytes } = directory;
    const name = `log directory ${path} of broker ${broker}`;
    if (!directory.ok) {
      const remedy =
        'Repair or replace the disk, then restart the broker (docs/runbooks/operations.md, "A full or failing disk").';
      findings.error('disk', `${name} is offline: ${directory.error.message}`, remedy, broker);
      continue;
    }
    // Older brokers do not report the size.
    if (totalBytes <= 0 || usableBytes < 0) continue;
    const message = `${name} has ${formatBytes(usableBytes)} of ${formatBytes(totalBytes)} free`;
    const isBelow = ({ ratio, bytes }: typeof LOW_SPACE) => usableBytes < bytes && usableBytes < totalBytes * ratio;
    const remedy = 'Reduce retention, move partitions to other brokers, or enlarge the disk.';
    if (isBelow(CRITICAL_SPACE)) findings.error('disk', message, remedy, broker);
    else if (isBelow(LOW_SPACE)) findings.warning('disk', message, remedy, broker);
    else findings.ok('disk', message, broker);
  }
}

const RISKY_OPTIONS: readonly (readonly [option: string, value: string, risk: string])[] = [
  ['unclean.leader.election.enable', 'true', 'an out-of-sync replica can become leader, which loses records'],
  ['controlled.shutdown.enable', 'false', 'clients see errors while the broker shuts down'],
];

export async function checkBrokerOptions(admin: Admin, broker: BrokerId, findings: Findings): Promise<void> {
  const options = RISKY_OPTIONS.map(([option]) => option);
  const [described] = await admin.describeConfigs([{ type: 'broker', name: String(broker), options }]);
  if (described?.ok !== true) return;
  for (const [option, value, risk] of RISKY_OPTIONS) {
    if (described.entries.find(({ name }) => name === option)?.value !== value) continue;
    const remedy = `Set ${option}=${value === 'true' ? 'false' : 'true'}.`;
    findings.warning('settings', `broker ${broker} has ${option}=${value}: ${risk}`, remedy, broker);
  }
}

const THROTTLES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'];

/** Finds replication throttles left behind by an interrupted reassignment, which slow down all replication. */
export async function checkReassignments(
  admin: Admin,
  brokers: readonly BrokerId[],
  findings: Findings,
): Promise<void> {
  const count = (await admin.ongoingReassignments()).length;
  if (count > 0) {
    findings.note('moving', `${formatCounted(count, 'partition')} being reassigned`, null);
    return;
  }
  const resources = brokers.map((id) => ({ type: 'broker' as const, name: String(id), options: THROTTLES }));
  for (const each of await admin.describeConfigs(resources)) {
    if (!each.ok || !each.entries.some(({ source }) => source === 'broker')) continue;
    const remedy = {
      remedy: 'Remove the throttle with this command.',
      commands: [{ verb: 'cluster rebalance', options: ['--cancel'] }],
    };
    const message = `broker ${each.name} throttles replication, but no reassignment is in progress`;
    findings.warning('throttle', message, remedy, Number(each.name));
  }
}
