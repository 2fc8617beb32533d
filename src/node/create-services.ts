/** Builds the services that request handlers use, and connects them. */

import { Balancer } from '../balancer/balancer.ts';
import { localLoad } from '../balancer/local-load.ts';
import { LogLevels } from '../base/logging/log-levels.ts';
import { loggingAs } from '../base/logging/logger.ts';
import { heapLimitBytes } from '../base/process/process-memory.ts';
import { createStateLimits } from '../base/state-limits.ts';
import { AccessControl } from '../broker/access-control.ts';
import { countDurableState } from '../broker/admission/admission.ts';
import { RequestAudit } from '../broker/audit/request-audit.ts';
import { AddressTickets } from '../broker/authentication/address-tickets.ts';
import { SaslAuthenticator } from '../broker/authentication/sasl-authenticator.ts';
import { ClientMetrics } from '../broker/client-metrics/client-metrics.ts';
import { InternalTopics, withBrokerSettings } from '../broker/internal-topics.ts';
import { ControllerGateway } from '../broker/membership/controller-gateway.ts';
import { allocateProducerIdsThrough, createTopicsThrough } from '../broker/membership/controller-requests.ts';
import { ProducerIds } from '../broker/membership/producer-ids.ts';
import { ClientQuotas } from '../broker/quotas/client-quotas.ts';
import { createDispatch, type RequestInterceptor } from '../broker/requests/dispatch.ts';
import { FetchSessions } from '../broker/requests/fetch-sessions.ts';
import { HandlerFailures } from '../broker/requests/handler-failures.ts';
import { createHandlers } from '../broker/requests/handlers.ts';
import { createInPlaceDispatch } from '../broker/requests/in-place.ts';
import { type FrameHandler, frameHandlerOf, internalConnection } from '../broker/requests/internal-requests.ts';
import { listenerRoles } from '../broker/requests/listener-apis.ts';
import { holdsBack } from '../broker/requests/pipelining.ts';
import { RequestErrors } from '../broker/requests/request-errors.ts';
import { withRequestLog } from '../broker/requests/request-log.ts';
import { RequestStatistics } from '../broker/requests/request-statistics.ts';
import { ServingGate } from '../broker/requests/serving-gate.ts';
import { ShareSessions } from '../broker/requests/share-sessions.ts';
import type { BrokerServices } from '../broker/services.ts';
import { StreamsTopicCreation } from '../broker/streams-topic-creation.ts';
import { TopicCreation } from '../broker/topic-creation.ts';
import { TransactionVerifier } from '../broker/transactions/transaction-verifier.ts';
import { securityProtocols } from '../config/listeners.ts';
import { cachedShareGroupSettings } from '../config/share-group-settings.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { RequestHandler } from '../network/connection.ts';
import { alterPartition } from '../protocol/apis/alter-partition.ts';
import { sluiceMove } from '../protocol/apis/sluice-move.ts';
import { BrokerDeadLetters } from '../queues/dead-letters/broker-dead-letters.ts';
import { DelayedDelivery } from '../queues/delay/delayed-delivery.ts';
import { SharePartitions } from '../queues/share/share-partitions.ts';
import { RegistryEndpoint } from '../registry/validation/registry-endpoint.ts';
import { TopicSchemas } from '../registry/validation/topic-schemas.ts';
import type { AlterPartition } from '../replication/isr-proposals.ts';
import type { TopicLookup } from '../replication/replicas.ts';
import { Replication } from '../replication/replication.ts';
import { controllerChecks } from '../tier/removal/controller-checks.ts';
import type { Tier } from '../tier/tier.ts';
import { createCoordinators } from './coordinators.ts';
import { createTier } from './create-tier.ts';
import type { NodeContext } from './node-context.ts';
import { PayloadWorkers } from './payload-workers.ts';
import type { NodeQuorum } from './quorum/node-quorum.ts';
import { createSchemas } from './schemas.ts';
import { createCatalog } from './tier-catalog.ts';

/** The controller must be available within this time. An election takes a few seconds. */
const MAX_CONTROLLER_WAIT_MS = 8000;

type ControllerServices = Pick<BrokerServices, 'controller' | 'brokerLiveness'>;

export interface CreatedServices {
  readonly services: BrokerServices;
  readonly replication: Replication;
  readonly tier: Tier | undefined;
  /** Call it when the replicas have applied the metadata for the first time. */
  startFeatures(): void;
  /** Handles requests from the listeners. */
  readonly handleRequest: RequestHandler;
}

export function createServices(
  context: NodeContext,
  nodeQuorum: NodeQuorum,
  { role, interceptor }: { readonly role: ControllerServices; readonly interceptor: RequestInterceptor },
): CreatedServices {
  const { nodeId: brokerId, config, clock, random, logger, logs, nodes } = context;
  const { quorum } = nodeQuorum;
  const image = () => quorum.image();
  const internal = new InternalRequests();
  const gateway = createGateway(context, nodeQuorum, internal);
  const createTopics = createTopicsThrough(gateway, (topic, isSluiceController) =>
    withBrokerSettings(topic, { image: image(), config: config(), isSluiceController }),
  );
  const topics: TopicLookup = {
    hasPartition: (topic, partition) => quorum.image().topics.byName.get(topic)?.partitions[partition] !== undefined,
    topicName: (id) => quorum.image().topics.byId.get(id)?.name,
  };
  const replication = createReplication(loggingAs('state.change.logger', context), nodeQuorum, topics, gateway);
  const { replicas } = replication;
  const delayedDelivery = new DelayedDelivery(context);
  context.lifecycle.onStop(() => delayedDelivery.close());
  const tier = createTier(context, {
    image,
    replicas,
    createCatalog: () => createCatalog(context, { quorum, replicas, createTopics }),
  });
  const producerIds = createProducerIds(context, gateway);
  const deadLetters = new BrokerDeadLetters({
    brokerId,
    clock,
    random,
    logger,
    config,
    image,
    replicas,
    brokers: nodes.brokers,
    createTopics,
  });
  context.lifecycle.onStop(() => deadLetters.close());
  const payloadWorkers = new PayloadWorkers(clock, logger);
  context.lifecycle.onStop(() => payloadWorkers.close());
  const internalTopics = new InternalTopics({ createTopics, quorum });
  const coordinators = createCoordinators(loggingAs('org.apache.kafka.coordinator', context), {
    quorum,
    replicas,
    producerIds,
    internalTopics,
  });
  const servingGate = new ServingGate({ clock });
  const stateLimits = createStateLimits(heapLimitBytes(), { clock, logger });
  const { entry: schemasEntry, ...schemas } = createSchemas(context, {
    quorum,
    servingGate,
    replicas,
    createTopics,
    stateLimits,
  });
  const services: BrokerServices = {
    brokerId,
    clock,
    config,
    dynamicConfigProblem: context.dynamicConfigProblem,
    auditLog: context.auditLog,
    logLevels: logger.levels ?? new LogLevels('OFF'),
    consoleSample: context.consoleSample,
    rolesOf: listenerRoles(context.staticConfig),
    accessControl: new AccessControl(
      context.staticConfig,
      loggingAs('kafka.authorizer.logger', { clock, logger, image: () => imageForLogins(quorum) }),
    ),
    clientQuotas: new ClientQuotas(context.staticConfig, { clock, image }),
    clientMetrics: new ClientMetrics({ clock, random, config, image, memory: stateLimits.clientMetrics }),
    saslAuthenticator: createSaslAuthenticator(context, nodeQuorum),
    addressTickets: new AddressTickets(brokerId, { random, brokers: nodes.brokers }),
    registryEndpoint: new RegistryEndpoint(brokerId, context.staticConfig, { image }),
    topicSchemas: new TopicSchemas({
      clock,
      logger,
      config,
      image,
      store: () => services.schemas,
      checkInWorker: payloadWorkers.check,
    }),
    quorum,
    controller: role.controller,
    balancer: createBalancer(context, quorum, replication, gateway),
    topics,
    streamsTopicCreation: new StreamsTopicCreation({ createTopics, clock }),
    topicCreation: new TopicCreation({ config }, { createTopics }),
    producerIds,
    logs,
    replicas,
    internalTopics,
    ...coordinators,
    ...schemas,
    coordinators: [...coordinators.coordinators, schemasEntry],
    tier,
    delayedDelivery,
    transactionVerifier: new TransactionVerifier(
      { brokerId },
      {
        clock,
        config,
        image,
        producerMemory: stateLimits.producers,
        coordinator: coordinators.transactions,
        brokers: nodes.brokers,
      },
    ),
    stateLimits,
    fetchSessions: new FetchSessions(
      { maxSessions: config().get('max.incremental.fetch.session.cache.slots'), memory: stateLimits.fetchSessions },
      { clock, random },
    ),
    shareSessions: new ShareSessions({
      clock,
      maxSessions: () => config().get('group.share.max.share.sessions'),
      memory: stateLimits.shareSessions,
    }),
    sharePartitions: new SharePartitions({
      clock,
      replicas,
      memory: stateLimits.sharePartitions,
      windowLimit: stateLimits.shareWindows,
      states: coordinators.shareStates,
      deadLetters,
      settingsOf: (groupId) => cachedShareGroupSettings(config(), configsOf(image(), RESOURCE_TYPE.GROUP, groupId)),
    }),
    controllerGateway: gateway,
    nodes,
    requestStatistics: new RequestStatistics({ clock }),
    requestErrors: new RequestErrors(),
    servingGate,
    brokerLiveness: role.brokerLiveness,
    handleEnveloped: (frame, connection) => internal.handleEnveloped(frame, connection),
  };
  countDurableState(services);
  return {
    services,
    replication,
    tier,
    startFeatures: () => {
      delayedDelivery.start(replicas);
      const controller = { brokerEpoch: context.brokerEpoch, alterPartition: alterPartitionThrough(gateway, context) };
      tier?.start(replicas, controllerChecks(brokerId, controller));
    },
    handleRequest: createRequestHandlers(context, services, { internal, interceptor }),
  };
}

/** Services send requests to this broker itself, while the request handlers need the services. */
class InternalRequests {
  handleOwn: FrameHandler = () => Promise.resolve(undefined);
  handleEnveloped: FrameHandler = () => Promise.resolve(undefined);
}

function createRequestHandlers(
  { clock, logger, auditLog }: NodeContext,
  services: BrokerServices,
  { internal, interceptor }: { readonly internal: InternalRequests; readonly interceptor: RequestInterceptor },
): RequestHandler {
  const { controllerGateway, servingGate, quorum, accessControl, saslAuthenticator, clientQuotas: quotas } = services;
  const handlers = createHandlers(services);
  const errors = services.requestErrors;
  const dependencies = { logger, errors, failures: new HandlerFailures({ clock, logger, errors }) };
  const controllerProblem = (): string | undefined => quorum.controllerProblem;
  internal.handleOwn = frameHandlerOf(createDispatch(handlers, dependencies));
  const forController = handlers.filter(({ traits }) => traits.forController);
  internal.handleEnveloped = frameHandlerOf(
    createDispatch(forController, dependencies, { accessControl, quotas, controllerProblem }),
  );
  const options = {
    accessControl,
    audit: auditLog.isEnabled ? new RequestAudit(auditLog, { clock, topicName: accessControl.topicName }) : undefined,
    authenticator: saslAuthenticator,
    rolesOf: services.rolesOf,
    quotas,
    controllerGateway,
    servingGate,
    controllerProblem,
    interceptor,
  };
  const statistics = services.requestStatistics;
  const inPlace = createInPlaceDispatch(handlers, { ...dependencies, statistics }, options);
  const dispatch = statistics.measure(handlers, createDispatch(handlers, dependencies, options));
  return Object.assign(withRequestLog(handlers, { dispatch, inPlace }, { clock, logger }), { holdsBack });
}

/** Until the metadata is complete, only controller listeners are open. */
function imageForLogins(quorum: MetadataQuorum): MetadataImage {
  if (quorum.isComplete || quorum.provisionalSecurity === undefined) return quorum.image();
  return { ...quorum.image(), security: quorum.provisionalSecurity() };
}

function createSaslAuthenticator(
  { config, staticConfig, clock, random, logger, auditLog, fileSystem, lifecycle }: NodeContext,
  { quorum }: NodeQuorum,
): SaslAuthenticator {
  const protocols = securityProtocols(staticConfig);
  const authenticator = new SaslAuthenticator(
    { config, protocols: typeof protocols === 'string' ? new Map() : protocols },
    {
      clock,
      random,
      logger,
      auditLog,
      fileSystem,
      image: () => imageForLogins(quorum),
      isComplete: () => quorum.isComplete,
    },
  );
  lifecycle.onStop(() => authenticator.close());
  return authenticator;
}

function createGateway(
  { staticConfig, clock, logger, nodes, lifecycle }: NodeContext,
  nodeQuorum: NodeQuorum,
  internal: InternalRequests,
): ControllerGateway {
  const connection = internalConnection();
  const gateway = new ControllerGateway(
    { requestTimeoutMs: staticConfig.get('request.timeout.ms'), maxControllerWaitMs: MAX_CONTROLLER_WAIT_MS },
    {
      clock,
      logger,
      quorum: nodeQuorum.quorum,
      // With ZooKeeper, the controller is a broker.
      controllers: () => (nodeQuorum.usesHeartbeats() ? nodes.controllers : nodes.brokerAddresses),
      handle: (frame) => internal.handleOwn(frame, connection),
    },
  );
  lifecycle.onStop(() => gateway.close());
  return gateway;
}

function createReplication(
  context: NodeContext,
  { quorum }: NodeQuorum,
  topics: TopicLookup,
  gateway: ControllerGateway,
): Replication {
  const { nodeId: brokerId, config, brokerEpoch, clock, logger, logs, nodes, lifecycle } = context;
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
      alterPartition: alterPartitionThrough(gateway, context),
      openChannel: (id) => nodes.brokers.connect(id),
    },
  );
  lifecycle.onStop(() => replication.stop());
  return replication;
}

function alterPartitionThrough(gateway: ControllerGateway, { staticConfig }: NodeContext): AlterPartition {
  // Over a dead connection there is no response. The request is then repeated over a new one, which is safe.
  const timeoutMs = staticConfig.get('broker.session.timeout.ms') / 2;
  return (request) => gateway.request(alterPartition, request, { timeoutMs });
}

function createBalancer(
  { nodeId: brokerId, brokerEpoch, config, clock, logger, auditLog, logs, nodes }: NodeContext,
  quorum: MetadataQuorum,
  { replicas }: Replication,
  gateway: ControllerGateway,
): Balancer {
  const actor = { user: null, host: 'itself', listener: 'itself', clientId: 'balancer' };
  return new Balancer(
    { brokerId },
    {
      clock,
      logger,
      config,
      image: () => quorum.image(),
      brokers: nodes.brokers,
      ownLoad: () => localLoad(logs, replicas, config()),
      sendMoves: (moves) => gateway.request(sluiceMove, { brokerId, brokerEpoch: brokerEpoch(), moves }),
      audit: (resourceName, details) => {
        const event = { action: 'Balance', outcome: 'done', resourceType: 'topic', resourceName } as const;
        auditLog.record(actor, { ...event, details: () => details });
      },
    },
  );
}

function createProducerIds(context: NodeContext, gateway: ControllerGateway): ProducerIds {
  const { nodeId: brokerId, brokerEpoch, clock, logger, lifecycle } = context;
  const allocate = () => allocateProducerIdsThrough(gateway, { brokerId, brokerEpoch: brokerEpoch() });
  const producerIds = new ProducerIds({ clock, logger, allocate });
  lifecycle.onStop(() => producerIds.close());
  return producerIds;
}
