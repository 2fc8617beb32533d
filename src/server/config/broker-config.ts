/**
 * A broker's configuration, the counterpart of Kafka's `KafkaConfig`. It resolves each option's effective value from
 * the static and dynamic values. A `BrokerConfig` is immutable: dynamic changes create a new one. `loadBrokerConfig`
 * reads the static values.
 */
import {
  type BrokerOptionName,
  type BrokerOptionValue,
  brokerOptionNames,
  brokerOptions,
  findBrokerOption,
} from './broker-options.ts';
import { hasReference } from './config-providers.ts';
import type { Effect } from './effect.ts';
import { intendedVariable } from './environment.ts';
import { shownValue } from './hidden-values.ts';
import type { JaasFile } from './jaas-file.ts';
import { canonicalText, isSensitive, normalizeValue, type Option, type OptionValue, parseValue } from './option.ts';

/** Sources of a value. Each one overrides those before it. */
export type ConfigSource = 'default' | 'file' | 'environment' | 'flag' | 'dynamic-default' | 'dynamic-broker';

/** A value and its origin, such as `server.properties:12`, `KAFKA_LOG_DIRS` or `--set`. */
export interface GivenValue {
  readonly text: string;
  readonly source: ConfigSource;
  readonly origin: string;
}

/** The origin of a value that the container image sets by itself. */
export const IMAGE_DEFAULT = 'default of the image';

/** Whether an option without effect will have one in a later version. */
export type Inert = 'later' | 'never';

/** One line of `sluice config`. */
export interface ConfigRow {
  readonly name: string;
  /** The effective value as text. Null if unset, `[hidden]` if sensitive. */
  readonly value: string | null;
  readonly source: ConfigSource;
  /** File and line, variable or flag. Empty for defaults. */
  readonly origin: string;
  readonly inert: Inert | undefined;
}

/** Dynamic values from the cluster metadata. */
export interface DynamicValues {
  readonly perBroker: ReadonlyMap<string, string>;
  readonly clusterDefault: ReadonlyMap<string, string>;
}

export interface BrokerConfig {
  /**
   * The effective value: dynamic, static, from a fallback option (such as log.retention.hours), or the default. It is
   * normalized: directories are absolute paths, for example.
   */
  get<N extends BrokerOptionName>(name: N): BrokerOptionValue<N>;
  /** The listener-specific value (`listener.name.<listener>.[<mechanism>.]<option>`), or else the broker-wide one. */
  getForListener<N extends BrokerOptionName>(listener: string, name: N, mechanism?: string): BrokerOptionValue<N>;
  /** The value of this name as it was written, without fallback options. Null if unset. */
  text(name: string): string | null;
  /** Whether this name has a static or dynamic value. */
  hasExplicitValue(name: string): boolean;
  sourceOf(name: BrokerOptionName): ConfigSource;
  /** All options in declaration order, followed by the listener-specific values. */
  explain(): ConfigRow[];
  /** Options that are set but have no effect. Each reason is a clause that follows "because". */
  withoutEffect(): { readonly name: string; readonly why: string }[];
  /** Static values by name. */
  readonly given: ReadonlyMap<string, GivenValue>;
  readonly dynamic: DynamicValues;
  /** The JAAS file specified in KAFKA_OPTS. */
  readonly jaasFile: JaasFile | undefined;
  /** Environment variables that begin with KAFKA_ but do not match an option. */
  readonly ignoredVariables: readonly string[];
  /** Variables that are probably misspelled, with the correct name. */
  readonly misspeltVariables: ReadonlyMap<string, string>;
  /** Returns a configuration with these dynamic values instead. Invalid dynamic values are ignored. */
  withDynamic(dynamic: DynamicValues): BrokerConfig;
}

/** Returns the value that overrides all others, or undefined if only a default applies. */
function highestPrecedenceValue(
  name: string,
  given: ReadonlyMap<string, GivenValue>,
  dynamic: DynamicValues,
): GivenValue | undefined {
  const option = findBrokerOption(name);
  if (option !== undefined) {
    for (const [values, source] of [
      [dynamic.perBroker, 'dynamic-broker'],
      [dynamic.clusterDefault, 'dynamic-default'],
    ] as const) {
      const text = values.get(name);
      // Kafka may have stored a config provider reference, which must not be used as the password itself.
      if (text !== undefined && isSensitive(option) && hasReference(text)) continue;
      if (text !== undefined && parseValue(option, text).ok) return { text, source, origin: 'cluster metadata' };
    }
  }
  return given.get(name);
}

/** Returns the option that determines the value of `name`: the option itself, or its first fallback with a value. */
function decidingOption(name: BrokerOptionName, textOf: (name: string) => string | null): BrokerOptionName {
  const option: Option = brokerOptions[name];
  if (option.fallbacks.length === 0 || textOf(name) !== null) return name;
  for (const fallback of option.fallbacks) {
    const next = decidingOption(fallback.option as BrokerOptionName, textOf);
    if (textOf(next) !== null) return next;
  }
  return name;
}

/**
 * `given` must already be validated. `ignored` lists the variables that set no option, and the Kafka options that
 * Sluice does not declare, with the reason each option is ignored.
 */
export function createBrokerConfig(
  given: ReadonlyMap<string, GivenValue>,
  ignored: { readonly variables: readonly string[]; readonly options: ReadonlyMap<string, string> },
  jaasFile?: JaasFile,
  dynamic: DynamicValues = { perBroker: new Map(), clusterDefault: new Map() },
): BrokerConfig {
  const cache = new Map<string, OptionValue>();
  const find = (name: string): GivenValue | undefined => highestPrecedenceValue(name, given, dynamic);
  const text = (name: string): string | null => find(name)?.text ?? findBrokerOption(name)?.default ?? null;
  const value = (name: BrokerOptionName): OptionValue => {
    const deciding = decidingOption(name, text);
    const raw = text(deciding);
    if (raw === null) return null;
    const parsed = parseValue(brokerOptions[deciding], raw);
    const times = fallbackMultiplier(name, deciding);
    if (!parsed.ok) return null;
    return typeof parsed.value === 'number'
      ? scaled(parsed.value, times)
      : normalizeValue(brokerOptions[name], parsed.value);
  };
  const get = (name: BrokerOptionName): OptionValue => {
    let cached = cache.get(name);
    if (cached === undefined) {
      cached = value(name);
      cache.set(name, cached);
    }
    return cached;
  };
  const getForListener = (listener: string, name: BrokerOptionName, mechanism?: string): OptionValue => {
    const prefix = `listener.name.${listener.toLowerCase()}.`;
    const own = [
      ...(mechanism === undefined ? [] : [`${prefix}${mechanism.toLowerCase()}.${name}`]),
      `${prefix}${name}`,
    ];
    for (const ownName of own) {
      const found = find(ownName);
      const parsed = found === undefined ? undefined : parseValue(brokerOptions[name], found.text);
      if (parsed?.ok) return parsed.value;
    }
    return get(name);
  };
  return {
    get: get as BrokerConfig['get'],
    getForListener: getForListener as BrokerConfig['getForListener'],
    text,
    hasExplicitValue: (name) => find(name) !== undefined,
    sourceOf: (name) => find(decidingOption(name, text))?.source ?? 'default',
    explain: () => explainRows(given, dynamic, find, (name) => decidingOption(name, text)),
    withoutEffect: () => withoutEffect(given, ignored.options),
    given,
    dynamic,
    jaasFile,
    ignoredVariables: ignored.variables,
    misspeltVariables: new Map(
      ignored.variables.flatMap((variable) => {
        const intended = intendedVariable(variable);
        return intended === undefined ? [] : [[variable, intended] as const];
      }),
    ),
    withDynamic: (next) => createBrokerConfig(given, ignored, jaasFile, next),
  };
}

function fallbackMultiplier(name: BrokerOptionName, deciding: BrokerOptionName): number {
  if (name === deciding) return 1;
  const fallbacks: Option['fallbacks'] = brokerOptions[name].fallbacks;
  return fallbacks.find(({ option }) => option === deciding)?.times ?? 1;
}

/** A negative number in the unit of a fallback option means "no limit". */
function scaled(value: number, times: number): number {
  return value < 0 && times !== 1 ? -1 : value * times;
}

function explainRows(
  given: ReadonlyMap<string, GivenValue>,
  dynamic: DynamicValues,
  find: (name: string) => GivenValue | undefined,
  deciding: (name: BrokerOptionName) => BrokerOptionName,
): ConfigRow[] {
  const listenerNames = [...given.keys(), ...dynamic.perBroker.keys()].filter(
    (name) => !Object.hasOwn(brokerOptions, name),
  );
  const names = [...brokerOptionNames, ...new Set(listenerNames)];
  return names.map((name) => {
    const option = findBrokerOption(name)!;
    const decider = Object.hasOwn(brokerOptions, name) ? deciding(name as BrokerOptionName) : name;
    const found = find(name);
    const effective = found ?? find(decider);
    const text = found?.text ?? option.default;
    const shown = text === null ? null : shownValue(name, canonicalText(option, text));
    return {
      name,
      value: shown,
      source: effective?.source ?? 'default',
      origin: found !== undefined ? found.origin : decider === name ? '' : `from ${decider}`,
      inert: inertOf(option.effect),
    };
  });
}

function withoutEffect(
  given: ReadonlyMap<string, GivenValue>,
  ignoredOptions: ReadonlyMap<string, string>,
): { name: string; why: string }[] {
  const rows = [...given.keys()].flatMap((name) => {
    const effect = findBrokerOption(name)?.effect;
    return effect?.kind === 'ignored' ? [{ name, why: effect.why }] : [];
  });
  return [...rows, ...[...ignoredOptions].map(([name, why]) => ({ name, why }))];
}

function inertOf(effect: Effect): Inert | undefined {
  if (effect.kind === 'honoured') return undefined;
  return effect.planned ? 'later' : 'never';
}
