/** Handles errors by their code. A record that cannot be deserialized does not end the consumer. */
import { subscribe } from 'node:diagnostics_channel';
import { Client, json, SluiceError } from 'sluice';

subscribe('sluice:consumer:assigned', (event) => console.log('assigned', (event as { groupId: string }).groupId));

const brokers = process.env['SLUICE_BROKERS'] ?? 'localhost:9092';
await using client = new Client({ brokers });

const producer = client.producer({ maxRequestBytes: 10_000 });
try {
  await producer.send({ topic: 'events', value: 'x'.repeat(20_000) });
} catch (error) {
  if (!(error instanceof SluiceError)) throw error;
  console.log(`${error.code}, ${error.retriable ? 'can be retried' : 'cannot be retried'}: ${error.remedy}`);
}

await producer.sendAll(['{"fine":true}', 'not json', '{"fine":true}'].map((value) => ({ topic: 'events', value })));
await using consumer = client.consumer({
  groupId: 'errors',
  topics: ['events'],
  key: json<string>(),
  value: json<{ fine: boolean }>(),
});
let seen = 0;
for await (const record of consumer) {
  try {
    console.log(`${record.offset}: ${record.value?.fine}`);
  } catch (error) {
    console.log(`${record.offset}: ${(error as SluiceError).code}: ${record.rawValue}`);
  }
  if (++seen === 3) break;
}
