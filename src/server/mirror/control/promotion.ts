/** The checks that ensure a promotion neither loses nor duplicates records. A failed check throws a `Rejection`. */

import type { MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { type Isolation, listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import type { FoundOffset } from '../../../client/cluster/offset-request.ts';
import { sharePartitionsOf } from '../../../client/queue/admin/queue-counts.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { DEAD_LETTER_TOPIC_CONFIG } from '../../../common/config-names/queues.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { batchBytes, lastOffset } from '../../../common/records/batch.ts';
import { holdsCopies, holdsScheduledJobs } from '../../../common/records/delivery-time.ts';
import { jobStateIn } from '../../../common/records/job-state-batch.ts';
import { nameOf, partitionsOf } from '../../backup/job.ts';
import { readerOf } from '../../backup/leader-log.ts';
import type { Cutover } from '../../config/mirrors.ts';
import { resourceOfConfigKey } from '../../metadata/config-resource.ts';
import { titleOf } from '../follow/group-scope.ts';
import { attemptEach, hasCode, isDenied } from '../follow/problems.ts';
import { movedGroups, readSourceCommits, type SourceCommits } from '../follow/source-commits.ts';
import { selectsTopic } from '../follow/source-topics.ts';
import type { LocalTopic, PartitionReport } from '../parts.ts';
import { isInCutover, Rejection, reportsWhen, topicsOfCutover } from './cutover-topics.ts';
import type { Job } from './job.ts';
import { textOfProblems } from './views.ts';

/** How long the source must go without new records or offset commits. */
const QUIET_MS = 3000;
/** How long to wait for the next commit from a consumer that uses manual partition assignment. */
const MAX_COMMIT_WAIT_MS = 120_000;
const SOURCE_TIMEOUT_MS = 15_000;
/** The final sync round is retried, because a leader election in either cluster can make it fail. */
const MAX_LAST_ROUNDS = 3;
const LAST_ROUND_PAUSE_MS = 1000;

export async function drain(job: Job, change: Cutover): Promise<void> {
  // Rejects the promotion early if the source is unreachable.
  await sourceTopics(job);
  await job.following.follow(job);
  const topics = topicsOfCutover(job, job.mirror, change);
  await untilMirrored(job, topics, await quietEnds(job, change, topics));
}

/** Checks that the source is idle and returns its end offsets. Has no side effects, so a dry run uses it too. */
export async function quietEnds(
  job: Job,
  change: Cutover,
  topics: readonly LocalTopic[],
  { isRehearsal = false } = {},
): Promise<FoundOffset[]> {
  const names = new Set(topics.map(({ name }) => name));
  for (const report of await job.reports()) if (names.has(report.topic)) rejectFailed(report);
  const before = await checkedEnds(job, change, topics);
  const commits = await commitsOf(job, topics);
  const { clock, signal } = job;
  // A dry run must respond quickly, so it does not wait for the next expected commit.
  const mayWaitMs = isRehearsal ? 0 : Math.min(MAX_COMMIT_WAIT_MS, (change.deadline - clock.wallMs()) / 2);
  const untilMs = Math.min(lastCommitDueMs(job, commits, before), clock.monotonicMs() + mayWaitMs);
  for (;;) {
    await sleep(clock, QUIET_MS, { signals: [signal] });
    const ends = await sourceEnds(job, topics, 'read_uncommitted');
    for (const [at, end] of ends.entries()) await rejectGrowth(job, before[at]!.offset, end);
    rejectProblems(
      movedGroups(commits, await commitsOf(job, topics)).map((moved) => ({
        subject: titleOf(moved),
        message: `the group has no members, but is still committing offsets for ${nameOf(moved)} on the source`,
        remedy: 'Stop the consumer first. Flink and Spark commit offsets without joining a group.',
      })),
    );
    if (clock.monotonicMs() >= untilMs) return ends;
  }
}

async function commitsOf(job: Job, topics: readonly LocalTopic[]): Promise<SourceCommits> {
  const { commits, problems } = await readSourceCommits(job, topics);
  rejectProblems(problems);
  return commits;
}

/** A group with no lag cannot reprocess anything, so a promotion does not wait for its next commit. */
function lastCommitDueMs(job: Job, commits: SourceCommits, ends: readonly FoundOffset[]): number {
  const endOf = new Map(ends.map((end) => [nameOf(end), end.offset]));
  return [...commits]
    .filter(([, positions]) => positions.some((each) => each.offset < (endOf.get(nameOf(each)) ?? 0)))
    .reduce((latest, [id]) => Math.max(latest, job.following.nextCommitDueMs(job, id)), -Infinity);
}

/** Runs the final checks, once the topics are in the `stopping` phase. */
export async function confirmPromotion(job: Job, change: Cutover, topics: readonly LocalTopic[]): Promise<void> {
  const stoppedReports = () =>
    reportsWhen(job, topics, (report) => {
      rejectFailed(report);
      return report.isSettled && report.isChecked && report.endOffset !== null;
    });
  await stoppedReports();
  const schemas = job.store
    .topicsOf(job.mirror)
    .filter(({ name, state }) => name === SCHEMAS_TOPIC && state?.phase === 'mirroring');
  await untilMirrored(job, schemas, await sourceEnds(job, schemas, 'read_uncommitted'));
  await lastRound(job, topics);
  const ends = await checkedEnds(job, change, topics);
  const reports = await stoppedReports();
  for (const end of ends) {
    const { endOffset, openTransactions } = reports.get(nameOf(end))!;
    await rejectGrowth(job, endOffset!, end);
    if (openTransactions.length > 0)
      throw new Rejection(`the mirrored partition ${nameOf(end)} is missing a transaction's commit or abort marker`);
  }
}

async function lastRound(job: Job, topics: readonly LocalTopic[]): Promise<void> {
  for (let round = 1; ; round++) {
    const problems = await job.following.finish(
      job,
      topics.map(({ name }) => name),
    );
    if (problems.length === 0 || round === MAX_LAST_ROUNDS) return rejectProblems(problems);
    await sleep(job.clock, LAST_ROUND_PAUSE_MS, { signals: [job.signal] });
  }
}

async function untilMirrored(job: Job, topics: readonly LocalTopic[], ends: readonly FoundOffset[]): Promise<void> {
  const wanted = new Map(ends.map((end) => [nameOf(end), end.offset]));
  await reportsWhen(job, topics, (report) => {
    rejectFailed(report);
    return (report.endOffset ?? -1) >= wanted.get(nameOf(report))!;
  });
}

/**
 * Reads the end offsets only after the groups are known to be empty, so that they cover the job state records that
 * workers wrote.
 */
async function checkedEnds(job: Job, change: Cutover, topics: readonly LocalTopic[]): Promise<FoundOffset[]> {
  const difference = differenceOf(job, change, topics, await sourceTopics(job));
  if (difference !== undefined) throw new Rejection(difference);
  rejectProblems(await splitDeadLetters(job, topics));
  rejectProblems(
    await job.following.obstacles(
      job,
      topics.map(({ name }) => name),
      change.migratedGroups ?? [],
    ),
  );
  const ends = await sourceEnds(job, topics, 'read_uncommitted');
  const open = (await sourceEnds(job, topics, 'read_committed')).find(({ offset }, at) => offset < ends[at]!.offset);
  if (open !== undefined)
    throw new Rejection(
      `${nameOf(open)} has an open transaction on the source. Wait for its producer to commit or abort it. If the producer has crashed, the transaction is aborted after its transaction.timeout.ms`,
    );
  return ends;
}

/**
 * Finds groups whose dead-letter topic would be promoted separately from their input. This cluster cannot write to a
 * dead-letter topic that is still mirrored, and records that the source writes to a promoted one are lost.
 */
async function splitDeadLetters(job: Job, topics: readonly LocalTopic[]): Promise<readonly MirrorProblem[]> {
  const mirrored = new Set(job.store.topicsOf(job.mirror).map(({ name }) => name));
  const selected = new Set(topics.map(({ name }) => name));
  if (selected.size === mirrored.size) return [];
  const groups = [...job.image().configs].flatMap(([key, configs]) => {
    const target = configs.get(DEAD_LETTER_TOPIC_CONFIG);
    return target && mirrored.has(target) ? [{ id: resourceOfConfigKey(key).resourceName, target }] : [];
  });
  return attemptEach(job, groups, titleOf, async ({ id, target }) => {
    const read = await sharePartitionsOf(job.source, id).catch((error: unknown) => {
      if (isDenied(error) || hasCode(error, 'GROUP_ID_NOT_FOUND', 'UNSUPPORTED_VERSION')) return [];
      throw error;
    });
    // A queue's share group is named after the queue, and must be checked even before its first worker starts.
    const other = [id, ...read.map(({ topic }) => topic)].find(
      (name) => mirrored.has(name) && selected.has(name) !== selected.has(target),
    );
    if (other === undefined) return [];
    const message = `the group uses ${target} as the dead-letter topic for ${other}`;
    return [{ subject: titleOf({ id }), message, remedy: 'Promote both topics together.' }];
  });
}

async function sourceTopics({ source, signal, mirror }: Job) {
  const { clusterId, topics } = await source
    .retrying({ signal, timeoutMs: SOURCE_TIMEOUT_MS }, () => source.fetchMetadata(undefined))
    .catch(rejectUnread);
  if (clusterId !== mirror.sourceClusterId) throw new Rejection(`${mirror.from} now belongs to a different cluster`);
  return new Map(topics.map((topic) => [topic.name ?? '', topic]));
}

function differenceOf(
  { store, mirror }: Job,
  change: Cutover,
  topics: readonly LocalTopic[],
  listed: Awaited<ReturnType<typeof sourceTopics>>,
): string | undefined {
  for (const { name, partitions, state } of topics) {
    const there = listed.get(name);
    if (there === undefined)
      return `the source no longer lists topic ${name}. To keep the mirrored records, run: sluice mirrors failover ${mirror.name} --topic ${name}`;
    if (![ZERO_UUID, there.topicId].includes(state!.sourceTopicId)) return `topic ${name} was recreated on the source`;
    if (there.partitions.length !== partitions)
      return `${name} has ${partitions} partitions on this cluster, but ${there.partitions.length} on the source`;
    if (store.topic(name)?.state?.mayLackTombstones)
      return `${name} may be missing tombstones. Back up and delete the mirrored topic, so that it is copied again`;
  }
  // Promoting the last topics finishes the mirror, so no selected topic may remain unmirrored.
  const isLast = topics.length === store.topicsOf(mirror).length;
  for (const [name, { isInternal }] of listed) {
    if (isInternal || !selectsTopic(mirror, name) || !(isLast || isInCutover(change, name))) continue;
    const here = store.topic(name);
    if (here?.state?.mirrorId === mirror.id || here?.origin?.mirrorId === mirror.id) continue;
    return `${name} is not mirrored. Exclude it, or find the cause with: sluice mirrors describe ${mirror.name}`;
  }
  return undefined;
}

function sourceEnds(
  { source, signal }: Job,
  topics: readonly LocalTopic[],
  isolation: Isolation,
): Promise<FoundOffset[]> {
  return listOffsetsAt(source, partitionsOf(topics), 'latest', {
    isolation,
    signal,
    timeoutMs: SOURCE_TIMEOUT_MS,
  }).catch(rejectUnread);
}

async function rejectGrowth(job: Job, from: Offset, end: FoundOffset): Promise<void> {
  if (end.offset === from) return;
  if (end.offset < from) throw new Rejection(`the source has lost records from ${nameOf(end)}`);
  if (await hasOnlyInternalWrites(job, end, from, end.offset).catch(rejectUnread)) return;
  throw new Rejection(`${nameOf(end)} is still receiving records on the source. Stop its producers first`);
}

/**
 * Whether the range holds only batches that a Sluice broker writes by itself, with no producer. This cluster
 * regenerates such batches.
 */
export async function hasOnlyInternalWrites(
  job: Job,
  partition: TopicPartition,
  from: Offset,
  to: Offset,
): Promise<boolean> {
  const read = readerOf({ cluster: job.source, signal: job.signal }, partition);
  for (let next = from; next < to;) {
    const offset = next;
    const bytes = await read(offset);
    for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
      if (!holdsCopies(bytes, at) && !holdsScheduledJobs(bytes, at) && jobStateIn(bytes, at) === undefined)
        return false;
      next = lastOffset(bytes, at) + 1;
    }
    if (next <= offset) return false;
  }
  return true;
}

function rejectFailed(report: PartitionReport): void {
  if (report.state === 'failed') throw new Rejection(`mirroring of ${nameOf(report)} has failed: ${report.reason}`);
}

function rejectProblems(problems: readonly MirrorProblem[]): void {
  if (problems.length > 0) throw new Rejection(textOfProblems(problems));
}

function rejectUnread(error: unknown): never {
  throw new Rejection(
    `cannot read from the source: ${messageOf(error)}. Retry when the source is reachable. Fail over only if the source is lost`,
  );
}
