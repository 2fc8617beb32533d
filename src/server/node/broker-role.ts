/**
 * A node's broker role, like Kafka's BrokerServer: loads the logs, registers, follows the metadata and serves clients.
 */

import { hostname } from 'node:os';
import { messageOf } from '../../common/base/errors.ts';
import { assignReplicasToDirs } from '../../common/protocol/apis/assign-replicas-to-dirs.ts';
import { ClusterMembership } from '../broker/membership/cluster-membership.ts';
import { ControllerMonitor } from '../broker/membership/controller-monitor.ts';
import { DirectoryReporter } from '../broker/membership/directory-reporter.ts';
import { IsolationMonitor } from '../broker/membership/isolation-monitor.ts';
import { type OpenListeners, openListeners } from '../broker/open-listeners.ts';
import { endpointsOf } from '../broker/served-endpoints.ts';
import type { BrokerServices } from '../broker/services.ts';
import { cordonedDirectories } from '../config/cordoned-directories.ts';
import {
  advertisedListeners,
  brokerListeners,
  type Endpoint,
  interBrokerListener,
  SECURITY_PROTOCOL_IDS,
} from '../config/listeners.ts';
import { explicitReplicationFactors } from '../config/system-topics.ts';
import { minIsrFeatures } from '../controller/min-isr-feature.ts';
import { supportedFeatures } from '../controller/registration.ts';
import { withHostFeature } from '../controller/replica-hosts.ts';
import { type MetadataImage, RESOURCE_TYPE } from '../metadata/image.ts';
import type { MetadataListener } from '../metadata/quorum.ts';
import { newIncarnationId } from '../storage/formats.ts';
import type { Log } from '../storage/logs.ts';
import type { CreatedServices } from './create-services.ts';
import { forgottenProducerIds, rejectOlderMetadata } from './identity/older-metadata.ts';
import { rejectRunningTwin } from './identity/running-twin.ts';
import type { NodeContext } from './node-context.ts';
import type { NodeQuorum } from './quorum/node-quorum.ts';

export class BrokerRole {
  /** The endpoints that clients connect to. Empty until their ports are known. */
  advertised: readonly Endpoint[] = [];
  readonly membership: ClusterMembership;
  readonly #node: NodeContext;
  readonly #quorum: NodeQuorum;
  readonly #created: CreatedServices;
  readonly #services: BrokerServices;
  #directoryReporter: DirectoryReporter | undefined;
  #listeners: OpenListeners | undefined;
  /** The client quotas that were last applied to the listeners. */
  #listenerQuotas: MetadataImage['security']['clientQuotas'] | undefined;
  /** Serializes listener reconfigurations. */
  #configuring: Promise<void> = Promise.resolve();

  constructor(node: NodeContext, quorum: NodeQuorum, created: CreatedServices) {
    this.#node = node;
    this.#quorum = quorum;
    this.#created = created;
    this.#services = created.services;
    this.membership = this.#createMembership();
    quorum.onMigrated?.(() => this.membership.startHeartbeats());
  }

  /** Call it when the metadata is available. Resolves when the broker serves clients. */
  async start(): Promise<void> {
    const { nodeId, lifecycle, logs, mounts } = this.#node;
    mounts.checkRegistration(logs.directories(), this.#services.quorum.image().brokers.get(nodeId));
    await this.#rejectTwin();
    lifecycle.check();
    const listeners = await this.#prepareListeners();
    lifecycle.check();
    for (const feature of this.#services.features) await feature.open?.(this.#services.quorum.image());
    lifecycle.check();
    lifecycle.onCancel(() => logs.cancelLoad());
    await logs.load();
    lifecycle.check();
    this.#rejectOlderMetadata();
    const { producerIds } = this.#services.quorum.image();
    for (const feature of this.#services.features) feature.onLogsLoaded?.();
    await this.#register();
    lifecycle.check();
    // As in Kafka, an open port means that the broker serves. Scripts and probes wait for that.
    await listeners.openDeferred();
    lifecycle.check();
    // Only after the registration: older metadata may contain leader epochs from before the restart. This broker may have lost
    // records since then, and must not lead in those epochs.
    this.#followMetadata();
    this.#services.servingGate.open();
    this.#services.producerIds.start(forgottenProducerIds(logs.all(), { producerIds }));
    logs.openListeners.push((partition) => this.#avoidForgottenIds(logs.get(partition), producerIds));
    void logs.checkUnopened();
    this.#monitorIsolation();
    this.#services.problems.start();
    lifecycle.onStop(() => this.#services.problems.close());
  }

  /**
   * Called for a newly opened log. A new producer may already have one of its IDs, and its records must not look like
   * duplicates.
   */
  #avoidForgottenIds(log: Log | undefined, producerIds: MetadataImage['producerIds']): void {
    const forgottenIds = log === undefined ? [] : forgottenProducerIds([log], { producerIds });
    if (forgottenIds.length === 0) return;
    for (const id of this.#services.producerIds.avoid(forgottenIds)) log?.producers.forget(id);
  }

  #createMembership(): ClusterMembership {
    const { nodeId, staticConfig: config, logs, logger, clock } = this.#node;
    const { quorum, controller, controllerGateway: gateway } = this.#services;
    const maxHandOverMs = config.get('controlled.shutdown.enable')
      ? config.get('controlled.shutdown.max.retries') * config.get('controlled.shutdown.retry.backoff.ms')
      : 0;
    return new ClusterMembership(
      {
        brokerId: nodeId,
        heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
        sessionTimeoutMs: config.get('broker.session.timeout.ms'),
        maxDuplicateWaitMs: config.get('initial.broker.registration.timeout.ms'),
        maxHandOverMs,
        replicationFactors: explicitReplicationFactors(config),
        offlineLogDirs: () => logs.directories().flatMap(({ id, online }) => (id === undefined || online ? [] : [id])),
        cordonedLogDirs: () => {
          const paths = cordonedDirectories(this.#node.config());
          if (paths.length === 0) return [];
          return logs
            .directories()
            .flatMap(({ id, path, online }) => (id !== undefined && online && paths.includes(path) ? [id] : []));
        },
      },
      {
        clock,
        logger,
        quorum,
        gateway,
        registrar: this.#quorum.registrar({ controller, gateway }),
        drain: (isCancelled) => this.#created.replication.drain(isCancelled),
        onReplaced: this.#node.fail,
        clients: () => this.#listeners?.clients() ?? [],
      },
    );
  }

  /** Sole voters are exempt, because a copy of one is a separate cluster that does not involve the original. */
  async #rejectTwin(): Promise<void> {
    const { nodeId, config, logs, nodes } = this.#node;
    const registered = this.#services.quorum.image().brokers.get(nodeId);
    if (registered === undefined || registered.fenced || this.#quorum.isSoleVoter()) return;
    const endpoints = registered.endpoints.filter(({ name }) => name === interBrokerListener(config()));
    await rejectRunningTwin({ clusterId: logs.clusterId, nodeId }, endpoints, nodes.brokerAddresses);
  }

  /** Metadata restored from a backup lacks the newest topics, whose logs would be set aside as strays. */
  #rejectOlderMetadata(): void {
    const { nodeId, staticConfig, logs } = this.#node;
    if (!this.#quorum.usesHeartbeats()) return;
    const broker = { brokerId: nodeId, logs: logs.all(), newestEpoch: () => logs.newestBrokerEpoch() };
    rejectOlderMetadata(staticConfig, this.#services.quorum.image(), broker);
  }

  /** Detects a port conflict before log recovery, which may take minutes. */
  async #prepareListeners(): Promise<OpenListeners> {
    const { config, lifecycle } = this.#node;
    const { quorum, saslAuthenticator } = this.#services;
    const endpoints = endpointsOf(brokerListeners(config()));
    saslAuthenticator.prepare(endpoints);
    const currentQuotas = () => quorum.image().security.clientQuotas;
    this.#listenerQuotas = currentQuotas();
    const clientQuotas = () => currentQuotas().values();
    const options = { config: config(), endpoints, handler: this.#created.handleRequest, clientQuotas };
    const isDeferred = (listener: string): boolean => !this.#isNeededToRegister(listener);
    const listeners = await openListeners({ ...options, isDeferred, logFiles: this.#node.logs.files }, this.#node);
    this.#listeners = listeners;
    lifecycle.onStop(() => this.#closeListeners(listeners));
    this.advertised = endpointsOf(advertisedListeners(config(), hostname(), listeners.ports));
    return listeners;
  }

  /**
   * In ZooKeeper mode, this broker may be the controller, which the others must be able to reach before it has finished
   * starting.
   */
  #isNeededToRegister(listener: string): boolean {
    if (this.#quorum.isSoleVoter() || !this.#services.rolesOf(listener).controller) return false;
    return this.#quorum.usesHeartbeats() || listener === interBrokerListener(this.#node.config());
  }

  /** The registry URL for clients on this machine. */
  get schemaRegistryUrl(): string | undefined {
    return this.#services.registry.endpoint.urlFor(this.advertised[0]?.listener ?? '');
  }

  /** Completes waiting requests, so that they do not delay shutdown. */
  #closeListeners(listeners: OpenListeners): Promise<void> {
    for (const feature of this.#services.features.toReversed()) feature.stopServing?.();
    const closed = listeners.close({ graceMs: this.#node.config().get('sluice.shutdown.grace.ms') });
    this.#services.servingGate.shut();
    this.#services.controllerGateway.stopRetries();
    this.#created.replication.replicas.failWaits();
    return closed;
  }

  async #register(): Promise<void> {
    const { nodeId, config, logs, random, lifecycle } = this.#node;
    const { quorum, controllerGateway } = this.#services;
    const incarnationId = newIncarnationId(random);
    const last = quorum.image().brokers.get(nodeId);
    const previousBrokerEpoch = logs.beginIncarnation(incarnationId, last);
    lifecycle.onStop(() => this.membership.leave());
    lifecycle.onStop(async () => {
      for (const feature of this.#services.features) await feature.prepareStop?.();
    });
    lifecycle.onCancel(() => {
      this.membership.cancelJoin();
      controllerGateway.stopRetries();
    });
    await this.membership.join({
      brokerId: nodeId,
      clusterId: logs.clusterId,
      incarnationId,
      endpoints: this.advertised.map(({ listener, host, port, protocol }) => ({
        name: listener,
        host,
        port,
        securityProtocol: SECURITY_PROTOCOL_IDS[protocol],
      })),
      features: [
        ...withHostFeature(supportedFeatures(quorum.image()), config()),
        ...minIsrFeatures(config()),
        ...this.#services.features.flatMap(({ advertised }) => advertised ?? []),
        ...this.#node.mounts.features(logs.directories(), last),
      ],
      rack: config().get('broker.rack'),
      logDirs: logs.directories().flatMap(({ id }) => (id === undefined ? [] : [id])),
      previousBrokerEpoch,
      unfenced: false,
    });
  }

  /** Applies the current metadata, and every later change. */
  #followMetadata(): void {
    const { replication } = this.#created;
    const { quorum, features } = this.#services;
    const directoryReporter = this.#createDirectoryReporter();
    // Strays can be identified only now: the image has this broker's registration, so it is not a stale image from a
    // former controller.
    this.#node.logs.setAsideStrays((log) => this.#wasRemovedWhileAway(log));
    replication.hostAll(quorum.image());
    replication.start(() => {
      for (const feature of features) feature.onLogsCreated?.();
      directoryReporter.schedule();
    });
    for (const feature of features) feature.start?.();
    directoryReporter.schedule();
    if (quorum.image().security.clientQuotas !== this.#listenerQuotas) this.#configureListeners();
    // The order matters: features need the partitions that replication has just opened.
    const listeners: MetadataListener[] = [
      (delta, image) => {
        const isConfigChanged = delta.changedConfigs.some(({ resourceType }) => resourceType === RESOURCE_TYPE.BROKER);
        if (isConfigChanged || image.security.clientQuotas !== this.#listenerQuotas) this.#configureListeners();
      },
      (delta, image) => replication.follow(delta, image),
      ...features.flatMap((feature) => feature.onMetadataUpdate?.bind(feature) ?? []),
      (delta) => {
        const hasChangedTopics = delta.createdTopics.length > 0 || delta.changedTopics.length > 0;
        if (hasChangedTopics || delta.featuresChanged) directoryReporter.schedule();
      },
    ];
    for (const listener of listeners) quorum.subscribe(listener);
    quorum.addPreparer?.(({ deletedTopics }) => replication.replicas.removeInSteps(deletedTopics));
  }

  /** Metadata restored from a backup may contain a replica's removal but not its later reassignment. */
  #wasRemovedWhileAway({ topicId, partition }: Log): boolean {
    if (topicId === undefined || this.#node.staticConfig.get('sluice.older.metadata.accept')) return false;
    return this.#services.quorum.wasRemovedWhileAway?.(topicId, partition) === true;
  }

  #configureListeners(): void {
    const { config, logger } = this.#node;
    this.#listenerQuotas = this.#services.quorum.image().security.clientQuotas;
    this.#configuring = this.#configuring
      .then(() => this.#listeners?.configure(config()))
      .catch((error: unknown) => logger.error('Changing the connection limits failed', { reason: messageOf(error) }));
  }

  #createDirectoryReporter(): DirectoryReporter {
    const { nodeId, brokerEpoch, logs, logger, clock, lifecycle } = this.#node;
    const { quorum, controllerGateway } = this.#services;
    const reporter = new DirectoryReporter(
      { brokerId: nodeId, brokerEpoch },
      {
        clock,
        logger,
        image: () => quorum.image(),
        logs,
        hasLost: (partition) => this.#created.replication.hasLost(partition),
        hasFailed: (partition) => logs.hasFailed(partition),
        assign: (request) => controllerGateway.request(assignReplicasToDirs, request),
      },
    );
    lifecycle.onStop(() => reporter.close());
    this.#directoryReporter = reporter;
    return reporter;
  }

  #monitorIsolation(): void {
    const { nodeId, clock, logger, nodes, lifecycle } = this.#node;
    const controllerMonitor = this.#createControllerMonitor();
    const onChange = (reason: string | undefined): void => {
      if (reason === undefined) logger.info('The broker has rejoined the cluster and is serving clients again');
      else logger.warn('The broker is isolated from the cluster; disconnecting clients', { reason });
      this.#setIsolated(reason);
    };
    const monitor = new IsolationMonitor(
      { brokerId: nodeId },
      {
        clock,
        hasSession: () => controllerMonitor?.isLost() !== true && this.membership.hasSession,
        fencingReason: () => this.membership.fencingReason,
        image: () => this.#services.quorum.image(),
        brokers: nodes.brokers,
        onChange,
      },
    );
    lifecycle.onStop(() => monitor.close());
  }

  #setIsolated(reason: string | undefined): void {
    const { servingGate } = this.#services;
    if (reason === undefined) {
      servingGate.open();
    } else {
      servingGate.shut(reason);
      this.#listeners?.dropConnections();
    }
  }

  /** Undefined in KRaft mode, where heartbeats show whether the controller is reachable. */
  #createControllerMonitor(): ControllerMonitor | undefined {
    const { controllerSilentMs } = this.#quorum;
    if (controllerSilentMs === undefined) return undefined;
    const { staticConfig: config, clock } = this.#node;
    // A controller that hangs stays active until its ZooKeeper session expires. Until then it cannot fence this broker.
    const controllerSessionMs = 1.5 * config.get('zookeeper.session.timeout.ms');
    const maxSilentMs = Math.max(config.get('broker.session.timeout.ms'), controllerSessionMs);
    return new ControllerMonitor({ maxSilentMs }, { clock, silentMs: controllerSilentMs });
  }

  /** The number of open connections by listener name. */
  connections(): ReadonlyMap<string, number> {
    return this.#listeners?.connections() ?? new Map();
  }

  certificateExpiries(): ReadonlyMap<string, number> {
    const expiries = new Map(this.#listeners?.certificateExpiries());
    const ofRegistry = this.#services.registry.endpoint.open?.certificateExpiry?.();
    return ofRegistry === undefined ? expiries : expiries.set('registry', ofRegistry);
  }

  logMoved(log: Log): void {
    this.#created.replication.replicas.logMoved(log);
    this.#directoryReporter?.schedule();
  }

  directoryFailed(): void {
    this.#created.replication.replicas.directoryFailed();
    void this.membership.reportOfflineDirectories();
    if (this.#node.logs.offlineLogs.size > 0) this.#directoryReporter?.schedule(0);
  }
}
