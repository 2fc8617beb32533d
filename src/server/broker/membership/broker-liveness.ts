import type { Clock, Timer } from '../../../common/base/clock.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Connection } from '../../connections/connection.ts';
import type { ConnectOptions } from '../../connections/nodes/node-client.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import { probe } from '../../connections/probe.ts';
import type { BrokerReference } from '../../metadata/broker-registration.ts';
import type { BrokerImage } from '../../metadata/image.ts';
import type { MetadataQuorum } from '../../metadata/quorum.ts';

export interface BrokerLivenessOptions {
  readonly brokerId: BrokerId;
  /** Without heartbeats, a broker that has not fetched metadata for this time is fenced. */
  readonly sessionTimeoutMs: number;
  readonly usesHeartbeats: () => boolean;
}

export interface BrokerLivenessDependencies {
  readonly clock: Clock;
  readonly quorum: Pick<MetadataQuorum, 'isActiveController' | 'image' | 'onRoleChange'>;
  /** Whether a broker is a voter too. */
  readonly isVoter: (brokerId: BrokerId) => boolean;
  /** Connects to the controller listener of a voter, or else to the broker. Rejects like `NodeClient.connect`. */
  readonly connect: (brokerId: BrokerId, options: ConnectOptions) => Promise<NodeConnection>;
  /** See `NodeClient.isKnownAt`. */
  readonly isKnownAt: (brokerId: BrokerId, ip: string) => boolean;
  readonly onStopped: (brokerId: BrokerId, brokerEpoch: number) => void;
  /** Called if most brokers neither fetch from this controller nor respond to it, so another node should take over. */
  readonly onIsolated: () => void;
}

/**
 * The delays after which a new controller probes brokers that have not fetched from it. The first is 0, because the
 * previous controller may have died while it led partitions. Later probes include brokers that the metadata did not
 * contain yet.
 */
const FIRST_PROBES_MS = [0, 200, 1000];
/** How long observers need to find the new controller after the previous one has exited. */
const DISCOVERY_MS = 1000;
const MAX_CHECK_INTERVAL_MS = 1000;
const CHECKS_PER_SESSION = 10;
const MAX_PROBES = 20;
const PROBE_RETRY_MS = 20;
/** The share of the session timeout after which a silent broker is probed. */
const PROBE_SHARE = 1 / 3;
/** Brokers fetch metadata at least once a second. */
const MIN_SILENCE_BEFORE_PROBE_MS = 2000;

/**
 * Detects stopped brokers on the active controller, sooner than their sessions expire. Brokers continuously fetch metadata
 * from the controller.
 *
 * - If a broker closes its connections and its port refuses new ones, its process has ended. The refusal alone proves nothing,
 *   because a KRaft controller need not be able to reach brokers.
 * - A refusal from an address that may be stale counts only if the broker does not reconnect within a grace period.
 * - If a broker does not fetch and does not respond to a probe, it is fenced early.
 * - If a broker responds but does not fetch, it is fenced after the session timeout.
 * - If most brokers are silent, this controller is isolated and fences no broker.
 */
export class BrokerLiveness {
  readonly #localId: BrokerId;
  readonly #dependencies: BrokerLivenessDependencies;
  /** The latest connection of each broker. */
  readonly #connections = new Map<BrokerId, Connection>();
  /** The open connection over which each broker sends its heartbeats. */
  readonly #heartbeats = new Map<BrokerId, { readonly brokerEpoch: number; readonly connection: Connection }>();
  readonly #lastFetchMs = new Map<BrokerId, number>();
  readonly #probed = new Set<BrokerId>();
  readonly #sessionTimeoutMs: number;
  #checkIntervalMs = MAX_CHECK_INTERVAL_MS;
  readonly #options: BrokerLivenessOptions;
  readonly #unsubscribe: () => void;
  #timer: Timer | undefined;
  /** Silence is measured from this time. Before it, this node was stalled or was not the controller. */
  #listeningSinceMs = 0;
  #lastCheckMs = 0;

  constructor(options: BrokerLivenessOptions, dependencies: BrokerLivenessDependencies) {
    this.#localId = options.brokerId;
    this.#sessionTimeoutMs = options.sessionTimeoutMs;
    this.#options = options;
    this.#dependencies = dependencies;
    this.#unsubscribe = dependencies.quorum.onRoleChange((isActive) => this.#roleChanged(isActive));
    // The node may have become the controller before this object existed.
    if (dependencies.quorum.isActiveController()) this.#roleChanged(true);
  }

  /** Records that a broker fetched metadata over this connection. */
  recordFetch(brokerId: BrokerId, connection: Connection): void {
    this.#lastFetchMs.set(brokerId, this.#dependencies.clock.monotonicMs());
    if (this.#connections.get(brokerId) === connection) return;
    this.#connections.set(brokerId, connection);
    connection.onPeerEnd(() => {
      if (this.#connections.get(brokerId) !== connection) return;
      this.#connections.delete(brokerId);
      void this.#probeUntilCertain(brokerId, connection);
    });
  }

  /** Records that the controller has accepted a heartbeat. */
  recordHeartbeat({ brokerId, brokerEpoch }: BrokerReference, connection: Connection): void {
    const isKnown = this.#heartbeats.get(brokerId)?.connection === connection;
    this.#heartbeats.set(brokerId, { brokerEpoch, connection });
    if (isKnown || brokerId === this.#localId) return;
    connection.onPeerEnd(() => {
      if (this.#heartbeats.get(brokerId)?.connection !== connection) return;
      this.#heartbeats.delete(brokerId);
      void this.#probeUntilCertain(brokerId, connection);
    });
  }

  /**
   * Whether the broker's registered incarnation still has its heartbeat connection, which shows that it has not exited.
   */
  isConnected(brokerId: BrokerId): boolean {
    const epoch = this.#dependencies.quorum.image().brokers.get(brokerId)?.epoch;
    return epoch !== undefined && this.#heartbeats.get(brokerId)?.brokerEpoch === epoch;
  }

  #roleChanged(isActive: boolean): void {
    const { clock, isVoter } = this.#dependencies;
    this.#timer?.cancel();
    this.#heartbeats.clear();
    if (!isActive) return;
    const usesHeartbeats = this.#options.usesHeartbeats();
    const mustBeReachable = usesHeartbeats ? isVoter : () => true;
    for (const delayMs of FIRST_PROBES_MS) this.#probeUnconnected(delayMs, mustBeReachable);
    if (usesHeartbeats) {
      this.#probeUnconnected(this.#sessionTimeoutMs / 2, () => true);
      return;
    }
    this.#checkIntervalMs = Math.min(MAX_CHECK_INTERVAL_MS, Math.ceil(this.#sessionTimeoutMs / CHECKS_PER_SESSION));
    this.#listeningSinceMs = this.#lastCheckMs = clock.monotonicMs();
    this.#timer = clock.every(this.#checkIntervalMs, () => this.#checkSessions());
  }

  /**
   * A broker that cannot reach the controller cannot change the ISR of its partitions, even if clients can reach it. Therefore it
   * is fenced, and other brokers lead. It registers again when it learns about that.
   */
  #checkSessions(): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    if (this.#wasStalled()) this.#listeningSinceMs = nowMs;
    this.#lastCheckMs = nowMs;
    const silent = this.#silentFor(this.#probeAfterMs);
    const expired = new Set(this.#silentFor(this.#sessionTimeoutMs));
    if (expired.size > 0) this.#fence([...expired], silent);
    for (const broker of silent) if (!expired.has(broker)) void this.#probeSilent(broker);
  }

  #wasStalled(): boolean {
    return this.#dependencies.clock.monotonicMs() - this.#lastCheckMs > 2 * this.#checkIntervalMs;
  }

  get #probeAfterMs(): number {
    return Math.max(MIN_SILENCE_BEFORE_PROBE_MS, this.#sessionTimeoutMs * PROBE_SHARE);
  }

  #silentFor(durationMs: number): BrokerImage[] {
    const nowMs = this.#dependencies.clock.monotonicMs();
    return this.#unfencedBrokers().filter(({ id }) => nowMs - this.#lastHeardMs(id) > durationMs);
  }

  #lastHeardMs(brokerId: BrokerId): number {
    return Math.max(this.#lastFetchMs.get(brokerId) ?? 0, this.#listeningSinceMs);
  }

  /** Does not include this broker. */
  #unfencedBrokers(): BrokerImage[] {
    const brokers = [...this.#dependencies.quorum.image().brokers.values()];
    return brokers.filter(({ id, fenced }) => !fenced && id !== this.#localId);
  }

  /** Fences a silent broker if it does not respond to a probe. */
  async #probeSilent(broker: BrokerImage): Promise<void> {
    const { quorum, connect, onStopped } = this.#dependencies;
    if (this.#probed.has(broker.id)) return;
    this.#probed.add(broker.id);
    const lastHeardMs = this.#lastHeardMs(broker.id);
    const result = await probe((options) => connect(broker.id, options));
    this.#probed.delete(broker.id);
    const current = quorum.image().brokers.get(broker.id);
    if (!quorum.isActiveController() || current?.epoch !== broker.epoch || current.fenced) return;
    if (result === 'alive' || this.#lastHeardMs(broker.id) !== lastHeardMs || this.#wasStalled()) return;
    if (result === 'gone') onStopped(broker.id, broker.epoch);
    else this.#fence([broker], this.#silentFor(this.#probeAfterMs));
  }

  /** Fences `stopped`, unless a majority of brokers is silent. */
  #fence(stopped: readonly BrokerImage[], silent: readonly BrokerImage[]): void {
    const { onStopped, onIsolated } = this.#dependencies;
    const brokerCount = this.#unfencedBrokers().length + 1;
    if (2 * (brokerCount - silent.length) < brokerCount) onIsolated();
    else for (const { id, epoch } of stopped) onStopped(id, epoch);
  }

  /** Brokers that died together with the previous controller never connect to this one. */
  #probeUnconnected(delayMs: number, isProbed: (brokerId: BrokerId) => boolean): void {
    const probeAll = (): void => {
      for (const { id } of this.#unfencedBrokers()) {
        if (isProbed(id) && !this.#hasConnection(id)) void this.#probeUntilCertain(id);
      }
    };
    this.#dependencies.clock.after(delayMs, probeAll, { keepsProcessAlive: false });
  }

  #hasConnection(brokerId: BrokerId): boolean {
    return this.#connections.has(brokerId) || this.#heartbeats.has(brokerId);
  }

  /** Probes until the broker responds or its port refuses connections. Ignores a host that does not respond at all. */
  async #probeUntilCertain(brokerId: BrokerId, closed?: Connection): Promise<void> {
    const { quorum, connect, onStopped, isVoter, isKnownAt, clock } = this.#dependencies;
    const graceMs = closed === undefined ? this.#probeAfterMs : DISCOVERY_MS;
    let hasWaited = false;
    const isCurrentAddress = (ip: string): boolean =>
      hasWaited || ip === closed?.remoteAddress || isKnownAt(brokerId, ip);
    const epoch = quorum.image().brokers.get(brokerId)?.epoch;
    for (let attempt = 0; attempt < MAX_PROBES; attempt++) {
      const broker = quorum.image().brokers.get(brokerId);
      if (!quorum.isActiveController() || broker?.epoch !== epoch || broker?.fenced !== false) return;
      // Probing resumes when the broker's last connection closes.
      if (this.#hasConnection(brokerId)) return;
      const result = await probe((options) => connect(brokerId, options), isCurrentAddress);
      if (result === 'alive' || this.#hasConnection(brokerId)) return;
      if (result === 'gone' && quorum.isActiveController()) {
        // Other brokers on the same machine may have died with it.
        if (isVoter(brokerId)) this.#probeUnconnected(DISCOVERY_MS, () => true);
        return onStopped(brokerId, broker.epoch);
      }
      hasWaited ||= result === 'refused';
      await sleep(clock, result === 'refused' ? graceMs : PROBE_RETRY_MS);
    }
  }

  close(): void {
    this.#unsubscribe();
    this.#timer?.cancel();
    this.#connections.clear();
  }
}
