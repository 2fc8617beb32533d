/** Brokers with the documented minimum of memory. SLUICE_LOAD=N multiplies the load. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { type Channel, connect } from '../../../src/common/network/channel.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { CODECS } from '../../../src/common/records/compression/codec-numbers.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { MIN_BROKER_BYTES } from '../../../src/server/system/process/memory-limits.ts';
import { COMMITS_PER_HOUR, createAgedTopics, groupName, writeAgedState } from '../../harness/aged-state.ts';
import { batchOf, fetchBody, produceBody, producedOf } from '../../harness/protocol/partition-io.ts';
import { fitToVersion } from '../../harness/protocol/test-connection.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { MemoryCgroup, SKIP_CGROUPS as skip } from '../../harness/system/memory-cgroup.ts';
import { builtPath } from '../../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';

const LOAD = Number(process.env['SLUICE_LOAD'] ?? 1);
const CLIENTS = 300;
const PARTITIONS = 10;
const NO_LEADER_YET = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NOT_LEADER_OR_FOLLOWER];
const LARGE_BATCH = batchOf(range(100).map(() => 'x'.repeat(9900)));

for (const protocol of ['PLAINTEXT', 'SSL']) {
  test(`300 producers and consumers of 1 MB batches fit in 256 MiB over ${protocol}`, { skip }, async (context) => {
    const container = await Container.create(context);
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
      range(LOAD).map(() => send(channel, index % PARTITIONS, LARGE_BATCH).then(() => acknowledged++)),
    );
    await Promise.race(flood);
    await send(small, 0, batchOf(['small']));
    assert.ok(acknowledged < flood.length, 'a small request overtakes the large ones that wait for memory');
    await Promise.all(flood);

    await Promise.all(channels.map((channel, index) => fetchLarge(channel, index % PARTITIONS)));
    container.assertSurvived();
  });
}

test('loading hours of commits and compacting compressed batches fit in 256 MiB', { skip }, async (context) => {
  const container = await Container.create(context);
  const settings = { 'node.id': '1', 'log.cleaner.backoff.ms': '100' };
  const young = await container.start([], settings);
  const topics = await createAgedTopics(container.cluster, 1);
  await young.end('SIGTERM');
  const commitsPerGroup = 3 * LOAD * COMMITS_PER_HOUR;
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
  const channels = await container.connect(12 * LOAD, () => container.port);
  await Promise.all(channels.map((channel) => send(channel, 0, batch)));
  await send(channels[0], 0, compressed());
  while ((await fetchBytes(channels[0], 0)) > 5 * batch.length) await sleep(100);
  container.assertSurvived();
});

test('three brokers share one container memory limit, and keep replicating under producer backpressure', {
  skip,
}, async (context) => {
  const container = await Container.create(context, 3);
  await container.start(['--brokers', '3']);
  await container.admin.createTopic({ name: 'events', partitions: 3, configs: { 'min.insync.replicas': '3' } });
  const partitions = await eventually(async () => {
    const [topic] = await container.admin.describeTopics(['events']);
    assert.equal(topic.partitions.length, 3);
    return topic.partitions;
  });
  const firstId = Math.min(...partitions.map(({ leader }) => leader));
  const channels = await container.connect(CLIENTS, (index) => container.port + partitions[index % 3].leader - firstId);
  await Promise.all(channels.flatMap((channel, index) => range(LOAD).map(() => send(channel, index % 3, LARGE_BATCH))));
  container.assertSurvived();
});

class Container {
  readonly directory = makeTemporaryDirectory('sluice-container');
  readonly dataDirectory = `${this.directory}/data`;
  readonly port: number;
  readonly cluster: Cluster;
  readonly admin: Admin;
  readonly #limitBytes: number;
  readonly #cgroup: MemoryCgroup;
  readonly #channels: Channel[] = [];
  #sluice: SluiceProcess | undefined;

  static async create(context: TestContext, brokers = 1): Promise<Container> {
    const container = new Container(await unusedConsecutivePorts(3), brokers * MIN_BROKER_BYTES);
    context.after(() => container.#remove(context));
    return container;
  }

  private constructor(port: number, limitBytes: number) {
    this.port = port;
    this.cluster = new Cluster({ bootstrapServers: [`127.0.0.1:${port}`] });
    this.admin = new Admin(this.cluster);
    this.#limitBytes = limitBytes;
    this.#cgroup = new MemoryCgroup(limitBytes);
  }

  async start(args: readonly string[], settings: Record<string, string> = {}): Promise<SluiceProcess> {
    const address = 'listeners' in settings ? [] : ['--host', '127.0.0.1', '--port', String(this.port)];
    // Running from source would add a TypeScript compiler to every thread.
    const main = process.env['SLUICE_COMPAT_MAIN'] ?? builtPath('bundle/cli/main.js');
    const options = { main, settings, launcher: this.#cgroup.launcher };
    this.#sluice = new SluiceProcess([...address, '--data-dir', this.dataDirectory, ...args], options);
    await this.#sluice.ready;
    return this.#sluice;
  }

  /** One at a time, because a burst would overflow the listen backlog. */
  async connect(count: number, portOf: (index: number) => number, tls?: { ca: Buffer }): Promise<Channel[]> {
    for (const index of range(count)) {
      const options = { host: '127.0.0.1', port: portOf(index), clientId: 'test', requestTimeoutMs: 300_000, tls };
      this.#channels.push(await connect(options, { clock: systemClock }));
    }
    // Node sends the last message of a TLS handshake only after this turn, which the caller's load can make seconds long.
    await sleep(0);
    return this.#channels.slice(-count);
  }

  assertSurvived(): void {
    assert.equal(this.#cgroup.oomKills, 0);
    assert.equal(this.#sluice!.child.exitCode, null, this.#sluice!.output());
    // Version 1 of cgroups does not enforce the limit on socket buffers, but version 2 does.
    assert.ok(this.#cgroup.peakBytes < this.#limitBytes, `${this.#cgroup.peakBytes} bytes were in use`);
  }

  async #remove(context: TestContext): Promise<void> {
    const peakMiB = Math.round(this.#cgroup.peakBytes / 2 ** 20);
    context.diagnostic(`peak of ${peakMiB} MiB including socket buffers, ${this.#cgroup.oomKills} OOM kills`);
    await Promise.all([this.cluster.close(), ...this.#channels.map((channel) => channel.close(0))]);
    await this.#sluice?.end('SIGKILL');
    await this.#cgroup.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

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
  const batches = Math.min(8, 2 * LOAD);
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
