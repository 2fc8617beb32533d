/** Lists and finds the dead letters of a group. See redrive.ts for redriving them. */
import { unpooled } from '../../../common/base/bytes/unpooled.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { Offset, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import { MAX_STACK_LENGTH } from '../../../common/protocol/apis/delivery-failure.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { DeadLetterContent } from '../../../common/records/dead-letter.ts';
import { jobIdOf } from '../../../common/records/job-headers.ts';
import type { RecordHeader, RecordView } from '../../../common/records/reader.ts';
import {
  fromLeaders,
  incompleteResult,
  readablePartitions,
  type UnavailablePartition,
} from '../../admin/availability.ts';
import { fromCoordinator } from '../../admin/coordinators.ts';
import { groupOffsets } from '../../admin/groups.ts';
import type { CallSettings } from '../../admin/topics.ts';
import { unlessAborted } from '../../base/abort.ts';
import { brokerError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { boundsOf, type Extent, readRange } from './dead-letter-log.ts';
import { newestPage, parseCursor } from './dead-letter-pages.ts';
import { deadLetterTopicOf } from './dead-letter-topic.ts';
import { isOfQueue, readDeadLetter } from './found-dead-letter.ts';
import { MAX_PREVIEW_BYTES } from './limits.ts';
import { MAX_OTHER_QUEUES } from './redrive.ts';
import { redriveGroupOf, validProgress } from './redrive-progress.ts';

export interface ListDeadLettersSettings extends CallSettings {
  /** The dead-letter topic. Default: the topic of the share group, or the one that the consumer group has registered. */
  readonly topic?: string;
  /** The maximum number of dead letters to return. Default 100, at most 1000. */
  readonly limit?: number;
  /** Whether to include dead letters already handled by `redriveDeadLetters`. Default false. */
  readonly all?: boolean;
  /** The `cursor` of the previous page, to continue with older dead letters. */
  readonly cursor?: string;
}

export interface ListedDeadLetter {
  /**
   * The job ID. Falls back to the job's partition and offset if neither the dead letter nor the partition leader has
   * the ID.
   */
  readonly jobId: string;
  /** The partition in the dead-letter topic. */
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: Timestamp;
  /** The location of the failed record. */
  readonly source: TopicPartition & { readonly offset: bigint };
  readonly deliveryCount: number | null;
  /** The failure reason given by the worker or consumer or, if there is none, by the broker. */
  readonly reason: string | null;
  /** The stack trace of the last failure, if the worker of a queue reported one. */
  readonly stack: string | null;
  /** Whether the dead letter contains a copy of the record and, if not, why. Not reported by Apache Kafka. */
  readonly content: DeadLetterContent | null;
  /** Key and value are the first 1000 bytes, read as UTF-8. */
  readonly key: string | null;
  readonly value: string | null;
  readonly valueBytes: number;
  /** Whether `redriveDeadLetters` has already redriven or skipped this dead letter. */
  readonly isHandled: boolean;
}

export interface DeadLetterList {
  readonly topic: string;
  /** Newest first. */
  readonly letters: readonly ListedDeadLetter[];
  /** Whether older dead letters may exist. */
  readonly hasMore: boolean;
  /** With `hasMore`, where the next page begins. A page can be empty if other groups have filled the topic. */
  readonly cursor?: string;
  /** The partitions of `topic` that could not be read. */
  readonly unavailable: readonly UnavailablePartition[];
}

const DEFAULT_LIMIT = 100;
const MAX_REASON_LENGTH = 1000;
/** The search limit per partition. It is needed because other groups may fill the same topic. */
const MAX_SEARCHED_OFFSETS = 20_000;
const MAX_PAGE_OFFSETS = 2000;

interface ProgressSettings {
  /** Treats every dead letter as unhandled, so that no permission on the redrive group is needed. */
  readonly ignoresProgress?: boolean;
}

/** Receives the full record of every dead letter that is read, including those beyond the limit. */
type DeadLetterListener = (letter: ListedDeadLetter, record: RecordView) => void;

export function listDeadLetters(
  cluster: Cluster,
  group: string,
  settings: ListDeadLettersSettings & ProgressSettings = {},
  onLetter?: DeadLetterListener,
): Promise<DeadLetterList> {
  const { limit = DEFAULT_LIMIT, all = false, cursor, signal } = settings;
  const list = async (): Promise<DeadLetterList> => {
    const ends = cursor === undefined ? undefined : parseCursor(cursor);
    const topic = settings.topic ?? (await deadLetterTopicOf(cluster, group, signal));
    const extents = await extentsOf(cluster, group, topic, settings);
    const unread = extents.results.map((each) =>
      ends === undefined ? each : { ...each, end: Math.min(each.end, ends.get(each.partition) ?? 0) },
    );
    const { results, unavailable } = await fromLeaders(cluster, unread, async (own, stop) => {
      const search = {
        group,
        limit,
        all,
        onLetter,
        signal: signal === undefined ? stop : AbortSignal.any([signal, stop]),
      };
      const found = [];
      for (const extent of own) found.push({ ...extent, ...(await readNewest(cluster, extent, search)) });
      return found;
    });
    const page = newestPage(results, limit);
    return {
      topic,
      letters: await withKnownIds(cluster, group, page.letters),
      hasMore: page.cursor !== undefined,
      ...(page.cursor !== undefined && { cursor: page.cursor }),
      unavailable: [...extents.unavailable, ...unavailable],
    };
  };
  return unlessAborted(list(), [signal]);
}

/** Looks up the job IDs of dead letters that contain no copy of the record, and therefore no job ID header. */
async function withKnownIds(cluster: Cluster, group: string, letters: ListedDeadLetter[]): Promise<ListedDeadLetter[]> {
  const bare = letters.filter(({ content }) => content === 'omitted' || content === 'too-large');
  if (bare.length === 0) return letters;
  const { jobIdsAt } = await import('./job-ids.ts');
  const ids = await jobIdsAt(
    cluster,
    group,
    bare.map(({ source }) => source),
  );
  // Update in place, because the listener has already received these objects.
  for (const [at, letter] of bare.entries()) Object.assign(letter, { jobId: ids[at] });
  return letters;
}

export interface DeadJob {
  readonly letter: ListedDeadLetter;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

export interface WantedDeadLetters {
  /** The IDs of the jobs to find. */
  readonly ids: readonly string[];
  /** Filters the dead letters that match `ids`. Default: no filter. */
  readonly where?: (letter: ListedDeadLetter) => boolean;
  /** The dead-letter topic. Default: the topic configured for the group. */
  readonly topic?: string;
}

/**
 * Finds each job's newest dead letter in the last 20,000 records of each partition. Rejects if a partition is
 * unavailable.
 */
export async function findDeadLetters(
  cluster: Cluster,
  group: string,
  { ids, where, topic: named }: WantedDeadLetters,
): Promise<Map<string, DeadJob>> {
  const topic = named ?? (await deadLetterTopicOf(cluster, group, undefined));
  const { results, unavailable } = await extentsOf(cluster, group, topic);
  if (unavailable.length > 0) throw incompleteResult(unavailable);
  const wanted = new Set(ids);
  const found = new Map<string, DeadJob>();
  for (const extent of results) {
    const seen = new Set<string>();
    const onLetter: DeadLetterListener = (letter, record) => {
      const { jobId, timestamp, offset } = letter;
      if (!wanted.has(jobId) || where?.(letter) === false) return;
      seen.add(jobId);
      const other = found.get(jobId)?.letter;
      if (other && (other.partition === letter.partition ? other.offset > offset : other.timestamp > timestamp)) return;
      // Copy the buffers, because a view would keep the entire fetch response alive.
      const headers = record.headers.map(({ key, value }) => ({ key, value: value && unpooled(value) }));
      found.set(jobId, { letter, value: record.value && unpooled(record.value), headers });
    };
    for await (const _ of pagesFromEnd(cluster, extent, { group, limit: DEFAULT_LIMIT, all: true, onLetter })) {
      if (seen.size === wanted.size) break;
    }
  }
  return found;
}

/**
 * Returns the other queues that have pending dead letters in `topic`. The candidates are `known` and the queues named
 * in the oldest records, which is where a queue that was restored under a new name has its earlier dead letters.
 */
export async function otherQueuesIn(
  cluster: Cluster,
  { group, topic }: { readonly group: string; readonly topic: string },
  known: readonly string[] = [],
): Promise<string[]> {
  const names = new Set(known);
  for (const { partition, start, end } of (await extentsOf(cluster, group, topic)).results) {
    for await (const record of readRange(cluster, {
      topic,
      partition,
      start,
      end: Math.min(end, start + DEFAULT_LIMIT),
    })) {
      const found = readDeadLetter(record, group);
      if (found !== undefined && isOfQueue(found) && found.letter.group !== group) names.add(found.letter.group);
    }
  }
  const found: string[] = [];
  for (const name of [...names].slice(0, MAX_OTHER_QUEUES)) {
    // Skip queues whose redrive progress this user cannot read, since the user could not redrive them either.
    const list = await listDeadLetters(cluster, name, { topic, limit: 1 }).catch(
      recoverWith(undefined, 'GROUP_AUTHORIZATION_FAILED'),
    );
    if (list !== undefined && (list.letters.length > 0 || list.hasMore)) found.push(name);
  }
  return found;
}

/** Does not wait for unavailable partitions. */
export async function extentsOf(
  cluster: Cluster,
  group: string,
  topic: string,
  { ignoresProgress }: ProgressSettings = {},
) {
  // `cluster.topic` would wait for a missing topic to appear.
  const [found] = (await cluster.retrying(undefined, () => cluster.fetchMetadata([topic]))).topics;
  if (found?.errorCode !== ErrorCode.NONE) {
    throw brokerError(found?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`);
  }
  const key = redriveGroupOf(group);
  const committed = ignoresProgress
    ? []
    : await fromCoordinator(cluster, { kind: 'group', key }, (signal) => groupOffsets(cluster, key, { signal }));
  const partitions = found.partitions.map(({ partitionIndex: partition }) => ({ topic, partition }));
  const readable = await readablePartitions(cluster, partitions);
  const { results, unavailable } = await fromLeaders(
    cluster,
    readable.results,
    async (own, signal): Promise<Extent[]> => {
      const extents = (await boundsOf(cluster, own, signal)).map(async (bounds) => {
        const stored = committed.find((each) => each.topic === topic && each.partition === bounds.partition);
        return { ...bounds, progress: await validProgress(cluster, stored, bounds, signal) };
      });
      return Promise.all(extents);
    },
  );
  return { topicId: found.topicId, results, unavailable: [...readable.unavailable, ...unavailable] };
}

interface Search {
  readonly group: string;
  readonly limit: number;
  readonly all: boolean;
  readonly onLetter?: DeadLetterListener | undefined;
  readonly signal?: AbortSignal;
}

async function readNewest(cluster: Cluster, extent: Extent, search: Search) {
  const letters: ListedDeadLetter[] = [];
  let unreadEnd: Offset | undefined;
  for await (const page of pagesFromEnd(cluster, extent, search)) {
    letters.push(...page.letters);
    ({ unreadEnd } = page);
    if (letters.length >= search.limit) break;
  }
  return { letters, unreadEnd };
}

/** Reads backward from the end of the partition in pages of increasing size. Each page is sorted newest first. */
async function* pagesFromEnd(cluster: Cluster, extent: Extent, { group, limit, all, onLetter, signal }: Search) {
  const { topic, partition, start, end, progress } = extent;
  const first = all ? start : Math.max(start, progress.nextOffset);
  let before = end;
  let size = Math.min(limit, MAX_PAGE_OFFSETS);
  while (before > Math.max(first, end - MAX_SEARCHED_OFFSETS)) {
    const offset = Math.max(first, before - size);
    const letters: ListedDeadLetter[] = [];
    for await (const record of readRange(cluster, { topic, partition, start: offset, end: before }, signal)) {
      const [letter] = all || !progress.has(record.offset) ? listed(record, group, extent) : [];
      if (letter === undefined) continue;
      letters.push(letter);
      onLetter?.(letter, record);
    }
    before = offset;
    size = Math.min(2 * size, MAX_PAGE_OFFSETS);
    yield { letters: letters.reverse(), unreadEnd: before > first ? before : undefined };
  }
}

function listed(record: RecordView, group: string, { partition, progress }: Extent): ListedDeadLetter[] {
  const letter = readDeadLetter(record, group)?.letter;
  if (letter?.group !== group) return [];
  const text = (bytes: Buffer | null) => bytes?.toString('utf8', 0, MAX_PREVIEW_BYTES) ?? null;
  return [
    {
      jobId: jobIdOf(letter.partition, letter.offset, record.headers),
      partition,
      offset: BigInt(record.offset),
      timestamp: Number(record.timestamp),
      source: { topic: letter.topic, partition: letter.partition, offset: BigInt(letter.offset) },
      deliveryCount: letter.deliveryCount ?? null,
      reason: (letter.reason || letter.message)?.slice(0, MAX_REASON_LENGTH) ?? null,
      stack: letter.stack?.slice(0, MAX_STACK_LENGTH) ?? null,
      content: letter.content ?? null,
      key: text(record.key),
      value: text(record.value),
      valueBytes: record.value?.length ?? 0,
      isHandled: progress.has(record.offset),
    },
  ];
}
