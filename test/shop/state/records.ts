/** Writes and reads records in the form in which the notes keep them. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type Isolation, json, type Producer, type Serde, string } from 'sluice';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import type { Visit } from './state.ts';

export interface Noted {
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: unknown;
}

type NewRecord = Partial<Pick<Noted, 'partition' | 'key' | 'value'>>;

/** No two values are the same, so a record that was undone cannot pass for a later one. */
export function unique(label: string): string {
  return `${label}-${randomUUID().slice(0, 8)}`;
}

export async function createTopic({ admin }: Visit, name: string, configs = {}, partitions = 1): Promise<void> {
  await admin.createTopic({ name, partitions, configs: { 'retention.ms': '-1', ...configs } });
  await eventually(() => admin.listOffsets([{ topic: name, partition: 0, at: 'latest' }]));
}

/** Each record is a batch. */
export async function send(
  sender: Pick<Producer<string, unknown>, 'send'>,
  topic: string,
  records: readonly NewRecord[],
): Promise<Noted[]> {
  const noted: Noted[] = [];
  for (const { partition = 0, key = unique('key'), value = { text: unique(topic) } } of records) {
    const { offset, timestamp } = await sender.send({ topic, partition, key, value });
    noted.push({ partition, offset, timestamp, key, value });
  }
  return noted;
}

export async function write(
  { writer }: Visit,
  topic: string,
  records: readonly NewRecord[] | number,
  value: Serde<unknown> = json(),
): Promise<Noted[]> {
  await using producer = writer.producer({ key: string, value, lingerMs: 0, createTopics: false });
  return await send(producer, topic, typeof records === 'number' ? Array(records).fill({}) : records);
}

interface ReadOptions {
  readonly value?: Serde<unknown>;
  readonly isolation?: Isolation;
  readonly partitions?: number;
}

export async function read({ reader }: Visit, topic: string, options: ReadOptions = {}): Promise<Noted[]> {
  const { partitions = 1, value = json(), isolation = 'read_committed' } = options;
  await using consumer = reader.consumer({ key: string, value, isolation, until: 'end', maxWaitMs: 100 });
  consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
  const found: Noted[] = [];
  for await (const { partition, offset, timestamp, key, value } of consumer)
    found.push({ partition, offset, timestamp, key, value });
  return found;
}

export function assertRecords(found: readonly Noted[], noted: readonly Noted[]): void {
  const lines = (records: readonly Noted[]) =>
    records.map((each) => `${each.partition}:${each.offset} ${JSON.stringify([each.timestamp, each.key, each.value])}`);
  assertSame('records', lines(found), lines(noted));
}

/** Ignores the order, but not repetitions. */
export function assertSame(what: string, found: readonly string[], wanted: readonly string[]): void {
  const missing = wanted.filter((each) => !found.includes(each));
  const surplus = found.filter((each, index) => !wanted.includes(each) || found.indexOf(each) < index);
  const problems = Object.entries({ missing, surplus }).filter(([, list]) => list.length > 0);
  if (problems.length > 0)
    assert.fail(problems.map(([kind, list]) => `${kind} ${what}: ${list.join(', ')}`).join('; '));
}
