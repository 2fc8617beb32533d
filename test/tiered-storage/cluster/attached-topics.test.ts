/** Clusters that attach or restore a topic from the bucket of another one. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { ScriptedBroker } from '../../../src/client/cluster/scripted-broker.test-support.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { Client, string } from '../../../src/index.ts';
import { openObjectStore } from '../../../src/server/object-store/open-object-store.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { findWorkloadClient } from '../../cluster/workload/programs.ts';
import { Workload } from '../../cluster/workload/workload.ts';
import { JavaShareConsumer } from '../../harness/clients/java-share-consumer.ts';
import { PROMPT_TIERING } from '../../harness/clients/tiered-topic.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { findZooKeeper, startEnsemble } from '../../harness/kafka/zookeeper.ts';
import { findS3Program, startS3Server } from '../../harness/object-store/s3-server.ts';
import { fetchFrom } from '../../harness/protocol/partition-io.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { type Invocation, requireToolchain } from '../../harness/system/toolchain.ts';

const topic = 'events';
const PARTITIONS = [0, 1, 2];
const TIMEOUT_MS = 60_000;
const WAIT = { timeoutMs: TIMEOUT_MS };
const LIMIT = 'remote.log.manager.fetch.max.bytes.per.second';
const SMALL = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };
const CONFIGS = { 'remote.storage.enable': 'true', 'internal.segment.bytes': '2000', 'local.retention.bytes': '1' };

const home = makeTemporaryDirectory('sluice-attached');
const bucket = join(home, 'bucket');
/** Each as `partition:offset:value`. The last transaction has committed, but its markers are not in the bucket. */
const committed: string[] = [];
let copies = 0;

function objectsIn(root: string, pattern: RegExp): string[] {
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.startsWith(topic) && pattern.test(name))
    .sort()
    .map((name) => join(root, name));
}

/** The records have three leader epochs, because the original restarts. */
before(async () => {
  mkdirSync(bucket);
  const config = { ...PROMPT_TIERING, ...SMALL, 'sluice.remote.storage.url': `file://${bucket}` };
  let value = 0;
  for (const run of [0, 1, 2]) {
    await using broker = await startTestBroker({ dataDirectory: join(home, 'original'), config });
    await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    if (run === 0) await client.admin().createTopic({ name: topic, partitions: PARTITIONS.length, configs: CONFIGS });
    await using plain = client.producer();
    await using shop = client.producer({ transactionalId: 'shop' });
    const write = async (send: typeof plain.send, count: number): Promise<string[]> => {
      const written: string[] = [];
      for (let sent = 0; sent < count; sent++) {
        const sending = PARTITIONS.map(async (partition) => {
          const text = String(value++);
          written.push(`${partition}:${(await send({ topic, partition, value: text })).offset}:${text}`);
        });
        await Promise.all(sending);
      }
      return written;
    };
    committed.push(...(await shop.transaction(({ send }) => write(send, 40))));
    const aborted = shop.transaction(({ send }) => write(send, 40).then(() => assert.fail('planned')));
    await assert.rejects(aborted, /planned/);
    if (run < 2) continue;
    await shop.transaction(async ({ send }) => {
      await write(send, 5);
      committed.push(...(await write((record) => plain.send(record), 5)));
      // It begins a segment, which gets the markers too.
      for (const partition of PARTITIONS) await send({ topic, partition, value: '0'.repeat(1800) });
    });
    await eventually(async () => {
      const { partitions } = await client.admin().describeTieredStorage();
      const starts = partitions.map(({ partition, localStartOffset }) => `${partition}:${localStartOffset - 1n}:`);
      assert.equal(starts.filter((start) => committed.slice(-3).some((each) => each.startsWith(start))).length, 3);
    }, WAIT);
  }
  committed.sort();
});

after(() => rmSync(home, { recursive: true, force: true }));

async function readCommitted(client: Client, name = topic): Promise<string[]> {
  const options = { until: 'end', isolation: 'read_committed', offsetReset: 'earliest', value: string } as const;
  await using consumer = client.consumer(options);
  consumer.assign(PARTITIONS.map((partition) => ({ topic: name, partition })));
  const read: string[] = [];
  for await (const { partition, offset, value } of consumer) read.push(`${partition}:${offset}:${value}`);
  return read.sort();
}

/** One node with a copy of the bucket as its store. */
async function startNode(context: TestContext, config?: Record<string, string>) {
  const root = join(home, `copy-${++copies}`);
  cpSync(bucket, root, { recursive: true });
  const url = `file://${root}`;
  const broker = await startTestBroker({
    config: config ?? { ...PROMPT_TIERING, ...SMALL, 'sluice.remote.storage.url': url },
  });
  const brokers = `127.0.0.1:${broker.port}`;
  const client = new Client({ brokers });
  context.after(() => client.close().then(() => broker.close()));
  const sluice = new SluiceCommand({ brokers });
  const refuses = async (message: RegExp, ...args: string[]): Promise<void> => {
    const { code, stderr } = await sluice.run(['tier', ...args]);
    assert.match(stderr, message);
    assert.notEqual(code, 0);
  };
  return { root, url, broker, brokers, client, sluice, refuses };
}

test('third-party clients read an attached topic on three secured brokers, one of which loses its disk', async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  const programs = new Map<string, Invocation>();
  for (const name of ['java', 'franz-go', 'confluent-kafka'] as const) {
    const found = requireToolchain(context, await findWorkloadClient(name));
    if (found === undefined) return;
    programs.set(name, found);
  }
  const objects = objectsIn(bucket, /./);
  const settings = {
    'sluice.remote.storage.url': `file://${bucket}`,
    'share.coordinator.state.topic.num.partitions': '1',
  };
  const cluster = await startProcessCluster({ system: 'sluice', secured: true, settings });
  context.after(() => cluster.close());
  await new SluiceCommand({ brokers: cluster.bootstrap }).output(['tier', 'attach', `file://${bucket}`]);
  await using client = new Client({ brokers: cluster.bootstrap });
  const admin = client.admin();
  const queue = { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' };
  const prepared = await admin.alterConfigs([
    { type: 'group', name: 'queue', set: queue },
    // Each broker downloads one segment, so that the readers are under way when their leader dies.
    { type: 'broker', name: '', set: { [LIMIT]: '1' } },
  ]);
  assert.ok(prepared.every(({ ok }) => ok));

  const workload = new Workload({ cluster, topic, partitions: 3, file: join(home, 'history.jsonl') }, programs);
  context.after(() => workload.kill());
  const readers = [
    workload.startClient('java', 'member', { group: 'java', protocol: 'consumer' }),
    workload.startClient('franz-go', 'member', { group: 'go' }),
    workload.startClient('confluent-kafka', 'member', { group: 'python' }),
  ];
  const read = new Map(readers.map((reader) => [reader.settings.process, new Set<string>()]));
  workload.recorder.listen((line) => {
    if (line.type === 'ok') for (const poll of line.polls ?? []) read.get(line.process)!.add(poll.join(':'));
  });
  const untilRead = (count: number) =>
    cluster.waitUntil(`all clients have read ${count} records`, TIMEOUT_MS, async () => {
      workload.assertClientsRunning();
      return [...read.values()].every(({ size }) => size >= count);
    });
  await untilRead(1);
  assert.ok([...read.values()].every(({ size }) => size < committed.length));
  const dead = cluster.broker((await cluster.view(topic))!.partitions[0]!.leader);
  await dead.kill();
  dead.wipe();
  await cluster.startBroker(dead);
  await eventually(
    async () => assert.ok((await admin.alterConfigs([{ type: 'broker', name: '', remove: [LIMIT] }]))[0]!.ok),
    WAIT,
  );
  const bootstrap = cluster.bootstrap;
  const worker = new JavaShareConsumer({ classPath, bootstrap, group: 'queue', topic, pattern: ['accept'] });
  context.after(() => worker.stop());
  await untilRead(committed.length);
  for (const records of read.values()) assert.deepEqual([...records].sort(), committed);
  await eventually(async () => assert.equal(worker.acknowledged.length, committed.length, worker.log), WAIT);
  await Promise.all(readers.map((reader) => reader.finish(20_000)));
  for (const group of ['java', 'go', 'python']) {
    assert.deepEqual(
      (await admin.groupLag(group)).map(({ lag }) => lag),
      [0, 0, 0],
      group,
    );
  }

  await cluster.waitUntilInSync(topic, TIMEOUT_MS);
  const other = cluster.brokers.find((each) => each !== dead)!;
  for (const { id } of [dead, other]) {
    await admin.reassignPartitions(PARTITIONS.map((partition) => ({ topic, partition, replicas: [id] })));
    await cluster.waitUntil(`broker ${id} has all partitions`, TIMEOUT_MS, async () =>
      (await cluster.view(topic))!.partitions.every(({ leader, replicas }) => leader === id && replicas.length === 1),
    );
    assert.deepEqual(await readCommitted(client), committed);
  }
  await admin.deleteTopic(topic);
  assert.deepEqual(objectsIn(bucket, /./), objects);
});

test('the console and a backup read an attached topic, even after its log has moved', async (context) => {
  const directories = ['one', 'two'].map((name) => join(home, name));
  const url = `file://${bucket}`;
  const config = { 'sluice.remote.storage.url': url, 'log.dirs': directories.join() };
  const { broker, brokers, client, sluice } = await startNode(context, config);
  await sluice.json('tier attach', ['tier', 'attach', url]);
  const moves = PARTITIONS.map((partition) => ({ topic, partition, broker: 1, path: directories[1]! }));
  assert.ok((await client.admin().moveReplicas(moves)).every(({ ok }) => ok));
  await eventually(
    async () => assert.ok(PARTITIONS.every((at) => readdirSync(directories[1]!).includes(`${topic}-${at}`))),
    WAIT,
  );

  const connection = broker.connect();
  context.after(() => connection.close());
  const [, offset] = committed.findLast((each) => /^0:2\d\d:/.test(each))!.split(':');
  const { errorCode, records } = await fetchFrom(connection, { topic }, Number(offset), {
    maxWaitMs: TIMEOUT_MS,
    minBytes: 1,
  });
  assert.deepEqual([errorCode, batch.leaderEpoch(records, 0)], [ErrorCode.NONE, 0]);
  assert.ok(
    objectsIn(bucket, /rsm-manifest/).some((path) => /LeaderEpochs":\{"[1-9]/.test(readFileSync(path, 'utf8'))),
  );

  await using console = await openConsole({ bootstrapServers: brokers, clientId: 'console' });
  const page = await console.send('GET', `/api/topics/${topic}/records`);
  assert.ok(page.text.includes(`"${committed.findLast((each) => /^0:2\d\d:/.test(each))!.split(':')[2]}"`), page.text);

  await sluice.output(['backup', 'create', join(home, 'backup')]);
  await client.admin().deleteTopic(topic);
  await sluice.output(['backup', 'restore', join(home, 'backup')]);
  assert.deepEqual(await readCommitted(client), committed);
  await using producer = client.producer();
  await producer.send({ topic, value: 'a restored copy is an ordinary topic' });
});

test('a ZooKeeper-mode node serves an attached topic from S3, even after a restart', async (context) => {
  const zooKeeper = requireToolchain(context, await findZooKeeper());
  const minio = requireToolchain(context, await findS3Program('minio'));
  if (zooKeeper === undefined || minio === undefined) return;
  await using server = await startS3Server('minio', minio);
  const ensemble = await startEnsemble(1);
  context.after(() => ensemble.close());
  Object.assign(process.env, server.environment);
  const [url, endpoint] = [`s3://${server.bucket}/old`, server.endpoint];
  const store = openObjectStore(url, { endpoint });
  for (const path of objectsIn(bucket, /\/.*\//)) await store.put(relative(bucket, path), readFileSync(path));
  store.close();
  const config = {
    'zookeeper.connect': ensemble.connect,
    'sluice.remote.storage.url': `s3://${server.bucket}/new`,
    'sluice.remote.storage.attach.urls': url,
    'sluice.remote.storage.endpoint': endpoint,
  };
  for (const attaches of [true, false]) {
    await using broker = await startTestBroker({ dataDirectory: join(home, 'with-zookeeper'), config });
    const brokers = `127.0.0.1:${broker.port}`;
    const args = ['tier', 'attach', url, '--endpoint', endpoint];
    if (attaches) await new SluiceCommand({ brokers }).output(args, { environment: server.environment });
    await using client = new Client({ brokers });
    assert.deepEqual(await readCommitted(client), committed);
  }
});

test('attach reports common user errors', async (context) => {
  const { root, url, client, sluice, refuses } = await startNode(context);
  await refuses(/does not contain these topics: evnts/, 'attach', url, '--topic', 'evnts');
  await refuses(/is not allowed to read file:.*attach\.urls/s, 'attach', `file://${bucket}`);
  await refuses(/not allowed for __consumer_offsets/, 'attach', url, '--as', '__consumer_offsets');
  await sluice.output(['tier', 'attach', url, '--dry-run']);
  assert.deepEqual(await client.admin().listTopics(), []);

  const [folder] = objectsIn(root, /^[^/]+$/);
  const twin = join(root, `${topic}-b3RoZXItdG9waWMtaWQtMQ`);
  mkdirSync(join(twin, '0'), { recursive: true });
  await sluice.output(['tier', 'attach', url, '--dry-run']);
  cpSync(folder!, twin, { recursive: true });
  await refuses(/several topics named events.*b3RoZXItdG9waWMtaWQtMQ/s, 'attach', url);
  rmSync(twin, { recursive: true });

  const [, lost, next] = objectsIn(root, /\/0\/.*rsm-manifest/);
  rmSync(lost!);
  await refuses(/events-0 is missing offsets.*--accept missing-segments/s, 'attach', url);
  await sluice.output(['tier', 'attach', url, '--allow-gaps']);
  const start = Number(/(\d{20})-/.exec(next!)![1]);
  const kept = committed.filter((each) => !each.startsWith('0:') || Number(each.split(':')[1]) >= start);
  assert.deepEqual(await readCommitted(client), kept);
  await refuses(/already exist: events.*--as/s, 'attach', url);
  await sluice.output(['tier', 'attach', url, '--skip-existing']);

  await (await startNode(context, {})).refuses(
    /broker 1 has no object store.*sluice\.remote\.storage\.url/s,
    'attach',
    url,
  );
});

test('attach rejects a cluster with a broker that does not know attached topics, such as Apache Kafka', async (context) => {
  const broker = await ScriptedBroker.start();
  context.after(() => broker.stop());
  broker.serve(describeConfigs, ({ resources }) => ({
    results: resources.map((resource) => ({ ...resource, errorCode: ErrorCode.NONE, errorMessage: null, configs: [] })),
  }));
  const { stderr } = await new SluiceCommand({ brokers: `127.0.0.1:${broker.port}` }).run([
    'tier',
    'attach',
    `file://${bucket}`,
  ]);
  assert.match(stderr, /broker 1 cannot serve attached topics/);
});

test('a restore frees local disk space as it runs, and resumes after the bucket has grown', async (context) => {
  const { root, url, broker, client, sluice, refuses } = await startNode(context);
  const last = objectsIn(root, /\/1\/.*rsm-manifest/).at(-1)!;
  const damaged = objectsIn(root, /\/0\/.*\.log/).at(-1)!;
  const [manifest, log] = [last, damaged].map((path) => readFileSync(path));
  rmSync(last);
  await refuses(/events-1 is missing offsets/, 'restore', url);
  // Without the description, and the notes that it has not replaced yet, the last upload looks unfinished.
  for (const path of objectsIn(root, /\/1\/sluice-/)) rmSync(path);
  writeFileSync(damaged, Buffer.from(log!).fill(0xff, 60, 70));
  await refuses(/is corrupt/, 'restore', url);
  await eventually(
    async () => assert.ok(!readdirSync(join(broker.dataDirectory, `${topic}-0`)).includes(`${'0'.repeat(20)}.log`)),
    WAIT,
  );

  writeFileSync(last, manifest!);
  writeFileSync(damaged, log!);
  const { notes } = await sluice.json<{ notes: string[] }>('tier restore', ['tier', 'restore', url]);
  assert.match(notes.join(), /up to the end offsets that the first run found/);
  const end = Number(/(\d{20})-/.exec(last)![1]);
  const kept = committed.filter((each) => !each.startsWith('1:') || Number(each.split(':')[1]) < end);
  assert.deepEqual(await readCommitted(client), kept);
});

test('large fetches downloaded by a worker thread read from the attached store and have leader epoch 0', async (context) => {
  const root = join(home, 'large');
  mkdirSync(root);
  const url = `file://${root}`;
  const value = Buffer.alloc(900_000, 'large');
  for (const writes of [false, true]) {
    const config = { ...PROMPT_TIERING, 'sluice.remote.storage.url': url };
    await using broker = await startTestBroker({ dataDirectory: join(home, 'original-large'), config });
    await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    if (!writes) {
      await client.admin().createTopic({ name: topic, configs: { ...CONFIGS, 'internal.segment.bytes': '2000000' } });
      continue;
    }
    await using producer = client.producer();
    for (const _ of [0, 1, 2]) await producer.send({ topic, value });
    await eventually(async () => assert.ok(objectsIn(root, /rsm-manifest$/).length > 0), WAIT);
  }
  assert.match(readFileSync(objectsIn(root, /rsm-manifest$/)[0]!, 'utf8'), /LeaderEpochs":\{"[1-9]/);
  const stores = { 'sluice.remote.storage.url': `file://${bucket}`, 'sluice.remote.storage.attach.urls': url };
  const { broker, sluice } = await startNode(context, stores);
  await sluice.output(['tier', 'attach', url]);
  const connection = broker.connect();
  context.after(() => connection.close());
  const { records } = await fetchFrom(connection, { topic }, 0, { maxWaitMs: TIMEOUT_MS, minBytes: 1 });
  assert.ok(records.length > 2 * value.length);
  assert.equal(batch.leaderEpoch(records, 0), 0);
});
