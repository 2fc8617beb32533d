/** Decides which configs a mirrored topic gets. */
import { alterConfigs, type ConfigChange, type ConfigEntry, describeConfigs } from '../../../client/admin/configs.ts';
import type { MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { DELAYED_DELIVERY_CONFIG, QUEUE_CONFIG } from '../../../common/config-names/queues.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { inChunks } from '../../backup/job.ts';
import { MIRROR_CONFIG, type MirroredTopic, parseStored } from '../../config/mirrors.ts';
import { parseValue } from '../../config/option.ts';
import { findTopicOption } from '../../config/topic-options.ts';
import { topicConfigsOf } from '../../metadata/image.ts';
import { is } from '../../state/config-policies.ts';
import { configRules } from '../../state/sluice-state.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { failuresOf, hasCode, isDenied, MAX_PER_REQUEST, type Problems, problemOf } from './problems.ts';

type Entry = Pick<ConfigEntry, 'name' | 'value' | 'source'>;

export interface WantedConfigs {
  readonly set: Readonly<Record<string, string>>;
  /** Substitutes for values that the source does not expose, unless an operator has set a local value. */
  readonly fallbacks: Readonly<Record<string, string>>;
  /** Configs that the source reports as not overridden on the topic. */
  readonly unset: readonly string[];
  /** Configs that this cluster does not recognize, or whose values are invalid here. */
  readonly skipped: readonly string[];
  /** The mirror enables tiered storage, but this topic does not support it. */
  readonly isUntiered?: boolean;
}

const TIERING = 'remote.storage.enable';
const KEEPS_EVERYTHING = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };

export function wantedConfigs(
  topic: string,
  entries: readonly Entry[],
  overrides: Readonly<Record<string, string>>,
): WantedConfigs {
  const set: Record<string, string> = {};
  const unset: string[] = [];
  const skipped: string[] = [];
  for (const { name, value, source } of entries) {
    const { isMirrored, decidesRecords, isOfFiles } = configRules(name);
    if (!isMirrored || (topic === SCHEMAS_TOPIC && name !== 'max.message.bytes')) continue;
    const option = findTopicOption(name);
    if (source !== 'topic' && !decidesRecords) {
      if (source !== 'unknown' && !isOfFiles && !Object.hasOwn(overrides, name)) unset.push(name);
    } else if (value !== null && option !== undefined && parseValue(option, value).ok) set[name] = value;
    else skipped.push(name);
  }
  if (topic === SCHEMAS_TOPIC) return { set: { ...set, 'cleanup.policy': 'compact' }, fallbacks: {}, unset, skipped };
  // If the policy is unknown, the topic may be compacted, in which case the source ignores its retention settings.
  if (set['cleanup.policy'] === undefined) for (const name of Object.keys(KEEPS_EVERYTHING)) delete set[name];
  Object.assign(set, overrides);
  const isUntiered = is(set[TIERING], 'true') && !canBeTiered(set);
  if (isUntiered) delete set[TIERING];
  for (const unit of ['ms', 'bytes']) {
    // One override applies to all of a mirror's topics, but local retention must not exceed a topic's total retention.
    const [local, total] = [`local.retention.${unit}`, Number(set[`retention.${unit}`])];
    if (total >= 0 && Number(set[local]) > total) set[local] = '-2';
  }
  const fallbacks = Object.fromEntries(Object.entries(KEEPS_EVERYTHING).filter(([name]) => set[name] === undefined));
  return { set, fallbacks, unset, skipped, ...(isUntiered && { isUntiered }) };
}

/** A queue that does not set delayed delivery explicitly enables it with its first delayed job. */
function canBeTiered(configs: Readonly<Record<string, string>>): boolean {
  const mayDelay = is(configs[DELAYED_DELIVERY_CONFIG] ?? configs[QUEUE_CONFIG], 'true');
  return !mayDelay && !configs['cleanup.policy']?.includes('compact');
}

export function configChange(name: string, wanted: WantedConfigs, own: ReadonlyMap<string, string>): ConfigChange[] {
  const local = new Set(parseStored<MirroredTopic>(own.get(MIRROR_CONFIG))?.localConfigs);
  const set = [
    ...Object.entries(wanted.fallbacks).filter(([key]) => !own.has(key)),
    ...Object.entries(wanted.set).filter(([key, value]) => own.get(key) !== value && !local.has(key)),
  ];
  const remove = wanted.unset.filter((key) => own.has(key) && !local.has(key));
  return set.length + remove.length === 0 ? [] : [{ type: 'topic', name, set: Object.fromEntries(set), remove }];
}

/**
 * Each topic appears in exactly one of the three results. A service without DescribeConfigs is treated as exposing no
 * configs.
 */
export async function readConfigs({ source, signal, mirror, clock }: MirrorJob, topics: readonly { name: string }[]) {
  const wanted = new Map<string, WantedConfigs>();
  const denied: MirrorProblem[] = [];
  const failed: MirrorProblem[] = [];
  for (const chunk of inChunks(topics, MAX_PER_REQUEST)) {
    const resources = chunk.map(({ name }) => ({ type: 'topic' as const, name }));
    const outcomes = await describeConfigs(source, resources, { signal }).catch((error: unknown) => {
      if (!hasCode(error, 'UNSUPPORTED_VERSION')) throw error;
      return resources.map((each) => ({ ...each, entries: [], ok: true as const }));
    });
    await TurnBudget.of(clock).map('reading the configs of a mirror', outcomes, (each) => {
      if (each.ok || hasCode(each.error, 'UNSUPPORTED_VERSION', 'INVALID_REQUEST', 'POLICY_VIOLATION'))
        wanted.set(each.name, wantedConfigs(each.name, each.entries, mirror.configs));
      else if (isDenied(each.error)) denied.push(missingPermission(each.name, 'DescribeConfigs'));
      else failed.push(problemOf(each.name, each.error));
    });
  }
  return { wanted, denied, failed };
}

export function missingPermission(topic: string, operation: string): MirrorProblem {
  const other = topic === SCHEMAS_TOPIC ? 'use --from-registry or --no-schemas' : 'exclude the topic with --exclude';
  const message = `the mirror's user lacks ${operation} permission on topic ${topic}`;
  return { subject: topic, message, remedy: `Grant the permission on the source cluster, or ${other}.` };
}

export async function configChanges(job: MirrorJob, topics: readonly LocalTopic[]) {
  const { wanted, denied, failed } = await readConfigs(job, topics);
  const changes = await TurnBudget.of(job.clock).map('comparing the configs of a mirror', wanted, ([name, configs]) =>
    configChange(name, configs, topicConfigsOf(job.image(), name)),
  );
  return { changes: changes.flat(), problems: [...denied, ...failed] };
}

export async function followConfigs(job: MirrorJob, topics: readonly LocalTopic[]): Promise<Problems> {
  const { changes, problems } = await configChanges(job, topics);
  for (const chunk of inChunks(changes, MAX_PER_REQUEST)) {
    const mirrored = chunk.filter(({ name }) => job.store.topic(name)?.state?.mirrorId === job.mirror.id);
    problems.push(...failuresOf(await alterConfigs(job.local, mirrored, { signal: job.signal })));
  }
  return problems;
}
