/** Group configs. A group's values override the broker's, within limits that the broker sets. */
import type { BrokerConfig } from './broker-config.ts';
import { type BrokerOptionName, type BrokerOptionValue, brokerOptions } from './broker-options.ts';
import { parseOffsetReset } from './offset-reset.ts';
import { bool, double, int, type Option, parseValue, string, type ValueOf } from './option.ts';

interface GroupOption {
  /** The broker option with the default. */
  readonly synonym: NumberOptionName;
  /** The broker options with the limits. Without them, the range of the default applies. */
  readonly min?: NumberOptionName;
  readonly max?: NumberOptionName;
}

type NumberOptionName = { [N in BrokerOptionName]: BrokerOptionValue<N> extends number ? N : never }[BrokerOptionName];

export const groupOptions = {
  'consumer.session.timeout.ms': {
    synonym: 'group.consumer.session.timeout.ms',
    min: 'group.consumer.min.session.timeout.ms',
    max: 'group.consumer.max.session.timeout.ms',
  },
  'consumer.heartbeat.interval.ms': {
    synonym: 'group.consumer.heartbeat.interval.ms',
    min: 'group.consumer.min.heartbeat.interval.ms',
    max: 'group.consumer.max.heartbeat.interval.ms',
  },
  'consumer.assignment.interval.ms': {
    synonym: 'group.consumer.assignment.interval.ms',
    min: 'group.consumer.min.assignment.interval.ms',
    max: 'group.consumer.max.assignment.interval.ms',
  },
  'share.session.timeout.ms': {
    synonym: 'group.share.session.timeout.ms',
    min: 'group.share.min.session.timeout.ms',
    max: 'group.share.max.session.timeout.ms',
  },
  'share.heartbeat.interval.ms': {
    synonym: 'group.share.heartbeat.interval.ms',
    min: 'group.share.min.heartbeat.interval.ms',
    max: 'group.share.max.heartbeat.interval.ms',
  },
  'share.assignment.interval.ms': {
    synonym: 'group.share.assignment.interval.ms',
    min: 'group.share.min.assignment.interval.ms',
    max: 'group.share.max.assignment.interval.ms',
  },
  'share.record.lock.duration.ms': {
    synonym: 'group.share.record.lock.duration.ms',
    min: 'group.share.min.record.lock.duration.ms',
    max: 'group.share.max.record.lock.duration.ms',
  },
  'share.delivery.count.limit': {
    synonym: 'group.share.delivery.count.limit',
    min: 'group.share.min.delivery.count.limit',
    max: 'group.share.max.delivery.count.limit',
  },
  'share.partition.max.record.locks': {
    synonym: 'group.share.partition.max.record.locks',
    min: 'group.share.min.partition.max.record.locks',
    max: 'group.share.max.partition.max.record.locks',
  },
  'streams.session.timeout.ms': {
    synonym: 'group.streams.session.timeout.ms',
    min: 'group.streams.min.session.timeout.ms',
    max: 'group.streams.max.session.timeout.ms',
  },
  'streams.heartbeat.interval.ms': {
    synonym: 'group.streams.heartbeat.interval.ms',
    min: 'group.streams.min.heartbeat.interval.ms',
    max: 'group.streams.max.heartbeat.interval.ms',
  },
  'streams.assignment.interval.ms': {
    synonym: 'group.streams.assignment.interval.ms',
    min: 'group.streams.min.assignment.interval.ms',
    max: 'group.streams.max.assignment.interval.ms',
  },
  'streams.initial.rebalance.delay.ms': { synonym: 'group.streams.initial.rebalance.delay.ms' },
  'streams.num.standby.replicas': {
    synonym: 'group.streams.num.standby.replicas',
    max: 'group.streams.max.standby.replicas',
  },
  'streams.num.warmup.replicas': {
    synonym: 'group.streams.num.warmup.replicas',
    max: 'group.streams.max.warmup.replicas',
  },
  'streams.task.offset.interval.ms': {
    synonym: 'group.streams.task.offset.interval.ms',
    min: 'group.streams.min.task.offset.interval.ms',
  },
  'streams.acceptable.recovery.lag': { synonym: 'group.streams.acceptable.recovery.lag' },
} as const satisfies Readonly<Record<string, GroupOption>>;

const DAY_MS = 86_400_000;

/** Configs whose default and limits do not depend on the broker. */
export const plainGroupOptions = {
  'share.auto.offset.reset': string(
    {
      default: 'latest',
      check: {
        accepts: (text) => parseOffsetReset(text) !== undefined,
        allowed: 'latest, earliest, by_duration:<ISO 8601>',
      },
    },
    'Initial offset for a new share group.',
  ),
  'share.isolation.level': string(
    { default: 'read_committed', allowed: ['read_committed', 'read_uncommitted'] },
    'Whether records of open and aborted transactions are delivered.',
  ),
  'share.renew.acknowledge.enable': bool({ default: true }, 'Whether members can renew the lock of a record.'),
  'sluice.share.retry.backoff.ms': int(
    { default: 0, min: 0, max: DAY_MS },
    "Backoff after a record's first failed delivery. If set to 0, the record is redelivered immediately, as in Kafka.",
  ),
  'sluice.share.retry.backoff.multiplier': double(
    { default: 2, min: 1, max: 100 },
    'Multiplier applied to the backoff after each additional failure.',
  ),
  'sluice.share.retry.backoff.max.ms': int(
    { default: 3_600_000, min: 0, max: DAY_MS },
    'Upper limit for the exponential backoff.',
  ),
  'sluice.share.order': string(
    { default: 'none', allowed: ['none', 'key'] },
    'If set to key, a record is delivered only after all earlier records with the same key are finished.',
  ),
  'sluice.queue.attempts': int(
    { default: null, min: 1, max: 100 },
    'Maximum number of attempts per job. Defaults to share.delivery.count.limit.',
  ),
  'sluice.queue.paused': bool({ default: false }, 'Whether job delivery to the group is paused.'),
  'sluice.queue.rate.max': int(
    { default: 0, min: 0, max: 1_000_000 },
    'Maximum number of jobs that a queue delivers to the group per sluice.queue.rate.ms. Set to 0 for no limit.',
  ),
  'sluice.queue.rate.ms': int(
    { default: 1000, min: 1, max: DAY_MS },
    'Time window for the sluice.queue.rate.max rate limit.',
  ),
  'errors.deadletterqueue.topic.name': string(
    {
      default: null,
      check: { accepts: (text) => !text.startsWith('__'), allowed: 'a name that does not begin with __' },
    },
    'Dead-letter topic for records that the group cannot process. If unset, records that reach the delivery limit go to dlq.GROUP. An explicit empty value discards them.',
  ),
  'errors.deadletterqueue.copy.record.enable': bool(
    { default: null },
    'Whether the dead-letter topic receives a copy of the record, or only its topic, partition and offset. If unset, only the default topic receives copies, unless the source topic is compacted.',
  ),
} as const;

type PlainGroupOptionName = keyof typeof plainGroupOptions;

/** Non-numeric configs that have no limits and take their default from a broker option. */
export const textGroupOptions: ReadonlyMap<string, { readonly option: Option; readonly synonym: BrokerOptionName }> =
  new Map([
    [
      'streams.assignor.name',
      {
        option: string({ default: 'sticky', allowed: ['sticky'] }, 'Task assignor for the streams group.'),
        synonym: 'group.streams.assignors',
      },
    ],
    [
      'streams.rack.aware.assignment.tags',
      {
        option: brokerOptions['group.streams.rack.aware.assignment.tags'],
        synonym: 'group.streams.rack.aware.assignment.tags',
      },
    ],
  ]);

export type GroupOptionName = keyof typeof groupOptions;
const servedOptionNames = Object.keys(groupOptions) as GroupOptionName[];
export const groupOptionNames: readonly string[] = [
  ...servedOptionNames,
  ...Object.keys(plainGroupOptions),
  ...textGroupOptions.keys(),
];

/** Returns the declaration of a config that does not depend on the broker. */
export function findPlainGroupOption(name: string): Option | undefined {
  return Object.hasOwn(plainGroupOptions, name) ? plainGroupOptions[name as PlainGroupOptionName] : undefined;
}

/** Returns the group's value, or the default if it is unset or only valid on another kind of broker. */
export function plainGroupValue<N extends PlainGroupOptionName>(
  own: ReadonlyMap<string, string>,
  name: N,
): ValueOf<(typeof plainGroupOptions)[N]> {
  const option: Option = plainGroupOptions[name];
  const text = own.get(name);
  let parsed = text === undefined ? undefined : parseValue(option, text);
  if (!parsed?.ok && option.default !== null) parsed = parseValue(option, option.default);
  return (parsed?.ok ? parsed.value : null) as ValueOf<(typeof plainGroupOptions)[N]>;
}

export function isGroupOption(name: string): name is GroupOptionName {
  return Object.hasOwn(groupOptions, name);
}

/** Returns the effective value, clamped to the broker's current limits. */
export function groupConfigValue(
  broker: BrokerConfig,
  own: ReadonlyMap<string, string>,
  name: GroupOptionName,
): number {
  const { synonym, min, max }: GroupOption = groupOptions[name];
  const value = own.get(name);
  if (value === undefined) return broker.get(synonym);
  const raised = min === undefined ? Number(value) : Math.max(broker.get(min), Number(value));
  return max === undefined ? raised : Math.min(broker.get(max), raised);
}

/** Returns the first error in the values of a group, or undefined. */
export function validateGroupConfigs(broker: BrokerConfig, values: ReadonlyMap<string, string>): string | undefined {
  for (const [name, value] of values) {
    if (!isGroupOption(name)) {
      const problem = plainProblem(name, value);
      if (problem !== undefined) return problem;
      continue;
    }
    const problem = numberProblem(broker, groupOptions[name], value);
    if (problem !== undefined) return `${name}=${value}: ${problem}`;
  }
  for (const type of ['consumer', 'share', 'streams'] as const) {
    const sessionMs = groupConfigValue(broker, values, `${type}.session.timeout.ms`);
    const heartbeatMs = groupConfigValue(broker, values, `${type}.heartbeat.interval.ms`);
    if (sessionMs > heartbeatMs) continue;
    return `${type}.session.timeout.ms=${sessionMs}: allowed: more than ${type}.heartbeat.interval.ms, which is ${heartbeatMs}`;
  }
  return undefined;
}

function numberProblem(broker: BrokerConfig, { synonym, min, max }: GroupOption, value: string): string | undefined {
  const option: Option = brokerOptions[synonym];
  // If the group config has its own limits, the range of the broker option does not apply.
  const parsed = parseValue(min === undefined ? option : { ...option, min: undefined, max: undefined }, value);
  if (!parsed.ok) return `invalid value; allowed: ${parsed.allowed}`;
  if (min !== undefined && Number(value) < broker.get(min))
    return `allowed: at least ${min}, which is ${broker.get(min)}`;
  if (max !== undefined && Number(value) > broker.get(max))
    return `allowed: at most ${max}, which is ${broker.get(max)}`;
  return undefined;
}

function plainProblem(name: string, value: string): string | undefined {
  const known = findPlainGroupOption(name) ?? textGroupOptions.get(name)?.option;
  if (known === undefined) return `${name}: unknown group config; allowed: ${groupOptionNames.join(', ')}`;
  const parsed = parseValue(known, value);
  return parsed.ok ? undefined : `${name}=${value}: invalid value; allowed: ${parsed.allowed}`;
}
