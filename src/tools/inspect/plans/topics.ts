/** Plans for creating and deleting topics, and for deleting records. See configs.ts for config changes. */
import { formatPartitions } from '../../../client/admin/availability.ts';
import type { DeleteRecordsRequest } from '../../../client/admin/partitions.ts';
import { isSluice } from '../../../client/cluster/broker-connection.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { partitionName } from '../../../common/base/units.ts';
import { SYSTEM_TOPICS } from '../../../server/config/system-topics.ts';
import { deletionProblem, topicPolicy } from '../../../server/state/topic-policy.ts';
import { allowedClusterOperations, allowedTopicOperations } from '../cluster/allowed-operations.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { ignoredRetention } from './config-effects.ts';
import { readOverrides, type Values, wordsOf } from './config-transitions.ts';
import { idsOf, readersOf, whoLosesData } from './data-loss.ts';
import { whoIsCutOff } from './lost-access.ts';
import { countedNames } from './name-list.ts';
import type { Plan } from './plan.ts';
import { topicIdentity, UNKNOWN_OFFSET } from './preview.ts';
import { withRejectedParts } from './rejections.ts';

const MAX_CHECKED_TOPICS = 100;

export function planTopicCreation(names: readonly string[], configs: Values = {}): Plan {
  return {
    action: `create ${names.length === 1 ? `the topic ${names[0]}` : formatCounted(names.length, 'topic')}`,
    warnings: ignoredRetention(names.length === 1 ? `Topic ${names[0]}` : 'Each topic', configs),
  };
}

export interface TopicDeletionPlan extends Plan {
  /** `records` counts offsets, and is null while a partition has no leader. */
  readonly targets: readonly { readonly name: string; readonly partitions: number; readonly records: number | null }[];
  /** One error for each topic that does not exist. */
  readonly errors: readonly SluiceError[];
}

export async function planTopicDeletion(cluster: Cluster, given: readonly string[]): Promise<TopicDeletionPlan> {
  const existing = new Map((await new Admin(cluster).listTopics()).map((topic) => [topic.name, topic]));
  const topics = [...new Set(given)].flatMap((name) => existing.get(name) ?? []);
  const names = topics.map(({ name }) => name);
  const all = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  );
  const [rangeOf, readers, missing, reasons] = await Promise.all([
    readLogRanges(cluster, all),
    readersOf(cluster, names),
    missingDeletePermission(cluster, names),
    whyUndeletable(cluster, names, [...existing.keys()]).catch(recoverWith([])),
  ]);
  const losses = all.map((each) => ({ ...each, cause: 'topicDeletion' as const }));
  const victims = await Promise.all([whoLosesData(cluster, losses, readers), whoIsCutOff(cluster, all, readers)]);
  const state = names.flatMap((name) => SYSTEM_TOPICS.get(name)?.holds ?? []);
  const loss = state.length === 0 ? '' : `, and lose ${state.join(', ')} of the whole cluster`;
  const plan = {
    action: `delete ${formatCounted(names.length, 'topic')} with all records${loss}`,
    targets: topics.map(({ name, partitions }) => {
      const ranges = partitions.flatMap(({ partition }) => rangeOf({ topic: name, partition }) ?? []);
      const records = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
      return { name, partitions: partitions.length, records: ranges.length === partitions.length ? records : null };
    }),
    consequences:
      readers.groups.length === 0 ? [] : [`The records are read by ${countedNames(idsOf(readers.groups), 'group')}.`],
    warnings: [...systemTopicWarnings(names), ...victims.flat()],
    // Brokers do not report whether a client has the Delete permission on the cluster.
    refusal: missing && `${missing} (unless you have Delete on the cluster)`,
    identity: Object.fromEntries(topics.map(({ name, id }) => [`topic ${name}`, id])),
    errors: given
      .filter((name) => !existing.has(name))
      .map(
        (name) =>
          new SluiceError(
            'UNKNOWN_TOPIC_OR_PARTITION',
            `there is no topic ${name}, or you lack permission to describe it`,
          ),
      ),
  };
  return withRejectedParts(plan, [...new Set(reasons)], { isAll: reasons.length === names.length });
}

/** Returns one reason for each topic that the brokers would not delete. */
async function whyUndeletable(cluster: Cluster, names: readonly string[], all: readonly string[]): Promise<string[]> {
  const admin = new Admin(cluster);
  if ((await allowedClusterOperations(cluster)).includes('describeConfigs')) {
    const name = String(availableBrokers(await admin.describeCluster())[0]);
    const [broker] = await admin.describeConfigs([{ type: 'broker', name, options: ['delete.topic.enable'] }]);
    if (broker?.ok && broker.entries[0]?.value === 'false') return names.map(() => 'delete.topic.enable is false');
  }
  if (!names.some((name) => SYSTEM_TOPICS.has(name))) return [];
  const configsOf = await readPolicyConfigs(cluster, all);
  const remaining = () => all.filter((name) => !names.includes(name));
  return names
    .filter((name) => configsOf.has(name))
    .flatMap((name) => deletionProblem(name, remaining, (topic) => configsOf.get(topic) ?? new Map()) ?? [])
    .map((problem) => problem.replace(/\.$/, ''));
}

/** Reads the configs that determine each topic's policy. Apache Kafka has no topic policies. */
async function readPolicyConfigs(cluster: Cluster, topics: readonly string[]) {
  const hasPolicies = isSluice(await cluster.connection('any'));
  const overrides = hasPolicies ? await readOverrides(new Admin(cluster), topics) : [];
  return new Map([...overrides].map(([topic, values]) => [topic, new Map(Object.entries(values))]));
}

/** The warnings of `planTopicDeletion` that need no request. */
export function systemTopicWarnings(names: readonly string[]): string[] {
  return [...new Set(names)].flatMap((name) => {
    const holds = SYSTEM_TOPICS.get(name)?.holds;
    return holds === undefined ? [] : `${name} holds ${holds} of the whole cluster, which are lost with it.`;
  });
}

export async function planRecordDeletion(cluster: Cluster, deletions: readonly DeleteRecordsRequest[]): Promise<Plan> {
  const topics = [...new Set(deletions.map(({ topic }) => topic))];
  const identity = await topicIdentity(cluster, topics);
  const [rangeOf, fixed, missing] = await Promise.all([
    readLogRanges(cluster, deletions),
    whyUntrimmable(cluster, topics).catch(recoverWith(new Map<string, string>())),
    missingDeletePermission(cluster, topics),
  ]);
  const isBeyondEnd = (each: DeleteRecordsRequest): boolean =>
    each.before !== 'latest' && each.before > (rangeOf(each)?.end ?? Number.POSITIVE_INFINITY);
  const isRejected = (each: DeleteRecordsRequest): boolean => fixed.has(each.topic) || isBeyondEnd(each);
  const beyond = deletions.filter(isBeyondEnd);
  const reasons = [
    ...fixed.values(),
    ...(beyond.length === 0 ? [] : [`the offset is beyond the end of ${formatPartitions(beyond)}`]),
  ];
  const targets = deletions.map(({ topic, partition, before }) => {
    const range = rangeOf({ topic, partition });
    const startOffset = range?.start ?? null;
    if (isRejected({ topic, partition, before }))
      return { topic, partition, startOffset, newStartOffset: startOffset, records: 0 };
    const newStartOffset = before === 'latest' ? (range?.end ?? null) : Number(before);
    const records = range === undefined ? null : Math.max(0, newStartOffset! - range.start);
    return { topic, partition, startOffset, newStartOffset, records };
  });
  const isAll = deletions.every((each) => each.before === 'latest' || Number(each.before) === rangeOf(each)?.end);
  const total = targets.reduce((sum, { records }) => sum + (records ?? 0), 0);
  const losses = targets
    .filter(({ records }) => records !== 0)
    .map(({ topic, partition, newStartOffset }) => {
      return { topic, partition, before: newStartOffset ?? undefined, cause: 'recordDeletion' as const };
    });
  const plan = {
    action: `delete ${isAll ? 'all' : 'the oldest'} records of ${formatCounted(deletions.length, 'partition')}`,
    targets,
    consequences: [
      // After compaction or transactions, a log has fewer records than offsets.
      targets.some(({ records }) => records === null)
        ? 'The number of records is unknown.'
        : `That is up to ${formatCounted(total, 'record')}.`,
      'The partitions and their configuration are kept.',
    ],
    warnings: await whoLosesData(cluster, losses),
    refusal: missing,
    identity,
    offsets: Object.fromEntries(
      deletions.map((each) => [partitionName(each.topic, each.partition), rangeOf(each)?.end ?? UNKNOWN_OFFSET]),
    ),
  };
  return withRejectedParts(plan, reasons, { isAll: deletions.every(isRejected) });
}

/** Replaces `latest` with the end offsets in the preview, so that records that have arrived since are kept. */
export function previewedDeletions(
  deletions: readonly DeleteRecordsRequest[],
  offsets: Plan['offsets'],
): readonly DeleteRecordsRequest[] {
  if (offsets === undefined) return deletions;
  return deletions.flatMap((each) => {
    const end = offsets[partitionName(each.topic, each.partition)];
    if (end === undefined) return [];
    return each.before === 'latest' && end !== UNKNOWN_OFFSET ? { ...each, before: BigInt(end) } : each;
  });
}

/** Maps each topic whose records cannot be deleted to the reason. Omits topics whose configs the user cannot read. */
async function whyUntrimmable(cluster: Cluster, topics: readonly string[]): Promise<Map<string, string>> {
  const [described, configsOf] = await Promise.all([
    new Admin(cluster).describeConfigs(topics.map((name) => ({ type: 'topic', name, options: ['cleanup.policy'] }))),
    readPolicyConfigs(cluster, topics),
  ]);
  const reasons = new Map<string, string>();
  for (const each of described) {
    const { name } = each;
    if (each.ok && !wordsOf(each.entries[0]?.value ?? 'delete').includes('delete'))
      reasons.set(name, `the cleanup.policy of ${name} does not include delete`);
    else if (configsOf.has(name) && topicPolicy(name, configsOf.get(name)).rejectsTrimming)
      reasons.set(name, `${name} is internal, read-only or being restored`);
  }
  return reasons;
}

/** Brokers have no dry run for deletions, so check the permission instead. */
async function missingDeletePermission(cluster: Cluster, topics: readonly string[]): Promise<string | undefined> {
  const denied: string[] = [];
  for (const topic of [...new Set(topics)].slice(0, MAX_CHECKED_TOPICS)) {
    const allowed = await allowedTopicOperations(cluster, topic).catch(recoverWith(undefined));
    // Brokers before Kafka 2.3 do not report authorized operations.
    if (allowed !== undefined && allowed.length > 0 && !allowed.includes('delete')) denied.push(topic);
  }
  return denied.length === 0 ? undefined : `you lack the Delete permission on ${denied.join(', ')}`;
}
