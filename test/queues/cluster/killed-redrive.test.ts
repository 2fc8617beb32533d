/** A redrive of each kind of dead letter, which is killed halfway and repeated. `SLUICE_DEAD_LETTERS` sets their number. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, json } from '../../../src/index.ts';
import { numbers } from '../../harness/clients/queue-scenarios.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { ended } from '../../harness/sluice/sluice-command.ts';

const RECORDS = Number(process.env['SLUICE_DEAD_LETTERS'] ?? 100_000);
const PARTITIONS = 4;
const onError = (): void => undefined;
const broken = new Error('the database is down');

/** Each starts to fail every record of the topic, which has the name of the group. */
const KINDS: Record<string, (client: Client, name: string) => Promise<unknown>> = {
  queue: (client, name) =>
    client.queue(name, { attempts: 1 }).process(() => Promise.reject(broken), { concurrency: 1000, onError }),
  consumer: (client, name) =>
    client.consumer({ groupId: name, topics: [name] }).run(() => Promise.reject(broken), {
      classifyError: () => 'permanent',
      deadLetterTopic: `dlq.${name}`,
      concurrency: 1000,
      order: 'key',
      onError,
    }),
  async share(client, name) {
    for await (const record of client.shareConsumer({ groupId: name, topics: [name] })) void record.release();
  },
};

for (const [name, failAll] of Object.entries(KINDS)) {
  test(`a killed redrive is resumed without loss or duplicates: ${name}`, { timeout: 600_000 }, async (context) => {
    const nodes = await NodeProcesses.start(context, { count: 3, voters: [1, 2, 3] });
    const connect = () => new Client({ brokers: nodes.address(1), logger: { warn: () => undefined } });
    await using client = connect();
    const admin = client.admin();
    await admin.createTopic({ name, partitions: PARTITIONS });
    const records = numbers(RECORDS).map((value) => ({ topic: name, partition: value % PARTITIONS, value }));
    await client.producer({ value: json() }).sendAll(records);
    const sizeOf = async (topic: string, partitions: number): Promise<number> => {
      const all = numbers(partitions).map((partition) => ({ topic, partition, at: 'latest' as const }));
      const ends = await admin.listOffsets(all);
      return ends.reduce((sum, { offset }) => sum + Number(offset), 0);
    };
    {
      await using failing = connect();
      void failAll(failing, name);
      while (!(await admin.listTopics()).some((topic) => topic.name === `dlq.${name}`)) await sleep(200);
      while ((await sizeOf(`dlq.${name}`, 1)) < RECORDS) await sleep(200);
    }

    const line = ['groups', 'redrive', name, '--yes', ...(name === 'consumer' ? ['--topic', `dlq.${name}`] : [])];
    const before = await sizeOf(name, PARTITIONS);
    const child = nodes.command(1).start(line);
    context.after(() => child.kill('SIGKILL'));
    while ((await sizeOf(name, PARTITIONS)) < before + RECORDS / 2) {
      assert.equal(child.exitCode, null);
      await sleep(2);
    }
    child.kill('SIGKILL');
    await ended(child);
    const { sent } = await admin.redriveDeadLetters({ group: name, topic: `dlq.${name}` });
    assert.ok(sent > 0 && sent < RECORDS, `the second redrive sent ${sent}`);
    assert.equal(await nodes.command(1).output(line), 'Sent 0 dead letters again.\n');

    // The manual allows duplicates only to a user who may not read the topic.
    const copies = new Uint8Array(RECORDS);
    for await (const { value, partition } of client.consumer({ topics: [name], until: 'end', value: json<number>() })) {
      assert.equal(partition, value % PARTITIONS);
      copies[value]!++;
    }
    assert.deepEqual(new Set(copies), new Set([2]));
    context.diagnostic(`the second redrive sent ${sent}`);
  });
}
