/** A broker: starts its services in order, follows the metadata, and stops the services in the opposite order. */

import { hostname } from 'node:os';
import { type Clock, systemClock } from '../base/clock.ts';
import { disk } from '../base/disk.ts';
import { formatEndpoint } from '../base/endpoint.ts';
import { messageOf, SluiceError } from '../base/errors.ts';
import type { FileSystem } from '../base/file-system.ts';
import { libc } from '../base/libc.ts';
import { limitLines } from '../base/limited-logger.ts';
import type { Logger } from '../base/logger.ts';
import { type Random, systemRandom } from '../base/random.ts';
import type { BrokerId } from '../base/units.ts';
import { newUuid } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  advertisedControllerListeners,
  advertisedListeners,
  brokerListeners,
  controllerListeners,
  type Endpoint,
  SECURITY_PROTOCOL_IDS,
  unauthenticatedListeners,
} from '../config/listeners.ts';
import { supportedFeatures } from '../controller/registration.ts';
import { brokerConfigsOf, emptyImage, type MetadataImage, RESOURCE_TYPE } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import { nodeTransport, type Transport } from '../network/transport.ts';
import { assignReplicasToDirs } from '../protocol/apis/assign-replicas-to-dirs.ts';
import { controllerRegistration } from '../protocol/apis/controller-registration.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { hasNativeCrc32c } from '../records/crc32c.ts';
import type { Replication } from '../replication/replication.ts';
import type { LogManager } from '../storage/directories/log-manager.ts';
import { clusterIdIn } from '../storage/directories/meta-properties.ts';
import { checkSaslSettings } from './authentication/sasl-settings.ts';
import { CancellableStart, isStartCancelled, startCancelled } from './cancellable-start.ts';
import { createLogManager } from './create-log-manager.ts';
import { type CreatedServices, createServices } from './create-services.ts';
import { logDirectories } from './log-options.ts';
import { ClusterMembership } from './membership/cluster-membership.ts';
import { type ClusterNodes, createClusterNodes } from './membership/cluster-nodes.ts';
import { ControllerMonitor } from './membership/controller-monitor.ts';
import { DirectoryReporter } from './membership/directory-reporter.ts';
import { type OpenListeners, openListeners } from './open-listeners.ts';
import { startQuorum } from './quorums.ts';
import type { RequestInterceptor } from './requests/dispatch.ts';
import { endpointsOf } from './served-endpoints.ts';
import type { BrokerServices } from './services.ts';
import type { StartedQuorum } from './started-quorum.ts';

const REGISTRATION_RETRY_MS = 1000;

export interface BrokerDependencies {
  readonly logger: Logger;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly fileSystem?: FileSystem;
  readonly transport?: Transport;
  /** Called when the broker stops because of an error. */
  readonly onFailure?: (error: Error) => void;
  /** See `RequestInterceptor`. Default: none. */
  readonly interceptor?: RequestInterceptor;
  /** Called before the broker serves clients. The simulation checks invariants of the services. */
  readonly onServices?: (services: BrokerServices) => void;
}

export interface Broker {
  readonly brokerId: BrokerId;
  readonly clusterId: string;
  /** The endpoints that clients connect to. */
  readonly advertised: readonly Endpoint[];
  readonly dataDirectories: readonly string[];
  /** The number of open connections by listener name. */
  connections(): ReadonlyMap<string, number>;
  /** Moves leaderships to other brokers, finishes requests in flight, and writes everything to disk. */
  close(): Promise<void>;
  /** Makes `close` skip the controlled shutdown. Call it if the controller will not come back. */
  skipHandOver(): void;
}

/**
 * Starts a broker. Resolves when it serves clients. Rejects with a SluiceError if the configuration, a directory or a port
 * prevents that, and with START_CANCELLED if `signal` is aborted first. After a rejection nothing stays open.
 */
export async function createBroker(
  options: { readonly config: BrokerConfig; readonly signal?: AbortSignal },
  dependencies: BrokerDependencies,
): Promise<Broker> {
  const clock = dependencies.clock ?? systemClock;
  const broker = new BrokerProcess(options.config, {
    random: systemRandom,
    fileSystem: disk,
    transport: nodeTransport,
    onServices: () => undefined,
    onFailure: () => undefined,
    interceptor: () => undefined,
    ...dependencies,
    clock,
    logger: limitLines(dependencies.logger, clock),
  });
  const { signal } = options;
  const cancel = (): void => broker.cancelStart();
  signal?.addEventListener('abort', cancel);
  try {
    if (signal?.aborted === true) throw startCancelled();
    await broker.start();
    return broker;
  } catch (error) {
    await broker.close();
    // A broker that fails during its start cancels the start, and the failure is the cause to report.
    throw isStartCancelled(error) ? (broker.failure ?? error) : error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

class BrokerProcess implements Broker {
  readonly brokerId: BrokerId;
  readonly #dependencies: Required<BrokerDependencies>;
  readonly #logger: Logger;
  /** The configuration without dynamic values. */
  readonly #staticConfig: BrokerConfig;
  readonly #logs: LogManager;
  readonly #nodes: ClusterNodes;
  /** The steps of the shutdown, in the order of the start. */
  readonly #stops: (() => Promise<void>)[] = [];
  readonly #starting = new CancellableStart();
  #config: BrokerConfig;
  #quorum: MetadataQuorum | undefined;
  #replication: Replication | undefined;
  #advertised: readonly Endpoint[] = [];
  /** Undefined if only the data directories of this broker contain the cluster id. */
  #clusterId: string | undefined;
  #membership: ClusterMembership | undefined;
  #directoryReporter: DirectoryReporter | undefined;
  #listeners: OpenListeners | undefined;
  /** The client quotas that were last applied to the listeners. */
  #listenerQuotas: MetadataImage['security']['clientQuotas'] | undefined;
  /** Changes of the listeners are made one after the other. */
  #configuring: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;
  /** The error that made the broker stop. */
  failure: Error | undefined;

  constructor(config: BrokerConfig, dependencies: Required<BrokerDependencies>) {
    this.#staticConfig = config;
    this.#config = config;
    this.#dependencies = dependencies;
    this.#logger = dependencies.logger;
    this.brokerId = Math.max(0, config.get('node.id'));
    this.#nodes = createClusterNodes(this.brokerId, {
      ...dependencies,
      config: () => this.#config,
      image: () => this.#quorum?.image() ?? emptyImage(''),
    });
    this.#logs = createLogManager(
      {
        brokerId: this.brokerId,
        config: () => this.#config,
        clusterId: () => this.#clusterId,
        image: () => this.#quorum?.image(),
        replicas: () => this.#replication?.replicas,
        onMoved: (log) => {
          this.#replication?.replicas.logMoved(log);
          this.#directoryReporter?.schedule();
        },
        onDirectoryFailure: () => this.#directoryFailed(),
      },
      dependencies,
    );
  }

  get clusterId(): string {
    return this.#logs.clusterId;
  }

  get advertised(): readonly Endpoint[] {
    return this.#advertised;
  }

  get dataDirectories(): readonly string[] {
    return logDirectories(this.#staticConfig);
  }

  connections(): ReadonlyMap<string, number> {
    return this.#listeners?.connections() ?? new Map();
  }

  get #brokerEpoch(): number {
    return this.#membership?.brokerEpoch ?? -1;
  }

  start(): Promise<void> {
    return this.#starting.run(() => this.#start());
  }

  /** Makes `start` reject with START_CANCELLED. */
  cancelStart(): void {
    void this.#starting.cancel();
  }

  async #start(): Promise<void> {
    const endpoints = endpointsOf(brokerListeners(this.#config));
    checkSaslSettings(this.#config, endpoints);
    this.#stops.push(async () => this.#nodes.client.close());
    this.#starting.onCancel(() => this.#nodes.client.stopAttempts());
    this.#starting.check();
    const started = await this.#startQuorum();
    this.#starting.check();
    const created = this.#createServices(started);
    const { services } = created;
    this.#dependencies.onServices(services);
    const controllerEndpoints = started.listensAsController ? this.#controllerEndpoints() : [];
    if (started.join !== undefined) {
      if (controllerEndpoints.length > 0) await this.#listenAsController(controllerEndpoints, created);
      await started.join();
      this.#starting.check();
      this.#configure(services.quorum.image());
      const registerController = (): void => {
        if (controllerEndpoints.length > 0) this.#registerController(services);
      };
      started.onMigrated?.(registerController);
      if (started.usesHeartbeats()) registerController();
    }
    if (!this.#config.get('process.roles').includes('broker')) return this.#serveAsController(created);
    this.#membership = this.#createMembership(started, services);
    started.onMigrated?.(() => this.#membership?.startHeartbeats());
    // Listen before the recovery of logs, which may take minutes. Other brokers may need this node as their controller.
    await this.#listen([...endpoints, ...(started.join === undefined ? controllerEndpoints : [])], created);
    this.#starting.check();
    this.#starting.onCancel(() => this.#logs.cancelLoad());
    await this.#logs.load();
    this.#starting.check();
    await this.#join(services);
    this.#starting.check();
    // Only after the registration: older metadata may contain leader epochs from before the restart. This broker may have lost
    // records since then, and must not lead in those epochs.
    this.#followMetadata(created);
    services.servingGate.open();
    services.producerIds.start();
    this.#monitorController(started, services);
    this.#logStart();
  }

  /** A node without the role `broker` only takes part in the quorum, and hosts no partitions. */
  #serveAsController({ services }: CreatedServices): void {
    services.quorum.subscribe((_, image) => this.#configure(image));
    services.servingGate.open();
    this.#advertised = this.#controllerEndpoints();
    this.#logger.info('Controller started', { nodeId: this.brokerId, clusterId: this.clusterId });
  }

  /** Kafka's controllers do not raise a feature level until all controllers have registered their features. */
  #registerController({ quorum, controllerGateway }: BrokerServices): void {
    const { random, clock } = this.#dependencies;
    const listeners = endpointsOf(advertisedControllerListeners(this.#config, hostname()));
    const registration = {
      controllerId: this.brokerId,
      incarnationId: newUuid(random),
      zkMigrationReady: false,
      listeners: listeners.map(({ listener, host, port, protocol }) => {
        return { name: listener, host, port, securityProtocol: SECURITY_PROTOCOL_IDS[protocol] };
      }),
      features: supportedFeatures(quorum.image()),
    };
    let isRegistering = false;
    const register = (): void => {
      if (this.#closing !== undefined) return;
      isRegistering = true;
      const retry = (): void => void clock.after(REGISTRATION_RETRY_MS, register, { keepsProcessAlive: false });
      controllerGateway.request(controllerRegistration, registration).then(({ errorCode }) => {
        if (errorCode === ErrorCode.NONE) isRegistering = false;
        else retry();
      }, retry);
    };
    register();
    // Somebody may unregister a controller that still runs.
    quorum.subscribe((_, image) => {
      if (!isRegistering && !image.controllers.has(this.brokerId)) register();
    });
  }

  #configure(image: MetadataImage): void {
    this.#config = this.#staticConfig.withDynamic(brokerConfigsOf(image, this.brokerId));
  }

  async #startQuorum(): Promise<StartedQuorum> {
    const { logger, clock, fileSystem, random, transport } = this.#dependencies;
    const firstStop = this.#stops.length;
    const started = await startQuorum(
      {
        config: this.#staticConfig,
        brokerId: this.brokerId,
        brokerEpoch: () => this.#brokerEpoch,
        knownClusterId: () => clusterIdIn(this.dataDirectories, fileSystem),
        claimLogs: (clusterId) => {
          this.#clusterId = clusterId;
          this.#logs.claim();
          const close = (): Promise<void> => this.#logs.close({ brokerEpoch: this.#brokerEpoch });
          // Controllers claim the logs after the services exist. The services must still stop before the logs close.
          if (this.#quorum === undefined) this.#stops.push(close);
          else this.#stops.splice(firstStop, 0, close);
          return { clusterId: this.#logs.clusterId, directoryId: this.#logs.directories()[0]?.id };
        },
        onStop: (stop) => this.#stops.push(stop),
        onCancel: (cancel) => this.#starting.onCancel(cancel),
        onFailure: (error) => this.#fail(error),
      },
      {
        logger,
        clock,
        fileSystem,
        random,
        transport,
        controllers: this.#nodes.controllers,
        brokerAddresses: this.#nodes.brokerAddresses,
      },
    );
    this.#quorum = started.quorum;
    this.#configure(started.quorum.image());
    return started;
  }

  /** The endpoints where other brokers fetch the metadata. */
  #controllerEndpoints(): readonly Endpoint[] {
    return endpointsOf(controllerListeners(this.#config));
  }

  #createServices(started: StartedQuorum): CreatedServices {
    const { clock, logger, random, fileSystem } = this.#dependencies;
    const created = createServices(
      {
        brokerId: this.brokerId,
        staticConfig: this.#staticConfig,
        config: () => this.#config,
        brokerEpoch: () => this.#brokerEpoch,
        clock,
        logger,
        random,
        fileSystem,
        logs: this.#logs,
        nodes: this.#nodes,
        interceptor: this.#dependencies.interceptor,
        onStop: (stop) => this.#stops.push(stop),
      },
      started,
    );
    this.#replication = created.replication;
    return created;
  }

  #createMembership(started: StartedQuorum, services: BrokerServices): ClusterMembership {
    const { logger, clock } = this.#dependencies;
    const { quorum, controller, controllerGateway: gateway } = services;
    const config = this.#staticConfig;
    const maxHandOverMs = config.get('controlled.shutdown.enable')
      ? config.get('controlled.shutdown.max.retries') * config.get('controlled.shutdown.retry.backoff.ms')
      : 0;
    return new ClusterMembership(
      {
        brokerId: this.brokerId,
        heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
        maxHandOverMs,
        offlineLogDirs: () =>
          this.#logs.directories().flatMap(({ id, online }) => (id === undefined || online ? [] : [id])),
      },
      { clock, logger, quorum, gateway, registrar: started.registrar({ controller, gateway }) },
    );
  }

  /** These listeners open first and close last, because the other controllers need this one meanwhile. */
  async #listenAsController(endpoints: readonly Endpoint[], { handleRequest }: CreatedServices): Promise<void> {
    const { logger, clock, transport, fileSystem } = this.#dependencies;
    const options = { config: this.#config, endpoints, handler: handleRequest };
    const listeners = await openListeners(options, { logger, clock, transport, fileSystem });
    this.#stops.push(() => listeners.close({ graceMs: 0 }));
  }

  async #listen(endpoints: readonly Endpoint[], { services, handleRequest }: CreatedServices): Promise<void> {
    const { logger, clock, transport, fileSystem } = this.#dependencies;
    services.saslAuthenticator.prepare(endpoints);
    const currentQuotas = () => services.quorum.image().security.clientQuotas;
    this.#listenerQuotas = currentQuotas();
    const clientQuotas = () => currentQuotas().values();
    const options = { config: this.#config, endpoints, handler: handleRequest, clientQuotas };
    const listeners = await openListeners(options, { logger, clock, transport, fileSystem });
    this.#listeners = listeners;
    this.#stops.push(() => this.#closeListeners(listeners, services));
    // This runs before the listeners close. Group members that wait for a rebalance would delay them.
    this.#stops.push(async () => {
      services.groups.close();
      services.transactions.close();
    });
    this.#advertised = endpointsOf(advertisedListeners(this.#config, hostname(), listeners.ports));
  }

  /** Ends the wait of requests in flight, so that they do not delay the shutdown. */
  #closeListeners(listeners: OpenListeners, { servingGate, controllerGateway }: BrokerServices): Promise<void> {
    const closed = listeners.close({ graceMs: this.#config.get('sluice.shutdown.grace.ms') });
    servingGate.shut();
    controllerGateway.stopRetries();
    this.#replication?.failWaits();
    return closed;
  }

  /** Registers the broker with the ports of its open listeners. */
  async #join({ controllerGateway }: BrokerServices): Promise<void> {
    const membership = this.#membership!;
    const incarnationId = newUuid(this.#dependencies.random);
    const lastRegistration = this.#quorum?.image().brokers.get(this.brokerId);
    const previousBrokerEpoch = this.#logs.beginIncarnation(incarnationId, lastRegistration);
    this.#stops.push(() => membership.leave());
    this.#starting.onCancel(() => {
      membership.cancelJoin();
      controllerGateway.stopRetries();
    });
    await membership.join({
      brokerId: this.brokerId,
      clusterId: this.clusterId,
      incarnationId,
      endpoints: this.#advertised.map(({ listener, host, port, protocol }) => ({
        name: listener,
        host,
        port,
        securityProtocol: SECURITY_PROTOCOL_IDS[protocol],
      })),
      rack: this.#config.get('broker.rack'),
      logDirs: this.#logs.directories().flatMap(({ id }) => (id === undefined ? [] : [id])),
      previousBrokerEpoch,
      unfenced: false,
    });
  }

  /** Applies the current metadata, and every later change. */
  #followMetadata({ services, replication }: CreatedServices): void {
    const { quorum, groups, transactions } = services;
    const directoryReporter = this.#createDirectoryReporter(services);
    this.#configure(quorum.image());
    // Strays can be identified only now: the image has this broker's registration, so it is not a stale image from a
    // former controller.
    this.#logs.setAsideStrays();
    replication.hostAll(quorum.image());
    replication.start(() => {
      groups.loadPartitions();
      transactions.loadPartitions();
      directoryReporter.schedule();
    });
    groups.loadPartitions();
    transactions.start();
    directoryReporter.schedule();
    if (quorum.image().security.clientQuotas !== this.#listenerQuotas) this.#configureListeners();
    quorum.subscribe((delta, image) => {
      this.#configure(image);
      const isConfigChanged = delta.changedConfigs.some(({ resourceType }) => resourceType === RESOURCE_TYPE.BROKER);
      if (isConfigChanged || image.security.clientQuotas !== this.#listenerQuotas) this.#configureListeners();
      replication.follow(delta, image);
      groups.onMetadataUpdate(delta, image);
      transactions.onMetadataUpdate(delta, image);
      if (delta.createdTopics.length > 0 || delta.changedTopics.length > 0) directoryReporter.schedule();
    });
  }

  #configureListeners(): void {
    this.#listenerQuotas = this.#quorum?.image().security.clientQuotas;
    this.#configuring = this.#configuring
      .then(() => this.#listeners?.configure(this.#config))
      .catch((error: unknown) => {
        this.#logger.error('Changing the connection limits failed', { reason: messageOf(error) });
      });
  }

  #createDirectoryReporter({ quorum, replicas, controllerGateway }: BrokerServices): DirectoryReporter {
    const { logger, clock } = this.#dependencies;
    const reporter = new DirectoryReporter(
      { brokerId: this.brokerId, brokerEpoch: () => this.#brokerEpoch },
      {
        clock,
        logger,
        image: () => quorum.image(),
        logs: this.#logs,
        hasLost: (partition) => replicas.hasLost(partition),
        assign: (request) => controllerGateway.request(assignReplicasToDirs, request),
      },
    );
    this.#stops.push(() => reporter.close());
    this.#directoryReporter = reporter;
    return reporter;
  }

  #monitorController({ controllerSilentMs }: StartedQuorum, { servingGate }: BrokerServices): void {
    if (controllerSilentMs === undefined) return;
    const { clock, logger } = this.#dependencies;
    const config = this.#staticConfig;
    // A controller that hangs stays active until its ZooKeeper session expires. Until then it cannot fence this broker.
    const controllerSessionMs = 1.5 * config.get('zookeeper.session.timeout.ms');
    const monitor = new ControllerMonitor(
      { maxSilentMs: Math.max(config.get('broker.session.timeout.ms'), controllerSessionMs) },
      {
        clock,
        logger,
        silentMs: controllerSilentMs,
        onLost: () => {
          servingGate.shut();
          this.#listeners?.dropConnections();
        },
        onRestored: () => servingGate.open(),
      },
    );
    this.#stops.push(async () => monitor.close());
  }

  #logStart(): void {
    const sending = libc === undefined ? 'copying (koffi is not installed or not for this system)' : 'sendfile';
    this.#logger.info('Broker started', { brokerId: this.brokerId, clusterId: this.clusterId, sending });
    if (!hasNativeCrc32c) {
      this.#logger.warn('Checksums are slow, because the package @node-rs/crc32 cannot be loaded');
    }
    const open = unauthenticatedListeners(this.#config).map(({ listener, host, port }) => {
      return `${listener}://${formatEndpoint({ host, port })}`;
    });
    if (open.length > 0) {
      const remedy = 'Let only trusted machines reach these ports, or secure them as docs/security.md describes.';
      this.#logger.warn('Other machines can use this broker without authentication', { listeners: open, remedy });
    }
    const ignored = this.#staticConfig.withoutEffect().map(({ name, why }) => `${name}: ${why}`);
    if (ignored.length > 0) this.#logger.warn('Some options have no effect', { options: ignored });
    for (const [variable, intended] of this.#staticConfig.misspeltVariables) {
      this.#logger.warn('An environment variable sets no option', { variable, didYouMean: intended });
    }
  }

  #directoryFailed(): void {
    this.#replication?.directoryFailed();
    void this.#membership?.reportOfflineDirectories();
    if (this.#logs.directories().some(({ online }) => online)) return;
    this.#fail(new SluiceError('NO_LOG_DIRECTORY', 'every log directory has failed'));
  }

  /** Stops the broker, because it cannot continue safely. */
  #fail(error: Error): void {
    if (this.#closing !== undefined) return;
    this.failure = error;
    this.#logger.error('Broker stops because of an error', { reason: messageOf(error) });
    this.#dependencies.onFailure(error);
    this.close().catch((failure: unknown) => {
      this.#logger.error('Stopping the broker failed in part', { reason: messageOf(failure) });
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#stopAll();
    return this.#closing;
  }

  skipHandOver(): void {
    this.#membership?.skipHandOver();
  }

  async #stopAll(): Promise<void> {
    const failures: unknown[] = [];
    const startedMs = this.#dependencies.clock.monotonicMs();
    this.#logger.info('Broker stopping', { brokerId: this.brokerId });
    await this.#starting.cancel();
    // A step that fails must not keep the other services open, or the data directories locked.
    for (const stop of this.#stops.reverse()) await stop().catch((error: unknown) => failures.push(error));
    if (failures.length > 0) throw failures[0];
    const tookMs = Math.round(this.#dependencies.clock.monotonicMs() - startedMs);
    this.#logger.info('Broker stopped', { brokerId: this.brokerId, tookMs });
  }
}
