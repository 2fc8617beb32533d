/**
 * Copies the records that failback will truncate to another topic, preserving their offsets. Resumes after an
 * interruption.
 */

import type { MirrorRange } from '../../../client/admin/mirror-types.ts';
import { createTopics } from '../../../client/admin/topics.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { type Offset, partitionName } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import * as batch from '../../../common/records/batch.ts';
import { MAX_PARALLEL } from '../../backup/job.ts';
import type { LogView, ReadBatches } from '../../backup/leader-log.ts';
import { alterAll } from '../../backup/restore/settings.ts';
import { restorePartition } from '../../backup/restore-partition.ts';
import type { TopicOrigin } from '../../config/mirrors.ts';
import { isActiveBroker } from '../../metadata/image.ts';
import { originalProducerId } from '../../replication/restored-batches.ts';
import { RESTORE_ID_CONFIG } from '../../state/config-policies.ts';
import { conflict } from '../conflicts.ts';
import { compareLogs } from '../fetch/compare-logs.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { configsOf, logsOf, tailsOf } from './forks.ts';

const MAX_NAME_LENGTH = 249;
const ID_LENGTH = 8;
const CONFIGS = {
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'unclean.leader.election.enable': 'false',
  // The truncation survives a power failure, so the saved records must too.
  'flush.messages': '1',
};

export function savedName({ name, id }: Pick<LocalTopic, 'name' | 'id'>, mirrorId: string): string {
  const suffix = `.unmirrored-${mirrorId.replace(/[^A-Za-z0-9]/g, '').slice(0, ID_LENGTH)}`;
  const capacity = MAX_NAME_LENGTH - suffix.length;
  return (name.length <= capacity ? name : name.slice(0, capacity - id.length) + id) + suffix;
}

/** Resolves to the name of the saved topic once it has been verified, or to undefined if there is nothing to save. */
export async function saveTails(job: MirrorJob, topic: LocalTopic): Promise<string | undefined> {
  const { cutAt = [], aborted = [] } = topic.state!;
  const { local, signal } = job;
  // Partitions added later have never accepted a write.
  const partitions = cutAt.length;
  const logs = await logsOf(local, { name: topic.name, partitions }, signal);
  const abortedIn = (partition: number) => aborted.filter((each) => each.partition === partition);
  const tails = tailsOf(topic.name, logs, cutAt).map((tail) => {
    const first = Math.min(tail.from, ...abortedIn(tail.partition).map(({ firstOffset }) => firstOffset));
    return { ...tail, from: Math.max(first, logs[tail.partition]!.start) };
  });
  if (tails.length === 0) return undefined;
  const name = savedName(topic, job.mirror.id);
  const restoreId = topic.id;
  const topicId = await createTailTopic(job, topic, name);
  const limits = { limit: MAX_PARALLEL, signal };
  if ((await configsOf(local, name, signal)).get(RESTORE_ID_CONFIG) === restoreId) {
    const begun = await logsOf(local, { name, partitions }, signal);
    await inParallel(tails, limits, ({ partition, from, to }, stop) => {
      const file = { baseOffset: from, endOffset: to, leaderEpoch: -1, maxTimestamp: -1, bytes: 0, sha256: '' };
      const saved = { startOffset: from, endOffset: to, completeAt: -1, files: [file] };
      const plan = { topic: name, topicId, partition, restoreId, isCompacted: false, saved };
      const rest = batchesBetween(logs[partition]!.read, Math.max(from, begun[partition]!.end), to);
      const read = () => withoutCommon(rest, cutAt[partition]!, abortedIn(partition));
      return restorePartition({ cluster: local, signal: stop }, plan, read, () => undefined);
    });
    await alterAll({ cluster: local, signal }, [{ type: 'topic', name, remove: [RESTORE_ID_CONFIG] }]);
  }
  const copies = await logsOf(local, { name, partitions }, signal);
  await inParallel(tails, limits, async (tail) => {
    if (await hasTail(copies[tail.partition]!, logs[tail.partition]!, tail)) return;
    const message = `${name} is missing records from ${partitionName(topic.name, tail.partition)}, so the topic was not truncated`;
    throw conflict(message, `Delete topic ${name}. The records are then saved again.`);
  });
  return name;
}

async function createTailTopic(job: MirrorJob, topic: LocalTopic, name: string): Promise<Uuid> {
  const { local, signal } = job;
  if (job.store.topic(name) === undefined) {
    const { partitions } = await local.topic(topic.name, { signal });
    const minInSync = (await configsOf(local, topic.name, signal)).get('min.insync.replicas') ?? '1';
    // Some brokers may still be down, and the truncation needs only `minInSync` of them.
    const running = [...job.image().brokers.keys()].filter((id) => isActiveBroker(job.image(), id)).length;
    const possible = Math.max(running, Number(minInSync));
    const replicationFactor = Math.min(possible, ...partitions.map(({ replicas }) => replicas.length));
    const configs = { ...CONFIGS, 'min.insync.replicas': minInSync, [RESTORE_ID_CONFIG]: topic.id };
    const [created] = await createTopics(local, [{ name, partitions: topic.partitions, replicationFactor, configs }], {
      signal,
    });
    if (created?.ok === false && created.error.code !== 'TOPIC_ALREADY_EXISTS') throw created.error;
  }
  return local.retrying(signal, async () => {
    await local.fetchMetadata([name]);
    const id = local.knownTopic(name)?.id;
    if (id !== undefined) return id;
    throw new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} is not yet in the brokers' metadata`, {
      retriable: true,
    });
  });
}

export async function* batchesBetween(read: ReadBatches, from: Offset, to: Offset): AsyncGenerator<Buffer> {
  for (let next = from; next < to;) {
    const batches = await read(next);
    // Fail here, or the rest of the range would be filled with empty batches and count as saved.
    if (batches.length === 0) {
      throw new SluiceError('OFFSET_NOT_AVAILABLE', `the leader returned no records at offset ${next}`, {
        retriable: true,
      });
    }
    for (let at = 0; at < batches.length; at += batch.batchBytes(batches, at)) next = batch.lastOffset(batches, at) + 1;
    yield batches;
  }
}

/**
 * Below the truncation offset, keeps only the transactions that the failover aborted. This cluster may have committed
 * them.
 */
async function* withoutCommon(
  all: AsyncIterable<Buffer>,
  cut: Offset,
  aborted: TopicOrigin['aborted'],
): AsyncGenerator<Buffer> {
  for await (const batches of all) {
    const kept: Buffer[] = [];
    for (let at = 0; at < batches.length; at += batch.batchBytes(batches, at)) {
      const [last, id] = [batch.lastOffset(batches, at), originalProducerId(batch.producerId(batches, at))];
      if (last >= cut || aborted.some(({ producerId, firstOffset }) => producerId === id && firstOffset <= last))
        kept.push(batches.subarray(at, at + batch.batchBytes(batches, at)));
    }
    yield Buffer.concat(kept);
  }
}

async function hasTail(copy: LogView, original: LogView, { from, to }: MirrorRange): Promise<boolean> {
  if (copy.start > from || copy.end < to) return false;
  return (await compareLogs({ source: original, local: copy }, { from, to })).differsAt === undefined;
}
