/**
 * Counts the jobs in a range of the log that a group has not read. The distance to the log end offset would include a queue's
 * state records, and count each delayed record twice: once as the original and once as its copy. Counts are cached per offset
 * range ("stretch"), so later calls read only the two ends.
 */
import type { Clock } from '../../../common/base/clock.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { firstTimestamp } from '../../../common/records/max-timestamp.ts';
import type { Partition } from '../../replication/partition.ts';
import { LOAD_BYTES } from '../../replication/reads/load-batches.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { passedOverIn } from '../delay/delayed-records.ts';
import type { InflationBudget } from '../delay/inflation-budget.ts';
import { type BatchRange, visitBatches } from '../delay/visit-batches.ts';

export interface UnreadCount {
  readonly jobs: number;
  /** If false, `jobs` includes every offset that has not been read yet. */
  readonly isExact: boolean;
  /** The timestamp of the batch that contains the first job, or -1. */
  readonly timestamp: Timestamp;
}

interface Stretch {
  readonly from: Offset;
  to: Offset;
  bytes: number;
  jobs: number;
  timestamp: Timestamp;
}

const MAX_READS_PER_CALL = 16;
const MAX_STRETCHES = 4096;

export class UnreadJobs {
  readonly #source: Partition;
  readonly #clock: Clock;
  readonly #countBatch: typeof jobsIn;
  /** Sorted by offset, and contiguous after the first few. */
  #stretches: Stretch[] = [];
  #range: BatchRange | undefined;
  #counting: Promise<UnreadCount> | undefined;

  constructor(source: Partition, clock: Clock, countBatch = jobsIn) {
    this.#countBatch = countBatch;
    this.#source = source;
    this.#clock = clock;
  }

  /** Concurrent calls share one result. Never rejects. */
  count(range: BatchRange): Promise<UnreadCount> {
    this.#counting ??= this.#count(range).finally(() => {
      this.#counting = undefined;
    });
    return this.#counting;
  }

  async #count(range: BatchRange): Promise<UnreadCount> {
    const { from, upTo, skipsAborted } = range;
    const isReusable = this.#range?.skipsAborted === skipsAborted;
    const known = isReusable ? this.#stretches.filter((each) => each.from >= from && each.to <= upTo) : [];
    const stretches: Stretch[] = [];
    let offset = from;
    for (let reads = 0, index = 0; offset < upTo && stretches.length < MAX_STRETCHES;) {
      let next = known[index];
      if (next?.from === offset) index++;
      else if (reads++ >= MAX_READS_PER_CALL) break;
      // Fetches report read errors. Here, an error only makes the count inexact.
      else next = await this.#read({ from: offset, upTo: next?.from ?? upTo, skipsAborted }).catch(() => undefined);
      if (next === undefined) break;
      append(stretches, next);
      offset = next.to;
    }
    this.#stretches = stretches;
    this.#range = range;
    return {
      jobs: stretches.reduce((sum, { jobs }) => sum + jobs, Math.max(0, upTo - offset)),
      isExact: offset >= upTo,
      timestamp: stretches.find(({ jobs }) => jobs > 0)?.timestamp ?? -1,
    };
  }

  /** Rejects if the log is corrupt or closed. Fetches report such errors. */
  async #read(range: BatchRange): Promise<Stretch> {
    await TurnBudget.of(this.#clock).next('counting unread jobs');
    await this.#source.reader.load(range.from, { collectAborted: range.skipsAborted });
    const stretch: Stretch = { from: range.from, to: range.from, bytes: 0, jobs: 0, timestamp: -1 };
    stretch.to = visitBatches(this.#source, range, (bytes, at, budget) => {
      const jobs = this.#countBatch(bytes, at, range.from, budget);
      if (stretch.jobs === 0 && jobs > 0) stretch.timestamp = firstTimestamp(bytes, at);
      stretch.jobs += jobs;
      stretch.bytes += batch.batchBytes(bytes, at);
      return true;
    });
    return stretch;
  }
}

/** Appends `next`, merging it into the previous stretch if a single read can cover both. */
function append(stretches: Stretch[], next: Stretch): void {
  const last = stretches.at(-1);
  if (last === undefined || last.bytes + next.bytes > LOAD_BYTES) {
    stretches.push(next);
    return;
  }
  if (last.jobs === 0) last.timestamp = next.timestamp;
  last.to = next.to;
  last.bytes += next.bytes;
  last.jobs += next.jobs;
}

function jobsIn(bytes: Buffer, at: number, from: Offset, budget: InflationBudget): number {
  if (batch.isControl(batch.attributes(bytes, at))) return 0;
  const size = (first: Offset, last: Offset): number => Math.max(0, last - Math.max(first, from) + 1);
  const all = size(batch.baseOffset(bytes, at), batch.lastOffset(bytes, at));
  return passedOverIn(bytes, at, budget).reduce((rest, each) => rest - size(each.firstOffset, each.lastOffset), all);
}
