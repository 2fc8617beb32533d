/** Backs up a running cluster. The manifest is written last, so a backup either is complete or does not exist. */
import { listTopics } from '../../client/admin/topics.ts';
import { isOutage, OUTAGE_REMEDY } from '../../client/cluster/silent-brokers.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { partitionName } from '../../common/base/units.ts';
import { ClusterBackup, type CopyOptions } from './cluster-backup.ts';
import { withUndoneCommits } from './consistency/commits.ts';
import { Cutter } from './consistency/consistency-point.ts';
import { type Job, someOf } from './job.ts';
import type { BackupLoss } from './loss-names.ts';
import { LossReport } from './loss-report.ts';
import {
  backupId,
  isDamage,
  listBackupIds,
  type Manifest,
  manifestName,
  readManifest,
  recordFileName,
  recordFilesOf,
  type SavedCredential,
  type SavedTopic,
  timeOfBackup,
  UNFINISHED_NAME,
  withinSavedRecords,
  writeManifest,
} from './manifest.ts';
import { BACKUP_PARTS } from './parts/all.ts';
import type { BackupPart, SavingJob } from './parts.ts';
import { recordSizes } from './record-sizes.ts';
import { NO_SETTINGS, saveSettings } from './save-settings.ts';
import { checkHiddenTopics, checkSelection, isInternal } from './select-topics.ts';
import { readRecordFile, verifyFiles } from './verify.ts';

export interface CreateOptions extends CopyOptions {
  /** Do not reuse any files from earlier backups. */
  readonly full: boolean;
  /** Verify the checksums of reused files, not just their sizes. */
  readonly verify: boolean;
  /** The data loss codes that the user accepts. */
  readonly accept?: readonly string[];
  /** Accept every kind of data loss. */
  readonly allowIncomplete?: boolean;
  /** Reuse the last backup's data for partitions without a leader and groups without a coordinator. */
  readonly allowOutages?: boolean;
  /** By default, the credentials are exported from the brokers. */
  readonly credentials?: readonly SavedCredential[];
  /** Notes about what the caller omits. */
  readonly notes?: readonly string[];
  readonly incarnationIds?: readonly string[];
}

export async function createBackup(
  job: Job,
  options: CreateOptions,
): Promise<{ manifest: Manifest; copiedBytes: number }> {
  try {
    return await saveCluster(job, options);
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    const lacksPermission = error.code === 'TOPIC_AUTHORIZATION_FAILED';
    if (!lacksPermission && !isOutage(error)) throw error;
    throw new SluiceError(error.code, `no backup was created: ${error.message}`, {
      cause: error,
      retriable: error.retriable,
      remedy: lacksPermission
        ? 'A backup requires Read and DescribeConfigs permission on each topic. Obtain these permissions, or select topics with --topic and --exclude.'
        : `${OUTAGE_REMEDY} The next backup reuses the data that this one copied.`,
    });
  }
}

async function saveCluster(given: Job, options: CreateOptions) {
  const { job, report } = withReport(given, options);
  const { cluster, store, signal } = job;
  await using _lock = await store.lock();
  await cluster.retrying(signal, () => cluster.fetchMetadata([]));
  const newestId = (await listBackupIds(store)).at(-1);
  // IDs must keep increasing even if the clock is set back.
  const id = backupId(
    Math.max(cluster.dependencies.clock.wallMs(), newestId === undefined ? 0 : timeOfBackup(newestId) + 1),
  );
  const last = newestId === undefined ? undefined : await readEarlier(job, manifestName(newestId));
  const unfinished = await readEarlier(job, UNFINISHED_NAME);
  const listed = await listTopics(cluster, { signal });
  await checkSelection(job, options, listed, last);
  const settings = options.topics.length > 0 ? NO_SETTINGS : await saveSettings(job, last, options.credentials);
  // Report missing permissions now, not after hours of copying.
  report();
  // The hidden topics may not exist, so a missing permission on an existing topic is reported first.
  await checkHiddenTopics(job, options, listed, settings.acls);
  const earlier = await earlierTopics(job, options.full ? [] : [last, unfinished], options);
  const internalTopicIds = listed.filter(isInternal).map((topic) => topic.id);
  const [{ clusterId }, { incarnationIds }] = [cluster, options];
  const base = { id, clusterId, internalTopicIds, incarnationIds, groups: [], notes: [], ...NO_SETTINGS };
  const backup = new ClusterBackup(job, options, { earlier, last }, (topics) =>
    writeManifest(store, UNFINISHED_NAME, { ...base, topics }),
  );
  try {
    const manifest: Manifest = { ...base, ...settings, ...(await saveState(job, backup, last)), ...report() };
    await writeManifest(store, manifestName(id), manifest);
    await readManifest(store, manifestName(id));
    await store.remove(UNFINISHED_NAME);
    return { manifest, copiedBytes: backup.copiedBytes };
  } catch (error) {
    await backup.writeCheckpoint();
    throw error;
  }
}

/** `report` returns the notes so far. It throws if the backup has a loss that the user has not accepted. */
function withReport(given: Job, options: CreateOptions) {
  const [notes, losses] = [new Set(options.notes), new LossReport<BackupLoss>()];
  const outages = options.allowOutages ? new Set<string>() : undefined;
  const note = (text: string): void => {
    if (!notes.has(text)) given.note(text);
    notes.add(text);
  };
  const report = (): Pick<Manifest, 'notes' | 'missing'> => {
    const rejection = losses.rejection(
      given,
      (name) => options.allowIncomplete || options.accept?.includes(name) === true,
    );
    if (rejection !== undefined) {
      const { lines, remedy } = rejection;
      throw new SluiceError('BACKUP_FAILED', `no backup was created, because it would be incomplete:${lines}`, {
        remedy,
      });
    }
    const all = [...losses.all.map(({ reason }) => reason), ...(outages ?? [])];
    for (const text of all) note(text);
    return { notes: [...notes], missing: all };
  };
  const missing = (name: BackupLoss, text: string) =>
    losses.add(
      name,
      text,
      'Fix the cause. For the required permissions, see docs/guides/backup.md, "Permissions and security".',
    );
  return { job: { ...given, note, outages, missing }, report };
}

async function saveState(job: Job & SavingJob, backup: ClusterBackup, last: Manifest | undefined) {
  const parts: Record<string, unknown> = {};
  const saveParts = async (time: BackupPart['savedAt']): Promise<void> => {
    for (const part of BACKUP_PARTS)
      if (part.savedAt === time) parts[part.name] = await part.save(job, { topics: backup.saved, last });
  };
  const cutter = new Cutter(job, backup, last?.groups ?? []);
  // An automatic backup does not wait for open transactions, because the next backup follows soon.
  await cutter.approach({ waitsForTransactions: job.store.tier === undefined });
  await saveParts('before the consistency point');
  const { cutAt, groups, undone } = await cutter.takeConsistencyPoint();
  await saveParts('after the consistency point');
  const topics = backup.saved.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((each, at) => ({
      ...each,
      files: withUndoneCommits(each.files, undone.get(partitionName(topic.name, at)) ?? []),
    })),
  }));
  return { cutAt, topics, groups: withinSavedRecords(groups, topics), parts };
}

/** Resolves to undefined if the manifest is missing or corrupt. */
async function readEarlier({ store, cluster, note }: Job, name: string): Promise<Manifest | undefined> {
  const manifest = await readManifest(store, name).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
    if (name !== UNFINISHED_NAME) note(`All records are copied again, because ${error.message}`);
    return undefined;
  });
  if (manifest === undefined || manifest.clusterId === cluster.clusterId) return manifest;
  const message = `${store.location} contains backups of cluster ${manifest.clusterId}, but this is cluster ${cluster.clusterId}`;
  throw new SluiceError('BACKUP_FAILED', message, {
    remedy: 'Use a separate directory for each cluster, including a restored cluster.',
  });
}

/**
 * The topics in the manifests, with each partition cut off at its first missing or corrupt file. Later manifests take
 * precedence.
 */
async function earlierTopics(
  job: Job,
  manifests: readonly (Manifest | undefined)[],
  options: CreateOptions,
): Promise<Map<string, SavedTopic>> {
  const { store } = job;
  const topics = new Map(manifests.flatMap((each) => each?.topics ?? []).map((topic) => [topic.name, topic]));
  const files = recordFilesOf([...topics.values()]).filter(([, { segment }]) => segment === undefined);
  const sizes = await recordSizes(store, files);
  const unconfirmed = options.verify ? files : files.filter(([name, { bytes }]) => sizes.get(name) !== bytes);
  const damaged = new Set((await verifyFiles(job, unconfirmed, readRecordFile)).problems.map(({ file }) => file));
  if (damaged.size === 0) return topics;
  job.note(
    `Some files from the last backup are missing or corrupt, so their records are copied again: ${someOf([...damaged])}`,
  );
  for (const [topic, saved] of topics) {
    const partitions = saved.partitions.map((each, partition) => {
      const first = each.files.findIndex((file) => damaged.has(recordFileName({ topic, partition }, file)));
      if (first < 0) return each;
      // The marker for a transaction in the retained files may predate `completeAt`, and may have been compacted away
      // by now.
      return { ...each, files: each.files.slice(0, first), completeAt: 0 };
    });
    topics.set(topic, { ...saved, partitions });
  }
  return topics;
}
