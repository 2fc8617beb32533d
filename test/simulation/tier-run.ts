/** A simulated cluster whose topics are all tiered, under the usual faults and those of the store. */
import type { Random } from '../../src/base/random.ts';
import type { StoreFaults } from '../../src/object-store/simulated-object-store.test-support.ts';
import * as batch from '../../src/records/batch.ts';
import type { Partition } from '../../src/replication/partition.ts';
import type { Layout } from '../harness/cluster/layouts.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import { createCluster, retry } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import { randomClusterStep, runClusterStep } from './cluster-steps.ts';
import { batchesBetween } from './committed-log.ts';
import type { SimulatedHost } from './host.ts';
import { oneOf, randomDownMs, randomFaultMs, shuffled } from './random-choices.ts';
import { brokerCount } from './simulate-cluster.ts';
import { TierInvariants } from './tier-invariants.ts';
import { TierWorkload } from './tier-workload.ts';

export interface TierOptions {
  /** Default: 60. */
  readonly steps?: number | undefined;
  /** The store is away for this long before the steps. */
  readonly outageMs?: number;
  readonly print?: ((line: string) => void) | undefined;
}

export type TierOutcome = TierInvariants['counts'] & {
  readonly remoteBatches: number;
  readonly uncleanElections: number;
  readonly digest: string;
};

const CONFIG = {
  'sluice.remote.storage.url': 's3://simulated',
  'remote.log.manager.task.interval.ms': '300',
  'remote.log.manager.task.retry.backoff.ms': '100',
  'remote.log.manager.task.retry.backoff.max.ms': '2000',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '2',
  'log.retention.check.interval.ms': '300',
};
/** The jitter gives the replicas different segments. */
const TIERED = {
  'remote.storage.enable': 'true',
  'segment.ms': '400',
  'segment.jitter.ms': '300',
  'local.retention.bytes': '1',
  'retention.ms': '-1',
};
const RETENTION_BYTES = 3000;
/** Retention estimates the size of segments that overlap. */
const MIN_RETAINED_BYTES = RETENTION_BYTES / 2;
const TOPICS = { trimmed: {}, expiring: { 'retention.bytes': String(RETENTION_BYTES) }, recreated: {} };
const UNCLEAN_TOPIC = 'unclean';
const HEALTHY: StoreFaults = { latencyMs: 30, slowMs: 3000 };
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
const CLEANUP_TIMEOUT_MS = 120_000;
const OUTAGE_WRITES = 12;

/** Rejects with the first violation. */
export async function simulateTier(seed: number, layout: Layout, options: TierOptions = {}): Promise<TierOutcome> {
  const run = new ClusterRun({ layout, seed, brokers: brokerCount(seed), config: CONFIG, print: options.print });
  try {
    return await new TierRun(run).simulate(options);
  } finally {
    run.close();
  }
}

class TierRun {
  readonly #run: ClusterRun;
  readonly #random: Random;
  readonly #invariants: TierInvariants;
  readonly #workload: TierWorkload;
  /** The committed batches of `expiring`. */
  readonly #expiringBatches: { readonly last: number; readonly bytes: number }[] = [];
  #uncleanElections = 0;

  constructor(run: ClusterRun) {
    const { world } = run;
    const { afterEvent } = world;
    this.#run = run;
    this.#random = world.randomFor('tier');
    this.#invariants = new TierInvariants(run);
    this.#workload = new TierWorkload(run, this.#invariants);
    world.bucket.faults = HEALTHY;
    world.bucket.pageKeys = 10;
    world.afterEvent = () => {
      afterEvent();
      this.#allowExpiration();
      this.#invariants.check();
    };
    run.invariants.uncleanTopics.add(UNCLEAN_TOPIC);
    run.invariants.onCommit = (partition, bytes, at) => {
      this.#invariants.onCommit(partition, bytes, at);
      if (partition.topic === 'expiring')
        this.#expiringBatches.push({ last: batch.lastOffset(bytes, at), bytes: batch.batchBytes(bytes, at) });
    };
  }

  async simulate({ steps = 60, outageMs }: TierOptions): Promise<TierOutcome> {
    const run = this.#run;
    const { world, admin } = run;
    await createCluster(run);
    const changes = run.workload.topics.map(({ name }) => ({ type: 'topic', name, set: TIERED }) as const);
    await retry(run, 'the topics get a tier', async () => (await admin.alterConfigs(changes)).every(({ ok }) => ok));
    for (const [name, configs] of Object.entries(TOPICS))
      await world.runUntilSettled(admin.createTopic({ name, configs: { ...TIERED, ...configs } }), TIMEOUT_MS);
    await run.expectSoon('all topics have a tier', () => this.#leaderOf('recreated') !== undefined);
    if (outageMs !== undefined) await this.#outlastOutage(outageMs);
    run.startWorkload();
    this.#workload.readContinuously().catch((error: unknown) => world.unhandled.push(error));
    for (let step = 0; step < steps; step++) {
      void this.#workload.write(oneOf(Object.keys(TOPICS), this.#random)!);
      run.workload.produce();
      if (this.#random.below(5) === 0) await this.#runTierStep();
      await runClusterStep(run, randomClusterStep(this.#random));
    }
    await this.#finish();
    const { remoteBatches } = this.#workload;
    const { digest } = world.trace;
    return { ...this.#invariants.counts, remoteBatches, uncleanElections: this.#uncleanElections, digest };
  }

  #runTierStep(): Promise<void> | void {
    const choice = this.#random.below(16);
    if (choice < 6) return this.#failStore();
    if (choice < 10) return this.#failLeaderDuringUpload();
    if (choice < 13) return this.#deleteRecords();
    return choice < 15 ? this.#recreateTopic() : this.#electUncleanly();
  }

  #failStore(): void {
    const { world } = this.#run;
    const fault = oneOf(STORE_FAULTS, this.#random)!;
    const faults = { ...HEALTHY, ...fault };
    world.trace.note('--', `the store fails: ${JSON.stringify(fault)}`);
    world.bucket.faults = faults;
    world.clock.after(2 * randomFaultMs(this.#random), () => {
      if (world.bucket.faults === faults) world.bucket.faults = HEALTHY;
    });
  }

  /** A broker that is suspended or cut off continues its upload while another one leads. */
  #failLeaderDuringUpload(): void {
    const run = this.#run;
    const { world } = run;
    const random = this.#random;
    world.bucket.before = (operation, key) => {
      if (operation !== 'put' || random.below(3) > 0) return;
      world.bucket.before = undefined;
      const leader = this.#workload.leaders().find((each) => key.includes(`${each.topicId}/${each.partition}/`));
      if (leader === undefined) return;
      const host = world.host(leader.state.leader);
      run.runLater(random.below(40), () => {
        const kind = oneOf(['kill', 'wipe', 'suspend', 'isolate'] as const, random)!;
        if (!host.hasStarted || !run.mayKill(host)) return;
        world.trace.note('--', `${kind} ${host.name}, which uploads ${key}`);
        const forMs = 3000 + randomFaultMs(random);
        if (kind === 'isolate') for (const other of run.othersOf(host)) run.block(host.name, other, forMs);
        else if (kind === 'suspend') {
          host.suspend();
          run.runLater(forMs, () => host.resume());
        } else {
          if (kind === 'wipe' && this.#mayWipe(host)) host.loseDisk();
          else host.kill();
          run.restartLater(host, randomDownMs(random));
        }
      });
    };
  }

  #mayWipe(host: SimulatedHost): boolean {
    const run = this.#run;
    return !run.world.isSoleVoter(host) && !run.hasDiskFault(host) && run.mayLoseData(host);
  }

  #deleteRecords(): void {
    const leader = this.#leaderOf('trimmed');
    if (leader === undefined) return;
    const before = this.#random.below(leader.highWatermark + 1);
    this.#run.world.trace.note('--', `delete the records of trimmed-0 below ${before}`);
    this.#invariants.allowDeletion(leader, before);
    const request = { topic: 'trimmed', partition: 0, before: BigInt(before) };
    this.#run.sendAdminRequest('delete records', () => this.#run.admin.deleteRecords([request]));
  }

  #recreateTopic(): void {
    const run = this.#run;
    const leader = this.#leaderOf('recreated');
    if (leader === undefined || this.#invariants.deletableBelow(leader) > 0) return;
    run.world.trace.note('--', 'recreate the topic recreated');
    run.invariants.noteDeletionRequest('recreated');
    this.#invariants.allowTopicDeletion(leader.topicId);
    run.sendAdminRequest('recreate', async () => {
      await run.admin.deleteTopics(['recreated']);
      return run.admin.createTopics([{ name: 'recreated', configs: TIERED }]);
    });
  }

  /** A leader uploads records that its only follower lacks. Then that follower leads, and writes others at the same offsets. */
  async #electUncleanly(): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const candidates = world.brokers.filter((host) => !world.isSoleVoter(host));
    if (candidates.length < 2) return;
    await run.expectCalm();
    if (this.#leaderOf(UNCLEAN_TOPIC) === undefined) {
      const assignments = [
        shuffled(candidates, this.#random)
          .map(({ brokerId }) => brokerId)
          .slice(0, 2),
      ];
      const configs = { ...TIERED, 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' };
      await world.runUntilSettled(run.admin.createTopics([{ name: UNCLEAN_TOPIC, assignments, configs }]), TIMEOUT_MS);
    }
    await this.#writeSegments(UNCLEAN_TOPIC);
    const state = this.#leaderOf(UNCLEAN_TOPIC)?.state;
    if (state === undefined || run.hostWithLostData !== undefined) return;
    const leader = world.host(state.leader);
    const follower = world.host(state.replicas.find((id) => id !== state.leader)!);
    world.trace.note('--', `${follower.name} misses records of ${leader.name}, and then replaces it`);
    await run.stopNodes([follower]);
    await this.#writeSegments(UNCLEAN_TOPIC);
    await run.stopNodes([leader], () => true);
    run.startNode(follower);
    if (await world.runUntil(() => this.#leaderOf(UNCLEAN_TOPIC) !== undefined, TIMEOUT_MS / 4))
      this.#uncleanElections++;
    await this.#writeSegments(UNCLEAN_TOPIC);
    run.startNode(leader);
  }

  async #writeSegments(topic: string): Promise<void> {
    const { world } = this.#run;
    for (let count = 2 + this.#random.below(8); count > 0; count--) {
      await world.runUntilSettled(this.#workload.write(topic), TIMEOUT_MS);
      await world.runFor(this.#random.below(400));
    }
  }

  /** Without other faults, every write must succeed while the store is away. */
  async #outlastOutage(outageMs: number): Promise<void> {
    const { world } = this.#run;
    await this.#writeSegments('trimmed');
    for (let count = 0; count < OUTAGE_WRITES; count++) {
      world.bucket.faults = count < OUTAGE_WRITES / 2 ? { away: true } : { hangs: true };
      if (!(await world.runUntilSettled(this.#workload.write('trimmed'), TIMEOUT_MS)))
        throw new InvariantViolation('a write fails while the store is away');
      await world.runFor(outageMs / OUTAGE_WRITES);
    }
    world.bucket.faults = HEALTHY;
  }

  async #finish(): Promise<void> {
    const run = this.#run;
    const { world } = run;
    world.bucket.faults = HEALTHY;
    world.bucket.before = undefined;
    await run.finish();
    await world.runUntilSettled(this.#workload.readAll(), CLEANUP_TIMEOUT_MS);
    const findPending = (): string | undefined =>
      this.#findLocalSegment() ?? this.#invariants.findLeftOver(this.#workload.leaders());
    const untilMs = world.clock.monotonicMs() + CLEANUP_TIMEOUT_MS;
    while (findPending() !== undefined) {
      if (world.clock.monotonicMs() > untilMs) throw new InvariantViolation(`after the recovery, ${findPending()}`);
      await world.runFor(500);
    }
  }

  /** In a calm cluster, every replica ends up with its active segment alone. */
  #findLocalSegment(): string | undefined {
    for (const { name, services } of this.#run.world.brokers) {
      for (const { topic, partition, log } of services?.replicas.partitions() ?? []) {
        const segments = log.config.tier === undefined ? [] : log.segmentSummaries();
        // A follower's segment can end in the leader's active one.
        const leader = this.#workload.leaders().find((each) => each.topic === topic && each.partition === partition);
        if (segments.length > 1 && segments[0]!.nextOffset <= (leader?.log.segmentSummaries().at(-1)?.baseOffset ?? 0))
          return `${name} keeps the segment of ${topic}-${partition} at ${segments[0]!.baseOffset}`;
      }
    }
    return undefined;
  }

  /** Retention may move the start if enough bytes stay, committed or not. */
  #allowExpiration(): void {
    for (const leader of this.#workload.leaders()) {
      const { topic, log } = leader;
      if (topic !== 'expiring' || log.startOffset <= this.#invariants.deletableBelow(leader)) continue;
      const committed = this.#expiringBatches.filter(({ last }) => last >= log.startOffset);
      let retainedBytes = committed.reduce((sum, { bytes }) => sum + bytes, 0);
      batchesBetween(log, (committed.at(-1)?.last ?? log.startOffset - 1) + 1, log.endOffset, (bytes, at) => {
        retainedBytes += batch.batchBytes(bytes, at);
      });
      if (retainedBytes >= MIN_RETAINED_BYTES) this.#invariants.allowDeletion(leader, log.startOffset);
    }
  }

  #leaderOf(topic: string): Partition | undefined {
    return this.#workload.leaders().find((each) => each.topic === topic);
  }
}
