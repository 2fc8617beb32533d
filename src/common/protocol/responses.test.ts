/** A response must be encodable in the version of the request even if it has values for fields of later versions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { declaredSchemas } from '../../../test/harness/protocol/declared-schemas.ts';
import { defaultOf } from './codec/interpret.ts';
import { decodeMessage, encodeToBuffer } from './codec.ts';
import { type Field, type Fields, isOmittable, type MessageSchema } from './schema.ts';
import { includesVersion } from './versions.ts';

const { apis } = await declaredSchemas();

test('a response omits optional fields that its version does not have, for every API and version', () => {
  for (const { request, response } of apis) {
    for (let version = request.versions.from; version <= request.versions.to; version++) {
      const where = `${response.name} version ${version}`;
      const full = fullStruct(response, response.fields, version);
      const decoded = decodeMessage(response, version, encoded(response, version, full, where));
      assert.deepEqual(decoded, receivedStruct(response.fields, version, full), where);
    }
  }
});

/**
 * Without these fields a client would mistake an error for a success or miss the result. Handlers set them only in
 * versions that have them; encoding fails otherwise.
 */
test('essential response fields are rejected in versions that do not have them', () => {
  const essential = apis.flatMap(({ name, request, response }) =>
    Object.entries(response.fields)
      .filter(([, field]) => !isOmittable(response, field))
      .filter(([, { versions }]) => versions.from > request.versions.from || versions.to < request.versions.to)
      .map(([field]) => `${name}.${field}`),
  );
  assert.deepEqual(essential, [
    'Fetch.sessionId',
    'OffsetFetch.topics',
    'OffsetFetch.groups',
    'FindCoordinator.errorCode',
    'FindCoordinator.nodeId',
    'FindCoordinator.host',
    'FindCoordinator.port',
    'FindCoordinator.coordinators',
    'LeaveGroup.members',
    'AddPartitionsToTxn.resultsByTransaction',
    'AddPartitionsToTxn.resultsByTopicV3AndBelow',
    'CreateDelegationToken.tokenRequesterPrincipalType',
    'CreateDelegationToken.tokenRequesterPrincipalName',
    'ElectLeaders.errorCode',
    'DescribeQuorum.nodes',
    'StreamsGroupHeartbeat.acceptableRecoveryLagLegacy',
  ]);
});

function encoded(schema: MessageSchema, version: number, value: unknown, where: string): Buffer {
  try {
    return encodeToBuffer(schema, version, value as never);
  } catch (error) {
    throw new Error(where, { cause: error });
  }
}

type Struct = Record<string, unknown>;

/** A struct in which every field of the version, and every omittable field, has another value than its default. */
function fullStruct(schema: MessageSchema, fields: Fields, version: number): Struct {
  return Object.fromEntries(
    Object.entries(fields).map(([name, field]) => {
      const isSet = includesVersion(field.versions, version) || isOmittable(schema, field);
      return [name, isSet ? fullValue(schema, field, version) : defaultOf(field)];
    }),
  );
}

function fullValue(schema: MessageSchema, field: Field, version: number): unknown {
  switch (field.kind) {
    case 'struct':
      return fullStruct(schema, field.fields!, version);
    case 'array':
      return [fullValue(schema, field.element!, version)];
    case 'bool':
      return field.defaultValue !== true;
    case 'string':
      return 'text';
    case 'bytes':
    case 'records':
      return Buffer.from('text');
    case 'uuid':
      return 'AAAAAAAAAAAAAAAAAAAB7Q';
    case 'wideInt64':
      return 7n;
    default:
      return 7;
  }
}

/** The part of a full value that a client of this version receives. */
function receivedStruct(fields: Fields, version: number, full: Struct): Struct {
  return Object.fromEntries(
    Object.entries(fields).map(([name, field]) => {
      const isPresent = includesVersion(field.versions, version);
      return [name, isPresent ? receivedValue(field, version, full[name]) : defaultOf(field)];
    }),
  );
}

function receivedValue(field: Field, version: number, full: unknown): unknown {
  if (field.kind === 'struct') return receivedStruct(field.fields!, version, full as Struct);
  if (field.kind !== 'array') return full;
  return (full as unknown[]).map((element) => receivedValue(field.element!, version, element));
}
