/**
 * Applies changes to the dynamic configs of a topic, broker, group or client metrics subscription. The functions are
 * pure: they return the records to write, or the reason the change is invalid. Each resource's changes are atomic.
 */

import { splitList } from '../../common/base/text/split-list.ts';
import type { BrokerConfig } from './broker-config.ts';
import { findBrokerOption, isBrokerOption, listenerValueProblem } from './broker-options.ts';
import { brokerRuleViolations } from './broker-rules.ts';
import { clientMetricsProblem } from './client-metrics-config.ts';
import { liveReferenceProblem } from './config-providers.ts';
import { rejectionOf } from './effect.ts';
import { validateGroupConfigs } from './group-config.ts';
import { shownValue } from './hidden-values.ts';
import { explainUnknownOption } from './hints.ts';
import { isMirrorConfig, MIRROR_KEY_PREFIX } from './mirrors.ts';
import { type Option, parseValue } from './option.ts';
import { balancerOptions } from './options/balancer.ts';
import { validateTopicChange, validateTopicConfigs } from './topic-config.ts';
import { findTopicOption } from './topic-options.ts';

/** IncrementalAlterConfigs' configOperation. */
export const ALTER_OPERATION = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;

/** Maximum length of a value in a metadata record (a Java short). */
const MAX_VALUE_LENGTH = 32767;

/**
 * The resource to change. `broker` supplies the values that the change does not set. For a broker resource, `id` is
 * undefined if the values apply to the whole cluster.
 */
export type AlterTarget =
  | { readonly kind: 'topic'; readonly broker: BrokerConfig; readonly policyProblem: PolicyCheck }
  | { readonly kind: 'group' | 'client metrics'; readonly broker: BrokerConfig }
  | { readonly kind: 'broker'; readonly id: number | undefined; readonly broker: BrokerConfig };

/** Why the topic's policy forbids these configs. `current` is undefined for a new topic. */
export type PolicyCheck = (current: Values | undefined, next: Values) => string | undefined;
type Values = ReadonlyMap<string, string>;

export interface ConfigChange {
  readonly name: string;
  /** Null removes the value. */
  readonly value: string | null;
}

export interface IncrementalChange extends ConfigChange {
  readonly operation: number;
}

/** Kafka's error codes for an invalid change. */
export type AlterError = 'INVALID_CONFIG' | 'INVALID_REQUEST';

export type AlterResult =
  | { readonly ok: true; readonly changes: readonly ConfigChange[] }
  | { readonly ok: false; readonly error: AlterError; readonly message: string };

/** IncrementalAlterConfigs: sets or removes single values, or adds and removes elements of a list. */
export function alterIncrementally(
  target: AlterTarget,
  current: ReadonlyMap<string, string>,
  operations: readonly IncrementalChange[],
): AlterResult {
  const malformed = malformedNames(
    operations.filter(({ operation }) => operation !== ALTER_OPERATION.DELETE),
    operations,
  );
  if (malformed !== undefined) return malformed;
  const changes: ConfigChange[] = [];
  for (const operation of operations) {
    const outcome = applyOperation(target, current.get(operation.name) ?? null, operation);
    if (typeof outcome === 'object' && outcome !== null) return outcome;
    changes.push({ name: operation.name, value: outcome });
  }
  return validateChanges(target, current, changes);
}

/** AlterConfigs, the older API: replaces all values. Configs that the request omits are removed. */
export function alterWholly(
  target: AlterTarget,
  current: ReadonlyMap<string, string>,
  values: readonly ConfigChange[],
): AlterResult {
  const malformed = malformedNames(values, values);
  if (malformed !== undefined) return malformed;
  const kept = new Set(values.map(({ name }) => name));
  const removed = [...current.keys()]
    .filter((name) => !kept.has(name) && !isMirrorConfig(name))
    .map((name) => ({ name, value: null }));
  return validateChanges(target, current, [...values, ...removed]);
}

/** Checks the values of a new topic. If a name appears twice, the last value counts. */
export function checkNewTopicConfigs(
  broker: BrokerConfig,
  given: readonly ConfigChange[],
  policyProblem: PolicyCheck,
): AlterResult {
  const values = [...new Map(given.map((change) => [change.name, change])).values()];
  const absent = values.filter(({ value }) => value === null).map(({ name }) => name);
  if (absent.length > 0) return rejected('INVALID_CONFIG', `no value for: ${absent.join(', ')}`);
  return validateChanges({ kind: 'topic', broker, policyProblem }, undefined, values);
}

function rejected(error: AlterError, message: string): AlterResult & { ok: false } {
  return { ok: false, error, message };
}

function malformedNames(
  needValue: readonly ConfigChange[],
  all: readonly ConfigChange[],
): (AlterResult & { ok: false }) | undefined {
  const seen = new Set<string>();
  for (const { name } of all) {
    if (seen.has(name)) return rejected('INVALID_REQUEST', `${name} appears twice`);
    seen.add(name);
  }
  const absent = needValue.filter(({ value }) => value === null).map(({ name }) => name);
  return absent.length === 0 ? undefined : rejected('INVALID_REQUEST', `no value for: ${absent.join(', ')}`);
}

/** Returns the new value, null if it is removed, or the error. */
function applyOperation(
  target: AlterTarget,
  current: string | null,
  { name, operation, value }: IncrementalChange,
): string | null | (AlterResult & { ok: false }) {
  switch (operation) {
    case ALTER_OPERATION.SET:
      return value;
    case ALTER_OPERATION.DELETE:
      return null;
    case ALTER_OPERATION.APPEND:
    case ALTER_OPERATION.SUBTRACT: {
      const option = listOption(target, name);
      if (option?.type !== 'list') {
        return rejected('INVALID_CONFIG', `${name}: is not a list, so values cannot be added or removed`);
      }
      const items = splitList(current ?? option.default ?? '');
      const asked = new Set(splitList(value ?? ''));
      if (operation === ALTER_OPERATION.APPEND) return [...new Set([...items, ...asked])].join(',');
      return items.filter((item) => !asked.has(item)).join(',');
    }
    default:
      return rejected('INVALID_REQUEST', `${name}: no such operation: ${operation}`);
  }
}

function listOption({ kind }: AlterTarget, name: string): Option | undefined {
  if (kind === 'topic') return findTopicOption(name);
  return kind === 'broker' ? findBrokerOption(name) : undefined;
}

/** Validates the resulting values and drops no-op changes. `current` is undefined for a new topic. */
function validateChanges(
  target: AlterTarget,
  current: ReadonlyMap<string, string> | undefined,
  changes: readonly ConfigChange[],
): AlterResult {
  const next = new Map(current);
  for (const { name, value } of changes) {
    // The response must not reveal whether a guessed secret is correct.
    const isChanged = name.startsWith(MIRROR_KEY_PREFIX) || value !== (current?.get(name) ?? null);
    if (current !== undefined && isMirrorConfig(name) && isChanged) {
      return rejected('INVALID_CONFIG', `${name}: can only be changed with sluice mirrors`);
    }
    if (value === null) next.delete(name);
    else if (value.length > MAX_VALUE_LENGTH) {
      return rejected('INVALID_CONFIG', `${name}: the value is longer than ${MAX_VALUE_LENGTH} characters`);
    } else next.set(name, value);
  }
  if (target.kind === 'client metrics') {
    const problem = clientMetricsProblem(next);
    if (problem !== undefined) return rejected(problem.error, problem.message);
  } else if (target.kind !== 'broker') {
    const problem =
      target.kind === 'topic'
        ? (target.policyProblem(current, next) ??
          validateTopicConfigs(target.broker, next) ??
          validateTopicChange(current ?? new Map(), next))
        : validateGroupConfigs(target.broker, next);
    if (problem !== undefined) return rejected('INVALID_CONFIG', problem);
  }
  if (target.kind !== 'broker') {
    return { ok: true, changes: changes.filter(({ name, value }) => (current?.get(name) ?? null) !== value) };
  }
  const problem = brokerProblem(target, next, changes) ?? balancerProblem(target, current, changes);
  // Broker values are written even if unchanged, because that makes the broker reload its files.
  return problem ?? { ok: true, changes };
}

function brokerProblem(
  target: AlterTarget & { kind: 'broker' },
  next: ReadonlyMap<string, string>,
  changes: readonly ConfigChange[],
): (AlterResult & { ok: false }) | undefined {
  for (const { name, value } of changes) {
    if (value === null) continue;
    const option = findBrokerOption(name);
    if (option === undefined) return rejected('INVALID_CONFIG', `${name}: ${explainUnknownOption(name)}`);
    if (option.mode === 'read-only') {
      return rejected('INVALID_REQUEST', `${name}: cannot be updated dynamically and requires a broker restart`);
    }
    if (target.id === undefined && option.mode === 'per-broker') {
      return rejected('INVALID_REQUEST', `${name}: can only be set per broker, not cluster-wide`);
    }
    if (isBrokerOption(name) && name.startsWith('ssl.')) {
      return rejected(
        'INVALID_REQUEST',
        `${name}: can only be changed for one listener, as listener.name.LISTENER.${name}`,
      );
    }
    const shown = shownValue(name, value);
    const parsed = parseValue(option, value);
    if (!parsed.ok) return rejected('INVALID_REQUEST', `${name}=${shown}: invalid value; allowed: ${parsed.allowed}`);
    const rejection =
      rejectionOf(option.effect, value) ?? listenerValueProblem(name) ?? liveReferenceProblem(name, value);
    if (rejection !== undefined) return rejected('INVALID_REQUEST', `${name}=${shown}: ${rejection}`);
  }
  return ruleProblem(target, next);
}

/**
 * The balancer runs on one broker at a time, so another broker's value would take effect only after a failover. A stored
 * value may be repeated, because AlterConfigs must list every value that it keeps.
 */
function balancerProblem(
  { id }: AlterTarget & { kind: 'broker' },
  current: Values | undefined,
  changes: readonly ConfigChange[],
): (AlterResult & { ok: false }) | undefined {
  if (id === undefined) return undefined;
  const added = changes.find(
    ({ name, value }) => Object.hasOwn(balancerOptions, name) && value !== null && value !== current?.get(name),
  );
  return added && rejected('INVALID_REQUEST', `${added.name}: can only be set for all brokers, not for one broker`);
}

/** Rules between options are checked only for this broker, because the static values of others are unknown. */
function ruleProblem(
  { id, broker }: AlterTarget & { kind: 'broker' },
  next: ReadonlyMap<string, string>,
): (AlterResult & { ok: false }) | undefined {
  if (id !== undefined && id !== broker.get('node.id')) return undefined;
  const { perBroker, clusterDefault } = broker.dynamic;
  const overlay = id === undefined ? { perBroker, clusterDefault: next } : { perBroker: next, clusterDefault };
  const violation = brokerRuleViolations(broker.withDynamic(overlay))[0];
  return violation === undefined ? undefined : rejected('INVALID_REQUEST', violation);
}
