/** The service with Sluice's client. It has three bugs, which ../corrected does not have. */
import { Client, type ClientOptions, json, string } from 'sluice';
import type { Ledger, Order, Service } from './service.ts';

export async function startService(settings: ClientOptions, ledger: Ledger): Promise<Service> {
  const client = new Client(settings);
  const types = { key: string, value: json<Order>() };
  const producer = client.producer(types);
  const reading = { ...types, topics: ['orders'], autoCommitIntervalMs: 100 } as const;

  const billing = client.consumer({ ...reading, groupId: 'billing' });
  const billed = billing.run(async ({ value: order }) => {
    // Bug 1: a record can come twice.
    ledger.charge(order!);
  });

  const shipping = client.consumer({ ...reading, groupId: 'shipping', autoCommit: false });
  const shipped = shipping.run(async ({ topic, partition, offset, key, value }) => {
    // Bug 2: the commit comes before the work.
    await shipping.commit([{ topic, partition, offset: offset + 1n }]);
    await producer.send({ topic: 'shipments', key, value });
  });

  const ended = Promise.all([billed.catch(console.error), shipped.catch(console.error)]);
  return {
    async placeOrder(order) {
      // Bug 3: the send is not awaited.
      producer.send({ topic: 'orders', key: order.id, value: order }).catch(console.error);
    },
    async stop() {
      await client.close();
      await ended;
    },
  };
}
