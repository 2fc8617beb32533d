/**
 * A simulated cluster in one process: hosts with real brokers, clients, a network and a clock, all from one seed. It
 * runs one event after another. cluster-steps.ts defines the faults, and cluster-invariants.ts checks the invariants.
 */
import { Cluster } from '../../src/client/cluster/cluster.ts';
import { AssertionError } from '../../src/common/base/assert.ts';
import { type Random, seededRandom } from '../../src/common/base/random.ts';
import { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import { connect } from '../../src/common/network/channel.ts';
import type { BrokerServices } from '../../src/server/broker/services.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { forgetAllCopyBuffers } from '../../src/server/connections/copy-buffers.ts';
import { SimulatedBucket } from '../../src/server/object-store/simulated-object-store.test-support.ts';
import { SimulatedEnsemble } from '../../src/server/zookeeper/ensemble.test-support.ts';
import { type Layout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { type KillableClient, QUEUE_WORKLOAD_SETTINGS } from '../queues/cluster/chaos/queue-workload.ts';
import { type PropertyChanges, SimulatedHost } from './host.ts';
import { microtasks } from './microtasks.ts';
import { SimulatedNetwork } from './network.ts';
import { withNodeConfigs } from './node-configs.ts';
import {
  addressOf,
  BROKER_PORT,
  type ClusterPlan,
  controllerIds,
  fsyncs,
  isBroker,
  nodeCount,
  nodeProperties,
  PASSWORD,
  type Properties,
  streamProperties,
  USERS,
  writerProperties,
} from './node-properties.ts';
import { SimulatedProcess } from './process.ts';
import { Trace } from './trace.ts';

/** Short names of plain layouts, by where the cluster stores its metadata. */
export const QUORUM_KINDS = {
  'one-voter': 'one-voter',
  raft: 'combined',
  zookeeper: 'zookeeper',
  migrating: 'migrating',
} as const satisfies Record<string, Layout['nodes']>;

export type QuorumKind = keyof typeof QUORUM_KINDS;

export type ClusterSetup = { readonly quorum: QuorumKind } | { readonly layout: Layout };

export type WorldOptions = ClusterSetup & {
  readonly seed: number;
  /** Dedicated controllers come on top. Ignored for a single node. */
  readonly brokers: number;
  readonly config?: Properties;
  /** Whether the clients also use a queue. */
  readonly hasQueue?: boolean | undefined;
  /** Whether the files of the nodes leave out `min.insync.replicas`. */
  readonly derivesMinIsr?: boolean | undefined;
  readonly print?: ((line: string) => void) | undefined;
};

/** If there are more events at the same simulated time, the code is in an endless loop. */
const MAX_TURNS = 100_000;

export class ClusterWorld {
  readonly seed: number;
  readonly layout: Layout;
  readonly clock = new SimulatedClock();
  readonly trace: Trace;
  readonly network: SimulatedNetwork;
  readonly ensemble: SimulatedEnsemble | undefined;
  readonly bucket: SimulatedBucket;
  readonly hosts: SimulatedHost[] = [];
  /** Machines that were cloned from one of `hosts`. */
  readonly copies: SimulatedHost[] = [];
  /** Machines of another cluster. */
  readonly neighbours: SimulatedHost[] = [];
  /** Unhandled rejections and failed assertions, even those that a broker has caught. They are always bugs. */
  readonly unhandled: unknown[] = [];
  /** Called for each new broker before it starts. */
  onServices: (host: SimulatedHost, services: BrokerServices) => void = () => undefined;
  /** Called after each event, when all of its microtasks have run. */
  afterEvent: () => void = () => undefined;
  events = 0;
  #plan: ClusterPlan;
  readonly #config: PropertyChanges;
  readonly #clients: Cluster[] = [];
  readonly #onUnhandled = (reason: unknown): void => void this.unhandled.push(reason);

  constructor(options: WorldOptions) {
    this.seed = options.seed;
    this.layout = 'layout' in options ? options.layout : { ...PLAIN_LAYOUT, nodes: QUORUM_KINDS[options.quorum] };
    this.#config = {
      ...(options.hasQueue === true ? QUEUE_WORKLOAD_SETTINGS : {}),
      ...(options.derivesMinIsr === true && { 'min.insync.replicas': undefined }),
      ...options.config,
    };
    forgetAllCopyBuffers();
    this.trace = new Trace({ clock: this.clock, print: options.print });
    this.network = new SimulatedNetwork({
      clock: this.clock,
      random: this.randomFor('network'),
      onArrival: (_from, _to, bytes) => this.trace.arrival(bytes),
    });
    this.bucket = new SimulatedBucket(this.clock, this.randomFor('bucket'));
    if (this.layout.nodes === 'zookeeper' || this.layout.nodes === 'migrating') {
      this.ensemble = new SimulatedEnsemble({}, { clock: this.clock, random: this.randomFor('ensemble') });
    }
    this.#plan = {
      layout: this.layout,
      brokers: options.brokers,
      zooKeeperConnect: this.ensemble === undefined ? undefined : `${this.ensemble.connect}/sluice`,
      isAlone: false,
      hasBootstrapServers: false,
      domain: '',
    };
    for (let id = 1; id <= nodeCount(this.#plan); id++) this.hosts.push(this.createHost(`b${id}`, id));
    process.on('unhandledRejection', this.#onUnhandled);
    AssertionError.onCreated = this.#onUnhandled;
  }

  /** Creates a machine with an empty disk and the properties of a node. */
  createHost(name: string, brokerId: number, seed = this.seed * 31 + brokerId): SimulatedHost {
    return new SimulatedHost(
      {
        name,
        brokerId,
        seed,
        mode: (this.seed + brokerId) % 2 === 0 ? 'journal' : 'any',
        properties: () => ({
          ...withNodeConfigs(nodeProperties(this.#plan, brokerId), this.#plan, brokerId, (purpose) =>
            this.randomFor(purpose),
          ),
          ...streamProperties(this.seed, brokerId),
          ...writerProperties(this.seed),
          ...(!fsyncs(this.seed) && NO_FSYNC),
          ...this.#config,
        }),
      },
      {
        clock: this.clock,
        network: this.network,
        ensemble: this.ensemble,
        bucket: this.bucket,
        logger: this.trace.logger(),
        onServices: (host, services) => this.onServices(host, services),
      },
    );
  }

  get plan(): ClusterPlan {
    return this.#plan;
  }

  /** Rewrites the files of all nodes, which read them at their next start. New addresses apply at once. */
  changePlan(changes: Partial<Pick<ClusterPlan, 'isAlone' | 'hasBootstrapServers' | 'domain'>>): void {
    this.#plan = { ...this.#plan, ...changes };
    for (const { name, brokerId } of this.hosts) this.network.setAddress(name, addressOf(this.#plan, brokerId));
  }

  /** The hosts without dedicated controllers. */
  get brokers(): SimulatedHost[] {
    return this.hosts.filter(({ brokerId }) => isBroker(this.#plan, brokerId));
  }

  /** The hosts that store the metadata, or will after the move from ZooKeeper. */
  get controllers(): SimulatedHost[] {
    return controllerIds(this.#plan).map((id) => this.host(id));
  }

  /** Whether no other host has the metadata. */
  isSoleVoter(host: SimulatedHost): boolean {
    const { controllers } = this;
    return controllers.length === 1 && controllers[0] === host;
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

  /** Creates a client on a host without faults. `user` matters if the cluster is secured. */
  client(name: string, user: string = USERS.client): Cluster {
    return this.killableClient(name, user).cluster;
  }

  killableClient(name: string, user: string = USERS.client): KillableClient {
    const process = new SimulatedProcess(name, this.clock);
    const transport = this.network.transportOf(process);
    const { clock } = process;
    const cluster = new Cluster(
      {
        bootstrapServers: this.brokers.map((host) => `${host.name}:${BROKER_PORT}`),
        ...(this.layout.security === 'secured'
          ? { sasl: { mechanism: 'PLAIN', username: user, password: PASSWORD } }
          : {}),
        clientId: name,
        connectTimeoutMs: 1000,
        requestTimeoutMs: 3000,
        operationTimeoutMs: 20_000,
      },
      { clock, random: this.randomFor(name), connect: (options) => connect(options, { clock, transport }) },
    );
    this.#clients.push(cluster);
    const kill = (): void => {
      process.kill();
      this.network.kill(process);
    };
    return { cluster, kill };
  }

  /** Runs all events that are due at the current simulated time. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < MAX_TURNS; turn++) {
      await microtasks();
      for (const host of this.hosts) host.afterTurn();
      for (const copy of this.copies) copy.afterTurn();
      for (const neighbour of this.neighbours) neighbour.afterTurn();
      if (this.clock.endTurn()) continue;
      if (this.unhandled.length > 0) throw this.unhandled[0];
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
    for (const host of [...this.hosts, ...this.copies, ...this.neighbours]) host.kill();
    this.ensemble?.close();
    this.clock.clear();
    process.off('unhandledRejection', this.#onUnhandled);
    AssertionError.onCreated = undefined;
  }
}
