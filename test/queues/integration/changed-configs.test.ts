/** What a broker reports if a config of a topic changes the meaning of its existing records. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { findReleasedSluice } from '../../harness/sluice/released-sluice.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { MAIN, SluiceProcess } from '../../harness/sluice/sluice-process.ts';

test('the leader logs which existing records will be duplicated when delayed delivery is enabled', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const sluice = nodes.command(1);
  nodes.configure(1);
  await nodes.start(1);
  await using client = new Client({ brokers: nodes.address(1) });
  const producer = client.producer();
  const headers = { 'sluice-deliver-at': String(Date.now()) };
  const warnings = () => nodes.log(1).match(/^.*Delayed delivery was enabled.*$/gm) ?? [];
  for (const topic of ['without', 'with']) {
    await sluice.output(['topics', 'create', topic, '--partitions', '1']);
    await producer.send({ topic, value: 'plain' });
    if (topic === 'with') for (const value of ['a', 'b']) await producer.send({ topic, value, headers });
    await sluice.output(['config', 'alter', 'topic', topic, '--set', 'sluice.delayed.delivery.enable=true']);
    await producer.send({ topic, value: 'later', headers });
  }
  await eventually(async () => {
    const values = await sluice.output(['consume', 'with', '--from-beginning', '--exit']);
    assert.deepEqual(values.trim().split('\n').sort(), ['a', 'a', 'b', 'b', 'later', 'later', 'plain']);
  });
  assert.equal(warnings().length, 1);
  assert.match(warnings()[0]!, /partition\W+with-0\W+records\W+2\b.* from 1 to 2/);
  await client.close();
  await nodes.stop(1);
  await nodes.start(1);
  await sluice.output(['consume', 'with', '--from-beginning', '--exit']);
  assert.deepEqual(warnings(), []);
});

test('doctor and the log report topics that have lost their queue or delayed delivery config', async (context) => {
  const nodes = await NodeProcesses.create(context);
  const sluice = nodes.command(1);
  const runJob = async (value: string) => {
    await using client = new Client({ brokers: nodes.address(1) });
    const queue = client.queue<string>('mails', { setup: false });
    const done: string[] = [];
    await queue.add(value);
    const working = queue.process((job) => void done.push(job.value));
    await eventually(async () => assert.ok(done.includes(value)));
    await queue.close();
    await working;
  };
  const findings = async () => (await sluice.run(['doctor'])).stdout;
  nodes.configure(1);
  await nodes.start(1);
  await sluice.output(['queues', 'create', 'mails', '--partitions', '1']);
  await runJob('first');
  await sluice.output(['topics', 'create', 'later', '--config', 'sluice.delayed.delivery.enable=true']);
  await nodes.stop(1);
  // Rebuilt metadata lacks the config, as a snapshot of Kafka does.
  rmSync(nodes.path(1, 'data', '__cluster_metadata-0'), { recursive: true });
  await sluice.output(['log', 'restore-strays', '--config', 'server.properties', '--rebuild-metadata', '--execute']);
  await nodes.start(1);
  await eventually(async () => assert.match(await findings(), /Queues have become plain topics.*mails-0/is));
  assert.match(await findings(), /Topics have lost delayed delivery.*later-0/is);
  await runJob('second');
  await eventually(async () => assert.match(nodes.log(1), /Queues have become plain topics/));
  await sluice.output(['queues', 'create', 'mails']);
  await sluice.output(['topics', 'alter', 'later', '--config', 'sluice.delayed.delivery.enable=true']);
  await eventually(async () => assert.doesNotMatch(await findings(), /plain topics|delayed delivery/));
});

test('an upgrade with pending delayed records does not warn about duplicates', async (context) => {
  const released = await findReleasedSluice('a6113bd7');
  const nodes = await NodeProcesses.create(context);
  const configs = { 'sluice.delayed.delivery.enable': 'true' };
  for (const main of [released, MAIN, MAIN]) {
    const broker = new SluiceProcess(['--json', '--port', '0'], {
      main,
      settings: { 'log.dirs': nodes.path(1, 'data') },
    });
    const [address] = JSON.parse(await broker.ready).addresses;
    await using client = new Client({ brokers: address });
    const send = (dueMs: number) =>
      client.producer().send({ topic: 'later', value: 'job', headers: { 'sluice-deliver-at': String(dueMs) } });
    if (main === released) await client.admin().createTopic({ name: 'later', partitions: 1, configs });
    const { offset } = await send(Date.now() + (main === released ? 86_400_000 : 0));
    // The copy shows that the broker has read its log.
    if (main === MAIN) {
      const sluice = new SluiceCommand({ brokers: address });
      const read = () => sluice.output(['consume', 'later', '--offset', `${offset + 1n}:end`]);
      await eventually(async () => assert.match(await read(), /job/));
    }
    await client.close();
    await broker.end('SIGTERM');
    assert.doesNotMatch(broker.log(), /Delayed delivery was enabled/);
  }
});
