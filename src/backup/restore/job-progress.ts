/**
 * A job queue has its progress in its log, so the newer records of a bucket come with newer progress. Other topics end at the
 * backup or at their own last upload, and can lack what the handlers of those jobs wrote.
 */
import { isJobQueue } from '../manifest.ts';
import { isOriginalCluster, type PlanningJob, type RestoredTopic, type RestoreScope } from './scope.ts';

/** The queue with all its jobs, and the progress that the backup has. */
export function withSavedJobProgress(job: PlanningJob, scope: RestoreScope, topic: RestoredTopic): RestoredTopic {
  const hasNewerRecords = topic.backupEnds !== undefined || topic.isOutsideBackup;
  // The original cluster still has what the handlers wrote.
  if (!isJobQueue(topic) || !hasNewerRecords || isOriginalCluster(job, scope)) return topic;
  const ends = topic.backupFactsEnds;
  if (ends === undefined) {
    job.missing(
      `queue ${topic.savedName} has only the newest progress, so jobs can count as done without what their handlers wrote`,
      'For progress that fits the other topics, restore a backup that has the queue, without --tier.',
    );
    return topic;
  }
  return { ...topic, partitions: topic.partitions.map((each, at) => ({ ...each, factsEndOffset: ends[at] })) };
}
