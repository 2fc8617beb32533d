/**
 * Downloads indexes and ranges for all partitions of a broker. Readers never wait here: they get what is present, or the
 * download that brings it. Readers who wait go before downloads ahead of a reader, which take at most half of the places.
 */
import type { Clock } from '../../base/clock.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { CachedRange, RangeCache } from './range-cache.ts';
import { downloadBytes, RangeCheck } from './range-check.ts';
import { SegmentLayout, type SegmentRange } from './segment-layout.ts';
import type { StoredSegment } from './segment-source.ts';

export interface DownloadOptions {
  readonly maxConcurrent: () => number;
  readonly maxIndexBytes: () => number;
  /** How long a fetch waits for a download, and a search by timestamp unless its request has a timeout. */
  readonly fetchWaitMs: () => number;
  readonly searchWaitMs: () => number;
  readonly rangeBytes?: number;
}

export interface DownloadDependencies {
  readonly cache: RangeCache;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly quota: { isExceeded(): boolean; record(bytes: number): void };
  readonly counters: {
    succeeded(activity: 'fetch', bytes: number): void;
    failed(activity: 'fetch', message: string, nowMs: number): void;
    foundCorrupt(key: string, nowMs: number): void;
  };
}

/** One attempt. After a failure it stays for a pause, so that readers do not repeat it at once. */
export class Download {
  /** Resolves when it is worth asking again. Never rejects. */
  readonly done: Promise<void>;
  /** Why the object cannot be served, if it is corrupt. */
  damage: string | undefined;
  /** Those who want to know of `done` and of `damage`. Each is called once for each, however often it asks. */
  readonly listeners = new Set<() => void>();
  finish!: () => void;

  constructor() {
    this.done = new Promise((resolve) => {
      this.finish = () => {
        resolve();
        for (const listener of this.listeners) listener();
      };
    });
  }
}

const RANGE_BYTES = 4 * 2 ** 20;
/** Only a huge `index.interval.bytes` gives such a range. It is held in memory while it is checked. */
const MAX_RANGE_BYTES = 256 * 2 ** 20;
/** Checked and written in one turn of the event loop. */
const STEP_BYTES = 512 * 1024;
const MAX_WAITING = 4096;
const POLL_MS = 20;
const RETRY_MS = 500;
const RETRY_CORRUPT_MS = 5000;
/** The network may be at fault, and not the object. */
const ATTEMPTS_IF_CORRUPT = 2;
const WARNING_INTERVAL_MS = 60_000;

function isDamage(error: unknown): boolean {
  return error instanceof CorruptRecords || (error instanceof SluiceError && error.code === 'OBJECT_DAMAGED');
}

const timedOut = () => new SluiceError('REQUEST_TIMED_OUT', 'the object store has not delivered the records in time');

export class Downloads {
  readonly cache: RangeCache;
  readonly options: DownloadOptions;
  readonly #dependencies: DownloadDependencies;
  readonly #abort = new AbortController();
  readonly #downloads = new Map<string, Download>();
  /** The least recently used comes first. */
  readonly #layouts = new Map<string, SegmentLayout>();
  #layoutBytes = 0;
  readonly #waiting: (() => void)[] = [];
  readonly #waits = new Set<AbortController>();
  #running = 0;
  #pause: Download | undefined;
  readonly #nextWarningMs = { corrupt: 0, failed: 0 };

  constructor(options: DownloadOptions, dependencies: DownloadDependencies) {
    this.cache = dependencies.cache;
    this.options = options;
    this.#dependencies = dependencies;
  }

  get isClosed(): boolean {
    return this.#abort.signal.aborted;
  }

  layout(segment: StoredSegment): SegmentLayout | Download {
    const { name } = segment;
    const layout = this.#layouts.get(name);
    if (layout === undefined) return this.#start(name, segment, () => this.#loadLayout(segment));
    this.#layouts.delete(name);
    this.#layouts.set(name, layout);
    return layout;
  }

  range(segment: StoredSegment, layout: SegmentLayout, range: SegmentRange): CachedRange | Download {
    const cached = this.cache.use(range.key);
    if (cached === undefined) return this.#start(range.key, segment, () => this.#loadRange(segment, layout, range));
    range.endOffset = cached.content!.endOffset;
    return cached;
  }

  get hasSparePlace(): boolean {
    return this.#running < Math.max(1, this.options.maxConcurrent() >> 1) && !this.#dependencies.quota.isExceeded();
  }

  /** Returns false if there is no place or no room for more downloads ahead of readers. */
  loadAhead(segment: StoredSegment, layout: SegmentLayout, range: SegmentRange): boolean {
    if (this.cache.has(range.key) || this.#downloads.has(range.key)) return true;
    if (!this.hasSparePlace) return false;
    this.#start(range.key, segment, () => this.#loadRange(segment, layout, range, { isAhead: true }));
    return this.cache.has(range.key);
  }

  /** For readers that lack something which no download brings. */
  pause(): Download {
    if (this.#pause !== undefined) return this.#pause;
    const pause = new Download();
    this.#pause = pause;
    void this.#sleep(RETRY_MS).then(() => {
      this.#pause = undefined;
      pause.finish();
    });
    return pause;
  }

  /** For readers that have worked long enough in this turn of the event loop. */
  nextTurn(): Download {
    const turn = new Download();
    this.#dependencies.clock.afterTurn(turn.finish);
    return turn;
  }

  /** Aborts the signal of `run` with a SluiceError REQUEST_TIMED_OUT after the timeout, or when the broker stops. */
  async within<T>(timeoutMs: number, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const wait = new AbortController();
    const timer = this.#dependencies.clock.after(this.isClosed ? 0 : timeoutMs, () => wait.abort(timedOut()));
    this.#waits.add(wait);
    try {
      return await run(wait.signal);
    } finally {
      timer.cancel();
      this.#waits.delete(wait);
    }
  }

  close(): void {
    for (const wait of this.#waits) wait.abort(timedOut());
    this.#abort.abort();
    this.cache.close();
  }

  #start(key: string, segment: StoredSegment, load: () => Promise<void>): Download {
    const running = this.#downloads.get(key);
    if (running !== undefined) return running;
    if (this.isClosed || this.#waiting.length >= MAX_WAITING) return this.pause();
    const download = new Download();
    this.#downloads.set(key, download);
    void this.#inPlace(load)
      .catch((error: unknown) => this.#fail(download, segment, error))
      .then(() => {
        this.#downloads.delete(key);
        download.finish();
      });
    return download;
  }

  async #inPlace(load: () => Promise<void>): Promise<void> {
    if (this.#running < this.options.maxConcurrent()) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          this.#abort.signal.throwIfAborted();
          return await load();
        } catch (error) {
          if (!isDamage(error) || attempt === ATTEMPTS_IF_CORRUPT) throw error;
        }
      }
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }

  async #fail(download: Download, { name }: StoredSegment, error: unknown): Promise<void> {
    if (this.isClosed) return;
    const { clock, counters, logger } = this.#dependencies;
    const reason = messageOf(error);
    const isCorrupt = isDamage(error);
    const kind = isCorrupt ? 'corrupt' : 'failed';
    if (clock.monotonicMs() >= this.#nextWarningMs[kind]) {
      this.#nextWarningMs[kind] = clock.monotonicMs() + WARNING_INTERVAL_MS;
      if (isCorrupt) logger.error('A remote segment is corrupt and is not served', { segment: name, reason });
      else logger.warn('A remote segment cannot be read now', { segment: name, reason });
    }
    if (isCorrupt) {
      counters.foundCorrupt(name, clock.wallMs());
      download.damage = `remote segment ${name} is corrupt: ${reason}`;
      for (const listener of download.listeners) listener();
    } else counters.failed('fetch', reason, clock.wallMs());
    await this.#sleep(isCorrupt ? RETRY_CORRUPT_MS : RETRY_MS);
    // The indexes may be what is wrong, and the operator may have replaced the objects.
    if (isCorrupt) this.#dropLayout(name);
  }

  #dropLayout(name: string): void {
    this.#layoutBytes -= this.#layouts.get(name)?.memoryBytes ?? 0;
    this.#layouts.delete(name);
  }

  async #loadLayout(segment: StoredSegment): Promise<void> {
    const indexes = await segment.readIndexes(this.#abort.signal);
    const layout = new SegmentLayout(segment, indexes, this.options.rangeBytes ?? RANGE_BYTES);
    this.#dependencies.counters.succeeded('fetch', 0);
    for (const name of this.#layouts.keys()) {
      if (this.#layoutBytes + layout.memoryBytes <= this.options.maxIndexBytes()) break;
      this.#dropLayout(name);
    }
    this.#layouts.set(segment.name, layout);
    this.#layoutBytes += layout.memoryBytes;
  }

  async #loadRange(segment: StoredSegment, layout: SegmentLayout, range: SegmentRange, { isAhead = false } = {}) {
    const { clock, counters, quota } = this.#dependencies;
    const { signal } = this.#abort;
    if (range.length > MAX_RANGE_BYTES) throw new Error(`its offset index has no entry for ${range.length} bytes`);
    const reserve = () => (quota.isExceeded() ? undefined : this.cache.reserve(range.key, range.length, { isAhead }));
    let cached = reserve();
    while (cached === undefined) {
      if (isAhead) return;
      await this.#sleep(POLL_MS);
      signal.throwIfAborted();
      cached = reserve();
    }
    try {
      quota.record(range.length);
      const bytes = await segment.readRange(range.position, downloadBytes(segment, range), signal);
      const check = new RangeCheck(segment, layout, range, bytes);
      while (check.position < range.length) {
        await new Promise<void>((resolve) => clock.afterTurn(resolve));
        signal.throwIfAborted();
        const from = check.position;
        check.advance(STEP_BYTES);
        cached.slot.use().writeSync([bytes.subarray(from, check.position)], from);
      }
      const { offsets, positions, endOffset, hasTransactions } = check;
      cached.content = { offsets, positions, endOffset, hasTransactions };
      cached.usedMs = clock.monotonicMs();
      cached.isClaimed = !isAhead;
      range.endOffset = endOffset;
      counters.succeeded('fetch', range.length);
    } catch (error) {
      this.cache.remove(cached);
      throw error;
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#dependencies.clock.after(delayMs, resolve, { keepsProcessAlive: false }));
  }
}
