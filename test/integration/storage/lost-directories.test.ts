/**
 * Two replicas stop one after the other, and the last one, which alone has all records, starts with an empty log. It must
 * not become leader, because the other replica would then truncate its log to the empty one.
 */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { batchOf, produceTo, readAll } from '../../harness/protocol/partition-io.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

const TOPIC = 'orders';
const CONFIG = { 'broker.heartbeat.interval.ms': '100' };

/** Broker 1 is the controller and has no replica. Brokers 2 and 3 can be stopped and started. */
class ThreeBrokers {
  readonly #nodes: InProcessNodes;

  constructor(nodes: InProcessNodes) {
    this.#nodes = nodes;
  }

  async createTopic(): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: [2, 3] }];
    const topic = { name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
    const connection = this.#nodes.node(1).connect();
    await connection.request(createTopics, 7, { topics: [topic], timeoutMs: 30_000 });
    connection.close();
  }

  async #partition(): Promise<{ readonly leaderId: number; readonly isrNodes: readonly number[] }> {
    const connection = this.#nodes.node(1).connect();
    const { topics } = await connection.request(metadata, 12, {
      topics: [{ name: TOPIC }],
      allowAutoTopicCreation: false,
    });
    connection.close();
    return (topics as { partitions: { leaderId: number; isrNodes: number[] }[] }[])[0]!.partitions[0]!;
  }

  /** Resolves once the broker leads the partition with at least `minInSync` in-sync replicas; -1 is no leader. */
  async waitForLeader(leader: number, minInSync = 1): Promise<void> {
    for (let attempt = 0; attempt < 6000; attempt++) {
      const { leaderId, isrNodes } = await this.#partition();
      if (leaderId === leader && isrNodes.length >= minInSync) return;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    assert.fail(`broker ${leader} does not lead: ${JSON.stringify(await this.#partition())}`);
  }

  async produce(id: number, value: string): Promise<void> {
    const connection = this.#nodes.node(id).connect();
    // The controller's response can arrive before the broker knows that it leads the partition.
    for (let code = -1; code !== 0;) code = (await produceTo(connection, { topic: TOPIC }, batchOf([value]))).errorCode;
    connection.close();
  }

  async read(id: number): Promise<string[]> {
    const connection = this.#nodes.node(id).connect();
    const values = await readAll(connection, { topic: TOPIC });
    connection.close();
    return values;
  }

  /** Leaves the first record in both replicas and the second only on broker 2. */
  async prepare(): Promise<void> {
    await this.createTopic();
    await this.waitForLeader(2, 2);
    await this.produce(2, 'first');
    await this.#nodes.stop(3);
    await this.produce(2, 'second');
    await this.#nodes.stop(2);
  }
}

const LOSSES: readonly { readonly what: string; readonly lose: (data: string, aside: string) => void }[] = [
  { what: 'with an empty directory', lose: (data, aside) => renameSync(data, aside) },
  {
    what: 'with a directory from which the logs were removed',
    lose: (data, aside) => {
      cpSync(data, aside, { recursive: true });
      rmSync(`${data}/${TOPIC}-0`, { recursive: true });
    },
  },
];

for (const { what, lose } of LOSSES) {
  test(`a broker that starts ${what} does not become leader until its old data is restored`, async () => {
    await using nodes = await InProcessNodes.start({ count: 3, config: CONFIG });
    const brokers = new ThreeBrokers(nodes);
    await brokers.prepare();
    const aside = `${nodes.path(2, 'data')}-aside`;
    lose(nodes.path(2, 'data'), aside);
    await nodes.start(2);
    await nodes.start(3);
    await brokers.waitForLeader(-1, 0);
    // Long enough for the broker to report where its replica lies.
    await new Promise((resolve) => setTimeout(resolve, 500));
    await brokers.waitForLeader(-1, 0);
    assert.ok(readdirSync(nodes.path(3, 'data')).includes(`${TOPIC}-0`));
    await nodes.stop(2);
    rmSync(nodes.path(2, 'data'), { recursive: true });
    renameSync(aside, nodes.path(2, 'data'));
    await nodes.start(2);
    await brokers.waitForLeader(2, 2);
    assert.deepEqual(await brokers.read(2), ['first', 'second']);
  });
}
