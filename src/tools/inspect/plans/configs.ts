/** Plans a config change by applying the rules in config-effects.ts to the cluster's current state. */

import type { ConfigChange } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { PartitionInfo } from '../../../client/cluster/metadata-cache.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { formatCount, formatCounted } from '../../../common/base/text/quantities.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { MIN_IN_SYNC } from '../../../server/config/min-isr.ts';
import { SYSTEM_TOPICS } from '../../../server/config/system-topics.ts';
import { topicSynonyms } from '../../../server/config/topic-options.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { brokersDeriveMinIsr } from '../cluster/min-isr.ts';
import { logDirectoriesOf } from '../cluster/replica-sizes.ts';
import {
  BROKER_CONFIGS,
  brokerEffects,
  type Effect,
  GROUP_CONFIGS,
  groupEffects,
  ignoredRetention,
  TOPIC_CONFIGS,
  topicEffects,
} from './config-effects.ts';
import { configHazard } from './config-hazard.ts';
import { readOverrides, readTransition, type Transition, wordsOf } from './config-transitions.ts';
import { readersOf, whoLosesData } from './data-loss.ts';
import { whoseWritesFail } from './lost-access.ts';
import { nameList } from './name-list.ts';
import type { Plan, Target } from './plan.ts';
import { topicIdentity } from './preview.ts';
import { rejectionOf } from './rejections.ts';
import { firstOffsetsWithin, type RetentionLoss, retentionTiming } from './retention-timing.ts';

interface AffectedTopic {
  readonly topic: string;
  readonly partitions: readonly TopicPartition[];
  readonly layout: readonly PartitionInfo[];
  readonly effects: readonly Effect[];
  readonly isTiered: boolean;
}

const MAX_SHOWN_TOPICS = 50;
const RETENTION_CONFIGS: ReadonlySet<string | undefined> = new Set([
  'retention.ms',
  'retention.bytes',
  'cleanup.policy',
]);
const UNKNOWN_EFFECT =
  'The current configs cannot be read, so it is unknown whether this deletes records or blocks clients.';

const sameName = (name: string) => [name, name] as const;
/** For each resource type, maps the potentially harmful configs to the names that the rules use. */
const RELEVANT: Readonly<Record<string, ReadonlyMap<string, string>>> = {
  topic: new Map(TOPIC_CONFIGS.map(sameName)),
  group: new Map(GROUP_CONFIGS.map(sameName)),
  broker: new Map<string, string>([
    ...TOPIC_CONFIGS.flatMap((name) => (name in topicSynonyms ? [[topicSynonyms[name]!, name] as const] : [])),
    ...BROKER_CONFIGS.map(sameName),
  ]),
};

/**
 * The plan has warnings only if the change may be harmful, or is ignored. Its action omits config values, which may be secrets. A script
 * turns off `countsRecords`, and gets the plan's hazard instead of a table of deleted records.
 */
export async function planConfigChange(
  cluster: Cluster,
  change: ConfigChange,
  { countsRecords = true } = {},
): Promise<Plan> {
  const action = actionOf(change);
  const { type, set, append, subtract, remove = [] } = change;
  const relevant = RELEVANT[type];
  const changed = [...Object.keys({ ...set, ...append, ...subtract }), ...remove];
  if (relevant === undefined || !changed.some((name) => relevant.has(name))) return { action };
  const admin = new Admin(cluster);
  const transition = await readTransition(admin, change, relevant).catch(recoverWith(undefined));
  const topics = transition && (await affectedTopics(cluster, change, transition).catch(recoverWith(undefined)));
  const validate = () => rejectionOf(admin.alterConfigs([change], { validateOnly: true }).then(allOrThrow));
  if (transition === undefined || topics === undefined) {
    const changesRetention = changed.some((name) => RETENTION_CONFIGS.has(relevant.get(name)));
    const mayDelete = changesRetention && (await validate()) === undefined;
    return { action, [mayDelete ? 'warnings' : 'consequences']: [UNKNOWN_EFFECT] };
  }
  const nowMs = cluster.dependencies.clock.wallMs();
  const ofNewTopics = type === 'broker' ? topicEffects({ ...transition, partitions: [], nowMs }) : [];
  const rules = [...topicRules(change, ofNewTopics, topics), ...otherRules(change, transition)];
  const ignored = ignoredLimits(change, transition);
  if (rules.length === 0) return { action, warnings: ignored };
  // A harmless change has no identity, so its confirmation is refused if it has become harmful.
  const identity = {
    ...(type === 'topic' && (await topicIdentity(cluster, [change.name]))),
    [`the effect on ${resourceOf(change)}`]: rules,
  };
  const refusal = await validate();
  if (refusal !== undefined) return { action, refusal };

  const losses = await lossesOf(cluster, topics);
  const rejections = topics.map(({ partitions, effects }) => {
    return { partitions, rejections: effects.flatMap(({ rejection }) => rejection ?? []) };
  });
  const readers =
    losses.length === 0
      ? undefined
      : await readersOf(
          cluster,
          losses.map(({ topic }) => topic),
        );
  const victims = await Promise.all([whoLosesData(cluster, losses, readers), whoseWritesFail(cluster, rejections)]);
  const warnings = [...rules, ...ignored, ...victims.flat(), ...internalTopicWarnings(topics)];
  const shrinking = topics.filter(({ effects }) => effects.some(deletesRecords));
  if (shrinking.length === 0 && !ofNewTopics.some(deletesRecords)) return { action, warnings, identity };
  const shown = shrinking.length > MAX_SHOWN_TOPICS ? ` (${MAX_SHOWN_TOPICS} are shown)` : '';
  const where = type === 'topic' ? change.name : `${formatCounted(shrinking.length, 'topic')}${shown}, and in new ones`;
  const plan = { action: `keep fewer records in ${where}`, warnings, identity };
  if (!countsRecords && readers !== undefined) {
    const hazard = await configHazard(cluster, shrinking, { losses, readers });
    if (hazard !== undefined) return { ...plan, hazard };
  }
  if (!countsRecords || shrinking.length === 0) return plan;
  const limits = shrinking.flatMap(({ effects }) => effects.filter(deletesRecords).map(({ loss }) => loss!));
  const isTimed = shown === '' && limits.every((each) => (each.olderThanMs ?? each.beyondBytes) !== undefined);
  const expired = losses.filter(({ cause }) => cause === 'retention');
  const timing = isTimed ? await retentionTiming(cluster, shrinking, { limits, losses: expired }) : undefined;
  return {
    ...plan,
    targets: await targetsOf(cluster, shrinking.slice(0, MAX_SHOWN_TOPICS), losses, timing?.deletedNow),
    consequences: timing?.sentences ?? [],
  };
}

/** Brokers accept this change, as Kafka's do, but no client could connect to undo it. Throws INVALID_CONFIG. */
export function checkNoLockout({ type, set }: ConfigChange): void {
  if (type !== 'broker' || !/^\s*[+-]?0+\s*$/.test(set?.['max.connections'] ?? '')) return;
  throw new SluiceError('INVALID_CONFIG', 'max.connections=0 would lock out every client, even after a restart', {
    remedy: 'To close one listener, set listener.name.LISTENER.max.connections=0.',
  });
}

function actionOf(change: ConfigChange): string {
  const { set, append, subtract, remove = [] } = change;
  const verbs = Object.entries({ change: Object.keys({ ...set, ...append, ...subtract }), reset: remove });
  const parts = verbs.flatMap(([verb, configs]) => (configs.length === 0 ? [] : `${verb} ${configs.join(', ')}`));
  return `${parts.join(' and ')} of ${resourceOf(change)}`;
}

function resourceOf({ type, name }: ConfigChange): string {
  return type === 'broker' && name === '' ? 'all brokers' : `${type} ${name}`;
}

function deletesRecords({ loss }: Effect): boolean {
  return loss?.summary !== undefined;
}

async function affectedTopics(
  cluster: Cluster,
  { type, name }: ConfigChange,
  { before, after }: Transition,
): Promise<AffectedTopic[]> {
  if (type === 'group') return [];
  const admin = new Admin(cluster);
  const all = type === 'topic' ? allOrThrow(await admin.describeTopics([name])) : await admin.listTopics();
  const names = all.map((topic) => topic.name);
  const overrides = type === 'topic' ? new Map([[name, {}]]) : await readOverrides(admin, names, TOPIC_CONFIGS);
  const derives = type === 'broker' && before[MIN_IN_SYNC] !== after[MIN_IN_SYNC] && (await brokersDeriveMinIsr(admin));
  const nowMs = cluster.dependencies.clock.wallMs();
  return all
    .flatMap(({ name: topic, partitions }) => {
      const own = overrides.get(topic);
      if (own === undefined) return [];
      const derivesMinIsr = derives && !(MIN_IN_SYNC in own);
      const state = { before: { ...before, ...own }, after: { ...after, ...own }, partitions, nowMs, derivesMinIsr };
      return {
        topic,
        partitions: partitions.map(({ partition }) => ({ topic, partition })),
        layout: partitions,
        effects: topicEffects(state),
        isTiered: (state.before as Transition['before'])['remote.storage.enable'] === 'true',
      };
    })
    .filter(({ effects }) => effects.length > 0)
    .sort((left, right) => (left.topic < right.topic ? -1 : 1));
}

function topicRules(change: ConfigChange, ofNewTopics: readonly Effect[], topics: readonly AffectedTopic[]): string[] {
  const byText = new Map<string, string[]>(ofNewTopics.map(({ text }) => [text, []]));
  for (const { topic, effects } of topics) for (const { text } of effects) byText.getOrInsert(text, []).push(topic);
  return [...byText].map(([text, names]) => {
    const listed = names.length === 0 ? '' : ` (${nameList(names)})`;
    return `In ${change.type === 'topic' ? resourceOf(change) : `topics that use the default${listed}`}, ${text}.`;
  });
}

function otherRules(change: ConfigChange, transition: Transition): string[] {
  if (change.type === 'group') return [...groupEffects(transition)].map((text) => `In ${resourceOf(change)}, ${text}.`);
  return [...brokerEffects(transition)].map((text) => `On ${resourceOf(change)}, ${text}.`);
}

/** A new policy also ends the limits that the change does not mention. */
function ignoredLimits({ type, name, set = {} }: ConfigChange, { before, after }: Transition): string[] {
  if (type !== 'topic') return [];
  const limits = wordsOf(before['cleanup.policy']).includes('delete') ? after : set;
  return ignoredRetention(`Topic ${name}`, { ...limits, 'cleanup.policy': after['cleanup.policy'] ?? 'delete' });
}

function internalTopicWarnings(topics: readonly AffectedTopic[]): string[] {
  return topics.flatMap(({ topic, effects }) => {
    const holds = SYSTEM_TOPICS.get(topic)?.holds;
    if (holds === undefined || !effects.some(({ blocksBrokers }) => blocksBrokers)) return [];
    return `This also applies to ${topic}, so brokers may be unable to store ${holds} for any client.`;
  });
}

async function lossesOf(cluster: Cluster, topics: readonly AffectedTopic[]): Promise<RetentionLoss[]> {
  const all = topics.flatMap(({ partitions, effects, isTiered }) =>
    effects.flatMap(({ loss }) =>
      loss === undefined ? [] : partitions.map((each) => ({ ...each, ...loss, isTiered })),
    ),
  );
  const byAge = new Map<number, typeof all>();
  for (const each of all) if (each.olderThanMs !== undefined) byAge.getOrInsert(each.olderThanMs, []).push(each);
  const losses: RetentionLoss[] = [];
  for (const [ageMs, own] of byAge) {
    const firstKept = await firstOffsetsWithin(cluster, own, ageMs);
    for (const each of own) losses.push({ ...each, before: firstKept.get(partitionName(each.topic, each.partition)) });
  }
  const sized = all.filter(({ beyondBytes }) => beyondBytes !== undefined);
  const sizes = await partitionSizes(cluster, [...new Set(sized.map(({ topic }) => topic))]);
  for (const each of all) {
    // The local size of a tiered partition does not reflect its total size.
    const bytes = each.isTiered ? undefined : sizes.get(partitionName(each.topic, each.partition));
    const fits = bytes !== undefined && each.beyondBytes !== undefined && bytes <= each.beyondBytes;
    if (each.olderThanMs === undefined && !fits) losses.push({ ...each, totalBytes: bytes });
  }
  return losses;
}

async function partitionSizes(cluster: Cluster, topics: readonly string[]): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  const directories = topics.length === 0 ? [] : await logDirectoriesOf(cluster, topics);
  for (const { topic, partition, bytes } of directories.flatMap(({ replicas }) => replicas)) {
    const name = partitionName(topic, partition);
    sizes.set(name, Math.max(bytes, sizes.get(name) ?? 0));
  }
  return sizes;
}

/** Record counts are based on offsets. Brokers delete whole segments, so some of these records may be kept longer. */
async function targetsOf(
  cluster: Cluster,
  topics: readonly AffectedTopic[],
  losses: readonly RetentionLoss[],
  deletedNow: ReadonlyMap<string, number> | undefined,
): Promise<Target[]> {
  const all = topics.flatMap(({ partitions }) => partitions);
  const rangeOf = await readLogRanges(cluster, all).catch(recoverWith(undefined));
  /** NaN while a partition is unavailable. */
  const count = (parts: readonly (TopicPartition & Pick<RetentionLoss, 'before'>)[]): number =>
    parts.reduce((sum, each) => {
      const { start = Number.NaN, end = Number.NaN } = rangeOf?.(each) ?? {};
      return sum + Math.max(0, Math.min(end, each.before ?? end) - start);
    }, 0);
  return topics.map(({ topic, partitions, effects }) => {
    const records = count(partitions);
    const older = count(losses.filter((each) => each.topic === topic && each.olderThanMs !== undefined));
    const amount = Number.isNaN(older) ? 'those' : `up to ${formatCount(older)}`;
    const deletes = effects
      .filter(deletesRecords)
      .map(({ loss }) => (loss!.olderThanMs === undefined ? loss!.summary : `${amount} ${loss!.summary}`));
    const now = deletedNow?.get(topic) ?? Number.NaN;
    const when = now === 0 ? ', but none now' : now < older ? `, but only up to ${formatCount(now)} now` : '';
    return { topic, records: Number.isNaN(records) ? null : records, deletes: deletes.join('; ') + when };
  });
}
