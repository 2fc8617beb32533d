/** Restores topics from the objects of tiered storage. Each topic becomes a backup of its own, whose files are segments. */
import { SluiceError } from '../../base/errors.ts';
import { listTopics } from '../../client/admin/topics.ts';
import { isTopicOption } from '../../config/topic-options.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { type ClusterJob, someOf } from '../job.ts';
import { type Configs, type Manifest, RESTORE_ID_CONFIG, type RecordFile, recordFilesOf } from '../manifest.ts';
import { type RecordSource, restoreFrom } from '../restore.ts';
import type { RestoreOptions } from '../restore-plan.ts';
import { NO_SETTINGS } from '../save-settings.ts';
import { readSegmentPart } from './read-segment.ts';
import type { ResolvedLog, SegmentPart } from './resolve-segments.ts';
import { listTopicNames, readStoredTopic, type StoredTopic, type TopicName } from './stored-topics.ts';

export interface TierRestoreOptions extends Omit<RestoreOptions, 'groups' | 'acls' | 'settings'> {
  /** Whether to restore a topic of which the store lacks records. */
  readonly allowGaps: boolean;
}

/** Without a description, the retention is unknown, and the default of the brokers might delete everything. */
const KEEP_ALL: Configs = { 'retention.ms': '-1', 'retention.bytes': '-1' };

/** `options.topics` are names or ids. Resolves with the topics that it has restored. */
export async function restoreTier(
  job: ClusterJob,
  store: ObjectStore,
  options: TierRestoreOptions,
): Promise<StoredTopic[]> {
  const topics: StoredTopic[] = [];
  const stored = await listTopicNames(store, job.signal);
  // The cluster may use the same store, and have uploaded what an earlier run has restored.
  const ownIds = new Set((await listTopics(job.cluster, { signal: job.signal })).map(({ id }) => id));
  const isCopy = (name: TopicName): boolean =>
    ownIds.has(name.topicId) && stored.some((other) => other !== name && other.topic === name.topic);
  for (const name of selectTopics(
    store,
    stored.filter((each) => !isCopy(each)),
    options.topics,
  )) {
    const topic = await readStoredTopic(store, name, job.signal);
    if (topic.partitions.length > 0) topics.push(topic);
  }
  const problems = topics.flatMap((topic) => topic.problems);
  if (problems.length > 0 && !options.allowGaps)
    throw cannotRestore(someOf(problems), 'Put the objects back, or restore the other records with --allow-gaps.');
  for (const problem of problems) job.note(problem);

  const restore = async (topic: StoredTopic, dryRun: boolean): Promise<boolean> => {
    const parts = new Map<RecordFile, SegmentPart>();
    const source: RecordSource = {
      flagsToContinue: '--skip-existing',
      verify: async (manifest) => recordFilesOf(manifest.topics).reduce((sum, [, { bytes }]) => sum + bytes, 0),
      read: (_plan, file, signal) => readSegmentPart(store, parts.get(file)!, signal),
    };
    const all = { ...options, topics: [], groups: false, acls: false, settings: false, dryRun };
    const { manifest } = await restoreFrom(job, asBackup(topic, parts), all, source);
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

function selectTopics(store: ObjectStore, all: readonly TopicName[], wanted: readonly string[]): readonly TopicName[] {
  const isNamed = (name: TopicName, text: string): boolean => name.topic === text || name.topicId === text;
  const unknown = wanted.filter((text) => !all.some((name) => isNamed(name, text)));
  if (all.length === 0 || unknown.length > 0) {
    const reason = all.length === 0 ? 'has no tiered topics' : `lacks these topics: ${someOf(unknown)}`;
    throw cannotRestore(`${store.location} ${reason}`, 'Check the URL and the names with sluice tier list.');
  }
  const selected = all.filter((name) => wanted.length === 0 || wanted.some((text) => isNamed(name, text)));
  const names = selected.map(({ topic }) => topic);
  const twice = names.find((topic, at) => names.indexOf(topic) !== at);
  if (twice === undefined) return selected;
  const ids = someOf(selected.filter(({ topic }) => topic === twice).map(({ topicId }) => topicId));
  throw cannotRestore(
    `${store.location} has several topics with the name ${twice}`,
    `Give --topic with one of their ids: ${ids}.`,
  );
}

function asBackup(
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
    // A restore that has aborted the open transactions at one end cannot go on to a later end.
    id: `tier-${topicId}-${partitions.reduce((sum, { endOffset }) => sum + endOffset, 0)}`,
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

function cannotRestore(reason: string, remedy: string): SluiceError {
  return new SluiceError('CANNOT_RESTORE', `${reason}; nothing was changed`, { remedy });
}
