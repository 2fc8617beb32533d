/** Adapts the registry as the target of an import that runs inside the broker, with no listener or authentication. */
import type { Registration } from '../../client/schemas/registry-client.ts';
import type { RegistryContents } from '../../client/schemas/registry-contents.ts';
import type { LocalRegistry } from '../../client/schemas/registry-import.ts';
import type { RegistryConfig, SchemaTypeName } from '../../client/schemas/registry-types.ts';
import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { TurnBudget } from '../system/scheduling/turn-budget.ts';
import { type Command, sendCommand } from './commands.ts';
import { RegistryError } from './errors.ts';
import { effectiveMode, ownConfig } from './operations/settings.ts';
import { OPEN_ACCESS } from './permissions.ts';
import { configUpdateOf, contentOf, givenNumber } from './routes/bodies.ts';
import type { SchemaStore } from './store/schema-store.ts';
import { DEFAULT_CONTEXT } from './store/subjects.ts';

/** `beforeWrite` can throw to prevent a change. */
export function localRegistry(store: SchemaStore, clock: Clock, beforeWrite: () => void): LocalRegistry {
  const send = async <Result>(command: Command): Promise<Result> => {
    beforeWrite();
    try {
      return (await sendCommand(store, command)) as Result;
    } catch (error) {
      throw error instanceof RegistryError ? new SluiceError('REGISTRY_REFUSED', error.message) : error;
    }
  };
  return {
    contents: (scopes) => contentsOf(store, clock, scopes),
    knownFields,
    register: async (subject, schema, { force = false } = {}) => {
      const call = { subject, body: { ...schema }, access: OPEN_ACCESS };
      const given = {
        id: givenNumber(call, 'id'),
        version: givenNumber(call, 'version'),
        guid: schema.guid?.toLowerCase(),
      };
      return send<Registration>({
        type: 'register',
        subject,
        content: contentOf(call),
        normalize: false,
        force,
        ...given,
      });
    },
    deleteVersion: (subject, version, { permanent = false } = {}) =>
      send({ type: 'deleteVersion', subject, version, permanent }),
    setConfig: (scope, config) => send({ type: 'updateConfig', subject: scope ?? null, update: knownFields(config) }),
    setMode: (scope, mode, { force = false } = {}) => send({ type: 'setMode', subject: scope ?? null, mode, force }),
    deleteConfig: (subject) => send({ type: 'deleteConfig', subject }),
    deleteMode: (subject) => send({ type: 'deleteMode', subject }),
  };
}

function knownFields(config: RegistryConfig): RegistryConfig {
  const known = {};
  for (const [name, value] of Object.entries(config)) {
    try {
      Object.assign(known, configUpdateOf({ body: { [name]: value } }));
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
    }
  }
  return known;
}

async function contentsOf(
  store: SchemaStore,
  clock: Clock,
  others: readonly (string | undefined)[],
): Promise<RegistryContents> {
  await store.catchUp();
  const { state } = store;
  const configs = new Map<string | undefined, RegistryConfig>([[undefined, ownConfig(state, null)]]);
  const modes = new Map<string | undefined, string>([[undefined, effectiveMode(state, null)]]);
  const contexts = state.contexts().flatMap((name) => (name === DEFAULT_CONTEXT ? [] : [`:${name}:`]));
  const scopes = new Set([...state.subjects(), ...contexts, ...others]);
  const versions = await TurnBudget.of(clock).map('listing schemas', scopes, (subject) => {
    if (subject === undefined) return [];
    const mode = state.mode(subject);
    if (mode !== undefined) modes.set(subject, mode);
    if (state.config(subject) !== undefined) configs.set(subject, ownConfig(state, subject));
    return state.versions(subject).map(({ version, id, deleted, schema, schemaType, references }) => {
      return { subject, version, id, deleted, schema, schemaType: schemaType as SchemaTypeName, references };
    });
  });
  return { versions: versions.flat(), configs, modes };
}
