/** A simulated cluster mirrors another one and takes its topic over, while a broker fails at each step. */
import assert from 'node:assert/strict';
import { allOrThrow } from '../../src/client/admin/outcome.ts';
import { unchanged } from '../../src/client/base/serializers.ts';
import type { Cluster } from '../../src/client/cluster/cluster.ts';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { Admin } from '../../src/client/public/admin/admin.ts';
import { Producer } from '../../src/client/typed/producer.ts';
import { SluiceError } from '../../src/common/base/errors.ts';
import type { Random } from '../../src/common/base/random.ts';
import { sleep } from '../../src/common/base/scheduling/waiting.ts';
import {
  type Cutover,
  MIRROR_CONFIG,
  type MirrorDefinition,
  type MirroredTopic,
  mirrorKey,
} from '../../src/server/config/mirrors.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE, topicConfigsOf } from '../../src/server/metadata/image.ts';
import { loadMirrorCode } from '../../src/server/node/mirrors.ts';
import type { Layout } from '../harness/cluster/layouts.ts';
import { endsOf, ORDERS, OrderLoad, PARTITIONS, readOrders } from '../harness/mirror/orders.ts';
import { createCluster, retry } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import type { SimulatedHost } from './host.ts';
import { createSource, type SimulatedSource } from './mirror-source.ts';

const MIRROR = 'old-site';
const GROUP = 'billing';
/** Of the group at the source, by partition. */
const LAST_COMMIT = [2, 3, 4];
const CUTOVER_TIMEOUT_MS = 90_000;
const TIMEOUT_MS = 120_000;
/** Longer than the session of a broker, so that others take its work over. */
const MIN_FREEZE_MS = 4000;
/** Longer than the pause between two rounds in which groups follow. */
const AFTERMATH_MS = 6000;
const WRITE_PAUSE_MS = 300;

export const VICTIMS = ['leader', 'coordinator', 'controller'] as const;

export interface CutoverOptions {
  readonly seed: number;
  readonly layout: Layout;
  readonly kind: Cutover['kind'];
  readonly victim: (typeof VICTIMS)[number];
  readonly print: (line: string) => void;
}

/** Returns the steps of the switch and the phases of the topic at which a broker has failed. */
export function simulateCutover(options: CutoverOptions): Promise<string[]> {
  return withRun(options, (run) => run.simulate());
}

export function simulateStuckFailover(options: Omit<CutoverOptions, 'kind' | 'victim'>): Promise<void> {
  return withRun({ ...options, kind: 'failover', victim: 'leader' }, (run) => run.simulateStuckFailover());
}

async function withRun<Result>(options: CutoverOptions, work: (run: CutoverRun) => Promise<Result>): Promise<Result> {
  // Simulated time would run on while a broker waits for this.
  await loadMirrorCode();
  const run = new ClusterRun({ ...options, brokers: 3 });
  try {
    return await work(new CutoverRun(run, options));
  } finally {
    run.close();
  }
}

class CutoverRun {
  readonly #run: ClusterRun;
  readonly #options: CutoverOptions;
  readonly #random: Random;
  readonly #source: SimulatedSource;
  readonly #seenImages = new WeakSet<MetadataImage>();
  readonly #moments = new Set<string>();
  #definition: MirrorDefinition | undefined;

  constructor(run: ClusterRun, options: CutoverOptions) {
    this.#run = run;
    this.#options = options;
    this.#random = run.world.randomFor('mirror');
    this.#source = createSource(run.world, options.seed % 4 === 0 ? 3 : 1);
  }

  async simulate(): Promise<string[]> {
    const run = this.#run;
    const { client: source } = this.#source;
    const isFailover = this.#options.kind === 'failover';
    await this.#start();
    this.#watchImages();
    await this.#copyUnderFaults();
    await this.#settled(commit(source, LAST_COMMIT));
    if (isFailover) await this.#settled(leaveTransactionOpen(source));
    const ends = await this.#settled(endsOf(source));
    const committed = await this.#settled(readOrders(source, 'read_committed'));
    const all = await this.#settled(readOrders(source, 'read_uncommitted'));
    if (isFailover) await this.#loseSource(ends);

    const application = this.#moveApplication();
    application.catch((error: unknown) => run.world.unhandled.push(error));
    await this.#cutover();
    const written = await this.#settled(application);
    await run.expectCalm();
    await run.world.runFor(AFTERMATH_MS);

    const { lastSwitch, problems } = await this.#settled(run.admin.describeMirror(MIRROR));
    assert.deepEqual(problems, []);
    assert.deepEqual(
      lastSwitch?.topics.map((topic) => [topic.name, topic.ends, topic.abortedCount]),
      [[ORDERS, ends, isFailover ? 1 : 0]],
    );
    for (const [isolation, expected] of [
      ['read_committed', committed],
      ['read_uncommitted', all],
    ] as const) {
      const found = await this.#settled(readOrders(run.operator, isolation));
      assert.deepEqual(
        found.filter(({ partition, offset }) => offset < ends[partition]!),
        expected,
      );
      const later = found.filter(({ partition, offset }) => offset >= ends[partition]!);
      assert.deepEqual(
        later.map(({ offset, value }) => [offset, value]),
        written.map((offset) => [offset, 'new']),
      );
    }
    assert.deepEqual(await this.#settled(offsetsOf(run.operator)), written, 'the mirror has rewound the group');
    return [...this.#moments];
  }

  /** The abort marker of `orders` needs a broker that is down. */
  async simulateStuckFailover(): Promise<void> {
    const run = this.#run;
    const { admin, operator } = run;
    const { client: source, bootstrap: from } = this.#source;
    const write = (cluster: Cluster, topic: string) =>
      new ProducerCore(cluster, { createTopics: false }).send({ topic, partition: 0, value: 'new' });
    const until = (what: string, check: () => Promise<unknown>) => retry(run, what, () => check().then(() => true));
    const untilProblem = (wanted: RegExp) =>
      until('a problem', async () =>
        assert.match(JSON.stringify((await admin.describeMirror(MIRROR)).problems), wanted),
      );
    await this.#start();
    for (const name of ['clicks', 'views']) await this.#settled(new Admin(source).createTopic({ name, partitions: 1 }));
    await this.#settled(Promise.all([leaveTransactionOpen(source), write(source, 'views'), offsetsOf(operator)]));
    await this.#settled(admin.createMirror({ name: MIRROR, from }));
    await until('the copy', async () => assert.deepEqual(await endsOf(operator), [1, 0, 0]));
    await run.expectCalm();
    await this.#settled(admin.alterConfigs([{ type: 'topic', name: ORDERS, set: { 'min.insync.replicas': '3' } }]));
    const absent = run.world.brokers.at(-1)!;
    await run.stopNodes([absent]);

    const first = admin.failOverMirror(MIRROR, { topics: [ORDERS, 'clicks'] }).catch(String);
    await until('the other topic opens', () => write(operator, 'clicks'));
    await this.#settled(new Admin(source).commitGroupOffsets(GROUP, [{ topic: 'views', partition: 0, offset: 1n }]));
    await until('groups still follow', async () => assert.deepEqual(await offsetsOf(operator), [1]));
    await untilProblem(/is waiting for orders-0/);
    const second = admin.failOverMirror(MIRROR, { topics: ['views'] });
    await until('a second failover opens its topic', () => write(operator, 'views'));
    assert.match(String(await this.#settled(first)), /superseded by a later failover/);
    run.startNode(absent);
    assert.deepEqual(
      (await this.#settled(second)).topics.map(({ name, abortedCount }) => `${name} ${abortedCount}`),
      ['clicks 0', 'orders 1', 'views 0'],
    );
    await this.#settled(write(source, 'views'));
    await untilProblem(/views-0.*the source has records from offset 1 on/);
  }

  async #start(): Promise<void> {
    const run = this.#run;
    const { hosts, client } = this.#source;
    await createCluster(run);
    for (const host of hosts) host.start();
    await run.expectSoon('the source starts', () => hosts.every(({ hasStarted }) => hasStarted));
    const topic = { name: ORDERS, partitions: PARTITIONS.length, replicationFactor: hosts.length };
    await this.#settled(new Admin(client).createTopic(topic));
  }

  #watchImages(): void {
    const run = this.#run;
    const { afterEvent } = run.world;
    run.world.afterEvent = () => {
      afterEvent();
      for (const { services } of run.world.hosts) if (services !== undefined) this.#observe(services.quorum.image());
    };
  }

  async #copyUnderFaults(): Promise<void> {
    const run = this.#run;
    const { hosts, client, bootstrap: from } = this.#source;
    const load = new OrderLoad(client, this.#options.seed);
    const goOn = (): Promise<void> => {
      const goal = load.commits + 3 + this.#random.below(3);
      return run.expectSoon('transactions are committed', () => load.commits >= goal);
    };
    await goOn();
    await this.#settled(commit(client, [1, 1, 1]));
    const replicationFactor = run.world.brokers.length;
    await this.#settled(run.admin.createMirror({ name: MIRROR, from, replicationFactor }));
    await run.expectSoon('the copy begins', () =>
      run.world.brokers.some((host) => (host.replica(ORDERS, 0)?.highWatermark ?? 0) > 0),
    );
    this.#kill(run.world.brokers.find(leadsOrders)!);
    await goOn();
    const leader = hosts.find(leadsOrders)!;
    leader.kill();
    run.runLater(this.#random.below(1000), () => leader.start());
    await goOn();
    await this.#settled(load.finish());
    await run.expectCalm();
  }

  async #loseSource(ends: readonly number[]): Promise<void> {
    const { operator } = this.#run;
    await retry(this.#run, 'the mirror catches up', async () => {
      assert.deepEqual([await endsOf(operator), await offsetsOf(operator)], [ends, LAST_COMMIT]);
      return true;
    });
    for (const host of this.#source.hosts) host.losePower();
  }

  /** The command may give up while brokers are away, but the switch must end without it. */
  async #cutover(): Promise<void> {
    const run = this.#run;
    const call = this.#options.kind === 'promote' ? 'promoteMirror' : 'failOverMirror';
    await this.#settled(run.admin[call](MIRROR, { timeoutMs: CUTOVER_TIMEOUT_MS })).catch((error: unknown) => {
      if (!(error instanceof SluiceError && error.retriable)) throw error;
    });
    await run.expectSoon('the switch is done', () => this.#definition?.switch?.step === 'done');
  }

  /** Writes to each partition as soon as it can, and then moves the group on. Returns the offsets of its records. */
  async #moveApplication(): Promise<number[]> {
    const { world } = this.#run;
    const client = world.client('app');
    const producer = new ProducerCore(client, { acks: 'all', ackTimeoutMs: 2000, createTopics: false });
    const written: number[] = [];
    while (written.length < PARTITIONS.length) {
      try {
        written.push((await producer.send({ ...PARTITIONS[written.length]!, value: 'new' })).offset);
      } catch (error) {
        if (!(error instanceof SluiceError && error.code === 'POLICY_VIOLATION')) throw error;
        await sleep(world.clock, WRITE_PAUSE_MS);
      }
    }
    assert.deepEqual(await offsetsOf(client), LAST_COMMIT, 'the topic has opened before the group has followed');
    await commit(client, written);
    return written;
  }

  #observe(image: MetadataImage): void {
    if (this.#seenImages.has(image)) return;
    this.#seenImages.add(image);
    const stored = configsOf(image, RESOURCE_TYPE.BROKER, '').get(mirrorKey(MIRROR, 'definition'));
    if (stored === undefined) return;
    const definition = JSON.parse(stored) as MirrorDefinition;
    if (definition.revision > (this.#definition?.revision ?? -1)) this.#definition = definition;
    if (definition.switch === null) return;
    this.#failAt(definition.switch.step, image);
    const state = topicConfigsOf(image, ORDERS).get(MIRROR_CONFIG);
    const phase = state === undefined ? 'open' : (JSON.parse(state) as MirroredTopic).phase;
    if (phase !== 'mirroring') this.#failAt(`topic ${phase}`, image);
  }

  /** Once for each moment, when the first node has learnt of it or a little later. */
  #failAt(moment: string, image: MetadataImage): void {
    if (this.#moments.has(moment)) return;
    this.#moments.add(moment);
    const run = this.#run;
    const fail = (): void => {
      const host = this.#victim(image);
      if (host === undefined) {
        run.runLater(20, fail);
        return;
      }
      const freezes = this.#random.below(3) === 0;
      run.world.trace.note('--', `at ${moment}: ${freezes ? 'freeze' : 'kill'} ${host.name}`);
      if (freezes) this.#freeze(host);
      else this.#kill(host);
    };
    run.runLater(this.#random.fraction() ** 3 * 10, fail);
  }

  #victim(image: MetadataImage): SimulatedHost | undefined {
    const run = this.#run;
    const isActive = (host: SimulatedHost): boolean => host.hasStarted && !host.isSuspended;
    switch (this.#options.victim) {
      case 'leader':
        return run.pick(this.#random, (host) => isActive(host) && leadsOrders(host));
      case 'controller':
        return run.world.hosts.find((host) => isActive(host) && host === run.controller);
      case 'coordinator':
        return run.world.brokers.find((host) => isActive(host) && image.brokers.get(host.brokerId)?.fenced === false);
    }
  }

  #kill(host: SimulatedHost): void {
    host.kill();
    this.#run.restartLater(host, 100 + this.#random.below(1000));
  }

  #freeze(host: SimulatedHost): void {
    host.suspend();
    this.#run.runLater(MIN_FREEZE_MS + this.#random.below(MIN_FREEZE_MS), () => host.resume());
  }

  #settled<T>(work: Promise<T>): Promise<T> {
    return this.#run.world.runUntilSettled(work, TIMEOUT_MS);
  }
}

function leadsOrders(host: SimulatedHost): boolean {
  return PARTITIONS.some(({ partition }) => host.replica(ORDERS, partition)?.isLeader === true);
}

async function commit(cluster: Cluster, offsets: readonly number[]): Promise<void> {
  const commits = PARTITIONS.map((each) => ({ ...each, offset: BigInt(offsets[each.partition]!) }));
  allOrThrow(await new Admin(cluster).commitGroupOffsets(GROUP, commits));
}

async function offsetsOf(cluster: Cluster): Promise<number[]> {
  return (await new Admin(cluster).groupOffsets(GROUP)).map(({ offset }) => Number(offset));
}

function leaveTransactionOpen(cluster: Cluster): Promise<unknown> {
  const options = { transactionalId: 'open', key: unchanged, value: unchanged };
  const producer = new Producer(cluster, options, () => undefined);
  return new Promise((resolve, reject) => {
    producer
      .transaction(async ({ send }) => {
        resolve(await send({ ...PARTITIONS[0]!, value: 'never committed' }));
        await new Promise(() => undefined);
      })
      .catch(reject);
  });
}
