/** Manages the nodes of a test cluster: starts and stops them, and detects when the cluster has settled. */

import { type ClusterReset, clusterResets } from '../client/base/test-channels.ts';
import { Cluster } from '../client/cluster/cluster.ts';
import { type Client, type ClientOptions, withoutOutageLog } from '../client/public/client.ts';
import { formatEndpoint } from '../common/base/endpoint.ts';
import { SluiceError } from '../common/base/errors.ts';
import { systemRandom } from '../common/base/random.ts';
import { Semaphore } from '../common/base/scheduling/semaphore.ts';
import type { BrokerId, ProducerId } from '../common/base/units.ts';
import { newUuid } from '../common/base/uuid.ts';
import type { MetadataImage } from '../server/metadata/image.ts';
import { EarlierSchemas } from '../server/registry/store/earlier-schemas.ts';
import { ClusterClock } from './cluster-clock.ts';
import { clusterInterceptor } from './cluster-interceptor.ts';
import { type AllOptions, initialTopics } from './cluster-options.ts';
import { type ClientSettings, ClusterSecurity, OWN_USER } from './cluster-security.ts';
import { EarlierTransactions } from './earlier-transactions.ts';
import { RequestFaults } from './faults/request-faults.ts';
import { HandlerErrors } from './handler-errors.ts';
import { InitialTopics } from './initial-topics.ts';
import { CONTROLLER_ID, LOOPBACK } from './node-config.ts';
import { OpenPorts } from './node-transport.ts';
import { RecentWarnings } from './recent-warnings.ts';
import { RecordAges } from './record-ages.ts';
import { openRegistryProxy, type RegistryProxy } from './registry-proxy.ts';
import { SeenJobs } from './seen-jobs.ts';
import { whyUnsettled } from './settled.ts';
import { StartPositions } from './start-positions.ts';
import { StrayTopics } from './stray-topics.ts';
import { createDirectory, removeDirectory } from './temporary-directories.ts';
import { newTestClient } from './test-client.ts';
import { TestNode } from './test-node.ts';
import { UnsentRecords } from './unsent-records.ts';
import { until } from './until.ts';
import { Waits } from './waits.ts';
import { waitsForTime } from './waits-for-time.ts';

/** The client ID of requests sent by the cluster's own methods. */
export const INTERNAL_CLIENT_ID = 'sluice-test-cluster';

const MAX_SETTLE_MS = 30_000;

export class RunningCluster {
  readonly options: AllOptions;
  readonly initialTopics: InitialTopics;
  readonly clock: ClusterClock = new ClusterClock(() => waitsForTime(this.brokers));
  readonly faults: RequestFaults = new RequestFaults(this, INTERNAL_CLIENT_ID);
  readonly earlierTransactions: EarlierTransactions = new EarlierTransactions(this);
  readonly startPositions: StartPositions = new StartPositions(this);
  readonly strayTopics: StrayTopics = new StrayTopics(this, INTERNAL_CLIENT_ID);
  readonly handlerErrors = new HandlerErrors();
  readonly recordAges = new RecordAges();
  readonly seenJobs = new SeenJobs();
  readonly unsent = new UnsentRecords();
  readonly waits: Waits = new Waits(this.faults, () => [...this.handlerErrors.latest(), ...this.faults.list()]);
  readonly warnings = new RecentWarnings();
  readonly brokers: TestNode[] = [];
  readonly #security: ClusterSecurity;
  readonly #ports = new OpenPorts();
  /** Serializes starts, stops and resets. */
  readonly #changes = new Semaphore(1);
  /** Those that `openClient` has returned since the last reset. */
  readonly #clients = new Set<Client>();
  readonly #temporaryDirectories: string[] = [];
  #separateController: TestNode | undefined;
  #registryProxy: RegistryProxy | undefined;
  #internalClient: Client | undefined;
  /** A producer that outlives a reset keeps its id. The records of another one with that id would be dropped as duplicates. */
  #firstProducerId: ProducerId = 0;
  #closing: Promise<void> | undefined;

  /** Leaves nothing open if it rejects. */
  static async start(options: AllOptions): Promise<RunningCluster> {
    const cluster = new RunningCluster(options);
    try {
      await cluster.#ports.holdDuring(async () => {
        await cluster.#createNodes();
        await cluster.#startEmpty();
      });
      cluster.handlerErrors.watch(cluster.controller.services!.logs.clusterId);
      cluster.#registryProxy = await openRegistryProxy(cluster.brokers);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  private constructor(options: AllOptions) {
    this.options = options;
    this.initialTopics = new InitialTopics(initialTopics(options));
    this.#security = new ClusterSecurity(options, () => this.#newDirectory());
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** The node that is the controller. It is stopped only if it is the only broker. */
  get controller(): TestNode {
    return this.#separateController ?? this.brokers[0]!;
  }

  /** The latest metadata. Undefined while the only broker is stopped. */
  get image(): MetadataImage | undefined {
    return this.controller.services?.quorum.image();
  }

  get addresses(): string[] {
    return this.brokers.map(({ address }) => formatEndpoint(address));
  }

  get schemaRegistryUrl(): string | undefined {
    return this.#registryProxy?.url ?? this.brokers[0]!.schemaRegistryUrl;
  }

  /** A client with all permissions. A reset replaces it. */
  get internalClient(): Client {
    this.#internalClient ??= withoutOutageLog(
      this.openClient({ clientId: INTERNAL_CLIENT_ID, tracing: false }, OWN_USER),
    );
    return this.#internalClient;
  }

  /** Opens new connections with all permissions. The caller must close them. */
  internalConnections(): Cluster {
    this.checkOpen();
    const { brokers, tls, sasl } = this.clientSettings(OWN_USER).sluice;
    return new Cluster({ tls: tls || undefined, sasl, bootstrapServers: brokers, clientId: INTERNAL_CLIENT_ID });
  }

  /** Throws INVALID_ARGUMENT. */
  broker(id: BrokerId): TestNode {
    const found = this.brokers.find((broker) => broker.id === id);
    if (found !== undefined) return found;
    throw new SluiceError('INVALID_ARGUMENT', `the cluster has no broker ${JSON.stringify(id)}`, {
      remedy: `Use one of ${this.brokers.map((broker) => broker.id).join(', ')}.`,
    });
  }

  clientSettings(user?: string): ClientSettings {
    return this.#security.clientSettings(this.addresses, user);
  }

  /** The cluster closes the client when it is reset or closed. */
  openClient(options: Partial<ClientOptions> = {}, user?: string): Client {
    this.checkOpen();
    const client = newTestClient({ ...this.clientSettings(user).sluice, ...options }, this.unsent);
    this.#clients.add(client);
    return client;
  }

  /** Throws CLIENT_CLOSED. */
  checkOpen(): void {
    if (this.isClosed) throw new SluiceError('CLIENT_CLOSED', 'the cluster is closed');
  }

  /** Runs `change` after the earlier ones, and resolves when the cluster has settled. Does nothing in a closed cluster. */
  change(change: () => Promise<void>): Promise<void> {
    return this.#changes.run(async () => {
      if (this.isClosed) return;
      await change();
      await this.settle();
    });
  }

  /** Resolves when all running brokers have the latest metadata and act on it, and their replicas are in sync. */
  settle(): Promise<void> {
    const problem = () => (this.isClosed ? undefined : whyUnsettled(this.controller, this.brokers));
    return until(problem, { timeoutMs: MAX_SETTLE_MS });
  }

  /** Replaces the nodes with new ones that have empty directories and the same addresses, so no state can survive. */
  async reset(): Promise<void> {
    this.checkOpen();
    if (this.options.dataDir !== undefined) {
      throw new SluiceError('INVALID_ARGUMENT', `reset would delete the data in ${this.options.dataDir}`, {
        remedy: 'Start the broker without the dataDir option.',
      });
    }
    this.waits.endAll('reset');
    // The disturber must not queue another leader change behind the reset.
    this.faults.disturber?.end();
    await this.change(() =>
      this.#ports.holdDuring(async () => {
        this.faults.clear();
        await this.#closeClients();
        this.#firstProducerId = Math.max(this.#firstProducerId, this.controller.nextProducerId);
        for (const { services } of this.brokers) if (services !== undefined) this.earlierTransactions.keep(services);
        this.strayTopics.beforeReset();
        await Promise.all(this.#nodes.map((node) => node.erase()));
        this.clock.reset();
        this.recordAges.clear();
        this.seenJobs.clear();
        await this.#startEmpty();
        await this.#setUpOpenQueues();
        this.warnings.clear();
        this.handlerErrors.clear();
      }),
    );
  }

  close(): Promise<void> {
    this.waits.endAll('closed');
    this.handlerErrors.close();
    this.faults.disturber?.end();
    this.#closing ??= this.#changes.run(async () => {
      try {
        await this.#closeClients();
        // A single broker finishes the requests in flight. Several would hand their partitions to each other.
        await Promise.all(this.#nodes.map((node) => (this.brokers.length === 1 ? node.stop() : node.kill())));
      } finally {
        this.#registryProxy?.close();
        for (const path of this.#temporaryDirectories) await removeDirectory(path);
      }
    });
    return this.#closing;
  }

  get #nodes(): TestNode[] {
    return this.#separateController === undefined ? this.brokers : [...this.brokers, this.#separateController];
  }

  async #createNodes(): Promise<void> {
    const { options } = this;
    const { brokers = 1, dataDir, logLevel = 'silent' } = options;
    const layout = {
      options,
      security: this.#security,
      clusterId: dataDir === undefined ? newUuid(systemRandom) : undefined,
      controllerPort: brokers === 1 ? undefined : await this.#ports.reserve(LOOPBACK),
    };
    const earlierSchemas = new EarlierSchemas();
    const create = (id: BrokerId): TestNode =>
      new TestNode(id, dataDir ?? this.#newDirectory(), {
        layout,
        ports: this.#ports,
        clock: this.clock,
        interceptor: clusterInterceptor(this, id),
        earlierSchemas,
        createLogger: () => this.warnings.createLogger(logLevel, brokers === 1 ? undefined : id),
        firstProducerId: () => this.#firstProducerId,
      });
    if (brokers > 1) this.#separateController = create(CONTROLLER_ID);
    for (let id = 1; id <= brokers; id++) this.brokers.push(create(id));
  }

  #newDirectory(): string {
    const path = createDirectory();
    this.#temporaryDirectories.push(path);
    return path;
  }

  async #startEmpty(): Promise<void> {
    await this.#separateController?.start();
    await this.initialTopics.createAfter(() => this.#startBrokers(), this.controller);
    if (this.options.users !== undefined) await this.#security.createUsers(this.internalClient.admin());
    await this.settle();
  }

  async #startBrokers(): Promise<void> {
    const starts = await Promise.allSettled(this.brokers.map((broker) => broker.start()));
    for (const start of starts) if (start.status === 'rejected') throw start.reason;
    await this.settle();
  }

  /** A queue that is being closed, or has lost its permissions with the reset, must not fail the reset. */
  async #setUpOpenQueues(): Promise<void> {
    const reset: ClusterReset = { clusterId: this.controller.services!.logs.clusterId, setups: [] };
    clusterResets.publish(reset);
    await Promise.allSettled(reset.setups);
  }

  /** Their data is about to vanish, so they need not commit or flush. */
  async #closeClients(): Promise<void> {
    const clients = [...this.#clients];
    this.#clients.clear();
    this.unsent.clear();
    this.#internalClient = undefined;
    await Promise.allSettled(clients.map((client) => withoutOutageLog(client).close({ timeoutMs: 0 })));
  }
}
