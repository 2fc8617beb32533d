/**
 * Reads records as a member of a group, which commits them when they are processed. Ends after five records or with
 * Ctrl+C.
 */
import { Client, json, string } from 'sluice';

interface Order {
  readonly item: string;
  readonly count: number;
}

const brokers = process.env['SLUICE_BROKERS'] ?? 'localhost:9092';
await using client = new Client({ brokers });
await using consumer = client.consumer({
  groupId: 'billing',
  topics: ['orders'],
  key: string,
  value: json<Order>(),
  onAssigned: (partitions) => console.log(`assigned: ${partitions.map(({ partition }) => partition).join(', ')}`),
});

// After a signal, the loop ends with the current record.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void consumer.close());

let count = 0;
for await (const { key, value, partition, offset } of consumer) {
  console.log(`${partition}:${offset} ${key} ${value === null ? 'is deleted' : `${value.count} × ${value.item}`}`);
  if (++count === 5) {
    // Commits this record, too.
    await consumer.commit();
    break;
  }
}
