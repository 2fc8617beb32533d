/** The registry's write commands. Any broker sends them as JSON to the leader of `_schemas`, which executes them. */

import { noStateLimit, type StateLimit } from '../system/state-limits.ts';
import { type CheckerOptions, SchemaChecker } from './checker/schema-checker.ts';
import { RegistryCode, RegistryError } from './errors.ts';
import { deleteContext, deleteSubject, deleteVersion } from './operations/deletion.ts';
import type { Outcome } from './operations/outcome.ts';
import { prepareRegistration, type Registration } from './operations/registration.ts';
import { deleteConfig, deleteMode, type Scope, setMode, updateConfig } from './operations/settings.ts';
import type { VersionName } from './operations/versions.ts';
import type { OtherFields, RegistryState } from './store/registry-state.ts';
import { checkCapacity } from './store/schema-memory.ts';
import type { Decision, PrepareCommand, SchemaStore } from './store/schema-store.ts';

/** Brokers of different releases exchange these commands, so the meaning of a field must never change. */
export type Command =
  | ({ readonly type: 'register' } & Registration)
  | { readonly type: 'deleteSubject'; readonly subject: string; readonly permanent: boolean }
  | {
      readonly type: 'deleteVersion';
      readonly subject: string;
      readonly version: VersionName;
      readonly permanent: boolean;
    }
  | { readonly type: 'updateConfig'; readonly subject: Scope; readonly update: OtherFields }
  | { readonly type: 'setMode'; readonly subject: Scope; readonly mode: string; readonly force: boolean }
  | { readonly type: 'deleteConfig' | 'deleteMode'; readonly subject: Scope }
  | { readonly type: 'deleteContext'; readonly context: string };

interface Result {
  readonly value?: unknown;
  readonly error?: { readonly code: number; readonly message: string };
}

/** The idempotent commands. A retried deletion would fail, or would delete the next latest version. */
const REPEATABLE: ReadonlySet<Command['type']> = new Set(['register', 'updateConfig', 'setMode', 'deleteContext']);

/** Resolves to the response body. Rejects with a RegistryError or a store error. */
export async function sendCommand(store: SchemaStore, command: Command): Promise<unknown> {
  const queueKey = ('subject' in command && command.subject) || '';
  const text = await store.write(JSON.stringify(command), { isRepeatable: REPEATABLE.has(command.type), queueKey });
  const { value, error }: Result = JSON.parse(text);
  if (error !== undefined) throw new RegistryError(error.code, error.message);
  return value;
}

/** Executes commands on the leader. */
export interface Commands {
  readonly prepare: PrepareCommand;
  close(): Promise<void>;
}

export function createCommands(options: CheckerOptions, memory = noStateLimit(options.clock)): Commands {
  const checker = new SchemaChecker(options);
  return {
    prepare: async (text, state) => {
      const command: Command = JSON.parse(text);
      if (command.type !== 'register') return (now) => decisionOf(() => decide(now, command), now, memory);
      const register = await prepareRegistration(state, checker, command);
      return (now) => decisionOf(() => register(now), now, memory);
    },
    close: () => checker.close(),
  };
}

function decide(state: RegistryState, command: Exclude<Command, { type: 'register' }>): Outcome {
  switch (command.type) {
    case 'deleteSubject':
      return deleteSubject(state, command.subject, command.permanent);
    case 'deleteVersion':
      return deleteVersion(state, command.subject, command.version, command.permanent);
    case 'updateConfig':
      return updateConfig(state, command.subject, command.update);
    case 'deleteConfig':
      return deleteConfig(state, command.subject);
    case 'setMode':
      return setMode(state, command.subject, command.mode, command.force);
    case 'deleteMode':
      return deleteMode(state, command.subject);
    case 'deleteContext':
      return deleteContext(state, command.context);
    default:
      throw new RegistryError(
        RegistryCode.forwardingFailed,
        'The leader of _schemas is too old for this request. Upgrade it.',
      );
  }
}

function decisionOf(operation: () => Outcome | 'stale', state: RegistryState, memory: StateLimit): Decision | 'stale' {
  try {
    const outcome = operation();
    if (outcome === 'stale') return outcome;
    checkCapacity(outcome.changes, state, memory);
    return { changes: outcome.changes, result: JSON.stringify({ value: outcome.value } satisfies Result) };
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
    const result: Result = { error: { code: error.code, message: error.message } };
    return { changes: [], result: JSON.stringify(result) };
  }
}
