/** Records with schemas decode to their values, and their topics refuse other records. */
import assert from 'node:assert/strict';
import { avro, jsonSchema, protobuf, type Serde } from 'sluice';
import { SCHEMA_REGISTRY } from '../../harness/sluice/test-broker.ts';
import { assertRecords, createTopic, type Noted, read, unique, write } from './records.ts';
import { type State, topicPermissions, type Visit } from './state.ts';

/** `schemaWith` returns compatible versions. Each write registers one, which must not get the id of an older one. */
function schemaRecords(
  format: string,
  serde: (options?: { schema: string }) => Serde<unknown>,
  schemaWith: (field: string) => string,
): State<Noted[]> {
  const topic = `payments.${format}`;
  const writeVersion = (visit: Visit) => {
    const field = unique('cents').replace('-', '');
    return write(visit, topic, [{ value: { [field]: 1990 } }], serde({ schema: schemaWith(field) }));
  };
  return {
    name: `${format} records`,
    since: 'a6113bd7',
    permissions: topicPermissions(topic),
    options: SCHEMA_REGISTRY,
    async stock(visit) {
      await createTopic(visit, topic, { 'confluent.value.schema.validation': 'true' });
      return writeVersion(visit);
    },
    async check(visit, notes) {
      notes.push(...(await writeVersion(visit)));
      assertRecords(await read(visit, topic, { value: serde() }), notes);
      await assert.rejects(write(visit, topic, 1), { code: 'INVALID_RECORD' }, 'a record without a schema is accepted');
    },
    async damage({ site }) {
      await site.sluice(`schemas delete ${topic}-value --permanent --yes`);
    },
  };
}

export const SCHEMA_RECORDS = [
  schemaRecords('avro', avro, (name) =>
    JSON.stringify({ type: 'record', name: 'Payment', fields: [{ name, type: 'int', default: 0 }] }),
  ),
  schemaRecords('protobuf', protobuf, (name) => `syntax = "proto3"; message Payment { int32 ${name} = 1; }`),
  schemaRecords('json', jsonSchema, (description) => JSON.stringify({ type: 'object', description })),
];
