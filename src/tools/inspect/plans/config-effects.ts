/** Pure functions that describe how a config change affects the records and clients of a topic, group or broker. */

import type { PartitionInfo } from '../../../client/cluster/metadata-cache.ts';
import { formatBytes, formatCount, formatExactDuration } from '../../../common/base/text/quantities.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { DEAD_LETTER_TOPIC_CONFIG } from '../../../common/config-names/queues.ts';
import { BATCH_HEADER_BYTES } from '../../../common/records/batch.ts';
import { inheritedMinIsr, MIN_IN_SYNC, type MinIsrSetting, minIsrOf } from '../../../server/config/min-isr.ts';
import type { TopicOptionName } from '../../../server/config/topic-options.ts';
import { DEFAULT_TOPIC, type Transition, UNKNOWN, type Values, wordsOf } from './config-transitions.ts';
import type { LossCause } from './data-loss.ts';
import type { Rejection } from './lost-access.ts';

export interface Effect {
  /** Completes the sentence "In topic orders, ...". */
  readonly text: string;
  readonly loss?: EffectLoss;
  readonly rejection?: Rejection;
  /** Whether it also applies to the records that brokers write to internal topics. */
  readonly blocksBrokers?: boolean;
}

export interface EffectLoss {
  readonly cause: LossCause;
  /**
   * Shown in the table of deleted records, for example `all but the newest of each key`. Undefined if records are lost
   * only after a failure.
   */
  readonly summary?: string;
  /** Without these limits, any record may be lost. */
  readonly olderThanMs?: number;
  readonly beyondBytes?: number;
  /** Only the records that have left the brokers' disks are lost. */
  readonly isTierOnly?: boolean;
  /** Compaction spares records younger than `minAgeMs`, and the active segment until it has one older than `maxAgeMs`. */
  readonly compacts?: { readonly minAgeMs: number; readonly maxAgeMs: number };
}

interface TopicState extends Transition {
  readonly partitions: readonly PartitionInfo[];
  readonly nowMs: Timestamp;
  /** Whether a `min.insync.replicas` of 1 comes from the brokers, and leaves their derived minimum in effect. */
  readonly derivesMinIsr?: boolean;
}

const FIELDS = ['key', 'value'] as const;
const NO_LIMIT = Number.POSITIVE_INFINITY;
const LARGEST_LONG = 2 ** 63;

/** The topic configs that `topicEffects` reads. */
export const TOPIC_CONFIGS = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'remote.storage.enable',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'segment.bytes',
  'max.decompressed.message.bytes',
  'compression.type',
  'message.timestamp.type',
  'message.timestamp.before.max.ms',
  'message.timestamp.after.max.ms',
  'min.insync.replicas',
  'unclean.leader.election.enable',
  'errors.deadletterqueue.group.enable',
  'sluice.queue.enable',
  'sluice.queue.max.jobs',
  'sluice.queue.keep.finished.jobs',
  'sluice.queue.keep.finished.ms',
  ...FIELDS.flatMap(
    (field) =>
      [
        `confluent.${field}.schema.validation`,
        `confluent.${field}.subject.name.strategy`,
        `sluice.${field}.schema.payload.validation`,
      ] as const,
  ),
] as const satisfies readonly TopicOptionName[];

export function topicEffects(state: TopicState): Effect[] {
  const rules = [retention, compaction, recordFormat, timestamps, schemas, replication, queue];
  return rules.flatMap((rule) => [...rule(state)]);
}

function* retention(state: Transition): Generator<Effect> {
  const limit = (config: string) => (values: Values) => (has(values, 'delete') ? limitOf(values[config]) : NO_LIMIT);
  const age = lowered(state, limit('retention.ms'), formatExactDuration);
  if (age) {
    const loss = { cause: 'retention', summary: `older than ${age.text}`, olderThanMs: age.limit } as const;
    yield { text: `records older than ${age.text} will be deleted ${age.was}`, loss };
  }
  const size = lowered(state, limit('retention.bytes'), formatBytes);
  if (size) {
    const beyond = `beyond ${size.text} in a partition`;
    const loss = { cause: 'retention', summary: `the oldest ${beyond}`, beyondBytes: size.limit } as const;
    yield { text: `the oldest records ${beyond} will be deleted ${size.was}`, loss };
  }
  if (state.after['retention.ms'] === UNKNOWN && has(state.after, 'delete')) {
    const loss = { cause: 'retention', summary: "those older than the brokers' default" } as const;
    yield {
      text: "records older than the brokers' default retention, which you lack permission to read, will be deleted",
      loss,
    };
  }
  if (turnsOff(state, 'remote.storage.enable')) {
    const loss = { cause: 'retention', summary: 'those that are only in tiered storage', isTierOnly: true } as const;
    yield { text: 'records that are only in tiered storage will be deleted', loss };
  }
}

/** Brokers accept a retention limit for every topic, but enforce it only with the `delete` policy. Returns sentences. */
export function ignoredRetention(subject: string, values: Values): string[] {
  const policy = values['cleanup.policy'];
  if (policy === undefined || has(values, 'delete')) return [];
  const remedy = `To enforce it, set cleanup.policy to ${[...wordsOf(policy), 'delete'].join()}.`;
  return ['retention.ms', 'retention.bytes']
    .filter((config) => limitOf(values[config]) < NO_LIMIT)
    .map((config) => `${subject} ignores ${config}, because its cleanup.policy is ${policy || 'empty'}. ${remedy}`);
}

function* compaction(state: Transition): Generator<Effect> {
  if (!has(state.after, 'compact')) return;
  const loss = (summary: string, minAgeMs = 0): EffectLoss => {
    const compacts = {
      minAgeMs: Math.max(minAgeMs, limitOf(state.after['min.compaction.lag.ms'] || '0')),
      maxAgeMs: limitOf(state.after['max.compaction.lag.ms']),
    };
    return { cause: 'compaction', summary, compacts };
  };
  if (!has(state.before, 'compact')) {
    yield {
      text: 'all but the newest record of each key will be deleted',
      loss: loss('all but the newest of each key'),
    };
    yield {
      text: 'records without a key will be deleted, and producers can no longer write them',
      loss: loss('all without a key'),
      rejection: { reason: 'had no key', rejects: (record) => record.schemas.key === null },
    };
    return;
  }
  const tombstones = lowered(state, limitIn('delete.retention.ms'), formatExactDuration);
  if (tombstones) {
    const text = `tombstones will be deleted after ${tombstones.text} ${tombstones.was}, so slower consumers miss deletions`;
    yield { text, loss: loss(`tombstones older than ${tombstones.text}`, tombstones.limit) };
  }
  const lag = lowered(state, limitIn('min.compaction.lag.ms'), formatExactDuration);
  if (lag) {
    const text = `superseded records will be deleted after ${lag.text} ${lag.was}`;
    yield { text, loss: loss(`superseded records older than ${lag.text}`) };
  }
}

function* recordFormat(state: Transition): Generator<Effect> {
  // A batch must fit in a segment. The minimum segment size is only a few bytes below the default batch limit, which
  // does not merit a warning.
  const batchLimit = (values: Values): number =>
    Math.min(limitOf(values['max.message.bytes']), limitOf(values['segment.bytes']) + BATCH_HEADER_BYTES);
  const batch = lowered(state, batchLimit, formatBytes);
  if (batch) {
    yield {
      text: `producers can no longer write batches larger than ${batch.text} ${batch.was}`,
      rejection: { reason: 'came in larger batches', rejects: ({ batchBytes }) => batchBytes > batch.limit },
      blocksBrokers: true,
    };
  }
  const record = lowered(state, limitIn('max.decompressed.message.bytes'), formatBytes);
  if (record)
    yield { text: `producers can no longer write compressed records larger than ${record.text} ${record.was}` };
  if (becomes(state, 'compression.type', 'zstd'))
    yield { text: 'consumers without zstd support, such as KafkaJS by default, can no longer read new records' };
}

function* timestamps(state: TopicState): Generator<Effect> {
  if (becomes(state, 'message.timestamp.type', 'LogAppendTime'))
    yield { text: "new records lose their producer's timestamp, which the broker overwrites" };
  for (const [side, where] of Object.entries({ before: 'past', after: 'future' })) {
    const limit = (values: Values): number =>
      values['message.timestamp.type'] === 'LogAppendTime'
        ? NO_LIMIT
        : limitOf(values[`message.timestamp.${side}.max.ms`]);
    const skew = lowered(state, limit, formatExactDuration);
    if (!skew) continue;
    yield {
      text: `producers can no longer write timestamps more than ${skew.text} in the ${where} ${skew.was}`,
      // An old timestamp proves nothing, because the record may have been written long ago.
      ...(side === 'after' && {
        rejection: {
          reason: 'had such a timestamp',
          rejects: ({ timestamp }) => timestamp - state.nowMs > skew.limit,
        },
      }),
    };
  }
}

function* schemas(state: Transition): Generator<Effect> {
  for (const field of FIELDS) {
    if (!requiresSchema(state.after, field)) continue;
    if (!requiresSchema(state.before, field)) {
      yield {
        text: `producers can no longer write a ${field} without a schema that is registered for the topic`,
        rejection: { reason: `had no ${field} schema`, rejects: (record) => record.schemas[field] === undefined },
      };
    } else if (strategyOf(state.before, field) !== strategyOf(state.after, field)) {
      const subject = `the subject that ${strategyOf(state.after, field)} selects`;
      yield { text: `producers can no longer write a ${field} whose schema is not in ${subject}` };
    }
    if (becomes(state, `sluice.${field}.schema.payload.validation`, 'true'))
      yield { text: `producers can no longer write a ${field} that does not match its schema` };
  }
}

function* replication(state: TopicState): Generator<Effect> {
  if (becomes(state, 'unclean.leader.election.enable', 'true')) {
    const when = state.partitions.some(({ leader }) => leader < 0)
      ? 'of the offline partitions'
      : 'when no in-sync replica is available';
    const text = `an out-of-sync replica can become the leader ${when}, which loses the acknowledged records that it does not have`;
    yield { text, loss: { cause: 'replicaLoss' } };
  }
  const minIsr = (values: Values): MinIsrSetting =>
    inheritedMinIsr(Number(values[MIN_IN_SYNC] || 1), state.derivesMinIsr === true);
  const [before, after] = [minIsr(state.before), minIsr(state.after)];
  const changed = state.partitions
    .map(({ replicas: { length }, inSync }) => {
      return { replicas: length, inSync: inSync.length, from: minIsrOf(before, length), to: minIsrOf(after, length) };
    })
    .filter(({ from, to }) => from !== to);
  const stalls = 'producers with acks=all can no longer write, and consumers can no longer read new records';
  if (changed.some(({ from, to, inSync }) => to > from && to > inSync))
    yield { text: `too few replicas are in sync for min.insync.replicas=${after}, so ${stalls}`, blocksBrokers: true };
  else if (changed.some(({ from, to, replicas }) => to > from && to === replicas))
    yield { text: `all replicas must be in sync, so while any of their brokers is down, ${stalls}` };
  if (changed.some(({ to }) => to === 1))
    yield {
      text: 'a write can be acknowledged by a single replica, so one disk failure can lose acknowledged records',
    };
}

function* queue(state: Transition): Generator<Effect> {
  if (turnsOff(state, 'errors.deadletterqueue.group.enable'))
    yield { text: 'queues and share groups can no longer write their dead letters' };
  if (state.before['sluice.queue.enable'] !== 'true') return;
  const jobs = lowered(state, limitIn('sluice.queue.max.jobs'), formatCount);
  if (jobs)
    yield {
      text: `producers can no longer write jobs with an ID once a partition holds ${jobs.text} jobs ${jobs.was}`,
    };
  const count = lowered(state, limitIn('sluice.queue.keep.finished.jobs'), formatCount);
  if (count) yield { text: `all but the last ${count.text} finished jobs lose their results ${count.was}` };
  const age = lowered(state, limitIn('sluice.queue.keep.finished.ms'), formatExactDuration);
  if (age) yield { text: `finished jobs lose their results after ${age.text} ${age.was}` };
}

const COPIES_RECORD_CONFIG = 'errors.deadletterqueue.copy.record.enable';
export const GROUP_CONFIGS = ['sluice.queue.paused', DEAD_LETTER_TOPIC_CONFIG, COPIES_RECORD_CONFIG];

export function* groupEffects(state: Transition): Generator<string> {
  if (becomes(state, 'sluice.queue.paused', 'true')) yield 'workers can no longer read jobs until the group is resumed';
  if (becomes(state, DEAD_LETTER_TOPIC_CONFIG, '')) yield 'jobs that fail permanently are lost, without a dead letter';
  else if (copiesRecords(state.before) && !copiesRecords(state.after))
    yield "new dead letters lose the job's key and value";
}

function copiesRecords(values: Values): boolean {
  const copies = values[COPIES_RECORD_CONFIG];
  return copies ? copies === 'true' : values[DEAD_LETTER_TOPIC_CONFIG] === DEFAULT_TOPIC;
}

const CONNECTION_LIMITS = { 'max.connections': 'per broker', 'max.connections.per.ip': 'per address' };
const CONNECTION_LISTS = { listeners: 'a removed listener', 'sasl.enabled.mechanisms': 'a removed SASL mechanism' };
export const BROKER_CONFIGS = [...Object.keys(CONNECTION_LIMITS), ...Object.keys(CONNECTION_LISTS)];

export function* brokerEffects(state: Transition): Generator<string> {
  for (const [config, scope] of Object.entries(CONNECTION_LIMITS)) {
    const limit = lowered(state, limitIn(config), formatCount);
    if (limit) yield `clients beyond ${limit.text} connections ${scope} can no longer connect ${limit.was}`;
  }
  for (const [config, what] of Object.entries(CONNECTION_LISTS)) {
    const removed = wordsOf(state.before[config]).filter((word) => !wordsOf(state.after[config]).includes(word));
    if (removed.length > 0) yield `clients that use ${what} (${removed.join(', ')}) can no longer connect`;
  }
}

export function requiresSchema(values: Values, field: 'key' | 'value'): boolean {
  const switches = [`confluent.${field}.schema.validation`, `sluice.${field}.schema.payload.validation`];
  return switches.some((config) => values[config] === 'true');
}

/** The class name without its package. */
export function strategyOf(values: Values, field: 'key' | 'value'): string {
  return values[`confluent.${field}.subject.name.strategy`]?.split('.').at(-1) ?? 'TopicNameStrategy';
}

function lowered({ before, after }: Transition, read: (values: Values) => number, format: (limit: number) => string) {
  const [old, limit] = [read(before), read(after)];
  if (limit >= old) return undefined;
  return { limit, text: format(limit), was: `(before: ${Number.isFinite(old) ? format(old) : 'no limit'})` };
}

function limitIn(config: string): (values: Values) => number {
  return (values) => limitOf(values[config]);
}

function limitOf(text = ''): number {
  const limit = text === '' ? -1 : Number(text);
  return limit >= 0 && limit < LARGEST_LONG ? limit : NO_LIMIT;
}

function has(values: Values, policy: 'delete' | 'compact'): boolean {
  return wordsOf(values['cleanup.policy']).includes(policy);
}

function becomes({ before, after }: Transition, config: string, value: string): boolean {
  return after[config] === value && before[config] !== value;
}

function turnsOff({ before, after }: Transition, config: string): boolean {
  return before[config] === 'true' && after[config] !== 'true';
}
