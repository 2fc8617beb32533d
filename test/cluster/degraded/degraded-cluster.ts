/** Takes one cluster of Kafka or Sluice through degraded states, one after the other. */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { electLeaders } from '../../../src/common/protocol/apis/elect-leaders.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { aivenSettings } from '../../harness/kafka/aiven-plug-in.ts';
import { KAFKA_VERSION } from '../../harness/kafka/kafka-jars.ts';
import { EXPIRY_MS, FOLLOWER, LEADER, type Observations, Observer, POLL_MS, request, TIMEOUT_MS } from './observer.ts';
import { PROBES } from './probes.ts';
import { create, describe, read, reassign, remove, SHARE_STATE, write } from './requests.ts';
import { type DegradedState, INTERNAL_TOPICS, LIMITS, type Scene } from './states.ts';

const DISK_BYTES = 2 ** 29;
const RECOVERY_TIMEOUT_MS = 60_000;
const SETTINGS = {
  'offsets.topic.replication.factor': '2',
  'transaction.state.log.replication.factor': '2',
  'share.coordinator.state.topic.replication.factor': '2',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'auto.leader.rebalance.enable': 'false',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'remote.log.manager.task.interval.ms': '1000',
  'log.retention.check.interval.ms': '1000',
  'log.initial.task.delay.ms': '0',
  'log.segment.delete.delay.ms': '1000',
  'log.cleaner.dedupe.buffer.size': String(2 ** 22),
  // Kafka would otherwise respond to a new member before or after it has an assignment.
  'group.consumer.assignor.offload.enable': 'false',
  'group.share.assignor.offload.enable': 'false',
  'group.consumer.min.session.timeout.ms': String(EXPIRY_MS),
  'group.consumer.session.timeout.ms': String(EXPIRY_MS),
  'group.share.min.session.timeout.ms': String(EXPIRY_MS),
  'group.share.session.timeout.ms': String(EXPIRY_MS),
  'group.share.min.record.lock.duration.ms': String(EXPIRY_MS),
  'group.share.record.lock.duration.ms': String(EXPIRY_MS),
};

/** `plugIn` gives Kafka tiered storage. */
export type System = { readonly name: 'sluice' } | { readonly name: 'kafka'; readonly plugIn: string };

export class DegradedCluster {
  readonly #system: System;
  #running: { readonly cluster: Cluster; readonly store: string } | undefined;
  #states = 0;

  constructor(system: System) {
    this.#system = system;
  }

  /** After a failure, or without `recovers`, the next state gets a new cluster. */
  async observe(state: DegradedState, { recovers = true } = {}): Promise<Observations> {
    try {
      if (state.needsSmallJournal && this.#system.name === 'sluice') await this.close();
      if (this.#running === undefined) await this.#start();
      const { cluster, store } = this.#running!;
      const client = new Observer(cluster, `state${this.#states++}-`);
      const recover = await runState(client, state, store);
      await (recovers ? recover() : this.close());
      client.close();
      return client.observations;
    } catch (cause) {
      const output = this.#running?.cluster.broker(LEADER).outputTail();
      await this.close();
      throw new Error(`${cause}\nThe output of the leader ends with:\n${output}`, { cause });
    }
  }

  async #start(): Promise<void> {
    const system = this.#system;
    const store = join(mkdtempSync(join(tmpdir(), 'sluice-degraded-')), 'store');
    mkdirSync(store);
    const isKafka = system.name === 'kafka';
    const tiering = isKafka
      ? aivenSettings({ plugIn: system.plugIn, directory: store, replicationFactor: 3 })
      : { 'sluice.remote.storage.url': `file://${store}` };
    const cluster = await startProcessCluster({
      system: isKafka ? 'kafka' : 'sluice-one-voter',
      kafka: { release: KAFKA_VERSION, voters: 'static', controllers: 1 },
      settings: { ...SETTINGS, ...tiering },
      diskBytes: DISK_BYTES,
      faultyMachines: true,
    });
    this.#running = { cluster, store };
    const leader = cluster.broker(LEADER);
    await leader.stop();
    const heap = isKafka
      ? `_JAVA_OPTIONS=-Xmx${LIMITS.heapMebibytes}m`
      : `NODE_OPTIONS=--max-old-space-size=${LIMITS.heapMebibytes}`;
    const { command, parameters } = leader.command;
    leader.command = {
      command: 'prlimit',
      parameters: [`--nofile=${LIMITS.descriptors}`, 'env', heap, command, ...parameters],
    };
    // An exit is an observation.
    leader.mayExit = true;
    leader.start();
    await cluster.waitUntilRegistered();
    const client = new Observer(cluster, '');
    for (const name of INTERNAL_TOPICS)
      await client.require(
        create(name, [LEADER, FOLLOWER], { 'cleanup.policy': name === SHARE_STATE ? 'delete' : 'compact' }),
      );
    client.close();
  }

  async close(): Promise<void> {
    if (this.#running === undefined) return;
    const { cluster, store } = this.#running;
    this.#running = undefined;
    await cluster.close();
    rmSync(join(store, '..'), { recursive: true });
  }
}

/** Returns a function that repairs the cluster and runs the probes again. */
async function runState(client: Observer, state: DegradedState, store: string): Promise<() => Promise<void>> {
  const { cluster, prefix } = client;
  const { replicas = [LEADER, FOLLOWER], internalReplicas = replicas } = state;
  const probes = Object.entries({ ...PROBES, ...state.probes });
  const [topics, load] = [probes.map(([name]) => prefix + name), `${prefix}load`];
  const undos: (() => unknown)[] = [];
  const scene: Scene = {
    client,
    leader: cluster.broker(LEADER),
    topics,
    load,
    store,
    atEnd: (undo) => undos.push(undo),
  };

  await client.require(reassign(INTERNAL_TOPICS, internalReplicas));
  await Promise.all([...topics, load].map((name) => createWithRecord(client, name, replicas)));
  await restoreLeader(client, INTERNAL_TOPICS);
  const steps = await Promise.all(probes.map(([name, probe]) => probe(client, prefix + name, replicas)));
  try {
    await state.prepare?.(scene);
    await Promise.all(steps.map((each) => each.startTimer?.()));
    await state.begin?.(scene);
    client.phase = 'during';
    client.retries = state.movesLeaders === true;
    await Promise.all(steps.map((each) => each.during()));
    client.observations['during: the leader runs'] = scene.leader.running;
  } finally {
    for (const undo of undos) await undo();
  }

  return async () => {
    client.phase = 'after';
    client.retries = true;
    for (const node of cluster.nodes) node.start();
    await cluster.waitUntilRegistered();
    await restoreLeader(client, [...topics, load, ...INTERNAL_TOPICS]);
    await Promise.all(steps.map((each) => each.after()));
    await client.send(remove(...topics, load));
  };
}

async function createWithRecord(client: Observer, name: string, replicas: readonly number[]): Promise<void> {
  const { topics } = await client.require(create(name, replicas));
  client.topicIds.set(name, topics[0]!.topicId);
  // A repeated write after a timeout would add a second record.
  await client.require(write(name, 'before', 1));
  await client.require(read(name), ({ responses }) => responses[0]!.partitions[0]!.highWatermark === 1);
}

/** Waits until all brokers know that all replicas of those topics that exist are in sync, and that the first one leads. */
async function restoreLeader(client: Observer, names: readonly string[]): Promise<void> {
  const topicPartitions = names.map((topic) => ({ topic, partitions: [0] }));
  await client.cluster.waitUntil('all replicas are in sync', RECOVERY_TIMEOUT_MS, async () => {
    await client.send(request(electLeaders, 2, { electionType: 0, topicPartitions, timeoutMs: TIMEOUT_MS }));
    await sleep(POLL_MS);
    const outcomes = await Promise.all(client.cluster.nodes.map(({ id }) => client.send(describe(names, id))));
    return outcomes.every(({ response }) =>
      response?.topics
        .flatMap(({ partitions }) => partitions)
        .every(
          ({ leaderId, isrNodes, replicaNodes }) => leaderId === LEADER && isrNodes.length === replicaNodes.length,
        ),
    );
  });
}
