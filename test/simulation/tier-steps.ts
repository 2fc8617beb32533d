/** What operators and faults do to tiered topics, beside the steps of every cluster. */
import type { ConfigChange } from '../../src/client/admin/configs.ts';
import type { Random } from '../../src/common/base/random.ts';
import type { StoreFaults } from '../../src/server/object-store/simulated-object-store.test-support.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import type { SimulatedHost } from './host.ts';
import { OPERATOR_ACTIONS } from './operator-actions.ts';
import { oneOf, randomDownMs, randomFaultMs, shuffled } from './random-choices.ts';
import type { TierCounts } from './tier-counts.ts';
import type { TierInvariants } from './tier-invariants.ts';
import type { TierWorkload } from './tier-workload.ts';

export interface TierWorld {
  readonly run: ClusterRun;
  readonly random: Random;
  readonly invariants: TierInvariants;
  readonly workload: TierWorkload;
  readonly counts: TierCounts;
}

/** The jitter gives the replicas different segments. */
export const TIERED = {
  'remote.storage.enable': 'true',
  'segment.ms': '400',
  'segment.jitter.ms': '300',
  'local.retention.bytes': '1',
  'retention.ms': '-1',
};
/** The steps delete records of this topic. Those of the cluster's workload must keep theirs. */
export const TOPIC = 'changing';
export const UNCLEAN_TOPIC = 'unclean';
export const HEALTHY: StoreFaults = { latencyMs: 30, slowMs: 3000 };
export const COPY_ENABLED = { 'remote.log.copy.disable': 'false', 'local.retention.bytes': '1' };
const COPY_DISABLED = { 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' };
const TIERING_OFF = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' };
const RETENTIONS = [
  { 'retention.bytes': '1500', 'retention.ms': '-1' },
  { 'retention.bytes': '4000', 'retention.ms': '-1' },
  { 'retention.bytes': '-1', 'retention.ms': '3000' },
  { 'retention.bytes': '-1', 'retention.ms': '-1' },
];
const STORE_FAULTS: readonly StoreFaults[] = [
  { slow: 0.5 },
  { unavailable: 0.4 },
  { cutBody: 0.5 },
  { lostResponse: 0.3 },
  { lateWrite: 0.3 },
  { flippedByte: 0.5 },
  { away: true },
  { hangs: true },
];
const TIMEOUT_MS = 60_000;
const MAX_PARTITIONS = 3;
const OUTAGE_WRITES = 12;
const SHORT_OUTAGE_MS = 10_000;

export const TIER_STEPS = {
  failStore,
  failLeaderDuringUpload,
  deleteRecords,
  changeRetention,
  pauseCopies,
  turnTieringOff,
  addPartition,
  recreateTopic,
  reassign,
  moveToOtherDirectory,
  wipeDisk,
  restartOneByOne,
  electUncleanly,
  outage: (tier) => outlastOutage(tier, SHORT_OUTAGE_MS),
  makeOperatorMistake,
} satisfies Record<string, (tier: TierWorld) => Promise<void> | void>;

export type TierStepKind = keyof typeof TIER_STEPS;

/** These wait for a calm cluster and take long, so a run has at most one of them. */
export const LONG_STEPS: readonly TierStepKind[] = [
  'wipeDisk',
  'restartOneByOne',
  'electUncleanly',
  'outage',
  'makeOperatorMistake',
];

function failStore({ run: { world }, random }: TierWorld): void {
  const fault = oneOf(STORE_FAULTS, random)!;
  const faults = { ...HEALTHY, ...fault };
  world.trace.note('--', `the store fails: ${JSON.stringify(fault)}`);
  world.bucket.faults = faults;
  world.clock.after(2 * randomFaultMs(random), () => {
    if (world.bucket.faults === faults) world.bucket.faults = HEALTHY;
  });
}

/** A broker that is suspended or cut off continues its upload while another one leads. */
function failLeaderDuringUpload({ run, random, workload, counts }: TierWorld): void {
  const { world } = run;
  world.bucket.before = (operation, key) => {
    if (operation !== 'put' || random.below(3) > 0) return;
    world.bucket.before = undefined;
    const leader = workload.leaders().find((each) => key.includes(`${each.topicId}/${each.partition}/`));
    if (leader === undefined) return;
    const host = world.host(leader.state.leader);
    run.runLater(random.below(40), () => {
      const kind = oneOf(['kill', 'wipe', 'suspend', 'isolate'] as const, random)!;
      if (!host.hasStarted || !run.mayKill(host)) return;
      world.trace.note('--', `${kind} ${host.name}, which uploads ${key}`);
      counts.interruptedUploads++;
      const forMs = 3000 + randomFaultMs(random);
      if (kind === 'isolate') for (const other of run.othersOf(host)) run.block(host.name, other, forMs);
      else if (kind === 'suspend') {
        host.suspend();
        run.runLater(forMs, () => host.resume());
      } else {
        if (kind === 'wipe' && mayWipe(run, host)) host.loseDisk();
        else host.kill();
        run.restartLater(host, randomDownMs(random));
      }
    });
  };
}

function mayWipe(run: ClusterRun, host: SimulatedHost): boolean {
  return !run.world.isSoleVoter(host) && !run.hasDiskFault(host) && run.mayLoseData(host);
}

function deleteRecords(tier: TierWorld, topic = TOPIC): void {
  const { run, random, invariants } = tier;
  const leader = leaderOf(tier, topic);
  if (leader === undefined) return;
  const before = random.below(leader.highWatermark + 1);
  run.world.trace.note('--', `delete the records of ${topic}-${leader.partition} below ${before}`);
  invariants.allowDeleteRecords(leader, before);
  const request = { topic, partition: leader.partition, before: BigInt(before) };
  run.sendAdminRequest('delete records', () => run.admin.deleteRecords([request]));
}

function changeRetention({ run, random }: TierWorld): void {
  alter(run, TOPIC, oneOf(RETENTIONS, random)!);
}

function pauseCopies({ run, random }: TierWorld): void {
  const topic = oneOf([TOPIC, run.workload.topics[0]!.name], random)!;
  alter(run, topic, COPY_DISABLED);
  run.runLater(randomFaultMs(random), () => alter(run, topic, COPY_ENABLED));
}

function turnTieringOff({ run, random }: TierWorld): void {
  alter(run, TOPIC, TIERING_OFF);
  run.runLater(randomFaultMs(random), () => alter(run, TOPIC, { 'remote.storage.enable': 'true' }));
}

export function alter(run: ClusterRun, name: string, set: NonNullable<ConfigChange['set']>): void {
  run.world.trace.note('--', `alter ${name}: ${JSON.stringify(set)}`);
  run.sendAdminRequest(`alter ${name}`, () => run.admin.alterConfigs([{ type: 'topic', name, set }]));
}

function addPartition({ run, workload, counts }: TierWorld): void {
  const count = workload.partitionCount(TOPIC) + 1;
  if (count > MAX_PARTITIONS) return;
  run.world.trace.note('--', `grow ${TOPIC} to ${count}`);
  run.sendAdminRequest(`grow ${TOPIC}`, async () => {
    if ((await run.admin.createPartitions([{ name: TOPIC, count }]))[0]!.ok) counts.addedPartitions++;
  });
}

function recreateTopic(tier: TierWorld): void {
  const { run, invariants, counts } = tier;
  const leader = leaderOf(tier, TOPIC);
  if (leader === undefined || invariants.deletableBelow(leader) === Number.POSITIVE_INFINITY) return;
  run.world.trace.note('--', `recreate ${TOPIC}`);
  run.invariants.noteDeletionRequest(TOPIC);
  invariants.allowTopicDeletion(leader.topicId);
  run.sendAdminRequest('recreate', async () => {
    await run.admin.deleteTopics([TOPIC]);
    if ((await run.admin.createTopics([{ name: TOPIC, configs: TIERED }]))[0]!.ok) counts.recreations++;
  });
}

/** A broker that has no replica of the partition replaces one, and may become its preferred leader. */
function reassign(tier: TierWorld): void {
  const { run, random, counts } = tier;
  const leader = leaderWithRemoteRecords(tier);
  if (leader === undefined) return;
  const { topic, partition, state } = leader;
  const others = run.world.brokers.filter(({ brokerId }) => !state.replicas.includes(brokerId));
  const added = oneOf(others, random)?.brokerId;
  if (added === undefined) return;
  const replicas = shuffled([added, ...shuffled(state.replicas, random).slice(0, 2)], random);
  run.world.trace.note('--', `reassign ${topic}-${partition} to ${replicas}`);
  run.sendAdminRequest('reassign', async () => {
    if ((await run.admin.reassignPartitions([{ topic, partition, replicas }]))[0]!.ok) counts.reassignments++;
  });
}

function moveToOtherDirectory(tier: TierWorld): void {
  const { run, random } = tier;
  const leader = leaderWithRemoteRecords(tier);
  if (leader === undefined) return;
  const { topic, partition, state } = leader;
  const host = run.world.host(oneOf(state.replicas, random)!);
  const directory = host.replica(topic, partition)?.log.directory;
  const path = host.properties['log.dirs']!.split(',').find((each) => directory?.startsWith(`${each}/`) === false);
  if (path === undefined) return;
  run.world.trace.note('--', `move ${topic}-${partition} to ${path} on ${host.name}`);
  run.sendAdminRequest('move', () => run.admin.moveReplicas([{ topic, partition, broker: host.brokerId, path }]));
}

async function wipeDisk({ run, random, counts }: TierWorld): Promise<void> {
  await run.expectCalm();
  const host = run.pick(random, (each) => run.world.brokers.includes(each) && mayWipe(run, each));
  if (host === undefined) return;
  run.world.trace.note('--', `${host.name} loses its disk`);
  counts.wipedDisks++;
  host.loseDisk();
  run.restartLater(host, randomDownMs(random));
}

async function restartOneByOne({ run, random, workload, counts }: TierWorld): Promise<void> {
  await run.expectCalm();
  run.world.trace.note('--', 'restart the brokers one by one');
  for (const host of shuffled(run.world.brokers, random)) {
    void workload.write(TOPIC);
    run.workload.produce();
    await run.stopNodes([host]);
    run.startNode(host);
    await run.expectRecovery({ awaitsMove: false });
  }
  counts.rollingRestarts++;
}

/** A leader uploads records that its only follower lacks. Then that follower leads, and writes others at the same offsets. */
async function electUncleanly(tier: TierWorld): Promise<void> {
  const { run, random, counts } = tier;
  const { world } = run;
  const candidates = world.brokers.filter((host) => !world.isSoleVoter(host)).map(({ brokerId }) => brokerId);
  if (candidates.length < 2) return;
  await run.expectCalm();
  const assignments = [shuffled(candidates, random).slice(0, 2)];
  const configs = { ...TIERED, 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' };
  await world.runUntilSettled(run.admin.createTopics([{ name: UNCLEAN_TOPIC, assignments, configs }]), TIMEOUT_MS);
  await writeSegments(tier, UNCLEAN_TOPIC);
  const state = leaderOf(tier, UNCLEAN_TOPIC)?.state;
  if (state === undefined || run.hostWithLostData !== undefined) return;
  let leader = world.host(state.leader);
  let follower = world.host(state.replicas.find((id) => id !== state.leader)!);
  await run.stopNodes([follower]);
  await writeSegments(tier, UNCLEAN_TOPIC);
  // A second election brings the first lineage back.
  for (let elections = 1 + random.below(2); elections > 0; elections--) {
    if (random.below(3) === 0) {
      deleteRecords(tier, UNCLEAN_TOPIC);
      await writeSegments(tier, UNCLEAN_TOPIC);
    }
    world.trace.note('--', `${follower.name} misses records of ${leader.name}, and replaces it`);
    await run.stopNodes([leader], () => true);
    run.startNode(follower);
    if (await world.runUntil(() => leaderOf(tier, UNCLEAN_TOPIC) !== undefined, TIMEOUT_MS / 4))
      counts.uncleanElections++;
    await writeSegments(tier, UNCLEAN_TOPIC);
    [leader, follower] = [follower, leader];
  }
  run.startNode(follower);
}

async function writeSegments({ run: { world }, random, workload }: TierWorld, topic: string): Promise<void> {
  for (let count = 2 + random.below(8); count > 0; count--) {
    await world.runUntilSettled(workload.write(topic), TIMEOUT_MS);
    await world.runFor(random.below(400));
  }
}

/** Without other faults, every write must succeed while the store is away. */
export async function outlastOutage(tier: TierWorld, outageMs: number): Promise<void> {
  const { run, workload, counts } = tier;
  const { world } = run;
  const topic = 'patient';
  await run.expectCalm();
  for (const host of world.hosts) host.hasWriteFaults = false;
  await world.runUntilSettled(run.admin.createTopics([{ name: topic, configs: TIERED }]), TIMEOUT_MS);
  await writeSegments(tier, topic);
  await run.expectCalm();
  world.trace.note('--', `the store is away for ${outageMs} ms`);
  for (let count = 0; count < OUTAGE_WRITES; count++) {
    world.bucket.faults = count < OUTAGE_WRITES / 2 ? { away: true } : { hangs: true };
    if (!(await world.runUntilSettled(workload.write(topic), TIMEOUT_MS)))
      throw new InvariantViolation('a write fails while the store is away');
    await world.runFor(outageMs / OUTAGE_WRITES);
  }
  world.bucket.faults = HEALTHY;
  counts.outages++;
}

async function makeOperatorMistake({ run, random, counts }: TierWorld): Promise<void> {
  const { loseDirectory, restoreBackup, mistypeOption, restartSlowly } = OPERATOR_ACTIONS;
  await run.expectCalm();
  const action = oneOf([loseDirectory, restoreBackup, mistypeOption, restartSlowly], random)!;
  if (await action(run, random)) counts.operatorMistakes++;
}

function leaderOf({ workload, random }: TierWorld, topic: string): Partition | undefined {
  const leaders = workload.leaders().filter((each) => each.topic === topic);
  return oneOf(leaders, random);
}

function leaderWithRemoteRecords({ workload, random }: TierWorld): Partition | undefined {
  const leaders = workload.leaders().filter(({ log }) => log.localStartOffset > log.startOffset);
  return oneOf(leaders, random);
}
