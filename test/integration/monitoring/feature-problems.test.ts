/** What features cannot do is a finding of `sluice doctor`. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { Client } from '../../../src/index.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { problemsOf } from '../../harness/sluice/suggestions.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

async function start(dataDirectory?: string) {
  let services!: BrokerServices;
  const onServices = (created: BrokerServices): void => {
    services = created;
  };
  const broker = await startTestBroker({ dataDirectory, config: QUEUE_BROKER_SETTINGS, onServices });
  const brokers = `127.0.0.1:${broker.port}`;
  const client = new Client({ brokers });
  return {
    services,
    client,
    statePartitions: () => [...services.replicas.partitions()].filter(({ topic }) => topic === '__share_group_state'),
    findings: async (name: string) =>
      (await problemsOf(new SluiceCommand(), ['--brokers', brokers])).filter(({ check }) => check === name),
    /** With this group, a plain topic does not become a queue. */
    async runJob(topic = 'jobs'): Promise<void> {
      const stop = new AbortController();
      await client
        .queue<string>(topic, { groupId: 'workers', plainTopic: true })
        .process(() => stop.abort(), { signal: stop.signal });
    },
    async [Symbol.asyncDispose]() {
      await client.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

test('doctor reports lost share group state with a command that fixes it, and also reports unreadable state', async (t) => {
  const directory = makeTemporaryDirectory('sluice-problems');
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  {
    await using node = await start(directory);
    await node.client.admin().createTopic({ name: 'jobs', partitions: 1 });
    for (const topic of ['jobs', 'queue']) {
      await node.client.queue<string>(topic).add('first');
      await node.runJob(topic);
    }
    assert.deepEqual(await node.services.problems.inspect(), []);
    // Earlier releases did this for DeleteRecords.
    for (const { log } of node.statePartitions()) log.maintenance.advanceStartOffset(log.highWatermark);
  }
  {
    await using node = await start(directory);
    await eventually(async () => assert.equal((await node.services.problems.inspect()).length, 1));
    const [finding] = await node.findings('queue-state-lost');
    await new SluiceCommand().output(finding!.commands![0]!.split(' ').slice(1));
    assert.deepEqual(await node.services.problems.inspect(), []);
    await node.runJob();
    await node.client.admin().deleteTopic('jobs');
    const records = [{ key: Buffer.alloc(3), value: Buffer.alloc(1), timestamp: Date.now() }];
    assert.ok(node.statePartitions()[0]!.append(buildBatch({ records }), { origin: 'coordinator' }, 1).ok);
  }
  await using node = await start(directory);
  await eventually(async () => assert.equal(node.services.problems.current().length, 1));
  assert.match((await node.findings('coordinator-state'))[0]!.message, /__share_group_state-\d+\): Cannot load/);
});

test('a schema registry problem clears when its cause is removed, even without another client request', async () => {
  await using node = await start();
  const { problems, registry } = node.services;
  await node.client.admin().createTopic({ name: '_schemas', partitions: 2 });
  await assert.rejects(registry.store.catchUp());
  assert.match(problems.current()[0]!.reason, /has 2 partitions/);
  await node.client.admin().deleteTopic('_schemas');
  await eventually(async () => assert.deepEqual(await problems.inspect(), []));
});
