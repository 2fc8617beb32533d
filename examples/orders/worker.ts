/**
 * Ships orders. Every order is delivered at least once: again after a crash, or when another worker takes over. So shipping
 * checks whether the order was shipped before. Run several workers to share the partitions.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Client, json, string } from 'sluice';

export interface Order {
  readonly id: string;
  readonly item: string;
}

const directory = process.env['SHIPMENTS'] ?? 'shipments';
await mkdir(directory, { recursive: true });

/** Creates one file for each order. The flag `wx` refuses to create it twice, like a unique key in a database. */
async function ship(order: Order): Promise<void> {
  try {
    await writeFile(join(directory, `${order.id}.json`), JSON.stringify(order), { flag: 'wx' });
    console.log(`shipped ${order.id}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

const client = new Client({ brokers: process.env['SLUICE_BROKERS'] ?? 'localhost:9092' });
const consumer = client.consumer({
  groupId: 'shipping',
  topics: ['orders'],
  key: string,
  value: json<Order>(),
});

// Finishes and commits the current orders, and leaves the group, so that another worker continues at once.
process.once('SIGTERM', () => void client.close({ timeoutMs: 20_000 }));

await consumer.run(async ({ value }) => value && ship(value), {
  concurrency: 4,
  deadLetterTopic: 'orders-failed',
  onError: (error, { key }, failures) => console.error(`order ${key} failed ${failures} times: ${error}`),
});
await client.close();
