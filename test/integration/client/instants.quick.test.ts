/** Wherever the client takes a `Date`, it also takes a `Temporal.Instant`. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Client, json, startBroker } from '../../../src/index.ts';

const broker = await startBroker();
const client = new Client({ brokers: broker.bootstrapServers });
after(async () => {
  await client.close();
  await broker.close();
});

async function readAll(topic: string) {
  await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value: json() });
  consumer.assign([{ topic, partition: 0 }]);
  return await Array.fromAsync(consumer);
}

test("an instant is a record's timestamp in milliseconds, and a string in its JSON value", async () => {
  const text = '2026-01-31T12:00:00.123999999Z';
  const instant = Temporal.Instant.from(text);
  const producer = client.producer({ value: json() });
  await producer.send({ topic: 'events', partition: 0, value: { instant }, timestamp: instant });
  const [record] = await readAll('events');
  assert.deepEqual([record.timestamp, record.value], [Date.parse('2026-01-31T12:00:00.123Z'), { instant: text }]);
});

test('a job is delayed until an instant, which must be within a year', async () => {
  await using queue = client.queue('reminders');
  const at = Temporal.Now.instant().add({ hours: 1 });
  const { id } = await queue.add(1, { at });
  const job = await queue.get(id);
  assert.deepEqual([job.state, job.dueAt], ['delayed', at.epochMilliseconds]);
  await assert.rejects(queue.add(2, { at: at.add({ hours: 400 * 24 }) }), /at \d+ is more than a year ahead/);
  await assert.rejects(queue.add(3, { at: Temporal.Now.plainDateTimeISO() }), /at must be a date/);
});
