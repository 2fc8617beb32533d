/** Restores topics from the objects of tiered storage. Each topic becomes a backup of its own, whose files are segments. */
import { listTopics } from '../../client/admin/topics.ts';
import { isTopicOption } from '../../config/topic-options.ts';
import { RESTORE_ID_CONFIG } from '../../config/topic-policy.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import type { ResolvedLog, SegmentPart } from '../../storage/remote/resolve-segments.ts';
import { endOf, type LogEnd } from '../../storage/remote/scan-partition.ts';
import { type ClusterJob, someOf } from '../job.ts';
import { type Configs, type Manifest, type RecordFile, recordFilesOf } from '../manifest.ts';
import { type RecordSource, restoreFrom } from '../restore.ts';
import { cannotRestore, type RestoreOptions, topicsExist } from '../restore-plan.ts';
import { describeAll, NO_SETTINGS } from '../save-settings.ts';
import { readSegmentPart } from './read-segment.ts';
import { listTopicNames, readStoredTopic, type StoredTopic, selectTopics, type TopicName } from './stored-topics.ts';
import { UploadWait } from './upload-wait.ts';

export interface TierRestoreOptions extends Omit<RestoreOptions, 'groups' | 'acls' | 'settings'> {
  /** Whether to restore a topic of which the store lacks records. */
  readonly allowGaps: boolean;
  /** Whether a partition that has begun again at offset 0 gets its earlier records instead of the new ones. */
  readonly lostRecords?: boolean;
  /** The restore waits while a broker has more than this to upload. */
  readonly maxWaitingBytes?: number;
}

/** Without a description, the retention is unknown, and the default of the brokers might delete everything. */
const KEEP_ALL: Configs = { 'retention.ms': '-1', 'retention.bytes': '-1' };
/** Every request of the restore has the id. */
const MAX_ID_LENGTH = 16_384;

/** `options.topics` are names or ids. Resolves with the topics that it has restored. */
export async function restoreTier(
  job: ClusterJob,
  store: ObjectStore,
  options: TierRestoreOptions,
): Promise<StoredTopic[]> {
  const topics: StoredTopic[] = [];
  const stored = await listTopicNames(store, job.signal);
  // The cluster may use the same store, and have uploaded what an earlier run has restored.
  const existing = await listTopics(job.cluster, { signal: job.signal });
  const ownIds = new Set(existing.map(({ id }) => id));
  const restoreIds = new Map<StoredTopic, string>();
  const foreign: string[] = [];
  const isCopy = (name: TopicName): boolean =>
    ownIds.has(name.topicId) && stored.some((other) => other !== name && other.topic === name.topic);
  for (const name of selectTopics(
    store,
    stored.filter((each) => !isCopy(each)),
    options.topics,
  )) {
    const found = existing.find((each) => each.name === name.topic);
    const earlierId = found ? await restoreIdIn(job, name.topic) : '';
    const ends = endsIn(earlierId, name);
    const topic = await readStoredTopic(store, name, job.signal, ends, { wantsLostLog: options.lostRecords });
    restoreIds.set(topic, ends === undefined ? restoreIdOf(topic) : earlierId);
    if (ends !== undefined)
      job.note(`The restore of ${name.topic} continues, up to the ends that its first run has found.`);
    if (topic.partitions.length === 0) continue;
    topics.push(topic);
    if (found && !found.internal && earlierId === '') foreign.push(name.topic);
  }
  // The plan of a restore sees only one topic.
  if (foreign.length > 0 && !options.skipExisting) throw topicsExist(foreign);
  const problems = topics.flatMap((topic) => topic.problems);
  if (problems.length > 0 && !options.allowGaps)
    throw cannotRestore(someOf(problems), 'Put the objects back, or restore the other records with --allow-gaps.');
  for (const problem of problems) job.note(problem);

  const uploads = new UploadWait(
    job,
    topics.map(({ topic }) => topic).filter((name) => !foreign.includes(name)),
    options.maxWaitingBytes,
  );
  const restore = async (topic: StoredTopic, dryRun: boolean): Promise<boolean> => {
    const parts = new Map<RecordFile, SegmentPart>();
    const source: RecordSource = {
      flagsToContinue: '--skip-existing',
      verify: async (manifest) => recordFilesOf(manifest.topics).reduce((sum, [, { bytes }]) => sum + bytes, 0),
      async *read(_plan, file, signal) {
        await uploads.before(file.bytes, signal);
        yield* readSegmentPart(store, parts.get(file)!, signal);
      },
    };
    const all = { ...options, topics: [], groups: false, acls: false, settings: false, dryRun };
    const { manifest } = await restoreFrom(job, asBackup(restoreIds.get(topic)!, topic, parts), all, source);
    return manifest.topics.length > 0;
  };
  // All topics are checked before the first one is created.
  const restored: StoredTopic[] = [];
  for (const topic of topics) if (await restore(topic, true)) restored.push(topic);
  for (const topic of restored) {
    if (topic.description === undefined)
      job.note(
        `The store has no configs of ${topic.topic}. Without --config it keeps its records forever, and is not tiered.`,
      );
    if (!options.dryRun) await restore(topic, false);
  }
  return restored;
}

async function restoreIdIn(job: ClusterJob, name: string): Promise<string> {
  const [described] = await describeAll(job, 'topic', [{ name }]);
  return described!.entries.find((entry) => entry.name === RESTORE_ID_CONFIG)?.value ?? '';
}

/**
 * A restore that has aborted the open transactions at one end cannot go on to a later end, so the id has the ends. With very
 * many partitions it has only their sum, and the restore continues only if the store has not grown.
 */
function restoreIdOf({ topicId, partitions }: StoredTopic): string {
  const ends = partitions.map(endOf).map(({ endOffset, lastEpoch }) => `${endOffset}@${lastEpoch}`);
  const id = `tier-${topicId}-${ends.join('.')}`;
  if (id.length <= MAX_ID_LENGTH) return id;
  return `tier-${topicId}-${partitions.reduce((sum, { endOffset }) => sum + endOffset, 0)}`;
}

function endsIn(restoreId: string, { topicId }: TopicName): LogEnd[] | undefined {
  const prefix = `tier-${topicId}-`;
  if (!restoreId.startsWith(prefix)) return undefined;
  const ends = restoreId.slice(prefix.length).split('.');
  if (!ends.every((end) => /^\d{1,16}@-?\d{1,10}$/.test(end))) return undefined;
  return ends.map((end) => ({ endOffset: Number.parseInt(end, 10), lastEpoch: Number(end.split('@')[1]) }));
}

function asBackup(
  id: string,
  { topic, topicId, description, partitions }: StoredTopic,
  parts: Map<RecordFile, SegmentPart>,
): Manifest {
  const saved = Object.entries(description?.configs ?? KEEP_ALL);
  const configs = Object.fromEntries(
    saved.filter(([name]) => isTopicOption(name) && name !== RESTORE_ID_CONFIG && !name.includes('.throttled.')),
  );
  const filesOf = (log: ResolvedLog): RecordFile[] =>
    log.parts.map((part) => {
      const { baseOffset, endOffset, segment } = part;
      const followsLoss = log.gaps.some((gap) => gap.endOffset === baseOffset);
      const { maxTimestampMs: maxTimestamp, sizeBytes: bytes } = segment;
      const file = { baseOffset, endOffset, leaderEpoch: -1, maxTimestamp, bytes, sha256: '', followsLoss };
      parts.set(file, part);
      return file;
    });
  return {
    ...NO_SETTINGS,
    id,
    clusterId: description?.clusterId ?? null,
    topics: [
      {
        name: topic,
        id: topicId,
        replicationFactor: description?.replicationFactor ?? -1,
        configs,
        effectiveConfigs: { 'cleanup.policy': 'delete', ...configs },
        partitions: partitions.map((log) => {
          return { startOffset: log.startOffset, endOffset: log.endOffset, completeAt: -1, files: filesOf(log) };
        }),
      },
    ],
    groups: [],
    notes: [],
  };
}
