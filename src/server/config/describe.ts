/** Creates DescribeConfigs responses: each config of a topic, broker or group with its value, source and synonyms. */

import { LOGGER_NAMES, type LogLevels } from '../../common/base/logging/log-levels.ts';
import { hasUrlCredentials } from '../../common/base/text/url-credentials.ts';
import { ATTACHMENT_CONFIG } from './attachment.ts';
import type { BrokerConfig } from './broker-config.ts';
import { brokerOptionNames, brokerOptions, brokerSynonyms, findBrokerOption } from './broker-options.ts';
import { clientMetricsOptions } from './client-metrics-config.ts';
import {
  findPlainGroupOption,
  groupConfigValue,
  groupOptionNames,
  groupOptions,
  isGroupOption,
  textGroupOptions,
} from './group-config.ts';
import { DERIVED_MIN_ISR, derivesMinIsr, inheritedMinIsr, MIN_IN_SYNC, minIsrOf } from './min-isr.ts';
import { isMirrorConfig } from './mirrors.ts';
import { canonicalText, isSensitive, type Option, type OptionType } from './option.ts';
import { resolveTopicConfig } from './topic-config.ts';
import { type TopicOptionName, topicOptionNames, topicOptions, topicSynonyms } from './topic-options.ts';

/** DescribeConfigsResponse.ConfigSource. */
export const CONFIG_SOURCE = {
  TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
  BROKER_LOGGER: 6,
  CLIENT_METRICS: 7,
  GROUP: 8,
} as const;

/** DescribeConfigsResponse.ConfigType. */
export const CONFIG_TYPE: Readonly<Record<OptionType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
};

export interface ConfigSynonym {
  readonly name: string;
  readonly value: string | null;
  readonly source: number;
}

export interface ConfigEntry {
  readonly name: string;
  /** Null if unset or sensitive. */
  readonly value: string | null;
  readonly readOnly: boolean;
  readonly configSource: number;
  readonly isSensitive: boolean;
  /** In the order of precedence. Empty if the request does not ask for synonyms. */
  readonly synonyms: readonly ConfigSynonym[];
  readonly configType: number;
  /** Null if the request does not ask for documentation. */
  readonly documentation: string | null;
}

export interface DescribeOptions {
  /** Names of the requested configs. If null, undefined or empty, all. */
  readonly names?: readonly string[] | null;
  readonly includeSynonyms?: boolean;
  readonly includeDocumentation?: boolean;
}

interface TopicDescribeOptions extends DescribeOptions {
  /** The highest replica count of a partition, which determines the default of `min.insync.replicas`. */
  readonly replicas?: number;
}

interface BrokerDescribeOptions extends DescribeOptions {
  /** The replica count that a new topic gets unless `default.replication.factor` is set. */
  readonly defaultReplicas?: number;
}

/** Describes a topic. `overrides` are its own values. */
export function describeTopicConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  options: TopicDescribeOptions = {},
): ConfigEntry[] {
  const config = resolveTopicConfig(broker, overrides);
  const wanted = wantedNames(options);
  const names = topicOptionNames.filter(
    (name) => (!topicOptions[name].internal || overrides.has(name)) && wanted(name),
  );
  return names.map((name) => {
    const option: Option = topicOptions[name];
    if (name === MIN_IN_SYNC && hasDerivedMinIsr(broker, options)) {
      // The cluster-wide 1 is left out, because tools take the next synonym for the result of a reset.
      const own = overrides.has(name) ? [{ name, value: config.text(name), source: CONFIG_SOURCE.TOPIC }] : [];
      const synonyms = [...own, { name, value: String(DERIVED_MIN_ISR), source: CONFIG_SOURCE.DEFAULT }];
      return entry(name, option, synonyms[0]!.value, synonyms, false, options);
    }
    const value = isSensitive(option) ? null : config.text(name);
    const synonyms = topicSynonymList(broker, overrides, name, value);
    // MirrorMaker does not copy read-only configs.
    return entry(name, option, value, synonyms, name === ATTACHMENT_CONFIG || isMirrorConfig(name), options);
  });
}

function hasDerivedMinIsr(broker: BrokerConfig, { replicas = 1 }: TopicDescribeOptions): boolean {
  const setting = inheritedMinIsr(broker.get(MIN_IN_SYNC), derivesMinIsr(broker));
  return setting === 'derived' && minIsrOf(setting, replicas) === DERIVED_MIN_ISR;
}

/** Describes a group. `overrides` are its own values. */
export function describeGroupConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  options: DescribeOptions = {},
): ConfigEntry[] {
  // Like Kafka, lists an internal config only if it is set.
  const isListed = (name: string): boolean =>
    overrides.has(name) || !isGroupOption(name) || !(brokerOptions[groupOptions[name].synonym] as Option).internal;
  return groupOptionNames
    .filter(wantedNames(options))
    .filter(isListed)
    .map((name) => {
      if (!isGroupOption(name)) return textEntry(broker, name, overrides.get(name), options);
      const { synonym } = groupOptions[name];
      const value = String(groupConfigValue(broker, overrides, name));
      const list = brokerSynonymList(broker, synonym);
      const synonyms = overrides.has(name) ? [{ name, value, source: CONFIG_SOURCE.GROUP }, ...list] : list;
      return entry(name, brokerOptions[synonym], value, synonyms, false, options);
    });
}

/** A group config without limits in the broker: its own value or the default. */
function textEntry(broker: BrokerConfig, name: string, own: string | undefined, options: DescribeOptions): ConfigEntry {
  const { option, synonym } = textGroupOptions.get(name) ?? { option: findPlainGroupOption(name)!, synonym: undefined };
  const inherited =
    synonym === undefined
      ? [{ name, value: option.default, source: CONFIG_SOURCE.DEFAULT }]
      : brokerSynonymList(broker, synonym);
  const synonyms =
    own === undefined
      ? inherited
      : [{ name, value: canonicalText(option, own), source: CONFIG_SOURCE.GROUP }, ...inherited];
  return entry(name, option, synonyms[0]!.value, synonyms, false, options);
}

/** Describes a client metrics subscription. `own` are its values. */
export function describeClientMetricsConfigs(
  own: ReadonlyMap<string, string>,
  options: DescribeOptions = {},
): ConfigEntry[] {
  return Object.entries(clientMetricsOptions)
    .filter(([name]) => wantedNames(options)(name))
    .map(([name, option]) => {
      const text = own.get(name);
      const value = text === undefined ? option.default : canonicalText(option, text);
      // Like Kafka, lists no synonym for a default.
      const synonyms = text === undefined ? [] : [{ name, value, source: CONFIG_SOURCE.CLIENT_METRICS }];
      return entry(name, option, value, synonyms, false, options);
    });
}

/** Kafka describes these only while they are set, and tools treat their presence as an active throttle. */
const THROTTLE_RATES: ReadonlySet<string> = new Set([
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
  'replica.alter.log.dirs.io.max.bytes.per.second',
]);

/** Describes this broker's configs, including listener-specific values and cluster-wide defaults. */
export function describeBrokerConfigs(broker: BrokerConfig, options: BrokerDescribeOptions = {}): ConfigEntry[] {
  const others = [...broker.given.keys(), ...broker.dynamic.perBroker.keys(), ...broker.dynamic.clusterDefault.keys()];
  const listenerNames = new Set(others.filter((name) => !Object.hasOwn(brokerOptions, name)));
  const names = [...brokerOptionNames, ...listenerNames]
    .filter(wantedNames(options))
    .filter((name) => !THROTTLE_RATES.has(name) || broker.hasExplicitValue(name));
  return names.map((name) => {
    if (name === 'default.replication.factor' && !broker.hasExplicitValue(name)) {
      const value = String(options.defaultReplicas ?? 1);
      return brokerEntry(name, value, [{ name, value, source: CONFIG_SOURCE.DEFAULT }], options);
    }
    const option = findBrokerOption(name);
    const raw = broker.text(name);
    const value = option === undefined || raw === null ? raw : canonicalText(option, raw);
    return brokerEntry(name, value, brokerSynonymList(broker, name), options);
  });
}

/** Describes the cluster-wide dynamic defaults, which belong to the broker resource with an empty name. */
export function describeClusterDefaults(broker: BrokerConfig, options: DescribeOptions = {}): ConfigEntry[] {
  const names = [...broker.dynamic.clusterDefault.keys()].filter(wantedNames(options));
  return names.map((name) => {
    const synonyms = brokerSynonymList(broker, name).filter(
      ({ source }) => source === CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER,
    );
    return brokerEntry(name, broker.dynamic.clusterDefault.get(name) ?? null, synonyms, options);
  });
}

function brokerEntry(
  name: string,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  options: DescribeOptions,
): ConfigEntry {
  const option = findBrokerOption(name);
  const described = entry(name, option, value, synonyms, option === undefined || option.mode === 'read-only', options);
  return isSecret(name, value) ? { ...described, value: null, isSensitive: true } : described;
}

/** A URL with credentials is hidden entirely, like a password, because a tool might write a redacted one back. */
function isSecret(brokerName: string, value: string | null): boolean {
  const option = findBrokerOption(brokerName);
  return option === undefined || isSensitive(option) || (value !== null && hasUrlCredentials(value));
}

export function describeLogLevels(levels: LogLevels, options: DescribeOptions = {}): ConfigEntry[] {
  return LOGGER_NAMES.filter(wantedNames(options)).map((name) => ({
    ...entry(name, undefined, levels.levelOf(name), [], false, options),
    configSource: CONFIG_SOURCE.BROKER_LOGGER,
    isSensitive: false,
  }));
}

function wantedNames({ names }: DescribeOptions): (name: string) => boolean {
  if (names === undefined || names === null || names.length === 0) return () => true;
  const wanted = new Set(names);
  return (name) => wanted.has(name);
}

function entry(
  name: string,
  option: Option | undefined,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  readOnly: boolean,
  options: DescribeOptions,
): ConfigEntry {
  return {
    name,
    value,
    readOnly,
    configSource: synonyms[0]?.source ?? CONFIG_SOURCE.DEFAULT,
    isSensitive: option === undefined || isSensitive(option),
    synonyms: options.includeSynonyms === true ? synonyms : [],
    configType: option === undefined ? 0 : CONFIG_TYPE[option.type],
    documentation: options.includeDocumentation === true ? (option?.doc ?? null) : null,
  };
}

function topicSynonymList(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  name: TopicOptionName,
  value: string | null,
): ConfigSynonym[] {
  const brokerName = topicSynonyms[name];
  const list = brokerName === undefined ? [] : brokerSynonymList(broker, brokerName);
  return overrides.has(name) ? [{ name, value, source: CONFIG_SOURCE.TOPIC }, ...list] : list;
}

/**
 * Returns the values of all synonyms by source: dynamic of this broker, dynamic of the cluster, static, default. Like
 * Kafka, leaves out those before the first value of the requested name itself.
 */
function brokerSynonymList(broker: BrokerConfig, name: string): ConfigSynonym[] {
  const names = brokerSynonyms(name);
  const list: ConfigSynonym[] = [];
  const add = (lookUp: (name: string) => string | null | undefined, source: number): void => {
    for (const synonym of names) {
      const value = lookUp(synonym);
      if (value !== undefined && value !== null)
        list.push({ name: synonym, value: isSecret(name, value) ? null : value, source });
    }
  };
  add((synonym) => broker.dynamic.perBroker.get(synonym), CONFIG_SOURCE.DYNAMIC_BROKER);
  add((synonym) => broker.dynamic.clusterDefault.get(synonym), CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER);
  add((synonym) => broker.given.get(synonym)?.text, CONFIG_SOURCE.STATIC_BROKER);
  add(
    (synonym) => (Object.hasOwn(brokerOptions, synonym) ? findBrokerOption(synonym)?.default : undefined),
    CONFIG_SOURCE.DEFAULT,
  );
  const first = list.findIndex((synonym) => synonym.name === name);
  return first === -1 ? [] : list.slice(first);
}
