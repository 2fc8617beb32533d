/** The `/config`, `/mode` and `/contexts` routes, and the endpoints that tools use to detect a registry. */
import { clipText } from '../../../common/base/text/clip-text.ts';
import { Operation } from '../../../common/security/operations.ts';
import { sendCommand } from '../commands.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import { effectiveConfig, effectiveMode, ownConfig } from '../operations/settings.ts';
import type { RegistryPermission } from '../permissions.ts';
import { contextOf, DEFAULT_CONTEXT } from '../store/subjects.ts';
import { configUpdateOf, modeOf } from './bodies.ts';
import { checkScope, contextNamed, flag, pageOf, scopeOf } from './parameters.ts';
import { type Call, checkPermission, type Route } from './route.ts';

const DESCRIBE: RegistryPermission = { operation: Operation.describeConfigs, on: 'target' };
const ALTER: RegistryPermission = { operation: Operation.alterConfigs, on: 'target' };
/** @kafkajs/confluent-schema-registry sets a subject's compatibility level after its first registration. */
const CONFIRM = { operation: Operation.write, isEnoughFor: confirmsLevel };

export const SETTING_ROUTES: readonly Route[] = [
  ...['/config', '/config/:subject'].flatMap((path): Route[] => [
    { method: 'GET', path, permission: DESCRIBE, handle: getConfig },
    { method: 'PUT', path, permission: ALTER, lesserPermission: CONFIRM, handle: updateConfig },
    { method: 'DELETE', path, permission: ALTER, handle: (call) => remove(call, 'deleteConfig') },
  ]),
  ...['/mode', '/mode/:subject'].flatMap((path): Route[] => [
    { method: 'GET', path, permission: DESCRIBE, handle: getMode },
    { method: 'PUT', path, permission: ALTER, handle: setMode },
    { method: 'DELETE', path, permission: ALTER, handle: (call) => remove(call, 'deleteMode') },
  ]),
  {
    method: 'GET',
    path: '/contexts',
    permission: { operation: Operation.describe, on: 'results' },
    handle: listContexts,
  },
  { method: 'DELETE', path: '/contexts/:context', permission: ALTER, handle: deleteContext },
  { method: 'GET', path: '/', permission: null, skipsCatchUp: true, handle: () => ({}) },
  { method: 'POST', path: '/', permission: null, skipsCatchUp: true, handle: () => ({}) },
  { method: 'GET', path: '/v1/metadata/id', permission: null, skipsCatchUp: true, handle: describeCluster },
];

function inherits(call: Call): boolean {
  return call.scope === null || call.params.subject === undefined || flag(call, 'defaultToGlobal');
}

function getConfig(call: Call): object {
  const { state, scope, subject } = call;
  if (inherits(call)) return effectiveConfig(state, scope);
  if (state.config(scope) !== undefined) return ownConfig(state, scope);
  const message = `Subject '${clipText(subject)}' does not have subject-level compatibility configured`;
  throw new RegistryError(RegistryCode.noSubjectConfig, message);
}

async function updateConfig(call: Call): Promise<object> {
  const { store, scope } = call;
  checkScope(scope);
  const update = configUpdateOf(call);
  if (update.alias && (scope === null || scope === `:${contextOf(scope)}:`)) {
    throw new RegistryError(
      RegistryCode.invalidConfig,
      'Only a subject can have an alias. Send it to /config/SUBJECT.',
    );
  }
  await sendCommand(store, { type: 'updateConfig', subject: scope, update });
  const { compatibilityLevel, ...others } = update;
  return { compatibility: compatibilityLevel, ...others };
}

function confirmsLevel(call: Call): boolean {
  const { compatibilityLevel, ...others } = configUpdateOf(call);
  const inEffect = effectiveConfig(call.state, call.scope).compatibilityLevel;
  return (
    compatibilityLevel === inEffect && Object.keys(others).length === 0 && call.state.versions(call.subject).length > 0
  );
}

function getMode(call: Call): object {
  const { state, scope, subject } = call;
  if (inherits(call) || state.mode(scope) !== undefined) return { mode: effectiveMode(state, scope) };
  const message = `Subject '${clipText(subject)}' does not have subject-level mode configured`;
  throw new RegistryError(RegistryCode.noSubjectMode, message);
}

function setMode(call: Call): Promise<unknown> {
  const { store, scope, access } = call;
  checkScope(scope);
  const mode = modeOf(call);
  if (mode === 'IMPORT') checkPermission(access, Operation.alterConfigs, null);
  return sendCommand(store, { type: 'setMode', subject: scope, mode, force: flag(call, 'force') });
}

function remove({ store, scope }: Call, type: 'deleteConfig' | 'deleteMode'): Promise<unknown> {
  return sendCommand(store, { type, subject: scope });
}

function listContexts(call: Call): string[] {
  const { state, allowed, query } = call;
  const visible = new Set([DEFAULT_CONTEXT]);
  for (const subject of state.subjects()) {
    if (!visible.has(contextOf(subject)) && allowed(subject)) visible.add(contextOf(subject));
  }
  const prefix = contextNamed(query.get('contextPrefix') ?? '');
  const contexts = state
    .contexts()
    .filter((each) => each.startsWith(prefix) && (visible.has(each) || allowed(`:${each}:`)));
  return pageOf(call, contexts);
}

async function deleteContext({ store, params }: Call): Promise<undefined> {
  const context = contextOf(scopeOf(contextNamed(params.context!)) ?? '');
  await sendCommand(store, { type: 'deleteContext', context });
}

function describeCluster({ clusterId }: Call): object {
  return {
    scope: { path: [], clusters: { 'kafka-cluster': clusterId(), 'schema-registry-cluster': 'schema-registry' } },
  };
}
