import type * as Sluice from '../../src/index.ts';
import { importBundle } from './import-bundle.ts';
import { Count, type LoadedClient, newGroupId } from './loaded-client.ts';

export async function sluice(bootstrap: string, checkout?: string): Promise<LoadedClient> {
  const { Client } = await importBundle<typeof Sluice>('.', checkout);
  const client = new Client({ brokers: bootstrap });
  // Like the other clients, send each call at once and as one batch.
  const producer = client.producer({ lingerMs: 0, batchBytes: 128 * 1024 });
  return {
    send: (topic, values) => {
      if (values.length === 1) return producer.send({ topic, value: values[0]! });
      return producer.sendAll(values.map((value) => ({ topic, value })));
    },
    consume: async (topic, records) => {
      const count = new Count(records);
      const consumer = client.consumer({ groupId: newGroupId(), topics: [topic], offsetReset: 'earliest' });
      for await (const { value } of consumer) if (count.add(value)) break;
      await consumer.close();
      return count.result;
    },
  };
}
