/**
 * `sluice tier purge` and `take-ownership`. They only write a marker object. The cluster that owns the store validates
 * the request and deletes the data.
 */

import { describeTieredStorage } from '../../../../client/admin/tiered-storage.ts';
import { listTopics } from '../../../../client/admin/topics.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { ClusterJob } from '../../../../server/backup/job.ts';
import { describeAll } from '../../../../server/backup/save-settings.ts';
import { needsOfBackups } from '../../../../server/backup/series.ts';
import { listTopicNames, type TopicName } from '../../../../server/backup/tier/stored-topics.ts';
import { ATTACHMENT_CONFIG } from '../../../../server/config/attachment.ts';
import { SOLE_CLUSTER_MARKER } from '../../../../server/config/remote-log-topic.ts';
import { listObjects, type ObjectStore } from '../../../../server/object-store/object-store.ts';
import { openObjectStore } from '../../../../server/object-store/open-object-store.ts';
import { isSameStore, parseStoreUrl } from '../../../../server/object-store/store-url.ts';
import { loadDescription, parseObjectName, purgeKey, topicPrefix } from '../../../../server/storage/remote-objects.ts';
import { findDependents } from '../../../../server/tier/removal/dependents.ts';
import { planOwnership, planPurge } from '../../../inspect/plans/backups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printJson, printMessage } from '../../output/output.ts';
import { runJob } from '../backup/transfer.ts';
import type { ListOptions } from './bucket.ts';

type OwnershipOptions = ListOptions & SafetyOptions;

interface PurgeOptions extends ClientOptions, OwnershipOptions {
  readonly topic: string;
  readonly force: boolean;
}

export async function purge(url: string, options: PurgeOptions): Promise<void> {
  const store = openObjectStore(url, { endpoint: options.endpoint, region: options.region });
  const { result } = await runJob(options, async (job) => {
    const findUnneeded = async () => {
      const existing = await listTopics(job.cluster, { signal: job.signal });
      const found = await findDeletedTopic(job, store, options.topic, new Set(existing.map(({ id }) => id)));
      await checkOwner(job, store, found);
      if (!options.force) await checkUnneeded(job, store, found, existing);
      return found;
    };
    const topic = await findUnneeded();
    const makePlan = async (_: boolean, isRecheck = false) => {
      const found = isRecheck ? await findUnneeded() : topic;
      return planPurge({ topic: found.topic, id: found.topicId, objects: topicPrefix(found) });
    };
    if (!(await approve(options, makePlan, 'keyboard'))) return undefined;
    await store.put(purgeKey(topic.topicId, { isForced: options.force }), Buffer.alloc(0), { signal: job.signal });
    return topic;
  }).finally(() => store.close());
  if (result === undefined) return;
  if (options.json) printJson({ topic: result.topic, id: result.topicId });
  else printMessage(`The brokers will remove ${topicPrefix(result)}. Run sluice tier list to see when it is gone.`);
}

export async function takeOwnership(url: string, options: OwnershipOptions): Promise<void> {
  // Validate the URL first, so that the prompt never echoes one that contains a password.
  parseStoreUrl(url);
  const store = openObjectStore(url, { endpoint: options.endpoint, region: options.region });
  try {
    if ((await listObjects(store, '').next()).done)
      throw rejection(`${url} has no objects`, 'Specify the value of sluice.remote.storage.url, with its prefix.');
    if (!(await approve(options, () => planOwnership(url), 'keyboard'))) return;
    await store.put(SOLE_CLUSTER_MARKER, Buffer.alloc(0));
  } finally {
    store.close();
  }
  if (options.json) printJson({ url: store.location });
  else
    printMessage(
      `The cluster that is running with ${url} now owns it. If no such cluster is running, start it and run this command again.`,
    );
}

async function findDeletedTopic(
  { signal }: ClusterJob,
  store: ObjectStore,
  wanted: string,
  existingIds: ReadonlySet<unknown>,
): Promise<TopicName> {
  const named = (await listTopicNames(store, signal)).filter((each) => [each.topic, each.topicId].includes(wanted));
  if (named.length === 0)
    throw rejection(`${store.location} has no topic ${wanted}`, 'Check the URL and the name with sluice tier list.');
  const deleted = named.filter(({ topicId }) => !existingIds.has(topicId));
  if (deleted.length === 0) throw rejection(`the topic ${wanted} exists`, 'Specify a topic that has been deleted.');
  if (deleted.length === 1) return deleted[0]!;
  const ids = deleted.map(({ topicId }) => topicId).join(', ');
  throw rejection(`several deleted topics had the name ${wanted}`, `Pass one of their IDs to --topic: ${ids}.`);
}

async function checkOwner({ cluster, signal }: ClusterJob, store: ObjectStore, topic: TopicName): Promise<void> {
  const { brokers } = await describeTieredStorage(cluster, { topics: [], signal });
  const remedy = "Connect to the cluster that had the topic. If it is gone, use the object store's own tools.";
  if (!brokers.some(({ url }) => isSameStore(url, store.location)))
    throw rejection(`${store.location} is not the store of this cluster`, remedy);
  if (brokers.some(({ foreignObject }) => foreignObject !== null))
    throw rejection(`another cluster uses ${store.location} too`, 'Run "sluice tier status".');
  const first = await listObjects(store, topicPrefix(topic), signal).next();
  const partition = first.done ? undefined : parseObjectName(first.value.key);
  const owner = partition && (await loadDescription(store, partition, signal))?.clusterId;
  if (owner !== undefined && owner !== cluster.clusterId)
    throw rejection(`${topic.topic} belongs to the cluster ${owner}`, remedy);
}

async function checkUnneeded(
  job: ClusterJob,
  store: ObjectStore,
  { topic, topicId }: TopicName,
  existing: readonly { readonly name: string }[],
): Promise<void> {
  const attachments = (await describeAll(job, 'topic', existing)).flatMap(({ entries }, at) => {
    const value = entries.find(({ name }) => name === ATTACHMENT_CONFIG)?.value;
    return value ? [[existing[at]!.name, value] as const] : [];
  });
  const backups = await needsOfBackups(store);
  const neededBy = (await findDependents(store, { backups, attachments }, job.signal))
    .get(topicId)
    ?.find(({ hasSegments }) => hasSegments)?.name;
  if (neededBy === undefined) return;
  throw rejection(`${neededBy} needs the objects of ${topic}`, 'If losing these records is acceptable, add --force.');
}

function rejection(message: string, remedy: string): SluiceError {
  return new SluiceError('INVALID_REQUEST', message, { remedy });
}
