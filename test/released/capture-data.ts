/**
 * Writes the data directories of this version, so that tests can open them with later versions.
 *
 * usage: node test/released/capture-data.ts FOLDER      at the released commit
 *
 * `single-broker.json.gz` has the directories of a broker after a clean shutdown, and `killed-broker.json.gz` a copy from
 * before it, as a kill -9 leaves them. `three-brokers.json.gz` has the directories of `sluice start --brokers 3`.
 * `contents.json` describes their topics, records and groups.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, json, startBroker, string } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { SluiceProcess } from '../harness/sluice/sluice-process.ts';
import { saveTree } from './file-tree.ts';

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const FIRST_PORT = 21492;

const SETTINGS = {
  'offsets.topic.num.partitions': '3',
  'log.index.size.max.bytes': '4096',
  'log.cleaner.enable': 'false',
};

type Contents = Record<string, unknown>;

/** Creates topics, records, configs and groups. Returns the description that later versions must return as well. */
export async function fill(brokers: string, replicationFactor: number): Promise<Contents> {
  await using client = new Client({ brokers });
  const admin = client.admin();
  await until(async () => (await admin.describeCluster()).brokers.length >= replicationFactor);
  await admin.createTopic({
    name: 'orders',
    partitions: 3,
    replicationFactor,
    configs: { 'retention.ms': '-1', 'segment.ms': '10' },
  });
  await admin.createTopic({
    name: 'customers',
    partitions: 1,
    replicationFactor,
    configs: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.1' },
  });
  await admin.createTopic({ name: 'gone', partitions: 1, replicationFactor });
  await admin.deleteTopic('gone');
  for (const compression of CODECS) {
    await using producer = client.producer({ key: string, value: json<{ n: number }>(), compression });
    for (let n = 0; n < 20; n++) {
      await producer.send({
        topic: 'orders',
        partition: n % 3,
        key: `${compression}-${n}`,
        value: { n },
        headers: { codec: compression },
        timestamp: 1_790_000_000_000 + n,
      });
    }
  }
  await using producer = client.producer({ key: string, value: string });
  for (const [key, value] of [
    ['ann', '1'],
    ['bob', '1'],
    ['ann', '2'],
    ['bob', null],
  ] as const) {
    await producer.send({ topic: 'customers', key, value, timestamp: 1_790_000_000_000 });
  }
  await admin.deleteRecords([{ topic: 'orders', partition: 2, before: 5n }]);
  for (const groupProtocol of ['classic', 'consumer'] as const) {
    await using consumer = client.consumer({
      groupId: `${groupProtocol}-group`,
      groupProtocol,
      topics: ['orders'],
      offsetReset: 'earliest',
      autoCommit: false,
    });
    let read = 0;
    for await (const _ of consumer) if (++read === 95) break;
    await consumer.commit([
      { topic: 'orders', partition: 0, offset: 7n, metadata: 'note' },
      { topic: 'orders', partition: 2, offset: 33n },
    ]);
  }
  return describe(brokers);
}

/** Reads all topics, records, configs and committed offsets through a client. */
export async function describe(brokers: string): Promise<Contents> {
  await using client = new Client({ brokers });
  const admin = client.admin();
  const cluster = await admin.describeCluster();
  const topics = (await admin.listTopics()).filter(({ name }) => !name.startsWith('__'));
  const names = topics.map(({ name }) => name).sort();
  const records: Contents = {};
  for (const name of names) {
    const partitions = topics
      .find((each) => each.name === name)!
      .partitions.map(({ partition }) => ({ topic: name, partition }));
    const ends = await admin.listOffsets(partitions.map((each) => ({ ...each, at: 'latest' as const })));
    await using consumer = client.consumer({ offsetReset: 'earliest', isolation: 'read_uncommitted' });
    consumer.assign(partitions);
    const lines: string[] = [];
    const isAtEnd = (): boolean => ends.every((end) => (consumer.position(end) ?? 0n) >= end.offset);
    for await (const record of consumer) {
      const { partition, offset, timestamp, headers } = record;
      const headerText = headers.map(({ key, value }) => `${key}=${value}`).join();
      lines.push(`${partition}:${offset} @${timestamp} ${record.key} ${record.value} ${headerText}`);
      if (isAtEnd()) break;
    }
    records[name] = lines.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }
  const configs = await admin.describeConfigs(names.map((name) => ({ type: 'topic' as const, name })));
  const groups = await Promise.all(
    ['classic-group', 'consumer-group'].map(async (id) => [id, (await admin.groupOffsets(id)).map(plainOffset).sort()]),
  );
  return {
    clusterId: cluster.clusterId,
    topics: Object.fromEntries(topics.map(({ name, id }) => [name, id])),
    records,
    configs: configs.map((each) => {
      assert.ok(each.ok);
      return each.entries.filter(({ source }) => source === 'topic').map(({ name, value }) => `${name}=${value}`);
    }),
    groups: Object.fromEntries(groups),
  };
}

function plainOffset(each: { topic: string; partition: number; offset: bigint; metadata?: string | null }): string {
  return `${each.topic}-${each.partition} ${each.offset} ${each.metadata ?? ''}`;
}

async function captureSingle(folder: string): Promise<Contents> {
  const root = mkdtempSync(join(tmpdir(), 'sluice-capture-'));
  const directories = ['first', 'second'].map((name) => join(root, name));
  try {
    const config = { ...SETTINGS, 'log.dirs': directories.join() };
    const broker = await startBroker({ dataDir: directories[0]!, config });
    const contents = await fill(broker.bootstrapServers, 1);
    saveTree(join(folder, 'killed-broker.json.gz'), root);
    await broker.close();
    saveTree(join(folder, 'single-broker.json.gz'), root);
    return contents;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function captureThree(folder: string): Promise<Contents> {
  const root = mkdtempSync(join(tmpdir(), 'sluice-capture-'));
  const args = ['--brokers', '3', '--port', String(FIRST_PORT), '--data-dir', join(root, 'data')];
  const brokers = new SluiceProcess(args, { settings: SETTINGS });
  try {
    const ports = [0, 1, 2].map((each) => `localhost:${FIRST_PORT + each}`).join();
    const contents = await fill(ports, 3);
    await brokers.end('SIGINT');
    saveTree(join(folder, 'three-brokers.json.gz'), root);
    return contents;
  } finally {
    await brokers.end('SIGKILL');
    rmSync(root, { recursive: true, force: true });
  }
}

if (process.argv[1] === import.meta.filename) {
  const folder = process.argv[2]!;
  mkdirSync(folder, { recursive: true });
  const contents = { 'single-broker': await captureSingle(folder), 'three-brokers': await captureThree(folder) };
  writeFileSync(join(folder, 'contents.json'), `${JSON.stringify(contents, null, 2)}\n`);
}
