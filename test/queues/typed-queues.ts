/** Calls that the types of queues must reject. `npm run check` compiles this file, and nothing runs it. */
import type { Client } from '../../src/index.ts';

export async function misuseQueues(client: Client): Promise<void> {
  // @ts-expect-error The result of this queue is a number.
  await client.queue<number, number>('shared').process(async () => 'text');
  // @ts-expect-error The queue has no such name.
  await client.namedQueue<{ count: number; greet: string }>('named').add(0, { name: 'toString' });
  await client.queue<number>('later').add(0, { at: Temporal.Now.instant() });
  // @ts-expect-error Of Temporal's types, only an instant is accepted.
  await client.queue<number>('later').add(0, { at: Temporal.Now.zonedDateTimeISO() });
}
