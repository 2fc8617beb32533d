/**
 * The steps of a simulation: requests of operators, and faults. Each step has its own seed, so a failing list of steps
 * can be replayed and shortened. Every fault ends after a while. Faults respect what Kafka promises: at most one broker
 * loses unsynced data, until it has caught up.
 */
import { type Random, seededRandom } from '../../src/common/base/random.ts';
import { alterPartitionReassignments } from '../../src/common/protocol/apis/alter-partition-reassignments.ts';
import { electLeaders } from '../../src/common/protocol/apis/elect-leaders.ts';
import { type ClusterRun, ENSEMBLE_SERVERS } from './cluster-run.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { OPERATOR_ACTIONS } from './operator-actions.ts';
import { MAX_DOWN_MS, MAX_FAULT_MS, randomDownMs, randomFaultMs, shuffled } from './random-choices.ts';

export interface ClusterStep {
  readonly kind: StepKind;
  readonly seed: number;
}

type Action = (run: ClusterRun, random: Random) => string | undefined;

import { fsyncs } from './node-properties.ts';

/** The longest time between two steps. */
const MAX_PAUSE_MS = 400;
const TOPIC_PARTITIONS = 2;
const HOUR_MS = 3_600_000;
/**
 * After this time, a follower that does not fetch is removed from the ISR. A leader without its controller is fenced a
 * little later.
 */
const LAG_TIMEOUT_MS = 1550;
const ISOLATION_MS = LAG_TIMEOUT_MS + 1200;
const MAX_EXTRA_TOPICS = 4;

const ACTIONS = {
  ...NETWORK_FAULTS,
  produce: (run) => {
    run.workload.produce();
    return undefined;
  },
  transact: (run) => {
    run.workload.transactions.write();
    return undefined;
  },
  wait: () => undefined,
  leaveGroup: (run) => {
    run.workload.transactions.leaveGroup();
    return undefined;
  },
  commit: (run) => {
    run.workload.commits.commit(run.workload.topics[0]!.name);
    return undefined;
  },
  createTopic: (run, random) => {
    if (run.extraTopics.length >= MAX_EXTRA_TOPICS) return undefined;
    const name = `x${random.below(1000)}`;
    run.extraTopics.push(name);
    run.sendAdminRequest(`create ${name}`, () => run.admin.createTopics([{ name, partitions: TOPIC_PARTITIONS }]));
    return `create topic ${name}`;
  },
  deleteTopic: (run, random) => {
    if (run.extraTopics.length === 0) return undefined;
    const [name] = run.extraTopics.splice(random.below(run.extraTopics.length), 1);
    run.invariants.noteDeletionRequest(name!);
    run.sendAdminRequest(`delete ${name}`, () => run.admin.deleteTopics([name!]));
    return `delete topic ${name}`;
  },
  recreateTopic: (run, random) => {
    const name = run.extraTopics[random.below(run.extraTopics.length)];
    if (name === undefined) return undefined;
    run.invariants.noteDeletionRequest(name);
    run.sendAdminRequest(`recreate ${name}`, async () => {
      await run.admin.deleteTopics([name]);
      return run.admin.createTopics([{ name, partitions: TOPIC_PARTITIONS }]);
    });
    return `recreate topic ${name}`;
  },
  growTopic: (run, random) => {
    const topic = run.workload.topics[random.below(run.workload.topics.length)]!;
    if (topic.partitions >= 5) return undefined;
    const count = topic.partitions + 1;
    run.sendAdminRequest(`grow ${topic.name}`, () => run.admin.createPartitions([{ name: topic.name, count }]));
    return `grow ${topic.name} to ${count}`;
  },
  reassign: (run, random) => reassign(run, random, 3),
  resize: (run, random) => reassign(run, random, 1 + random.below(4)),
  toggleMinIsr: (run, random) => {
    const host = run.pick(random, (each) => each.hasStarted && !each.isSuspended);
    if (host === undefined) return undefined;
    // Mostly back to the default, because the controller assumes it only while all brokers derive it.
    const optedOut = run.world.hosts.find(({ changes }) => changes['min.insync.replicas'] !== undefined);
    const toggled = optedOut?.hasStarted === true && !optedOut.isSuspended ? optedOut : host;
    const value = toggled === optedOut ? undefined : '1';
    toggled.changes = { ...toggled.changes, 'min.insync.replicas': value };
    toggled.stop();
    return `restart ${toggled.name} with min.insync.replicas ${value ?? 'unset'}`;
  },
  cutOffFollowers: (run, random) => {
    const { name: topic } = run.workload.topics[0]!;
    const leader = run.pick(random, (each) => each.hasStarted && each.replica(topic, 0)?.isLeader === true);
    if (leader === undefined) return undefined;
    const forMs = ISOLATION_MS + randomFaultMs(random);
    for (const other of run.othersOf(leader)) if (other !== run.controllerName) run.block(other, leader.name, forMs);
    // The writes outlast the removal of the followers from the ISR.
    for (let ms = 0; ms < forMs; ms += 400) run.runLater(ms, () => run.workload.produceTo(topic, 0));
    return `cut ${leader.name} from its followers for ${forMs} ms`;
  },
  electPreferred: (run) => {
    const body = { electionType: 0, topicPartitions: null, timeoutMs: 3000 };
    run.sendAdminRequest('elect', () => run.operator.call('controller', electLeaders, body));
    return 'elect preferred leaders';
  },
  kill: (run, random) => {
    const host = run.pick(random, (each) => each.isUp);
    if (host === undefined || !run.mayKill(host)) return undefined;
    host.kill();
    run.restartLater(host, randomDownMs(random));
    return `kill ${host.name}`;
  },
  killAll: (run, random) => {
    if (random.below(3) > 0 || run.world.hosts.some((host) => !run.mayKill(host))) return undefined;
    // With fsync, even a power failure of all hosts loses no acknowledged record.
    const losesPower = fsyncs(run.world.seed);
    for (const host of run.world.hosts) {
      if (losesPower) host.losePower();
      else host.kill();
      run.restartLater(host, randomDownMs(random));
    }
    return losesPower ? 'all hosts lose power' : 'kill all';
  },
  losePower: (run, random) => {
    const host = run.pick(random, (each) => each.isUp);
    if (host === undefined || !run.mayLoseData(host)) return undefined;
    host.losePower();
    run.restartLater(host, randomDownMs(random));
    return `${host.name} loses power`;
  },
  losePowerWhileWriting: (run, random) => {
    const host = run.pick(random, (each) => each.hasStarted);
    if (host === undefined || !run.mayLoseData(host)) return undefined;
    host.losePowerDuringNext(1 + random.below(40));
    run.runLater(MAX_PAUSE_MS / 2, () => host.cancelPowerLoss());
    return `${host.name} is about to lose power`;
  },
  stop: (run, random) => {
    const host = run.pick(random, (each) => each.hasStarted && !each.isSuspended);
    if (host === undefined || !run.mayKill(host)) return undefined;
    host.stop();
    return `stop ${host.name}`;
  },
  suspend: (run, random) => {
    const host = run.pick(random, (each) => each.isUp && !each.isSuspended);
    if (host === undefined) return undefined;
    host.suspend();
    const forMs = randomFaultMs(random);
    run.runLater(forMs, () => host.resume());
    return `suspend ${host.name} for ${forMs} ms`;
  },
  isolate: (run, random) => {
    const host = run.pick(random, () => true)!;
    for (const other of run.othersOf(host)) {
      run.block(host.name, other, randomFaultMs(random));
      run.block(other, host.name, randomFaultMs(random));
    }
    // Half of the time ZooKeeper still reaches the broker, so the other brokers must find out that it is isolated.
    if (random.below(2) === 0) cutFromEnsemble(run, random, host.name);
    return `isolate ${host.name}`;
  },
  isolateController: (run, random) => {
    const name = run.controllerName;
    if (name === undefined) return undefined;
    const forMs = MAX_FAULT_MS + randomFaultMs(random);
    for (const other of run.othersOf(run.world.hosts.find((host) => host.name === name)!)) {
      if (random.below(4) > 0) run.block(name, other, forMs);
      if (random.below(4) > 0) run.block(other, name, forMs);
    }
    return `isolate ${name}, the controller, for ${forMs} ms`;
  },
  disconnectTwo: (run, random) => {
    const [one, other] = shuffled([...run.world.hosts], random);
    if (other === undefined) return undefined;
    run.block(one!.name, other.name, randomFaultMs(random));
    run.block(other.name, one!.name, randomFaultMs(random));
    return `cut ${one!.name} from ${other.name}`;
  },
  disconnectOneWay: (run, random) => {
    const [one, other] = shuffled([...run.world.hosts], random);
    if (other === undefined) return undefined;
    run.block(one!.name, other.name, randomFaultMs(random));
    return `cut the link from ${one!.name} to ${other.name}`;
  },
  slow: (run, random) => {
    const host = run.pick(random, () => true)!;
    const extraMs = 5 + random.below(random.below(3) === 0 ? 800 : 60);
    for (const other of run.othersOf(host)) {
      run.world.network.slow(host.name, other, extraMs);
      run.runLater(randomFaultMs(random), () => run.world.network.slow(host.name, other, 0));
    }
    return `slow ${host.name} by ${extraMs} ms`;
  },
  reset: (run, random) => {
    const host = run.pick(random, (each) => each.isUp);
    if (host === undefined || !run.world.network.resetConnection(host.name)) return undefined;
    return `reset a connection of ${host.name}`;
  },
  killLeaderAfterIsrExpansion: (run, random) => {
    const afterMs = random.below(3) === 0 ? 0 : random.below(20);
    run.afterNextIsrExpansion(({ leader }) => {
      run.runLater(afterMs, () => {
        const host = run.world.host(leader);
        if (!host.isUp || !run.mayKill(host)) return;
        run.world.trace.note('--', `kill ${host.name}, which just got a new in-sync replica`);
        host.kill();
        run.restartLater(host, randomDownMs(random));
      });
    });
    return undefined;
  },
  hideIsrExpansionFromLeader: (run, random) => {
    run.afterNextIsrExpansion(({ topic, partition, leader, follower }) => {
      const host = run.world.host(leader);
      const controller = run.controllerName;
      if (controller === undefined || controller === host.name) return;
      run.world.trace.note('--', `${host.name} does not learn that b${follower} joined the ISR`);
      const forMs = ISOLATION_MS + randomFaultMs(random);
      run.block(controller, host.name, forMs);
      run.block(host.name, `b${follower}`, forMs);
      for (let index = 0; index < 3; index++)
        run.runLater(LAG_TIMEOUT_MS + 300 * index, () => run.workload.produceTo(topic, partition));
      run.runLater(ISOLATION_MS, () => {
        if (!host.isUp || !run.mayKill(host)) return;
        run.world.trace.note('--', `kill ${host.name}, which did not learn about its new in-sync replica`);
        host.kill();
        run.restartLater(host, MAX_DOWN_MS);
      });
    });
    return undefined;
  },
  killCoordinatorAfterDecision: (run, random) => {
    run.afterNextDecision((coordinator) => {
      if (!coordinator.isUp || !run.mayKill(coordinator)) return;
      run.world.trace.note('--', `kill ${coordinator.name}, which just decided how a transaction ends`);
      coordinator.kill();
      run.restartLater(coordinator, randomDownMs(random));
    });
    return undefined;
  },
  breakDisk: (run, random) => {
    const host = run.pick(random, (each) => each.hasStarted && !run.hasDiskFault(each));
    if (host === undefined || !run.mayLoseData(host)) return undefined;
    run.hostWithLostData = host;
    run.breakDisk(host, 100 + randomFaultMs(random));
    return `the disk of ${host.name} breaks`;
  },
  loseDisk: (run, random) => {
    const host = run.pick(random, (each) => each.hasStarted && !run.hasDiskFault(each));
    if (host === undefined || run.world.isSoleVoter(host) || !run.mayLoseData(host)) return undefined;
    host.loseDisk();
    run.restartLater(host, randomDownMs(random));
    return `${host.name} loses its disk`;
  },
  useEmptyDisk: (run, random) => {
    const host = run.pick(random, (each) => run.mayReplaceDisk(each));
    if (host === undefined || run.hostWithLostData !== undefined) return undefined;
    run.hostWithLostData = host;
    host.useEmptyDisk();
    const emptyDisk = host.disk;
    run.restartLater(host, randomDownMs(random));
    run.runLater(MAX_DOWN_MS + randomFaultMs(random), () => {
      // Another step may have replaced the disk since then.
      if (host.disk === emptyDisk) run.returnOwnDisk(host, randomDownMs(random));
    });
    return `${host.name} starts with an empty disk`;
  },
  swapDisks: (run, random) => {
    const [one, other] = shuffled(
      run.world.hosts.filter((each) => run.mayReplaceDisk(each)),
      random,
    );
    if (one === undefined || other === undefined || run.hostWithLostData !== undefined) return undefined;
    one.swapDisks(other);
    for (const host of [one, other]) run.restartLater(host, randomDownMs(random) / 2);
    run.runLater(randomFaultMs(random), () => {
      for (const host of [one, other]) {
        host.restoreOwnDisk();
        run.restartLater(host, randomDownMs(random));
      }
    });
    return `${one.name} and ${other.name} swap their disks`;
  },
  jumpClock: (run, random) => {
    const host = run.pick(random, () => true)!;
    host.clockAheadMs = (random.below(3) - 1) * HOUR_MS;
    return `the clock of ${host.name} is ${host.clockAheadMs / HOUR_MS} h ahead`;
  },
  cutFromEnsemble: (run, random) => {
    const host = run.pick(random, () => true)!;
    if (!cutFromEnsemble(run, random, host.name)) return undefined;
    return `cut ${host.name} from ZooKeeper`;
  },
  loseEnsembleConnection: (run, random) => {
    const host = run.pick(random, (each) => each.isUp);
    if (run.world.ensemble === undefined || host === undefined) return undefined;
    run.world.ensemble.dropConnections(host.name);
    return `${host.name} loses its connection to ZooKeeper`;
  },
  expireSession: (run, random) => {
    const host = run.pick(random, (each) => each.isUp);
    if (run.world.ensemble === undefined || host === undefined) return undefined;
    run.world.ensemble.expireSessions(host.name);
    return `the session of ${host.name} expires`;
  },
  failEnsembleServers: (run, random) => {
    const { ensemble } = run.world;
    if (ensemble === undefined) return undefined;
    // The ensemble continues without one of its three servers, but not without two.
    const servers = shuffled(ENSEMBLE_SERVERS, random).slice(0, 1 + random.below(2));
    const hangs = random.below(2) === 0;
    for (const server of servers) {
      if (hangs) ensemble.hangServer(server);
      else ensemble.killServer(server);
      run.runLater(randomFaultMs(random), () => (hangs ? ensemble.resumeServer(server) : ensemble.startServer(server)));
    }
    return `ZooKeeper servers ${servers} ${hangs ? 'hang' : 'are killed'}`;
  },
  fillDisk: (run, random) => {
    const host = run.pick(random, (each) => each.isUp && !run.hasDiskFault(each));
    if (host === undefined || !run.mayKill(host)) return undefined;
    run.fillDisk(host, random.below(3000), randomFaultMs(random));
    return `fill the disk of ${host.name}`;
  },
} satisfies Record<string, Action>;

type OperatorKind = keyof typeof OPERATOR_ACTIONS;
type NetworkKind = keyof typeof NETWORK_FAULTS;
export type StepKind = keyof typeof ACTIONS | OperatorKind;

/** How often each kind is chosen, relative to the others. The order matters for the seeds. */
const WEIGHTS: Readonly<Record<Exclude<keyof typeof ACTIONS, NetworkKind>, number>> = {
  produce: 50,
  transact: 20,
  wait: 6,
  leaveGroup: 2,
  commit: 8,
  createTopic: 2,
  deleteTopic: 1,
  recreateTopic: 1,
  growTopic: 1,
  reassign: 2,
  // Only min-isr.test.ts takes these three, because a partition with fewer copies does not survive the loss of a disk.
  resize: 0,
  toggleMinIsr: 0,
  cutOffFollowers: 0,
  electPreferred: 1,
  kill: 4,
  killAll: 1,
  losePower: 3,
  losePowerWhileWriting: 2,
  stop: 2,
  suspend: 3,
  isolate: 3,
  isolateController: 2,
  disconnectTwo: 3,
  disconnectOneWay: 3,
  slow: 3,
  reset: 3,
  killLeaderAfterIsrExpansion: 3,
  hideIsrExpansionFromLeader: 3,
  cutFromEnsemble: 3,
  loseEnsembleConnection: 3,
  expireSession: 3,
  failEnsembleServers: 2,
  fillDisk: 2,
  breakDisk: 1,
  loseDisk: 1,
  useEmptyDisk: 2,
  swapDisks: 1,
  jumpClock: 1,
  killCoordinatorAfterDecision: 4,
};

const NOT_FAULTS: ReadonlySet<StepKind> = new Set(['produce', 'transact', 'wait', 'leaveGroup', 'commit']);

const OPERATOR_WEIGHTS: Readonly<Record<OperatorKind, number>> = {
  loseDirectory: 2,
  restoreBackup: 1,
  mistypeOption: 2,
  mistypeLiveOption: 1,
  restartSlowly: 1,
  changeAddresses: 1,
  copyNode: 1,
  replaceVoter: 1,
  fillMetadataDisk: 1,
  slowMetadataDisk: 1,
  restartGracefully: 3,
};

const NETWORK_WEIGHTS: Readonly<Record<NetworkKind, number>> = {
  breakDns: 3,
  staleDns: 2,
  blockPort: 3,
  dropLargePackets: 2,
  slowOneLink: 2,
};

function kindsOf(weights: Readonly<Record<string, number>>): StepKind[] {
  return Object.entries(weights).flatMap(([kind, weight]) => Array.from({ length: weight }, () => kind as StepKind));
}

const PLAIN_KINDS = kindsOf(WEIGHTS);
export const KINDS_WITH_OPERATOR: readonly StepKind[] = [
  ...PLAIN_KINDS,
  ...kindsOf(OPERATOR_WEIGHTS),
  ...kindsOf(NETWORK_WEIGHTS),
];

/** `kinds` contains each kind as often as its weight. Default: all but the operator actions and network-faults.ts. */
export function randomClusterStep(random: Random, kinds: readonly StepKind[] = PLAIN_KINDS): ClusterStep {
  return { kind: kinds[random.below(kinds.length)]!, seed: random.below(2 ** 31) };
}

/** Whether a step of this kind is a fault or a request of an operator. */
export function isFault(kind: StepKind): boolean {
  return !NOT_FAULTS.has(kind);
}

/** Runs a step and then some simulated time. */
export async function runClusterStep(run: ClusterRun, { kind, seed }: ClusterStep): Promise<void> {
  const random = seededRandom(seed);
  run.queue?.stir();
  if (isOperatorKind(kind)) {
    await run.expectCalm();
    run.queue?.stir();
    if (await OPERATOR_ACTIONS[kind](run, random)) run.faults++;
    return;
  }
  const description = (ACTIONS[kind] as Action)(run, random);
  if (description !== undefined) {
    run.world.trace.note('--', description);
    run.faults++;
  }
  await run.world.runFor(random.fraction() ** 2 * MAX_PAUSE_MS);
}

function isOperatorKind(kind: StepKind): kind is OperatorKind {
  return kind in OPERATOR_ACTIONS;
}

/** Moves a partition to `count` random brokers, or cancels its reassignment. */
function reassign(run: ClusterRun, random: Random, count: number): string {
  const topic = run.workload.topics[random.below(run.workload.topics.length)]!;
  const partitionIndex = random.below(topic.partitions);
  const ids = shuffled(
    run.world.brokers.map(({ brokerId }) => brokerId),
    random,
  ).slice(0, count);
  const replicas = random.below(5) === 0 ? null : ids;
  const topics = [{ name: topic.name, partitions: [{ partitionIndex, replicas }] }];
  run.sendAdminRequest('reassign', () =>
    run.operator.call('controller', alterPartitionReassignments, { timeoutMs: 3000, topics }),
  );
  return `reassign ${topic.name}-${partitionIndex} to ${replicas ?? 'its previous replicas'}`;
}

/** Returns false if there is no ensemble. */
function cutFromEnsemble(run: ClusterRun, random: Random, host: string): boolean {
  const { ensemble } = run.world;
  if (ensemble === undefined) return false;
  ensemble.cut(host);
  run.runLater(randomFaultMs(random), () => ensemble.heal(host));
  return true;
}
