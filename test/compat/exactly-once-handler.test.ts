/** The exactly-once service of docs/guides/transactions.md, run verbatim as a child process against Sluice and Apache Kafka. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { atDepth } from '../../src/common/base/random-tests.test-support.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { Client, string } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { explore } from '../../src/testing/index.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { builtPath } from '../harness/system/paths.ts';
import { endWithThisProcess } from '../harness/system/program.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const TOPICS = ['purchases', 'receipts', 'purchases-failed'];
const project = makeTemporaryDirectory('sluice-receipts');
const service = join(project, 'receipts.mjs');
const SOURCE = blocksOf('guides/transactions.md', 'Exactly-once processing with a dead-letter topic', 'js service')[0]!;

before(() => {
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(builtPath('..'), join(project, 'node_modules', 'sluice'), 'dir');
  writeFileSync(service, SOURCE);
});
after(() => rmSync(project, { recursive: true }));

function startService(BROKERS: string, INSTANCE = '1') {
  const child = spawn(process.execPath, [service], { env: { BROKERS, INSTANCE }, stdio: 'ignore' });
  endWithThisProcess(child);
  const exited = once(child, 'exit');
  const end = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exited;
  };
  return { end, stop: () => end('SIGKILL') };
}

const purchase = (key: string, cents: number) => ({ key, value: JSON.stringify({ cents }) });

async function keysOf(client: Client, topic: string): Promise<string[]> {
  await using consumer = client.consumer({ until: 'end', isolation: 'read_committed', key: string });
  consumer.assign([{ topic, partition: 0 }]);
  const keys: string[] = [];
  for await (const { key } of consumer) keys.push(key!);
  return keys.sort();
}

test('the service passes fault injection with explore()', async (context) => {
  const options = { topics: TOPICS, maxRuns: atDepth({ quick: 2, thorough: 100 }), signal: context.signal };
  const { tried } = await explore(options, async (cluster, run) => {
    await run.start(() => startService(cluster.bootstrapServers));
    await cluster.produce('purchases', [purchase('a', 1), purchase('bad', 0), purchase('b', 2)]);
    await cluster.waitForGroup('receipts');
    const keys = async (topic: string) => (await cluster.records(topic)).map(({ key }) => String(key));
    assert.deepEqual([await keys('receipts'), [...new Set(await keys('purchases-failed'))]], [['a', 'b'], ['bad']]);
  });
  assert.ok(tried.length > 0);
});

// With the default timeout, the service would take six minutes to exhaust its retries.
test("the service's classifyError treats a missing output topic as an outage", async (context) => {
  const broker = await startSluice({ settings: { 'auto.create.topics.enable': 'false' } });
  context.after(() => broker.remove());
  await using client = new Client({ brokers: broker.bootstrap, operationTimeoutMs: 3000 });
  const classifyError = runInThisContext(`(${/^function classifyError.*?^}/ms.exec(SOURCE)[0]})`);
  const producer = client.producer({ transactionalId: 'receipts' });
  await eventually(() => producer.transaction(() => undefined));
  for (const method of ['write', 'send']) {
    const writing = producer.transaction((transaction) => transaction[method]({ topic: 'receipts', value: 'a' }));
    assert.equal(await writing.catch(classifyError), 'transient');
  }
});

test('on Apache Kafka, the service writes each receipt once during a rolling deploy', async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  const kafka = await startApacheKafka({ classPath });
  context.after(() => kafka.remove());
  await using client = new Client({ brokers: kafka.bootstrap });
  for (const name of TOPICS) await client.admin().createTopic({ name, partitions: name === 'purchases' ? 3 : 1 });
  const producer = client.producer();
  const [good, bad]: string[][] = [[], []];
  const instances = [];
  for (const instance of ['1', '2', '3']) {
    const started = startService(kafka.bootstrap, instance);
    context.after(started.stop);
    instances.push(started);
    const keys = Array.from({ length: 30 }, (_, index) => `${instance}-${index}`);
    for (const [index, key] of keys.entries()) (index % 10 === 0 ? bad : good).push(key);
    await producer.sendAll(keys.map((key, index) => ({ topic: 'purchases', ...purchase(key, index % 10) })));
    if (instances.length > 1) assert.deepEqual(await instances.shift().end('SIGTERM'), [0, null]);
    const check = async () => {
      assert.deepEqual(
        [await keysOf(client, 'receipts'), await keysOf(client, 'purchases-failed')],
        [good.sort(), bad.sort()],
      );
    };
    // Only the new instance can process this record.
    await producer.send({ topic: 'purchases', ...purchase(instance, 1) });
    good.push(instance);
    await eventually(check, { timeoutMs: 90_000 });
  }
});
