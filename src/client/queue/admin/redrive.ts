/** Redrives a group's dead letters to the partitions that the original records came from. */

import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { type Offset, partitionName, type Timestamp, type TopicPartition } from '../../../common/base/units.ts';
import { retriedHeaders } from '../../../common/records/job-headers.ts';
import type { RecordView } from '../../../common/records/reader.ts';
import { aborted } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { allowRecordsUpTo } from '../../producer/options.ts';
import { ProducerCore } from '../../producer/producer-core.ts';
import { boundsOf, extentsToChange, pagesOf, readAt, readRange } from './dead-letter-log.ts';
import { deadLetterTopicOf } from './dead-letter-topic.ts';
import {
  type FoundDeadLetter,
  isOfQueue,
  type RecordContent,
  readDeadLetter,
  returningTo,
  withoutBrokerHeaders,
} from './found-dead-letter.ts';
import { RedriveDestinations } from './redrive-destinations.ts';
import type { Bounds, RedriveProgress } from './redrive-progress.ts';
import {
  type DeadLetterPosition,
  MAX_SKIPPED_DETAILS,
  offsetsIn,
  type RedriveRequest,
  type RedriveResult,
} from './redrive-request.ts';
import { skipDeadLetters } from './skip-dead-letters.ts';
import { WrittenRecords } from './written-records.ts';

export const MAX_OTHER_QUEUES = 10;
/** Brokers can write duplicate dead letters. A duplicate follows the original within the share partition's window. */
const MAX_REMEMBERED = 100_000;
/** Kafka's default for message.timestamp.after.max.ms. */
const MAX_CLOCK_SKEW_MS = 3_600_000;
/**
 * Uses compression, because a record may have fit in its topic only when compressed. Lingering would gain nothing, because the
 * next page waits for the acknowledgments.
 */
const PRODUCER_OPTIONS = {
  compression: 'gzip',
  lingerMs: 0,
  ...allowRecordsUpTo(32 * 2 ** 20),
  createTopics: false,
} as const;
const REJECTED_RECORD: ReadonlySet<string> = new Set([
  'MESSAGE_TOO_LARGE',
  'RECORD_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
]);

/** What only Sluice's own tools ask for. */
export interface RedriveGuards {
  /** Without `records`, each partition is handled up to this offset. */
  readonly endOf?: (partition: TopicPartition) => Offset;
  /** Rejects instead of sending one of `records` that was already handled. */
  readonly onlyPending?: boolean;
}

export async function redriveDeadLetters(
  cluster: Cluster,
  request: RedriveRequest,
  { endOf, onlyPending }: RedriveGuards = {},
): Promise<RedriveResult> {
  const { group, from: owner = group, records, signal } = request;
  const topic = request.topic ?? (await deadLetterTopicOf(cluster, group, signal));
  if (request.skip) return skipDeadLetters(cluster, { ...request, topic }, endOf);
  const destinations = await RedriveDestinations.of(cluster, request);
  const extents = await extentsToChange(cluster, { group: owner, topic }, signal);
  await using producer = new ProducerCore(cluster, PRODUCER_OPTIONS);
  const redrive = new Redrive(cluster, producer, request, destinations);
  for (const { progress, ...bounds } of extents) {
    await redrive.recover(bounds, progress);
    const chosen = records && offsetsIn(records, bounds);
    const handled = onlyPending ? chosen?.find((offset) => progress.has(offset)) : undefined;
    if (handled !== undefined) throw alreadyHandled({ partition: bounds.partition, offset: handled });
    await (chosen === undefined
      ? redrive.sendAll(bounds, progress, endOf?.(bounds))
      : redrive.sendChosen(bounds, progress, chosen));
  }
  for (const { partition, offset } of records ?? []) {
    if (partition >= extents.length) redrive.skip(partition, Number(offset), 'the partition does not exist');
  }
  return redrive.result;
}

export function alreadyHandled({ partition, offset }: DeadLetterPosition): SluiceError {
  return new SluiceError('JOB_NOT_FOUND', `dead letter ${partition}:${offset} was already sent again or skipped`, {
    remedy: 'To send it anyway, include handled records in the list.',
  });
}

type Visitor = (record: RecordContent, found: FoundDeadLetter) => Promise<void>;

class Redrive {
  readonly #cluster: Cluster;
  readonly #producer: ProducerCore;
  readonly #request: RedriveRequest;
  /** The group that the dead letters belong to, and under which progress is stored. */
  readonly #owner: string;
  readonly #destinations: RedriveDestinations;
  readonly #otherQueues = new Set<string>();
  readonly #sentRecords = new BoundedMap<string, true>(MAX_REMEMBERED);
  readonly #skipped: RedriveResult['skipped'][number][] = [];
  /** The timestamp of the current page's records, which is unique to each page. */
  #timestamp: Timestamp = 0;
  #sent = 0;
  #skippedCount = 0;

  constructor(cluster: Cluster, producer: ProducerCore, request: RedriveRequest, destinations: RedriveDestinations) {
    this.#cluster = cluster;
    this.#producer = producer;
    this.#request = request;
    this.#owner = request.from ?? request.group;
    this.#destinations = destinations;
  }

  get result(): RedriveResult {
    const result = { sent: this.#sent, skippedCount: this.#skippedCount, skipped: [...this.#skipped] };
    return this.#otherQueues.size === 0 ? result : { ...result, otherQueues: [...this.#otherQueues] };
  }

  skip(partition: number, offset: Offset, reason: string): void {
    if (this.#skippedCount++ < MAX_SKIPPED_DETAILS) this.#skipped.push({ partition, offset, reason });
  }

  /** Determines which records in the last page of an interrupted redrive were already sent. */
  async recover(bounds: Bounds, progress: RedriveProgress): Promise<void> {
    const { openPage } = progress;
    if (openPage === undefined) return;
    const { group, signal } = this.#request;
    const written = new WrittenRecords(this.#cluster, openPage.timestamp, signal);
    const sent: Offset[] = [];
    const visit = async (record: RecordContent, found: FoundDeadLetter): Promise<void> => {
      if (!(await written.take(found.letter, record))) return;
      sent.push(found.record.offset);
      this.#remember(found);
    };
    const [start, end] = [Math.max(bounds.start, openPage.first), Math.min(bounds.end, openPage.last + 1)];
    try {
      for await (const page of pagesOf(readRange(this.#cluster, { ...bounds, start, end }))) {
        const deadLetters = page.flatMap((record) => (progress.has(record.offset) ? [] : this.#ownDeadLetter(record)));
        for (const ofSource of bySource(deadLetters)) {
          if (await this.#destinations.mayHaveReceived(ofSource[0]!.letter))
            await this.#visitRecords(ofSource, new Map(), visit);
        }
      }
    } catch (error) {
      if (!(error instanceof SluiceError && error.code === 'TOPIC_AUTHORIZATION_FAILED')) throw error;
    }
    // If they do not fit in the stored progress, only this redrive remembers them.
    if (progress.hasRoomFor(sent)) progress.add(sent);
    progress.openPage = undefined;
    await progress.save(this.#cluster, this.#owner, bounds);
    this.#cluster.log.warn(
      `A redrive of group ${group} was interrupted while sending dead letters ${bounds.partition}:${openPage.first} to ${bounds.partition}:${openPage.last}. ` +
        `${sent.length} of them were found in their topic and will be skipped. The others may run twice if this user cannot read ` +
        'that topic, if its retention has deleted them, or if it uses LogAppendTime.',
    );
  }

  async sendAll(bounds: Bounds, progress: RedriveProgress, end = bounds.end): Promise<void> {
    const before = Math.min(end, bounds.end);
    let first = Math.max(bounds.start, progress.nextOffset);
    if (first >= before) return;
    progress.nextOffset = first;
    for await (const page of pagesOf(readRange(this.#cluster, { ...bounds, start: first, end: before }))) {
      const deadLetters = page.flatMap((record) => (progress.has(record.offset) ? [] : this.#ownDeadLetter(record)));
      const { allowed, pending } = await this.#admit(bounds, deadLetters);
      const handled = { first, last: page.at(-1)!.offset, pending };
      progress.checkRoomForPage(handled);
      await this.#send(bounds, progress, allowed);
      progress.addPage(handled);
      first = handled.last + 1;
      await this.#save(bounds, progress);
    }
  }

  async sendChosen(bounds: Bounds, progress: RedriveProgress, offsets: readonly Offset[]): Promise<void> {
    if (offsets.length === 0) return;
    progress.nextOffset = Math.max(progress.nextOffset, bounds.start);
    progress.checkRoomFor(offsets);
    await progress.save(this.#cluster, this.#owner, bounds);
    const missing = new Set(offsets);
    for await (const page of pagesOf(readAt(this.#cluster, bounds, offsets))) {
      const deadLetters = page.flatMap((record) => this.#ownDeadLetter(record));
      for (const { record } of deadLetters) missing.delete(record.offset);
      const { allowed } = await this.#admit(bounds, deadLetters);
      progress.add(await this.#send(bounds, progress, allowed));
      await this.#save(bounds, progress);
    }
    for (const offset of missing) this.skip(bounds.partition, offset, 'the group has no dead letter at this offset');
  }

  #ownDeadLetter(record: RecordView): FoundDeadLetter[] {
    const found = readDeadLetter(record, this.#owner);
    if (found === undefined) return [];
    const { letter } = found;
    if (letter.group === this.#owner) return [returningTo(this.#request.group, found)];
    const isOther = isOfQueue(found) && letter.group !== this.#request.group;
    if (isOther && this.#otherQueues.size < MAX_OTHER_QUEUES) this.#otherQueues.add(letter.group);
    return [];
  }

  /** Reports the dead letters whose destination is refused. `pending` has their offsets. */
  async #admit({ partition }: Bounds, deadLetters: readonly FoundDeadLetter[]) {
    const allowed: FoundDeadLetter[] = [];
    const pending: Offset[] = [];
    for (const found of deadLetters) {
      const refusal = await this.#destinations.refusalOf(found.letter);
      if (refusal === undefined) allowed.push(found);
      else {
        this.skip(partition, found.record.offset, refusal);
        pending.push(found.record.offset);
      }
    }
    return { allowed, pending };
  }

  async #save(at: Bounds, progress: RedriveProgress): Promise<void> {
    const { signal, onProgress } = this.#request;
    progress.openPage = undefined;
    await progress.save(this.#cluster, this.#owner, at);
    onProgress?.(this.result);
    if (signal?.aborted) throw aborted(signal);
  }

  /** Returns the offsets of the dead letters that were successfully requeued. */
  async #send(bounds: Bounds, progress: RedriveProgress, deadLetters: readonly FoundDeadLetter[]): Promise<Offset[]> {
    if (deadLetters.length === 0) return [];
    const offsets = deadLetters.map(({ record }) => record.offset);
    const timestamp = Math.max(this.#timestamp + 1, Math.floor(this.#cluster.dependencies.clock.wallMs()));
    this.#timestamp = timestamp;
    progress.openPage = { first: offsets[0]!, last: offsets.at(-1)!, timestamp };
    // Save first, so that nothing is sent if the user is not authorized to store progress.
    await progress.save(this.#cluster, this.#owner, bounds);
    const problems = new Map<Offset, string>();
    const queues = new Set<string>();
    const sendOne = async ({ key, value, headers }: RecordContent, found: FoundDeadLetter): Promise<void> => {
      const { record, letter } = found;
      const { topic, partition } = letter;
      // On a queue, add the header that preserves the job's ID.
      const isJob = !found.isOfConsumer && queues.has(topic);
      try {
        const sent = isJob ? retriedHeaders(headers, letter.offset) : headers;
        await this.#producer.send({ topic, partition, timestamp, key, value, headers: sent });
        this.#sent++;
      } catch (error) {
        if (!(error instanceof SluiceError && REJECTED_RECORD.has(error.code))) throw error;
        problems.set(record.offset, error.message);
      }
    };
    for (const [topic, ofTopic] of Map.groupBy(deadLetters, ({ letter }) => letter.topic)) {
      if (await this.#destinations.isQueue(topic)) queues.add(topic);
      const unsent = ofTopic.filter((found) => this.#remember(found));
      await this.#visitRecords(unsent, problems, sendOne);
    }
    for (const [offset, reason] of problems) this.skip(bounds.partition, offset, reason);
    return offsets.filter((offset) => !problems.has(offset));
  }

  /** Returns false if this redrive has already seen a dead letter for the same record. */
  #remember({ letter: { topic, partition, offset, timestamp } }: FoundDeadLetter): boolean {
    const key = `${partitionName(topic, partition)} ${offset} ${timestamp}`;
    if (this.#sentRecords.has(key)) return false;
    this.#sentRecords.set(key, true);
    return true;
  }

  /** For each dead letter, visits the copied record, or else the original. Copies for all partitions are visited at once. */
  async #visitRecords(
    deadLetters: readonly FoundDeadLetter[],
    problems: Map<Offset, string>,
    visit: Visitor,
  ): Promise<void> {
    await Promise.all(deadLetters.map((found) => found.copy && visit(found.copy, found)));
    for (const ofSource of bySource(deadLetters.filter(({ copy }) => !copy)))
      await this.#visitOriginals(ofSource, problems, visit);
  }

  /** The dead letters are from one source partition. */
  async #visitOriginals(
    deadLetters: readonly FoundDeadLetter[],
    problems: Map<Offset, string>,
    visit: Visitor,
  ): Promise<void> {
    const references = new Map(deadLetters.map((found) => [found.letter.offset, found]));
    const { topic, partition } = deadLetters[0]!.letter;
    const [bounds] = await boundsOf(this.#cluster, [{ topic, partition }]);
    for await (const page of pagesOf(readAt(this.#cluster, bounds!, [...references.keys()]))) {
      const originals = page.filter((original) => isOriginalOf(original, references.get(original.offset)!));
      await Promise.all(
        originals.map((original) => visit(withoutBrokerHeaders(original), references.get(original.offset)!)),
      );
      for (const { offset } of originals) references.delete(offset);
    }
    for (const { record, letter } of references.values()) {
      const place = `offset ${letter.offset} of ${partitionName(topic, partition)}`;
      problems.set(
        record.offset,
        `the dead letter has no copy of the record, and the original at ${place} was deleted`,
      );
    }
  }
}

function bySource(deadLetters: readonly FoundDeadLetter[]): Iterable<FoundDeadLetter[]> {
  return Map.groupBy(deadLetters, ({ letter }) => partitionName(letter.topic, letter.partition)).values();
}

/** Compares timestamps, because a recreated topic has different records at the same offsets. */
function isOriginalOf(original: RecordView, { record, letter }: FoundDeadLetter): boolean {
  if (letter.timestamp !== undefined) return exactTimestampOf(original) === letter.timestamp;
  return original.timestamp <= record.timestamp + MAX_CLOCK_SKEW_MS;
}
