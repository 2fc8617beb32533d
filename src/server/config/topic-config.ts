/** A topic's configuration. Its own values override the broker's. */

import { SluiceError } from '../../common/base/errors.ts';
import { QUEUE_CONFIG, takesDeadLetters } from '../../common/config-names/queues.ts';
import { ATTACHMENT_CONFIG, attachedTopicProblem } from './attachment.ts';
import type { BrokerConfig } from './broker-config.ts';
import type { BrokerOptionName } from './broker-options.ts';
import { rejectionOf } from './effect.ts';
import { unknownTopicOptionError } from './hints.ts';
import { derivesMinIsr, inheritedMinIsr, MIN_IN_SYNC, type MinIsrSetting } from './min-isr.ts';
import { canonicalText, numberText, type Option, type OptionValue, parseValue } from './option.ts';
import { isTieredStorageEnabled, localRetentionProblem } from './tiered-storage.ts';
import {
  findTopicOption,
  type TopicOptionName,
  type TopicOptionValue,
  topicOptions,
  topicSynonyms,
} from './topic-options.ts';

export interface TopicConfig {
  /** The effective value: from the topic, the broker, or the default. */
  get<N extends TopicOptionName>(name: N): TopicOptionValue<N>;
  /** The effective value as text, formatted like Kafka's. Null if unset. */
  text(name: TopicOptionName): string | null;
  /** The minimum ISR that this broker enforces. Unlike `get`, it takes the derived default into account. */
  minIsr(): MinIsrSetting;
  /** The topic's own values. */
  readonly overrides: ReadonlyMap<string, string>;
}

/**
 * Creates the configuration of a topic. Its values were checked when they were set, so an invalid one means damaged
 * metadata: SluiceError INVALID_TOPIC_CONFIG. Unknown names are ignored.
 */
export function resolveTopicConfig(broker: BrokerConfig, overrides: ReadonlyMap<string, string>): TopicConfig {
  const cache = new Map<TopicOptionName, OptionValue>();
  const get = (name: TopicOptionName): OptionValue => {
    let value = cache.get(name);
    if (value === undefined) {
      value = effectiveValue(broker, overrides, name);
      cache.set(name, value);
    }
    return value;
  };
  const text = (name: TopicOptionName): string | null => {
    const own = overrides.get(name);
    if (own !== undefined) return canonicalText(topicOptions[name], own);
    const synonym = topicSynonyms[name];
    return synonym === undefined ? topicOptions[name].default : brokerText(broker, synonym, topicOptions[name]);
  };
  const minIsr = (): MinIsrSetting => {
    const value = get(MIN_IN_SYNC) as number;
    return overrides.has(MIN_IN_SYNC) ? value : inheritedMinIsr(value, derivesMinIsr(broker));
  };
  return { get: get as TopicConfig['get'], text, minIsr, overrides };
}

function effectiveValue(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  name: TopicOptionName,
): OptionValue {
  const option: Option = topicOptions[name];
  const own = overrides.get(name);
  const synonym = topicSynonyms[name];
  if (own === undefined && synonym !== undefined) return broker.get(synonym);
  const raw = own ?? option.default;
  if (raw === null) return null;
  const parsed = parseValue(option, raw);
  if (parsed.ok) return parsed.value;
  throw new SluiceError('INVALID_TOPIC_CONFIG', `${name}=${raw}: invalid value; allowed: ${parsed.allowed}`);
}

/** The broker's effective value in the unit of the topic config. */
function brokerText(broker: BrokerConfig, synonym: BrokerOptionName, option: Option): string | null {
  const value = broker.get(synonym);
  if (value === null) return null;
  if (typeof value === 'object') return value.join(',');
  const raw = broker.text(synonym);
  if (raw === null) return typeof value === 'number' ? numberText(option.type, value) : String(value);
  return canonicalText(option, raw);
}

/** Returns an error message if the value is invalid. */
export function validateTopicConfig(name: string, value: string): string | undefined {
  const option = findTopicOption(name);
  if (option === undefined) return unknownTopicOptionError(name);
  const parsed = parseValue(option, value);
  if (!parsed.ok) return `${name}=${value}: invalid value; allowed: ${parsed.allowed}`;
  const rejection = rejectionOf(option.effect, value);
  return rejection === undefined ? undefined : `${name}=${value}: ${rejection}`;
}

/**
 * Checks each value of a topic, then all together with the broker's values (LogConfig.validate). Returns the first
 * error as a sentence.
 */
export function validateTopicConfigs(broker: BrokerConfig, values: ReadonlyMap<string, string>): string | undefined {
  for (const [name, value] of values) {
    const problem = validateTopicConfig(name, value);
    if (problem !== undefined) return problem;
  }
  if (values.has(ATTACHMENT_CONFIG)) {
    if (isTieredStorageEnabled(broker)) return attachedTopicProblem(values);
    return `${ATTACHMENT_CONFIG}: the cluster has no store. Set sluice.remote.storage.url on all brokers and controllers.`;
  }
  const config = resolveTopicConfig(broker, values);
  const minLagMs = config.get('min.compaction.lag.ms');
  const maxLagMs = config.get('max.compaction.lag.ms');
  if (minLagMs > maxLagMs) {
    return `min.compaction.lag.ms=${minLagMs}: allowed: at most max.compaction.lag.ms, which is ${maxLagMs}`;
  }
  if (config.get('sluice.delayed.delivery.enable') && config.get('cleanup.policy').includes('compact')) {
    return 'sluice.delayed.delivery.enable=true: not allowed with cleanup.policy=compact, which would delete waiting records';
  }
  if (config.get(QUEUE_CONFIG) && config.get('cleanup.policy').includes('compact')) {
    return `${QUEUE_CONFIG}=true: not allowed with cleanup.policy=compact, which would delete unfinished jobs`;
  }
  if (config.get(QUEUE_CONFIG) && takesDeadLetters(values)) {
    return `${QUEUE_CONFIG}=true: not allowed for a dead-letter topic`;
  }
  return config.get('remote.storage.enable') ? tieredTopicProblem(broker, config) : undefined;
}

function tieredTopicProblem(broker: BrokerConfig, config: TopicConfig): string | undefined {
  const reject = (why: string): string => `remote.storage.enable=true: ${why}`;
  if (!isTieredStorageEnabled(broker)) {
    return reject('the cluster has no tiered storage. Set sluice.remote.storage.url on all brokers and controllers.');
  }
  if (config.get('cleanup.policy').includes('compact')) return reject('not allowed with cleanup.policy=compact');
  if (config.get('sluice.delayed.delivery.enable')) {
    return reject(
      'not allowed with sluice.delayed.delivery.enable, because waiting records must stay on local disks. A queue can set that to false',
    );
  }
  return tierLimitProblem(config, 'ms') ?? tierLimitProblem(config, 'bytes');
}

function tierLimitProblem(config: TopicConfig, unit: 'ms' | 'bytes'): string | undefined {
  const [localName, totalName] = [`local.retention.${unit}`, `retention.${unit}`] as const;
  const total = config.get(totalName);
  const problem = localRetentionProblem([localName, config.get(localName)], [totalName, total]);
  if (problem !== undefined) return problem;
  const local = config.get(localName) === -2 ? total : config.get(localName);
  if (config.get('remote.log.copy.disable') && local !== total) {
    return `${localName}=${local}: with remote.log.copy.disable, new records stay on local disks; allowed: -2`;
  }
  const lag = config.get(`remote.copy.lag.${unit}`);
  if (local < 0 || lag <= local) return undefined;
  return `remote.copy.lag.${unit}=${lag}: allowed: at most ${localName}, which is ${local}`;
}

/** Rejects changes that would lose records. */
export function validateTopicChange(
  current: ReadonlyMap<string, string>,
  next: ReadonlyMap<string, string>,
): string | undefined {
  const isOn = (values: ReadonlyMap<string, string>, name: TopicOptionName) =>
    canonicalText(topicOptions[name], values.get(name) ?? 'false') === 'true';
  const isTurnedOff = (name: TopicOptionName) => isOn(current, name) && !isOn(next, name);
  if (isTurnedOff('remote.storage.enable') && !isOn(next, 'remote.log.delete.on.disable')) {
    return 'remote.storage.enable: turning it off deletes the records in tiered storage. Confirm that with remote.log.delete.on.disable=true, or keep them and set remote.log.copy.disable=true';
  }
  if (isTurnedOff(QUEUE_CONFIG))
    return `${QUEUE_CONFIG}: cannot be turned off, because the state of the jobs would be lost`;
  // Share groups have skipped the delayed records, and would never receive them.
  const name = 'sluice.delayed.delivery.enable';
  if (!isTurnedOff(name)) return undefined;
  if (isOn(current, QUEUE_CONFIG)) {
    // A queue's workers do not need delayed copies, but the leader would re-enable them if the config were unset.
    return next.has(name)
      ? undefined
      : `${name}: cannot be removed. To stop writing copies of delayed jobs, set it to false`;
  }
  return `${name}: cannot be turned off, because waiting records would be lost; records without the header are not delayed`;
}
