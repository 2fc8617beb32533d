/** Times the operations that wait for an fsync, one at a time, with Sluice's client. */
import { allOrThrow } from '../../src/client/admin/outcome.ts';
import { Client } from '../../src/index.ts';
import type { Nodes } from '../broker/nodes.ts';
import { median } from '../harness/results.ts';

const TOPIC = 'orders';
const NEW_PARTITIONS = 12;
const OPERATION_MS = 1000;
const FAILOVER_MS = 3000;

export class OperationTimes implements AsyncDisposable {
  readonly #nodes: Nodes;
  readonly #client: Client;
  readonly #operations: Readonly<Record<string, () => Promise<unknown>>>;
  #topics = 0;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
    this.#client = new Client({ brokers: nodes.ports.map((port) => `127.0.0.1:${port}`) });
    const [admin, producer] = [this.#client.admin(), this.#client.producer()];
    const transactional = this.#client.producer({ transactionalId: 'billing' });
    const queue = this.#client.queue<string>('jobs');
    this.#operations = {
      'Offset commit': async () =>
        allOrThrow(await admin.commitGroupOffsets('billing', [{ topic: TOPIC, partition: 0, offset: 0n }])),
      Transaction: () => transactional.transaction((transaction) => transaction.send({ topic: TOPIC, value: 'x' })),
      '`queue.add`': () => queue.add('x'),
      [`First writes to a new topic with ${NEW_PARTITIONS} partitions`]: async () => {
        const topic = `new-${this.#topics++}`;
        await admin.createTopic({ name: topic, partitions: NEW_PARTITIONS });
        await Promise.all(
          Array.from({ length: NEW_PARTITIONS }, (_, partition) => producer.send({ topic, partition, value: 'x' })),
        );
      },
    };
  }

  /** The median time of each operation in ms. The first call also creates the internal topics. */
  async measure(): Promise<Record<string, number>> {
    await this.#nodes.topic(TOPIC, this.#nodes.ports.length);
    const times: Record<string, number> = {};
    for (const [name, operation] of Object.entries(this.#operations)) {
      await operation();
      times[name] = median(await timesOf(operation, OPERATION_MS));
    }
    return times;
  }

  /** Kills a node, which leads one partition, and returns the longest write to all partitions in ms. Starts the node again. */
  async failOver(): Promise<number> {
    const producer = this.#client.producer();
    const write = () =>
      Promise.all(this.#nodes.ports.map((_, partition) => producer.send({ topic: TOPIC, partition, value: 'x' })));
    await write();
    const { controllerId } = await this.#client.admin().describeCluster();
    const [times, restart] = await Promise.all([
      timesOf(write, FAILOVER_MS),
      this.#nodes.kill(controllerId === 3 ? 1 : 2),
    ]);
    await restart();
    return Math.max(...times);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }
}

async function timesOf(operation: () => Promise<unknown>, durationMs: number): Promise<number[]> {
  const times: number[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    const startedMs = performance.now();
    await operation();
    times.push(performance.now() - startedMs);
  }
  return times;
}
