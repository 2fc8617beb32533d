/** Configs of a group. Its own values override those of the broker, within limits that the broker sets. */
import type { BrokerConfig } from './broker-config.ts';
import { type BrokerOptionName, brokerOptions } from './broker-options.ts';
import { bool, int, list, type Option, parseValue, string } from './option.ts';

interface GroupOption {
  /** The broker option with the default. */
  readonly synonym: MillisecondOption;
  readonly min: MillisecondOption;
  readonly max: MillisecondOption;
}

type MillisecondOption = Extract<BrokerOptionName, `group.consumer.${string}.ms`>;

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
} as const satisfies Readonly<Record<string, GroupOption>>;

/** A config for group types that are not supported. */
interface UnservedOption {
  readonly option: Option;
  /** Kafka's broker option with the default. */
  readonly synonym: string | undefined;
}

const uniqueTags = {
  accepts: (text: string) => {
    const tags = text.split(',').map((tag) => tag.trim());
    return new Set(tags).size === tags.length;
  },
  allowed: 'a list without duplicates',
};

const unserved = (option: Option, synonym?: string): UnservedOption => ({ option, synonym });

/**
 * Configs of share and streams groups. They have no effect, but are validated with Kafka's default limits and stored,
 * for brokers that support these groups.
 */
const unservedOptions: Readonly<Record<string, UnservedOption>> = {
  'share.session.timeout.ms': unserved(
    int({ default: 45_000, min: 45_000, max: 60_000 }, 'Time without a heartbeat after which a member is removed.'),
    'group.share.session.timeout.ms',
  ),
  'share.heartbeat.interval.ms': unserved(
    int({ default: 5000, min: 5000, max: 15_000 }, 'Interval at which members send heartbeats.'),
    'group.share.heartbeat.interval.ms',
  ),
  'share.record.lock.duration.ms': unserved(
    int(
      { default: 30_000, min: 15_000, max: 60_000 },
      'How long a record is locked for the member that has acquired it.',
    ),
    'group.share.record.lock.duration.ms',
  ),
  'share.delivery.count.limit': unserved(
    int({ default: 5, min: 2, max: 10 }, 'Maximum number of times that a record is delivered.'),
    'group.share.delivery.count.limit',
  ),
  'share.partition.max.record.locks': unserved(
    int({ default: 2000, min: 100, max: 4000 }, 'Maximum number of locked records in a partition.'),
    'group.share.partition.max.record.locks',
  ),
  'share.auto.offset.reset': unserved(
    string(
      { default: 'latest', check: { accepts: isResetStrategy, allowed: 'latest, earliest, by_duration:<ISO 8601>' } },
      'Where a new group starts to read.',
    ),
  ),
  'share.isolation.level': unserved(
    string(
      { default: 'read_uncommitted', allowed: ['read_committed', 'read_uncommitted'] },
      'Whether records of open and aborted transactions are delivered.',
    ),
  ),
  'share.renew.acknowledge.enable': unserved(
    bool({ default: true }, 'Whether members can renew the lock of a record.'),
  ),
  'share.assignment.interval.ms': unserved(
    int({ default: 1000, min: 0, max: 15_000 }, 'Minimum time between two assignments.'),
    'group.share.assignment.interval.ms',
  ),
  'streams.session.timeout.ms': unserved(
    int({ default: 45_000, min: 45_000, max: 60_000 }, 'Time without a heartbeat after which a member is removed.'),
    'group.streams.session.timeout.ms',
  ),
  'streams.heartbeat.interval.ms': unserved(
    int({ default: 5000, min: 5000, max: 15_000 }, 'Interval at which members send heartbeats.'),
    'group.streams.heartbeat.interval.ms',
  ),
  'streams.num.standby.replicas': unserved(
    int({ default: 0, min: 0, max: 2 }, 'Number of standby replicas of each task.'),
    'group.streams.num.standby.replicas',
  ),
  'streams.initial.rebalance.delay.ms': unserved(
    int({ default: 3000, min: 0 }, 'How long a new group waits for more members before its first rebalance.'),
    'group.streams.initial.rebalance.delay.ms',
  ),
  'streams.assignment.interval.ms': unserved(
    int({ default: 1000, min: 0, max: 15_000 }, 'Minimum time between two assignments.'),
    'group.streams.assignment.interval.ms',
  ),
  'streams.assignor.name': unserved(
    string({ default: 'sticky', allowed: ['sticky'] }, 'Assignor of the tasks.'),
    'group.streams.assignors',
  ),
  'streams.rack.aware.assignment.tags': unserved(
    list(
      { default: '', mayBeEmpty: true, check: uniqueTags },
      'Tags of clients over which standby replicas are spread.',
    ),
    'group.streams.rack.aware.assignment.tags',
  ),
  'errors.deadletterqueue.topic.name': unserved(
    string(
      {
        default: '',
        check: { accepts: (text) => !text.startsWith('__'), allowed: 'a name that does not begin with __' },
      },
      'Topic for records that the group cannot process.',
    ),
  ),
  'errors.deadletterqueue.copy.record.enable': unserved(
    bool({ default: false }, 'Whether that topic gets a copy of the record, or only its topic, partition and offset.'),
  ),
};

function isResetStrategy(text: string): boolean {
  return /^(latest|earliest|by_duration:P(?=.)(\d+D)?(T(?=.)(\d+H)?(\d+M)?(\d+(\.\d{1,9})?S)?)?)$/.test(text);
}

export type GroupOptionName = keyof typeof groupOptions;
const servedOptionNames = Object.keys(groupOptions) as GroupOptionName[];
export const groupOptionNames: readonly string[] = [...servedOptionNames, ...Object.keys(unservedOptions)];

/** Returns the declaration of a config that is stored without effect. */
export function unservedGroupOption(name: string): UnservedOption | undefined {
  return Object.hasOwn(unservedOptions, name) ? unservedOptions[name] : undefined;
}

export function isGroupOption(name: string): name is GroupOptionName {
  return Object.hasOwn(groupOptions, name);
}

/** Returns the effective value. A value outside the current limits of the broker is replaced by the nearest limit. */
export function groupConfigValue(
  broker: BrokerConfig,
  own: ReadonlyMap<string, string>,
  name: GroupOptionName,
): number {
  const option = groupOptions[name];
  const value = own.get(name);
  if (value === undefined) return broker.get(option.synonym);
  return Math.min(broker.get(option.max), Math.max(broker.get(option.min), Number(value)));
}

/** Returns the first error in the values of a group, or undefined. */
export function validateGroupConfigs(broker: BrokerConfig, values: ReadonlyMap<string, string>): string | undefined {
  for (const [name, value] of values) {
    if (!isGroupOption(name)) {
      const problem = unservedProblem(name, value);
      if (problem !== undefined) return problem;
      continue;
    }
    const { synonym, min, max } = groupOptions[name];
    const parsed = parseValue(brokerOptions[synonym], value);
    if (!parsed.ok) return `${name}=${value}: not allowed; allowed: ${parsed.allowed}`;
    const [least, most] = [broker.get(min), broker.get(max)];
    const number = Number(value);
    if (number < least) return `${name}=${value}: allowed: at least ${min}, which is ${least}`;
    if (number > most) return `${name}=${value}: allowed: at most ${max}, which is ${most}`;
  }
  const sessionMs = groupConfigValue(broker, values, 'consumer.session.timeout.ms');
  const heartbeatMs = groupConfigValue(broker, values, 'consumer.heartbeat.interval.ms');
  if (sessionMs > heartbeatMs) return undefined;
  return `consumer.session.timeout.ms=${sessionMs}: allowed: more than consumer.heartbeat.interval.ms, which is ${heartbeatMs}`;
}

function unservedProblem(name: string, value: string): string | undefined {
  const known = unservedGroupOption(name);
  if (known === undefined) return `${name}: unknown group config; allowed: ${groupOptionNames.join(', ')}`;
  const parsed = parseValue(known.option, value);
  return parsed.ok ? undefined : `${name}=${value}: not allowed; allowed: ${parsed.allowed}`;
}
