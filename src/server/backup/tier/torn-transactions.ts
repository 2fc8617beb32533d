/**
 * Without a backup's consistency point, each partition ends at its own last upload. Finds transactions that committed
 * in one partition after the end of another partition that their producer writes to.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { type ProducerId, partitionName, type Timestamp } from '../../../common/base/units.ts';
import { isObjectNotFound, type ObjectStore } from '../../object-store/object-store.ts';
import { loadManifest, loadProducers } from '../../storage/remote-objects.ts';
import { type Commit, CommitFinder } from '../consistency/commits.ts';
import { type ClusterJob, MAX_PARALLEL, someOf } from '../job.ts';
import { batchesIn } from '../restore/saved-batches.ts';
import type { PlanningJob, RestoredTopic, RestorePart, RestoreScope, Source } from '../restore/scope.ts';

interface Log {
  readonly topic: RestoredTopic;
  readonly partition: number;
}

/** The state of a transactional producer at the end of a log. */
interface ProducerEnd {
  readonly log: Log;
  readonly producerId: ProducerId;
  readonly epoch: number;
  readonly isOpen: boolean;
  readonly lastTimestamp: Timestamp;
  /** The log has all of the producer's markers up to this time. */
  readonly completeAt: Timestamp;
}

export function wholeTransactionsPart(store: ObjectStore): RestorePart {
  return { plan: (job, scope) => checkTornTransactions(job, store, scope).then(() => ({})) };
}

async function checkTornTransactions(job: PlanningJob, store: ObjectStore, scope: RestoreScope): Promise<void> {
  // A topic that still exists in the cluster is complete there.
  const logs = scope.topics
    .filter(({ id, isAttached, isOutsideBackup }) => (isAttached || isOutsideBackup) && !scope.existingIds.has(id))
    .flatMap((topic) => topic.partitions.map((_, partition) => ({ topic, partition })));
  const ends = await inParallel(logs, { limit: MAX_PARALLEL, signal: job.signal }, (log, signal) =>
    producerEnds({ ...job, signal }, store, log),
  );
  const byProducer = Map.groupBy(ends.flat(), ({ producerId }) => producerId);
  if (byProducer.size === 0) return;
  for (const [at, log] of scope.options.allowGaps ? [] : logs.entries()) {
    const others = new Map(
      ends[at]!.map(({ producerId }) => [producerId, byProducer.get(producerId)!.filter((end) => end.log !== log)]),
    );
    const short = await shorterLog(job, scope.source, log, others);
    if (short === undefined) continue;
    const [longer, shorter] = [log, short].map(nameOf);
    job.missing(
      'torn-transactions',
      `a transaction committed in ${longer} after the last upload of ${shorter}, which may be missing its part of the transaction`,
      'To keep transactions atomic, restore a backup that contains these topics.',
    );
    return;
  }
  job.note('Each partition ends at its last upload, so transactions may be missing their writes to other partitions.');
  // Only a note, because the bucket looks the same if no transaction ever wrote to these partitions.
  const unchecked = logs.filter((_, at) => ends[at]!.length === 0).map(nameOf);
  if (unchecked.length > 0)
    job.note(
      `These partitions have no uploaded transactions. If a transaction wrote to them, those writes are missing: ${someOf(unchecked)}`,
    );
}

function nameOf({ topic, partition }: Log): string {
  return partitionName(topic.savedName, partition);
}

async function producerEnds({ note, signal }: ClusterJob, store: ObjectStore, log: Log): Promise<ProducerEnd[]> {
  const { topic, partition } = log;
  const last = topic.partitions[partition]!.files.at(-1);
  if (last?.segment === undefined) return [];
  try {
    const manifest = await loadManifest(
      store,
      { ...last.segment, topic: topic.savedName, topicId: topic.id, partition },
      signal,
    );
    return (await loadProducers(store, manifest, signal))
      .filter(({ transactionStart, coordinatorEpoch }) => transactionStart >= 0 || coordinatorEpoch >= 0)
      .map(({ producerId, epoch, transactionStart, lastTimestamp }) => {
        const isOpen = transactionStart >= 0;
        return {
          log,
          producerId,
          epoch,
          isOpen,
          lastTimestamp,
          completeAt: isOpen ? lastTimestamp : last.maxTimestamp,
        };
      });
  } catch (error) {
    // Corrupt indexes must not prevent the records from being restored.
    if (!isObjectNotFound(error) && !(error instanceof SluiceError && error.code === 'OBJECT_DAMAGED')) throw error;
    note(`The indexes of ${nameOf(log)} cannot be read, so its last transactions may be incomplete.`);
    return [];
  }
}

async function shorterLog(
  job: ClusterJob,
  source: Source,
  { topic, partition }: Log,
  others: ReadonlyMap<ProducerId, readonly ProducerEnd[]>,
): Promise<Log | undefined> {
  const since = [...others.values()].flat().reduce((least, { completeAt }) => Math.min(least, completeAt), Infinity);
  const { files } = topic.partitions[partition]!;
  const first = files.findIndex(({ maxTimestamp }) => maxTimestamp >= since);
  const finder = new CommitFinder();
  // Start one file earlier, to see where the transactions began.
  for (const file of first < 0 ? [] : files.slice(Math.max(first - 1, 0))) {
    for await (const bytes of batchesIn(job, source, topic, { partition, file, endsAtDamage: true })) {
      const commit = finder.next(bytes, 0);
      const short = commit && others.get(commit.producerId)?.find((end) => isAfter(commit, end));
      if (short !== undefined) return short.log;
    }
  }
  return undefined;
}

function isAfter(commit: Commit, end: ProducerEnd): boolean {
  if (commit.epoch > end.epoch) return end.isOpen || commit.timestamp >= end.completeAt;
  if (commit.epoch < end.epoch || commit.hasOwnEpoch) return false;
  return commit.timestamp >= end.completeAt && (end.isOpen || commit.beganAt > end.lastTimestamp);
}
