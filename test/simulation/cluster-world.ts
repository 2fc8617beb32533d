/**
 * A simulated cluster in one process: hosts with real brokers, clients, a network and a clock, all from one seed. It
 * runs one event after another. cluster-steps.ts defines the faults, and cluster-invariants.ts checks the invariants.
 */
import { type Random, seededRandom } from '../../src/base/random.ts';
import { SimulatedClock } from '../../src/base/simulated-clock.ts';
import type { BrokerServices } from '../../src/broker/services.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { connect } from '../../src/network/channel.ts';
import { forgetAllCopyBuffers } from '../../src/network/copy-buffers.ts';
import { SimulatedEnsemble } from '../../src/zookeeper/ensemble.test-support.ts';
import { BROKER_PORT, SimulatedHost } from './host.ts';
import { microtasks } from './microtasks.ts';
import { SimulatedNetwork } from './network.ts';
import { SimulatedProcess } from './process.ts';
import { Trace } from './trace.ts';

/**
 * Where a cluster stores its metadata: on the first broker, on the first three, or in ZooKeeper. A `migrating` cluster begins with
 * ZooKeeper, and moves its metadata to the first three brokers while it serves clients.
 */
export type QuorumKind = 'local' | 'raft' | 'zookeeper' | 'migrating';

export interface WorldOptions {
  readonly seed: number;
  readonly quorum: QuorumKind;
  readonly brokers: number;
  readonly config?: Readonly<Record<string, string>>;
  readonly print?: ((line: string) => void) | undefined;
}

/** If there are more events at the same simulated time, the code is in an endless loop. */
const MAX_TURNS = 100_000;
const CONTROLLER_PORT = 9093;
const CONTROLLERS = 3;
/** The broker with the local quorum. */
export const CONTROLLER_ID = 1;

/** The properties of each broker: as in production, but with small files, short timeouts and no worker threads. */
const BROKER_CONFIG: Readonly<Record<string, string>> = {
  'log.cleaner.enable': 'false',
  'queued.max.request.bytes': '134217728',
  'offsets.topic.num.partitions': '2',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.num.partitions': '2',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '2000',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'auto.create.topics.enable': 'false',
  'replica.lag.time.max.ms': '1500',
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'leader.imbalance.check.interval.seconds': '5',
  'log.roll.ms': '4000',
  'log.index.interval.bytes': '512',
  'log.index.size.max.bytes': '8192',
};

export class ClusterWorld {
  readonly seed: number;
  readonly quorum: QuorumKind;
  readonly clock = new SimulatedClock();
  readonly trace: Trace;
  readonly network: SimulatedNetwork;
  readonly ensemble: SimulatedEnsemble | undefined;
  readonly hosts: SimulatedHost[] = [];
  /** Unhandled rejections, which are always bugs. */
  readonly unhandled: unknown[] = [];
  /** Called for each new broker before it starts. */
  onServices: (host: SimulatedHost, services: BrokerServices) => void = () => undefined;
  /** Called after each event, when all of its microtasks have run. */
  afterEvent: () => void = () => undefined;
  events = 0;
  readonly #clients: Cluster[] = [];
  readonly #onUnhandled = (reason: unknown): void => void this.unhandled.push(reason);

  constructor(options: WorldOptions) {
    this.seed = options.seed;
    this.quorum = options.quorum;
    forgetAllCopyBuffers();
    this.trace = new Trace({ clock: this.clock, print: options.print });
    this.network = new SimulatedNetwork({
      clock: this.clock,
      random: this.randomFor('network'),
      onArrival: (_from, _to, bytes) => this.trace.arrival(bytes),
    });
    if (options.quorum === 'zookeeper' || options.quorum === 'migrating') {
      this.ensemble = new SimulatedEnsemble({}, { clock: this.clock, random: this.randomFor('ensemble') });
    }
    for (let brokerId = 1; brokerId <= options.brokers; brokerId++) {
      this.hosts.push(
        new SimulatedHost(
          {
            brokerId,
            seed: options.seed * 31 + brokerId,
            mode: (options.seed + brokerId) % 2 === 0 ? 'journal' : 'any',
            config: { ...BROKER_CONFIG, ...this.#quorumConfig(brokerId), ...options.config },
          },
          {
            clock: this.clock,
            network: this.network,
            ensemble: this.ensemble,
            logger: this.trace.logger(),
            onServices: (host, services) => this.onServices(host, services),
          },
        ),
      );
    }
    process.on('unhandledRejection', this.#onUnhandled);
  }

  #quorumConfig(brokerId: number): Readonly<Record<string, string>> {
    const { ensemble } = this;
    if (ensemble !== undefined) {
      const sessionMs = { 'zookeeper.session.timeout.ms': '3000', 'zookeeper.connection.timeout.ms': '10000' };
      const zooKeeper = { 'zookeeper.connect': `${ensemble.connect}/sluice`, ...sessionMs };
      if (this.quorum === 'zookeeper') return zooKeeper;
      return { ...zooKeeper, ...this.#raftConfig(brokerId), 'zookeeper.metadata.migration.enable': 'true' };
    }
    if (this.quorum === 'raft') return this.#raftConfig(brokerId);
    if (brokerId === CONTROLLER_ID) return {};
    return {
      'process.roles': 'broker',
      'controller.quorum.voters': `${CONTROLLER_ID}@b${CONTROLLER_ID}:${BROKER_PORT}`,
    };
  }

  #raftConfig(brokerId: number): Readonly<Record<string, string>> {
    const controllers = Array.from({ length: CONTROLLERS }, (_, index) => index + 1);
    const listener = `,CONTROLLER://b${brokerId}:${CONTROLLER_PORT}`;
    return {
      listeners: `PLAINTEXT://b${brokerId}:${BROKER_PORT}${brokerId <= CONTROLLERS ? listener : ''}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': controllers.map((id) => `${id}@b${id}:${CONTROLLER_PORT}`).join(','),
      'controller.quorum.election.timeout.ms': '500',
      'controller.quorum.fetch.timeout.ms': '1000',
      'controller.quorum.request.timeout.ms': '1000',
      // Followers that were away load snapshots.
      'metadata.log.max.record.bytes.between.snapshots': '3000',
    };
  }

  /** Returns random numbers for one purpose, so that more or fewer draws for one purpose do not change the others. */
  randomFor(purpose: string): Random {
    let hash = this.seed | 0;
    for (const char of purpose) hash = (Math.imul(hash, 31) + char.charCodeAt(0)) | 0;
    return seededRandom(hash);
  }

  host(brokerId: number): SimulatedHost {
    return this.hosts[brokerId - 1]!;
  }

  /** Creates a client on a host without faults. */
  client(name: string): Cluster {
    const process = new SimulatedProcess(name, this.clock);
    this.network.addHost(name);
    const transport = this.network.transportOf(process);
    const { clock } = process;
    const cluster = new Cluster(
      {
        bootstrapServers: this.hosts.map((host) => `${host.name}:${BROKER_PORT}`),
        clientId: name,
        connectTimeoutMs: 1000,
        requestTimeoutMs: 3000,
        operationTimeoutMs: 20_000,
      },
      { clock, random: this.randomFor(name), connect: (options) => connect(options, { clock, transport }) },
    );
    this.#clients.push(cluster);
    return cluster;
  }

  /** Runs all events that are due at the current simulated time. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < MAX_TURNS; turn++) {
      await microtasks();
      for (const host of this.hosts) host.afterTurn();
      if (this.clock.endTurn()) continue;
      this.events++;
      this.afterEvent();
      return;
    }
    throw new Error(`more than ${MAX_TURNS} events at one simulated time`);
  }

  /** Runs the cluster for some simulated time. */
  async runFor(ms: number): Promise<void> {
    await this.runUntil(() => false, ms);
  }

  /** Runs the cluster until the condition is true or the simulated time is over. Returns whether it is true. */
  async runUntil(condition: () => boolean, withinMs: number): Promise<boolean> {
    const untilMs = this.clock.monotonicMs() + withinMs;
    await this.settle();
    while (!condition()) {
      if (!this.clock.fireNext(untilMs)) {
        this.clock.advance(untilMs - this.clock.monotonicMs());
        return condition();
      }
      await this.settle();
    }
    return true;
  }

  /** Runs the cluster until the promise settles. Throws if the simulated time is over first. */
  async runUntilSettled<Result>(promise: Promise<Result>, withinMs: number): Promise<Result> {
    let settled = false;
    const done = (): void => {
      settled = true;
    };
    promise.then(done, done);
    if (await this.runUntil(() => settled, withinMs)) return promise;
    throw new Error(`an operation took longer than ${withinMs} ms of simulated time`);
  }

  /** Stops all brokers and removes all timers. */
  close(): void {
    for (const host of this.hosts) host.kill();
    this.ensemble?.close();
    this.clock.clear();
    process.off('unhandledRejection', this.#onUnhandled);
  }
}
