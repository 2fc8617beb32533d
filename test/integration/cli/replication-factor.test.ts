/** `sluice topics alter --replication-factor` on three secured brokers. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import type { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { startSecuredNodes } from '../../harness/sluice/secured-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const cleanups: (() => unknown)[] = [];
let nodes: NodeProcesses;
let client: Client;
let brokers: string[];
let sluice: SluiceCommand;
let environment: Record<string, string>;
const run = (line: string) => sluice.run(line.split(' '), { environment });
const output = (line: string) => sluice.output(line.split(' '), { environment });

before(async () => {
  const secured = await startSecuredNodes({ after: (step) => cleanups.push(step) }, {});
  const { addresses, caFile } = secured;
  nodes = secured.nodes;
  brokers = addresses;
  const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'secret' } as const;
  client = new Client({ brokers: addresses, tls: { ca: readFileSync(caFile, 'utf8') }, sasl });
  sluice = new SluiceCommand({ brokers: addresses.join() });
  environment = {
    SLUICE_SECURITY_PROTOCOL: 'SASL_SSL',
    SLUICE_SSL_CA_LOCATION: caFile,
    SLUICE_SASL_MECHANISM: 'PLAIN',
    SLUICE_SASL_USERNAME: 'admin',
    SLUICE_SASL_PASSWORD: 'secret',
  };
});
after(async () => {
  await client.close();
  for (const step of cleanups) await step();
});

/** Waits until every broker reports the factor, because a command may ask any of them. */
function hasFactor(topic: string, factor: number): Promise<void> {
  return eventually(async () => {
    assert.ok((await client.admin().ongoingReassignments()).every((each) => each.topic !== topic));
    for (const address of brokers) {
      const [{ partitions }] = JSON.parse(await output(`topics describe ${topic} --json --brokers ${address}`));
      for (const { replicas, inSync } of partitions)
        assert.deepEqual([replicas.length, inSync.length], [factor, factor]);
    }
  });
}

it('goes from 1 to 3 and back to 2 under traffic, and loses nothing', async () => {
  await output('topics create orders --partitions 6 --replication-factor 1');
  const received = new Set<string>();
  const consumer = client.consumer({ groupId: 'billing', topics: ['orders'], offsetReset: 'earliest' });
  void consumer.run(({ value }) => void received.add(String(value)));
  const producer = client.producer();
  let [sent, isOver] = [0, false];
  const traffic = (async () => {
    for (; !isOver; sent += 20) {
      const values = Array.from({ length: 20 }, (_, at) => String(sent + at));
      await producer.sendAll(values.map((value) => ({ topic: 'orders', key: value, value })));
    }
  })();
  const moreTraffic = (from = sent) => until(() => sent > from + 1000);
  try {
    await moreTraffic();
    const line = 'topics alter orders --replication-factor 3';
    const plan = await sluice.json<{ moves: unknown[] }>('topics alter --replication-factor', line.split(' '), {
      environment,
    });
    assert.equal(plan.moves.length, 6);
    assert.match((await run(line)).stderr, /Nothing was changed. Add --execute/);
    await hasFactor('orders', 1);
    for (const factor of [3, 2]) {
      await output(`topics alter orders --replication-factor ${factor} --execute`);
      await hasFactor('orders', factor);
      await moreTraffic();
    }
  } finally {
    isOver = true;
    await traffic;
  }
  await until(() => received.size === sent);
  const stored = (await output('consume orders --offset start --exit')).trimEnd().split('\n').map(Number);
  assert.deepEqual(
    stored.sort((left, right) => left - right),
    Array.from({ length: sent }, (_, at) => at),
  );
});

it('moves nothing if the topic has the factor, however uneven it is', async () => {
  await output('topics create uneven --replica-assignment 1,1,1');
  await hasFactor('uneven', 1);
  assert.equal((await run('topics alter uneven -r 1 --execute')).stderr, 'nothing to move\n');
});

it('warns if the new factor equals a min.insync.replicas above 1', async () => {
  await output('topics create strict --replication-factor 3 --config min.insync.replicas=2');
  await output('topics create lax --replication-factor 3 --config min.insync.replicas=1');
  await Promise.all([hasFactor('strict', 3), hasFactor('lax', 3)]);
  for (const flags of ['', ' --json', ' --execute'])
    assert.match((await run(`topics alter strict -r 2${flags}`)).stderr, /min.insync.replicas=2, so restarting/);
  assert.doesNotMatch((await run('topics alter lax -r 1')).stderr, /min.insync.replicas/);
});

it('rejects other changes in the same call, and factors that are impossible', async () => {
  await output('topics create fixed --replication-factor 1');
  await hasFactor('fixed', 1);
  for (const [flags, expected, message] of [
    ['fixed -r 2 --partitions 9', 2, /cannot be used with/],
    ['fixed -r 2 --config retention.ms=1d', 2, /cannot be used with/],
    ['fixed -r 2 --reset retention.ms', 2, /cannot be used with/],
    ['fixed --partitions 9', 2, /only to --replication-factor/],
    ['fixed -r 0', 2, /--replication-factor 0/],
    ['fixed -r 4', 1, /only 3 are available/],
    ['missing -r 2', 1, /missing/],
  ] as const) {
    const { code, stderr } = await run(`topics alter ${flags} --execute`);
    assert.match(stderr, message);
    assert.equal(code, expected, flags);
  }
  await hasFactor('fixed', 1);
});

it('fails while the topic is being reassigned, but not while another one is', async () => {
  await output('topics create slow other --replica-assignment 1');
  await sluice.output(['produce', 'slow'], { environment, input: `${'x'.repeat(100_000)}\n`.repeat(100) });
  await output('cluster reassign --topic slow:0 --replicas 1,2 --throttle 1 --execute');
  const { code, stderr } = await run('topics alter slow -r 3 --execute');
  assert.match(stderr, /topic slow is already being reassigned/);
  assert.equal(code, 1);
  await output('topics alter other -r 2 --execute');
  await hasFactor('other', 2);
});

it('keeps the replicas of a stopped broker when raising, and drops them first when lowering', async () => {
  await output('topics create raised --replica-assignment 1:3,3:2');
  await output('topics create lowered --replica-assignment 3:1:2,1:3:2');
  await Promise.all([hasFactor('raised', 2), hasFactor('lowered', 3)]);
  await nodes.stop(3);
  const alter = async (flags: string) => {
    const { code, stdout, stderr } = await run(`topics alter ${flags} --json`);
    assert.match(stderr, /broker 3 is down/);
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout).moves.map(({ target }) => target.join(':'));
  };
  await eventually(async () => assert.deepEqual(await alter('lowered -r 2'), ['1:2', '1:2']));
  await alter('lowered -r 2 --execute');
  assert.deepEqual(await alter('raised -r 3 --execute'), ['1:3:2', '3:2:1']);
  await nodes.start(3);
  await Promise.all([hasFactor('raised', 3), hasFactor('lowered', 2)]);
});

it('replaces the replicas of an unregistered broker, and changes nothing if too few brokers remain', async () => {
  await output('topics create orphaned --replica-assignment 1:3:2,3:2:1');
  await output('topics create halfway --replica-assignment 1:2,2:3');
  await Promise.all([hasFactor('orphaned', 3), hasFactor('halfway', 2)]);
  await nodes.stop(3);
  brokers = brokers.slice(0, 2);
  await eventually(() => client.admin().unregisterBroker(3));
  await eventually(async () => assert.match((await run('topics alter orphaned -r 2')).stderr, /3 is not registered/));
  const { code, stderr } = await run('topics alter halfway -r 3 --execute');
  assert.match(stderr, /only 2 are available/);
  assert.equal(code, 1);
  await output('topics alter orphaned -r 2 --execute');
  await hasFactor('orphaned', 2);
});
