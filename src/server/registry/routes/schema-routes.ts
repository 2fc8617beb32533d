/** The `/schemas` routes. A client can fetch a schema if it may read any subject that contains it. */

import { compareText } from '../../../common/base/text/compare-text.ts';
import { Operation } from '../../../common/security/operations.ts';
import { Download } from '../../http/responses.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { RegistryCode, RegistryError, schemaNotFound } from '../errors.ts';
import { liveOf } from '../operations/versions.ts';
import type { RegistryPermission } from '../permissions.ts';
import { REGISTRY_JSON } from '../responses.ts';
import type { SchemaVersion } from '../store/registry-state.ts';
import { contextOf, DEFAULT_CONTEXT, qualify } from '../store/subjects.ts';
import { SCHEMA_TYPES } from './bodies.ts';
import { bareSchema, formattedText, schemaEntity, versionEntity } from './entities.ts';
import { flag, pageOf, prefixFilter } from './parameters.ts';
import type { Call, Route } from './route.ts';

const CHUNK_CHARACTERS = 64 * 1024;
const permission: RegistryPermission = { operation: Operation.read, on: 'results' };

export const SCHEMA_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/schemas/ids/:id', permission, skipsCatchUp: true, handle: getSchema },
  { method: 'GET', path: '/schemas/guids/:guid', permission, skipsCatchUp: true, handle: getSchema },
  { method: 'GET', path: '/schemas/ids/:id/schema', permission, skipsCatchUp: true, handle: getText },
  { method: 'GET', path: '/schemas/ids/:id/subjects', permission, handle: listSubjects },
  { method: 'GET', path: '/schemas/ids/:id/versions', permission, handle: listVersions },
  { method: 'GET', path: '/schemas/guids/:guid/ids', permission, handle: listIds },
  { method: 'GET', path: '/schemas/types', permission: null, skipsCatchUp: true, handle: () => SCHEMA_TYPES },
  { method: 'GET', path: '/schemas', permission, handle: listSchemas },
];

async function getSchema(call: Call): Promise<object> {
  const stored = certainHit(call) ?? (await afterCatchUp(call));
  return schemaEntity(call, stored, await formattedText(call, stored));
}

async function getText(call: Call): Promise<unknown> {
  return bareSchema(call, certainHit(call) ?? (await afterCatchUp(call)));
}

/**
 * An ID's schema never changes, and a permanent deletion waits for every broker's cache. A cache hit therefore needs no
 * leader, unless the ID could refer to another context.
 */
function certainHit(call: Call): SchemaVersion | undefined {
  const versions = inNamedContext(call);
  if (mayBeElsewhere(call, versions) && call.store.state.contexts().length > 1) return undefined;
  return versions.find(({ subject }) => call.allowed(subject));
}

async function afterCatchUp(call: Call): Promise<SchemaVersion> {
  await call.store.catchUp();
  return usersOf(call)[0]!;
}

/**
 * Returns the versions that have the schema and that the client may read, or throws if there are none. A missing
 * permission must not look like a missing schema, or consumers would discard valid records. IDs are sequential, so the
 * existence of one is not a secret.
 */
function usersOf(call: Call): SchemaVersion[] {
  const name = call.params.id ?? call.params.guid;
  const candidates = candidatesOf(call);
  if (candidates.length === 0) throw schemaNotFound(name);
  const users = candidates.filter(({ subject }) => call.allowed(subject));
  if (users.length === 0) {
    throw new RegistryError(RegistryCode.forbidden, `User is denied operation Read on every subject of schema ${name}`);
  }
  return users.sort((left, other) => compareText(left.subject, other.subject) || left.version - other.version);
}

function candidatesOf(call: Call): readonly SchemaVersion[] {
  const { store, params, query } = call;
  const versions = inNamedContext(call);
  if (!mayBeElsewhere(call, versions)) return versions;
  for (const other of store.state.contexts()) {
    const found = store.state.versionsWithId(other, idOf(params.id!));
    if (found.some(({ subject }) => subject === qualify(other, query.get('subject')!))) return found;
  }
  return versions;
}

/** An ID's context comes from the path or the `subject` parameter. A GUID needs no context. */
function inNamedContext({ store, params, query, context = DEFAULT_CONTEXT }: Call): readonly SchemaVersion[] {
  if (params.id === undefined) return store.state.versionsWithGuid(params.guid!.toLowerCase());
  return store.state.versionsWithId(contextOf(qualify(context, query.get('subject') ?? '')), idOf(params.id));
}

/** A consumer derives the subject from the topic, and does not know in which context the producer registered it. */
function mayBeElsewhere({ params, query, context }: Call, versions: readonly SchemaVersion[]): boolean {
  const given = query.get('subject');
  if (!given || given.startsWith(':.') || context !== undefined || params.id === undefined) return false;
  return !versions.some(({ subject }) => subject === given);
}

function idOf(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : Number.NaN;
}

function visibleUsersOf(call: Call): SchemaVersion[] {
  return flag(call, 'deleted') ? usersOf(call) : liveOf(usersOf(call));
}

function listSubjects(call: Call): string[] {
  return pageOf(call, [...new Set(visibleUsersOf(call).map(({ subject }) => subject))]);
}

function listVersions(call: Call): object[] {
  return pageOf(call, visibleUsersOf(call)).map(({ subject, version }) => ({ subject, version }));
}

function listIds(call: Call): object[] {
  const ids = new Map(usersOf(call).map(({ subject, id }) => [contextOf(subject), id]));
  return [...ids].map(([context, id]) => ({ context, id }));
}

function listSchemas(call: Call): Download {
  const { state, allowed } = call;
  const hasPrefix = prefixFilter(call);
  const withDeleted = flag(call, 'deleted');
  const start = flag(call, 'latestOnly') ? -1 : 0;
  const versions = [...state.subjects()]
    .filter((subject) => hasPrefix(subject) && allowed(subject))
    .sort(compareText)
    .flatMap((subject) => (withDeleted ? state.versions(subject) : liveOf(state.versions(subject))).slice(start));
  return new Download(REGISTRY_JSON, chunksOf(call, pageOf(call, versions)));
}

/** Streams the list, because all schemas together can be too large for one string or one event loop turn. */
async function* chunksOf(call: Call, versions: readonly SchemaVersion[]): AsyncGenerator<string> {
  let chunk = '[';
  for (const [index, version] of versions.entries()) {
    chunk += (index === 0 ? '' : ',') + JSON.stringify(versionEntity(call, version));
    if (chunk.length < CHUNK_CHARACTERS) continue;
    yield chunk;
    chunk = '';
    await TurnBudget.of(call.clock).next('listing schemas');
  }
  yield `${chunk}]`;
}
