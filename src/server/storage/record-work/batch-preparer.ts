/**
 * Validates and recompresses the batches of a request before their append, so that other clients do not wait for it. It decides
 * nothing that depends on the state of a log: the append checks leader, sequence numbers and transaction as for any batch.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { leaderRules, type PreparedBatch } from './prepare-append.ts';
import { assumedBytes, type CostlyBatch, isCompressed, MAX_INLINE_US } from './record-cost.ts';
import { asBuffer, type JobResult, type PrepareJob, runJob } from './record-jobs.ts';
import type { RecordThreads } from './record-threads.ts';

/** Keyed by the records as they were sent. Batches without an entry are processed during the append. */
export type PreparedBatches = Map<Buffer, PreparedBatch>;

export interface PrepareOptions {
  readonly produceVersion: number;
  /** Reports work after `prepare` has returned, for the client's quota. */
  readonly onLaterWork?: (workMs: number) => void;
}

type Dependencies = Readonly<{ clock: Clock; budget: TurnBudget; recordThreads: RecordThreads }>;

const MAX_REQUESTS = 8;
/** By how much a request's recompressed batches may exceed the originals, which are accounted as request memory. */
export const MAX_GROWTH_BYTES = 16 * 2 ** 20;
/**
 * Cheaper batches run on the event loop in time slices, because handing one to a thread takes about 200 µs. Validation usually
 * takes a fraction of its estimate, which assumes a high compression ratio.
 */
const MIN_THREAD_US = { validation: MAX_INLINE_US, recompression: 200 };
/** Minimum decompression limit, so that a tiny batch needs no thread however well it is compressed. */
const MIN_UNPACKED_BYTES = 32 * 1024;
/** A failed `tryValidate` is wasted work, so it runs only if the batches may exceed their estimate by this factor. */
const MIN_HEADROOM = 1.5;

export class BatchPreparer {
  readonly #dependencies: Dependencies;
  readonly #requests = new Semaphore(MAX_REQUESTS);

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Keeps small compressed writes on the fast path. Returns undefined unless the batches are valid, need no
   * recompression, and decompress within the limit for inline work. `prepare` handles all other cases.
   */
  tryValidate(batches: readonly CostlyBatch[], produceVersion: number): PreparedBatches | undefined {
    const headroom = MAX_INLINE_US / batches.reduce((sum, { costUs }) => sum + costUs, 0);
    if (headroom < MIN_HEADROOM || batches.some(({ config }) => config.compression !== 'producer')) return undefined;
    const prepared: PreparedBatches = new Map();
    for (const each of batches) {
      const result = runJob(this.#jobFor(each, { produceVersion }), Math.floor(headroom * assumedBytes(each.records)));
      if (!isAccepted(result)) return undefined;
      prepared.set(each.records, adopt(each, result));
    }
    return prepared;
  }

  /** The records must not be modified until the result is available. */
  prepare(batches: readonly CostlyBatch[], options: PrepareOptions): PreparedBatches | Promise<PreparedBatches> {
    const prepared: PreparedBatches = new Map();
    let costUs = 0;
    for (const [at, each] of batches.entries()) {
      costUs += each.costUs;
      const result = costUs <= MAX_INLINE_US ? runAsEstimated(this.#jobFor(each, options)) : undefined;
      if (result === undefined)
        return this.#requests.run(() => this.#prepareLater(batches.slice(at), options, prepared));
      prepared.set(each.records, adopt(each, result));
    }
    return prepared;
  }

  /** One batch at a time, so that requests take turns in the threads. */
  async #prepareLater(
    batches: readonly CostlyBatch[],
    options: PrepareOptions,
    prepared: PreparedBatches,
  ): Promise<PreparedBatches> {
    const { clock, budget, recordThreads } = this.#dependencies;
    let growthBytes = 0;
    for (const each of batches) {
      if (growthBytes > MAX_GROWTH_BYTES) break;
      const minThreadUs = MIN_THREAD_US[each.config.compression === 'producer' ? 'validation' : 'recompression'];
      const isSmall = each.costUs < minThreadUs;
      if (isSmall && budget.isSpent()) await budget.next('work on records', 'urgent');
      const job = this.#jobFor(each, options);
      const startMs = clock.monotonicMs();
      const inline = isSmall ? runAsEstimated(job, minThreadUs / each.costUs) : undefined;
      const inlineMs = clock.monotonicMs() - startMs;
      const result = inline ?? (await recordThreads.run(job, each.logger));
      options.onLaterWork?.(inlineMs + (inline === undefined ? (result.threadMs ?? each.costUs / 1000) : 0));
      growthBytes += (result.converted?.length ?? 0) - each.records.length;
      prepared.set(each.records, adopt(each, result));
    }
    return prepared;
  }

  #jobFor({ records, config }: CostlyBatch, { produceVersion }: PrepareOptions): PrepareJob {
    const rules = { ...leaderRules(config, { origin: 'client', produceVersion }, this.#dependencies.clock.wallMs()) };
    return { kind: 'prepare', batch: records, rules, compression: config.compression };
  }
}

/** Undefined if the batch may have failed only because it takes more work than `headroom` times its estimate. */
function runAsEstimated(job: PrepareJob, headroom = 1): JobResult | undefined {
  const sent = asBuffer(job.batch);
  const result = runJob(job, Math.max(MIN_UNPACKED_BYTES, Math.floor(headroom * assumedBytes(sent))));
  return isAccepted(result) || !isCompressed(sent) ? result : undefined;
}

function isAccepted({ valid, refusal, exceedsEstimate }: JobResult): boolean {
  return valid!.ok && refusal === undefined && exceedsEstimate !== true;
}

function adopt({ records, config }: CostlyBatch, { valid, header, converted, refusal }: JobResult): PreparedBatch {
  if (header !== undefined) records.set(header);
  return { config, valid: valid!, stored: refusal ?? { ok: true, bytes: asBuffer(converted ?? records) } };
}
