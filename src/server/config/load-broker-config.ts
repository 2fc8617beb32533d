/** Reads a broker's configuration from a properties file, the environment and flags, and checks it. */

import { SluiceError } from '../../common/base/errors.ts';
import { splitList } from '../../common/base/text/split-list.ts';
import { HIDDEN } from '../../common/base/text/url-credentials.ts';
import { type BrokerConfig, createBrokerConfig, type GivenValue } from './broker-config.ts';
import { canonicalOptionName, findBrokerOption, ignoredOptionReason, listenerValueProblem } from './broker-options.ts';
import { brokerRuleViolations } from './broker-rules.ts';
import { ConfigProviders, hasReference, isProviderSetting } from './config-providers.ts';
import { rejectionOf } from './effect.ts';
import { optionForVariable } from './environment.ts';
import { markRestsOfSecrets, shownValue } from './hidden-values.ts';
import { explainMistakenTierOption, explainUnknownOption } from './hints.ts';
import { jaasFileOf } from './jaas-file.ts';
import { parseValue } from './option.ts';
import { parseProperties } from './properties-file.ts';

export interface BrokerConfigSources {
  /** Content of a properties file. `path` is used only in messages. */
  readonly file?: { readonly path: string; readonly text: string };
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Command-line flags or options of an embedded broker. They override the other sources. */
  readonly overrides?: Readonly<Record<string, string>>;
  /** The result of `containerSources`. It replaces the options in `environment`. */
  readonly container?: {
    readonly values: ReadonlyMap<string, GivenValue>;
    /** Variables without effect, with the reason. */
    readonly ignored: ReadonlyMap<string, string>;
    /** Why an unknown option can be ignored, or undefined if it fails startup. */
    readonly reasonToIgnore: (name: string, value: string) => string | undefined;
  };
}

/**
 * Throws a SluiceError INVALID_CONFIG with one line per problem: the option, its value, what is allowed and where it
 * was set.
 */
export function loadBrokerConfig(sources: BrokerConfigSources = {}): BrokerConfig {
  const config = readBrokerConfig(sources);
  rejectIfAny(brokerRuleViolations(config));
  return config;
}

/** Like `loadBrokerConfig`, but skips the rules that involve several options. */
export function readBrokerConfig(sources: BrokerConfigSources): BrokerConfig {
  const problems: string[] = [];
  const ignoredVariables: string[] = [];
  const written: [string, GivenValue][] = [];
  const take = (name: string, value: GivenValue): void => void written.push([canonicalOptionName(name), value]);
  for (const { name, value, line, malformed, restOf } of markRestsOfSecrets(
    parseProperties(sources.file?.text ?? ''),
  )) {
    const origin = `${sources.file!.path}:${line}`;
    if (restOf !== undefined)
      problems.push(
        `${restOf}: the next line is not an option; end every line of a multi-line value except the last with a backslash (${origin})`,
      );
    else if (malformed === undefined) take(name, { text: value, source: 'file', origin });
    else problems.push(`${name}: invalid value; allowed: ${malformed} (${origin})`);
  }
  for (const [name, value] of sources.container?.values ?? []) take(name, value);
  for (const [variable, value] of Object.entries(sources.container ? {} : (sources.environment ?? {}))) {
    if (value === undefined || !variable.startsWith('KAFKA_')) continue;
    const name = optionForVariable(variable);
    if (name === undefined) ignoredVariables.push(variable);
    else take(name, { text: value, source: 'environment', origin: variable });
  }
  for (const [name, value] of Object.entries(sources.overrides ?? {})) {
    take(name, { text: value, source: 'flag', origin: 'command line' });
  }
  const { given, ignoredOptions } = checkedValues(written, sources, problems);
  linkNodeIds(given, problems);
  implyTieredStorage(given);
  rejectIfAny(problems);
  const jaasFile = jaasFileOf(sources.environment ?? {});
  const variables = ignoredVariables.filter((name) => name !== 'KAFKA_OPTS' || jaasFile === undefined).sort();
  return createBrokerConfig(given, { variables, options: ignoredOptions }, jaasFile);
}

/** Resolves the references in the values, and checks each one. Later values override earlier ones. */
function checkedValues(
  written: readonly (readonly [string, GivenValue])[],
  { environment = process.env, container }: BrokerConfigSources,
  problems: string[],
): { readonly given: Map<string, GivenValue>; readonly ignoredOptions: Map<string, string> } {
  const providers = new ConfigProviders(new Map(written.map(([name, { text }]) => [name, text])), environment);
  const last = new Map(written);
  const given = new Map<string, GivenValue>();
  const ignoredOptions = new Map(container?.ignored);
  for (const [name, value] of written) {
    const mayBeIgnored = value.source !== 'flag' && findBrokerOption(name) === undefined && !isProviderSetting(name);
    const ignored =
      ignoredOptionReason(name) ?? (mayBeIgnored ? container?.reasonToIgnore(name, value.text) : undefined);
    if (ignored !== undefined) ignoredOptions.set(name, explainMistakenTierOption(name) ?? ignored);
    if (ignored !== undefined || isProviderSetting(name)) continue;
    // An overridden value's references do not need to resolve.
    if (last.get(name) !== value && hasReference(value.text)) continue;
    const resolved = providers.resolve(value.text, { isSecret: shownValue(name, '') === HIDDEN });
    const text = resolved.ok ? withoutEmptyElements(name, resolved.text) : value.text;
    const problem = resolved.ok
      ? optionProblem(name, { ...value, text }, value.text)
      : `${name}: ${resolved.problem} (${value.origin})`;
    if (problem !== undefined && isOfUnusedTier(name, last)) ignoredOptions.set(name, 'tiered storage is off');
    else if (problem !== undefined) problems.push(problem);
    else given.set(name, { ...value, text });
  }
  return { given, ignoredOptions };
}

/** Templates leave trailing commas in lists, which Kafka 3 accepts. A value of only commas is still invalid. */
function withoutEmptyElements(name: string, text: string): string {
  if (findBrokerOption(name)?.type !== 'list') return text;
  const elements = splitList(text);
  return elements.length === 0 || elements.length === text.split(',').length ? text : elements.join(',');
}

/** As in Kafka, the options of a plug-in may stay in the file while tiered storage is off. */
function isOfUnusedTier(name: string, written: ReadonlyMap<string, GivenValue>): boolean {
  const enable = 'remote.log.storage.system.enable';
  if (name === enable || !/^(remote|rsm\.config|rlmm\.config)\./.test(name)) return false;
  const textOf = (option: string): string => written.get(option)?.text.trim() ?? '';
  return /^(false)?$/i.test(textOf(enable)) && textOf('sluice.remote.storage.url') === '';
}

function rejectIfAny(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new SluiceError('INVALID_CONFIG', problems.join('\n'), { remedy: 'Correct the options named above.' });
}

/** Returns why this value would fail startup, or undefined. The message quotes the value as it was `written`. */
export function optionProblem(
  name: string,
  value: Pick<GivenValue, 'text' | 'origin'>,
  written = value.text,
): string | undefined {
  const option = findBrokerOption(name);
  if (option === undefined)
    return `${name}=${shownValue(name, written)}: ${explainUnknownOption(name)} (${value.origin})`;
  const shown = shownValue(name, written);
  const parsed = parseValue(option, value.text);
  if (!parsed.ok) return `${name}=${shown}: invalid value; allowed: ${parsed.allowed} (${value.origin})`;
  const rejection = rejectionOf(option.effect, value.text) ?? listenerValueProblem(name);
  return rejection === undefined ? undefined : `${name}=${shown}: ${rejection} (${value.origin})`;
}

/** A storage URL implies Kafka's option, which is the one that tools query. */
function implyTieredStorage(given: Map<string, GivenValue>): void {
  const url = given.get('sluice.remote.storage.url');
  if (url === undefined || url.text.trim() === '' || given.has('remote.log.storage.system.enable')) return;
  given.set('remote.log.storage.system.enable', { ...url, text: 'true' });
}

/** node.id and broker.id are the same option, so each sets the other. */
function linkNodeIds(given: Map<string, GivenValue>, problems: string[]): void {
  const nodeId = given.get('node.id');
  const brokerId = given.get('broker.id');
  if (nodeId !== undefined && brokerId === undefined) given.set('broker.id', nodeId);
  if (nodeId === undefined && brokerId !== undefined) given.set('node.id', brokerId);
  if (nodeId !== undefined && brokerId !== undefined && Number(nodeId.text) !== Number(brokerId.text)) {
    problems.push(
      `broker.id=${brokerId.text}: differs from node.id=${nodeId.text}; set only one of them (${brokerId.origin})`,
    );
  }
}
