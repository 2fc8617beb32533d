/**
 * Counts a group's pending dead letters. Offsets give only an upper bound, because other groups may write to the same topic, so
 * the records are read. A client that keeps polling reads each record once, until the group's progress changes.
 */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { metadata } from '../../../common/protocol/apis/metadata.ts';
import { Operation } from '../../../common/security/operations.ts';
import { incompleteResult } from '../../admin/availability.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { readRange } from './dead-letter-log.ts';
import { extentsOf } from './dead-letters.ts';
import { isOfQueue, readDeadLetter } from './found-dead-letter.ts';

export interface DeadLetterCount {
  readonly topic: string;
  readonly pending: number;
  /** False if `pending` is an upper bound, because it includes unread records or dead letters under another queue's name. */
  readonly isExact: boolean;
}

/** The group's pending dead letters before the offset `next`. */
interface Counted {
  readonly next: Offset;
  readonly count: number;
  /** Those under another queue's name, which are a queue's own if it was restored under a new name. */
  readonly ofOtherQueues: number;
}

const MAX_READ_BYTES = 16 * 2 ** 20;
/** Stands for the headers, so that small records reach the limit too. */
const RECORD_OVERHEAD_BYTES = 500;
const MAX_READ_MS = 10_000;
const MAX_REMEMBERED_PARTITIONS = 2000;

const countedByCluster = new WeakMap<Cluster, BoundedMap<string, Counted>>();

/** Rejects if a partition is unavailable. */
export async function countDeadLetters(
  cluster: Cluster,
  group: string,
  topic: string,
  { isQueue = false } = {},
): Promise<DeadLetterCount> {
  const { topicId, results, unavailable } = await extentsOf(cluster, group, topic);
  if (unavailable.length > 0) throw incompleteResult(unavailable);
  const remembered = countedByCluster.getOrInsertComputed(cluster, () => new BoundedMap(MAX_REMEMBERED_PARTITIONS));
  const stop = new AbortController();
  const timer = cluster.dependencies.clock.after(MAX_READ_MS, () => stop.abort());
  let [own, uncertain, readBytes] = [0, 0, 0];
  const hasPending = results.some(({ start, end, progress }) => progress.countOthers(start, end) > 0);
  if (hasPending && !(await mayRead(cluster, topic, stop.signal))) stop.abort();
  for (const extent of results) {
    const { partition, start, end, leaderEpoch, progress } = extent;
    const key = [topic, topicId, partition, leaderEpoch, start, progress.version, group].join(' ');
    const first = Math.max(start, progress.nextOffset);
    let { next, count, ofOtherQueues } = remembered.get(key) ?? { next: first, count: 0, ofOtherQueues: 0 };
    if (progress.countOthers(next, end) > 0 && !stop.signal.aborted) {
      try {
        for await (const record of readRange(cluster, { ...extent, start: next }, stop.signal)) {
          const found = progress.has(record.offset) ? undefined : readDeadLetter(record, group);
          if (found?.letter.group === group) count++;
          else if (found !== undefined && isOfQueue(found)) ofOtherQueues++;
          next = record.offset + 1;
          readBytes += (record.key?.length ?? 0) + (record.value?.length ?? 0) + RECORD_OVERHEAD_BYTES;
          if (readBytes > MAX_READ_BYTES) stop.abort();
          if (stop.signal.aborted) break;
        }
        if (!stop.signal.aborted) next = end;
      } catch (error) {
        if (!(error instanceof SluiceError)) throw error;
        stop.abort();
      }
      remembered.set(key, { next, count, ofOtherQueues });
    }
    own += count;
    uncertain += progress.countOthers(next, end) + (isQueue ? ofOtherQueues : 0);
  }
  timer.cancel();
  return { topic, pending: own + uncertain, isExact: uncertain === 0 };
}

/** Brokers log a denied fetch as a warning, which a monitoring user would cause on every poll. */
async function mayRead(cluster: Cluster, name: string, signal: AbortSignal): Promise<boolean> {
  const request = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const response = await cluster.call('any', metadata, request, { signal }).catch(recoverWith(undefined));
  const operations = response?.topics[0]?.topicAuthorizedOperations ?? 0;
  // Brokers that report the operations always include Describe.
  return (operations & (1 << Operation.describe)) === 0 || (operations & (1 << Operation.read)) !== 0;
}
