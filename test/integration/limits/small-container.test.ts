/** Brokers with the documented minimum of memory. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import type { Channel } from '../../../src/common/network/channel.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { CODECS } from '../../../src/common/records/compression/codec-numbers.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { MIN_BROKER_BYTES } from '../../../src/server/system/process/memory-limits.ts';
import { COMMITS_PER_HOUR, createAgedTopics, groupName, writeAgedState } from '../../harness/aged-state.ts';
import { batchOf, fetchBody, produceBody, producedOf } from '../../harness/protocol/partition-io.ts';
import { fitToVersion } from '../../harness/protocol/test-connection.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { Container } from '../../harness/sluice/container.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { SKIP_CGROUPS as skip } from '../../harness/system/memory-cgroup.ts';

const CLIENTS = 300;
const REQUESTS = 3;
const PARTITIONS = 10;
const NO_LEADER_YET = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NOT_LEADER_OR_FOLLOWER];
const LARGE_BATCH = batchOf(range(100).map(() => 'x'.repeat(9900)));

// With 1 GiB, the kernel tunes the socket buffers of some connections.
for (const [mebibytes, protocol] of [
  [256, 'PLAINTEXT'],
  [256, 'SSL'],
  [1024, 'PLAINTEXT'],
  [1024, 'SSL'],
] as const) {
  test(`300 producers and consumers of 1 MB batches fit in ${mebibytes} MiB over ${protocol}`, {
    skip,
  }, async (context) => {
    const container = await Container.create(context, mebibytes * 2 ** 20);
    const authority = new TestAuthority(container.directory);
    authority.certify('broker');
    const { port } = container;
    await container.start([], {
      listeners: `ADMIN://127.0.0.1:${port},CLIENT://127.0.0.1:${port + 1}`,
      'listener.security.protocol.map': `ADMIN:PLAINTEXT,CLIENT:${protocol}`,
      'inter.broker.listener.name': 'ADMIN',
      'ssl.keystore.type': 'PKCS12',
      'ssl.keystore.location': authority.path('broker.p12'),
      'ssl.keystore.password': 'secret',
    });
    await container.admin.createTopic({ name: 'events', partitions: PARTITIONS });
    const tls = protocol === 'SSL' ? { ca: await readFile(authority.path('ca.crt')) } : undefined;
    const [small, ...channels] = await container.connect(CLIENTS + 1, () => port + 1, tls);

    let acknowledged = 0;
    const flood = channels.flatMap((channel, index) =>
      range(REQUESTS).map(() => send(channel, index % PARTITIONS, LARGE_BATCH).then(() => acknowledged++)),
    );
    await Promise.race(flood);
    await send(small, 0, batchOf(['small']));
    assert.ok(acknowledged < flood.length, 'a small request overtakes the large ones that wait for memory');
    await Promise.all(flood);
    assert.equal(acknowledged, CLIENTS * REQUESTS);

    await Promise.all(channels.map((channel, index) => fetchLarge(channel, index % PARTITIONS)));
    container.assertSurvived();
  });
}

test('oversized requests are rejected and reported, and the largest allowed ones fit in 256 MiB', {
  skip,
}, async (context) => {
  const container = await Container.create(context);
  await container.start([]);
  await container.admin.createTopic({ name: 'events', partitions: 1 });
  const produceTo = (channel: Channel, partitions: number) => {
    const topicData = [{ name: 'events', partitionData: range(partitions).map((index) => ({ index, records: null })) }];
    return channel.request(produce, 9, { transactionalId: null, acks: -1, timeoutMs: 300_000, topicData });
  };
  const [other, ...rejected] = await container.connect(7, () => container.port);
  await Promise.all(rejected.map((channel) => assert.rejects(produceTo(channel, 250_000))));
  await assert.rejects(send(other, 0, Buffer.alloc(60 * 2 ** 20)));
  const { stdout } = await new SluiceCommand({ brokers: `127.0.0.1:${container.port}` }).run(['doctor', '--json']);
  assert.match(stdout, /Produce request .* more than 19660 partitions/);
  assert.match(stdout, /raise socket\.request\.max\.bytes/);

  const accepted = await container.connect(12, () => container.port);
  for (const { responses } of await Promise.all(accepted.map((channel) => produceTo(channel, 19_659))))
    assert.equal(responses[0].partitionResponses.length, 19_659);
  container.assertSurvived();
});

test('loading hours of commits and compacting compressed batches fit in 256 MiB', { skip }, async (context) => {
  const container = await Container.create(context);
  const settings = { 'node.id': '1', 'log.cleaner.backoff.ms': '100' };
  const young = await container.start([], settings);
  const topics = await createAgedTopics(container.cluster, 1);
  await young.end('SIGTERM');
  const commitsPerGroup = 3 * COMMITS_PER_HOUR;
  const age = { groups: 17, commitsPerGroup, abandonedGroups: 1000, hourlySegments: 24, producerIds: 1000 };
  writeAgedState([{ id: 1, fileSystem: disk, directory: container.dataDirectory }], topics, age, Date.now());

  await container.start([], settings);
  for (const index of range(age.groups)) {
    const [first] = await container.admin.groupOffsets(groupName(index));
    assert.equal(Number(first.offset), commitsPerGroup);
  }

  // Each batch decompresses to 10 MB, and replaces the keys of the one before it.
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' };
  await container.admin.createTopic({ name: 'events', partitions: 1, configs });
  const value = Buffer.alloc(10_000);
  const compressed = () =>
    buildBatch({
      codec: CODECS.gzip,
      records: range(1000).map((key) => ({ key: Buffer.from(`${key}`), value, timestamp: Date.now() })),
    });
  const batch = compressed();
  const channels = await container.connect(12, () => container.port);
  await Promise.all(channels.map((channel) => send(channel, 0, batch)));
  await send(channels[0], 0, compressed());
  while ((await fetchBytes(channels[0], 0)) > 5 * batch.length) await sleep(100);
  container.assertSurvived();
});

test('validating batches that decompress to almost their limit fits in 256 MiB', { skip }, async (context) => {
  const container = await Container.create(context);
  await container.start([]);
  await container.admin.createTopic({ name: 'events', partitions: 1 });
  const channels = await container.connect(12, () => container.port);
  const value = Buffer.alloc(100_000);
  const records = range(500).map(() => ({ key: null, value, timestamp: Date.now() }));
  for (const codec of [CODECS.zstd, CODECS.lz4, CODECS.gzip]) {
    const batch = buildBatch({ codec, records });
    await Promise.all(channels.map((channel) => send(channel, 0, batch)));
  }
  container.assertSurvived();
});

test('three brokers share one container memory limit, and keep replicating under producer backpressure', {
  skip,
}, async (context) => {
  const container = await Container.create(context, 3 * MIN_BROKER_BYTES);
  await container.start(['--brokers', '3']);
  await container.admin.createTopic({ name: 'events', partitions: 3, configs: { 'min.insync.replicas': '3' } });
  const partitions = await eventually(async () => {
    const [topic] = await container.admin.describeTopics(['events']);
    assert.equal(topic.partitions.length, 3);
    return topic.partitions;
  });
  const firstId = Math.min(...partitions.map(({ leader }) => leader));
  const channels = await container.connect(CLIENTS, (index) => container.port + partitions[index % 3].leader - firstId);
  await Promise.all(channels.map((channel, index) => send(channel, index % 3, LARGE_BATCH)));
  container.assertSurvived();
});

/** Retries while a new partition has no leader yet. */
async function send(channel: Channel, partition: number, batch: Buffer): Promise<void> {
  const body = fitToVersion(produce.request.fields, 9, produceBody({ topic: 'events', partition }, batch));
  for (let attempt = 1; ; attempt++) {
    const { errorCode } = producedOf(await channel.request(produce, 9, { ...body, timeoutMs: 300_000 }));
    if (errorCode === 0) return;
    assert.ok(attempt < 50 && NO_LEADER_YET.includes(errorCode), `error code ${errorCode}`);
    await sleep(100);
  }
}

async function fetchLarge(channel: Channel, partition: number): Promise<void> {
  const batches = 2;
  assert.ok((await fetchBytes(channel, partition, batches * 2 ** 20)) >= batches * LARGE_BATCH.length);
}

async function fetchBytes(channel: Channel, partition: number, maxBytes = 2 ** 20): Promise<number> {
  const body = fitToVersion(fetch.request.fields, 11, fetchBody({ topic: 'events', partition }, 0, { maxBytes }));
  const { responses } = await channel.request(fetch, 11, body);
  return responses[0].partitions[0].records.length;
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}
