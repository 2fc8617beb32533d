/**
 * Counts the jobs that a group will receive once it fetches for the first time. It has no table until then, and the tables of
 * other groups have evicted jobs that the log still holds, so the jobs are counted in the log.
 */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { errorName } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { holdsCopies } from '../../../common/records/delivery-time.ts';
import type { Partition } from '../../replication/partition.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { sizeOf } from '../group-partition/record-ranges.ts';
import { UnreadJobs } from '../group-partition/unread-jobs.ts';
import { cancelledRanges } from './cancelled-jobs.ts';
import { type GroupStartDependencies, resetOffset } from './group-start.ts';
import type { UnstartedCounts } from './ledger-types.ts';
import type { Tables } from './tables.ts';

const MAX_CACHED_GROUPS = 8;
const COUNTED_ROWS_PER_STEP = 4096;

export class UnstartedGroups {
  readonly #source: Partition;
  readonly #tables: Tables;
  readonly #dependencies: GroupStartDependencies;
  readonly #unread = new BoundedMap<string, UnreadJobs>(MAX_CACHED_GROUPS);

  constructor(source: Partition, tables: Tables, dependencies: GroupStartDependencies) {
    this.#source = source;
    this.#tables = tables;
    this.#dependencies = dependencies;
  }

  /** Without a `share.auto.offset.reset` of its own, the group's first worker sets `earliest`. */
  async startOf(groupId: string): Promise<Offset> {
    if (this.#dependencies.hasOffsetReset?.(groupId) !== true) return this.#source.startOffset;
    const found = await resetOffset(this.#source, groupId, this.#dependencies);
    if (typeof found !== 'number') return found.offset;
    throw new SluiceError(errorName(found), `the start offset of group ${groupId} cannot be looked up`);
  }

  /** Rejects if the group's start offset cannot be looked up. */
  async count(groupId: string): Promise<UnstartedCounts> {
    const source = this.#source;
    const { clock, settingsOf } = this.#dependencies;
    const from = await this.startOf(groupId);
    const skipsAborted = settingsOf(groupId).isReadCommitted;
    const upTo = skipsAborted ? source.lastStableOffset : source.highWatermark;
    const unread = this.#unread.getOrInsertComputed(groupId, () => new UnreadJobs(source, clock, jobsIn));
    const { jobs, isExact } = await unread.count({ from, upTo, skipsAborted });
    const delayed = await this.#countDelayed(from);
    const cancelled = cancelledRanges(this.#tables.all.values(), from).reduce((sum, each) => sum + sizeOf(each), 0);
    return { waiting: Math.max(0, jobs - delayed - cancelled), isExact, delayed, cancelled };
  }

  /** No group has finished a job that is not due, so any table knows it. */
  async #countDelayed(startOffset: Offset): Promise<number> {
    const { clock } = this.#dependencies;
    const [table] = this.#tables.all.values();
    const counts = Object.values(JobState).map(() => 0);
    const budget = TurnBudget.of(clock);
    let from = Math.max(startOffset, table!.startOffset);
    for (; from >= 0; from = table!.addCounts(counts, from, COUNTED_ROWS_PER_STEP, clock.wallMs())) {
      if (budget.isSpent()) await budget.next('counting jobs');
    }
    return counts[JobState.delayed]!;
  }
}

/** In a queue, a delayed record is the job, and its copy is not. */
function jobsIn(bytes: Buffer, at: number, from: Offset): number {
  if (batch.isControl(batch.attributes(bytes, at)) || holdsCopies(bytes, at)) return 0;
  return Math.max(0, batch.lastOffset(bytes, at) - Math.max(batch.baseOffset(bytes, at), from) + 1);
}
