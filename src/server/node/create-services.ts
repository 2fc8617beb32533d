/** Builds the services that request handlers use, and connects them. */

import { LogLevels } from '../../common/base/logging/log-levels.ts';
import { loggingAs } from '../../common/base/logging/logger.ts';
import { alterPartition } from '../../common/protocol/apis/alter-partition.ts';
import { balancerThrottle } from '../balancer/balancer-throttle.ts';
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
import { createDispatch, DecodedRequests, type RequestInterceptor } from '../broker/requests/dispatch.ts';
import { maxRequestElements } from '../broker/requests/element-limit.ts';
import { createFastPathDispatch } from '../broker/requests/fast-path.ts';
import { FetchSessions } from '../broker/requests/fetch/fetch-sessions.ts';
import { HandlerFailures } from '../broker/requests/handler-failures.ts';
import { createHandlers } from '../broker/requests/handlers.ts';
import { type FrameHandler, frameHandlerOf, internalConnection } from '../broker/requests/internal-requests.ts';
import { listenerRoles } from '../broker/requests/listener-apis.ts';
import { blocks } from '../broker/requests/pipelining.ts';
import { RequestErrors } from '../broker/requests/request-errors.ts';
import { withRequestLog } from '../broker/requests/request-log.ts';
import { RequestStatistics } from '../broker/requests/request-statistics.ts';
import { ServingGate } from '../broker/requests/serving-gate.ts';
import type { BrokerServices, FeatureServices } from '../broker/services.ts';
import { StreamsTopicCreation } from '../broker/streams-topic-creation.ts';
import { TopicCreation } from '../broker/topic-creation.ts';
import { TransactionVerifier } from '../broker/transactions/transaction-verifier.ts';
import { securityProtocols } from '../config/listeners.ts';
import type { RequestHandler } from '../connections/connection.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { AlterPartition } from '../replication/leader/isr-proposals.ts';
import type { TopicLookup } from '../replication/replicas.ts';
import { Replication } from '../replication/replication.ts';
import { heapBudgetBytes, heapLimitBytes } from '../system/process/process-memory.ts';
import { createStateLimits } from '../system/state-limits.ts';
import { createCoordinators } from './coordinators.ts';
import { createFeatures } from './features.ts';
import type { NodeContext } from './node-context.ts';
import type { NodeQuorum } from './quorum/node-quorum.ts';

/** The controller must be available within this time. An election takes a few seconds. */
const MAX_CONTROLLER_WAIT_MS = 8000;

type ControllerServices = Pick<BrokerServices, 'controller' | 'brokerLiveness'>;

export interface CreatedServices {
  readonly services: BrokerServices;
  readonly replication: Replication;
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
  const producerIds = createProducerIds(context, gateway);
  const internalTopics = new InternalTopics({ createTopics, quorum });
  const coordinators = createCoordinators(loggingAs('org.apache.kafka.coordinator', context), {
    quorum,
    replicas,
    producerIds,
    internalTopics,
  });
  const servingGate = new ServingGate({ clock });
  const replicaCount = () => image().replicaCounts.get(brokerId) ?? 0;
  const stateLimits = createStateLimits(heapLimitBytes(), { clock, logger }, replicaCount, heapBudgetBytes());
  const core: Omit<BrokerServices, keyof FeatureServices> = {
    brokerId,
    clock,
    config,
    dynamicConfigProblem: context.dynamicConfigProblem,
    auditLog: context.auditLog,
    logger,
    logLevels: logger.levels ?? new LogLevels('OFF'),
    consoleSample: context.consoleSample,
    rolesOf: listenerRoles(context.staticConfig),
    accessControl: new AccessControl(
      context.staticConfig,
      loggingAs('kafka.authorizer.logger', { clock, logger, image: () => imageForAuthentication(quorum) }),
    ),
    clientQuotas: new ClientQuotas(context.staticConfig, { clock, image }),
    clientMetrics: new ClientMetrics({ clock, random, config, image, memory: stateLimits.clientMetrics }),
    saslAuthenticator: createSaslAuthenticator(context, nodeQuorum),
    addressTickets: new AddressTickets(brokerId, { random, brokers: nodes.brokers }),
    quorum,
    controller: role.controller,
    topics,
    streamsTopicCreation: new StreamsTopicCreation({ createTopics, clock }),
    topicCreation: new TopicCreation({ config }, { createTopics, image }),
    producerIds,
    logs,
    replicas,
    internalTopics,
    ...coordinators,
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
    controllerGateway: gateway,
    nodes,
    requestStatistics: new RequestStatistics({ clock }),
    requestErrors: new RequestErrors(),
    rejections: context.rejections,
    servingGate,
    brokerLiveness: role.brokerLiveness,
    handleEnveloped: (frame, connection) => internal.handleEnveloped(frame, connection),
    handleLocal: (frame, connection) => internal.handleLocal(frame, connection),
  };
  const requests = { createTopics, alterPartition: alterPartitionThrough(gateway, context) };
  const features = createFeatures(context, {
    ...core,
    ...requests,
    replicas,
    replication,
    image,
    services: () => services,
  });
  const services: BrokerServices = { ...core, ...features };
  countDurableState(services);
  return {
    services,
    replication,
    handleRequest: createRequestHandlers(context, services, { internal, interceptor }),
  };
}

/** Breaks a cycle: services send requests to this broker, but the request handlers need the services first. */
class InternalRequests {
  handleLocal: FrameHandler = () => Promise.resolve(undefined);
  handleEnveloped: FrameHandler = () => Promise.resolve(undefined);
}

function createRequestHandlers(
  { clock, logger, auditLog, rejections }: NodeContext,
  services: BrokerServices,
  { internal, interceptor }: { readonly internal: InternalRequests; readonly interceptor: RequestInterceptor },
): RequestHandler {
  const { controllerGateway, servingGate, quorum, accessControl, saslAuthenticator, clientQuotas: quotas } = services;
  const handlers = createHandlers(services);
  const errors = services.requestErrors;
  const dependencies = { logger, errors, rejections, failures: new HandlerFailures({ clock, logger, errors }) };
  const controllerProblem = (): string | undefined => quorum.controllerProblem;
  internal.handleLocal = frameHandlerOf(createDispatch(handlers, dependencies));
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
    replicas: services.replicas,
    controllerProblem,
    interceptor,
    maxElements: maxRequestElements(heapBudgetBytes()),
    decodedRequests: new DecodedRequests(heapBudgetBytes()),
  };
  const statistics = services.requestStatistics;
  const fastPath = createFastPathDispatch(handlers, { ...dependencies, statistics }, options);
  const dispatch = statistics.measure(handlers, createDispatch(handlers, dependencies, options));
  return Object.assign(withRequestLog(handlers, { dispatch, fastPath }, { clock, logger }), { blocks });
}

/** Until the metadata is complete, only controller listeners are open. */
function imageForAuthentication(quorum: MetadataQuorum): MetadataImage {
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
      image: () => imageForAuthentication(quorum),
      isComplete: () => quorum.isComplete,
    },
  );
  quorum.subscribe((delta) => authenticator.onMetadataChange(delta));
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
      handle: (frame) => internal.handleLocal(frame, connection),
    },
  );
  lifecycle.onStop(() => gateway.close());
  return gateway;
}

function createReplication(
  context: NodeContext,
  { quorum, controllerSilentMs, usesHeartbeats }: NodeQuorum,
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
      controllerContact: () => {
        if (quorum.controllerId() < 0 || quorum.controllerProblem !== undefined) return undefined;
        const silentMs =
          usesHeartbeats() || quorum.isActiveController() ? context.heartbeatSilentMs() : controllerSilentMs?.();
        return silentMs === undefined ? undefined : { epoch: quorum.controllerEpoch(), silentMs };
      },
      openChannel: (id) => nodes.brokers.connect(id),
      balancerThrottle: (create) => balancerThrottle(brokerId, config, create),
    },
  );
  lifecycle.onStop(() => replication.stop());
  return replication;
}

function alterPartitionThrough(gateway: ControllerGateway, { staticConfig }: NodeContext): AlterPartition {
  // A dead connection never responds. After the timeout, the request is retried on a new connection, which is safe.
  const timeoutMs = staticConfig.get('broker.session.timeout.ms') / 2;
  return (request) => gateway.request(alterPartition, request, { timeoutMs });
}

function createProducerIds(context: NodeContext, gateway: ControllerGateway): ProducerIds {
  const { nodeId: brokerId, brokerEpoch, clock, logger, lifecycle } = context;
  const allocate = () => allocateProducerIdsThrough(gateway, { brokerId, brokerEpoch: brokerEpoch() });
  const producerIds = new ProducerIds({ clock, logger, allocate });
  lifecycle.onStop(() => producerIds.close());
  return producerIds;
}
