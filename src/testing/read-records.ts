/** Reads whole topics of a test cluster. */

import { anObject, checked, checkOptions, fields, oneOf, text, wholeNumber } from '../client/arguments.ts';
import { Cluster } from '../client/cluster.ts';
import { PartitionReader } from '../client/consumer/reader.ts';
import type { Isolation } from '../client/list-offsets.ts';
import { ReceivedRecord } from '../client/public/received-record.ts';
import { type Deserializer, deserializer, string } from '../client/public/serializers.ts';
import { SchemaReads } from '../client/schemas/schema-reads.ts';
import { OWN_USER } from './cluster-security.ts';
import { OWN_CLIENT_ID, type RunningCluster } from './running-cluster.ts';
import { DEFAULT_WAIT_MS, until } from './until.ts';

export interface WaitOptions<K, V> {
  /** Default: 1. */
  readonly count?: number;
  /** In real time, also under fake timers. Default: 4000, which is below the time that test runners give a test. */
  readonly timeoutMs?: number;
  /** Default: `read_committed`, so that a test does not pass on the records of an aborted transaction. */
  readonly isolation?: Isolation;
  readonly key?: Deserializer<K>;
  readonly value?: Deserializer<V>;
}

const MAX_SCHEMA_WAIT_MS = 30_000;

export async function readRecords<K = string, V = string>(
  running: RunningCluster,
  topic: string,
  deserializers: { readonly key?: Deserializer<K>; readonly value?: Deserializer<V> } = {},
  reading: { readonly isolation?: Isolation; readonly signal?: AbortSignal } = {},
): Promise<ReceivedRecord<K, V>[]> {
  checked('topic', topic, text);
  checked('deserializers', deserializers, fields<typeof deserializers>({}, { key: deserializer, value: deserializer }));
  // Without a deserializer, the type is `string`.
  const asText = string as Deserializer<unknown>;
  const key = deserializers.key ?? (asText as Deserializer<K>);
  const value = deserializers.value ?? (asText as Deserializer<V>);
  const records: ReceivedRecord<K, V>[] = [];
  const cluster = ownConnections(running);
  const schemas = SchemaReads.for(cluster, { key, value }, () => undefined);
  try {
    const reader = await PartitionReader.open(cluster, { partitions: [topic], until: 'end', ...reading });
    for await (const batch of reader.batches()) {
      if (schemas !== undefined) {
        const problem = () => (schemas.isReady(batch) ? undefined : `the schemas of topic ${topic} are not loaded`);
        await until(problem, { timeoutMs: MAX_SCHEMA_WAIT_MS, remedy: 'Check that the schema registry is running.' });
      }
      const ofBatch = schemas?.of(batch) ?? { key, value };
      const cursor = batch.cursor();
      while (cursor.next()) {
        if (batch.includes(cursor.offset)) records.push(new ReceivedRecord(batch, cursor, ofBatch));
      }
    }
  } finally {
    schemas?.close();
    await cluster.close();
  }
  return records.sort((left, right) => left.partition - right.partition || Number(left.offset - right.offset));
}

export async function waitForRecords<K, V>(
  running: RunningCluster,
  topic: string,
  options: WaitOptions<K, V> = {},
): Promise<ReceivedRecord<K, V>[]> {
  checked('topic', topic, text);
  checkOptions(checked('options', options, anObject), {
    count: wholeNumber(0),
    timeoutMs: wholeNumber(0),
    isolation: oneOf('read_uncommitted', 'read_committed'),
    key: deserializer,
    value: deserializer,
  });
  const { count = 1, timeoutMs = DEFAULT_WAIT_MS, isolation = 'read_committed' } = options;
  let records: ReceivedRecord<K, V>[] = [];
  const problem = async (): Promise<string | undefined> => {
    running.checkOpen();
    const { image } = running;
    const signal = running.controller.running;
    if (image?.topics.byName.has(topic) !== true) {
      return count === 0
        ? undefined
        : `topic ${topic} ${image === undefined ? 'is on a stopped broker' : 'does not exist'}`;
    }
    try {
      records = await readRecords(running, topic, options, { isolation, signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return records.length >= count ? undefined : `topic ${topic} has ${records.length} of ${count} records`;
  };
  const remedy = 'Check that the program sends to this cluster and topic, or raise timeoutMs.';
  await until(problem, { timeoutMs, remedy });
  return records;
}

/** For a `PartitionReader`. The caller closes them. */
export function ownConnections(running: RunningCluster): Cluster {
  running.checkOpen();
  const { brokers, ...login } = running.clientSettings(OWN_USER).sluice;
  return new Cluster({ ...login, bootstrapServers: brokers, clientId: OWN_CLIENT_ID });
}
