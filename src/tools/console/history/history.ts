/** Samples the cluster every minute and retains the samples for 24 hours. */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import type { History as HistoryPoints } from '../api/api-types.ts';
import { chartPoints } from './chart-points.ts';
import { type Sample, type Series, subjectCount } from './frames.ts';
import { DAY_MS, HistoryStore, type HistoryStoreDependencies, SAMPLE_INTERVAL_MS } from './history-store.ts';
import { LiveSamples, type Sampler } from './live-samples.ts';
import type { LagTotal } from './series-sources.ts';

export interface HistoryOptions {
  /** Only one process may use the directory at a time. */
  readonly directory: string;
  /** May reject while the cluster is not available. The history then has a gap. */
  readonly readSample: () => Promise<Sample>;
  /** Without it, new charts have only the stored samples. */
  readonly createLiveSampler?: () => Sampler;
  /** Lists what the sampler adds up in a total. Without it, totals are not considered to hide anything. */
  readonly readSources?: (total: LagTotal) => Promise<readonly string[]>;
  readonly onClose?: () => Promise<void>;
}

export interface HistoryDependencies extends HistoryStoreDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
}

export type HistoryReader = Pick<History, 'read' | 'sourcesOf'>;

export interface HistoryRange {
  readonly from?: Timestamp | undefined;
  readonly to?: Timestamp | undefined;
}

/**
 * The first sample is delayed so that the first page can load. Rates need a second sample, so that one follows quickly.
 */
const FIRST_INTERVALS_MS = [5000, 10_000];
/**
 * Clusters with more than 5000 topics and groups are sampled less often, which limits sampling to about 1% of a core.
 */
const MS_PER_SERIES = 12;
const MAX_INTERVAL_MS = 150_000;
/** Points are connected if at most two samples between them are missing. */
const MAX_GAP_MS = 3 * SAMPLE_INTERVAL_MS;
/** A chart uses live samples until it has this many recent stored values. */
const MIN_RECENT_VALUES = 10;
const RECENT_MS = 30 * SAMPLE_INTERVAL_MS;

export class History {
  readonly #options: HistoryOptions;
  readonly #dependencies: HistoryDependencies;
  readonly #opening: Promise<HistoryStore | undefined>;
  readonly #live: LiveSamples | undefined;
  #timer: Timer | undefined;
  #samples = 0;
  #isClosed = false;

  constructor(options: HistoryOptions, dependencies: HistoryDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#opening = HistoryStore.open(options.directory, dependencies);
    this.#live = options.createLiveSampler && new LiveSamples(options.createLiveSampler, dependencies.clock);
    this.#schedule(FIRST_INTERVALS_MS[0]!);
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    const { clock } = this.#dependencies;
    this.#timer = clock.after(delayMs, () => void this.#takeSample(), { keepsProcessAlive: false });
  }

  async #takeSample(): Promise<void> {
    const store = await this.#opening;
    if (store === undefined || this.#isClosed) return;
    const { clock, logger } = this.#dependencies;
    let intervalMs = SAMPLE_INTERVAL_MS;
    try {
      const sample = await this.#options.readSample();
      if (!this.#isClosed) store.append(clock.wallMs(), sample);
      this.#samples++;
      intervalMs = Math.min(MAX_INTERVAL_MS, Math.max(SAMPLE_INTERVAL_MS, subjectCount(sample) * MS_PER_SERIES));
    } catch (error) {
      // Debug level only, because users notice an unavailable cluster anyway.
      logger.debug('Failed to sample the cluster for console charts', { reason: String(error) });
    }
    this.#schedule(FIRST_INTERVALS_MS[this.#samples] ?? intervalMs);
  }

  /** Starts a minute of live sampling, as if a page were showing a new chart. */
  watch(): void {
    this.#live?.watch();
  }

  /** `name` identifies a series within the samples. */
  async read(name: string, series: Series, range: HistoryRange = {}): Promise<HistoryPoints> {
    const store = await this.#opening;
    if (store === undefined || this.#isClosed) return { times: [], values: [] };
    const to = range.to ?? this.#dependencies.clock.wallMs();
    const from = range.from ?? to - DAY_MS;
    const combine = series === 'records' || series === 'bytes' ? 'average' : 'highest';
    const stored = await store.read(name, series);
    const recent = stored.filter(({ time, value }) => time > to - RECENT_MS && !Number.isNaN(value));
    const live = range.to === undefined && recent.length < MIN_RECENT_VALUES ? this.#live : undefined;
    const points = live?.mergeWith(stored, name, series) ?? stored;
    live?.watch();
    return { ...chartPoints(points, { from, to, maxGapMs: MAX_GAP_MS, combine }), isLive: live !== undefined };
  }

  async sourcesOf(total: LagTotal): Promise<readonly string[]> {
    return (await this.#options.readSources?.(total)) ?? [];
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#live?.close();
    await this.#options.onClose?.();
    (await this.#opening)?.close();
  }
}
