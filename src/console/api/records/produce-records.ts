/** Sends the records of a request. */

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
} from '../../../client/arguments.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { Producer } from '../../../client/producer/producer.ts';
import type { ProducerRecord } from '../../../client/producer/producer-record.ts';
import { bytesFromBase64 } from '../../../client/record-text/json-record.ts';
import type { DataInput, NewRecord, ProducedRecord, ProduceRequest } from '../api-types.ts';

/** So high that max.message.bytes of the topic limits the size of a record, and the broker's error names that limit. */
export const MAX_REQUEST_BYTES = 64 * 1024 * 1024;

const DATA = either(
  'a string, null or {"base64": ...}',
  text,
  oneOf(null),
  fields<{ base64: string }>({ base64: text }, {}),
);
const HEADER = fields<{ key: string; value: DataInput }>({ key: text, value: optional(DATA) }, {});
const RECORD = fields<NewRecord>(
  { key: optional(DATA), value: DATA },
  { partition: wholeNumber(0), headers: listOf(HEADER) },
);
const REQUEST = fields<ProduceRequest>({ records: listOf(RECORD) }, {});

/** `body` is a `ProduceRequest`. Resolves when all records are acknowledged. Rejects with the first error. */
export async function produceRecords(cluster: Cluster, topic: string, body: unknown): Promise<ProducedRecord[]> {
  const records = recordsIn(topic, body);
  await using producer = new Producer(cluster, {
    createTopics: false,
    lingerMs: 0,
    maxRequestBytes: MAX_REQUEST_BYTES,
  });
  const outcomes = await Promise.allSettled(records.map((record) => producer.send(record)));
  return outcomes.map((outcome) => {
    if (outcome.status === 'rejected') throw outcome.reason;
    return { partition: outcome.value.partition, offset: String(outcome.value.offset) };
  });
}

function recordsIn(topic: string, body: unknown): ProducerRecord[] {
  const { records } = checked('body', body, REQUEST) as ProduceRequest;
  checked(
    'body.records',
    records,
    must('a list with records', () => records.length > 0),
  );
  return records.map(({ partition, key, value, headers }) => ({
    topic,
    partition: partition ?? undefined,
    key: dataOf(key),
    value: dataOf(value),
    headers: (headers ?? []).map((header) => ({ key: header.key, value: dataOf(header.value) })),
  }));
}

function dataOf(data: DataInput = null): Buffer | string | null {
  return data === null || typeof data === 'string' ? data : bytesFromBase64(data.base64);
}
