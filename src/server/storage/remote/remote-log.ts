/** Serves one partition's records below the local log start offset. */
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { systemErrorCode } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import type { Log } from '../log/log.ts';
import type { ReadOptions, ReadOutcome } from '../log/log-reader.ts';
import type { TimestampedOffset } from '../log/log-timestamps.ts';
import type { AbortedTransaction } from '../segment/transaction-index.ts';
import { Download, type Downloads } from './downloads.ts';
import type { CachedRange } from './range-cache.ts';
import { findBatch, hasBatchWithTime, readBounds, searchRange } from './range-search.ts';
import type { SegmentLayout } from './segment-layout.ts';
import type { FoundSegment, SegmentSource, SegmentTraits } from './segment-source.ts';

/** The owning partition. Its log is replaced when it moves to another log directory. */
export interface RemoteLogOwner {
  readonly log: Pick<Log, 'startOffset' | 'localStartOffset'> & {
    readonly epochs: Pick<Log['epochs'], 'latest'>;
    readonly reader: Pick<Log['reader'], 'abortedTransactions'>;
  };
  onLoaded(): void;
}

interface Located extends FoundSegment {
  readonly layout: SegmentLayout;
  readonly index: number;
  readonly cached: CachedRange;
}

/** The result when a reader crosses a gap at the end of the remote segments and reaches the local log. */
interface LocalOffset {
  readonly localOffset: Offset;
}

const RANGES_AHEAD = 4;
const MAX_SEGMENTS_PER_TURN = 256;

/**
 * Reads a partition's remote segments, the job of the read path in Kafka's `RemoteLogManager`.
 *
 * As with a local log, reads are synchronous. On a cache miss, a read starts the download and reports that it is
 * pending, and `onLoaded` signals when to read again.
 */
export class RemoteLog {
  readonly source: SegmentSource;
  readonly #downloads: Downloads;
  readonly #owner: RemoteLogOwner;
  /**
   * A range of offsets whose segments have no aborted transactions. Without this, each range would search all later
   * segments again.
   */
  #withoutAborts = { epoch: -1, from: 0, to: 0 };
  readonly #onLoaded = (): void => this.#owner.onLoaded();

  constructor(source: SegmentSource, downloads: Downloads, owner: RemoteLogOwner) {
    this.source = source;
    this.#downloads = downloads;
    this.#owner = owner;
  }

  /**
   * Returns an offset instead if the next record is in the local log. With `readsAhead`, also downloads later ranges.
   */
  read(offset: Offset, options: ReadOptions, { readsAhead = true } = {}): ReadOutcome | Offset {
    const located = this.#locate(offset);
    if (located instanceof Download) return this.#reject(located);
    if ('localOffset' in located) return located.localOffset;
    const { cached } = located;
    const upTo = Math.min(options.upTo, located.endOffset);
    try {
      const aborted = options.collectAborted === true ? this.#abortedIn(cached, offset) : undefined;
      if (aborted instanceof Download) return this.#reject(aborted);
      const first = findBatch(cached, offset);
      const { length, tooLarge } = readBounds(cached, first, { ...options, upTo });
      const region = length === 0 ? undefined : cached.region(first.position, length);
      if (length > 0) {
        cached.isClaimed = false;
        cached.wasReadToEnd = first.position + length === cached.length;
      }
      // Read ahead only after the region has pinned this range, because those downloads evict other ranges.
      if (readsAhead && region !== undefined) this.#loadAhead(located);
      const startOffset = first.baseOffset;
      return { ok: true, region, copy: undefined, bytes: length, startOffset, tooLarge, reachesEnd: false, aborted };
    } catch (error) {
      return this.#reject(this.#discard(cached, error));
    }
  }

  get fetchWaitMs(): number {
    return this.#downloads.options.fetchWaitMs();
  }

  /**
   * Waits for the data that a `read` at `offset` needs, but no longer than a fetch would. Never rejects, because the
   * read reports any failure.
   */
  async load(offset: Offset, { collectAborted = false } = {}): Promise<void> {
    const attempt = () => {
      const located = this.#locate(offset);
      return 'cached' in located && collectAborted ? this.#abortedIn(located.cached, offset) : located;
    };
    await this.#downloads.within(this.fetchWaitMs, (signal) => this.#until(signal, attempt)).catch(() => undefined);
  }

  /** Runs a lookup with a timeout signal. If the timeout is not positive, the broker's default applies. */
  search<T>(timeoutMs: number, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#downloads.within(timeoutMs > 0 ? timeoutMs : this.#downloads.options.searchWaitMs(), run);
  }

  /**
   * Finds the first remote record whose timestamp is at least `timestamp`. Retries until `signal` is aborted, and
   * rejects with its reason or with CorruptRecords.
   */
  async offsetForTimestamp(timestamp: Int64, signal: AbortSignal): Promise<TimestampedOffset | undefined> {
    for (let offset = 0; ;) {
      const found = await this.#findSegment(offset, signal, ({ maxTimestamp }) => maxTimestamp >= timestamp);
      if (found === undefined) return undefined;
      offset = await this.#searchStart(found, timestamp, signal);
      while (offset < found.endOffset) {
        const searched = await this.#inRange(offset, signal, (cached, from) =>
          searchRange(cached, timestamp, from, this.#downloads.recordThreads),
        );
        if (searched === undefined) return undefined;
        if (searched.result !== undefined && searched.result.offset < searched.endOffset) return searched.result;
        offset = searched.endOffset;
      }
    }
  }

  /** The largest timestamp in the segments below the local log, or -1. Rejects like `offsetForTimestamp`. */
  async largestTimestamp(signal: AbortSignal): Promise<Int64> {
    // The largest timestamp is usually in the last segment, which lets the others be skipped.
    const last = await this.#findSegment(this.#owner.log.localStartOffset - 1, signal, () => true);
    let largest: Int64 = last?.segment.maxTimestamp ?? -1;
    const isLarger = ({ maxTimestamp }: SegmentTraits): boolean => maxTimestamp > largest;
    for (let offset = 0, count = 1; ; count++) {
      const found = await this.#findSegment(offset, signal, isLarger);
      if (found === undefined) return largest;
      largest = found.segment.maxTimestamp;
      offset = found.endOffset;
      if (count % MAX_SEGMENTS_PER_TURN === 0) await this.#downloads.nextTurn().done;
    }
  }

  /** The first matching segment at or after `from`, with the offset at which to start in it. */
  #findSegment(from: Offset, signal: AbortSignal, matches: (traits: SegmentTraits) => boolean) {
    let offset = from;
    return this.#until<(FoundSegment & { offset: Offset }) | undefined>(signal, () => {
      const { log } = this.#owner;
      offset = Math.max(offset, log.startOffset);
      for (let steps = 0; offset < log.localStartOffset; steps++) {
        if (steps === MAX_SEGMENTS_PER_TURN) return this.#downloads.nextTurn();
        const found = this.source.find(offset);
        if (found === undefined) return this.#downloads.pause();
        if (matches(found.segment)) return { ...found, offset };
        offset = this.#skip(found.endOffset, matches);
      }
      return undefined;
    });
  }

  #skip(from: Offset, matches: (traits: SegmentTraits) => boolean): Offset {
    return Math.max(from, Math.min(this.source.skip?.(from, matches) ?? from, this.#owner.log.localStartOffset));
  }

  /** The time index has no checksum, so an entry is trusted only if the batches confirm it. */
  async #searchStart(found: FoundSegment & { offset: Offset }, timestamp: Int64, signal: AbortSignal): Promise<Offset> {
    const { segment, offset, endOffset } = found;
    const entry = (await this.#until(signal, () => this.#downloads.layout(segment))).timeEntryBefore(timestamp);
    if (entry === undefined || entry.offset <= offset || entry.offset >= endOffset) return offset;
    const searched = await this.#inRange(entry.offset, signal, (cached) => hasBatchWithTime(cached, entry));
    return searched?.result === true ? entry.offset : offset;
  }

  /**
   * Calls `search` in the same turn in which the range is found, before it can be evicted. Resolves to undefined if the
   * offset is in the local log.
   */
  async #inRange<T>(offset: Offset, signal: AbortSignal, search: (cached: CachedRange, from: Offset) => Promise<T>) {
    let used: CachedRange | undefined;
    const attempt = () => {
      const from = Math.max(offset, this.#owner.log.startOffset);
      const located = this.#locate(from);
      if (located instanceof Download) return located;
      if ('localOffset' in located) return undefined;
      used = located.cached;
      const endOffset = Math.min(used.content!.endOffset, located.endOffset);
      return search(used, from).then((result) => ({ result, endOffset }));
    };
    try {
      return await this.#until(signal, attempt);
    } catch (error) {
      if (used === undefined) throw error;
      this.#discard(used, error);
      // Retry only once, because a producer may have written a batch whose records are unreadable.
      return this.#until(signal, attempt);
    }
  }

  async #until<T>(signal: AbortSignal, attempt: () => T | Promise<T> | Download): Promise<T> {
    for (;;) {
      signal.throwIfAborted();
      const outcome = attempt();
      if (!(outcome instanceof Download)) return outcome;
      if (outcome.damage !== undefined) throw new CorruptRecords(outcome.damage);
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          outcome.listeners.delete(wake);
          signal.removeEventListener('abort', wake);
          resolve();
        };
        outcome.listeners.add(wake);
        signal.addEventListener('abort', wake);
      });
    }
  }

  /** The range that holds the first batch ending at or after `from`. */
  #locate(from: Offset): Located | LocalOffset | Download {
    let offset = from;
    while (offset < this.#owner.log.localStartOffset) {
      const found = this.source.find(offset);
      if (found === undefined) return this.#downloads.pause();
      const { segment, endOffset } = found;
      const layout = this.#downloads.layout(segment);
      if (layout instanceof Download) return layout;
      for (let index = layout.rangeAt(offset); index < layout.ranges.length; index++) {
        const cached = this.#downloads.range(segment, layout, layout.ranges[index]!);
        if (cached instanceof Download) return cached;
        const content = cached.content!;
        if (content.offsets[0]! >= endOffset) break;
        if (offset < content.endOffset) return { segment, endOffset, layout, index, cached };
      }
      offset = endOffset;
    }
    return { localOffset: offset };
  }

  #loadAhead(located: Located): void {
    const downloads = this.#downloads;
    let { segment, layout, index, endOffset } = located;
    for (let count = 0; count < RANGES_AHEAD && downloads.hasSparePlace; count++) {
      if (++index === layout.ranges.length) {
        const next = endOffset < this.#owner.log.localStartOffset ? this.source.find(endOffset) : undefined;
        if (next === undefined) return;
        const nextLayout = downloads.layout(next.segment);
        if (nextLayout instanceof Download) return;
        [segment, layout, index, endOffset] = [next.segment, nextLayout, nextLayout.rangeAt(endOffset), next.endOffset];
      }
      const range = layout.ranges[index];
      if (range === undefined || !downloads.loadAhead(segment, layout, range)) return;
    }
  }

  /**
   * An abort marker can be in any later segment. Markers in the local log are collected every time, because that log
   * grows.
   */
  #abortedIn(cached: CachedRange, offset: Offset): readonly AbortedTransaction[] | Download {
    const { offsets, endOffset, hasTransactions } = cached.content!;
    if (!hasTransactions) return [];
    const { log } = this.#owner;
    const epoch = log.epochs.latest;
    if (cached.aborts?.epoch !== epoch)
      cached.aborts = { epoch, found: [], searchedTo: offsets[0]!, isComplete: false };
    const { aborts } = cached;
    aborts.searchedTo = Math.max(aborts.searchedTo, log.startOffset);
    for (let steps = 0; !aborts.isComplete && aborts.searchedTo < log.localStartOffset; steps++) {
      if (steps === MAX_SEGMENTS_PER_TURN) return this.#downloads.nextTurn();
      const known = this.#withoutAborts;
      if (known.epoch === epoch && known.from <= aborts.searchedTo && aborts.searchedTo < known.to) {
        aborts.searchedTo = known.to;
        continue;
      }
      const found = this.source.find(aborts.searchedTo);
      if (found === undefined) return this.#downloads.pause();
      const layout = found.segment.mayHaveAborts ? this.#downloads.layout(found.segment) : undefined;
      if (layout instanceof Download) return layout;
      for (const abort of layout?.abortsIn(aborts.searchedTo, found.endOffset) ?? []) {
        if (abort.firstOffset < endOffset) aborts.found.push(abort);
        aborts.isComplete = abort.lastStableOffset >= endOffset;
        if (aborts.isComplete) break;
      }
      const to = aborts.isComplete ? found.endOffset : this.#skip(found.endOffset, (each) => each.mayHaveAborts);
      if (layout?.hasAborts !== true) {
        const from = known.epoch === epoch && known.to === aborts.searchedTo ? known.from : aborts.searchedTo;
        this.#withoutAborts = { epoch, from, to };
      }
      aborts.searchedTo = to;
    }
    const local = aborts.isComplete ? [] : log.reader.abortedTransactions(aborts.searchedTo, endOffset);
    return [...aborts.found, ...local].filter(({ lastOffset }) => lastOffset >= offset);
  }

  /** Handles a cache file that was deleted or modified externally, or whose disk is failing. */
  #discard(cached: CachedRange, error: unknown): Download {
    if (!(error instanceof CorruptRecords) && systemErrorCode(error) === undefined) throw error;
    this.#downloads.cache.remove(cached);
    return this.#downloads.pause();
  }

  #reject(download: Download): ReadOutcome {
    const { damage } = download;
    if (damage !== undefined) return { ok: false, errorCode: ErrorCode.CORRUPT_MESSAGE, message: damage };
    download.listeners.add(this.#onLoaded);
    const message = 'the records have not been downloaded from the object store yet';
    return { ok: false, errorCode: ErrorCode.REPLICA_NOT_AVAILABLE, message, isPending: true };
  }
}
