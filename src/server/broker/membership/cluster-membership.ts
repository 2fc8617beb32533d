import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { retry } from '../../../common/base/scheduling/retry.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { brokerHeartbeat } from '../../../common/protocol/apis/broker-heartbeat.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { ReplicationFactors } from '../../config/system-topics.ts';
import type { Connection } from '../../connections/connection.ts';
import type { BrokerRegistration } from '../../metadata/broker-registration.ts';
import { isActiveBroker } from '../../metadata/image.ts';
import { requirementOf, supports } from '../../metadata/metadata-version.ts';
import type { MetadataQuorum } from '../../metadata/quorum.ts';
import { commitsOffsetsHere } from '../requests/offset-committers.ts';
import type { ControllerGateway } from './controller-gateway.ts';

/** Registers a broker in the way that its quorum requires. */
export interface Registrar {
  /** Every new registration has a higher epoch. */
  register(registration: BrokerRegistration): Promise<{ readonly brokerEpoch: number }>;
  /**
   * Calls `listener` when an expired session was replaced, which changes the epoch. Returns a function that
   * unsubscribes.
   */
  onEpoch?(listener: (brokerEpoch: number) => void): () => void;
  /** Whether the broker must send heartbeats. If not, it registers again when it is fenced. */
  readonly needsHeartbeats: boolean;
}

export interface ClusterMembershipOptions {
  readonly brokerId: BrokerId;
  readonly heartbeatIntervalMs: number;
  /** Used only until a controller reports its own value, which takes precedence. */
  readonly sessionTimeoutMs: number;
  /** How long the first registration waits while another broker has this id. */
  readonly maxDuplicateWaitMs: number;
  /** How long `leave` waits until other brokers have taken over the leaderships; 0 disables this. */
  readonly maxHandOverMs: number;
  /** The log directories that failed. */
  readonly offlineLogDirs: () => readonly Uuid[];
  /** The online log directories that get no new partitions. Default: none. */
  readonly cordonedLogDirs?: () => readonly Uuid[];
  /** Default: the controller decides. */
  readonly replicationFactors?: ReplicationFactors;
}

export interface ClusterMembershipDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly quorum: MetadataQuorum;
  readonly gateway: ControllerGateway;
  readonly registrar: Registrar;
  /** Called if another process has taken over the id of this broker, which must stop. */
  readonly onReplaced: (error: Error) => void;
  /** Runs before the controller is asked to move the leaderships. */
  readonly drain?: (isCancelled: () => boolean) => Promise<void>;
  /** The open client connections. Default: none. */
  readonly clients?: () => readonly Connection[];
}

const NOT_REGISTERED = -1;
/** The heartbeat interval while the broker waits to be unfenced or to shut down. */
const SHORT_HEARTBEAT_INTERVAL_MS = 50;
const MIN_HEARTBEAT_TIMEOUT_MS = 1000;
const RETRY_MS = 500;
const MAJORITY_CHECK_MS = 200;
/**
 * An election interrupts metadata propagation, so a stopping controller first lets all brokers learn the new leaders of
 * its partitions.
 */
const STEP_DOWN_DELAY_MS = 150;
/** A fraction of the session timeout. */
const MAX_REDIRECT_SHARE = 2 / 3;
const REGISTRATION_LOST: ReadonlySet<number> = new Set([
  ErrorCode.STALE_BROKER_EPOCH,
  ErrorCode.BROKER_ID_NOT_REGISTERED,
]);

/**
 * Manages this broker's lifecycle in the cluster, like Kafka's BrokerLifecycleManager: it registers with the
 * controller, sends heartbeats, and hands over leadership in a controlled shutdown.
 */
export class ClusterMembership {
  readonly #options: ClusterMembershipOptions;
  readonly #dependencies: ClusterMembershipDependencies;
  #registration: BrokerRegistration | undefined;
  #brokerEpoch = NOT_REGISTERED;
  #registering: Promise<void> | undefined;
  #heartbeatTimer: Timer | undefined;
  #state: 'new' | 'joined' | 'leaving' | 'left' = 'new';
  #mayShutDown = false;
  /** The broker epoch and the cordoned directories of the last report. Empty if none were cordoned. */
  #reportedCordon = '';
  /** When the controller last accepted a heartbeat, and when the current run of accepted heartbeats began. */
  #contact: { readonly lastMs: number; readonly sinceMs: number | undefined } = { lastMs: 0, sinceMs: undefined };
  #fencingReason: string | undefined;
  /** Undefined if the controller does not report it. */
  #controllerSessionTimeoutMs: number | undefined;
  #unsubscribe: () => void = () => undefined;
  #cancelJoin: () => void = () => undefined;

  constructor(options: ClusterMembershipOptions, dependencies: ClusterMembershipDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** The epoch of the latest registration; -1 before the first one. */
  get brokerEpoch(): number {
    return this.#brokerEpoch;
  }

  /** The time since the controller last accepted a heartbeat. 0 if the broker sends none. */
  get silentMs(): number {
    const { registrar, clock } = this.#dependencies;
    return registrar.needsHeartbeats ? clock.monotonicMs() - this.#contact.lastMs : 0;
  }

  /** Whether the controller has accepted a heartbeat within its session timeout. Always true without heartbeats. */
  get hasSession(): boolean {
    // The local value can be shorter than the local heartbeat interval, because Kafka ignores it on a broker.
    const { heartbeatIntervalMs, sessionTimeoutMs } = this.#options;
    return this.silentMs <= (this.#controllerSessionTimeoutMs ?? Math.max(sessionTimeoutMs, 2 * heartbeatIntervalMs));
  }

  get #sessionTimeoutMs(): number {
    return this.#controllerSessionTimeoutMs ?? this.#options.sessionTimeoutMs;
  }

  /** Why this broker asked to be fenced. Undefined unless the controller has fenced it. */
  get fencingReason(): string | undefined {
    return this.#fencingReason;
  }

  /** Registers the broker. Resolves when the metadata of this broker shows that it is unfenced. */
  async join(registration: BrokerRegistration): Promise<void> {
    const { quorum, registrar } = this.#dependencies;
    if (this.#state === 'left') return;
    this.#registration = registration;
    this.#state = 'joined';
    const cancelled = new Promise<void>((resolve) => {
      this.#cancelJoin = resolve;
    });
    registrar.onEpoch?.((brokerEpoch) => {
      this.#brokerEpoch = brokerEpoch;
    });
    await Promise.race([this.#register(), cancelled]);
    if (registrar.needsHeartbeats) await this.#awaitOwnRegistration();
    if (this.#state !== 'joined') return;
    if (registrar.needsHeartbeats) this.startHeartbeats();
    this.#unsubscribe = quorum.subscribe(() => {
      this.#checkRegistration();
      this.#registerDirectories();
      this.#reportCordonedDirectories();
    });
    this.#reportCordonedDirectories();
    await Promise.race([this.#until(() => this.#isUnfenced()), cancelled]);
  }

  /** From now on, the controller expects heartbeats. */
  startHeartbeats(): void {
    if (this.#state !== 'joined') return;
    this.#contact = { lastMs: this.#dependencies.clock.monotonicMs(), sinceMs: undefined };
    // An unfenced broker has nothing to request, so its first heartbeat can wait.
    const isIdle = this.#isUnfenced() && this.#dependencies.quorum.isActiveController();
    this.#scheduleHeartbeat(isIdle ? this.#options.heartbeatIntervalMs : 0);
  }

  /** Ends `join`. The broker does not lead any partition yet, so there is nothing to hand over. */
  cancelJoin(): void {
    this.#endMembership();
    this.#cancelJoin();
  }

  #endMembership(): void {
    this.#state = 'left';
    this.#heartbeatTimer?.cancel();
    this.#unsubscribe();
  }

  /**
   * The controller unfences a broker only after it has read its own registration, so an earlier heartbeat would be
   * wasted.
   */
  #awaitOwnRegistration(): Promise<void> {
    const { quorum, clock } = this.#dependencies;
    const isRead = (): boolean => quorum.image().brokers.get(this.#options.brokerId)?.epoch === this.#brokerEpoch;
    return withTimeout(clock, SHORT_HEARTBEAT_INTERVAL_MS, this.#until(isRead));
  }

  #until(isReached: () => boolean): Promise<void> {
    const { quorum } = this.#dependencies;
    return new Promise((resolve) => {
      const check = (): boolean => {
        const isDone = this.#state !== 'joined' || isReached();
        if (isDone) resolve();
        return isDone;
      };
      if (check()) return;
      const unsubscribe = quorum.subscribe(() => {
        if (check()) unsubscribe();
      });
    });
  }

  #isUnfenced(): boolean {
    const known = this.#dependencies.quorum.image().brokers.get(this.#options.brokerId);
    return known !== undefined && known.epoch === this.#brokerEpoch && !known.fenced;
  }

  /** Concurrent callers share one registration. */
  #register(): Promise<void> {
    this.#registering ??= this.#registerWithRetries().finally(() => {
      this.#registering = undefined;
    });
    return this.#registering;
  }

  async #registerWithRetries(): Promise<void> {
    const { registrar, logger, clock } = this.#dependencies;
    let duplicateSinceMs: number | undefined;
    const shouldRetry = (error: unknown): boolean => {
      if (error instanceof SluiceError && !error.retriable) return false;
      const isDuplicate = error instanceof SluiceError && error.code === 'DUPLICATE_BROKER_REGISTRATION';
      duplicateSinceMs = isDuplicate ? (duplicateSinceMs ?? clock.monotonicMs()) : undefined;
      const waitedMs = clock.monotonicMs() - (duplicateSinceMs ?? Number.POSITIVE_INFINITY);
      if (waitedMs >= this.#options.maxDuplicateWaitMs) throw this.#idInUse('is used by another broker');
      logger.warn('Broker registration failed; retrying', { reason: messageOf(error) });
      return true;
    };
    await retry({ clock, backoff: RETRY_MS, shouldRetry }, async () => {
      if (this.#state !== 'joined' && this.#state !== 'leaving') return;
      const { brokerEpoch } = await registrar.register(this.#registration!);
      this.#brokerEpoch = brokerEpoch;
    });
  }

  #idInUse(what: string): SluiceError {
    return new SluiceError('BROKER_ID_IN_USE', `node.id=${this.#options.brokerId} ${what}`, {
      remedy:
        'Stop one of the two. A copy of a node can join the cluster only with its own node.id and empty directories.',
    });
  }

  #checkRegistration(): void {
    const { quorum, registrar, logger, onReplaced } = this.#dependencies;
    const known = quorum.image().brokers.get(this.#options.brokerId);
    if (known === undefined || this.#state !== 'joined') return;
    // If both kept running, each would mistake the other's acknowledgments for its own.
    if (known.epoch > this.#brokerEpoch && known.incarnationId !== this.#registration?.incarnationId) {
      this.cancelJoin();
      onReplaced(this.#idInUse('was taken over by another broker while this one was unreachable'));
      return;
    }
    // Without heartbeats, only a new registration shows the controller that this broker is alive.
    if (registrar.needsHeartbeats || known.epoch !== this.#brokerEpoch || !known.fenced) return;
    logger.warn('The controller fenced this broker; registering again', { brokerEpoch: this.#brokerEpoch });
    this.#register().catch((error: unknown) => logger.error('Registration failed', { reason: messageOf(error) }));
  }

  /** The controller ignores the log directories of a registration until `metadata.version` has been raised. */
  #registerDirectories(): void {
    const { quorum, registrar, logger } = this.#dependencies;
    const known = quorum.image().brokers.get(this.#options.brokerId);
    if (!registrar.needsHeartbeats || this.#state !== 'joined' || known?.epoch !== this.#brokerEpoch) return;
    if (known.logDirs.length > 0 || !supports(quorum.image(), 'directoryIds')) return;
    this.#register().catch((error: unknown) => logger.error('Registration failed', { reason: messageOf(error) }));
  }

  /**
   * Without directory IDs, the controller cannot tell which replicas were in a failed directory, so this broker must
   * not lead any partition.
   */
  get #wantsFence(): boolean {
    return !supports(this.#dependencies.quorum.image(), 'directoryIds') && this.#options.offlineLogDirs().length > 0;
  }

  #scheduleHeartbeat(delayMs: number): void {
    this.#heartbeatTimer?.cancel();
    this.#heartbeatTimer = this.#dependencies.clock.after(delayMs, () => void this.#sendScheduledHeartbeat());
  }

  async #sendScheduledHeartbeat(): Promise<void> {
    const isFenced = await this.#sendHeartbeat(this.#state === 'leaving').catch((error: unknown) => {
      this.#contact = { ...this.#contact, sinceMs: undefined };
      this.#dependencies.logger.debug('Heartbeat failed', { reason: messageOf(error) });
      return true;
    });
    if (this.#state === 'left' || this.#mayShutDown) return;
    const isWaiting = (isFenced && !this.#wantsFence) || this.#state === 'leaving';
    this.#scheduleHeartbeat(isWaiting ? SHORT_HEARTBEAT_INTERVAL_MS : this.#options.heartbeatIntervalMs);
  }

  /** Resolves to whether the broker is fenced. */
  async #sendHeartbeat(wantShutDown: boolean): Promise<boolean> {
    const { quorum, gateway, clock } = this.#dependencies;
    const { brokerId, heartbeatIntervalMs, offlineLogDirs } = this.#options;
    const lagProblem = this.#lagProblem();
    const response = await gateway.request(
      brokerHeartbeat,
      {
        brokerId,
        brokerEpoch: this.#brokerEpoch,
        currentMetadataOffset: quorum.image().offset,
        wantFence: this.#wantsFence || lagProblem !== undefined,
        wantShutDown,
        offlineLogDirs: offlineLogDirs(),
        cordonedLogDirs: supports(quorum.image(), 'cordonedDirectories')
          ? (this.#options.cordonedLogDirs?.() ?? [])
          : null,
        replicationFactors: this.#options.replicationFactors ?? [],
      },
      { timeoutMs: Math.max(heartbeatIntervalMs, MIN_HEARTBEAT_TIMEOUT_MS) },
    );
    if (REGISTRATION_LOST.has(response.errorCode)) {
      await this.#register();
      return true;
    }
    if (response.errorCode !== ErrorCode.NONE) {
      const name = errorName(response.errorCode);
      throw new SluiceError(name, `the controller rejected a heartbeat: ${name}`);
    }
    const nowMs = clock.monotonicMs();
    this.#contact = { lastMs: nowMs, sinceMs: this.#contact.sinceMs ?? nowMs };
    this.#controllerSessionTimeoutMs = response.sessionTimeoutMs > 0 ? response.sessionTimeoutMs : undefined;
    this.#fencingReason = response.isFenced ? lagProblem : undefined;
    if (response.shouldShutDown) this.#mayShutDown = true;
    return response.isFenced;
  }

  /**
   * A broker that cannot keep up with the metadata would be elected for partitions that it does not know about, so it
   * asks to be fenced. Time without a controller does not count, because there was nothing to fetch.
   */
  #lagProblem(): string | undefined {
    const { quorum, clock } = this.#dependencies;
    const sessionTimeoutMs = this.#sessionTimeoutMs;
    const contactMs = clock.monotonicMs() - (this.#contact.sinceMs ?? Number.POSITIVE_INFINITY);
    const countsSilence = contactMs > sessionTimeoutMs || this.#fencingReason !== undefined;
    return quorum.lagProblem?.(countsSilence ? sessionTimeoutMs : Number.POSITIVE_INFINITY);
  }

  /** Sends the failed log directories to the controller, which then elects other leaders. Retries until that succeeds. */
  async reportOfflineDirectories(): Promise<void> {
    if (this.#wantsFence) {
      const reason = `serving the other log directories needs ${requirementOf('directoryIds')}`;
      this.#dependencies.logger.error('Giving up all partitions because a log directory has failed', { reason });
    }
    await this.#reportDirectories();
  }

  /** Reports immediately, because brokers send no periodic heartbeats in ZooKeeper mode. */
  #reportCordonedDirectories(): void {
    const { quorum, logger } = this.#dependencies;
    const cordoned = this.#options.cordonedLogDirs?.() ?? [];
    const report = cordoned.length === 0 ? '' : [this.#brokerEpoch, ...cordoned].join();
    if (report === this.#reportedCordon || !this.#isUnfenced()) return;
    this.#reportedCordon = report;
    if (supports(quorum.image(), 'cordonedDirectories')) void this.#reportDirectories();
    else if (cordoned.length > 0) {
      logger.warn('The controller cannot see which log directories are cordoned', {
        reason: `cordoning individual directories needs ${requirementOf('cordonedDirectories')}`,
        remedy: `To cordon all of them, use: sluice config alter broker ${this.#options.brokerId} --set 'cordoned.log.dirs=*'`,
      });
    }
  }

  async #reportDirectories(): Promise<void> {
    const shouldRetry = (error: unknown): boolean => {
      this.#dependencies.logger.debug('Reporting the state of log directories failed', { reason: messageOf(error) });
      return true;
    };
    await retry({ clock: this.#dependencies.clock, backoff: RETRY_MS, shouldRetry }, async () => {
      if (this.#state === 'joined') await this.#sendHeartbeat(false);
    });
  }

  /** Makes `leave` resolve without waiting for other brokers, even if it is already waiting. */
  skipHandOver(): void {
    this.#mayShutDown = true;
  }

  /** The controlled shutdown. Resolves when the controller has fenced this broker, when none can, or after `maxHandOverMs`. */
  async leave(): Promise<void> {
    if (this.#state === 'joined') {
      const ended = new AbortController();
      await Promise.race([this.#shutDown(), this.#untilMajorityIsLost(ended.signal)]).finally(() => ended.abort());
    }
    this.#endMembership();
  }

  /** If all voters stop at once, the last one would wait for a response that no controller can commit. */
  async #untilMajorityIsLost(ended: AbortSignal): Promise<void> {
    const { clock, quorum, logger } = this.#dependencies;
    do await sleep(clock, MAJORITY_CHECK_MS, { signals: [ended] });
    while (!ended.aborted && !(await quorum.hasLostMajority?.()));
    if (ended.aborted) return;
    logger.info('Abandoning controlled shutdown because a majority of controllers has stopped');
    this.skipHandOver();
  }

  /** The first shutdown heartbeat moves the leaderships, and a later one fences the broker. */
  async #shutDown(): Promise<void> {
    const { clock, quorum, logger } = this.#dependencies;
    const { maxHandOverMs } = this.#options;
    if (!this.#hasOtherBrokers() || maxHandOverMs === 0 || this.#brokerEpoch === NOT_REGISTERED) return;
    // Ordinary heartbeats keep the session alive meanwhile.
    await this.#dependencies.drain?.(() => this.#mayShutDown);
    if (this.#state !== 'joined') return;
    this.#state = 'leaving';
    const deadlineMs = clock.monotonicMs() + maxHandOverMs;
    this.#heartbeatTimer?.cancel();
    let hasHandedOver = false;
    // While `quorum.controllerProblem` is set, the metadata cannot change, so the controller cannot elect other leaders.
    while (!this.#mayShutDown && quorum.controllerProblem === undefined && clock.monotonicMs() < deadlineMs) {
      try {
        await this.#sendHeartbeat(true);
        if (!hasHandedOver) await this.#redirectClients(deadlineMs);
        hasHandedOver = true;
      } catch (error) {
        logger.debug('Request for a controlled shutdown failed', { reason: messageOf(error) });
      }
      if (!this.#mayShutDown) await sleep(clock, SHORT_HEARTBEAT_INTERVAL_MS);
    }
    if (this.#mayShutDown || hasHandedOver) return;
    const reason = quorum.controllerProblem === undefined ? {} : { reason: quorum.controllerProblem };
    logger.warn('Shutting down before leadership of all partitions has been handed over', { maxHandOverMs, ...reason });
  }

  /**
   * Stays unfenced for a while to point clients to the new leaders and coordinators, because Metadata responses omit
   * fenced brokers. A Kafka broker stays for up to one heartbeat interval. Producers that commit offsets here get more
   * time.
   */
  async #redirectClients(deadlineMs: number): Promise<void> {
    const { clock, quorum } = this.#dependencies;
    const startMs = clock.monotonicMs();
    while (!this.#mayShutDown && clock.monotonicMs() < Math.min(deadlineMs, startMs + this.#redirectMs())) {
      if (clock.monotonicMs() - startMs >= STEP_DOWN_DELAY_MS) await quorum.stepDown?.();
      await sleep(clock, SHORT_HEARTBEAT_INTERVAL_MS);
    }
  }

  #redirectMs(): number {
    const clients = this.#dependencies.clients?.() ?? [];
    if (clients.length === 0 || !this.#hasOtherBrokers()) return 0;
    // The next heartbeat fences the broker, and must come before its session expires.
    const maxMs = clients.some(commitsOffsetsHere) ? this.#sessionTimeoutMs * MAX_REDIRECT_SHARE : 0;
    return Math.max(this.#options.heartbeatIntervalMs, maxMs);
  }

  #hasOtherBrokers(): boolean {
    const image = this.#dependencies.quorum.image();
    return image.brokers.keys().some((id) => id !== this.#options.brokerId && isActiveBroker(image, id));
  }
}
