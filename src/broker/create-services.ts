/** Builds the services of a broker and connects them. Lower modules declare the interfaces that they need from higher ones. */

import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { FileSystem } from '../base/file-system.ts';
import type { Logger } from '../base/logger.ts';
import type { Random } from '../base/random.ts';
import type { BrokerId } from '../base/units.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { securityProtocols } from '../config/listeners.ts';
import { type BrokerReference, Controller } from '../controller/controller.ts';
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../controller/topic-names.ts';
import { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { RequestHandler } from '../network/connection.ts';
import { alterPartition } from '../protocol/apis/alter-partition.ts';
import { writeTxnMarkers } from '../protocol/apis/write-txn-markers.ts';
import type { Replicas, TopicLookup } from '../replication/replicas.ts';
import { Replication } from '../replication/replication.ts';
import type { LogManager } from '../storage/directories/log-manager.ts';
import { AccessControl } from './access-control.ts';
import { SaslAuthenticator } from './authentication/sasl-authenticator.ts';
import { ClientMetrics } from './client-metrics/client-metrics.ts';
import { groupCoordinatorOptions } from './group-options.ts';
import { InternalTopics } from './internal-topics.ts';
import { BrokerLiveness } from './membership/broker-liveness.ts';
import type { ClusterNodes } from './membership/cluster-nodes.ts';
import { ControllerGateway } from './membership/controller-gateway.ts';
import { allocateProducerIdsThrough, createTopicsThrough } from './membership/controller-requests.ts';
import { ProducerIds } from './membership/producer-ids.ts';
import { ClientQuotas } from './quotas/client-quotas.ts';
import { createDispatch, type RequestInterceptor } from './requests/dispatch.ts';
import { FetchSessions } from './requests/fetch-sessions.ts';
import { HandlerFailures } from './requests/handler-failures.ts';
import { createHandlers } from './requests/handlers.ts';
import { type FrameHandler, frameHandlerOf, internalConnection } from './requests/internal-requests.ts';
import { RequestStatistics } from './requests/request-statistics.ts';
import { ServingGate } from './requests/serving-gate.ts';
import type { BrokerServices } from './services.ts';
import type { StartedQuorum } from './started-quorum.ts';
import { TopicCreation } from './topic-creation.ts';
import { transactionCoordinatorOptions } from './transaction-options.ts';
import { MarkerWriter } from './transactions/marker-writer.ts';
import { TransactionVerifier } from './transactions/transaction-verifier.ts';

/** The controller must be available within this time. An election takes a few seconds. */
const MAX_CONTROLLER_WAIT_MS = 8000;

export interface ServiceContext {
  readonly brokerId: BrokerId;
  /** The configuration at the start of the broker. */
  readonly staticConfig: BrokerConfig;
  /** The current configuration, including dynamic values. */
  readonly config: () => BrokerConfig;
  readonly brokerEpoch: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly logs: LogManager;
  readonly nodes: ClusterNodes;
  /** Only tests of clients use it. */
  readonly interceptor: RequestInterceptor;
  /** Registers a step for the shutdown of the broker. */
  readonly onStop: (stop: () => Promise<void>) => void;
}

export interface CreatedServices {
  readonly services: BrokerServices;
  readonly replication: Replication;
  /** Handles requests from the listeners. */
  readonly handleRequest: RequestHandler;
}

export function createServices(context: ServiceContext, started: StartedQuorum): CreatedServices {
  const { brokerId, config, clock, random, logs, nodes } = context;
  const { quorum } = started;
  const internal = new InternalRequests();
  const controller = createController(context, started);
  const gateway = createGateway(context, started, internal);
  const createTopics = createTopicsThrough(gateway);
  const topics: TopicLookup = {
    hasPartition: (topic, partition) => quorum.image().topics.byName.get(topic)?.partitions[partition] !== undefined,
    topicName: (id) => quorum.image().topics.byId.get(id)?.name,
  };
  const replication = createReplication(context, started, topics, gateway);
  const { replicas } = replication;
  const producerIds = createProducerIds(context, gateway);
  const groups = createGroupCoordinator(context, started, replicas);
  const timeoutMs = context.staticConfig.get('request.timeout.ms');
  const markerWriter = new MarkerWriter({ timeoutMs }, { clock, replicas, groups });
  const transactions = createTransactionCoordinator(context, started, {
    replicas,
    producerIds,
    markerWriter,
  });
  const services: BrokerServices = {
    brokerId,
    clock,
    config,
    accessControl: createAccessControl(context, started),
    clientQuotas: new ClientQuotas(context.staticConfig, { clock, image: () => quorum.image() }),
    clientMetrics: new ClientMetrics({ clock, random, config, image: () => quorum.image() }),
    saslAuthenticator: createSaslAuthenticator(context, started),
    quorum,
    controller,
    topics,
    topicCreation: new TopicCreation({ config }, { createTopics }),
    producerIds,
    logs,
    replicas,
    internalTopics: new InternalTopics({ config }, { createTopics, quorum }),
    groups,
    transactions,
    transactionVerifier: new TransactionVerifier(
      { brokerId },
      { clock, config, image: () => quorum.image(), coordinator: transactions, brokers: nodes.brokers },
    ),
    markerWriter,
    fetchSessions: new FetchSessions(
      { maxSessions: config().get('max.incremental.fetch.session.cache.slots') },
      { clock, random },
    ),
    controllerGateway: gateway,
    nodes,
    requestStatistics: new RequestStatistics({ clock }),
    servingGate: new ServingGate({ clock }),
    brokerLiveness: createBrokerLiveness(context, started, controller),
    handleEnveloped: (frame, connection) => internal.handleEnveloped(frame, connection),
  };
  return { services, replication, handleRequest: createRequestHandlers(context, services, internal) };
}

/** Services send requests to this broker itself, while the request handlers need the services. */
class InternalRequests {
  handleOwn: FrameHandler = () => Promise.resolve(undefined);
  handleEnveloped: FrameHandler = () => Promise.resolve(undefined);
}

function createRequestHandlers(
  { clock, logger, interceptor }: ServiceContext,
  services: BrokerServices,
  internal: InternalRequests,
): RequestHandler {
  const { controllerGateway, servingGate, quorum, accessControl, saslAuthenticator, clientQuotas: quotas } = services;
  const handlers = createHandlers(services);
  const dependencies = { logger, failures: new HandlerFailures({ clock, logger }) };
  const controllerProblem = (): string | undefined => quorum.controllerProblem;
  internal.handleOwn = frameHandlerOf(createDispatch(handlers, dependencies));
  const forController = handlers.filter(({ traits }) => traits.forController);
  internal.handleEnveloped = frameHandlerOf(
    createDispatch(forController, dependencies, { accessControl, quotas, controllerProblem }),
  );
  const dispatch = createDispatch(handlers, dependencies, {
    accessControl,
    authenticator: saslAuthenticator,
    quotas,
    controllerGateway,
    servingGate,
    controllerProblem,
    interceptor,
  });
  return services.requestStatistics.measure(handlers, dispatch);
}

function createAccessControl(
  { staticConfig, clock, logger }: ServiceContext,
  { quorum }: StartedQuorum,
): AccessControl {
  return new AccessControl(staticConfig, { clock, logger, image: () => quorum.image() });
}

function createSaslAuthenticator(
  { config, staticConfig, clock, random, logger, fileSystem, onStop }: ServiceContext,
  { quorum }: StartedQuorum,
): SaslAuthenticator {
  const protocols = securityProtocols(staticConfig);
  const authenticator = new SaslAuthenticator(
    { config, protocols: typeof protocols === 'string' ? new Map() : protocols },
    { clock, random, logger, fileSystem, image: () => quorum.image() },
  );
  onStop(async () => authenticator.close());
  return authenticator;
}

function createController(
  { config, clock, logger, random, onStop }: ServiceContext,
  { quorum, watch, ...started }: StartedQuorum,
): Controller {
  const requiresHeartbeats = (): boolean => started.usesHeartbeats();
  const controller = new Controller({ config, requiresHeartbeats }, { quorum, logger, random, clock });
  const stops = [
    quorum.onRoleChange((active) => controller.roleChanged(active)),
    watch?.watchBrokers((live) => controller.syncLiveBrokers(live)),
  ];
  if (quorum.isActiveController()) controller.roleChanged(true);
  onStop(async () => {
    for (const stop of stops) stop?.();
    controller.close();
  });
  return controller;
}

function createGateway(
  { staticConfig, clock, logger, nodes, onStop }: ServiceContext,
  { quorum, controllerIsBroker = () => false }: StartedQuorum,
  internal: InternalRequests,
): ControllerGateway {
  const connection = internalConnection();
  const gateway = new ControllerGateway(
    { requestTimeoutMs: staticConfig.get('request.timeout.ms'), maxControllerWaitMs: MAX_CONTROLLER_WAIT_MS },
    {
      clock,
      logger,
      quorum,
      controllers: () => (controllerIsBroker() ? nodes.brokerAddresses : nodes.controllers),
      handle: (frame) => internal.handleOwn(frame, connection),
    },
  );
  onStop(async () => gateway.close());
  return gateway;
}

function createReplication(
  context: ServiceContext,
  { quorum }: StartedQuorum,
  topics: TopicLookup,
  gateway: ControllerGateway,
): Replication {
  const { brokerId, staticConfig, config, brokerEpoch, clock, logger, logs, nodes, onStop } = context;
  // Over a dead connection there is no response. The request is then repeated over a new one, which is safe.
  const timeoutMs = staticConfig.get('broker.session.timeout.ms') / 2;
  const replication = new Replication(
    { brokerId },
    {
      logs,
      topicLookup: topics,
      clock,
      logger,
      config,
      image: () => quorum.image(),
      brokerEpoch,
      alterPartition: (request) => gateway.request(alterPartition, request, { timeoutMs }),
      openChannel: (id) => nodes.brokers.connect(id),
    },
  );
  onStop(async () => replication.stop());
  return replication;
}

function createProducerIds(context: ServiceContext, gateway: ControllerGateway): ProducerIds {
  const { brokerId, brokerEpoch, clock, logger, onStop } = context;
  const allocate = () => allocateProducerIdsThrough(gateway, { brokerId, brokerEpoch: brokerEpoch() });
  const producerIds = new ProducerIds({ clock, logger, allocate });
  onStop(async () => producerIds.close());
  return producerIds;
}

function createGroupCoordinator(
  { brokerId, config, clock, random, logger }: ServiceContext,
  { quorum }: StartedQuorum,
  replicas: Replicas,
): GroupCoordinator {
  return new GroupCoordinator(
    { brokerId, ...groupCoordinatorOptions(config) },
    {
      clock,
      random,
      logger,
      image: () => quorum.image(),
      findPartition: (partition) => replicas.find(OFFSETS_TOPIC, partition),
    },
  );
}

type TransactionServices = Pick<BrokerServices, 'replicas' | 'producerIds' | 'markerWriter'>;

function createTransactionCoordinator(
  { brokerId, config, clock, logger, nodes }: ServiceContext,
  { quorum }: StartedQuorum,
  { replicas, producerIds, markerWriter }: TransactionServices,
): TransactionCoordinator {
  return new TransactionCoordinator(
    { brokerId, ...transactionCoordinatorOptions(config) },
    {
      clock,
      logger,
      image: () => quorum.image(),
      findPartition: (partition) => replicas.find(TRANSACTION_STATE_TOPIC, partition),
      nextProducerId: () => producerIds.next(),
      writeMarkers: (leader, markers) =>
        leader === brokerId
          ? markerWriter.write(markers)
          : nodes.brokers.request(leader, writeTxnMarkers, { markers }, { lane: 'markers' }),
    },
  );
}

function createBrokerLiveness(
  { brokerId, staticConfig, clock, logger, nodes }: ServiceContext,
  { quorum, resign, ...started }: StartedQuorum,
  controller: Controller,
): BrokerLiveness {
  const fence = (broker: BrokerReference): void => {
    controller.fenceDeadBroker(broker).catch((error: unknown) => {
      logger.warn('Fencing a stopped broker failed', { ...broker, reason: messageOf(error) });
    });
  };
  return new BrokerLiveness(
    {
      brokerId,
      sessionTimeoutMs: () => (started.usesHeartbeats() ? undefined : staticConfig.get('broker.session.timeout.ms')),
    },
    {
      clock,
      quorum,
      connect: nodes.brokers.connect,
      // The session of the broker would keep it registered for several more seconds.
      onStopped: (id, brokerEpoch) => fence({ brokerId: id, brokerEpoch }),
      onIsolated: () => resign?.('most of the other brokers do not reach it'),
    },
  );
}
