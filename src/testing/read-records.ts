/** Reads whole topics of a test cluster. */

import { anObject, checked, checkOptions, oneOf, text, wholeNumber } from '../client/base/arguments.ts';
import { type Deserializer, deserializer, lenientString } from '../client/base/serializers.ts';
import { knownOptions } from '../client/base/unknown-options.ts';
import type { Isolation } from '../client/cluster/list-offsets.ts';
import { ReceivedRecord } from '../client/consumer/delivery/received-record.ts';
import { PartitionReader } from '../client/consumer/fetching/reader.ts';
import { SchemaReads } from '../client/schemas/schema-reads.ts';
import type { RunningCluster } from './running-cluster.ts';
import { checkAvailable, whyUnavailable } from './stopped-brokers.ts';
import { DEFAULT_WAIT_MS, until } from './until.ts';

export interface ReadOptions<K, V> {
  /** The isolation level. Defaults to `read_committed`, so aborted records cannot make a test pass. */
  readonly isolation?: Isolation;
  readonly key?: Deserializer<K>;
  readonly value?: Deserializer<V>;
}

export interface WaitOptions<K, V> extends ReadOptions<K, V> {
  /** The minimum number of records to wait for. Default: 1. */
  readonly count?: number;
  /** The timeout, in real time even with fake timers. Default: 4000, which is below test runners' own timeouts. */
  readonly timeoutMs?: number;
}

const MAX_SCHEMA_WAIT_MS = 30_000;
const READ_CHECKS = { isolation: oneOf('read_uncommitted', 'read_committed'), key: deserializer, value: deserializer };

/** @internal */
export async function readRecords<K = string, V = string>(
  running: RunningCluster,
  topic: string,
  options: ReadOptions<K, V> = {},
): Promise<ReceivedRecord<K, V>[]> {
  checked('topic', topic, text);
  checked('deserializers', options, knownOptions<ReadOptions<K, V>>(READ_CHECKS));
  await checkAvailable(running, { topic });
  return read(running, topic, options, { isolation: options.isolation ?? 'read_committed' });
}

async function read<K, V>(
  running: RunningCluster,
  topic: string,
  deserializers: ReadOptions<K, V>,
  reading: { readonly isolation: Isolation; readonly signal?: AbortSignal },
): Promise<ReceivedRecord<K, V>[]> {
  // Without a deserializer, the type is `string`.
  const asText = lenientString as Deserializer<unknown>;
  const key = deserializers.key ?? (asText as Deserializer<K>);
  const value = deserializers.value ?? (asText as Deserializer<V>);
  const records: ReceivedRecord<K, V>[] = [];
  const cluster = running.internalConnections();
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

/** @internal */
export async function waitForRecords<K, V>(
  running: RunningCluster,
  topic: string,
  options: WaitOptions<K, V> = {},
): Promise<ReceivedRecord<K, V>[]> {
  checked('topic', topic, text);
  checkOptions(checked('options', options, anObject), {
    count: wholeNumber(0),
    timeoutMs: wholeNumber(0),
    ...READ_CHECKS,
  });
  const { count = 1, timeoutMs = DEFAULT_WAIT_MS, isolation = 'read_committed' } = options;
  let records: ReceivedRecord<K, V>[] = [];
  const problem = async (): Promise<string | undefined> => {
    running.checkOpen();
    const signal = running.controller.running;
    if (running.image?.topics.byName.has(topic) !== true && count === 0) return undefined;
    const outage = whyUnavailable(running, { topic });
    if (outage !== undefined) return outage;
    if (running.image?.topics.byName.has(topic) !== true) return `topic ${topic} does not exist`;
    try {
      records = await read(running, topic, options, { isolation, signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return records.length >= count ? undefined : `topic ${topic} has ${records.length} of ${count} records`;
  };
  const remedy = 'Check that the application sends to this cluster and topic, or raise timeoutMs.';
  await running.waits.run(`waitForRecords(${JSON.stringify(topic)})`, problem, { timeoutMs, remedy });
  return records;
}
