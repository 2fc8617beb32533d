/** The degraded states. Faults of a machine hit the leader. */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import type { Broker } from '../../harness/cluster/broker.ts';
import { CONTROLLER, FOLLOWER, LEADER, type Observer, request, TIMEOUT_MS } from './observer.ts';
import type { Probe } from './probes.ts';
import {
  configure,
  create,
  describe,
  OFFSETS,
  offsetAt,
  read,
  reassign,
  remove,
  SHARE_STATE,
  TIMESTAMP,
  TRANSACTIONS,
  write,
} from './requests.ts';

export interface Scene {
  readonly client: Observer;
  readonly leader: Broker;
  /** Of all probes. */
  readonly topics: readonly string[];
  /** One more topic, for the state itself. */
  readonly load: string;
  /** The directory that is the object store. */
  readonly store: string;
  /** Registers what ends the state. Nodes that do not run are started afterwards. */
  atEnd(undo: () => unknown): void;
}

export interface DegradedState {
  /** Of the topics of the probes. Default: leader and follower. `min.insync.replicas` is 2. */
  readonly replicas?: readonly number[];
  /** Default: `replicas`. */
  readonly internalReplicas?: readonly number[];
  /** Leaders move during the state, so requests are repeated after errors, as clients do. */
  readonly movesLeaders?: true;
  /** Sluice deletes its journal on a full disk, and one that earlier states have grown would free enough space to end this state. */
  readonly needsSmallJournal?: true;
  readonly probes?: Readonly<Record<string, Probe>>;
  /** For what takes long. No timer of a probe runs yet. */
  prepare?(scene: Scene): Promise<unknown>;
  begin?(scene: Scene): Promise<unknown>;
}

export const INTERNAL_TOPICS = [OFFSETS, TRANSACTIONS, SHARE_STATE];
/** Of the leader, in all states. */
export const LIMITS = { descriptors: 4096, heapMebibytes: 512 } as const;
const ALL_NODES = [LEADER, FOLLOWER, CONTROLLER];
const BYTES_PER_SECOND = 4 * 2 ** 20;
const LOAD = { writers: 2, recordBytes: 2 ** 16 } as const;
const ABANDONED = { sessions: 1000, partitions: 1000 } as const;
/** More than all probes use at the same time. */
const CONNECTIONS = 60;
const MAX_FAILOVER_MS = 20_000;
/** Two such records do not fit into one segment. */
const LARGE_RECORD_BYTES = 600_000;

export const STATES = {
  'no fault': {},
  'too few in-sync replicas': { internalReplicas: ALL_NODES, begin: stopFollower },
  'too few in-sync replicas of internal topics': { begin: stopFollower },
  'no controller': { begin: ({ client }) => client.cluster.broker(CONTROLLER).kill() },
  'no controller to remove a dead follower': {
    replicas: ALL_NODES,
    begin: ({ client }) => client.cluster.broker(CONTROLLER).kill(),
  },
  'a reassignment under way': {
    // The target is down, so that even the smallest partition keeps moving.
    replicas: [LEADER, CONTROLLER],
    async prepare({ client, topics }) {
      await client.cluster.broker(FOLLOWER).stop();
      await client.require(reassign([...topics, ...INTERNAL_TOPICS], [LEADER, FOLLOWER]));
    },
  },
  'a slow link': {
    async begin(scene) {
      const { network } = scene.client.cluster;
      await network.limit(scene.leader.environment.host, BYTES_PER_SECOND);
      scene.atEnd(() => network.restoreSpeed(scene.leader.environment.host));
      await overload(scene);
    },
  },
  'a saturated disk': {
    async begin(scene) {
      const machine = scene.leader.environment.machine!;
      machine.setFault({ disk: 'saturated', bytesPerSecond: BYTES_PER_SECOND });
      scene.atEnd(() => machine.setFault({}));
      await overload(scene);
    },
  },
  'no object store': {
    probes: { tiered },
    async begin({ store, atEnd }) {
      renameSync(store, `${store}-away`);
      writeFileSync(store, '');
      atEnd(() => {
        rmSync(store);
        renameSync(`${store}-away`, store);
      });
    },
  },
  'a heap of 512 MiB with abandoned fetch sessions': {
    async prepare({ client, load, atEnd }) {
      const topic = `${load}-wide`;
      await client.require(create(topic, [LEADER], {}, ABANDONED.partitions));
      atEnd(() => client.send(remove(topic)));
      const partitions = Array.from({ length: ABANDONED.partitions }, (_, partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: 1,
      }));
      const open = request(
        fetch,
        7,
        { maxWaitMs: 0, minBytes: 0, sessionEpoch: 0, topics: [{ topic, partitions }] },
        LEADER,
      );
      await client.require(open);
      for (let count = 1; count < ABANDONED.sessions; count++) await client.send(open);
    },
  },
  'a full disk': {
    needsSmallJournal: true,
    replicas: ALL_NODES,
    movesLeaders: true,
    async begin(scene) {
      const disk = scene.leader.environment.disk!;
      disk.fill();
      scene.atEnd(() => disk.free());
      await writeUntilLeaderMoves(scene);
    },
  },
  'a hanging disk': {
    replicas: ALL_NODES,
    movesLeaders: true,
    async begin(scene) {
      const machine = scene.leader.environment.machine!;
      machine.setFault({ disk: 'hanging' });
      scene.atEnd(() => machine.setFault({}));
      await writeUntilLeaderMoves(scene);
    },
  },
  'no descriptors left': {
    async prepare({ client, load }) {
      // Requests that wait at the same time leave as many connections for the probes.
      await Promise.all(Array.from({ length: CONNECTIONS }, () => client.send(read(load, 1, 2000))));
    },
    async begin({ leader, atEnd }) {
      for (let count = 0; count < LIMITS.descriptors; count++) {
        const connection = leader.connect();
        atEnd(() => connection.close());
        const { api, version, body } = describe([]);
        if ((await connection.send(api, version, body, TIMEOUT_MS).catch(() => undefined))?.kind !== 'response') return;
      }
      throw new Error('the leader accepted more connections than it has descriptors');
    },
  },
} satisfies Record<string, DegradedState>;

export type StateName = keyof typeof STATES;

async function stopFollower({ client, topics }: Scene): Promise<void> {
  await client.cluster.broker(FOLLOWER).stop();
  await client.require(
    describe([...topics, ...INTERNAL_TOPICS]),
    (response) =>
      response.brokers.length === 2 &&
      response.topics.every(({ partitions }) => !partitions[0]!.isrNodes.includes(FOLLOWER)),
  );
}

/** Offers twice what the disk or the link carries. Resolves when a backlog has had a second to grow. */
async function overload({ client, load, atEnd }: Scene): Promise<void> {
  const sent = { ...write(load, ' '.repeat(LOAD.recordBytes), 1), to: LEADER };
  const intervalMs = (1000 * LOAD.writers * LOAD.recordBytes) / (2 * BYTES_PER_SECOND);
  let hasEnded = false;
  const writers = Array.from({ length: LOAD.writers }, async () => {
    while (!hasEnded) await Promise.all([client.send(sent), sleep(intervalMs)]);
  });
  atEnd(() => {
    hasEnded = true;
    return Promise.all(writers);
  });
  await sleep(1000);
}

/** A broker notices the fault of its disk only when it writes. If it keeps the lead, the probes show that. */
async function writeUntilLeaderMoves({ client, load }: Scene): Promise<void> {
  const deadline = performance.now() + MAX_FAILOVER_MS;
  while (performance.now() < deadline && (await client.leaderOf(load)) === LEADER) {
    void client.send(write(load, ' '.repeat(LARGE_RECORD_BYTES), 1));
    await sleep(1000);
  }
}

async function tiered(client: Observer, prefix: string, replicas: readonly number[]): ReturnType<Probe> {
  const name = `${prefix}-topic`;
  await client.require(create(name, replicas, { 'remote.storage.enable': 'true', 'segment.bytes': String(2 ** 20) }));
  await client.require(configure('topic', name, 'local.retention.bytes', '1'));
  const large = (value: string) => write(name, value.padEnd(LARGE_RECORD_BYTES));
  const localStart = offsetAt(name, TIMESTAMP.earliestLocal);
  const reaches =
    (offset: number) =>
    ({ topics }: NonNullable<typeof localStart.response>) =>
      topics[0]!.partitions[0]!.offset >= offset;
  for (const value of ['remote', 'local']) await client.require(large(value));
  await client.require(localStart, reaches(1));
  const remote = read(name, 0, TIMEOUT_MS);
  // Kafka responds without records if a remote read takes longer than `remote.fetch.max.wait.ms`.
  const mayBeLate = () => client.phase === 'after' && client.cluster.system.name === 'kafka';
  const hasRecords = ({ responses }: NonNullable<typeof remote.response>) =>
    Boolean(responses[0]?.partitions[0]?.records?.length);
  const observeReads = () =>
    Promise.all([
      client.observe('fetch from the store', remote, mayBeLate() ? { until: hasRecords } : {}),
      client.observe('fetch the end of a tiered topic', read(name, 2)),
      client.observe('search the store by time', offsetAt(name, 0), {
        select: ({ topics }) => ({ ...topics[0]!.partitions[0], timestamp: null }),
      }),
      client.observe('earliest local offset', localStart, { until: reaches(2) }),
    ]);
  return {
    during: () => client.observe('produce to a tiered topic', large('during')).then(observeReads),
    after: observeReads,
  };
}
