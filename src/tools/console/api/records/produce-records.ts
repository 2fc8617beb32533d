/** Produces the records in an API request. */

import {
  checked,
  either,
  fields,
  listOf,
  must,
  oneOf,
  optional,
  text,
  wholeNumber,
} from '../../../../client/base/arguments.ts';
import { allowRecordsUpTo } from '../../../../client/producer/options.ts';
import { ProducerCore } from '../../../../client/producer/producer-core.ts';
import type { ProducerRecord } from '../../../../client/producer/producer-record.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { SCHEMA_ID_HEADERS } from '../../../../common/schemas/framing.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { bytesFromBase64 } from '../../../inspect/record-text/json-record.ts';
import type { DataInput, NewRecord, ProducedRecord, ProduceRequest, SchemaChoice } from '../api-types.ts';
import type { ApiRequest } from '../route.ts';
import type { UserSchemas } from '../schemas/user-schemas.ts';
import { avoidingOutages } from './write-outages.ts';

/**
 * High enough that the topic's max.message.bytes is the effective limit, so that the broker's error names that limit.
 */
export const MAX_REQUEST_BYTES = 64 * 1024 * 1024;
/** Allows two retries after requests to a hung broker, and ends before the usual 60-second timeout of a reverse proxy. */
const DELIVERY_TIMEOUT_MS = 45_000;

const DATA = either(
  'a string, null or {"base64": ...}',
  text,
  oneOf(null),
  fields<{ base64: string }>({ base64: text }, {}),
);
const HEADER = fields<{ key: string; value: DataInput }>({ key: text, value: optional(DATA) }, {});
const SCHEMA = fields<SchemaChoice>({}, { subject: text, version: wholeNumber(1), message: text });
const RECORD = fields<NewRecord>(
  { key: optional(DATA), value: DATA },
  { partition: wholeNumber(0), headers: listOf(HEADER), keySchema: SCHEMA, valueSchema: SCHEMA },
);
const REQUEST = fields<ProduceRequest>({ records: listOf(RECORD) }, {});

/** `body` is a `ProduceRequest`. Resolves when all records are acknowledged. Rejects with the first error. */
export async function produceRecords({ cluster, schemas, params, body }: ApiRequest): Promise<ProducedRecord[]> {
  const topic = params['name']!;
  const records: ProducerRecord[] = [];
  // No record is sent unless all can be encoded.
  for (const record of recordsIn(body)) records.push(await encoded(topic, record, schemas));
  const routed = await avoidingOutages(cluster, topic, records).catch((error: unknown) => {
    throw explained(error, topic);
  });
  await using producer = new ProducerCore(cluster, {
    deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
    createTopics: false,
    lingerMs: 0,
    ...allowRecordsUpTo(MAX_REQUEST_BYTES),
  });
  const outcomes = await Promise.allSettled(routed.map((record) => producer.send(record)));
  return outcomes.map((outcome) => {
    if (outcome.status === 'rejected') throw explained(outcome.reason, topic);
    return { partition: outcome.value.partition, offset: String(outcome.value.offset) };
  });
}

function explained(error: unknown, topic: string): unknown {
  if (!(error instanceof SluiceError)) return error;
  if (error.code === 'DELIVERY_TIMED_OUT') {
    const cause = error.cause === undefined ? '' : ` The last error was: ${messageOf(error.cause)}`;
    return new SluiceError(error.code, `The record was not acknowledged in time, but it may still be stored.${cause}`, {
      retriable: true,
      remedy: 'To avoid a duplicate, look for it in the topic before you send it again.',
    });
  }
  // A user who may not write to any topic is denied a producer ID, with an error that blames a cluster permission.
  if (!error.code.endsWith('_AUTHORIZATION_FAILED')) return error;
  return new SluiceError(error.code, `You are not authorized to write to ${topic}.`, {
    remedy: 'Ask an administrator for Write permission on the topic.',
  });
}

function recordsIn(body: unknown): readonly NewRecord[] {
  const { records } = checked('body', body, REQUEST) as ProduceRequest;
  checked(
    'body.records',
    records,
    must('a non-empty list', () => records.length > 0),
  );
  return records;
}

async function encoded(topic: string, record: NewRecord, schemas: UserSchemas): Promise<ProducerRecord> {
  let headers = (record.headers ?? []).map((header) => ({ key: header.key, value: dataOf(header.value) }));
  const encode = async (part: 'key' | 'value'): Promise<Uint8Array | string | null> => {
    const [data = null, choice] = [record[part], record[`${part}Schema`]];
    if (!choice || data === null) return dataOf(data);
    if (typeof data !== 'string') throw invalidRequest(`with a schema, the ${part} must be a JSON string`);
    // Consumers would prefer the schema id in this header to the one in the payload prefix.
    headers = headers.filter(({ key }) => key !== SCHEMA_ID_HEADERS[part]);
    const { subject, version, message } = choice;
    const given = { subject: subject ?? undefined, version: version ?? undefined, message: message ?? undefined };
    return schemas.encode(topic, part, given, data);
  };
  const [key, value] = [await encode('key'), await encode('value')];
  return { topic, partition: record.partition ?? undefined, key, value, headers };
}

function dataOf(data: DataInput = null): Buffer | string | null {
  return data === null || typeof data === 'string' ? data : bytesFromBase64(data.base64);
}
