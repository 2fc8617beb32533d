/**
 * The active controller, the counterpart of Kafka's QuorumController. It turns requests into metadata records and
 * responds only once they are committed. Each decision is a pure function of a metadata image, defined in the file for
 * its subject. This class runs the decisions in order against the quorum.
 */
import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { suppressRepeats } from '../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import type { Random } from '../../common/base/random.ts';
import type { BrokerId, Offset } from '../../common/base/units.ts';
import type { AllocateProducerIdsResponse } from '../../common/protocol/apis/allocate-producer-ids.ts';
import type {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../common/protocol/apis/alter-client-quotas.ts';
import type { AlterConfigsRequest, AlterConfigsResponse } from '../../common/protocol/apis/alter-configs.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../common/protocol/apis/alter-partition.ts';
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../common/protocol/apis/alter-partition-reassignments.ts';
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../common/protocol/apis/alter-user-scram-credentials.ts';
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../common/protocol/apis/assign-replicas-to-dirs.ts';
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '../../common/protocol/apis/broker-heartbeat.ts';
import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../common/protocol/apis/broker-registration.ts';
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../common/protocol/apis/controller-registration.ts';
import type { CreateAclsRequest, CreateAclsResponse } from '../../common/protocol/apis/create-acls.ts';
import type {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../common/protocol/apis/create-delegation-token.ts';
import type {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../common/protocol/apis/create-partitions.ts';
import type { CreateTopicsRequest, CreateTopicsResponse } from '../../common/protocol/apis/create-topics.ts';
import type { DeleteAclsRequest, DeleteAclsResponse } from '../../common/protocol/apis/delete-acls.ts';
import type { DeleteTopicsRequest, DeleteTopicsResponse } from '../../common/protocol/apis/delete-topics.ts';
import type { ElectLeadersRequest, ElectLeadersResponse } from '../../common/protocol/apis/elect-leaders.ts';
import type { ExpireDelegationTokenRequest } from '../../common/protocol/apis/expire-delegation-token.ts';
import type {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../common/protocol/apis/incremental-alter-configs.ts';
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../../common/protocol/apis/list-partition-reassignments.ts';
import type { RenewDelegationTokenRequest } from '../../common/protocol/apis/renew-delegation-token.ts';
import type {
  SluiceDefineQueueRequest,
  SluiceDefineQueueResponse,
} from '../../common/protocol/apis/sluice-define-queue.ts';
import type {
  SluiceImportUsersRequest,
  SluiceImportUsersResponse,
} from '../../common/protocol/apis/sluice-import-users.ts';
import type { SluiceAlterMirrorRequest } from '../../common/protocol/apis/sluice-mirrors.ts';
import type { SluiceMoveRequest, SluiceMoveResponse } from '../../common/protocol/apis/sluice-move.ts';
import type {
  SluiceRecordSchemaIdsRequest,
  SluiceRecordSchemaIdsResponse,
} from '../../common/protocol/apis/sluice-record-schema-ids.ts';
import type {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../common/protocol/apis/unregister-broker.ts';
import type {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../common/protocol/apis/unregister-controller.ts';
import type { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../common/protocol/apis/update-features.ts';
import { ErrorCode, errorName, isRetriable } from '../../common/protocol/error-codes.ts';
import type { Access } from '../../common/security/access.ts';
import type { Principal } from '../../common/security/principal.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { SYSTEM_TOPICS } from '../config/system-topics.ts';
import type { BrokerReference, BrokerRegistration, LiveBroker } from '../metadata/broker-registration.ts';
import { isActiveBroker, type MetadataImage } from '../metadata/image.ts';
import { supports } from '../metadata/metadata-version.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import { KRAFT_VERSION_FEATURE } from '../metadata/quorums/raft/leadership.ts';
import { newRecord } from '../metadata/records.ts';
import { schemaIdRecords } from '../metadata/schema-ids.ts';
import type { Steps } from '../system/scheduling/steps.ts';
import { noStateLimit, type Priority, type StateLimit } from '../system/state-limits.ts';
import { createAcls, createAclsErrorResponse, deleteAcls, deleteAclsErrorResponse } from './acls.ts';
import { activationRecords } from './activation.ts';
import { alterPartition, alterPartitionErrorResponse } from './alter-partition.ts';
import { type ApiError, apiErrorOf, isApiError } from './api-error.ts';
import { applyBalancerMoves, balancerMovesErrorResponse } from './balancer-moves.ts';
import { brokerHeartbeat, type HeartbeatOutcome } from './broker-heartbeat.ts';
import { BrokerSessions } from './broker-sessions.ts';
import { type AddressNames, alterClientQuotas, alterClientQuotasErrorResponse } from './client-quotas.ts';
import { alterConfigs, alterConfigsErrorResponse, incrementalAlterConfigs } from './configs.ts';
import {
  createDelegationToken,
  expireDelegationToken,
  renewDelegationToken,
  type TokenContext,
  type TokenExpiry,
  tokenNotCreated,
} from './delegation-tokens.ts';
import { assignReplicasErrorResponse, assignReplicasToDirectories } from './directory-changes.ts';
import { electLeaders, electLeadersErrorResponse } from './elect-leaders.ts';
import { updateFeatures, updateFeaturesErrorResponse } from './features.ts';
import { withoutRegrowth } from './internal-topics.ts';
import { capacityCheck, configPriority } from './metadata-capacity.ts';
import { alterMirror } from './mirrors.ts';
import type { PartitionQuota } from './partition-quota.ts';
import { createPartitions, createPartitionsErrorResponse } from './partitions.ts';
import { type Decide, type Decision, PendingImage } from './pending-image.ts';
import { PeriodicTasks } from './periodic-tasks.ts';
import { allocateProducerIds } from './producer-ids.ts';
import { defineQueue } from './queues.ts';
import {
  alterPartitionReassignments,
  alterPartitionReassignmentsErrorResponse,
  listPartitionReassignments,
} from './reassignments.ts';
import {
  beginControlledShutdown,
  checkBrokerEpoch,
  fenceBroker,
  type Registered,
  registerBroker,
  registerController,
  unfenceBroker,
  unregisterBroker,
  unregisterController,
} from './registration.ts';
import {
  alterScramCredentials,
  alterScramCredentialsErrorResponse,
  hasScramCredential,
  importScramCredentials,
} from './scram-credentials.ts';
import { createTopicsErrorResponse, createTopicsInSteps, deleteTopics, deleteTopicsErrorResponse } from './topics.ts';

export interface ControllerDependencies {
  readonly quorum: MetadataQuorum;
  readonly random: Random;
  readonly logger: Logger;
  readonly clock: Clock;
}

export type { BrokerReference } from '../metadata/broker-registration.ts';

export interface ControllerOptions {
  /** The current configuration, including dynamic values. */
  readonly config: () => BrokerConfig;
  /** Whether a broker without heartbeats is fenced. False if `syncLiveBrokers` reports which brokers are live. */
  readonly requiresHeartbeats?: () => boolean;
  /** Default: 0. */
  readonly firstProducerId?: number;
}

export class Controller {
  readonly #pending: PendingImage;
  readonly #random: Random;
  readonly #clock: Clock;
  #memory: StateLimit;
  readonly #logger: Logger;
  /** Suppresses duplicates of errors that recur whenever a client or broker retries. */
  readonly #problemLogger: Logger;
  readonly #config: () => BrokerConfig;
  readonly #firstProducerId: number | undefined;
  readonly #quorum: MetadataQuorum;
  readonly #sessions: BrokerSessions;
  readonly #tasks: PeriodicTasks;

  constructor(options: ControllerOptions, dependencies: ControllerDependencies) {
    const { quorum, random, logger, clock } = dependencies;
    this.#config = options.config;
    this.#firstProducerId = options.firstProducerId;
    this.#quorum = quorum;
    const activation = (image: MetadataImage) => {
      const records = activationRecords(image, options.config());
      if (records.length > 0 && image.brokers.size > 0) {
        this.#problemLogger.warn(
          'Repairing the cluster metadata, because nodes may have used different values of min.insync.replicas',
          { changes: records.length, remedy: 'Check the value: sluice config describe broker' },
        );
      }
      return records;
    };
    this.#pending = new PendingImage(quorum, activation, clock);
    this.#random = random;
    this.#clock = clock;
    this.#memory = noStateLimit(clock);
    this.#logger = logger;
    this.#problemLogger = suppressRepeats(logger, clock);
    this.#sessions = new BrokerSessions(clock);
    this.#tasks = new PeriodicTasks(
      { config: options.config, requiresHeartbeats: options.requiresHeartbeats ?? (() => true) },
      { quorum, pending: this.#pending, sessions: this.#sessions, clock, random, logger },
    );
  }

  /** Called when this node becomes the active controller or resigns. */
  roleChanged(active: boolean): void {
    this.#pending.roleChanged();
    if (active) this.#tasks.start();
    else this.#tasks.stop();
  }

  /** Sets the heap limit beyond which clients cannot grow the metadata. */
  limitMetadata(memory: StateLimit): void {
    this.#memory = memory;
  }

  /** Stops the periodic tasks. */
  close(): void {
    this.#tasks.stop();
  }

  /** Creates topics. The response has the id, partitions and configs of each topic, or an error. */
  createTopics(
    request: CreateTopicsRequest,
    quota?: PartitionQuota,
    { mayAttach = false } = {},
  ): Promise<CreateTopicsResponse> {
    const unreadableTopics = this.#quorum.unreadableTopics?.reasons;
    const policies = { config: this.#config(), random: this.#random, unreadableTopics, quota, mayAttach };
    return this.#respond(
      (image) => createTopicsInSteps(image, request, policies),
      (error) => createTopicsErrorResponse(request, error),
      request.topics.every(({ name }) => SYSTEM_TOPICS.has(name)) ? undefined : 'high',
    );
  }

  defineQueue(
    request: SluiceDefineQueueRequest,
    access: Access,
    quota?: PartitionQuota,
  ): Promise<SluiceDefineQueueResponse> {
    const unreadableTopics = this.#quorum.unreadableTopics?.reasons;
    const policies = { config: this.#config(), random: this.#random, unreadableTopics, quota, access };
    return this.#respond(
      (image) => defineQueue(image, request, policies),
      (error) => error,
      request.groupId === null ? 'high' : 'low',
    );
  }

  async deleteTopics(request: DeleteTopicsRequest, quota?: PartitionQuota): Promise<DeleteTopicsResponse> {
    const options = { config: this.#config(), quota };
    const answer = await this.#respond<DeleteTopicsResponse>(
      (image) => deleteTopics(image, request, options),
      (error) => deleteTopicsErrorResponse(request, error),
    );
    return { ...answer, responses: await Promise.all(answer.responses.map((each) => this.#deleteUnreadable(each))) };
  }

  /** Deletes a topic that is not in the image because its stored state is unreadable. */
  async #deleteUnreadable(response: DeleteTopicsResponse['responses'][number]): Promise<typeof response> {
    const { name, errorCode } = response;
    const { unreadableTopics } = this.#quorum;
    if (
      errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
      name === null ||
      unreadableTopics?.reasons.has(name) !== true
    ) {
      return response;
    }
    try {
      await unreadableTopics.delete(name);
      return { ...response, errorCode: ErrorCode.NONE, errorMessage: null };
    } catch (error) {
      return { ...response, ...apiErrorOf(error) };
    }
  }

  createPartitions(request: CreatePartitionsRequest, quota?: PartitionQuota): Promise<CreatePartitionsResponse> {
    const policies = { config: this.#config(), random: this.#random, quota };
    return this.#respond(
      (image) => createPartitions(image, request, policies),
      (error) => createPartitionsErrorResponse(request, error),
      'high',
    );
  }

  alterConfigs(request: AlterConfigsRequest): Promise<AlterConfigsResponse> {
    const config = this.#config();
    return this.#respond(
      (image) => alterConfigs(image, request, config),
      (error) => alterConfigsErrorResponse(request, error),
      configPriority(request),
    );
  }

  incrementalAlterConfigs(
    request: IncrementalAlterConfigsRequest,
    { isInternal = false } = {},
  ): Promise<IncrementalAlterConfigsResponse> {
    const config = this.#config();
    return this.#respond(
      (image) => incrementalAlterConfigs(image, request, config, { isInternal }),
      (error) => alterConfigsErrorResponse(request, error),
      configPriority(request),
    );
  }

  createAcls(request: CreateAclsRequest): Promise<CreateAclsResponse> {
    return this.#respond(
      (image) => createAcls(image, request, { random: this.#random }),
      (error) => createAclsErrorResponse(request, error),
      'high',
    );
  }

  alterScramCredentials(request: AlterUserScramCredentialsRequest): Promise<AlterUserScramCredentialsResponse> {
    return this.#respond(
      (image) => alterScramCredentials(image, request),
      (error) => alterScramCredentialsErrorResponse(request, error),
      'high',
    );
  }

  importScramCredentials(request: SluiceImportUsersRequest): Promise<SluiceImportUsersResponse> {
    return this.#respond(
      (image) => importScramCredentials(image, request),
      (error) => ({ ...error, keptUsers: [] }),
      'high',
    );
  }

  alterClientQuotas(request: AlterClientQuotasRequest, names: AddressNames): Promise<AlterClientQuotasResponse> {
    return this.#respond(
      (image) => alterClientQuotas(image, request, names),
      (error) => alterClientQuotasErrorResponse(request, error),
      'high',
    );
  }

  deleteAcls(request: DeleteAclsRequest): Promise<DeleteAclsResponse> {
    return this.#respond(
      (image) => deleteAcls(image, request),
      (error) => deleteAclsErrorResponse(request, error),
    );
  }

  /** Creates a delegation token. The response contains the HMAC that the owner authenticates with. */
  createDelegationToken(
    request: CreateDelegationTokenRequest,
    { owner, requester }: { readonly owner: Principal; readonly requester: Principal },
  ): Promise<CreateDelegationTokenResponse> {
    const context = this.#tokenContext(requester);
    const rejected = (errorCode: ErrorCode) => ({
      records: [],
      result: tokenNotCreated(errorCode, { owner, requester }, 0),
    });
    const hadCredential = hasScramCredential(this.#quorum.image(), owner);
    return this.#respond(
      (image) => {
        if (!supports(image, 'delegationTokens')) return rejected(ErrorCode.UNSUPPORTED_VERSION);
        // A deletion that is still being written has not closed the user's connections, and would not revoke this token.
        if (hadCredential && !hasScramCredential(image, owner))
          return rejected(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        return createDelegationToken(request, owner, context, { random: this.#random });
      },
      ({ errorCode }) => tokenNotCreated(errorCode, { owner, requester }, -1),
      'low',
    );
  }

  renewDelegationToken(request: RenewDelegationTokenRequest, requester: Principal): Promise<TokenExpiry> {
    const context = this.#tokenContext(requester);
    return this.#respond(
      (image) => renewDelegationToken(image, request, context),
      ({ errorCode }) => ({ errorCode, expiryTimestampMs: 0 }),
    );
  }

  expireDelegationToken(request: ExpireDelegationTokenRequest, requester: Principal): Promise<TokenExpiry> {
    const context = this.#tokenContext(requester);
    return this.#respond(
      (image) => expireDelegationToken(image, request, context),
      ({ errorCode }) => ({ errorCode, expiryTimestampMs: 0 }),
    );
  }

  #tokenContext(requester: Principal): TokenContext {
    return { config: this.#config(), nowMs: this.#clock.wallMs(), requester };
  }

  /** Sets finalized feature levels. The form of the response depends on `apiVersion`. */
  async updateFeatures(request: UpdateFeaturesRequest, apiVersion: number): Promise<UpdateFeaturesResponse> {
    const config = this.#config();
    const peers = this.#quorum.peers?.();
    const decide = (validateOnly: boolean) =>
      this.#respond(
        (image) => updateFeatures(image, { ...request, validateOnly }, apiVersion, config, peers?.kraftVersion),
        updateFeaturesErrorResponse,
      );
    const level = request.featureUpdates.findLast(({ feature }) => feature === KRAFT_VERSION_FEATURE)?.maxVersionLevel;
    if (peers !== undefined && level !== undefined && level !== peers.kraftVersion) {
      // The voters store this level and cannot lower it again, so all other updates are checked first.
      const checked = await decide(true);
      if (checked.errorCode !== ErrorCode.NONE) return checked;
      const upgraded = await peers.upgrade(level, request);
      if (upgraded.errorCode !== ErrorCode.NONE) return { ...upgraded, results: [] };
    }
    return decide(request.validateOnly);
  }

  /**
   * Changes the ISR of partitions at their leader's request. Any error except NEW_LEADER_ELECTED means that nothing
   * changed.
   */
  alterPartition(request: AlterPartitionRequest): Promise<AlterPartitionResponse> {
    const config = this.#config();
    if (request.isUnreachable) this.#sessions.recordUnreachable(request);
    return this.#respond(
      (image) => alterPartition(image, request, config, this.#silentBrokers(image)),
      alterPartitionErrorResponse,
    );
  }

  #silentBrokers(image: MetadataImage): BrokerId[] {
    return this.#sessions.silent(image, this.#quorum.controllerId());
  }

  alterPartitionReassignments(
    request: AlterPartitionReassignmentsRequest,
  ): Promise<AlterPartitionReassignmentsResponse> {
    const config = this.#config();
    return this.#respond(
      (image) => {
        const { records, result } = alterPartitionReassignments(image, request, config);
        return { records: withoutRegrowth(image, records), result };
      },
      (error) => alterPartitionReassignmentsErrorResponse(request, error),
    );
  }

  listPartitionReassignments(request: ListPartitionReassignmentsRequest): Promise<ListPartitionReassignmentsResponse> {
    return this.#respond(
      (image) => ({ records: [], result: listPartitionReassignments(image, request) }),
      (error) => ({ ...error, topics: [] }),
    );
  }

  applyBalancerMoves(request: SluiceMoveRequest): Promise<SluiceMoveResponse> {
    const config = this.#config();
    return this.#respond(
      (image) =>
        applyBalancerMoves(image, request, config, [...this.#sessions.unreachable(), ...this.#silentBrokers(image)]),
      balancerMovesErrorResponse,
    );
  }

  recordSchemaIds({ contexts }: SluiceRecordSchemaIdsRequest): Promise<SluiceRecordSchemaIdsResponse> {
    return this.#respond<SluiceRecordSchemaIdsResponse>(
      (image) => ({ records: schemaIdRecords(image, contexts), result: { errorCode: ErrorCode.NONE } }),
      (error) => error,
    );
  }

  alterMirror(request: SluiceAlterMirrorRequest): Promise<ApiError | undefined> {
    return this.#respond<ApiError | undefined>(
      (image) => alterMirror(image, request),
      (error) => error,
    );
  }

  electLeaders(request: ElectLeadersRequest): Promise<ElectLeadersResponse> {
    const config = this.#config();
    return this.#respond(
      (image) => electLeaders(image, request, config),
      (error) => electLeadersErrorResponse(request, error),
    );
  }

  assignReplicasToDirs(request: AssignReplicasToDirsRequest): Promise<AssignReplicasToDirsResponse> {
    const config = this.#config();
    return this.#respond((image) => assignReplicasToDirectories(image, request, config), assignReplicasErrorResponse);
  }

  /** Allocates a block of producer ids to a broker. */
  allocateProducerIds(broker: BrokerReference): Promise<AllocateProducerIdsResponse> {
    return this.#respond(
      (image) => allocateProducerIds(image, broker, this.#firstProducerId),
      ({ errorCode }) => ({ errorCode, producerIdStart: 0, producerIdLen: 0 }),
    );
  }

  /** Registers a broker. Rejects with a SluiceError whose code is the name of Kafka's error code. */
  async registerBroker(registration: BrokerRegistration): Promise<Registered> {
    const outcome = await this.#register(registration);
    if (isApiError(outcome)) throw errorOf(outcome);
    return outcome;
  }

  /** Registers another broker. It stays fenced until it has caught up. For `isConnected` see `RegistrationOptions`. */
  async brokerRegistration(
    request: BrokerRegistrationRequest,
    { isConnected = false } = {},
  ): Promise<BrokerRegistrationResponse> {
    const { listeners: endpoints, isMigratingZkBroker: _, ...rest } = request;
    const outcome = await this.#register({ ...rest, endpoints, unfenced: false }, isConnected);
    return isApiError(outcome) ? { errorCode: outcome.errorCode } : { errorCode: ErrorCode.NONE, ...outcome };
  }

  /** Registers a controller. A feature level can only change if all registered controllers support it. */
  controllerRegistration(request: ControllerRegistrationRequest): Promise<ControllerRegistrationResponse> {
    return this.#respond<ControllerRegistrationResponse>(
      (image) => registerController(image, request),
      (error) => error,
    );
  }

  async #register(registration: BrokerRegistration, isConnected = false): Promise<Registered | ApiError> {
    const config = this.#config();
    const { brokerId } = registration;
    const outcome = await this.#respond<Registered | ApiError>(
      (image) => {
        // Only a broker that shares a process with the sole voter registers unfenced. No other process can have its ID.
        const hasSession =
          !registration.unfenced && this.#sessions.hasSession(brokerId, config.get('broker.session.timeout.ms'));
        return registerBroker(image, registration, config, { hasSession, isConnected });
      },
      (error) => error,
    );
    if (isApiError(outcome)) {
      this.#problemLogger.warn('Rejected a broker registration', { brokerId, reason: outcome.errorMessage });
      return outcome;
    }
    this.#sessions.register({ brokerId, ...outcome }, this.#quorum.image());
    this.#logger.info('Broker registered', { brokerId, ...outcome });
    return outcome;
  }

  /** Handles the heartbeat of a broker, which can also ask to be fenced or to stop. */
  async brokerHeartbeat(request: BrokerHeartbeatRequest): Promise<BrokerHeartbeatResponse> {
    const broker = { brokerId: request.brokerId, brokerEpoch: request.brokerEpoch };
    const config = this.#config();
    const wasServing = this.#quorum.image().brokers.get(broker.brokerId)?.fenced === false;
    const rejection = request.wantShutDown ? await this.#confirmMajorityFor(broker.brokerId) : undefined;
    if (rejection !== undefined) return { errorCode: rejection.errorCode, shouldShutDown: false };
    const outcome = await this.#respond<HeartbeatOutcome | ApiError>(
      (image) => this.#handleHeartbeat(image, broker, request, config),
      (error) => error,
    );
    if (isApiError(outcome)) return { errorCode: outcome.errorCode, shouldShutDown: false };
    const { isCaughtUp, state } = outcome;
    const image = this.#quorum.image();
    if (state === 'stopping') this.#sessions.recordControlledShutdown(broker, image.offset, image);
    if (state === 'stopped') {
      this.#sessions.clearContact(broker);
      if (wasServing) this.#logger.info('Controlled shutdown of the broker is complete', broker);
    }
    return {
      errorCode: ErrorCode.NONE,
      isCaughtUp,
      isFenced: state === 'fenced' || state === 'stopped',
      shouldShutDown: state === 'stopped',
      sessionTimeoutMs: config.get('broker.session.timeout.ms'),
    };
  }

  /**
   * Recovery from quorum loss keeps uncommitted records, and those of a controlled shutdown would remove the surviving
   * broker from the ISR. They are therefore written only after a no-op record has been committed.
   */
  async #confirmMajorityFor(brokerId: BrokerId): Promise<ApiError | undefined> {
    const hasOtherVoters = (this.#quorum.peers?.()?.controllers.length ?? 0) > 1;
    if (!hasOtherVoters || !isActiveBroker(this.#quorum.image(), brokerId)) return undefined;
    return this.#respond<ApiError | undefined>(
      () => ({ records: [newRecord('noOp', {})], result: undefined }),
      (error) => error,
    );
  }

  *#handleHeartbeat(
    image: MetadataImage,
    broker: BrokerReference,
    request: BrokerHeartbeatRequest,
    config: BrokerConfig,
  ): Steps<Decision<HeartbeatOutcome | ApiError>> {
    const stale = checkBrokerEpoch(image, broker.brokerId, broker.brokerEpoch);
    if (stale !== undefined) return { records: [], result: stale };
    const sessions = this.#sessions;
    sessions.recordContact(broker, image);
    sessions.recordReplicationFactors(broker, request.replicationFactors, image);
    sessions.recordMetadataOffset(broker, request.currentMetadataOffset, image);
    // The controller writes the metadata, so it is always caught up.
    const except = new Set([broker.brokerId, this.#quorum.controllerId()]);
    const context = {
      registrationOffset: sessions.registrationOffset(broker, image),
      controlledShutdownOffset: sessions.controlledShutdownOffset(broker, image),
      lowestActiveOffset: sessions.lowestActiveOffset(image, except),
    };
    return yield* brokerHeartbeat(image, request, context, config);
  }

  /** A broker has fetched the metadata up to `offset`. Fetches report this more often than heartbeats. */
  recordMetadataOffset(broker: BrokerReference, offset: Offset): void {
    const image = this.#quorum.image();
    if (image.brokers.get(broker.brokerId)?.epoch === broker.brokerEpoch)
      this.#sessions.recordMetadataOffset(broker, offset, image);
  }

  /**
   * Sets the complete list of live brokers. In ZooKeeper mode, this is called after every change and replaces
   * heartbeats.
   */
  syncLiveBrokers(live: readonly LiveBroker[]): void {
    this.#tasks.syncLiveBrokers(live);
  }

  /** Fences a broker that is known to be down, without waiting for its session to expire. */
  async fenceDeadBroker(broker: BrokerReference): Promise<void> {
    this.#logger.warn('Fencing a broker that is down', { ...broker });
    await this.fenceBroker(broker);
  }

  /** Lets the broker serve clients, because it has caught up with the metadata. */
  async unfenceBroker(broker: BrokerReference): Promise<void> {
    const config = this.#config();
    throwIfError(await this.#pending.run((image) => unfenceBroker(image, broker, config)));
  }

  /** Fences the broker and moves its leaderships to other brokers. */
  async fenceBroker(broker: BrokerReference): Promise<void> {
    const config = this.#config();
    this.#sessions.clearContact(broker);
    throwIfError(await this.#pending.run((image) => fenceBroker(image, broker, config)));
  }

  /** Moves the leaderships of a broker that is about to stop to other brokers. */
  async beginControlledShutdown(broker: BrokerReference): Promise<void> {
    const config = this.#config();
    throwIfError(await this.#pending.run((image) => beginControlledShutdown(image, broker, config)));
  }

  /** Removes the registration of a broker. Replicas that are assigned to it stay assigned. */
  async unregisterBroker({ brokerId }: UnregisterBrokerRequest): Promise<UnregisterBrokerResponse> {
    const config = this.#config();
    const error = await this.#respond<ApiError | undefined>(
      (image) => unregisterBroker(image, brokerId, config),
      (failure) => failure,
    );
    if (error !== undefined) return error;
    this.#sessions.remove(brokerId);
    return { errorCode: ErrorCode.NONE, errorMessage: null };
  }

  /** Removes the registration of a decommissioned controller. This does not change the quorum's voters. */
  unregisterController({ controllerId }: UnregisterControllerRequest): Promise<UnregisterControllerResponse> {
    const isActive = controllerId === this.#quorum.controllerId();
    return this.#respond<UnregisterControllerResponse>(
      (image) => unregisterController(image, controllerId, { isActive }),
      (error) => error,
    );
  }

  /** A decision with a `priority` is rejected if it would grow the metadata beyond the heap limit for that priority. */
  async #respond<Response>(
    decide: Decide<Response>,
    errorResponse: (error: ApiError) => Response,
    priority?: Priority,
  ): Promise<Response> {
    try {
      return await this.#pending.run(decide, priority && capacityCheck(this.#memory, priority));
    } catch (cause) {
      const error = apiErrorOf(cause);
      // NOT_CONTROLLER is routine: the sender retries with the new controller.
      const level = error.errorCode === ErrorCode.NOT_CONTROLLER ? 'debug' : 'warn';
      this.#problemLogger[level]('Cannot change the cluster metadata', { reason: error.errorMessage });
      return errorResponse(error);
    }
  }
}

function throwIfError(outcome: ApiError | undefined): void {
  if (outcome !== undefined) throw errorOf(outcome);
}

function errorOf({ errorCode, errorMessage }: ApiError): SluiceError {
  return new SluiceError(errorName(errorCode), errorMessage, { retriable: isRetriable(errorCode) });
}
