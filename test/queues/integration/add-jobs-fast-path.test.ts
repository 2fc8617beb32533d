/** SluiceAddJobs on the fast path, where all connections read into the same memory. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client, type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';

let broker: EmbeddedBroker;
let clients: Client[] = [];
before(async () => {
  broker = await startBroker({ config: QUEUE_BROKER_SETTINGS, schemaRegistry: true });
  clients = [1, 2, 3].map(() => new Client({ brokers: broker.bootstrapServers }));
});
after(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await broker?.close();
});

test('when clients add the same job ID concurrently, one value is stored and all get its uid', async () => {
  const queues = clients.map((client) => client.queue<string>('raced'));
  // The last size is too large for the fast path.
  for (const size of [...Array(30).keys(), 20_000, 70_000]) {
    const id = `job-${size}`;
    const values = queues.map((_, index) => String(index).repeat(1 + size));
    const added = await Promise.all(queues.map((queue, index) => queue.add(values[index]!, { id })));
    const accepted = values.filter((_, index) => !added[index]!.isDuplicate);
    assert.deepEqual(accepted, [(await queues[0]!.get(id))?.value]);
    assert.equal(new Set(added.map(({ uid }) => uid)).size, 1);
  }
});

test('a queue rejects nonconforming jobs once schema validation is enabled', async () => {
  const queue = clients[0]!.queue('checked');
  await queue.add(1, { id: 'a' });
  const set = { 'confluent.value.schema.validation': 'true' };
  await clients[0]!.admin().alterConfigs([{ type: 'topic', name: 'checked', set }]);
  await eventually(() => assert.rejects(queue.add(2, { id: 'b' }), { code: 'INVALID_RECORD' }));
});
