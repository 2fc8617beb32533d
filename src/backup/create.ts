/**
 * Makes a backup of a running cluster. Group offsets are read before the ends of the logs, so no group is ahead of the saved
 * records. The manifest is written last, so a backup is complete or does not exist.
 */

import { SluiceError } from '../base/errors.ts';
import { retry } from '../base/scheduling/retry.ts';
import { inParallel } from '../base/scheduling/semaphore.ts';
import { sleep } from '../base/scheduling/waiting.ts';
import { partitionName, type TopicPartition } from '../base/units.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { listTopics } from '../client/admin/topics.ts';
import { isUnknownTopic } from '../client/errors.ts';
import { type Isolation, listOffsets } from '../client/list-offsets.ts';
import type { TopicInfo } from '../client/metadata-cache.ts';
import { isOutage, OUTAGE_REMEDY } from '../client/silent-brokers.ts';
import { SCHEMAS_TOPIC } from '../config/system-topics.ts';
import { RESTORE_ID_CONFIG, topicPolicy } from '../config/topic-policy.ts';
import { inChunks, type Job, MAX_PARALLEL, someOf } from './job.ts';
import {
  backupId,
  isDamage,
  KEEPING_CONFIGS,
  listBackupIds,
  type Manifest,
  manifestName,
  RECORDS_FOLDER,
  readManifest,
  recordFileName,
  recordFilesOf,
  type SavedGroup,
  type SavedTopic,
  timeOfBackup,
  UNFINISHED_NAME,
  writeManifest,
} from './manifest.ts';
import { type CopyPlan, PartitionCopy } from './partition-copy.ts';
import { describeAll, NO_SETTINGS, ownConfigs, saveGroups, saveSettings } from './save-settings.ts';
import { verifyFiles } from './verify.ts';

export interface CreateOptions {
  /** Empty for the whole cluster. */
  readonly topics: readonly string[];
  /** Uses no file of an earlier backup. */
  readonly full: boolean;
  /** Compares the checksums of the files of earlier backups, and not only their sizes. */
  readonly verify: boolean;
}

type Topic = Omit<SavedTopic, 'partitions'> & Pick<TopicInfo, 'partitions'>;
type TopicCopy = Omit<SavedTopic, 'partitions'> & { readonly partitions: readonly PartitionCopy[] };

const MAX_PARTITIONS_PER_REQUEST = 1000;
const MAX_MARKER_WAIT_MS = 5000;
const MARKER_POLL_MS = 50;
/** A backup that is killed loses the work of this time. */
const CHECKPOINT_MS = 30_000;
/** How often the list of topics is read if topics are deleted at that moment. */
const MAX_PLANS = 3;

export async function createBackup(
  job: Job,
  options: CreateOptions,
): Promise<{ manifest: Manifest; copiedBytes: number }> {
  try {
    return await saveCluster(job, options);
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    const lacksRight = error.code === 'TOPIC_AUTHORIZATION_FAILED';
    if (!lacksRight && !isOutage(error)) throw error;
    throw new SluiceError(error.code, `no backup was made: ${error.message}`, {
      cause: error,
      retriable: error.retriable,
      remedy: lacksRight
        ? 'A backup needs Read and DescribeConfigs on each topic. Ask for them, or choose topics with --topic.'
        : `${OUTAGE_REMEDY} The next backup uses what this one has copied.`,
    });
  }
}

async function saveCluster(given: Job, options: CreateOptions) {
  const notes = new Set<string>();
  const note = (text: string): void => {
    if (!notes.has(text)) given.note(text);
    notes.add(text);
  };
  const job = { ...given, note };
  const { cluster, store, signal } = job;
  await using _lock = await store.lock();
  await cluster.retrying(signal, () => cluster.fetchMetadata([]));
  const newestId = (await listBackupIds(store)).at(-1);
  // The order of the ids must hold if the clock is set back.
  const id = backupId(
    Math.max(cluster.dependencies.clock.wallMs(), newestId === undefined ? 0 : timeOfBackup(newestId) + 1),
  );
  const last = newestId === undefined ? undefined : await readEarlier(job, manifestName(newestId));
  const unfinished = await readEarlier(job, UNFINISHED_NAME);
  await checkLeftOut(job, last, options.topics);
  const earlier = await earlierTopics(job, options.full ? [] : [last, unfinished], options);
  if (options.topics.length > 0)
    note(`The backup has only these topics and their group offsets: ${someOf(options.topics)}`);
  const settings = options.topics.length > 0 ? NO_SETTINGS : await saveSettings(job);
  const groups = await saveGroups(job, last?.groups ?? []);
  const copies = await planCopies(job, options, earlier);
  const base = { id, clusterId: cluster.clusterId, groups: [], notes: [], ...NO_SETTINGS };
  const { topics, copiedBytes } = await copyAll(job, copies, (some) =>
    writeManifest(store, UNFINISHED_NAME, { ...base, topics: some }),
  );
  const manifest = { ...base, ...settings, topics, groups: withinSavedRecords(groups, topics), notes: [...notes] };
  await writeManifest(store, manifestName(id), manifest);
  await readManifest(store, manifestName(id));
  await store.remove(UNFINISHED_NAME);
  return { manifest, copiedBytes };
}

/** Undefined if the manifest is missing or damaged. */
async function readEarlier({ store, cluster, note }: Job, name: string): Promise<Manifest | undefined> {
  const manifest = await readManifest(store, name).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
    if (name !== UNFINISHED_NAME) note(`All records are copied again, because ${error.message}`);
    return undefined;
  });
  if (manifest === undefined || manifest.clusterId === cluster.clusterId) return manifest;
  const message = `${store.location} has backups of cluster ${manifest.clusterId}, and this is cluster ${cluster.clusterId}`;
  throw new SluiceError('BACKUP_FAILED', message, {
    remedy: 'Use one directory for each cluster, also after a restore.',
  });
}

/** `restore` and `prune` rely on the newest backup, so it must not lose topics unnoticed. */
async function checkLeftOut(job: Job, last: Manifest | undefined, wanted: readonly string[]): Promise<void> {
  if (last === undefined) return;
  const visible = new Set((await listTopics(job.cluster, { signal: job.signal })).map(({ name }) => name));
  const saved = last.topics.map(({ name }) => name);
  const leftOut = wanted.length === 0 ? [] : saved.filter((name) => !wanted.includes(name) && visible.has(name));
  // `findTopics` reports a mistyped name.
  if (leftOut.length > 0 && wanted.every((name) => visible.has(name))) {
    const message = `the last backup in ${job.store.location} has topics that --topic leaves out: ${someOf(leftOut)}`;
    throw new SluiceError('BACKUP_FAILED', message, { remedy: 'Use one directory for each selection of topics.' });
  }
  const gone = saved.filter((name) => !visible.has(name));
  if (gone.length > 0)
    job.note(`These topics are in backup ${last.id}, but are now deleted or hidden from this user: ${someOf(gone)}`);
}

/** The topics of the manifests, up to the first file of each partition that is missing or damaged. Later manifests win. */
async function earlierTopics(
  job: Job,
  manifests: readonly (Manifest | undefined)[],
  options: CreateOptions,
): Promise<Map<string, SavedTopic>> {
  const { store } = job;
  const topics = new Map(manifests.flatMap((each) => each?.topics ?? []).map((topic) => [topic.name, topic]));
  const files = recordFilesOf([...topics.values()]);
  const sizes = await store.list(RECORDS_FOLDER);
  const doubted = options.verify ? files : files.filter(([name, { bytes }]) => sizes.get(name) !== bytes);
  const damaged = new Set((await verifyFiles(job, doubted)).problems.map(({ file }) => file));
  if (damaged.size === 0) return topics;
  job.note(
    `Files of the last backup are missing or damaged, so their records are copied again: ${someOf([...damaged])}`,
  );
  for (const [topic, saved] of topics) {
    const partitions = saved.partitions.map((each, partition) => {
      const first = each.files.findIndex((file) => damaged.has(recordFileName({ topic, partition }, file)));
      if (first < 0) return each;
      // The marker of a transaction in the kept files may be older than `completeAt`, and compacted by now.
      return { ...each, files: each.files.slice(0, first), completeAt: 0 };
    });
    topics.set(topic, { ...saved, partitions });
  }
  return topics;
}

async function planCopies(
  job: Job,
  options: CreateOptions,
  earlier: ReadonlyMap<string, SavedTopic>,
): Promise<TopicCopy[]> {
  const { clock } = job.cluster.dependencies;
  return retry({ clock, backoff: 0, maxAttempts: MAX_PLANS, shouldRetry: isUnknownTopic }, async () => {
    const topics = await findTopics(job, options.topics);
    const plannedAt = clock.wallMs();
    const all = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition }) => ({ topic, partition })),
    );
    await waitForMarkers(job, all);
    const starts = await offsetsAt(job, all, 'earliest');
    const ends = await offsetsAt(job, all, 'latest');
    // Last, so that the backup has the schema of each of its records. A missing id would be given out again.
    const schemas = all.findIndex(({ topic }) => topic === SCHEMAS_TOPIC);
    if (schemas >= 0) ends[schemas] = (await offsetsAt(job, [all[schemas]!], 'latest'))[0]!;
    let index = 0;
    return topics.map((topic) => {
      const usable = usablePartitions(job, topic, earlier.get(topic.name));
      const partitions = topic.partitions.map(({ partition }) => {
        const { offset: endOffset, leaderEpoch } = ends[index]!;
        const log = { startOffset: starts[index++]!.offset, endOffset, leaderEpoch, plannedAt };
        return new PartitionCopy(job, {
          topic: topic.name,
          topicId: topic.id,
          partition,
          ...log,
          isCompacted: isCompacted(topic),
          ...usable[partition],
        });
      });
      return { ...topic, partitions };
    });
  });
}

async function findTopics(job: Job, wanted: readonly string[]): Promise<Topic[]> {
  const all = (await listTopics(job.cluster, { signal: job.signal })).filter(
    ({ name, internal }) => !internal && !topicPolicy(name).isOfOneCluster,
  );
  const unknown = wanted.filter((name) => !all.some((topic) => topic.name === name));
  if (unknown.length > 0) {
    throw new SluiceError('BACKUP_FAILED', `these topics do not exist or are internal: ${someOf(unknown)}`, {
      remedy: 'Check the names with sluice topics list.',
    });
  }
  const topics = wanted.length === 0 ? all : all.filter(({ name }) => wanted.includes(name));
  const described = await describeAll(job, 'topic', topics);
  return topics.flatMap(({ name, id, partitions }, at) => {
    const configs = ownConfigs(job, described[at]!, 'topic');
    if (configs[RESTORE_ID_CONFIG]) {
      job.note(`Topic ${name} is not saved, because it is being restored.`);
      return [];
    }
    const keeping = described[at]!.entries.filter(
      (entry) => KEEPING_CONFIGS.includes(entry.name) && entry.value !== null,
    );
    const effectiveConfigs = Object.fromEntries(keeping.map((entry) => [entry.name, entry.value!]));
    // A partition has more replicas while it is reassigned.
    const replicationFactor = partitions.reduce((least, { replicas }) => Math.min(least, replicas.length), Infinity);
    return [{ name, id, replicationFactor, configs, effectiveConfigs, partitions }];
  });
}

function usablePartitions(
  job: Job,
  topic: Topic,
  earlier: SavedTopic | undefined,
): readonly Pick<CopyPlan, 'earlier' | 'earlierUsableUntil'>[] {
  // Without an id, a topic cannot be told from an earlier one with its name.
  if (earlier === undefined || topic.id === ZERO_UUID) return [];
  if (earlier.id !== topic.id) {
    job.note(`Topic ${topic.name} was deleted and created again. This backup has only the new one.`);
    return [];
  }
  const compacted = [earlier, topic].filter(isCompacted).map((each) => each.effectiveConfigs);
  // After this time compaction removes tombstones and markers. Without them, deleted keys and aborted records would come back.
  const maxAgeMs = Math.min(...compacted.map((each) => Number(each['delete.retention.ms'] ?? 0)));
  const nowMs = job.cluster.dependencies.clock.wallMs();
  return earlier.partitions.map((each) => {
    const earlierUsableUntil = each.completeAt + maxAgeMs;
    return nowMs < earlierUsableUntil ? { earlier: each, earlierUsableUntil } : {};
  });
}

function isCompacted({ effectiveConfigs }: Pick<SavedTopic, 'effectiveConfigs'>): boolean {
  return effectiveConfigs['cleanup.policy']?.includes('compact') === true;
}

/**
 * A commit is acknowledged before its markers are written. The wait keeps a restore from aborting such a transaction in
 * some of its partitions.
 */
async function waitForMarkers(job: Job, partitions: readonly TopicPartition[]): Promise<void> {
  const { clock } = job.cluster.dependencies;
  let open = await offsetsAt(job, partitions, 'latest');
  const deadlineMs = clock.monotonicMs() + MAX_MARKER_WAIT_MS;
  for (;;) {
    const stable = await offsetsAt(job, open, 'latest', 'read_committed');
    open = open.filter(({ offset }, at) => stable[at]!.offset < offset);
    if (open.length === 0) return;
    if (clock.monotonicMs() >= deadlineMs) break;
    await sleep(clock, MARKER_POLL_MS, { signals: [job.signal] });
  }
  const names = open.map(({ topic, partition }) => partitionName(topic, partition));
  job.note(`Transactions are still open in ${someOf(names)}. A restore of this backup aborts them.`);
}

async function offsetsAt(
  { cluster, signal }: Job,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest',
  isolation: Isolation = 'read_uncommitted',
) {
  const found = [];
  for (const chunk of inChunks(partitions, MAX_PARTITIONS_PER_REQUEST)) {
    const requests = chunk.map(({ topic, partition }) => ({ topic, partition, at }));
    found.push(...(await listOffsets(cluster, requests, { isolation, signal })));
  }
  return found;
}

async function copyAll(job: Job, copies: readonly TopicCopy[], checkpoint: (topics: SavedTopic[]) => Promise<void>) {
  const { clock } = job.cluster.dependencies;
  const deleted = new Set<TopicCopy>();
  const saved = (): SavedTopic[] =>
    copies
      .filter((topic) => !deleted.has(topic))
      .map((topic) => ({ ...topic, partitions: topic.partitions.map((each) => each.saved) }));
  const all = copies.flatMap((topic) => topic.partitions.map((copy) => ({ topic, copy })));
  const total = all.reduce((sum, { copy }) => sum + copy.remainingOffsets, 0);
  const progress = { step: 'saving' as const, done: 0, total, bytes: 0 };
  let checkpointMs = clock.monotonicMs();
  let written = Promise.resolve();
  // A checkpoint only saves time, and the write of the next file or of the manifest reports a failing store.
  const writeCheckpoint = (): void => {
    written = written.then(() => checkpoint(saved())).catch(() => undefined);
    checkpointMs = clock.monotonicMs();
  };
  const onFetched = (offsets: number, bytes: number): void => {
    progress.done = Math.min(progress.done + offsets, total);
    progress.bytes += bytes;
    job.onProgress(progress);
    if (clock.monotonicMs() - checkpointMs >= CHECKPOINT_MS) writeCheckpoint();
  };
  try {
    await inParallel(all, { limit: MAX_PARALLEL, signal: job.signal }, async ({ topic, copy }, signal) => {
      if (deleted.has(topic)) return;
      await copy.run(signal, onFetched).catch(async (error: unknown) => {
        if (!isUnknownTopic(error)) throw error;
        if ((await listTopics(job.cluster, { signal })).some(({ name, id }) => name === topic.name && id === topic.id))
          throw error;
        job.note(`Topic ${topic.name} is not saved, because it was deleted during the backup.`);
        deleted.add(topic);
      });
    });
  } catch (error) {
    writeCheckpoint();
    throw error;
  } finally {
    await written;
  }
  return { topics: saved(), copiedBytes: progress.bytes };
}

/** A group can be ahead of a log that was truncated, and would then skip the records that come after a restore. */
function withinSavedRecords(groups: readonly SavedGroup[], topics: readonly SavedTopic[]): SavedGroup[] {
  const partitionsOf = new Map(topics.map(({ name, partitions }) => [name, partitions]));
  return groups
    .map(({ id, offsets }) => ({
      id,
      offsets: offsets.flatMap((each) => {
        const saved = partitionsOf.get(each.topic)?.[each.partition];
        return saved === undefined ? [] : [{ ...each, offset: Math.min(each.offset, saved.endOffset) }];
      }),
    }))
    .filter(({ offsets }) => offsets.length > 0);
}
