/** The counts of a job table, for SluiceDescribeQueues and for metrics. */
import type { Clock } from '../../../common/base/clock.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { NO_START_OFFSET } from '../../coordinator/share/share-state-store.ts';
import type { QueueCounts } from '../group-partition/queue-counts.ts';
import { firstTimestampAt } from '../group-partition/read-batches.ts';
import type { JobRow, JobTable, Ledger } from '../jobs/ledger-types.ts';
import type { JobDeliveries } from './job-deliveries.ts';
import { WaitingJobs } from './waiting-jobs.ts';

/** The search for the oldest job skips at most this many delayed or finished jobs. */
const MAX_PASSED_ROWS = 10_000;

export async function countJobs(deliveries: JobDeliveries): Promise<QueueCounts> {
  deliveries.update();
  const { table, waiting, history, archiving, ledger } = deliveries;
  const { source } = ledger;
  const endOffset = table.isFull ? source.highWatermark : table.indexedTo;
  const counts = {
    startOffset: table.startOffset,
    endOffset,
    waiting: waiting.readyCount + endOffset - table.indexedTo,
    isWaitingExact: !table.isFull,
    inProgress: table.count(JobState.running),
    paused: waiting.retrying,
    blocked: waiting.blocked,
    archiving: table.count(JobState.archiving),
    failedAttempts: history.failedAttempts,
    dead: history.dead,
    failures: [...history.latest],
    deadLetterProblem: archiving.problem,
    delays: delaysOf(waiting),
  };
  /** A delayed job's age is measured from its due time. */
  const timestampOf = async (row: JobRow | undefined): Promise<Timestamp> => {
    if (row === undefined) return -1;
    const dueMs = row.state === JobState.waiting && row.attempts === 0 ? row.timeMs : 0;
    return dueMs || firstTimestampAt(source, row.offset, endOffset);
  };
  const ready = waiting.oldestReady();
  const [oldestTimestamp, oldestWaitingTimestamp] = await Promise.all([
    timestampOf(oldestUnfinished(table, waiting) ?? ready),
    timestampOf(ready),
  ]);
  return { ...counts, oldestTimestamp, oldestWaitingTimestamp };
}

/** For a group that has not fetched from the partition yet. The first group will adopt the unnamed table. */
export async function countWithoutTable(
  ledger: Ledger,
  groupId: string,
  clock: Clock,
): Promise<QueueCounts | ErrorCode> {
  const unnamed = new Map(ledger.tables()).get(null);
  const waiting = unnamed && new WaitingJobs(unnamed, clock.wallMs(), false);
  const later = unnamed ? undefined : await ledger.unstarted.count(groupId).catch(recoverWith(null));
  if (later === null) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  return {
    startOffset: NO_START_OFFSET,
    endOffset: ledger.source.highWatermark,
    waiting: later?.waiting ?? waiting!.readyCount,
    isWaitingExact: later?.isExact ?? true,
    inProgress: 0,
    paused: 0,
    blocked: 0,
    archiving: 0,
    failedAttempts: 0,
    dead: 0,
    oldestTimestamp: -1,
    oldestWaitingTimestamp: -1,
    failures: [],
    deadLetterProblem: undefined,
    delays: later ? { count: later.delayed, nextDueMs: undefined } : delaysOf(waiting!),
  };
}

function delaysOf({ delayed, nextDelayedMs }: WaitingJobs): QueueCounts['delays'] {
  return { count: delayed, nextDueMs: delayed === 0 ? undefined : nextDelayedMs };
}

function oldestUnfinished(table: JobTable, waiting: WaitingJobs): JobRow | undefined {
  let passed = 0;
  for (const row of table.rows(table.startOffset)) {
    const isDelayed = row.state === JobState.waiting && row.attempts === 0 && row.timeMs >= waiting.nextDueMs;
    if (row.state <= JobState.archiving && !isDelayed) return row;
    if (++passed > MAX_PASSED_ROWS) break;
  }
  return undefined;
}
