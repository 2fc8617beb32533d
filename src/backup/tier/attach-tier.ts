/** Creates read-only topics whose records stay in a store. Their config says where; brokers find the segments themselves. */

import { messageOf } from '../../base/errors.ts';
import { inParallel } from '../../base/scheduling/semaphore.ts';
import { describeConfigs } from '../../client/admin/configs.ts';
import { allOrThrow } from '../../client/admin/outcome.ts';
import { describeTieredStorage } from '../../client/admin/tiered-storage.ts';
import { createTopics, listTopics, type NewTopic } from '../../client/admin/topics.ts';
import { ATTACHED_RETENTION, ATTACHMENT_CONFIG, type Attachment } from '../../config/attachment.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { isSameStore } from '../../object-store/store-url.ts';
import type { ResolvedLog } from '../../storage/remote/resolve-segments.ts';
import { endOf } from '../../storage/remote/scan-partition.ts';
import { loadManifest, loadOpenTransactions } from '../../storage/remote/segment-objects.ts';
import { attachmentKey } from '../../storage/remote/store-notes.ts';
import { type ClusterJob, inChunks, MAX_PARALLEL, someOf } from '../job.ts';
import { cannotRestore, MAX_TOPICS_PER_REQUEST } from '../restore-plan.ts';
import { listTopicNames, readStoredTopic, type StoredTopic, selectTopics } from './stored-topics.ts';

export interface AttachOptions {
  /** Names or ids; empty for all. */
  readonly topics: readonly string[];
  /** The new name of the only topic. */
  readonly name: string | undefined;
  readonly replicationFactor: number | undefined;
  readonly skipExisting: boolean;
  /** Whether to leave out the records up to the last gap. */
  readonly allowGaps: boolean;
  readonly dryRun: boolean;
}

const OTHER_STORES = 'sluice.remote.storage.attach.urls';
/** Replicas hold no records. They only decide which brokers can lead. */
const DEFAULT_REPLICAS = 3;
/** The limit of every config. */
const MAX_CONFIG_LENGTH = 32767;

/** Resolves with the topics, under their new names. */
export async function attachTier(job: ClusterJob, store: ObjectStore, options: AttachOptions): Promise<StoredTopic[]> {
  const { cluster, signal } = job;
  const selected = selectTopics(store, await listTopicNames(store, signal), options.topics);
  if (options.name !== undefined && selected.length > 1) {
    const names = someOf(selected.map(({ topic }) => topic));
    throw cannotRestore(`--as is one name for several topics: ${names}`, 'Choose one of them with --topic.');
  }
  await checkBrokers(job, store.location);
  const existing = new Set((await listTopics(cluster, { signal })).map(({ name }) => name));
  const taken = selected.map(({ topic }) => options.name ?? topic).filter((name) => existing.has(name));
  if (taken.length > 0 && !options.skipExisting) {
    throw cannotRestore(
      `these topics exist already: ${someOf(taken)}`,
      'Choose another name with --as, or leave them as they are with --skip-existing.',
    );
  }
  if (taken.length > 0) job.note(`These topics exist and stay as they are: ${someOf(taken)}`);
  const topics: StoredTopic[] = [];
  for (const name of selected.filter(({ topic }) => !existing.has(options.name ?? topic))) {
    const topic = await readAttachable(job, store, await readStoredTopic(store, name, signal), options);
    if (topic.partitions.length > 0) topics.push(topic);
  }
  const replicationFactor = options.replicationFactor ?? Math.min(DEFAULT_REPLICAS, cluster.brokers.length);
  const created = topics.map((topic) => newTopic(store, topic, options.name ?? topic.topic, replicationFactor));
  // All topics are checked before the first one is created.
  for (const validateOnly of options.dryRun ? [true] : [true, false]) {
    for (const chunk of inChunks(created, MAX_TOPICS_PER_REQUEST))
      allOrThrow(await createTopics(cluster, chunk, { signal, validateOnly }));
  }
  if (!options.dryRun) for (const topic of topics) await tellOwner(job, store, topic);
  return topics.map((topic) => ({ ...topic, topic: options.name ?? topic.topic }));
}

/** A cluster knows its own attached topics, but not those of others. */
async function tellOwner(
  job: ClusterJob,
  store: ObjectStore,
  { topic, topicId, description }: StoredTopic,
): Promise<void> {
  const clusterId = job.cluster.clusterId ?? '';
  if (description?.clusterId === clusterId) return;
  try {
    await store.put(attachmentKey(topicId, clusterId), Buffer.alloc(0), { signal: job.signal });
  } catch (error) {
    job.signal.throwIfAborted();
    job.note(
      `The records of ${topic} go if its own cluster deletes it, because the store took no note of the attachment: ${messageOf(error)}`,
    );
  }
}

/** Any broker can get a replica later. One that does not know the config would serve an empty topic, and accept records. */
async function checkBrokers({ cluster, signal }: ClusterJob, url: string): Promise<void> {
  const { brokers } = await describeTieredStorage(cluster, { topics: [], signal });
  for (const { id } of cluster.brokers) {
    const [described] = allOrThrow(await describeConfigs(cluster, [{ type: 'broker', name: String(id) }], { signal }));
    const others = described!.entries.find(({ name }) => name === OTHER_STORES)?.value;
    // Kafka lists the options that it does not know without a value.
    if (others === undefined || others === null) {
      throw cannotRestore(`broker ${id} cannot serve attached topics`, 'All brokers must run this release of Sluice.');
    }
    const own = brokers.find(({ broker }) => broker === id)?.url;
    if (own === undefined) {
      throw cannotRestore(
        `broker ${id} has no store`,
        `Set sluice.remote.storage.url=${url} on all brokers and controllers, and restart them.`,
      );
    }
    if ([own, ...others.split(',')].some((each) => each !== '' && isSameStore(url, each.trim()))) continue;
    throw cannotRestore(
      `broker ${id} may not read ${url}: its store is ${own}`,
      `Add the URL to ${OTHER_STORES} on all brokers, and restart them.`,
    );
  }
}

/** A gap may have had the markers of transactions, so the records before it cannot be served. */
async function readAttachable(
  job: ClusterJob,
  store: ObjectStore,
  topic: StoredTopic,
  { allowGaps }: AttachOptions,
): Promise<StoredTopic> {
  // An attached topic ends where the store does, so a missing end is only noted.
  if (topic.problems.length > (topic.missingEnds ?? 0) && !allowGaps) {
    const remedy = 'Put the objects back, or attach the records after the last gap with --allow-gaps.';
    throw cannotRestore(someOf(topic.problems), remedy);
  }
  for (const problem of topic.problems) job.note(problem);
  if (topic.description === undefined && topic.partitions.length > 0) {
    job.note(
      `The store does not say how many partitions ${topic.topic} had. Those after the last one with a segment are missing.`,
    );
  }
  const partitions = topic.partitions.map(afterLastGap);
  const open: string[] = [];
  await inParallel(
    [...partitions.entries()],
    { limit: MAX_PARALLEL, signal: job.signal },
    async ([at, { parts }], signal) => {
      const last = parts.at(-1)?.segment;
      if (last === undefined) return;
      const transactions = await loadOpenTransactions(store, await loadManifest(store, last, signal), signal);
      if (transactions.length > 0) open.push(`${topic.topic}-${at}`);
    },
  );
  if (open.length > 0) job.note(`Transactions whose end was not uploaded count as aborted in ${someOf(open.sort())}.`);
  return { ...topic, partitions };
}

function afterLastGap(log: ResolvedLog): ResolvedLog {
  const startOffset = log.gaps.at(-1)?.endOffset ?? log.startOffset;
  return { ...log, startOffset, parts: log.parts.filter(({ endOffset }) => endOffset > startOffset), gaps: [] };
}

function newTopic(store: ObjectStore, stored: StoredTopic, name: string, replicationFactor: number): NewTopic {
  const { topic, topicId } = stored;
  const partitions = stored.partitions.map((log) => [log.startOffset, log.endOffset, endOf(log).lastEpoch] as const);
  const value = JSON.stringify({ url: store.location, topic, topicId, partitions } satisfies Attachment);
  if (value.length > MAX_CONFIG_LENGTH) {
    throw cannotRestore(
      `the offsets of the ${partitions.length} partitions of ${topic} do not fit into a topic config`,
      'Copy the topic with sluice tier restore.',
    );
  }
  const configs = { ...ATTACHED_RETENTION, [ATTACHMENT_CONFIG]: value };
  return { name, partitions: partitions.length, replicationFactor, configs };
}
