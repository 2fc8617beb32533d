/**
 * Point-in-time recovery. Builds a manifest for a time between two backups, from the earlier backup plus the later
 * backup's records up to that time.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { inParallel } from '../../common/base/scheduling/semaphore.ts';
import { type Offset, partitionName, type Timestamp } from '../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import * as batch from '../../common/records/batch.ts';
import { headerTimestamp } from '../../common/records/max-timestamp.ts';
import { type Commit, CommitFinder, withUndoneCommits } from './consistency/commits.ts';
import { type Job, MAX_PARALLEL } from './job.ts';
import type { RestoreLoss } from './loss-names.ts';
import { type Loss, LossReport } from './loss-report.ts';
import {
  type Manifest,
  manifestName,
  readManifest,
  requireBackupIds,
  type SavedPartition,
  type SavedTopic,
  timeOfBackup,
  timeOfConsistencyPoint,
  withinSavedRecords,
} from './manifest.ts';
import { hasShareProgress, withoutJobProgress } from './parts/queues.ts';
import { readBatches, withoutExpired } from './verify.ts';

export interface TimeOptions {
  /** The backup that supplies the records. Defaults to the first backup after the requested time. */
  readonly backup?: string | undefined;
  readonly topics?: (name: string, id: string) => boolean;
  /** Whether group offsets are restored. Default: true. */
  readonly groups?: boolean;
}

type Reading = Pick<Job, 'store' | 'signal' | 'note'>;

interface LogAtTime {
  readonly saved: SavedPartition;
  /**
   * The commits after the earlier backup, including those beyond the new end offset. Undefined if the later backup does
   * not continue the log.
   */
  readonly commits: readonly Commit[] | undefined;
}

const OTHER_TIME = 'For an exact state, restore a single backup: use --backup instead of --until.';
/** The tolerated skew between broker and producer clocks. */
const MAX_CLOCK_SKEW_MS = 1000;
/**
 * A timestamp further than this beyond its backup's consistency point says nothing about when the record was written.
 */
const MAX_AHEAD_MS = 60_000;
/** Concurrent producers and retries can put batches out of order by this much, even if all clocks are correct. */
const MAX_DISORDER_MS = 5000;
/** Each commit takes about 100 bytes of memory. */
const MAX_COMMITS = 5_000_000;

/** The result can be restored like any other manifest. */
export async function manifestAt(
  job: Reading,
  timeMs: Timestamp,
  options: TimeOptions = {},
): Promise<Manifest & { readonly losses: readonly Loss<RestoreLoss>[] }> {
  const { before, after } = await backupsAround(job, timeMs, options.backup);
  const [earlier, later] = [before, after].map((each) => new Map(each?.topics.map((topic) => [topic.name, topic])));
  const topics = [...new Map([...later!, ...earlier!]).values()].filter(
    ({ name, id }) => name !== SCHEMAS_TOPIC && (options.topics?.(name, id) ?? true),
  );
  const hasOffsets = options.groups !== false && haveGroupsMoved(before, after, topics);
  // Using the next backup's offsets would skip the records that the groups consumed after the requested time.
  if (before === undefined && (hasOffsets || (options.groups !== false && hasShareProgress(after, topics)))) {
    throw new SluiceError('BACKUP_NOT_FOUND', 'no backup contains group offsets for the requested time', {
      remedy: 'Specify a time after the oldest backup, or restore only the records with --no-groups.',
    });
  }
  const truncation = {
    timeMs,
    latestMs: timeOfConsistencyPoint(after) + MAX_AHEAD_MS,
    commits: MAX_COMMITS,
    losses: new LossReport<RestoreLoss>(),
  };
  const logs: LogAtTime[][] = [];
  for (const topic of topics)
    logs.push(await truncateTopic(job, earlier!.get(topic.name), later!.get(topic.name), truncation));

  const undone = chooseUndone(job, logs.flat(), before, hasOffsets);
  const truncated = topics.map(
    (topic, at): SavedTopic => ({
      ...topic,
      partitions: logs[at]!.map(({ saved, commits = [] }) => {
        const offsets = commits.filter((each) => undone.has(each)).map(({ offset }) => offset);
        return { ...saved, files: withUndoneCommits(saved.files, offsets) };
      }),
    }),
  );
  // Later schemas are harmless, and their IDs must not be reassigned.
  const schemas = later!.get(SCHEMAS_TOPIC) ?? earlier!.get(SCHEMAS_TOPIC);
  if (schemas !== undefined) truncated.push(schemas);
  const base = before ?? after;
  job.note(`Settings and group progress are restored from backup ${base.id}.`);
  const missing = [...(before?.missing ?? []), ...(after.missing ?? [])];
  return {
    ...base,
    id: `${after.id}@${timeMs}`,
    cutAt: timeMs,
    topics: truncated,
    groups: withinSavedRecords(base.groups, truncated),
    parts: before === undefined ? withoutJobProgress(after) : before.parts,
    missing,
    losses: truncation.losses.all,
  };
}

async function backupsAround(job: Reading, timeMs: Timestamp, wanted: string | undefined) {
  const read = (id: string) => readManifest(job.store, manifestName(id));
  const ids = await requireBackupIds(job.store);
  let at = ids.findLastIndex((id) => timeOfBackup(id) <= timeMs);
  if (at >= 0 && timeOfConsistencyPoint(await read(ids[at]!)) > timeMs) at--;
  const after = await read(
    wanted === undefined ? (ids[at + 1] ?? ids[at]!) : (await requireBackupIds(job.store, wanted))[0]!,
  );
  if (timeOfConsistencyPoint(after) < timeMs) {
    const message = `backup ${after.id} ends at ${new Date(timeOfConsistencyPoint(after)).toISOString()}, before the requested time`;
    throw new SluiceError('BACKUP_NOT_FOUND', message, { remedy: 'Omit --until to restore the entire backup.' });
  }
  return {
    before: at < 0 ? undefined : await withoutExpired(job, await read(ids[at]!)),
    after: await withoutExpired(job, after),
  };
}

interface Truncation {
  readonly timeMs: Timestamp;
  /** The highest plausible timestamp. */
  readonly latestMs: Timestamp;
  /** How many more commits may be held in memory. */
  commits: number;
  /** Collects the data for that time that the backups do not have. */
  readonly losses: LossReport<RestoreLoss>;
}

async function truncateTopic(
  job: Reading,
  earlier: SavedTopic | undefined,
  later: SavedTopic | undefined,
  truncation: Truncation,
): Promise<LogAtTime[]> {
  if (later === undefined || (earlier !== undefined && earlier.id !== later.id)) {
    job.note(
      `Topic ${earlier!.name} is restored only up to the last backup before the requested time, because the next backup does not contain it.`,
    );
    return earlier!.partitions.map((saved) => ({ saved, commits: undefined }));
  }
  return inParallel([...later.partitions.keys()], { limit: MAX_PARALLEL, signal: job.signal }, async (partition) => {
    const known = earlier?.partitions[partition];
    const log = await logAtTime(job, later, partition, known, truncation);
    if (log !== undefined) return log;
    truncation.losses.add(
      'unsaved-records',
      `${partitionName(later.name, partition)} can be restored only up to the last backup before the requested time, because it lost records after that backup`,
      OTHER_TIME,
    );
    return { saved: known!, commits: undefined };
  });
}

/**
 * Ends the log before its first batch with a later timestamp. Resolves to undefined if the log does not continue
 * `known`.
 */
async function logAtTime(
  job: Reading,
  topic: SavedTopic,
  partition: number,
  known: SavedPartition | undefined,
  truncation: Truncation,
): Promise<LogAtTime | undefined> {
  const later = topic.partitions[partition]!;
  const from = known?.endOffset ?? later.startOffset;
  if (later.startOffset > from || later.endOffset < from) return undefined;
  const isCompacted = topic.effectiveConfigs['cleanup.policy']?.includes('compact');
  const checksum = isCompacted ? undefined : known?.files.at(-1)?.lastChecksum;
  const finder = new CommitFinder();
  const commits: Commit[] = [];
  let [endOffset, isOver, hasGaps] = [from, false, false];
  let [firstLaterMs, earlierBatches] = [0, 0];
  for (const file of later.files.filter((each) => each.endOffset >= from)) {
    for await (const bytes of readBatches(
      job.store,
      { topic: topic.name, topicId: topic.id, partition },
      file,
      job.signal,
    )) {
      for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
        const [commit, next] = [finder.next(bytes, at), batch.lastOffset(bytes, at) + 1];
        const isLastKnown = batch.baseOffset(bytes, at) < from && next >= from;
        if (isLastKnown && checksum !== undefined && checksum !== batch.storedCrc(bytes, at)) return undefined;
        if (next <= from) continue;
        if (commit !== undefined && --truncation.commits < 0) throw tooManyCommits();
        if (commit !== undefined) commits.push(commit);
        const timestamp = headerTimestamp(bytes, at);
        if (isOver) {
          if (timestamp <= truncation.timeMs && timestamp < firstLaterMs - MAX_DISORDER_MS) earlierBatches++;
          continue;
        }
        hasGaps ||= batch.showsCompaction(bytes, at, endOffset);
        isOver = timestamp > truncation.timeMs;
        if (isOver) firstLaterMs = timestamp;
        else endOffset = next;
      }
    }
  }
  const ends = `${partitionName(topic.name, partition)} ends at offset ${endOffset}`;
  if (firstLaterMs > truncation.latestMs)
    truncation.losses.add(
      'unordered-timestamps',
      `${ends}, whose timestamp is in the future. Later offsets may predate the requested time`,
      OTHER_TIME,
    );
  else if (earlierBatches > 0)
    truncation.losses.add(
      'unordered-timestamps',
      `${ends}, but ${earlierBatches} later batches have timestamps before the requested time`,
      OTHER_TIME,
    );
  if (isCompacted && hasGaps && isOver)
    truncation.losses.add(
      'compacted-keys',
      `${partitionName(topic.name, partition)} was compacted before it was backed up. Keys that changed after the requested time may be stale or missing`,
      OTHER_TIME,
    );
  return { saved: joined(known, later, from, endOffset), commits };
}

function joined(
  known: SavedPartition | undefined,
  later: SavedPartition,
  from: Offset,
  endOffset: Offset,
): SavedPartition {
  const added = later.files
    .map((file) => ({
      ...file,
      skipTo: Math.max(from, file.skipTo ?? file.baseOffset),
      endOffset: Math.min(file.endOffset, endOffset),
    }))
    .filter((file) => file.skipTo < file.endOffset);
  // Timestamps end all logs at the same moment, so no job state records need to be dropped.
  return { ...(known ?? later), endOffset, factsEndOffset: undefined, files: [...(known?.files ?? []), ...added] };
}

function haveGroupsMoved(before: Manifest | undefined, after: Manifest, topics: readonly SavedTopic[]): boolean {
  const names = new Set(topics.map(({ name }) => name));
  const [earlier, later] = [before, after].map((each) =>
    JSON.stringify((each?.groups ?? []).flatMap(({ offsets }) => offsets.filter(({ topic }) => names.has(topic)))),
  );
  return earlier !== later;
}

/**
 * The offsets that transactions committed are known only as of a backup, so if offsets are restored, transactions must
 * also end at a backup.
 */
function chooseUndone(
  job: Reading,
  logs: readonly LogAtTime[],
  before: Manifest | undefined,
  hasOffsets: boolean,
): Set<Commit> {
  const all = logs.flatMap(({ commits = [] }) => commits);
  const beyond = logs.flatMap(({ saved, commits = [] }) => commits.filter(({ offset }) => offset >= saved.endOffset));
  const hasUnknownParts =
    logs.some(({ commits }) => commits === undefined) ||
    before?.topics.some(({ partitions }) => partitions.some(({ files }) => files.some((file) => file.undoneCommits)));
  const undone = before !== undefined && (hasOffsets || hasUnknownParts) ? new Set(all) : withOtherParts(beyond, all);
  if (undone.size > beyond.length) {
    const since = [...undone].reduce((least, { timestamp }) => Math.min(least, timestamp), Infinity);
    job.note(
      `Transactions from ${new Date(since).toISOString()} onward are aborted if their offset commits or their writes to other partitions may be missing.`,
    );
  }
  return undone;
}

/**
 * Adds the commits that may belong to the same transactions as those in `beyond`, or to later transactions from the
 * same producers.
 */
export function withOtherParts(beyond: readonly Commit[], all: readonly Commit[]): Set<Commit> {
  const undone = new Set<Commit>();
  const earliest = new Map<number, { epoch: number; beganAt: Timestamp }>();
  const undo = (commit: Commit): void => {
    undone.add(commit);
    const first = earliest.getOrInsertComputed(commit.producerId, () => ({ epoch: Infinity, beganAt: Infinity }));
    first.epoch = Math.min(first.epoch, commit.epoch);
    first.beganAt = Math.min(first.beganAt, commit.hasOwnEpoch ? -Infinity : commit.beganAt);
  };
  beyond.forEach(undo);
  // All of a transaction's batches precede its first marker.
  for (const commit of all.toSorted((left, right) => right.timestamp - left.timestamp)) {
    const first = earliest.get(commit.producerId);
    if (first && commit.epoch >= first.epoch && commit.timestamp >= first.beganAt - MAX_CLOCK_SKEW_MS) undo(commit);
  }
  return undone;
}

function tooManyCommits(): SluiceError {
  return new SluiceError('BACKUP_FAILED', `the backup after the given time adds more than ${MAX_COMMITS} commits`, {
    remedy: 'Choose fewer topics with --topic, or restore a whole backup with --backup.',
  });
}
