/**
 * Searches a topic, streaming matches and progress updates. There are three modes:
 *
 * - Paging reads a window of offsets from every partition and returns the records in timestamp order, either oldest
 *   first or newest first.
 * - A search with a filter, or without a limit, scans all partitions forward and returns matches as it finds them.
 * - A live view polls for new records twice a second. Without a filter, it starts with the newest page, and reports a
 *   gap if a poll finds more records than the page keeps. With a filter, it returns only new records.
 *
 * Progress events carry the position from which another request continues.
 */
import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import { PartitionError } from '../../../../client/base/errors.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { listOffsets } from '../../../../client/cluster/list-offsets.ts';
import type { OffsetRequest } from '../../../../client/cluster/offset-request.ts';
import type { Clock } from '../../../../common/base/clock.ts';
import type { SluiceError } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../../../common/base/units.ts';
import type { Uuid } from '../../../../common/base/uuid.ts';
import { memoryLimits } from '../../../../server/system/process/memory-limits.ts';
import type { RecordsEvent, SearchCheckpoint } from '../api-types.ts';
import { BatchMatcher, type MatchedBatch, type MatchOptions } from './batch-matcher.ts';
import { MAX_LIVE_RECORDS } from './live-limit.ts';
import { type Found, PartitionScan, takeInOrder } from './partition-scan.ts';
import { type OffsetRange, RangeReader } from './range-reader.ts';
import { Resumption } from './resumption.ts';
import { formatStart, MAX_PINNED_PARTITIONS, type SearchStart } from './search-start.ts';

export interface RecordSearch<T> extends MatchOptions<T> {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partitions: readonly number[];
  readonly start: SearchStart;
  /** Leaves out the records of aborted transactions. */
  readonly hidesAborted: boolean;
  /** The offset before which each partition ends. Default: its high watermark. */
  readonly ends?: ReadonlyMap<number, Offset>;
  /** Infinity for all matching records. */
  readonly limit: number;
  /** Continues with new records until the signal fires. */
  readonly isLive: boolean;
  /** A live view also follows the partitions that are added to the topic. */
  readonly isWholeTopic?: boolean;
  /** How long to wait for a broker that cannot reach tiered storage. */
  readonly tierTimeoutMs: number;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

export type SearchEvent<T> =
  | { readonly type: 'records'; readonly records: readonly T[] }
  /** A corrupt batch or unavailable partitions, which the search skips. */
  | { readonly type: 'damage'; readonly error: SluiceError }
  | Extract<RecordsEvent, { readonly type: 'progress' | 'gap' | 'end' }>;

/** Larger results are returned in partition order instead of timestamp order. */
export const MAX_SORTED_RECORDS = 10_000;
const MIN_WINDOW = 10;
/** The target size of one read window, summed over all partitions, as a multiple of the search's buffer. */
const BUFFERS_PER_WINDOW = 8;
/** The matches of a window stay in memory, so the first window assumes large records. */
const ASSUMED_RECORD_BYTES = 64 * 1024;
const PROGRESS_INTERVAL_MS = 250;
const LIVE_INTERVAL_MS = 500;
/** A proxy closes a response that stays silent. nginx does so after 60 s by default. */
const HEARTBEAT_INTERVAL_MS = 10_000;
/** A new partition is read from its start, so finding it a little later misses nothing. */
const POLLS_PER_METADATA = 6;
/** Even if a poll of an unfiltered live view finds too many records, it reads this many of each partition. */
const MIN_LIVE_RECORDS = 100;

/** Skips unavailable partitions. Throws if all partitions are unavailable or the topic cannot be read. */
export async function* searchRecords<T>(wanted: RecordSearch<T>): AsyncGenerator<SearchEvent<T>, void, void> {
  const { cluster, topic, partitions } = wanted;
  const { results, unavailable } = await readablePartitions(
    cluster,
    partitions.map((partition) => ({ topic, partition })),
  );
  if (unavailable.length > 0) {
    if (results.length === 0) throw incompleteResult(unavailable);
    yield { type: 'damage', error: incompleteResult(unavailable) };
  }
  const search = { ...wanted, partitions: results.map(({ partition }) => partition) };
  await using reader = new RangeReader(search);
  yield* new SearchRun(search, reader, await openScans(search)).events(partitions);
}

interface ScannedBatch<T> {
  readonly type: 'batch';
  readonly partition: number;
  readonly found: readonly Found<T>[];
  /** The offset after the batch, or after its last found record if the limit is reached. */
  readonly next: Offset;
}

class SearchRun<T> {
  readonly #search: RecordSearch<T>;
  readonly #reader: RangeReader;
  readonly #scans: readonly PartitionScan<T>[];
  readonly #totalRecords: number;
  /** Whether every record matches. */
  readonly #takesAll: boolean;
  readonly #windowBytes = BUFFERS_PER_WINDOW * memoryLimits().searchBufferBytes;
  #scannedRecords = 0;
  #scannedBytes = 0;
  #lastProgressMs: number;
  #recordsLeft: number;

  constructor(search: RecordSearch<T>, reader: RangeReader, scans: readonly PartitionScan<T>[]) {
    this.#search = search;
    this.#reader = reader;
    this.#scans = scans;
    this.#totalRecords = scans.reduce((sum, { remaining }) => sum + remaining, 0);
    this.#takesAll = search.filter.isEmpty && !search.decoder?.hasFilter;
    this.#recordsLeft = search.limit;
    this.#lastProgressMs = search.clock.monotonicMs();
  }

  /** `wantedPartitions` includes the unavailable ones, which have no scan. */
  async *events(wantedPartitions: readonly number[]): AsyncGenerator<SearchEvent<T>, void, void> {
    const { start, limit, isLive } = this.#search;
    const isSorted = start.base.at === 'newest' || (this.#takesAll && limit <= MAX_SORTED_RECORDS);
    const isResumed = isLive && start.base.at !== 'newest';
    if (!isLive || (this.#takesAll && !isResumed)) yield* isSorted ? this.#readPages() : this.#readForward();
    if (isLive) return yield* this.#follow(wantedPartitions, isResumed);
    const checkpoint = this.#pageCheckpoint();
    // The next page searches again what this one has read ahead.
    yield this.#progress(checkpoint, checkpoint.scannedRecords);
    yield { type: 'end', next: checkpoint.scannedRecords < this.#totalRecords ? checkpoint.from : null };
  }

  async *#readPages(): AsyncGenerator<SearchEvent<T>, void, void> {
    const windowRecords = Math.min(2 * this.#search.limit, this.#windowBytes / ASSUMED_RECORD_BYTES);
    let size = Math.max(MIN_WINDOW, Math.ceil(windowRecords / this.#scans.length));
    while (this.#recordsLeft > 0) {
      const open = this.#scans.filter(({ found, remaining }) => found.length === 0 && remaining > 0);
      if (open.length > 0) yield* this.#fill(open, size);
      // With a filter, do not wait for every partition: its next match may be a long way off.
      const records = takeInOrder(this.#scans, this.#recordsLeft, this.#takesAll);
      this.#recordsLeft -= records.length;
      if (records.length > 0) yield { type: 'records', records };
      else if (open.length === 0) return;
      if (!this.#takesAll || records.length === 0) size = this.#largerWindow(size);
    }
  }

  /** Reads the next window of each partition. */
  async *#fill(scans: readonly PartitionScan<T>[], size: number): AsyncGenerator<SearchEvent<T>, void, void> {
    const windows = scans.map((scan) => scan.window(size));
    const found = new Map<number, Found<T>[]>(scans.map(({ partition }) => [partition, []]));
    const max = this.#search.limit;
    for await (const each of this.#scan(windows)) {
      if (each.type !== 'batch') {
        yield each;
        continue;
      }
      const list = found.get(each.partition)!;
      list.push(...each.found);
      // A backward window can contain any number of matches, and only the newest are needed. Keeping one more than the
      // limit signals that some were dropped.
      if (scans[0]!.direction === 'backward' && list.length > 2 * max) list.splice(0, list.length - max - 1);
    }
    for (const [index, scan] of scans.entries()) scan.fill(windows[index]!, found.get(scan.partition)!, max);
  }

  #largerWindow(size: number): number {
    const bytesPerRecord = this.#scannedBytes / Math.max(1, this.#scannedRecords);
    const most = this.#windowBytes / this.#scans.length / Math.max(1, bytesPerRecord);
    return Math.max(size, Math.min(size * 8, Math.ceil(most)));
  }

  async *#readForward(): AsyncGenerator<SearchEvent<T>, void, void> {
    const byPartition = new Map(this.#scans.map((scan) => [scan.partition, scan]));
    const ranges = this.#scans.filter(({ remaining }) => remaining > 0).map((scan) => scan.window(Infinity));
    if (ranges.length === 0 || this.#recordsLeft === 0) return;
    for await (const each of this.#scan(ranges, this.#recordsLeft)) {
      if (each.type !== 'batch') {
        yield each;
        continue;
      }
      byPartition.get(each.partition)!.position = each.next;
      this.#recordsLeft -= each.found.length;
      if (each.found.length > 0) yield { type: 'records', records: each.found.map(({ item }) => item) };
      if (this.#recordsLeft === 0) return;
    }
    // The last offsets may have no records.
    for (const scan of this.#scans) scan.position = scan.end;
  }

  /**
   * Ends when a partition that was unavailable at the start is back, or the topic has been recreated. The caller's next
   * request handles both.
   */
  async *#follow(wantedPartitions: readonly number[], isResumed: boolean): AsyncGenerator<SearchEvent<T>, void, void> {
    const { cluster, topic, topicId, clock, signal, isWholeTopic, start } = this.#search;
    const positions = new Map(this.#scans.map((scan) => [scan.partition, isResumed ? scan.position : scan.end]));
    const unavailable = wantedPartitions.filter((partition) => !positions.has(partition));
    const resumption = new Resumption(isResumed ? start : undefined, positions, unavailable, clock.wallMs());
    const checkpoint = () => ({
      from: resumption.formatStart(positions),
      topicId,
      scannedRecords: this.#scannedRecords,
    });
    yield this.#progress(checkpoint());
    for (let polls = 1; ; polls++) {
      await sleep(clock, LIVE_INTERVAL_MS, { signals: [signal] });
      if (polls % POLLS_PER_METADATA === 0) {
        await cluster.retrying(signal, () => cluster.fetchMetadata([topic]));
        const { id, partitions } = await cluster.topic(topic, { signal });
        if (id !== topicId || unavailable.some((partition) => (partitions[partition]?.leader ?? -1) >= 0)) return;
        for (const { partition, leader } of isWholeTopic ? partitions.slice(wantedPartitions.length) : [])
          if (leader >= 0 && !positions.has(partition)) positions.set(partition, 0);
      }
      const requests = [...positions.keys()].map((partition) => ({ topic, partition, at: 'latest' as const }));
      const arrived: OffsetRange[] = [];
      for (const { partition, offset: end } of await listOffsets(cluster, requests, { signal })) {
        const from = positions.get(partition)!;
        if (end > from) arrived.push({ partition, from, before: end });
        positions.set(partition, end);
      }
      const ranges = this.#takesAll ? newestOf(arrived) : arrived;
      if (ranges.length === 0) {
        if (clock.monotonicMs() >= this.#lastProgressMs + HEARTBEAT_INTERVAL_MS) yield this.#progress();
        continue;
      }
      for (const [index, { partition, from }] of ranges.entries())
        if (from > arrived[index]!.from) yield { type: 'gap', partition };
      for await (const each of this.#scan(ranges)) {
        if (each.type !== 'batch') yield each;
        else if (each.found.length > 0) yield { type: 'records', records: each.found.map(({ item }) => item) };
      }
      yield this.#progress(checkpoint());
    }
  }

  /** Scans the ranges and yields each batch's matches and progress events. Stops after `maxMatches` matches. */
  async *#scan(
    ranges: readonly OffsetRange[],
    maxMatches = Infinity,
  ): AsyncGenerator<ScannedBatch<T> | SearchEvent<T>, void, void> {
    const positions = new Map(ranges.map(({ partition, from }) => [partition, from]));
    const advance = (partition: number, to: Offset): void => {
      this.#scannedRecords += Math.max(0, to - positions.get(partition)!);
      positions.set(partition, to);
    };
    const ends = new Map(ranges.map(({ partition, before }) => [partition, before]));
    let matchesLeft = maxMatches;
    for await (const matched of this.#match(ranges, maxMatches)) {
      if (matched instanceof PartitionError) {
        yield { type: 'damage', error: matched };
        continue;
      }
      for (const { batch, found, damage } of matched) {
        const { partition, byteLength, lastOffset } = batch;
        if (damage !== undefined) yield { type: 'damage', error: damage };
        matchesLeft -= found.length;
        const next = matchesLeft === 0 ? found.at(-1)!.offset + 1 : Math.min(lastOffset + 1, ends.get(partition)!);
        advance(partition, next);
        this.#scannedBytes += byteLength;
        yield { type: 'batch', partition, found, next };
        if (matchesLeft === 0) return;
      }
      if (this.#isProgressDue()) yield this.#progress(this.#search.isLive ? undefined : this.#pageCheckpoint());
    }
    for (const [partition, end] of ends) advance(partition, end);
  }

  async *#match(
    ranges: readonly OffsetRange[],
    maxMatches: number,
  ): AsyncGenerator<MatchedBatch<T>[] | PartitionError, void, void> {
    const matcher = new BatchMatcher(this.#search, maxMatches);
    try {
      for await (const batch of this.#reader.read(ranges)) {
        const isDamaged = batch instanceof PartitionError;
        if (!isDamaged) await matcher.add(batch, this.#reader.outcomeOf(batch));
        if (isDamaged || matcher.isDue || this.#isProgressDue()) yield await matcher.flush();
        if (isDamaged) yield batch;
      }
    } catch (error) {
      // The user still gets the matches that were read before a fetch failed.
      if (!this.#search.signal.aborted) yield await matcher.flush();
      throw error;
    }
    yield await matcher.flush();
  }

  #isProgressDue(): boolean {
    return this.#search.clock.monotonicMs() >= this.#lastProgressMs + PROGRESS_INTERVAL_MS;
  }

  #progress(checkpoint?: SearchCheckpoint, scannedRecords = this.#scannedRecords): SearchEvent<T> {
    const { isLive } = this.#search;
    this.#lastProgressMs = this.#search.clock.monotonicMs();
    return {
      type: 'progress',
      // A backward scan rereads the matches that did not fit on a page, so cap the count.
      scannedRecords: isLive ? scannedRecords : Math.min(scannedRecords, this.#totalRecords),
      scannedBytes: this.#scannedBytes,
      totalRecords: isLive ? null : this.#totalRecords,
      filterFailures: this.#search.decoder?.failures,
      checkpoint,
    };
  }

  #pageCheckpoint(): SearchCheckpoint {
    const {
      start: { base, ...earlier },
      topicId,
    } = this.#search;
    const isPinned = this.#scans.length <= MAX_PINNED_PARTITIONS;
    // An end takes as much of the URL as a position.
    const pinsEnds = base.at !== 'newest' && 2 * this.#scans.length <= MAX_PINNED_PARTITIONS;
    const [continued, ends] = [new Map(earlier.continued), new Map(earlier.ends)];
    let scannedRecords = this.#totalRecords;
    for (const { partition, nextPosition, start, end } of this.#scans) {
      if (isPinned || nextPosition !== (base.at === 'newest' ? end : start)) continued.set(partition, nextPosition);
      if (pinsEnds) ends.set(partition, end);
      scannedRecords -= base.at === 'newest' ? nextPosition - start : end - nextPosition;
    }
    return { from: formatStart({ base, continued, ends }), topicId, scannedRecords };
  }
}

/** Shortens the ranges in proportion if they have more records than the page keeps. */
function newestOf(ranges: readonly OffsetRange[]): OffsetRange[] {
  const total = ranges.reduce((sum, { from, before }) => sum + before - from, 0);
  return ranges.map(({ partition, from, before }) => {
    const kept = Math.max(MIN_LIVE_RECORDS, Math.ceil(((before - from) * MAX_LIVE_RECORDS) / total));
    return { partition, from: Math.max(from, before - kept), before };
  });
}

/** Looks up the current start and end offsets of each partition, and the offset where its scan begins. */
async function openScans<T>({
  cluster,
  topic,
  partitions,
  start,
  ends,
  tierTimeoutMs,
  signal,
}: RecordSearch<T>): Promise<PartitionScan<T>[]> {
  const { base, continued } = start;
  const find = (at: OffsetRequest['at']) =>
    listOffsets(
      cluster,
      partitions.map((partition) => ({ topic, partition, at })),
      { signal, timeoutMs: typeof at === 'number' ? tierTimeoutMs : undefined },
    );
  const [starts, highWatermarks, times] = await Promise.all([
    find('earliest'),
    find('latest'),
    base.at === 'time' ? find(base.time) : undefined,
  ]);
  return partitions.map((partition, index) => {
    const first = starts[index]!.offset;
    const last = ends?.get(partition) ?? highWatermarks[index]!.offset;
    // The log may have been trimmed or truncated since an earlier page.
    const end = Math.min(last, Math.max(first, start.ends?.get(partition) ?? last));
    const range = { partition, start: first, end };
    const known = continued.get(partition);
    if (base.at === 'newest') return new PartitionScan(range, 'backward', known ?? range.end);
    if (known !== undefined) return new PartitionScan(range, 'forward', known);
    if (base.at === 'offset') return new PartitionScan(range, 'forward', base.offset);
    const found = times === undefined ? range.start : times[index]!.offset;
    return new PartitionScan(range, 'forward', found < 0 ? range.end : found);
  });
}
