/**
 * Storage faults of one broker: a full disk, a missing or wrong directory, a log that lost its end. A fault that
 * removes data needs a cluster with all replicas in sync, because Kafka does not promise to survive the loss of the
 * last one.
 */
import { existsSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/common/base/random.ts';
import type { Broker, BrokerEnvironment } from '../../harness/cluster/broker.ts';
import { viewOf } from '../../harness/cluster/cluster-view.ts';
import { logDirectoriesOf } from '../../harness/cluster/log-directories.ts';
import {
  always,
  brokerFault,
  type FaultKind,
  hasAllReplicas,
  healthyBrokers,
  markFaulty,
  never,
  pick,
  restart,
  survivesLostReplica,
} from './fault.ts';

const MAX_TORN_TAIL_BYTES = 400;
/** The longest time that a broker runs with an empty directory. */
const MAX_EMPTY_DIRECTORY_MS = 4000;
const REJECTION_TIMEOUT_MS = 20_000;
const REJECTION_POLL_MS = 200;

const diskFull = brokerFault({
  name: 'disk full',
  weight: 2,
  roles: ['leader'],
  isSupported: ({ brokers }) => brokers.every(({ environment }) => environment.disk !== undefined),
  inject: (victim, world) => {
    // A broker may exit if its only log directory fails.
    victim.mayExit = true;
    victim.environment.disk!.fill();
    return {
      heal: async () => {
        victim.environment.disk!.free();
        await victim.stop();
        victim.mayExit = false;
        await restart(world, victim);
      },
    };
  },
});

function damagedStorage(name: string, weight: number, damage: (broker: Broker, random: Random) => string): FaultKind {
  return brokerFault({
    name,
    weight,
    roles: ['leader'],
    needsAllReplicas: true,
    inject: async (victim, world) => {
      await victim.kill();
      const how = damage(victim, world.random);
      return { details: { how }, heal: () => restart(world, victim) };
    },
  });
}

/** Returns the active segments of all partitions except for the metadata log. */
function activeSegments(environment: BrokerEnvironment): string[] {
  return logDirectoriesOf(environment).flatMap(({ path }) => activeSegmentsIn(path));
}

function activeSegmentsIn(dataDirectory: string): string[] {
  return readdirSync(dataDirectory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && /-\d+$/.test(entry.name) && !entry.name.startsWith('__cluster_metadata'))
    .flatMap(({ name }) => {
      const segments = readdirSync(join(dataDirectory, name)).filter((file) => file.endsWith('.log'));
      return segments.length === 0 ? [] : [join(dataDirectory, name, segments.sort().at(-1)!)];
    });
}

function tearTails({ environment }: Broker, random: Random): string {
  for (const file of activeSegments(environment)) {
    const { length } = readFileSync(file);
    truncateSync(file, Math.max(0, length - random.below(MAX_TORN_TAIL_BYTES)));
  }
  return 'the end of every active segment is missing';
}

function flipBits({ environment }: Broker, random: Random): string {
  for (const file of activeSegments(environment)) {
    const bytes = readFileSync(file);
    if (bytes.length === 0) continue;
    const at = noticeableByte(bytes, Math.max(0, bytes.length - 1 - random.below(MAX_TORN_TAIL_BYTES)));
    bytes[at]! ^= 1 << random.below(8);
    writeFileSync(file, bytes);
  }
  return 'a bit near the end of every active segment is flipped';
}

/**
 * Returns the position, or that of the next byte whose change a broker can notice. The checksum of a batch covers neither its
 * base offset (bytes 0 to 7) nor its leader epoch (bytes 12 to 15).
 */
function noticeableByte(segment: Buffer, at: number): number {
  let start = 0;
  while (start + 12 <= segment.length) {
    const next = start + 12 + segment.readInt32BE(start + 8);
    if (next > at || next <= start) break;
    start = next;
  }
  const field = at - start;
  const isNoticeable = field >= 16 || (field >= 8 && field < 12);
  return isNoticeable ? at : Math.min(start + 16, segment.length - 1);
}

function corruptIndexes({ environment }: Broker, random: Random): string {
  for (const segment of activeSegments(environment)) {
    const base = segment.slice(0, -'.log'.length);
    for (const file of [`${base}.index`, `${base}.timeindex`, `${base}.snapshot`]) {
      if (existsSync(file)) writeFileSync(file, random.bytes(random.below(500)));
    }
  }
  return 'the indexes and snapshots of every active segment contain random bytes';
}

function removeIndexes({ environment }: Broker): string {
  for (const segment of activeSegments(environment)) {
    const base = segment.slice(0, -'.log'.length);
    for (const file of [`${base}.index`, `${base}.timeindex`, `${base}.snapshot`]) rmSync(file, { force: true });
  }
  return 'the indexes and snapshots of every active segment are missing';
}

/** Overwrites one checkpoint file: a leader-epoch checkpoint of one log, or a file with offsets of all logs. */
function corruptCheckpoint({ environment }: Broker, random: Random): string {
  const epochs = activeSegments(environment).map((segment) => join(dirname(segment), 'leader-epoch-checkpoint'));
  const shared = logDirectoriesOf(environment).flatMap(({ path }) => readdirSync(path).map((name) => join(path, name)));
  const file = [...epochs, ...shared.filter((name) => name.endsWith('-checkpoint'))];
  const chosen = pick(random, file.filter(existsSync));
  if (chosen === undefined) return 'there is no checkpoint yet';
  writeFileSync(chosen, random.bytes(random.below(200)));
  return `${chosen.slice(environment.dataDirectory.length + 1)} contains random bytes`;
}

function removeLogs({ environment }: Broker): string {
  for (const segment of activeSegments(environment)) rmSync(dirname(segment), { recursive: true });
  return 'all logs are removed, the other files remain';
}

function wipe(broker: Broker): string {
  broker.wipe();
  return 'the directory is empty';
}

/**
 * The broker runs for a while with an empty directory, as if its disk were not mounted, and then with its data again.
 */
const directoryMissing = brokerFault({
  name: 'directory missing for a while',
  weight: 2,
  roles: ['leader', 'follower', 'controller'],
  needsAllReplicas: true,
  inject: async (victim, world) => {
    const isClean = await stopOrKill(victim, world.random);
    victim.setDataAside();
    await world.cluster.startBroker(victim);
    await sleep(world.random.below(MAX_EMPTY_DIRECTORY_MS));
    await stopOrKill(victim, world.random);
    victim.restoreData();
    return { details: { isClean }, heal: () => restart(world, victim) };
  },
});

/**
 * All brokers stop one after the other. The last one, which has every record, starts first, with an empty directory.
 */
const lastWithoutDirectory: FaultKind = {
  name: 'last broker starts with an empty directory',
  weight: 2,
  allowsWrites: never,
  isSupported: survivesLostReplica,
  inject: async (world) => {
    if (!(await hasAllReplicas(world))) return undefined;
    const victims = healthyBrokers(world);
    const [last] = victims.splice(world.random.below(victims.length), 1);
    if (last === undefined) return undefined;
    const recoveries = [...victims, last].map((victim) => markFaulty(world, victim));
    for (const victim of [...victims, last]) await stopOrKill(victim, world.random);
    last.setDataAside();
    return {
      details: { last: last.id },
      heal: async () => {
        // It waits for the controller, which may be one of the other brokers.
        const starting = world.cluster.startBroker(last);
        for (const victim of victims) await restart(world, victim);
        await starting;
        await sleep(world.random.below(MAX_EMPTY_DIRECTORY_MS));
        await stopOrKill(last, world.random);
        last.restoreData();
        await restart(world, last);
        for (const recovered of recoveries) recovered();
      },
    };
  },
};

/** Two brokers with swapped directories must refuse to start. */
const directoriesSwapped: FaultKind = {
  name: 'swapped directories',
  weight: 1,
  allowsWrites: never,
  isSupported: always,
  inject: async (world) => {
    const [one, other] = healthyBrokers(world);
    if (one === undefined || other === undefined) return undefined;
    const victims = [one, other];
    const recoveries = victims.map((victim) => markFaulty(world, victim));
    for (const victim of victims) {
      await stopOrKill(victim, world.random);
      victim.mayExit = true;
    }
    one.swapData(other);
    for (const victim of victims) victim.start();
    return {
      details: { brokers: victims.map(({ id }) => id) },
      heal: async () => {
        for (const victim of victims) {
          await expectRejection(victim, world.topic);
          victim.mayExit = false;
        }
        one.swapData(other);
        for (const victim of victims) await restart(world, victim);
        for (const recovered of recoveries) recovered();
      },
    };
  },
};

/**
 * Waits until the broker has refused to start. Before it looks at its directory it starts Node and asks ZooKeeper for the
 * cluster id, and another fault may stop ZooKeeper for longer than this waits.
 */
async function expectRejection(victim: Broker, topic: string): Promise<void> {
  const until = performance.now() + REJECTION_TIMEOUT_MS;
  while (victim.running && performance.now() < until) {
    if ((await viewOf(victim.connect(), topic)) !== undefined)
      throw new Error(`broker ${victim.id} runs with the directory of another broker`);
    await sleep(REJECTION_POLL_MS);
  }
  await victim.kill();
}

/** Stops the broker cleanly or kills it. Returns whether it stopped cleanly. */
async function stopOrKill(victim: Broker, random: Random): Promise<boolean> {
  const isClean = random.below(2) === 0;
  await (isClean ? victim.stop() : victim.kill());
  return isClean;
}

export const STORAGE_FAULTS: readonly FaultKind[] = [
  diskFull,
  directoryMissing,
  lastWithoutDirectory,
  directoriesSwapped,
  damagedStorage('torn tail', 2, tearTails),
  damagedStorage('flipped bit', 1, flipBits),
  damagedStorage('garbage indexes', 1, corruptIndexes),
  damagedStorage('missing indexes', 1, removeIndexes),
  damagedStorage('garbage checkpoint', 1, corruptCheckpoint),
  damagedStorage('removed logs', 1, removeLogs),
  damagedStorage('wiped directory', 2, wipe),
];
