/**
 * Runs operations with Sluice's own client, through its public exports. Like the programs in clients/, it reads the operations
 * as JSON on stdin and prints the results.
 */
import { writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { Client, type Consumer, type Outcome, SluiceError } from '../../../src/index.ts';
import type { CodecName, Operation, OperationValues, Result } from './client.ts';
import { readRecordsToSend } from './records.ts';

/** An operation, with the file for its records. */
type OperationWithFile<Name extends Operation['op']> = Extract<Operation, { op: Name }> & { readonly file: string };

const { bootstrap, operations } = JSON.parse(await text(process.stdin)) as {
  readonly bootstrap: string;
  readonly operations: readonly (Operation & { readonly file: string })[];
};
const client = new Client({ brokers: bootstrap, clientId: 'sluice-client' });
const admin = client.admin();

function errorCodes<T extends { readonly name: string }>(outcomes: readonly Outcome<T>[]): Record<string, string> {
  return Object.fromEntries(outcomes.map((each) => [each.name, each.ok ? 'NONE' : each.error.code]));
}

function firstValue<T>(outcomes: readonly Outcome<T>[]): T {
  const [first] = outcomes;
  if (first === undefined) throw new Error('no outcome');
  if (!first.ok) throw first.error;
  return first;
}

async function produce({
  topic,
  file,
  codec,
  acks,
  idempotent = false,
}: OperationWithFile<'produce'>): Promise<OperationValues['produce']> {
  const producer = client.producer({ acks: acks === -1 ? 'all' : acks, compression: codec as CodecName, idempotent });
  const records = readRecordsToSend(file).map(({ headers, ...record }) => ({
    ...record,
    topic,
    headers: headers.map(([key, value]) => ({ key, value })),
  }));
  const receipts = await producer.sendAll(records);
  await producer.close();
  return { written: receipts.map(({ partition, offset }) => [partition, Number(offset)]) };
}

async function consume({ topic, partitions, isolation, fetchBytes, file }: OperationWithFile<'consume'>): Promise<[]> {
  const topicPartitions = partitions.map(({ partition }) => ({ topic, partition }));
  const consumer = client.consumer({
    isolation: isolation ?? 'read_uncommitted',
    partitionMaxBytes: fetchBytes,
    offsetReset: 'earliest',
    maxWaitMs: 100,
  });
  consumer.assign(topicPartitions);
  const endOffsets = new Map<number, bigint>();
  const ends = await admin.listOffsets(
    topicPartitions.map((each) => ({ ...each, at: 'latest' })),
    { isolation },
  );
  for (const [index, { partition, offset, count }] of partitions.entries()) {
    if (offset !== 'beginning') consumer.seek({ topic, partition }, BigInt(offset));
    const from = BigInt(offset === 'beginning' ? 0 : offset);
    // The offsets of the test topics have no gaps, so the count gives the end offset.
    endOffsets.set(partition, count === 'end' ? ends[index]!.offset : from + BigInt(count));
  }
  await readUntil(consumer, endOffsets, file);
  await consumer.close();
  return [];
}

/** Writes the records below `endOffsets` to the file. */
async function readUntil(
  consumer: Consumer<Buffer, Buffer>,
  endOffsets: Map<number, bigint>,
  file: string,
): Promise<void> {
  const lines: string[] = [];
  const base64 = (bytes: Buffer | null) => bytes?.toString('base64') ?? null;
  for (const [partition, end] of endOffsets) if (end <= 0n) endOffsets.delete(partition);
  if (endOffsets.size > 0) {
    for await (const { partition, offset, timestamp, key, value, headers } of consumer) {
      const end = endOffsets.get(partition);
      if (end !== undefined && offset < end) {
        const h = headers.map((each) => [each.key, base64(each.value)]);
        const line = { p: partition, o: Number(offset), t: timestamp, k: base64(key), v: base64(value), h };
        lines.push(`${JSON.stringify(line)}\n`);
      }
      if (end !== undefined && offset + 1n >= end) endOffsets.delete(partition);
      if (endOffsets.size === 0) break;
    }
  }
  writeFileSync(file, lines.join(''));
}

async function describeTopics({
  names,
}: OperationWithFile<'describeTopics'>): Promise<OperationValues['describeTopics']> {
  const outcomes = await admin.describeTopics(names);
  return Object.fromEntries(
    outcomes.map((each) => {
      if (!each.ok) return [each.name, { error: each.error.code }];
      return [each.name, { partitions: each.partitions.length, leaders: each.partitions.map(({ leader }) => leader) }];
    }),
  );
}

async function describeConfigs({
  type,
  name,
}: OperationWithFile<'describeConfigs'>): Promise<OperationValues['describeConfigs']> {
  const { entries } = firstValue(await admin.describeConfigs([{ type, name }], { synonyms: true }));
  return Object.fromEntries(
    entries.map(({ name: option, value, source, synonyms }) => {
      return [option, { value, default: source === 'default', synonyms: synonyms.length }];
    }),
  );
}

async function describeLogDirs(): Promise<OperationValues['describeLogDirs']> {
  const directories = await admin.describeLogDirectories();
  return directories.map((each) => ({
    path: each.path,
    error: each.ok ? 'NONE' : each.error.code,
    partitions: Object.fromEntries(
      each.replicas.map(({ topic, partition, bytes }) => [`${topic}-${partition}`, bytes]),
    ),
  }));
}

const RESOURCE_NUMBERS = { topic: 2, broker: 4, 'broker-logger': 8, 'client-metrics': 16, group: 32 } as const;

const handlers: {
  readonly [Name in Operation['op']]?: (operation: OperationWithFile<Name>) => Promise<OperationValues[Name]>;
} = {
  createTopics: async ({ topics, validateOnly }) => errorCodes(await admin.createTopics(topics, { validateOnly })),
  deleteTopics: async ({ names }) => errorCodes(await admin.deleteTopics(names)),
  describeTopics,
  listTopics: async () => (await admin.listTopics()).map(({ name }) => name),
  describeCluster: async () => {
    const { clusterId, controllerId, brokers } = await admin.describeCluster();
    return { clusterId, controller: controllerId, brokers: brokers.map(({ id, host, port }) => ({ id, host, port })) };
  },
  produce,
  runTransactions: async ({ topic, transactionalId, transactions }) => {
    const producer = client.producer({ transactionalId });
    for (const { values, commit } of transactions) {
      const aborted = new Error('aborted');
      const run = producer.transaction(async ({ sendAll }) => {
        await sendAll(values.map((value) => ({ topic, partition: 0, value })));
        if (!commit) throw aborted;
      });
      await run.catch((error: unknown) => {
        if (error !== aborted) throw error;
      });
    }
    await producer.close();
    return transactions.length;
  },
  consume,
  listOffsets: async ({ topic, partition, at, isolation }) => {
    const position = at === 'maxTimestamp' ? 'max-timestamp' : at;
    const [result] = await admin.listOffsets([{ topic, partition, at: position }], { isolation });
    return { offset: Number(result!.offset), timestamp: result!.timestamp };
  },
  describeConfigs,
  alterConfigs: async ({ type, name, set, delete: removed }) => {
    firstValue(await admin.alterConfigs([{ type, name, set, remove: removed }]));
    return 'NONE';
  },
  createPartitions: async ({ topic, total }) => {
    firstValue(await admin.createPartitions([{ name: topic, count: total }]));
    return 'NONE';
  },
  deleteRecords: async ({ topic, partition, before }) => {
    const { start } = firstValue(await admin.deleteRecords([{ topic, partition, before: BigInt(before) }]));
    return { lowWatermark: Number(start) };
  },
  describeProducers: async ({ topic, partition }) => {
    const { producers } = firstValue(await admin.describeProducers([{ topic, partition }]));
    return producers.map(({ transactionStart, ...each }) => ({ ...each, transactionStart: Number(transactionStart) }));
  },
  describeLogDirs,
  listConfigResources: async () =>
    (await admin.listConfigResources()).map(({ type, name }) => `${RESOURCE_NUMBERS[type]}:${name}`),
};

const results: Result[] = [];
for (const operation of operations) {
  try {
    const handle = handlers[operation.op] as ((request: typeof operation) => Promise<unknown>) | undefined;
    results.push({ ok: await handle!(operation) });
  } catch (error) {
    const name = error instanceof SluiceError ? error.code : 'UNEXPECTED';
    results.push({ error: name, message: String((error as Error).stack) });
  }
}
await client.close();
process.stdout.write(JSON.stringify(results));
