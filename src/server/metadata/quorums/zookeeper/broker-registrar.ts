/**
 * Registers this broker with an ephemeral znode. The znode's czxid is the broker epoch: it increases with each
 * registration and is the same on every server. The registrar replaces a znode left by an earlier session or process of
 * this broker. It never touches the znode of another broker with the same ID, but waits for that session to end.
 */
import type { Clock } from '../../../../common/base/clock.ts';
import { type Address, formatEndpoint } from '../../../../common/base/endpoint.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { suppressRepeats } from '../../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import type { ConnectOptions } from '../../../connections/nodes/node-client.ts';
import type { NodeConnection } from '../../../connections/nodes/node-connection.ts';
import { probe } from '../../../connections/probe.ts';
import { failedWith } from '../../../zookeeper/errors.ts';
import type { SessionId, Stat, Watcher, ZooKeeper } from '../../../zookeeper/zookeeper.ts';
import type { BrokerRegistration } from '../../broker-registration.ts';
import { subscribeTo } from '../subscriptions.ts';
import { findAddress } from './broker-address.ts';
import { brokerIdPath, readRegistration, registrationData } from './store/znodes.ts';

/** A registration that was asked for, whether or not it has succeeded yet. */
interface RequestedRegistration {
  readonly registration: BrokerRegistration;
  /** How long another process may hold the id. */
  readonly maxWaitMs: number;
  deadlineMs: number;
  readonly resolve: (registered: { readonly brokerEpoch: number }) => void;
  readonly reject: (error: Error) => void;
  /** The session in which the broker is registered. */
  session: ZooKeeper | undefined;
  /** The czxid of the other registration that was already examined. */
  examinedCzxid?: number;
}

export interface RegistrationAttempt {
  /** Earlier sessions of this process. */
  readonly pastSessions: ReadonlySet<SessionId>;
  /** Called when another attempt may succeed. */
  readonly watcher: Watcher;
}

export interface BrokerRegistrarDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Connects to the inter-broker listener of another broker. */
  readonly connectController: (address: Address, options?: ConnectOptions) => Promise<NodeConnection>;
}

export class BrokerRegistrar {
  readonly #options: { readonly interBrokerListener: string };
  readonly #dependencies: BrokerRegistrarDependencies;
  /** Suppresses errors that repeat on every retry. */
  readonly #problemLogger: Logger;
  readonly #listeners = new Set<(brokerEpoch: number) => void>();
  #requested: RequestedRegistration | undefined;
  #brokerEpoch = -1;

  constructor(options: { readonly interBrokerListener: string }, dependencies: BrokerRegistrarDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#problemLogger = suppressRepeats(dependencies.logger, dependencies.clock);
  }

  /** The epoch of the latest registration, or -1 before the first. */
  get brokerEpoch(): number {
    return this.#brokerEpoch;
  }

  isRegisteredIn(session: ZooKeeper | undefined): boolean {
    return session !== undefined && this.#requested?.session === session;
  }

  /**
   * Requests a registration, which `ensureRegistered` then carries out. Replaces an earlier request. Rejects with
   * SluiceError BROKER_ID_IN_USE.
   */
  register(registration: BrokerRegistration, maxWaitMs: number): Promise<{ readonly brokerEpoch: number }> {
    this.cancel(new SluiceError('BROKER_ID_IN_USE', 'another registration of this broker has replaced this one'));
    const deadlineMs = this.#dependencies.clock.monotonicMs() + maxWaitMs;
    return new Promise((resolve, reject) => {
      this.#requested = { registration, maxWaitMs, deadlineMs, resolve, reject, session: undefined };
    });
  }

  cancel(reason: Error): void {
    this.#requested?.reject(reason);
    this.#requested = undefined;
  }

  /** Restarts the wait for the other session, because a new ZooKeeper leader resets every session's timeout. */
  onReconnected(): void {
    if (this.#requested === undefined) return;
    this.#requested.deadlineMs = this.#dependencies.clock.monotonicMs() + this.#requested.maxWaitMs;
  }

  onEpoch(listener: (brokerEpoch: number) => void): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  /** Registers the broker unless it is registered in this session. Resolves with false if another attempt is needed. */
  async ensureRegistered(session: ZooKeeper, attempt: RegistrationAttempt): Promise<boolean> {
    const requested = this.#requested;
    if (requested === undefined || requested.session === session) return true;
    const { clock, logger } = this.#dependencies;
    // A running process loses no records, so its previous epoch counts as a clean shutdown.
    const previousBrokerEpoch = this.#brokerEpoch < 0 ? requested.registration.previousBrokerEpoch : this.#brokerEpoch;
    const registration = {
      ...requested.registration,
      ...(previousBrokerEpoch === undefined ? {} : { previousBrokerEpoch }),
    };
    const outcome = await createRegistration(session, registration, { ...attempt, nowMs: clock.wallMs() });
    if (typeof outcome !== 'number') {
      await this.#examine(requested, outcome);
      if (clock.monotonicMs() >= requested.deadlineMs) {
        this.#fail(requested, `another broker is registered with id ${registration.brokerId}`);
      }
      return false;
    }
    const brokerEpoch = outcome;
    requested.session = session;
    this.#brokerEpoch = brokerEpoch;
    logger.info('Registered with ZooKeeper', { brokerEpoch });
    requested.resolve({ brokerEpoch });
    for (const listener of [...this.#listeners]) listener(brokerEpoch);
    return true;
  }

  /**
   * Examines a conflicting registration once. Fails immediately if its broker responds, and otherwise logs the wait.
   */
  async #examine(requested: RequestedRegistration, { stat, registration }: OtherRegistration): Promise<void> {
    if (requested.examinedCzxid === stat.czxid) return;
    requested.examinedCzxid = stat.czxid;
    const { brokerId, endpoints } = requested.registration;
    if (stat.ephemeralOwner === 0n) {
      const path = brokerIdPath(brokerId);
      this.#fail(requested, `the znode ${path} is not ephemeral, so no broker created it`, 'Delete it with zkCli.');
      return;
    }
    const address = findAddress(registration?.endpoints ?? [], this.#options.interBrokerListener);
    const isLocalAddress = endpoints.some(({ host, port }) => host === address?.host && port === address.port);
    const { clock, logger, connectController } = this.#dependencies;
    if (
      address !== undefined &&
      !isLocalAddress &&
      (await probe((options) => connectController(address, options))) === 'alive'
    ) {
      this.#fail(requested, `node.id=${brokerId} is used by the broker at ${formatEndpoint(address)}`);
      return;
    }
    logger.warn('Broker id is still registered, waiting for that session to end', {
      brokerId,
      address: address === undefined ? 'unknown' : formatEndpoint(address),
      incarnationId: registration?.incarnationId,
      maxWaitMs: Math.round(requested.deadlineMs - clock.monotonicMs()),
    });
  }

  #fail(
    requested: RequestedRegistration,
    reason: string,
    remedy = 'Give each broker its own node.id, or stop the other broker.',
  ): void {
    this.#problemLogger.error('Cannot register the broker', { reason, remedy });
    requested.reject(new SluiceError('BROKER_ID_IN_USE', reason, { remedy }));
    // A previously registered broker keeps trying: it is serving clients, and the other broker may be the misconfigured
    // one.
    if (this.#brokerEpoch < 0 && this.#requested === requested) this.#requested = undefined;
  }
}

/** A registration of the same id that this broker must not replace. */
interface OtherRegistration {
  readonly stat: Stat;
  /** Undefined if it is unreadable. */
  readonly registration: BrokerRegistration | undefined;
}

/** Resolves with the broker epoch, or with the conflicting registration. */
async function createRegistration(
  zooKeeper: ZooKeeper,
  registration: BrokerRegistration,
  { nowMs, pastSessions, watcher }: RegistrationAttempt & { readonly nowMs: number },
): Promise<number | OtherRegistration> {
  const path = brokerIdPath(registration.brokerId);
  const data = registrationData(registration, nowMs);
  const options = { ephemeral: true };
  for (;;) {
    try {
      const existing = await zooKeeper.exists(path, watcher);
      if (existing === undefined) return (await zooKeeper.create(path, data, options)).stat.czxid;
      const old = await zooKeeper.getData(path);
      const oldRegistration = parseRegistration(registration.brokerId, old.data);
      const isOwn =
        old.stat.ephemeralOwner === zooKeeper.sessionId ||
        pastSessions.has(old.stat.ephemeralOwner) ||
        // This process has locked its log directories, so the process that registered with one of them has ended.
        oldRegistration?.logDirs.some((directory) => registration.logDirs.includes(directory)) === true;
      if (!isOwn) return { stat: old.stat, registration: oldRegistration };
      const { zxid } = await zooKeeper.multi([
        { kind: 'delete', path, version: old.stat.version },
        { kind: 'create', path, data, options },
      ]);
      return zxid;
    } catch (error) {
      // Try again if the znode was created or deleted between two of these requests.
      if (!failedWith(error, 'NODE_EXISTS', 'NO_NODE', 'BAD_VERSION')) throw error;
    }
  }
}

function parseRegistration(brokerId: number, data: Buffer): BrokerRegistration | undefined {
  try {
    return readRegistration(brokerId, data);
  } catch (error) {
    if (error instanceof SluiceError) return undefined;
    throw error;
  }
}
