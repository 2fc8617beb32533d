/** Checks of a cluster that need only its metadata and configuration. */

import { formatBytes, formatCounted } from '../../base/quantities.ts';
import { type BrokerId, partitionName } from '../../base/units.ts';
import type { Admin } from '../admin/admin.ts';
import type { LogDirectory } from '../admin/brokers.ts';
import { type ClusterPartition, type ClusterState, isUnderReplicated } from '../admin/cluster-state.ts';
import { type MinIsrByTopic, requiredIsrSize } from '../admin/min-isr.ts';
import type { Outcome } from '../admin/outcome.ts';
import type { BrokerVersions } from '../api-versions.ts';
import type { Findings } from './findings.ts';

const RECOMMENDED_REPLICAS = 3;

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
    const groups = [...brokersByVersions.values()].map((ids) => ids.join(', ')).join(' and ');
    const remedy = 'If an upgrade is in progress, finish it. Clients use the versions that all brokers support.';
    findings.warning('versions', `brokers support different API versions (${groups} differ)`, remedy);
  } else if (brokersByVersions.size === 1) findings.ok('versions', 'all brokers support the same API versions');
  const [first] = brokers.values();
  const features = first?.versions.features.map(({ name, level }) => `${name}=${level}`) ?? [];
  if (features.length > 0) findings.ok('features', `features: ${features.join(', ')}`);
}

export function checkBrokers({ brokers, partitions }: ClusterState, findings: Findings): void {
  for (const { id } of brokers.filter(({ fenced }) => fenced)) {
    const remedy = `Start it. To remove it: sluice cluster drain ${id} --execute --watch, then sluice cluster unregister ${id}.`;
    findings.warning('broker', `broker ${id} is registered, but fenced`, remedy, id);
  }
  const registered = new Set(brokers.map(({ id }) => id));
  const missing = new Set(partitions.flatMap(({ replicas }) => replicas.filter((id) => !registered.has(id))));
  for (const id of missing) {
    const remedy = `Start it, or move its replicas to other brokers: sluice cluster drain ${id} --execute.`;
    findings.warning('broker', `broker ${id} has replicas, but is not registered`, remedy, id);
  }
}

export function checkPartitions(state: ClusterState, minIsr: MinIsrByTopic, findings: Findings): void {
  const { partitions } = state;
  const leaderless = partitions.filter(({ leader }) => leader < 0);
  const withLeader = partitions.filter(({ leader }) => leader >= 0);
  const underReplicated = withLeader.filter(isUnderReplicated);
  const underMinIsr = withLeader.filter((partition) => partition.inSync.length < requiredIsrSize(partition, minIsr));
  if (leaderless.length > 0) {
    const remedy =
      'Start the brokers that have their replicas. If those are lost for good: sluice cluster elect-leaders --unclean.';
    findings.error('leaders', `${formatPartitions(leaderless)} without a leader cannot be read or written`, remedy);
  }
  if (underMinIsr.length > 0) {
    const remedy = 'Start the missing brokers. Until then, producers with acks=all cannot write to these partitions.';
    const message = `${formatPartitions(underMinIsr)} with fewer in-sync replicas than min.insync.replicas`;
    findings.error('min-in-sync', message, remedy);
  }
  if (underReplicated.length > 0) {
    const remedy =
      'Check that their brokers run and have free disk space. sluice topics describe --under-replicated shows the replicas.';
    findings.warning('replicas', `${formatPartitions(underReplicated)} with replicas that are not in sync`, remedy);
  }
  if (leaderless.length + underReplicated.length === 0) {
    findings.ok('replicas', `all ${partitions.length} partitions have a leader, and all replicas are in sync`);
  }
  checkReplication(state, minIsr, findings);
}

/** In a cluster that is large enough, a partition should survive the loss of a broker. */
function checkReplication({ partitions, brokers }: ClusterState, minIsr: MinIsrByTopic, findings: Findings): void {
  if (brokers.length < RECOMMENDED_REPLICAS) return;
  const single = partitions.filter(({ replicas }) => replicas.length === 1);
  if (single.length > 0) {
    const remedy = 'Create topics with --replication-factor 3, and set default.replication.factor=3 for new ones.';
    const message = `${formatPartitions(single)} with only one replica: if its disk fails, the records are lost`;
    findings.warning('safety', message, remedy);
  }
  const weak = partitions.filter(
    ({ topic, replicas }) => replicas.length >= RECOMMENDED_REPLICAS && minIsr.get(topic) === 1,
  );
  if (weak.length > 0) {
    const remedy = 'Set min.insync.replicas=2, so that an acknowledged record is on at least two brokers.';
    findings.note('safety', `${formatPartitions(weak)} with min.insync.replicas=1`, remedy);
  }
}

/** `5 partitions (orders-0, orders-1, orders-2, ...)` */
function formatPartitions(partitions: readonly ClusterPartition[]): string {
  const names = partitions.slice(0, 3).map(({ topic, partition }) => partitionName(topic, partition));
  const more = partitions.length > names.length ? ', ...' : '';
  return `${formatCounted(partitions.length, 'partition')} (${names.join(', ')}${more})`;
}

/** Space is low if it is below both limits: a small disk can be half empty, and a large one at 90 % has room for days. */
const LOW_SPACE = { ratio: 0.15, bytes: 10 * 2 ** 30 };
const CRITICAL_SPACE = { ratio: 0.03, bytes: 2 ** 30 };

export function checkDisks(directories: readonly Outcome<LogDirectory>[], findings: Findings): void {
  for (const directory of directories) {
    const { broker, path, totalBytes, usableBytes } = directory;
    const name = `log directory ${path} of broker ${broker}`;
    if (!directory.ok) {
      const remedy =
        'Repair or replace the disk, then restart the broker (docs/operations.md, "A full or failing disk").';
      findings.error('disk', `${name} is offline: ${directory.error.message}`, remedy, broker);
      continue;
    }
    // Older brokers do not report the size.
    if (totalBytes <= 0 || usableBytes < 0) continue;
    const message = `${name} has ${formatBytes(usableBytes)} of ${formatBytes(totalBytes)} free`;
    const isBelow = ({ ratio, bytes }: typeof LOW_SPACE) => usableBytes < bytes && usableBytes < totalBytes * ratio;
    const remedy =
      'Reduce retention, move partitions to other brokers (sluice cluster rebalance), or enlarge the disk.';
    if (isBelow(CRITICAL_SPACE)) findings.error('disk', message, remedy, broker);
    else if (isBelow(LOW_SPACE)) findings.warning('disk', message, remedy, broker);
    else findings.ok('disk', message, broker);
  }
}

const RISKY_OPTIONS: readonly (readonly [option: string, value: string, risk: string])[] = [
  ['unclean.leader.election.enable', 'true', 'a replica that lacks records can become leader, and they are lost'],
  ['controlled.shutdown.enable', 'false', 'clients see errors while the broker stops'],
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

/** Finds a throttle that an interrupted reassignment left behind, because it slows down all replication. */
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
    const remedy = 'Remove the throttle: sluice cluster rebalance --cancel.';
    const message = `broker ${each.name} throttles replication, but no reassignment is in progress`;
    findings.warning('throttle', message, remedy, Number(each.name));
  }
}
