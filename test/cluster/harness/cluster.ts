/**
 * A cluster of real processes, and the operations that tests need on it. It ends only processes that it started.
 * Closing the cluster, or the end of this process, removes everything.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Broker, type BrokerEnvironment } from './broker.ts';
import { ClusterSecurity } from './cluster-security.ts';
import { type ClusterView, coordinatorOf, createTopic, type NewTopic, viewOf } from './cluster-view.ts';
import { buildFaultyMachine, createFaultyMachine } from './faulty-machine.ts';
import { startKafkaSystem } from './kafka-system.ts';
import { createNetwork, type Host, type Network } from './network.ts';
import { startLocalSluiceSystem, startRaftSluiceSystem, startSluiceSystem } from './sluice-system.ts';
import { mountSmallDisk } from './small-disk.ts';
import type { PropertyChanges, RunningSystem, StartSystem, SystemName, SystemOptions } from './system.ts';

const SYSTEMS: Readonly<Record<SystemName, StartSystem>> = {
  sluice: startSluiceSystem,
  'sluice-raft': startRaftSluiceSystem,
  'sluice-local': startLocalSluiceSystem,
  kafka: startKafkaSystem,
};
const PORT = 19_092;
const POLL_MS = 50;
const START_TIMEOUT_MS = 90_000;

export interface ClusterOptions {
  readonly system: SystemName;
  readonly brokers?: number;
  /** Puts each data directory on a disk of this size, if the machine permits it. */
  readonly diskBytes?: number;
  /** Allows disk and clock faults, if the machine has a C compiler. */
  readonly faultyMachines?: boolean;
  /** Brokers and clients use TLS, SASL and ACLs. */
  readonly secured?: boolean;
  readonly settings?: Readonly<Record<string, string>>;
  /** Default 'tests'. */
  readonly flags?: SystemOptions['flags'];
  /** Only for Apache Kafka. Default: the current release with static voters. */
  readonly kafka?: SystemOptions['kafka'];
}

export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const home = mkdtempSync(join(tmpdir(), 'sluice-cluster-'));
  const removeHome = (): void => rmSync(home, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', removeHome);
  const network = await createNetwork();
  const library = options.faultyMachines === true ? await buildFaultyMachine(home) : undefined;
  const environments: BrokerEnvironment[] = [];
  for (let id = 1; id <= (options.brokers ?? 3); id++) {
    const directory = join(home, `broker-${id}`);
    const dataDirectory = join(directory, 'data');
    mkdirSync(dataDirectory, { recursive: true });
    const disk = options.diskBytes === undefined ? undefined : mountSmallDisk(dataDirectory, options.diskBytes);
    const machine =
      library === undefined ? undefined : createFaultyMachine(library, { home: directory, dataDirectory });
    const host = await network.addHost(`b${id}`);
    environments.push({ id, host, port: PORT, home: directory, dataDirectory, disk, machine });
  }
  const { settings = {}, flags = 'tests', kafka } = options;
  const security = options.secured === true ? new ClusterSecurity(home, environments) : undefined;
  const system = await SYSTEMS[options.system]({ network, home, environments, settings, flags, security, kafka });
  const cluster = new Cluster({ home, network, system, environments, security });
  try {
    await cluster.startAll();
    await security?.createUsers(cluster.brokers[0]!.connect());
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

interface ClusterParts {
  readonly home: string;
  readonly network: Network;
  readonly system: RunningSystem;
  readonly environments: readonly BrokerEnvironment[];
  readonly security: ClusterSecurity | undefined;
}

export class Cluster {
  readonly home: string;
  readonly network: Network;
  readonly system: RunningSystem;
  readonly security: ClusterSecurity | undefined;
  readonly brokers: readonly Broker[];
  #closed = false;
  /** The topic whose state is part of error messages. */
  #topic: string | undefined;

  constructor({ home, network, system, environments, security }: ClusterParts) {
    this.home = home;
    this.security = security;
    this.network = network;
    this.system = system;
    this.brokers = environments.map((environment) => new Broker(environment, system.brokerCommand(environment)));
  }

  /** The addresses of all brokers, on listeners without authentication. */
  get bootstrap(): string {
    return this.brokers.map(({ address }) => address).join(',');
  }

  get ensembleHosts(): readonly Host[] {
    return this.system.ensembleHosts;
  }

  broker(id: number): Broker {
    const found = this.brokers.find((broker) => broker.id === id);
    if (found === undefined) throw new Error(`there is no broker ${id}`);
    return found;
  }

  async startAll(): Promise<void> {
    await Promise.all(this.brokers.map((broker) => this.startBroker(broker)));
    await this.waitUntil('all brokers are registered', START_TIMEOUT_MS, async () => {
      const views = await Promise.all(this.brokers.map((broker) => viewOf(broker.connect(), '')));
      return views.every((view) => view?.brokers.length === this.brokers.length);
    });
  }

  async startBroker(broker: Broker, changes?: PropertyChanges): Promise<void> {
    await this.system.prepare(broker.environment, changes);
    broker.start();
  }

  /** Returns the state that the first broker reports that answers and is not excluded. */
  async view(topic: string, excluded: readonly number[] = []): Promise<ClusterView | undefined> {
    const asked = this.brokers.filter(({ running, suspended, id }) => running && !suspended && !excluded.includes(id));
    for (const broker of asked) {
      const view = await viewOf(broker.connect(), topic);
      if (view === undefined) continue;
      return { ...view, controller: (await this.system.controller?.(broker.connect())) ?? view.controller };
    }
    return undefined;
  }

  async coordinator(group: string): Promise<number | undefined> {
    for (const broker of this.brokers.filter(({ running, suspended }) => running && !suspended)) {
      const found = await coordinatorOf(broker.connect(), group);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  async createTopic(topic: NewTopic): Promise<void> {
    this.#topic = topic.name;
    await createTopic(this.brokers[0]!.connect(), topic);
    await this.waitUntilInSync(topic.name, START_TIMEOUT_MS);
  }

  /** Resolves when every broker reports a leader and a full ISR for every partition. */
  async waitUntilInSync(topic: string, timeoutMs: number): Promise<void> {
    await this.waitUntil(`all replicas of ${topic} are in sync`, timeoutMs, async () => {
      const views = await Promise.all(this.brokers.map((broker) => viewOf(broker.connect(), topic)));
      return views.every((view) => {
        if (view === undefined || view.partitions.length === 0) return false;
        return view.partitions.every(({ leader, inSync, replicas }) => {
          return leader >= 0 && inSync.length === replicas.length;
        });
      });
    });
  }

  /** Rejects if the time is over or a broker exited by itself. The error contains the end of each broker's output. */
  async waitUntil(what: string, timeoutMs: number, condition: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (!(await condition())) {
      const exits = this.brokers.flatMap(({ unexpectedExits }) => unexpectedExits);
      if (exits.length > 0) throw new Error(`${what}: ${exits.join('\n')}`);
      if (performance.now() > deadline) {
        const state = await this.#describe();
        throw new Error(`not within ${timeoutMs} ms: ${what}\n${state}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  async #describe(): Promise<string> {
    const lines: string[] = [];
    for (const broker of this.brokers) {
      const view = this.#topic === undefined ? undefined : await viewOf(broker.connect(), this.#topic);
      lines.push(`broker ${broker.id}, pid ${broker.pid}, suspended ${broker.suspended}, sees ${JSON.stringify(view)}`);
    }
    return [...lines, ...this.brokers.map((broker) => `broker ${broker.id}:\n${broker.outputTail()}`)].join('\n');
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await Promise.all(this.brokers.map((broker) => broker.kill()));
    await this.system.close();
    for (const { environment } of this.brokers) environment.disk?.unmount();
    await this.network.close();
    rmSync(this.home, { recursive: true, force: true, maxRetries: 3 });
  }
}
