import type { Clock } from '../../common/base/clock.ts';
import type { LogLevels } from '../../common/base/logging/log-levels.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type {
  SluiceMirrorPeerRequest,
  SluiceMirrorPeerResponse,
  SluiceMirrorsRequest,
  SluiceMirrorsResponse,
} from '../../common/protocol/apis/sluice-mirrors.ts';
import type { Balancer } from '../balancer/balancer.ts';
import type { BrokerConfig, DynamicValues } from '../config/broker-config.ts';
import type { Controller } from '../controller/controller.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { ShareStateClient } from '../coordinator/share/share-state-client.ts';
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { DelayedDelivery } from '../queues/delay/delayed-delivery.ts';
import type { Permits } from '../queues/delivery/permits.ts';
import type { JobLedgers } from '../queues/jobs/job-ledgers.ts';
import type { SharePartitions } from '../queues/share-partitions.ts';
import type { SchemaCoordinator } from '../registry/store/schema-coordinator.ts';
import type { SchemaStore } from '../registry/store/schema-store.ts';
import type { RegistryEndpoint } from '../registry/validation/registry-endpoint.ts';
import type { TopicSchemas } from '../registry/validation/topic-schemas.ts';
import type { Replicas, TopicLookup } from '../replication/replicas.ts';
import type { ServedPartitions } from '../replication/served-partition.ts';
import type { LogManager } from '../storage/logs.ts';
import type { Rejections } from '../system/rejections.ts';
import type { StateLimits } from '../system/state-limits.ts';
import type { Tier } from '../tier/tier.ts';
import type { TierStats } from '../tier/tier-stats.ts';
import type { AccessControl } from './access-control.ts';
import type { AuditLog } from './audit/audit-log.ts';
import type { AddressTickets } from './authentication/address-tickets.ts';
import type { SaslAuthenticator } from './authentication/sasl-authenticator.ts';
import type { ClientMetrics } from './client-metrics/client-metrics.ts';
import type { CoordinatorEntry } from './coordinators.ts';
import type { Feature } from './features/feature.ts';
import type { ProblemMonitor } from './features/problem-monitor.ts';
import type { InternalTopics } from './internal-topics.ts';
import type { BrokerLiveness } from './membership/broker-liveness.ts';
import type { ClusterNodes } from './membership/cluster-nodes.ts';
import type { ControllerGateway } from './membership/controller-gateway.ts';
import type { ProducerIds } from './membership/producer-ids.ts';
import type { ClientQuotas } from './quotas/client-quotas.ts';
import type { FetchSessions } from './requests/fetch/fetch-sessions.ts';
import type { FrameHandler } from './requests/internal-requests.ts';
import type { ListenerRoles } from './requests/listener-apis.ts';
import type { RequestErrors } from './requests/request-errors.ts';
import type { RequestStatistics } from './requests/request-statistics.ts';
import type { ServingGate } from './requests/serving-gate.ts';
import type { ShareSessions } from './requests/share-sessions.ts';
import type { StreamsTopicCreation } from './streams-topic-creation.ts';
import type { TopicCreation } from './topic-creation.ts';
import type { MarkerWriter } from './transactions/marker-writer.ts';
import type { TransactionVerifier } from './transactions/transaction-verifier.ts';

/** The services that request handlers use. `node/create-services.ts` builds them. */
export interface BrokerServices extends FeatureServices {
  readonly brokerId: BrokerId;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The current configuration, including dynamic values. */
  config(): BrokerConfig;
  /**
   * Returns why this node cannot run with these dynamic values, or undefined if it can. `changed` lists the new ones.
   */
  dynamicConfigProblem(values: DynamicValues, changed: readonly string[]): Promise<string | undefined>;
  readonly auditLog: AuditLog;
  readonly logLevels: LogLevels;
  readonly rolesOf: (listener: string) => ListenerRoles;
  readonly accessControl: AccessControl;
  readonly clientQuotas: ClientQuotas;
  readonly clientMetrics: ClientMetrics;
  readonly saslAuthenticator: SaslAuthenticator;
  readonly addressTickets: AddressTickets;
  readonly quorum: MetadataQuorum;
  readonly controller: Controller;
  readonly topics: TopicLookup;
  readonly topicCreation: TopicCreation;
  readonly streamsTopicCreation: StreamsTopicCreation;
  readonly producerIds: ProducerIds;
  readonly internalTopics: InternalTopics;
  readonly coordinators: readonly CoordinatorEntry[];
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareStates: ShareStateClient;
  readonly transactionVerifier: TransactionVerifier;
  readonly markerWriter: MarkerWriter;
  readonly logs: LogManager;
  /** Handlers look up partitions through `ServedPartitions`. The other members are for metrics and checkpoints. */
  readonly replicas: ServedPartitions &
    Pick<
      Replicas,
      | 'busyFollowers'
      | 'reachability'
      | 'count'
      | 'highWatermarkOf'
      | 'isUncreated'
      | 'needsOpening'
      | 'partitions'
      | 'statistics'
    > &
    Pick<
      Replicas,
      'findIdleLeader' | 'findOpen' | 'findUnopened' | 'hasUnopened' | 'unopened' | 'untilChecked' | 'untilNewestKnown'
    >;
  readonly stateLimits: StateLimits;
  readonly fetchSessions: FetchSessions;
  readonly controllerGateway: ControllerGateway;
  readonly nodes: ClusterNodes;
  readonly requestStatistics: RequestStatistics;
  readonly requestErrors: RequestErrors;
  readonly rejections: Rejections;
  readonly brokerLiveness: BrokerLiveness;
  /** The latest sample for the web console's charts, if this broker collects it. The other brokers copy it. */
  readonly consoleSample: () => Buffer | undefined;
  readonly servingGate: ServingGate;
  /** Responds to a request that another broker has forwarded in an envelope. */
  readonly handleEnveloped: FrameHandler;
  /** Handles a request from this broker itself, skipping authentication and authorization. */
  readonly handleLocal: FrameHandler;
}

/** The parts of the features that handlers use. Built by `node/features.ts`. */
export interface FeatureServices {
  readonly features: readonly Feature[];
  readonly problems: ProblemMonitor;
  readonly topicSchemas: TopicSchemas;
  readonly balancer: Balancer;
  readonly mirrors: {
    respondToClient(request: SluiceMirrorsRequest): Promise<SluiceMirrorsResponse>;
    respondToPeer(request: SluiceMirrorPeerRequest): Promise<SluiceMirrorPeerResponse>;
    /** The caller has checked the revision. */
    respondAsController(frame: Buffer, revision: number): Promise<SluiceMirrorPeerResponse>;
  };
  /** Undefined if no object store is configured. */
  readonly tier: Tier | undefined;
  readonly tierStats: () => TierStats | undefined;
  readonly queues: {
    readonly sessions: ShareSessions;
    readonly partitions: SharePartitions;
    readonly permits: Pick<Permits, 'take'>;
    readonly ledgers: JobLedgers;
    readonly delays: Pick<DelayedDelivery, 'waiting'>;
  };
  /** Present on every broker, even if its registry is disabled. It reads nothing until first used. */
  readonly registry: {
    readonly store: SchemaStore;
    readonly coordinator: Pick<SchemaCoordinator, 'readLog' | 'run' | 'prepare'>;
    readonly endpoint: RegistryEndpoint;
  };
}
