/** Computes effective configs before and after a change, including changes that reset a config or alter its default. */
import type { ConfigChange, ConfigEntry, ConfigSource } from '../../../client/admin/configs.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { DEAD_LETTER_TOPIC_CONFIG } from '../../../common/config-names/queues.ts';
import { findTopicOption } from '../../../server/config/topic-options.ts';

export type Values = Readonly<Record<string, string>>;

export interface Transition {
  readonly before: Values;
  readonly after: Values;
}

/** Placeholder for the brokers' default retention when the user lacks permission to read it. */
export const UNKNOWN = 'unknown';
/** Placeholder for an unset dead-letter topic name, because the empty name turns dead letters off. */
export const DEFAULT_TOPIC = '(default)';

/**
 * `names` maps the changed resource's config names to keys in the result. Returns undefined if the configs cannot be
 * read.
 */
export async function readTransition(
  admin: Admin,
  change: ConfigChange,
  names: ReadonlyMap<string, string>,
): Promise<Transition | undefined> {
  const { type, set, append, subtract, remove } = change;
  // Describing the cluster-wide default returns only explicitly set configs, so describe one broker, which reports
  // every source of a value.
  const isClusterDefault = type === 'broker' && change.name === '';
  const isOneBroker = type === 'broker' && !isClusterDefault;
  const broker = isOneBroker ? change.name : String(availableBrokers(await admin.describeCluster())[0] ?? '');
  const resource = { type, name: type === 'broker' ? broker : change.name, options: [...names.keys()] };
  const [described] = await admin.describeConfigs([resource], { synonyms: true });
  if (described?.ok !== true) return undefined;
  const above: ConfigSource[] = isClusterDefault ? ['broker'] : [];
  const place = isClusterDefault ? 'all brokers' : (type as ConfigSource);
  const before: Record<string, string> = {};
  const after: Record<string, string> = {};
  for (const entry of described.entries) {
    const [key, config] = [entry.name, names.get(entry.name)];
    if (config === undefined) continue;
    const without = async (places: readonly ConfigSource[]): Promise<string> =>
      valueWithout(entry, places) ?? (config === 'retention.ms' ? await fallbackMs(admin, broker) : defaultOf(config));
    before[config] = normalized(wordsOf(await without(above)));
    const value = remove?.includes(key) ? await without([...above, place]) : (set?.[key] ?? before[config]);
    const removed = wordsOf(subtract?.[key]);
    after[config] = normalized(
      [...wordsOf(value), ...wordsOf(append?.[key])].filter((word) => !removed.includes(word)),
    );
  }
  return { before, after };
}

/** Brokers report no synonym for the default of a config that has no broker option. */
function defaultOf(config: string): string {
  if (config === DEAD_LETTER_TOPIC_CONFIG) return DEFAULT_TOPIC;
  return String(findTopicOption(config)?.default ?? '');
}

/** Brokers accept a boolean in any letter case. */
function normalized(words: readonly string[]): string {
  return words.join().replace(/^(true|false)$/i, (word) => word.toLowerCase());
}

/**
 * The value that applies if the sources in `places` do not set one. Undefined if it comes from log.retention.minutes or
 * log.retention.hours.
 */
function valueWithout({ value, source, synonyms }: ConfigEntry, places: readonly ConfigSource[]): string | undefined {
  if (value !== null && !places.includes(source)) return value;
  const found = synonyms.find((each) => !places.includes(each.source) && !/\.(minutes|hours)$/.test(each.name));
  return found?.value ?? undefined;
}

/** Brokers leave these two options out of the synonyms unless log.retention.ms is set. */
async function fallbackMs(admin: Admin, broker: string): Promise<string> {
  const unitsMs = { 'log.retention.minutes': 60_000, 'log.retention.hours': 3_600_000 };
  const [described] = await admin.describeConfigs([{ type: 'broker', name: broker, options: Object.keys(unitsMs) }]);
  for (const [name, unitMs] of Object.entries(unitsMs)) {
    const value = described?.ok ? described.entries.find((entry) => entry.name === name)?.value : undefined;
    if (value) return String(Number(value) * unitMs);
  }
  return UNKNOWN;
}

/** Returns each topic's config overrides, omitting topics whose configs the user cannot read. */
export async function readOverrides(
  admin: Admin,
  topics: readonly string[],
  options?: readonly string[],
): Promise<Map<string, Values>> {
  const outcomes = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name, options })));
  return new Map(
    outcomes.flatMap((outcome) => {
      if (!outcome.ok) return [];
      const entries = outcome.entries.filter(({ source }) => source === 'topic');
      return [[outcome.name, Object.fromEntries(entries.map(({ name, value }) => [name, value ?? '']))] as const];
    }),
  );
}

export function wordsOf(list = ''): string[] {
  return list.split(',').flatMap((word) => word.trim() || []);
}
