/**
 * The ZooKeeper-based metadata quorum. ZooKeeper elects the active controller and stores what it writes. All other
 * brokers follow the controller's record stream.
 *
 * An unanswered write, or a session that may have expired, ends the controller's term. The next term starts from what
 * the znodes hold, so an unknown outcome is never treated as a known one.
 */
import type { Timer } from '../../../../common/base/clock.ts';
import type { Address } from '../../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { suppressRepeats } from '../../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import { type Backoff, backoffMs, Sleeper } from '../../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import { newUuid } from '../../../../common/base/uuid.ts';
import type { ConnectOptions } from '../../../connections/nodes/node-client.ts';
import type { NodeConnection } from '../../../connections/nodes/node-connection.ts';
import { ZooKeeperError } from '../../../zookeeper/errors.ts';
import type { SessionDependencies } from '../../../zookeeper/session.ts';
import { openSession } from '../../../zookeeper/session.ts';
import type { SessionId, SessionState, ZooKeeper } from '../../../zookeeper/zookeeper.ts';
import { defaultBootstrapRecords } from '../../bootstrap-records.ts';
import type { BrokerRegistration, BrokerWatch, LiveBroker } from '../../broker-registration.ts';
import type { MetadataDelta } from '../../delta.ts';
import { emptyImage, type MetadataImage } from '../../image.ts';
import { imageDifference } from '../../image-difference.ts';
import type { MetadataListener, MetadataQuorum, RoleListener, UnreadableTopics } from '../../quorum.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord } from '../../records.ts';
import { RecordStream } from '../../stream/record-stream.ts';
import { StreamFollower } from '../../stream/stream-follower.ts';
import { subscribeTo } from '../subscriptions.ts';
import { addressOf } from './broker-address.ts';
import { BrokerRegistrar } from './broker-registrar.ts';
import {
  checkNoKafkaMembers,
  checkStoredClusterId,
  createPersistentZnodes,
  getOrCreateClusterId,
} from './cluster-setup.ts';
import { logConnectionProblems } from './connection-problems.ts';
import {
  becomeController,
  type ControllerTerm,
  deleteController,
  type RegisteredController,
  readEpoch,
  readRegisteredController,
} from './controller-election.ts';
import { type ControllerStartup, startController } from './controller-startup.ts';
import { ControllerWrites, notController } from './controller-writes.ts';
import { ElectionEligibility } from './election-eligibility.ts';
import { findRunningKafka } from './kafka-members.ts';
import { LiveBrokers } from './live-brokers.ts';
import { checkCredentials, sessionOptions, type ZooKeeperQuorumOptions } from './quorum-options.ts';
import { RetryGate } from './retry-gate.ts';
import { protectSecretZnodes } from './secret-znodes.ts';
import { loadImage } from './store/load-image.ts';
import { DEFAULT_LIMITS } from './store/plan-writes.ts';
import { CONTROLLER, MIGRATED, migratedData } from './store/znodes.ts';

export interface ZooKeeperQuorumDependencies extends SessionDependencies {
  /** Connects to the inter-broker listener of another broker. */
  readonly connectController: (address: Address, options?: ConnectOptions) => Promise<NodeConnection>;
}

const RETRY_BACKOFF: Backoff = { firstMs: 50, maxMs: 2000 };
/**
 * Minimum time between two takeovers from a controller that refuses connections. It doubles while takeovers continue.
 */
const TAKEOVER_BACKOFF: Backoff = { firstMs: 2000, maxMs: 60_000 };
/** The backoff between attempts to load the metadata after an error that only an operator can fix. */
const LOAD_BACKOFF: Backoff = { firstMs: 1000, maxMs: 30_000 };
const MAX_PAST_SESSIONS = 100;
/** How many session timeouts a registration waits for another process that holds the broker id. */
const MAX_ID_WAIT_SESSIONS = 2;

interface FollowedController {
  readonly registered: RegisteredController;
  readonly epoch: LeaderEpoch;
  readonly address: Address | undefined;
}

export class ZooKeeperQuorum implements MetadataQuorum, BrokerWatch {
  readonly stream: RecordStream;
  readonly #options: ZooKeeperQuorumOptions;
  readonly #dependencies: ZooKeeperQuorumDependencies;
  /** Suppresses errors that repeat on every retry. */
  readonly #problemLogger: Logger;
  readonly #listeners = new Set<MetadataListener>();
  readonly #roleListeners = new Set<RoleListener>();
  readonly #watchListeners = new Set<(brokers: readonly LiveBroker[]) => void>();
  readonly #registrar: BrokerRegistrar;
  readonly #eligibility: ElectionEligibility;
  readonly #pastSessions = new Set<SessionId>();
  /** Settles when the broker has joined the cluster with this id. */
  readonly #joined = Promise.withResolvers<string>();
  readonly #firstImage = Promise.withResolvers<void>();
  #unreadableTopics: UnreadableTopics | undefined;
  #loop: Promise<void> | undefined;
  #session: ZooKeeper | undefined;
  /** The session in which the parent znodes and the cluster id were checked. */
  #preparedSession: ZooKeeper | undefined;
  #hasJoined = false;
  #knownClusterId: string | undefined;
  #identity: string | undefined;
  #started = false;
  #image: MetadataImage = emptyImage('');
  #hasImage = false;
  #controller: FollowedController | undefined;
  #term: ControllerTerm | undefined;
  /** Defined while this broker is the active controller. */
  #writes: ControllerWrites | undefined;
  #liveBrokers: LiveBrokers | undefined;
  #lastLiveBrokers: readonly LiveBroker[] | undefined;
  #follower: StreamFollower | undefined;
  /** The role that the `onRoleChange` listeners last received. */
  #isActive = false;
  #expiryTimer: Timer | undefined;
  /** The czxid of the /controller znode that this broker may replace, for example because its process refuses connections. */
  #replaceableCzxid: number | undefined;
  readonly #takeoverBackoff = new RetryGate(TAKEOVER_BACKOFF);
  readonly #loadBackoff = new RetryGate(LOAD_BACKOFF);
  #retries = 0;
  #woken = false;
  readonly #sleeper = new Sleeper();
  #closing = false;
  #hasMigrated = false;
  readonly #wake = (): void => {
    this.#woken = true;
    this.#sleeper.wake();
  };

  constructor(options: ZooKeeperQuorumOptions, dependencies: ZooKeeperQuorumDependencies) {
    checkCredentials(options);
    this.#options = options;
    this.#dependencies = dependencies;
    this.#problemLogger = suppressRepeats(dependencies.logger, dependencies.clock);
    this.#registrar = new BrokerRegistrar(options, dependencies);
    this.#eligibility = new ElectionEligibility(options, dependencies);
    this.stream = new RecordStream({}, dependencies);
    for (const { promise } of [this.#joined, this.#firstImage]) promise.catch(() => undefined);
  }

  /**
   * Connects to ZooKeeper and resolves with the cluster id. `known` is the cluster id in the log directories, if they
   * have one. Rejects with a SluiceError, for example INCONSISTENT_CLUSTER_ID, or ZOOKEEPER_UNREACHABLE if there is no
   * connection within `connectionTimeoutMs`.
   */
  clusterId(known?: string): Promise<string> {
    if (this.#loop === undefined) {
      this.#knownClusterId = known;
      const { connect, connectionTimeoutMs } = this.#options;
      const onTimeout = (): void => {
        if (this.#hasJoined) return;
        const reason = this.#session?.problem?.reason ?? `no ZooKeeper server in ${connect} accepts sessions`;
        const error = new SluiceError(
          'ZOOKEEPER_UNREACHABLE',
          `cannot connect to ZooKeeper within ${connectionTimeoutMs} ms: ${reason}`,
          {
            retriable: true,
            remedy: 'Check zookeeper.connect and that a majority of the servers is running.',
          },
        );
        this.#joined.reject(error);
        void this.close();
      };
      const timer = this.#dependencies.clock.after(connectionTimeoutMs, onTimeout);
      this.#joined.promise.then(
        () => timer.cancel(),
        () => timer.cancel(),
      );
      this.#loop = this.#run();
    }
    return this.#joined.promise;
  }

  /** The address registered for this broker's ID. Undefined if there is none, or if ZooKeeper returns an error. */
  async registeredAddress(): Promise<Address | undefined> {
    if (this.#session === undefined) return undefined;
    const { brokerId, interBrokerListener: listener } = this.#options;
    return addressOf(this.#session, brokerId, { listener }).catch((error: unknown) => {
      if (error instanceof ZooKeeperError) return undefined;
      throw error;
    });
  }

  /**
   * Starts to take part in controller elections, and resolves with the first complete image. `identity` is shared only
   * by restarts of the same broker, for example the id of a log directory that the process locks. With it, a restarted
   * broker replaces its former /controller znode without waiting for the old session to expire.
   */
  async start(identity?: string): Promise<void> {
    await this.clusterId(this.#knownClusterId);
    this.#identity = identity;
    this.#started = true;
    this.#wake();
    await this.#firstImage.promise;
  }

  get isComplete(): boolean {
    return this.#image.offset >= 0;
  }

  image(): MetadataImage {
    return this.#image;
  }

  get unreadableTopics(): UnreadableTopics | undefined {
    return this.#writes === undefined ? undefined : this.#unreadableTopics;
  }

  isActiveController(): boolean {
    return this.#isActive;
  }

  /** Whether the metadata has been migrated to KRaft, after which no broker changes the znodes. */
  get hasMigrated(): boolean {
    return this.#hasMigrated;
  }

  /**
   * Retires the znodes and resolves with the final metadata, which the caller must store elsewhere. Safe to retry. If
   * this broker is not the controller, rejects with NOT_CONTROLLER and tries to take over.
   */
  async handOverMetadata(): Promise<MetadataImage> {
    if (this.#hasMigrated) return this.#loadFinalImage();
    const [writes, term] = [this.#writes, this.#term];
    if (writes === undefined || term === undefined || !this.#isActive) {
      this.#replaceableCzxid = this.#controller?.registered.czxid;
      this.#wake();
      throw notController();
    }
    await writes.finish();
    if (this.#writes !== writes) throw notController();
    const image = this.#image;
    try {
      const data = migratedData(this.#dependencies.clock.wallMs());
      await term.write(
        [
          { kind: 'delete', path: CONTROLLER },
          { kind: 'create', path: CONTROLLER, data },
        ],
        image.offset,
      );
      this.#hasMigrated = true;
    } finally {
      // If the outcome is unknown, the next attempt finds it in the znode.
      this.#resign('the metadata is being migrated to KRaft');
    }
    return image;
  }

  /** The broker that retired the znodes may have stopped before it stored the metadata. */
  async #loadFinalImage(): Promise<MetadataImage> {
    const session = this.#session;
    if (session === undefined) throw notController();
    const { epoch } = await readEpoch(session);
    const { clock, random } = this.#dependencies;
    const options = { clusterId: this.#image.clusterId, epoch, nowMs: clock.wallMs(), newId: () => newUuid(random) };
    return (await loadImage(session, options)).image;
  }

  get controllerProblem(): string | undefined {
    const problem = this.#session?.problem;
    if (problem === undefined || (this.#writes === undefined && this.#follower?.isFollowing === true)) return undefined;
    return `the cluster cannot be changed now: ${problem.reason}`;
  }

  controllerId(): BrokerId {
    if (this.#writes !== undefined) return this.#options.brokerId;
    if (this.controllerProblem !== undefined) return -1;
    return this.#controller?.registered.brokerId ?? -1;
  }

  controllerEpoch(): LeaderEpoch {
    return Math.max(this.#term?.epoch ?? 0, this.#controller?.epoch ?? 0, this.#image.epoch);
  }

  controllerAddress(): Address | undefined {
    return this.#writes === undefined ? this.#controller?.address : undefined;
  }

  /**
   * How long the controller has been silent. Undefined if this broker is the controller, or if ZooKeeper is
   * disconnected.
   */
  controllerSilentMs(): number | undefined {
    return this.#session?.state === 'connected' && this.#writes === undefined ? this.#follower?.silentMs() : undefined;
  }

  onRoleChange(listener: RoleListener): () => void {
    return subscribeTo(this.#roleListeners, listener);
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  append(records: readonly MetadataRecord[]): Promise<Offset> {
    return this.#writes === undefined ? Promise.reject(notController()) : this.#writes.append(records);
  }

  /**
   * Registers this broker and keeps it registered: after an expired session it registers again, with a new epoch (see
   * `onBrokerEpoch`). A second call replaces the registration. Rejects with SluiceError BROKER_ID_IN_USE.
   */
  registerBroker(registration: BrokerRegistration): Promise<{ readonly brokerEpoch: number }> {
    const maxWaitMs = MAX_ID_WAIT_SESSIONS * this.#options.sessionTimeoutMs;
    const registered = this.#registrar.register(registration, maxWaitMs);
    this.#wake();
    return registered;
  }

  /** The epoch of the latest registration; -1 before the first one. */
  brokerEpoch(): number {
    return this.#registrar.brokerEpoch;
  }

  /** Calls the listener with each new epoch of this broker. Returns a function that removes the listener. */
  onBrokerEpoch(listener: (brokerEpoch: number) => void): () => void {
    return this.#registrar.onEpoch(listener);
  }

  watchBrokers(listener: (brokers: readonly LiveBroker[]) => void): () => void {
    if (this.#writes !== undefined && this.#lastLiveBrokers !== undefined) listener(this.#lastLiveBrokers);
    return subscribeTo(this.#watchListeners, listener);
  }

  async close(): Promise<void> {
    this.#closing = true;
    this.#resign('the broker is stopping');
    const closed = new SluiceError('QUORUM_CLOSED', 'the metadata quorum was closed');
    this.#joined.reject(closed);
    this.#firstImage.reject(closed);
    this.#registrar.cancel(closed);
    this.#wake();
    await this.#session?.close();
    await this.#loop;
    await this.#stopFollowing();
  }

  // Sessions

  async #run(): Promise<void> {
    try {
      while (!this.#closing) await this.#useSession(this.#openSession());
    } catch (error) {
      this.#resign('the metadata quorum failed');
      if (this.#closing) return;
      this.#dependencies.logger.error('The metadata quorum failed', { error: messageOf(error) });
      const cause = error instanceof Error ? error : new Error(String(error));
      this.#joined.reject(cause);
      this.#firstImage.reject(cause);
      if (this.#hasJoined) this.#options.onFailure?.(cause);
    }
  }

  #openSession(): ZooKeeper {
    const session = openSession(sessionOptions(this.#options), this.#dependencies);
    session.onState((state) => this.#onSessionState(session, state));
    logConnectionProblems(session, this.#dependencies);
    this.#session = session;
    return session;
  }

  #onSessionState(session: ZooKeeper, state: SessionState): void {
    this.#expiryTimer?.cancel();
    if (state === 'connected') this.#registrar.onReconnected();
    if (state === 'connecting') {
      // The servers may expire the session, but this client cannot find out while it is disconnected.
      const { clock } = this.#dependencies;
      const leftMs = session.lastReceivedMs + session.sessionTimeoutMs - clock.monotonicMs();
      this.#expiryTimer = clock.after(Math.max(0, leftMs), () => {
        this.#writes?.abort();
        this.#resign('no response from ZooKeeper for a whole session timeout');
      });
    } else if (state === 'expired') this.#resign('the ZooKeeper session expired');
    this.#wake();
  }

  /** Resolves when the session has ended. */
  async #useSession(session: ZooKeeper): Promise<void> {
    while (!this.#closing && isAlive(session.state)) {
      this.#woken = false;
      const retryMs = session.state === 'connected' ? await this.#reconcile(session) : undefined;
      if (!this.#woken && !this.#closing) await this.#sleeper.sleep(this.#dependencies.clock, retryMs);
    }
    this.#expiryTimer?.cancel();
    this.#resign('the ZooKeeper session ended');
    if (session.state === 'refused') {
      throw new SluiceError('ZOOKEEPER_AUTH_FAILED', 'ZooKeeper rejected the credentials', {
        remedy:
          'Check sluice.zookeeper.credentials, or check the Client section of the JAAS file and that SASL is enabled in ZooKeeper.',
      });
    }
    if (session.state === 'expired') this.#dependencies.logger.warn('ZooKeeper session expired, opening a new one');
    this.#pastSessions.add(session.sessionId);
    for (const oldest of this.#pastSessions) {
      if (this.#pastSessions.size <= MAX_PAST_SESSIONS) break;
      this.#pastSessions.delete(oldest);
    }
    await session.close();
  }

  /**
   * Registers the broker. Then becomes the controller if there is none, or else follows the existing one. Returns the
   * delay before the next attempt, or undefined if there is nothing to do until a watch fires.
   */
  async #reconcile(session: ZooKeeper): Promise<number | undefined> {
    try {
      if (this.#preparedSession !== session) await this.#prepare(session);
      await this.#yieldToKafka(session);
      const attempt = { pastSessions: this.#pastSessions, watcher: this.#wake };
      const registered = await this.#registrar.ensureRegistered(session, attempt);
      const hasController = !this.#started || (await this.#electOrFollow(session));
      if (registered && hasController) {
        this.#retries = 0;
        return undefined;
      }
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      if (!this.#hasJoined && !error.retriable) throw error;
      if (!error.retriable && !this.#closing) this.#logProblem(error);
    }
    const retryMs = backoffMs(RETRY_BACKOFF, ++this.#retries);
    return retryMs * (0.5 + this.#dependencies.random.fraction() / 2);
  }

  #logProblem({ message: reason, remedy }: SluiceError): void {
    const fields = { reason, ...(remedy === undefined ? {} : { remedy }) };
    this.#problemLogger.error('Cannot register with ZooKeeper or look up the controller', fields);
  }

  async #prepare(session: ZooKeeper): Promise<void> {
    const known = this.#knownClusterId;
    await checkStoredClusterId(session, known, this.#options.connect);
    this.#hasMigrated = await hasMigrated(session);
    if (this.#hasMigrated && this.#options.mayMigrate !== true) throw metadataMigrated();
    // A running member stays in its cluster even if a Kafka broker registers there by mistake.
    if (!this.#hasJoined) await checkNoKafkaMembers(session, this.#options);
    await createPersistentZnodes(session);
    if (this.#options.setAcl === true && !this.#hasJoined)
      await protectSecretZnodes(session, this.#dependencies.logger);
    const proposed = newUuid(this.#dependencies.random);
    const clusterId = await getOrCreateClusterId(session, { proposed, known });
    this.#preparedSession = session;
    if (this.#hasJoined) return;
    this.#hasJoined = true;
    this.#knownClusterId = clusterId;
    this.#image = emptyImage(clusterId);
    this.#joined.resolve(clusterId);
  }

  /**
   * Rejects with SluiceError KAFKA_IN_CHARGE while Apache Kafka runs the cluster. This broker then does not register,
   * does not become the controller and writes nothing.
   */
  async #yieldToKafka(session: ZooKeeper): Promise<void> {
    const ignoresBrokers = this.#options.takeOver === this.#knownClusterId;
    const runningKafka = await findRunningKafka(session, { ignoresBrokers, watcher: this.#wake });
    if (runningKafka === undefined) return;
    this.#resign('Apache Kafka runs the cluster');
    this.#controller = undefined;
    throw new SluiceError('KAFKA_IN_CHARGE', runningKafka, {
      remedy: 'Stop the Apache Kafka brokers. This broker then continues without a restart.',
    });
  }

  // Elections

  /**
   * Remains the controller, becomes it, or follows the current one. Returns false if none of these has succeeded yet.
   */
  async #electOrFollow(session: ZooKeeper): Promise<boolean> {
    const current = await readRegisteredController(session, this.#wake);
    const term = this.#term;
    if (current?.brokerId === MIGRATED) {
      await this.#stopUsingZnodes();
      return true;
    }
    if (this.#writes !== undefined) {
      if (term?.zooKeeper === session && current?.czxid === term.czxid) return true;
      this.#resign('another broker is the controller');
    }
    if (!this.#loadBackoff.isOver(this.#dependencies.clock.monotonicMs())) return false;
    if (current === undefined || this.#isOwn(session, current)) {
      if (current !== undefined && this.#eligibility.isSuspended) await deleteController(session, current);
      else if (await this.#eligibility.check(session)) return this.#becomeController(session, current);
      return false;
    }
    if (this.#replaceableCzxid === current.czxid) {
      // Not a warning, because this also happens when the controller stops normally.
      this.#dependencies.logger.info('Replacing the controller before its session expires', {
        controllerId: current.brokerId,
      });
      this.#takeoverBackoff.start(this.#dependencies.clock.monotonicMs());
      return this.#becomeController(session, current);
    }
    await this.#follow(session, current);
    return true;
  }

  async #stopUsingZnodes(): Promise<void> {
    this.#hasMigrated = true;
    this.#resign('the metadata has been migrated to KRaft');
    this.#controller = undefined;
    await this.#stopFollowing();
  }

  /** Whether an earlier session of this broker, before or after a restart, created the /controller znode. */
  #isOwn(session: ZooKeeper, { owner, brokerId, identity }: RegisteredController): boolean {
    if (owner === session.sessionId || this.#pastSessions.has(owner)) return true;
    return brokerId === this.#options.brokerId && identity !== undefined && identity === this.#identity;
  }

  /**
   * Becomes the controller: raises the epoch, loads the metadata from the znodes and repairs what an earlier controller
   * left incomplete.
   */
  async #becomeController(session: ZooKeeper, replaced: RegisteredController | undefined): Promise<boolean> {
    const { clock } = this.#dependencies;
    const { brokerId, limits = DEFAULT_LIMITS } = this.#options;
    this.#replaceableCzxid = undefined;
    const candidate = { brokerId, identity: this.#identity };
    const term = await becomeController(session, { ...candidate, replaced, nowMs: clock.wallMs() });
    if (term === undefined) return false;
    this.#term = term;
    const startup = await startController(
      term,
      {
        followed: this.#image,
        limits,
        backoff: this.#loadBackoff,
        onRepaired: () => this.#resign('an unreadable znode was changed'),
      },
      { ...this.#dependencies, problemLogger: this.#problemLogger },
    );
    await this.#stopFollowing();
    if (this.#closing || session.state !== 'connected') return false;
    await this.#startTerm(term, startup);
    return true;
  }

  async #startTerm(term: ControllerTerm, { image, unreadableTopics }: ControllerStartup): Promise<void> {
    const { logger } = this.#dependencies;
    const { limits = DEFAULT_LIMITS } = this.#options;
    const before = this.#image;
    this.#controller = undefined;
    const writes = new ControllerWrites({ term, image, limits }, this.#dependencies, {
      onCommit: (committed) => {
        this.#publish(committed.image, committed.delta);
        if (this.stream.isOpen) this.stream.publish(committed.bytes, committed.image);
      },
      onFailure: (reason) => this.#resign(reason),
    });
    this.#writes = writes;
    this.#unreadableTopics = unreadableTopics;
    this.stream.open(image, term.epoch);
    this.#publish(image, imageDifference(before, image));
    logger.info('Became the active controller', { epoch: term.epoch, topics: image.topics.byId.size });
    if (!image.features.has(METADATA_VERSION_FEATURE))
      await writes.append(this.#options.bootstrapRecords ?? defaultBootstrapRecords());
    if (this.#writes !== writes) return;
    this.#isActive = true;
    this.#liveBrokers = new LiveBrokers(term.zooKeeper, this.#dependencies, (brokers) => {
      this.#lastLiveBrokers = brokers;
      for (const listener of [...this.#watchListeners]) listener(brokers);
    });
    this.#completeFirstImage();
    for (const listener of [...this.#roleListeners]) listener(true);
  }

  /** Ends the term if this broker is the controller: no later write commits. */
  #resign(reason: string): void {
    const writes = this.#writes;
    if (writes === undefined) return;
    this.#writes = undefined;
    this.#term = undefined;
    writes.end();
    this.#liveBrokers?.stop();
    this.#liveBrokers = undefined;
    this.#lastLiveBrokers = undefined;
    this.stream.close();
    const level = this.#closing ? 'info' : 'warn';
    this.#dependencies.logger[level]('Resigned as the active controller', { reason });
    const wasActive = this.#isActive;
    this.#isActive = false;
    if (wasActive) for (const listener of [...this.#roleListeners]) listener(false);
    this.#wake();
  }

  /** Resigns because most brokers cannot reach this one. It becomes a candidate again when it reaches half of them. */
  resign(reason: string): void {
    if (this.#writes === undefined) return;
    this.#eligibility.suspend();
    this.#resign(reason);
  }

  // Following

  async #follow(session: ZooKeeper, current: RegisteredController): Promise<void> {
    const { epoch } = await readEpoch(session);
    const address = await this.#addressOf(session, current.brokerId);
    const before = this.#controller;
    this.#controller = { registered: current, epoch, address };
    const isNew = before?.registered.czxid !== current.czxid;
    if (isNew) {
      this.#dependencies.logger.info('Following the active controller', { controllerId: current.brokerId, epoch });
    }
    if (this.#follower === undefined) this.#startFollowing();
    else if (isNew || !isSame(before.address, address)) this.#follower.reconnect();
  }

  /** The address that a broker registered. Wakes the loop when it changes. */
  async #addressOf(session: ZooKeeper, brokerId: BrokerId): Promise<Address | undefined> {
    if (brokerId === this.#options.brokerId) return undefined;
    const known = this.#image.brokers.get(brokerId)?.endpoints;
    return addressOf(session, brokerId, { listener: this.#options.interBrokerListener, watcher: this.#wake, known });
  }

  #startFollowing(): void {
    const { clock, logger, connectController } = this.#dependencies;
    const follower: StreamFollower = new StreamFollower(
      { brokerId: this.#options.brokerId, brokerEpoch: () => this.brokerEpoch(), image: this.#image },
      {
        clock,
        logger,
        connect: async () => {
          const address = this.controllerAddress();
          return address === undefined ? undefined : connectController(address);
        },
        onChange: (image, delta) => {
          if (this.#follower !== follower) return;
          this.#replaceableCzxid = undefined;
          this.#eligibility.restore();
          this.#publish(image, delta);
          this.#completeFirstImage();
        },
        onUnreachable: (refused) => {
          if (refused && this.#follower === follower) this.#considerTakeover();
        },
      },
    );
    this.#follower = follower;
    follower.start();
  }

  /**
   * The controller's address refuses connections, so its process is gone. ZooKeeper notices that only after the session
   * timeout. Taking over at once is safe even if the process is alive, because the new epoch fences the old controller.
   * Only a registered broker does it, because others must be able to reach the new controller.
   */
  #considerTakeover(): void {
    const controller = this.#controller;
    const nowMs = this.#dependencies.clock.monotonicMs();
    if (controller === undefined || !this.#registrar.isRegisteredIn(this.#session)) return;
    if (!this.#takeoverBackoff.isOver(nowMs)) return;
    this.#replaceableCzxid = controller.registered.czxid;
    this.#wake();
  }

  async #stopFollowing(): Promise<void> {
    const follower = this.#follower;
    await follower?.stop();
    if (this.#follower === follower) this.#follower = undefined;
  }

  // Listeners

  #publish(image: MetadataImage, delta: MetadataDelta): void {
    this.#image = image;
    // `start` promises that listeners are not called for the first image.
    if (!this.#hasImage) return;
    try {
      for (const listener of [...this.#listeners]) listener(delta, image);
    } catch (error) {
      this.#dependencies.logger.error('A metadata listener failed', { error: messageOf(error) });
      this.#resign('a metadata listener failed');
      this.#options.onFailure?.(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #completeFirstImage(): void {
    this.#hasImage = true;
    this.#firstImage.resolve();
  }
}

/** Returns false if the znode is unreadable, because that only prevents elections. */
async function hasMigrated(session: ZooKeeper): Promise<boolean> {
  try {
    return (await readRegisteredController(session))?.brokerId === MIGRATED;
  } catch (error) {
    if (error instanceof SluiceError && !(error instanceof ZooKeeperError)) return false;
    throw error;
  }
}

function metadataMigrated(): SluiceError {
  return new SluiceError(
    'ZOOKEEPER_MIGRATED',
    'the metadata of this cluster has been migrated from ZooKeeper to KRaft',
    {
      remedy: 'Configure the controllers, as for the other brokers, and remove zookeeper.connect.',
    },
  );
}

function isAlive(state: SessionState): boolean {
  return state === 'connecting' || state === 'connected';
}

function isSame(left: Address | undefined, right: Address | undefined): boolean {
  return left?.host === right?.host && left?.port === right?.port;
}
