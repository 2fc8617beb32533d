// Uses the installed package in the working directory as a developer would. systems.test.ts runs it on each system and runtime.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { avro, Client, startBroker, string } from 'sluice';

const WAIT_MS = 120_000;
const DIRECTORIES = [resolve('a'), resolve('b')];
const NODE = Object.entries({
  'log.dirs': DIRECTORIES.join(),
  'log.cleaner.backoff.ms': 200,
  'log.retention.check.interval.ms': 200,
  'log.initial.task.delay.ms': 0,
  'log.segment.delete.delay.ms': 0,
  'group.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 2,
  'remote.log.manager.task.interval.ms': 200,
  'sluice.remote.storage.url': pathToFileURL('store'),
}).flatMap((option) => ['--set', option.join('=')]);
const CLUSTER = ['--data-dir', 'cluster'];
const DETACHED = ['--detach', '--json', '--port', '0', '--timeout', `${WAIT_MS}ms`];
const ignoresCase = existsSync('TOUR.MJS');
const hasNativePackages = await import('@node-rs/crc32').then(
  () => true,
  () => false,
);
const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
let brokers;
let client;
let groups = 0;

async function sluice(...parameters) {
  const command = [resolve('node_modules/sluice/dist/bundle/cli/main.js'), ...parameters];
  return (await promisify(execFile)(process.execPath, command, { timeout: 2 * WAIT_MS })).stdout;
}

async function start(...flags) {
  brokers = JSON.parse(await sluice('start', ...DETACHED, ...flags)).addresses.join();
  client = new Client({ brokers });
}

async function stop(flags, directories) {
  await client.close();
  await sluice('stop', ...flags);
  for (const path of directories) assert.ok(existsSync(`${path}/.kafka_cleanshutdown`), `${path} was closed cleanly`);
}

async function send(topic, value, options) {
  const producer = client.producer({ key: string, value: string, ...options });
  await producer.send({ topic, key: 'key', value });
  await producer.close();
}

async function read(topic, value = string) {
  const consumer = client.consumer({
    groupId: `g${groups++}`,
    topics: [topic],
    offsetReset: 'earliest',
    until: 'end',
    value,
  });
  const values = [];
  for await (const record of consumer) values.push(record.value);
  await consumer.close();
  return values;
}

async function until(condition) {
  for (const endMs = Date.now() + WAIT_MS; !(await condition()); await sleep(100))
    assert.ok(Date.now() < endMs, String(condition));
}

/** Creates a topic with one segment for each value. */
async function fill(name, configs, values) {
  await client.admin().createTopic({ name, configs: { 'segment.ms': '1', ...configs } });
  for (const value of values) await send(name, value).then(() => sleep(20));
}

const folders = () => DIRECTORIES.flatMap((path) => readdirSync(path));

const steps = {
  async 'a broker in this process, with a registry'() {
    const broker = await startBroker({ schemaRegistry: true });
    client = new Client({ brokers: broker.bootstrapServers });
    const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] };
    await send('typed', { id: 7 }, { value: avro({ schema }) });
    assert.deepEqual(await read('typed', avro()), [{ id: 7 }]);
    await client.close();
    await broker.close();
  },
  async 'a broker in the background, and each codec'() {
    mkdirSync('store');
    await start(...NODE);
    for (const compression of codecs) await send('orders', compression.repeat(99), { compression });
    assert.deepEqual(
      await read('orders'),
      codecs.map((name) => name.repeat(99)),
    );
    await assert.rejects(sluice('start', '--port', '0', ...NODE), /is in use by process/);
  },
  async 'names of topics'() {
    const [twin, device] = await client.admin().createTopics([{ name: 'Orders' }, { name: 'aux.events' }]);
    assert.deepEqual([twin.ok, device.ok], [!ignoresCase, process.platform !== 'win32']);
    if (ignoresCase) assert.match(twin.error.message, /differ only in case/);
  },
  async 'a queue'() {
    const queue = client.queue('emails');
    await queue.add({ to: 'ada' });
    const job = await new Promise((resolve, reject) => queue.process(resolve).catch(reject));
    assert.deepEqual(job.value, { to: 'ada' });
  },
  async compaction() {
    await fill('latest', { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }, ['1', '2', '3', '4']);
    await until(async () => (await read('latest')).length <= 2);
  },
  async 'tiering and retention'() {
    await fill('tiered', { 'remote.storage.enable': 'true', 'local.retention.ms': '1' }, ['1', '2', '3']);
    await until(() => !DIRECTORIES.some((path) => existsSync(`${path}/tiered-0/${'0'.repeat(20)}.log`)));
    assert.deepEqual(await read('tiered'), ['1', '2', '3']);
  },
  async 'a move between directories'() {
    const path = DIRECTORIES.find((each) => !existsSync(`${each}/orders-0`));
    const [{ id: broker }] = (await client.admin().describeCluster()).brokers;
    assert.ifError((await client.admin().moveReplicas([{ topic: 'orders', partition: 0, broker, path }]))[0].error);
    await until(() => existsSync(`${path}/orders-0`));
  },
  async 'deletion, and backups of names that a file system confuses'() {
    const backup = (command, ...flags) => sluice('backup', command, 'backups', ...flags);
    for (const name of ['events', 'con', 'dot.']) await fill(name, {}, [name]);
    await backup('create', '--brokers', brokers);
    await client.admin().deleteTopic('events');
    await fill('Events', {}, ['Events']);
    await backup('create', '--brokers', brokers);
    await backup('prune', '--keep', '1');
    const names = ['Events', 'con', 'dot.'];
    for (const name of names) await client.admin().deleteTopic(name);
    await until(() => !folders().some((name) => /^(events|con|dot\.)-0/i.test(name)));
    await backup('restore', '--brokers', brokers, ...names.flatMap((name) => ['--topic', name]));
    for (const name of names) assert.deepEqual(await read(name), [name]);
  },
  async 'commands for records'() {
    writeFileSync('lines.txt', 'one\ntwo\n');
    await sluice('produce', 'lines', 'lines.txt', '--brokers', brokers);
    assert.equal(await sluice('consume', 'lines', '--offset', 'start', '--exit', '--brokers', brokers), 'one\ntwo\n');
  },
  async 'a clean stop, and a restart'() {
    await stop(NODE, DIRECTORIES);
    await sluice('log', 'verify', 'a');
    await start(...NODE);
    await send('orders', 'after the stop');
  },
  async 'a kill, after which another process has the id'() {
    await client.close();
    process.kill(Number.parseInt(readFileSync('a/sluice.pid', 'utf8'), 10), 'SIGKILL');
    for (const path of ['a/sluice.pid', 'a/.lock.owner', 'b/.lock.owner']) {
      writeFileSync(path, readFileSync(path, 'utf8').replace(/^\d+/, process.pid));
    }
    assert.match(await sluice('stop', ...NODE), /No broker is running/);
    await start(...NODE);
    assert.deepEqual(await read('orders'), [...codecs.map((name) => name.repeat(99)), 'after the stop']);
    assert.equal((await read('latest')).at(-1), '4');
    await stop(NODE, DIRECTORIES);
    assert.doesNotMatch(readFileSync('a/sluice.out', 'utf8'), /offline|EPERM|EBUSY|EACCES/);
  },
  async 'two brokers'() {
    await start(...CLUSTER, '--brokers', '2');
    await send('replicated', 'twice');
    await stop(CLUSTER, ['cluster', 'cluster-2']);
  },
  async 'a test command with a test cluster'() {
    writeFileSync('check.cjs', 'console.log(process.env.SLUICE_BROKERS, process.argv.at(-1)); process.exit(3)');
    // On Windows, npm is a batch file. Other users of a Linux machine may have no npm.
    const command =
      process.platform === 'win32' ? ['npm', 'test', '--'] : ['sh', '-c', 'echo $SLUICE_BROKERS "$0"; exit 3'];
    await assert.rejects(sluice('test-cluster', '--', ...command, 'two words'), {
      code: 3,
      stdout: /^127\.0\.0\.1:\d+ two words/m,
    });
    await assert.rejects(sluice('test-cluster', '--', 'no-such-command'), { code: 127 });
  },
  async 'the demo, with the file that it chooses'() {
    await sluice('demo', '--port', '0', '--data-dir', 'demo', '--exit', '--speed', '12');
  },
};

try {
  for (const [name, step] of Object.entries(steps)) {
    console.log(`${Math.round(process.uptime())} s: ${name}`);
    await step();
  }
} catch (error) {
  console.log(error, existsSync('a/sluice.out') ? readFileSync('a/sluice.out', 'utf8').slice(-3000) : '');
  await Promise.allSettled([sluice('stop', ...NODE), sluice('stop', ...CLUSTER)]);
  process.exit(1);
}
const { platform, arch, versions } = process;
writeFileSync(
  'system.json',
  JSON.stringify({ platform, arch, versions, user: process.getuid?.(), ignoresCase, hasNativePackages }),
);
