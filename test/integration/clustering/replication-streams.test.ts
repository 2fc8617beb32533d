/** Brokers in this process replicate through streams, and return to Fetch when they must. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { loginWith } from '../../../src/client/base/credentials.ts';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { connect } from '../../../src/common/network/channel.ts';
import { sluiceReplicate } from '../../../src/common/protocol/apis/sluice-replicate.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import type { Partition } from '../../../src/server/replication/partition.ts';
import { heartbeatFrame, pushHeader } from '../../../src/server/replication/stream/frames.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf } from '../../harness/protocol/partition-io.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import type { NodeConfig, NodeLayout } from '../../harness/sluice/node-layout.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const IDS = [1, 2, 3];
const topic = 'orders';

/** Three brokers with one partition. */
async function startLinkedBrokers(
  context: TestContext,
  configs: NodeConfig,
  configOf: (id: number, nodes: NodeLayout) => NodeConfig = () => ({}),
) {
  const nodes = await InProcessNodes.start({
    count: IDS.length,
    config: (id, all) => ({
      'replica.fetch.wait.max.ms': '50',
      'controlled.shutdown.enable': 'false',
      ...configOf(id, all),
    }),
  });
  const client = new Client({ brokers: nodes.address(1) });
  context.after(() => client.close().finally(() => nodes.close()));
  await client.admin().createTopics([{ name: topic, partitions: 1, replicationFactor: 3, configs }]);
  const replicas = (): Partition[] => IDS.flatMap((id) => [...nodes.node(id).services.replicas.partitions()]);
  await until(() => replicas().length === IDS.length && replicas().some(({ isLeader }) => isLeader));
  const leader = replicas().find(({ isLeader }) => isLeader)!;
  const streamed = (): number[] =>
    leader.leadership!.followers.flatMap(({ brokerId, endStream }) => (endStream === undefined ? [] : [brokerId]));
  const producer = client.producer();
  const write = (bytes = 10) => producer.send({ topic, value: randomBytes(bytes) });
  const untilCommitted = (offset: number) =>
    until(() => replicas().every(({ highWatermark, log }) => highWatermark === offset && log.endOffset === offset));
  return { client, replicas, leader, streamed, write, untilCommitted };
}

it('replicates records, high watermarks and start offsets without a fetch', async (context) => {
  const windows = () => ({ 'replica.fetch.max.bytes': '100000', 'replica.fetch.response.max.bytes': '150000' });
  const cluster = await startLinkedBrokers(context, { 'segment.bytes': '1048576' }, windows);
  await until(() => cluster.streamed().length === 2);
  const reads = context.mock.method(cluster.leader, 'read').mock;
  for (let count = 0; count < 10; count++) await cluster.write();
  // More than a window, and more than a segment.
  await Promise.all(Array.from({ length: 40 }, (_, index) => cluster.write(index % 8 === 0 ? 400_000 : 30_000)));
  await cluster.untilCommitted(50);
  assert.equal(new Set(cluster.replicas().map(({ log }) => log.size)).size, 1);

  await cluster.client.admin().deleteRecords([{ topic, partition: 0, before: 7n }]);
  assert.deepEqual(
    cluster.replicas().map(({ startOffset }) => startOffset),
    [7, 7, 7],
  );
  assert.equal(cluster.leader.commits.lowWatermark, 7);
  assert.equal(reads.callCount(), 0);
});

it('streams over TLS', async (context) => {
  const home = makeTemporaryDirectory('sluice-streams');
  context.after(() => rmSync(home, { recursive: true, force: true }));
  new TestAuthority(home).certify('broker');
  const cluster = await startLinkedBrokers(context, {}, (id, nodes) => ({
    listeners: `PLAINTEXT://${nodes.address(id)},SSL://127.0.0.1:0`,
    'inter.broker.listener.name': 'SSL',
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': join(home, 'broker.p12'),
    'ssl.keystore.password': 'secret',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(home, 'ca.crt'),
  }));
  await until(() => cluster.streamed().length === 2);
  const reads = context.mock.method(cluster.leader, 'read').mock;
  await Promise.all([10, 20_000, 900_000, 10].map(cluster.write));
  await cluster.untilCommitted(4);
  assert.equal(reads.callCount(), 0);
});

it('a follower acknowledges records only after flushing them', async (context) => {
  const cluster = await startLinkedBrokers(context, {});
  await until(() => cluster.streamed().length === 2);
  const { log } = cluster.replicas().find(({ isLeader }) => !isLeader)!;
  const append = log.appender.appendAsFollower.bind(log.appender);
  const { promise: flush, resolve: endFlush } = Promise.withResolvers<void>();
  context.mock.method(log.appender, 'appendAsFollower', (...parameters: Parameters<typeof append>) => {
    const outcome = append(...parameters);
    assert.ok(outcome.ok && outcome.durable !== undefined);
    return { ...outcome, durable: flush };
  });
  const written = cluster.write();
  await until(
    () => log.endOffset === 1 && cluster.leader.leadership!.followers.some(({ endOffset }) => endOffset === 1),
  );
  assert.equal(cluster.leader.highWatermark, 0);
  endFlush();
  await written;
});

it("keeps replicating other partitions while one partition's disk hangs on a follower", async (context) => {
  // One push fills the window, and no follower leaves the in-sync replicas.
  const cluster = await startLinkedBrokers(context, {}, () => ({
    'replica.fetch.response.max.bytes': '1000',
    'sluice.replica.silence.max.ms': '0',
    'replica.lag.time.max.ms': '3600000',
  }));
  const { log } = cluster.replicas().find(({ isLeader }) => !isLeader)!;
  await cluster.client.admin().createTopic({ name: 'other', assignments: [cluster.leader.state.replicas] });
  const isOther = (each: Partition): boolean => each.topic === 'other' && each.isLeader;
  await until(() => cluster.replicas().some(isOther));
  const other = cluster.replicas().find(isOther)!;
  await until(() => other.leadership!.followers.every(({ endStream }) => endStream !== undefined));
  await until(() => cluster.streamed().length === 2);
  const append = log.appender.appendAsFollower.bind(log.appender);
  const { promise: durable, resolve: endWrite } = Promise.withResolvers<void>();
  context.mock.method(log.appender, 'appendAsFollower', (...parameters: Parameters<typeof append>) => ({
    ...append(...parameters),
    durable,
  }));
  const written = cluster.write(2000);
  await until(() => log.endOffset === 1);
  assert.ok(other.append(batchOf(['record']), { origin: 'client' }, 1).ok);
  try {
    await until(() => other.highWatermark === 1, 'the other partition is replicated');
    assert.equal(cluster.leader.highWatermark, 0);
  } finally {
    endWrite();
  }
  await written;
  await until(() => cluster.streamed().length === 2);
});

it('falls back to fetching records that it could not append, and then resumes streaming', async (context) => {
  const cluster = await startLinkedBrokers(context, { 'min.insync.replicas': '3' });
  await until(() => cluster.streamed().length === 2);
  const { log } = cluster.replicas().find(({ isLeader }) => !isLeader)!;
  const rejection = { ok: false, errorCode: ErrorCode.KAFKA_STORAGE_ERROR, message: 'no space' } as const;
  const appends = context.mock.method(log.appender, 'appendAsFollower').mock;
  appends.mockImplementationOnce(() => rejection);
  await cluster.write();
  assert.equal(appends.callCount(), 2);
  await until(() => cluster.streamed().length === 2);
  await cluster.write();
  await cluster.untilCommitted(2);
});

it('opens no stream to or from a broker that has streams disabled', async (context) => {
  const cluster = await startLinkedBrokers(context, {}, (id) => ({ 'sluice.replica.stream.enable': String(id !== 2) }));
  const expected = cluster.leader.state.leader === 2 ? 0 : 1;
  for (let count = 0; count < 20; count++) await cluster.write();
  await until(() => cluster.streamed().length === expected);
  await cluster.untilCommitted(20);
  assert.ok(!cluster.streamed().includes(2));
});

it('opens a stream only with ClusterAction, and closes it after an invalid frame or the loss of that permission', async (context) => {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  await using broker = await startTestBroker({
    config: {
      listeners: 'SASL_PLAINTEXT://localhost:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `${module} required username="admin" password="p" user_admin="p" user_node="p";`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
  });
  const sasl = (username: string) => ({ mechanism: 'PLAIN', username, password: 'p' }) as const;
  await using client = new Client({ brokers: `localhost:${broker.port}`, sasl: sasl('admin') });
  const open = async () => {
    const login = loginWith(sasl('node'));
    const options = { host: 'localhost', port: broker.port, clientId: 'test', requestTimeoutMs: 60_000, sasl: login };
    const channel = await connect(options, { clock: systemClock });
    context.after(() => channel.close());
    const request = { replicaId: 2, replicaEpoch: -1, maxWaitMs: 10, maxBytes: 1, partitionMaxBytes: 1 };
    const { errorCode } = await channel.request(sluiceReplicate, 0, request);
    const seen = { bytes: 0, isClosed: false };
    const stream = channel.upgrade!({
      onData: ({ length }) => {
        seen.bytes += length;
        stream.send([heartbeatFrame()]);
      },
      onClose: () => {
        seen.isClosed = true;
      },
    });
    if (errorCode === ErrorCode.NONE) stream.send([heartbeatFrame()]);
    return { errorCode, seen, stream };
  };
  assert.equal((await open()).errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);

  const right = {
    resourceType: 'cluster',
    resourceName: 'kafka-cluster',
    patternType: 'literal',
    host: '*',
    principal: 'User:node',
    operation: 'clusterAction',
    permission: 'allow',
  } as const;
  await client.admin().createAcls([right]);
  const [wrong, correct] = [await open(), await open()];
  await until(() => wrong.seen.bytes > 0 && correct.seen.bytes > 0);
  wrong.stream.send([pushHeader(0, 0, 0, 0, 0)]);
  await until(() => wrong.seen.isClosed);
  assert.equal(correct.seen.isClosed, false);
  await client.admin().deleteAcls([right]);
  await until(() => correct.seen.isClosed);
});
