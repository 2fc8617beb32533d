/** Topics: list, details, create, delete, add partitions, delete all records. */

import { isUnavailable } from '../../../../client/admin/availability.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { sumByTopic } from '../../../../client/admin/tiered-storage.ts';
import { mapOf, text, wholeNumber } from '../../../../client/base/arguments.ts';
import { permanentBrokerError } from '../../../../client/base/errors.ts';
import { type TopicInfo, topicInfo } from '../../../../client/cluster/metadata-cache.ts';
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { SCHEMAS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { MIRROR_CONFIG, type MirroredTopic, parseStored } from '../../../../server/config/mirrors.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import { expiresByTime, reportFutureTimestamps } from '../../../inspect/checks/retention-checks.ts';
import { allOffsets } from '../../../inspect/cluster/all-offsets.ts';
import { logDirectoriesOf } from '../../../inspect/cluster/replica-sizes.ts';
import { readAddingReplicas, silentReplicas } from '../../../inspect/cluster/replica-status.ts';
import { planNewPartitions } from '../../../inspect/plans/new-partitions.ts';
import { validated } from '../../../inspect/plans/rejections.ts';
import {
  planRecordDeletion,
  planTopicCreation,
  planTopicDeletion,
  previewedDeletions,
} from '../../../inspect/plans/topics.ts';
import type {
  AddPartitionsRequest,
  CreateTopicRequest,
  Done,
  PartitionDetails,
  Retention,
  TopicConsumer,
  TopicDetails,
  TopicSummary,
  TopicTier,
} from '../api-types.ts';
import { previewIn, rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';
import {
  type ClusterSnapshot,
  completeSum,
  perSnapshot,
  type TopicState,
  totalLag,
} from '../snapshot/cluster-snapshot.ts';
import { createFindings, problemsOf } from './problems.ts';

const listOf = perSnapshot((snapshot): readonly TopicSummary[] => {
  const groups = groupsByTopic(snapshot);
  return Array.from(snapshot.topics.values(), (topic) => {
    return summaryOf(topic, groups && (groups.get(topic.info.name) ?? 0), snapshot.silent);
  });
});

export const topicRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/topics', handle: async ({ snapshots }) => listOf(await snapshots.read()) },
  {
    method: 'POST',
    path: '/api/topics',
    plan: ({ admin, body }) => {
      const topic = newTopicOf(body);
      const plan = planTopicCreation([topic.name], topic.configs);
      return validated(plan, () => admin.createTopic(topic, { validateOnly: true }));
    },
    handle: createTopic,
  },
  { method: 'GET', path: '/api/topics/:name', handle: describeTopic },
  {
    method: 'DELETE',
    path: '/api/topics/:name',
    plan: async ({ cluster, params }) => rejectedOnError(await planTopicDeletion(cluster, [params['name']!])),
    handle: deleteTopic,
  },
  {
    method: 'POST',
    path: '/api/topics/:name/partitions',
    plan: ({ cluster, params, body }) => planNewPartitions(cluster, { name: params['name']!, count: countOf(body) }),
    handle: addPartitions,
  },
  {
    method: 'POST',
    path: '/api/topics/:name/empty',
    plan: async (request) => planRecordDeletion(request.cluster, await allRecordsOf(request)),
    handle: emptyTopic,
  },
];

function groupsByTopic({ groups }: ClusterSnapshot): ReadonlyMap<string, number> | undefined {
  if (groups === undefined) return undefined;
  const counts = new Map<string, number>();
  for (const group of groups.values()) {
    for (const topic of topicsOf(group)) counts.set(topic, (counts.get(topic) ?? 0) + 1);
  }
  return counts;
}

/** The topics with committed offsets or members, sorted. */
export function topicsOf({
  partitions,
  members = [],
}: {
  readonly partitions: readonly { readonly topic: string }[];
  readonly members?: readonly { readonly assignment: readonly { readonly topic: string }[] }[] | undefined;
}): string[] {
  const topics = new Set(partitions.map(({ topic }) => topic));
  for (const { assignment } of members) for (const { topic } of assignment) topics.add(topic);
  return [...topics].sort();
}

function summaryOf(topic: TopicState, groups: number | undefined, silent: ReadonlySet<number>): TopicSummary {
  const { info, starts, ends, bytes, recordsPerSecond, bytesPerSecond, lastRecordAt } = topic;
  const unavailable = info.partitions.filter((partition) => isUnavailable(partition, silent)).length;
  const healths = info.partitions.map((each) => partitionHealth(each, { silent }));
  return {
    name: info.name,
    isInternal: info.internal || info.name === SCHEMAS_TOPIC,
    partitions: info.partitions.length,
    replicationFactor: healths[0]?.replicationFactor ?? 0,
    underReplicated: healths.filter((each) => each.isUnderReplicated).length,
    ...(unavailable > 0 && { unavailable }),
    records: completeSum(ends.map((end, index) => difference(end, starts[index]))),
    bytes: completeSum(bytes),
    recordsPerSecond: recordsPerSecond ?? null,
    bytesPerSecond: bytesPerSecond ?? null,
    lastRecordAt: lastRecordAt ?? null,
    groups: groups ?? null,
  };
}

function difference(end: number | undefined, start: number | undefined): number | undefined {
  return end === undefined || start === undefined ? undefined : Math.max(0, end - start);
}

/** Reads the topic's current state, and uses the snapshot only for rates and groups. */
async function describeTopic({ params, cluster, admin, snapshots }: ApiRequest): Promise<TopicDetails> {
  const info = await readTopic({ params, cluster });
  const [starts, ends, newest, directories, snapshot, allowedConfigs, tier, silent] = await Promise.all([
    allOffsets(cluster, [info], 'earliest'),
    allOffsets(cluster, [info], 'latest'),
    allOffsets(cluster, [info], 'newest'),
    logDirectoriesOf(cluster, [info.name]),
    snapshots.read(),
    readConfigs(admin, info.name),
    readTier(admin, info),
    silentReplicas(cluster, info.partitions),
  ]);
  const configs: Configs = allowedConfigs ?? new Map();
  const bytes = info.partitions.map(({ partition, leader }) => {
    const replicas = directories.filter(({ broker }) => broker === leader).flatMap((each) => each.replicas);
    return replicas.find((each) => each.topic === info.name && each.partition === partition && !each.future)?.bytes;
  });
  const known = snapshot.topics.get(info.name);
  const timestamps = newest.get(info.name)!.map((each) => each?.timestamp ?? -1);
  const lastRecordAt = Math.max(-1, ...timestamps);
  const withAdding = await readAddingReplicas(cluster, info.partitions);
  const state: TopicState = {
    info: { ...info, partitions: info.partitions.map((each) => withAdding(info.name, each)) },
    starts: starts.get(info.name)!.map((each) => each?.offset),
    ends: ends.get(info.name)!.map((each) => each?.offset),
    bytes,
    recordsPerSecond: known?.recordsPerSecond,
    bytesPerSecond: known?.bytesPerSecond,
    lastRecordAt: lastRecordAt < 0 ? undefined : lastRecordAt,
  };
  const consumers = consumersOf(info.name, snapshot);
  // A queue's default group, named after the topic, has no offsets until its first worker joins.
  const readers = new Set([info.name, ...(consumers ?? []).map(({ group }) => group)]);
  const shareGroups = [...readers].filter((id) => snapshot.groups?.get(id)?.type === 'share');
  const mirror = parseStored<MirroredTopic>(configs.get(MIRROR_CONFIG))?.mirror;
  const findings = createFindings(cluster);
  if (expiresByTime(configs)) reportFutureTimestamps(newest, cluster.dependencies.clock.wallMs(), findings);
  return {
    ...summaryOf(state, consumers?.length, silent),
    id: info.id,
    partitionList: partitionsOf(state),
    consumers: consumers ?? [],
    retention: retentionOf(configs),
    ...(allowedConfigs === undefined && { areConfigsHidden: true }),
    ...(findings.all.length > 0 && { problems: problemsOf(findings) }),
    ...(tier && { tier }),
    ...(configs.get('sluice.queue.enable') === 'true' && { queue: { groups: shareGroups } }),
    ...(mirror !== undefined && { mirror }),
  };
}

async function readTier(admin: Admin, { name, partitions }: TopicInfo): Promise<TopicTier | undefined> {
  const brokers = [...new Set(partitions.map(({ leader }) => leader))].filter((id) => id >= 0);
  const described = await admin.describeTieredStorage({ topics: [name], brokers }).catch(recoverWith(undefined));
  return sumByTopic(described?.partitions ?? [])[0];
}

type Configs = ReadonlyMap<string, string | null>;

const RETENTION_CONFIGS = ['cleanup.policy', 'retention.ms', 'retention.bytes'];

/** Undefined if the user may not describe them, and empty after any other error. */
async function readConfigs(admin: Admin, name: string): Promise<Configs | undefined> {
  const options = [...RETENTION_CONFIGS, 'sluice.queue.enable', MIRROR_CONFIG];
  const [described] = await admin.describeConfigs([{ type: 'topic', name, options }]).catch(recoverWith([]));
  if (described?.ok === false && described.error.code === 'TOPIC_AUTHORIZATION_FAILED') return undefined;
  return new Map(described?.ok === true ? described.entries.map((each) => [each.name, each.value]) : []);
}

function retentionOf(configs: Configs): Retention | null {
  const [policy, ms, bytes] = RETENTION_CONFIGS.map((option) => configs.get(option));
  if (typeof policy !== 'string') return null;
  return {
    compacts: policy.includes('compact'),
    deletes: policy.includes('delete'),
    ms: Number(ms ?? -1),
    bytes: Number(bytes ?? -1),
  };
}

export async function readTopic({ params, cluster }: Pick<ApiRequest, 'params' | 'cluster'>): Promise<TopicInfo> {
  const name = params['name']!;
  const response = await cluster.retrying(undefined, () => cluster.fetchMetadata([name]));
  const found = response.topics.find((topic) => topic.name === name);
  const code = found?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (found === undefined || code !== ErrorCode.NONE) throw permanentBrokerError(code, `topic ${name}`);
  return topicInfo(found, name);
}

function partitionsOf({ info, starts, ends, bytes }: TopicState): PartitionDetails[] {
  return info.partitions.map(({ partition, leader, replicas, inSync }) => ({
    partition,
    leader: leader < 0 ? null : leader,
    replicas,
    inSyncReplicas: inSync,
    startOffset: starts[partition]?.toString() ?? null,
    endOffset: ends[partition]?.toString() ?? null,
    bytes: bytes[partition] ?? null,
  }));
}

function consumersOf(name: string, { groups, stuckGroups }: ClusterSnapshot): TopicConsumer[] | undefined {
  if (groups === undefined) return undefined;
  return [...groups.values()].flatMap((group) => {
    if (!topicsOf(group).includes(name)) return [];
    return {
      group: group.id,
      state: group.state,
      ...(stuckGroups.has(group.id) && { isStuck: true }),
      ...totalLag(group.partitions.filter(({ topic }) => topic === name)),
    };
  });
}

async function createTopic({ body, admin, cluster }: ApiRequest): Promise<{ readonly name: string }> {
  const topic = newTopicOf(body);
  await admin.createTopic(topic);
  // The broker that the page asks next may not know the topic yet.
  await cluster.topic(topic.name).catch(recoverWith(undefined));
  return { name: topic.name };
}

function newTopicOf(body: unknown): CreateTopicRequest {
  const optional = { partitions: wholeNumber(1), replicationFactor: wholeNumber(1), configs: mapOf(text) };
  return checkedBody<CreateTopicRequest>(body, { name: text }, optional);
}

async function deleteTopic({ params, admin }: ApiRequest): Promise<Done> {
  await admin.deleteTopic(params['name']!);
  return {};
}

async function addPartitions({ params, body, admin }: ApiRequest): Promise<Done> {
  allOrThrow(await admin.createPartitions([{ name: params['name']!, count: countOf(body) }]));
  return {};
}

function countOf(body: unknown): number {
  return checkedBody<AddPartitionsRequest>(body, { count: wholeNumber(1) }, {}).count;
}

async function emptyTopic(request: ApiRequest): Promise<Done> {
  const deletions = previewedDeletions(await allRecordsOf(request), previewIn(request)?.offsets);
  allOrThrow(await request.admin.deleteRecords(deletions));
  return {};
}

async function allRecordsOf(request: ApiRequest) {
  const { name: topic, partitions } = await readTopic(request);
  return partitions.map(({ partition }) => ({ topic, partition, before: 'latest' as const }));
}
