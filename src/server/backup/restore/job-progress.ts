/**
 * A job queue stores its progress in its log, so newer records from a bucket bring newer progress with them. Other
 * topics end at the backup or at their own last upload, and may be missing what those jobs' handlers wrote.
 */
import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { jobStateIn } from '../../../common/records/job-state-batch.ts';
import { isJobQueue } from '../manifest.ts';
import { batchesIn } from './saved-batches.ts';
import {
  isOriginalCluster,
  type PlanningJob,
  type RestoredTopic,
  type RestoreScope,
  type SourcePartition,
} from './scope.ts';

/** Returns the queue with all of its jobs, cancellations and schedules, but only the progress as of the backup. */
export async function withSavedJobProgress(
  job: PlanningJob,
  scope: RestoreScope,
  topic: RestoredTopic,
): Promise<RestoredTopic> {
  const hasNewerRecords = topic.backupEnds !== undefined || topic.isOutsideBackup;
  if (!isJobQueue(topic) || !hasNewerRecords || hasAllOtherTopics(job, scope, topic)) return topic;
  const ends = topic.backupFactsEnds;
  if (ends === undefined) {
    job.missing(
      'newer-job-progress',
      `only the latest progress of queue ${topic.savedName} is available, so jobs may be marked as done even though the records written by their handlers are missing`,
      'For progress that is consistent with the other topics, restore a backup that contains the queue, without --tier.',
    );
    return topic;
  }
  job.note(
    `Queue ${topic.savedName} is restored with its progress as of the backup, so jobs that have finished since then run again.`,
  );
  const partitions: SourcePartition[] = [];
  for (const [at, each] of topic.partitions.entries()) {
    const jobSnapshotOffset = await lastSnapshotOffset(job, scope, topic, at, ends[at]!);
    partitions.push({ ...each, factsEndOffset: ends[at], jobSnapshotOffset });
  }
  return { ...topic, partitions };
}

/** If so, the cluster still has everything that the handlers wrote. */
function hasAllOtherTopics(job: PlanningJob, scope: RestoreScope, queue: RestoredTopic): boolean {
  const { topics } = scope.source.manifest;
  return isOriginalCluster(job, scope) && topics.every(({ id }) => id === queue.id || scope.existingIds.has(id));
}

/** The snapshot offset in the last job state record below `endOffset`, or -1. */
async function lastSnapshotOffset(
  job: PlanningJob,
  { source }: RestoreScope,
  topic: RestoredTopic,
  partition: number,
  endOffset: Offset,
): Promise<Offset> {
  for (const file of topic.partitions[partition]!.files.filter((each) => each.baseOffset < endOffset).reverse()) {
    let found: Offset | undefined;
    for await (const bytes of batchesIn(job, source, topic, { partition, file, endsAtDamage: false })) {
      if (batch.baseOffset(bytes, 0) >= endOffset) break;
      found = jobStateIn(bytes, 0)?.snapshotOffset ?? found;
    }
    if (found !== undefined) return found;
  }
  return -1;
}
