/** Reads orders and writes an invoice for each, exactly once: both happen in one transaction, or neither. */
import { Client, json, string } from 'sluice';

interface Order {
  readonly item: string;
  readonly count: number;
}

const brokers = process.env['SLUICE_BROKERS'] ?? 'localhost:9092';
await using client = new Client({ brokers });

await client
  .producer({ value: json<Order>() })
  .sendAll(
    ['lamp', 'desk', 'chair'].map((item, index) => ({ topic: 'paid-orders', value: { item, count: index + 1 } })),
  );

const invoices = client.producer({ transactionalId: 'invoices-1', value: string });
await using orders = client.consumer({
  groupId: 'invoices',
  topics: ['paid-orders'],
  value: json<Order>(),
  autoCommit: false,
  // A service leaves this out, and runs until it closes the consumer.
  until: 'end',
});

await invoices.process(orders, (batch, transaction) => {
  for (const { value } of batch)
    transaction.write({ topic: 'paid-invoices', value: `${value?.count} × ${value?.item}` });
});

await using reader = client.consumer({
  groupId: 'printer',
  topics: ['paid-invoices'],
  value: string,
});
const printed: unknown[] = [];
for await (const { value } of reader) if (printed.push(value) === 3) break;
console.log(`3 invoices: ${printed.sort().join(', ')}`);
