/** Strips job progress from a queue's job state records that are newer than the other topics in a restore. */
import { JobState } from '../../common/protocol/apis/sluice-jobs.ts';
import { type JobStateRecord, TableEvent } from '../../common/protocol/state/job-state-record.ts';
import * as batch from '../../common/records/batch.ts';
import { emptyBatches } from '../../common/records/batch-runs.ts';
import { buildJobStateBatch, jobStateIn } from '../../common/records/job-state-batch.ts';
import type { SourcePartition } from './restore/scope.ts';

export function* withoutLaterProgress(
  { factsEndOffset = Infinity, jobSnapshotOffset: snapshotOffset }: SourcePartition,
  batches: Iterable<Buffer>,
): Generator<Buffer> {
  for (const bytes of batches) {
    const offset = batch.baseOffset(bytes, 0);
    const stateRecord = offset >= factsEndOffset ? jobStateIn(bytes, 0) : undefined;
    if (stateRecord === undefined) {
      yield bytes;
      continue;
    }
    const { schedules } = stateRecord;
    const tables = cancellationsIn(stateRecord);
    if (snapshotOffset === undefined || schedules.length + tables.length === 0) {
      yield* emptyBatches(offset, batch.lastOffset(bytes, 0) + 1);
      continue;
    }
    // Later snapshots are dropped too, so the record must point to the last snapshot that is kept.
    const kept = buildJobStateBatch({ snapshotOffset, schedules, tables }, batch.maxTimestamp(bytes, 0));
    batch.setOffsetAndEpoch(kept, 0, offset, batch.leaderEpoch(bytes, 0));
    yield kept;
  }
}

function cancellationsIn({ tables }: JobStateRecord): JobStateRecord['tables'] {
  return tables.flatMap((table) => {
    const changes = table.changes.filter(({ state }) => state === JobState.cancelled);
    return table.event === TableEvent.changes && changes.length > 0 ? [{ ...table, holder: null, changes }] : [];
  });
}
