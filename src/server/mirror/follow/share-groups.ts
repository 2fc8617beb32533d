/**
 * Mirrors the progress and configs of share groups. A queue's job state is stored in its records, and needs no handling
 * here.
 */

import { alterConfigs, type ConfigEntry, describeConfigs } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { deleteShareGroupOffsets } from '../../../client/admin/share-offsets.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import { sharePartitionsOf, storedPositions } from '../../../client/queue/admin/queue-counts.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { isQueue, isSameValue } from '../../../common/config-names/queues.ts';
import type { ShareProgress } from '../../../common/protocol/apis/sluice-export-progress.ts';
import { nameOf } from '../../backup/job.ts';
import { exportProgress, importProgress, progressBelow } from '../../backup/parts/share-progress.ts';
import { groupOptionNames } from '../../config/group-config.ts';
import { configsOf, RESOURCE_TYPE, topicConfigsOf } from '../../metadata/image.ts';
import type { MirrorJob } from '../parts.ts';
import type { GroupScope, SyncResult } from './group-scope.ts';
import { hasCode, isDenied, type Problems } from './problems.ts';
import type { WrittenPositions } from './written-positions.ts';

interface GroupProgress {
  readonly progress: readonly ShareProgress[];
  readonly isExact: boolean;
  /** A partition with completed records that `progress` does not cover. */
  readonly incomplete?: TopicPartition | undefined;
}

const AVAILABLE = 0;

export async function readProgress(
  { job: { signal }, topics }: { readonly job: MirrorJob; readonly topics: { has(name: string): boolean } },
  cluster: Cluster,
  id: string,
): Promise<GroupProgress> {
  try {
    const all = await cluster.retrying(signal, () => sharePartitionsOf(cluster, id));
    const partitions = all.filter(({ topic }) => topics.has(topic));
    const exported = await exportProgress({ cluster, signal }, id, partitions);
    return exported.isExact
      ? exported
      : await cluster.retrying(signal, () => readByLag(cluster, id, partitions, signal));
  } catch (error) {
    if (hasCode(error, 'GROUP_ID_NOT_FOUND')) return { progress: [], isExact: true };
    throw error;
  }
}

/**
 * Kafka's persisted start offset can trail the completed records. The lag reveals whether all of the later records are
 * complete, or none.
 */
async function readByLag(
  cluster: Cluster,
  id: string,
  partitions: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<GroupProgress> {
  // Read the end offsets first, so that a lag of 0 covers every record below them.
  const ends = await offsetsAt(cluster, partitions, 'latest', signal);
  const positions = await storedPositions(cluster, id, partitions);
  const progress = positions.map(({ topic, partition, startOffset, lag, error }) => {
    if (error !== undefined) throw error;
    const finishedTo = lag === 0 && startOffset >= 0 ? ends.get(nameOf({ topic, partition }))! : -1;
    return { topic, partition, startOffset: Math.max(startOffset, finishedTo), stateBatches: [] };
  });
  const incomplete = progress.find(
    (each, at) => each.startOffset >= 0 && each.startOffset + Math.max(0, positions[at]!.lag) < ends.get(nameOf(each))!,
  );
  return { progress, isExact: false, incomplete };
}

export async function syncProgress(
  scope: GroupScope,
  id: string,
  progress: readonly ShareProgress[],
  written: WrittenPositions<ShareProgress>,
): Promise<SyncResult> {
  const { job, ends } = scope;
  const { local: cluster, signal } = job;
  const wanted = progress.flatMap((each) =>
    ends.has(nameOf(each)) ? [progressBelow(each, ends.get(nameOf(each))!)] : [],
  );
  const { progress: present } = await readProgress(scope, cluster, id);
  // A partition has no start offset until its first fetch, and workers cannot receive jobs from a mirrored queue.
  const movable = present.filter(
    (each) => each.startOffset >= 0 && ends.has(nameOf(each)) && !isQueue(topicConfigsOf(job.image(), each.topic)),
  );
  const starts = await offsetsAt(cluster, movable, 'earliest', signal);
  if (written.hasMoved(movable, progress, (each) => finishedCount(each, starts.get(nameOf(each)) ?? 0))) return 'local';
  const changed = lacking(wanted, present);
  await written.replace(wanted, signal, async () => {
    if (changed.length > 0) await importProgress({ cluster, signal }, id, changed);
  });
  if (!scope.isLast || lacking(wanted, (await readProgress(scope, cluster, id)).progress).length === 0) return 'copied';
  throw new SluiceError('POLICY_VIOLATION', "the share group's progress changed on this cluster", {
    remedy: "Stop the group's workers, and retry the promotion.",
  });
}

/**
 * Propagates deleted offsets, but only for progress that this coordinator copied. A queue's progress is stored in its
 * log.
 */
export async function followDeletedProgress(
  { job, topics }: GroupScope,
  id: string,
  progress: readonly ShareProgress[],
  written: WrittenPositions<ShareProgress>,
): Promise<void> {
  const { local, signal } = job;
  const kept = new Set(progress.map(({ topic }) => topic));
  const has = (topic: string): boolean =>
    topics.has(topic) && !kept.has(topic) && !isQueue(topicConfigsOf(job.image(), topic));
  const { progress: present } = await readProgress({ job, topics: { has } }, local, id);
  const deleted = present.filter((each) => written.hasMirrored(each));
  if (deleted.length === 0) return;
  const starts = await offsetsAt(local, deleted, 'earliest', signal);
  if (written.hasMoved(deleted, [], (each) => finishedCount(each, starts.get(nameOf(each)) ?? 0))) return;
  allOrThrow(await deleteShareGroupOffsets(local, id, [...new Set(deleted.map(({ topic }) => topic))], { signal }));
}

async function offsetsAt(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest',
  signal: AbortSignal,
): Promise<Map<string, Offset>> {
  return new Map((await listOffsetsAt(cluster, partitions, at, { signal })).map((each) => [nameOf(each), each.offset]));
}

/** Counts deleted records as complete, because a leader skips them without involving a worker. */
export function finishedCount({ startOffset, stateBatches }: ShareProgress, logStart: Offset): number {
  if (startOffset < 0) return -1;
  const from = Math.max(startOffset, logStart);
  return stateBatches
    .filter(({ deliveryState, lastOffset }) => deliveryState !== AVAILABLE && lastOffset >= from)
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset + 1 - Math.max(firstOffset, from), from);
}

function lacking(wanted: readonly ShareProgress[], present: readonly ShareProgress[]): ShareProgress[] {
  const known = new Set(present.map(fingerprint));
  return wanted.filter((each) => !known.has(fingerprint(each)));
}

/** Equal progress has the same fingerprint, regardless of how a coordinator splits the ranges. */
export function fingerprint({ topic, partition, startOffset, stateBatches }: ShareProgress): string {
  const ranges: { from: number; to: number; state: string }[] = [];
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stateBatches) {
    if (deliveryState === AVAILABLE && deliveryCount === 0) continue;
    const state = `${deliveryState} ${deliveryCount}`;
    const last = ranges.at(-1);
    if (last?.state === state && last.to + 1 === firstOffset) last.to = lastOffset;
    else ranges.push({ from: firstOffset, to: lastOffset, state });
  }
  return JSON.stringify([topic, partition, startOffset, ranges]);
}

/** Resolves to undefined if the source does not expose the group's configs. */
export async function readGroupConfigs(job: MirrorJob, name: string): Promise<readonly ConfigEntry[] | undefined> {
  try {
    const [found] = allOrThrow(await describeConfigs(job.source, [{ type: 'group', name }], { signal: job.signal }));
    return found!.entries.filter((entry) => groupOptionNames.includes(entry.name));
  } catch (error) {
    if (isDenied(error) || hasCode(error, 'UNSUPPORTED_VERSION', 'INVALID_REQUEST')) return undefined;
    throw error;
  }
}

/** With different configs, workers could skip records, receive aborted records or lose dead-letter records. */
export function hiddenConfigs(job: MirrorJob, name: string): Problems {
  if (configsOf(job.image(), RESOURCE_TYPE.GROUP, name).size > 0) return [];
  const message =
    "the source does not expose the group's configs, such as its attempts, isolation level and dead-letter topic";
  const remedy =
    'Grant DescribeConfigs permission on the group on the source, or set at least one of its configs on this cluster, such as share.auto.offset.reset.';
  return [{ subject: `group ${name}`, message, remedy }];
}

export async function syncGroupConfigs({ job }: GroupScope, name: string, isLocal: boolean): Promise<Problems> {
  const own = configsOf(job.image(), RESOURCE_TYPE.GROUP, name);
  if (isLocal && own.size > 0) return [];
  const entries = await readGroupConfigs(job, name);
  if (entries === undefined) return hiddenConfigs(job, name);
  const set: Record<string, string> = {};
  const remove: string[] = [];
  for (const { name: key, value, source } of entries) {
    if (source !== 'group' && own.has(key)) remove.push(key);
    if (source === 'group' && value !== null && !(own.has(key) && isSameValue(value, own.get(key)))) set[key] = value;
  }
  if (Object.keys(set).length + remove.length > 0)
    allOrThrow(await alterConfigs(job.local, [{ type: 'group', name, set, remove }], { signal: job.signal }));
  return [];
}
