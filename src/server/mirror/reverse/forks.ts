/**
 * Checks that a source topic was mirrored from the local topic of the same name, and finds where their partitions
 * diverge.
 */

import type { MirrorRange } from '../../../client/admin/mirror-types.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { isQueue } from '../../../common/config-names/queues.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { MAX_PARALLEL, partitionsOf } from '../../backup/job.ts';
import { type LogView, viewsOf } from '../../backup/leader-log.ts';
import { describeAll } from '../../backup/save-settings.ts';
import {
  MAX_MIRRORED_PARTITIONS,
  MIRROR_CONFIG,
  type MirroredTopic,
  ORIGIN_CONFIG,
  parseStored,
  type TopicOrigin,
} from '../../config/mirrors.ts';
import { ListOffsetsTimestamp } from '../../replication/reads/offset-lookup.ts';
import { topicPolicy } from '../../state/topic-policy.ts';
import { conflict, mirrorAgain } from '../conflicts.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { findTruncationPoint, type TruncationPoint } from './find-truncation-point.ts';

export interface Fork {
  readonly sourceTopicId: Uuid;
  /** Indexed by partition. */
  readonly cuts: readonly TruncationPoint[];
  readonly tails: readonly MirrorRange[];
  readonly isTiered: boolean;
  /** The source topic's origin. Undefined for a `_schemas` topic that was never used on this cluster. */
  readonly origin: TopicOrigin | undefined;
}

type Configs = ReadonlyMap<string, string>;
type Partitions = Pick<LocalTopic, 'name' | 'partitions'>;

/** Read-only. Rejects with a conflict if the topic cannot be failed back. */
export async function findFork(job: MirrorJob, topic: LocalTopic): Promise<Fork> {
  const { signal } = job;
  const { name } = topic;
  job.source.forgetTopic(name);
  const { id: sourceTopicId, partitions } = await job.source.topic(name, { signal });
  const configs = await configsOf(job.local, name, signal);
  const rejection = topic.state === undefined ? topicPolicy(name, configs).writeRejection : undefined;
  if (rejection !== undefined) throw conflict(rejection.message, `Exclude the topic with --exclude ${name}.`);
  if (topic.partitions > Math.min(partitions.length, MAX_MIRRORED_PARTITIONS)) {
    throw conflict(
      `the topic has ${topic.partitions} partitions on this cluster, and ${partitions.length} on the source`,
      mirrorAgain(name),
    );
  }
  const local = await logsOf(job.local, topic, signal);
  const isUnused = name === SCHEMAS_TOPIC && local.every(({ end }) => end === 0);
  const theirs = await configsOf(job.source, name, signal);
  const origin = isUnused ? undefined : originAtSource(job, topic, sourceTopicId, theirs);
  if (name !== SCHEMAS_TOPIC) checkRetention(job, configs, theirs);
  const source = await logsOf(job.source, topic, signal);
  const onDisk = await listOffsetsAt(job.local, partitionsOf([topic]), ListOffsetsTimestamp.earliestLocal, { signal });
  const isCompacted = name === SCHEMAS_TOPIC || /compact/i.test(configs.get('cleanup.policy') ?? '');
  const cuts = await inParallel(onDisk, { limit: MAX_PARALLEL, signal }, ({ partition, offset: diskStart }) => {
    const logs = { local: local[partition]!, source: source[partition]! };
    return findTruncationPoint({
      topic: name,
      partition,
      ...logs,
      switchedAt: origin?.ends[partition] ?? 0,
      diskStart,
      isCompacted,
      isQueue: isQueue(configs),
    });
  });
  return {
    sourceTopicId,
    cuts,
    tails: tailsOf(
      name,
      local,
      cuts.map(({ cutAt }) => cutAt),
    ),
    isTiered: /true/i.test(configs.get('remote.storage.enable') ?? ''),
    origin,
  };
}

/** The source's configs will be mirrored, and a standby cluster often has shorter retention than the primary. */
function checkRetention({ mirror }: MirrorJob, ours: Configs, theirs: Configs): void {
  const policies = (configs: Configs): string[] => configs.get('cleanup.policy')?.match(/\w+/g) ?? [];
  const limit = (value: string | undefined): number => (Number(value) >= 0 ? Number(value) : Number.POSITIVE_INFINITY);
  const limits = policies(theirs).includes('delete') ? ['retention.ms', 'retention.bytes'] : [];
  const stricter = limits.filter((key) => limit(theirs.get(key)) < limit(ours.get(key)));
  if (policies(theirs).some((each) => !policies(ours).includes(each))) stricter.push('cleanup.policy');
  const key = stricter.find((each) => mirror.configs[each] === undefined);
  if (key === undefined) return;
  throw conflict(
    `the source's ${key}=${theirs.get(key)} would replace ${ours.get(key)}, which would delete records on this cluster`,
    `Set the same ${key} for the topic on both clusters, or override it for all topics with --config ${key}=VALUE.`,
  );
}

function originAtSource(job: MirrorJob, topic: LocalTopic, sourceTopicId: Uuid, configs: Configs): TopicOrigin {
  const exclude = `Alternatively, exclude the topic with --exclude ${topic.name}.`;
  if (configs.get(MIRROR_CONFIG)) {
    const promote = `sluice mirrors promote ${parseStored<MirroredTopic>(configs.get(MIRROR_CONFIG))?.mirror} --topic ${topic.name}`;
    throw conflict(
      'the source cluster is still mirroring this topic',
      `Run "${promote}" on the source cluster first. ${exclude}`,
    );
  }
  const origin = parseStored<TopicOrigin>(configs.get(ORIGIN_CONFIG));
  const isCopy =
    origin?.topicId === sourceTopicId &&
    origin.sourceClusterId === job.image().clusterId &&
    origin.sourceTopicId === topic.id;
  if (!isCopy || !Array.isArray(origin.ends) || !origin.ends.every((end) => Number.isSafeInteger(end) && end >= 0)) {
    throw conflict('the source topic was not mirrored from this topic', `${mirrorAgain(topic.name)} ${exclude}`);
  }
  // After a cutover in each direction, both topics have an origin.
  if (topic.origin?.previousSwitchId === origin.switchId) {
    throw conflict(
      'the topic was last cut over to this cluster, which has the newer records',
      'Create the mirror on the other cluster.',
    );
  }
  return origin;
}

/**
 * No transaction marker is written once the truncation offset is chosen, because a producer could commit records that
 * are gone.
 */
export async function requireEndedTransactions({ local, signal }: MirrorJob, topic: LocalTopic): Promise<void> {
  const logs = await logsOf(local, topic, signal);
  const stable = await listOffsetsAt(local, partitionsOf([topic]), 'latest', { signal, isolation: 'read_committed' });
  if (stable.every(({ offset }, at) => offset >= logs[at]!.end)) return;
  throw conflict(
    'the topic has an open transaction on this cluster',
    'Wait for the transaction to time out, or find it with "sluice transactions list" and run "sluice transactions terminate ID".',
  );
}

export function tailsOf(topic: string, logs: readonly LogView[], cutAt: readonly Offset[]): MirrorRange[] {
  return logs
    .map(({ start, end }, partition) => ({ topic, partition, from: Math.max(start, cutAt[partition] ?? 0), to: end }))
    .filter(({ from, to }) => from < to);
}

export function logsOf(cluster: Cluster, topic: Partitions, signal: AbortSignal): Promise<LogView[]> {
  return viewsOf({ cluster, signal }, partitionsOf([topic]));
}

export async function configsOf(cluster: Cluster, name: string, signal: AbortSignal): Promise<Map<string, string>> {
  const [described] = await cluster.retrying(signal, () => describeAll({ cluster, signal }, 'topic', [{ name }]));
  return new Map(described!.entries.map((entry) => [entry.name, entry.value ?? '']));
}
