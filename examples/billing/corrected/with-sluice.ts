/** The service with Sluice's client. The three bugs are corrected. */
import { Client, type ClientOptions, json, string } from 'sluice';
import type { Ledger, Order, Service } from '../src/service.ts';

export async function startService(settings: ClientOptions, ledger: Ledger): Promise<Service> {
  const client = new Client(settings);
  const types = { key: string, value: json<Order>() };
  const producer = client.producer(types);
  const reading = { ...types, topics: ['orders'], autoCommitIntervalMs: 100 } as const;

  const billing = client.consumer({ ...reading, groupId: 'billing' });
  const billed = billing.run(async ({ value: order }) => {
    if (!ledger.has(order!.id)) ledger.charge(order!);
  });

  const shipping = client.consumer({ ...reading, groupId: 'shipping', autoCommit: false });
  const shipped = shipping.run(async ({ topic, partition, offset, key, value }) => {
    await producer.send({ topic: 'shipments', key, value });
    await shipping.commit([{ topic, partition, offset: offset + 1n }]);
  });

  const ended = Promise.all([billed.catch(console.error), shipped.catch(console.error)]);
  return {
    async placeOrder(order) {
      await producer.send({ topic: 'orders', key: order.id, value: order });
    },
    async stop() {
      await client.close();
      await ended;
    },
  };
}
