/** Restarts the brokers of a cluster one by one with another version, while clients write and read. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { Client, string } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { type Ensemble, findZooKeeper, startEnsemble } from '../harness/kafka/zookeeper.ts';
import { findReleasedSluice } from '../harness/sluice/released-sluice.ts';
import { PREVIOUS_RELEASE } from '../harness/sluice/releases.ts';
import { type BrokerProcess, MAIN, startBrokerProcess } from '../harness/sluice/sluice-process.ts';
import { unusedConsecutivePorts } from '../harness/system/ports.ts';
import { votersAt } from '../released/capture-layouts.ts';
import { LAYOUT_PORTS, NODE_IDS, raftNodeConfig, waitUntilHealthy } from '../released/layouts.ts';

const TOPIC = 'orders';
const LAST_VALUE = 'end';
const TIMEOUT_MS = 300_000;
const WRITE_INTERVAL_MS = 10;

/** With `local`, node 1 is the only controller, as in `sluice start --brokers 3`. `grown` began as that node alone. */
const QUORUMS = ['zookeeper', 'raft', 'grown', 'local'] as const;
type Quorum = (typeof QUORUMS)[number];

class VersionedCluster {
  readonly #root = makeTemporaryDirectory('sluice-upgrade');
  readonly #quorum: Quorum;
  readonly #ensemble: Ensemble | undefined;
  readonly #port: number;
  readonly #brokers = new Map<number, BrokerProcess>();

  constructor(quorum: Quorum, ensemble: Ensemble | undefined, port: number) {
    this.#quorum = quorum;
    this.#ensemble = ensemble;
    this.#port = port;
  }

  get addresses(): string {
    return NODE_IDS.map((id) => `127.0.0.1:${this.#port + id - 1}`).join();
  }

  /** `main` is the main file of the version. */
  async found(main: string): Promise<void> {
    if (this.#quorum === 'grown') await (await startBrokerProcess(join(this.#root, '1'), { main })).stop();
    await Promise.all(NODE_IDS.map((id) => this.start(id, main)));
    if (this.#quorum !== 'grown') return;
    await until(async () => (await votersAt(this.#port)).length >= NODE_IDS.length);
  }

  /** Starts a broker, or restarts it with its data. */
  async start(id: number, main: string): Promise<void> {
    await this.#brokers.get(id)?.stop();
    const config = {
      'node.id': String(id),
      listeners: `PLAINTEXT://127.0.0.1:${this.#port + id - 1}`,
      ...this.#quorumConfig(id),
      'default.replication.factor': '3',
      'offsets.topic.num.partitions': '3',
      'transaction.state.log.num.partitions': '3',
    };
    this.#brokers.set(id, await startBrokerProcess(join(this.#root, String(id)), { main, settings: config }));
  }

  #quorumConfig(id: number): Record<string, string> {
    if (this.#ensemble !== undefined) return { 'zookeeper.connect': this.#ensemble.connect };
    if (this.#quorum !== 'local') return raftNodeConfig(id, this.#port);
    return id === 1 ? {} : { 'process.roles': 'broker', 'controller.quorum.voters': `1@127.0.0.1:${this.#port}` };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#brokers.values()].map((broker) => broker.kill()));
    await this.#ensemble?.close();
    rmSync(this.#root, { recursive: true, force: true });
  }
}

/** Makes changes that involve the controller and all brokers. */
async function changeTopics(client: Client, name: string): Promise<void> {
  const admin = client.admin();
  await admin.createTopic({ name, partitions: 2 });
  const [altered] = await admin.alterConfigs([{ type: 'topic', name, set: { 'retention.ms': '60000' } }]);
  assert.ok(altered!.ok);
  await waitUntilHealthy(client, NODE_IDS.length);
  await transact(client, name);
  await client.producer().send({ topic: name, value: name });
  await admin.deleteTopic(name);
}

/** Writes a transaction whose coordinator and leaders may have different versions. */
async function transact(client: Client, name: string): Promise<void> {
  await using producer = client.producer({ transactionalId: name });
  await producer.transaction(({ send }) =>
    Promise.all([0, 1].map((partition) => send({ topic: name, partition, value: name }))),
  );
  await using consumer = client.consumer({ isolation: 'read_committed', offsetReset: 'earliest' });
  consumer.assign([0, 1].map((partition) => ({ topic: name, partition })));
  const partitions = new Set<number>();
  for await (const { partition } of consumer) if (partitions.add(partition).size === 2) break;
}

const released = await findReleasedSluice(PREVIOUS_RELEASE);

for (const quorum of QUORUMS) {
  const skip = (quorum === 'zookeeper' ? (await findZooKeeper()).reason : undefined) ?? false;
  test(`a cluster of the previous release stays available during a rolling upgrade and a rollback: ${quorum}`, {
    skip,
    timeout: TIMEOUT_MS,
  }, async (context) => {
    const ensemble = quorum === 'zookeeper' ? await startEnsemble(1) : undefined;
    const cluster = new VersionedCluster(quorum, ensemble, await unusedConsecutivePorts(LAYOUT_PORTS));
    context.after(() => cluster.close());
    await cluster.found(released);
    await using client = new Client({ brokers: cluster.addresses });
    await waitUntilHealthy(client, NODE_IDS.length);
    await whileWritingAndReading(client, async () => {
      for (const main of [MAIN, released]) {
        for (const id of NODE_IDS.toReversed()) {
          await cluster.start(id, main);
          await waitUntilHealthy(client, NODE_IDS.length);
          await changeTopics(client, `changed-${id}-${main === MAIN ? 'up' : 'down'}`);
        }
      }
    });
  });
}

/** Checks that a group reads everything that a producer writes during `run`. */
async function whileWritingAndReading(client: Client, run: () => Promise<void>): Promise<void> {
  await client.admin().createTopic({ name: TOPIC, partitions: 1 });
  await using producer = client.producer({ value: string });
  const written: string[] = [];
  const stop = new AbortController();
  const writing = (async () => {
    for (let n = 0; !stop.signal.aborted; n++) {
      await producer.send({ topic: TOPIC, value: String(n) });
      written.push(String(n));
      await setTimeout(WRITE_INTERVAL_MS);
    }
  })();
  await using consumer = client.consumer({
    groupId: 'readers',
    topics: [TOPIC],
    offsetReset: 'earliest',
    value: string,
  });
  // A consumer whose group coordinator moves may read records again.
  const read = new Set<string | null>();
  const reading = (async () => {
    for await (const { value } of consumer) {
      if (value === LAST_VALUE) break;
      read.add(value);
    }
  })();
  try {
    await run();
  } finally {
    stop.abort();
  }
  await writing;
  await producer.send({ topic: TOPIC, value: LAST_VALUE });
  await reading;
  assert.deepEqual([...read], written);
}
