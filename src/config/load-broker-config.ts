/** Reads a broker's configuration from a properties file, the environment and flags, and checks it. */
import { SluiceError } from '../base/errors.ts';
import { type BrokerConfig, createBrokerConfig, type GivenValue } from './broker-config.ts';
import { canonicalOptionName, findBrokerOption, ignoredOptionReason, listenerValueProblem } from './broker-options.ts';
import { brokerRuleViolations } from './broker-rules.ts';
import { refusalOf } from './effect.ts';
import { optionForVariable } from './environment.ts';
import { markRestsOfSecrets, shownValue } from './hidden-values.ts';
import { explainUnknownOption } from './hints.ts';
import { parseValue } from './option.ts';
import { parseProperties } from './properties-file.ts';

export interface BrokerConfigSources {
  /** Content of a properties file. `path` is used only in messages. */
  readonly file?: { readonly path: string; readonly text: string };
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Command-line flags or options of an embedded broker. They override the other sources. */
  readonly overrides?: Readonly<Record<string, string>>;
}

/**
 * Throws a SluiceError INVALID_CONFIG with one line per problem: the option, its value, what is allowed and where it
 * was set.
 */
export function loadBrokerConfig(sources: BrokerConfigSources = {}): BrokerConfig {
  const config = readBrokerConfig(sources);
  refuseIfAny(brokerRuleViolations(config));
  return config;
}

/** Like `loadBrokerConfig`, but checks only each option by itself. */
export function readBrokerConfig(sources: BrokerConfigSources): BrokerConfig {
  const problems: string[] = [];
  const ignoredVariables: string[] = [];
  const given = new Map<string, GivenValue>();
  const ignoredOptions = new Map<string, string>();
  const take = (givenName: string, value: GivenValue): void => {
    const name = canonicalOptionName(givenName);
    const ignored = ignoredOptionReason(name);
    if (ignored !== undefined) {
      ignoredOptions.set(name, ignored);
      return;
    }
    const problem = optionProblem(name, value);
    if (problem === undefined) given.set(name, value);
    else problems.push(problem);
  };
  for (const { name, value, line, malformed, restOf } of markRestsOfSecrets(
    parseProperties(sources.file?.text ?? ''),
  )) {
    const origin = `${sources.file!.path}:${line}`;
    if (restOf !== undefined)
      problems.push(
        `${restOf}: a line after it is no option; end each line of its value but the last with a backslash (${origin})`,
      );
    else if (malformed === undefined) take(name, { text: value, source: 'file', origin });
    else problems.push(`${name}: not allowed; allowed: ${malformed} (${origin})`);
  }
  for (const [variable, value] of Object.entries(sources.environment ?? {})) {
    if (value === undefined || !variable.startsWith('KAFKA_')) continue;
    const name = optionForVariable(variable);
    if (name === undefined) ignoredVariables.push(variable);
    else take(name, { text: value, source: 'environment', origin: variable });
  }
  for (const [name, value] of Object.entries(sources.overrides ?? {})) {
    take(name, { text: value, source: 'flag', origin: 'command line' });
  }
  linkNodeIds(given, problems);
  refuseIfAny(problems);
  return createBrokerConfig(given, { variables: ignoredVariables.sort(), options: ignoredOptions });
}

function refuseIfAny(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new SluiceError('INVALID_CONFIG', problems.join('\n'), { remedy: 'Correct the options named above.' });
}

/** Returns why a broker would not start with this value, or undefined. */
export function optionProblem(name: string, value: Pick<GivenValue, 'text' | 'origin'>): string | undefined {
  const option = findBrokerOption(name);
  if (option === undefined)
    return `${name}=${shownValue(name, value.text)}: ${explainUnknownOption(name)} (${value.origin})`;
  const shown = shownValue(name, value.text);
  const parsed = parseValue(option, value.text);
  if (!parsed.ok) return `${name}=${shown}: not allowed; allowed: ${parsed.allowed} (${value.origin})`;
  const refusal = refusalOf(option.effect, value.text) ?? listenerValueProblem(name);
  return refusal === undefined ? undefined : `${name}=${shown}: ${refusal} (${value.origin})`;
}

/** node.id and broker.id are the same option, so each sets the other. */
function linkNodeIds(given: Map<string, GivenValue>, problems: string[]): void {
  const nodeId = given.get('node.id');
  const brokerId = given.get('broker.id');
  if (nodeId !== undefined && brokerId === undefined) given.set('broker.id', nodeId);
  if (nodeId === undefined && brokerId !== undefined) given.set('node.id', brokerId);
  if (nodeId !== undefined && brokerId !== undefined && Number(nodeId.text) !== Number(brokerId.text)) {
    problems.push(
      `broker.id=${brokerId.text}: differs from node.id=${nodeId.text}; give one of them (${brokerId.origin})`,
    );
  }
}
