/** Marks a job's dead letter as redriven after `retry`. Otherwise a later redrive would run the job again. */
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import type { Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import { parseDeadLetter } from '../../common/records/dead-letter.ts';
import { groupOffsets } from '../admin/groups.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { PartitionReader } from '../consumer/fetching/reader.ts';
import { boundsOf } from './admin/dead-letter-log.ts';
import { findDeadLetterTopic } from './admin/dead-letter-topic.ts';
import { redriveGroupOf, validProgress } from './admin/redrive-progress.ts';

export interface RetriedJob extends TopicPartition {
  readonly id: string;
  readonly group: string;
  readonly offset: Offset;
  readonly diedMs: Timestamp;
}

/** A dead letter is written after the job dies, but possibly by a new leader whose clock is behind. */
const MAX_CLOCK_SKEW_MS = 1000;
const MAX_READ_DEAD_LETTERS = 100_000;
/** The dead letter of a job that has just died may not be written yet. */
const BACKOFF_STEPS_MS = [0, 50, 250, 1000];

/** Serializes calls, because concurrent progress updates would reject or overwrite each other. */
const turns = new WeakMap<Cluster, Promise<void>>();

/** Never rejects, because the job has been retried regardless. */
export function markDeadLetterAsSent(
  cluster: Cluster,
  job: RetriedJob,
  onFailure: (warning: string) => void = cluster.log.warn,
): Promise<void> {
  const turn = Promise.resolve(turns.get(cluster))
    .then(() => mark(cluster, job))
    .catch((error: unknown) =>
      onFailure(
        `job ${job.id} of queue ${job.topic} was retried, but its dead letter could not be marked as redriven, so a redrive would run it again: ${messageOf(error)}`,
      ),
    );
  turns.set(cluster, turn);
  return turn;
}

async function mark(cluster: Cluster, job: RetriedJob): Promise<void> {
  const found = await findDeadLetterTopic(cluster, job.group);
  if (found?.isMissing !== false) return;
  const topic = found.name;
  const place = { topic, partition: job.partition % (await cluster.topic(topic)).partitions.length };
  const offset = await findDeadLetter(cluster, place, job);
  // A default topic does not receive rejected jobs.
  if (offset === undefined && found.isDefault) return;
  if (offset === undefined) throw new SluiceError('JOB_NOT_FOUND', `the dead letter was not found in topic ${topic}`);
  const [bounds] = await boundsOf(cluster, [place]);
  const committed = await groupOffsets(cluster, redriveGroupOf(job.group));
  const stored = committed.find((each) => each.topic === topic && each.partition === place.partition);
  const progress = await validProgress(cluster, stored, bounds!, undefined);
  progress.nextOffset = Math.max(progress.nextOffset, bounds!.start);
  progress.checkRoomFor([offset]);
  progress.add([offset]);
  await progress.save(cluster, job.group, bounds!);
}

async function findDeadLetter(cluster: Cluster, place: TopicPartition, job: RetriedJob): Promise<Offset | undefined> {
  let left = MAX_READ_DEAD_LETTERS;
  for (const backoffMs of BACKOFF_STEPS_MS) {
    if (left <= 0) break;
    await sleep(cluster.dependencies.clock, backoffMs);
    await using reader = await PartitionReader.open(cluster, {
      partitions: [place],
      from: { timestamp: job.diedMs - MAX_CLOCK_SKEW_MS },
      until: 'end',
      whenOutOfRange: 'earliest',
      maxWaitMs: 0,
    });
    for await (const record of reader) {
      const deadLetter = parseDeadLetter(record.headers);
      const isOfPartition =
        deadLetter?.group === job.group && deadLetter.topic === job.topic && deadLetter.partition === job.partition;
      if (isOfPartition && deadLetter.offset === job.offset) return record.offset;
      if (--left <= 0) break;
    }
  }
  return undefined;
}
