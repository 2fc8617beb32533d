import type { Clock, Timer } from '../../common/base/clock.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import { mark } from '../../common/base/marks.ts';
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { NodeConnection } from '../connections/nodes/node-connection.ts';
import type { MetadataDelta } from '../metadata/delta.ts';
import { isActiveBroker, type MetadataImage } from '../metadata/image.ts';
import type { LogManager } from '../storage/logs.ts';
import { applyDelta, applyImage, hostPartition, type MetadataTarget } from './apply-metadata.ts';
import type { FetcherSettings } from './follower/fetcher-dependencies.ts';
import { FetcherPool } from './follower/fetcher-pool.ts';
import { type IncompleteReplica, ReplicaRebuilds } from './follower/replica-rebuilds.ts';
import { BusyFollowers } from './leader/busy-followers.ts';
import { EndChecks } from './leader/end-checks.ts';
import { type AlterPartition, IsrProposalQueue } from './leader/isr-proposals.ts';
import type { LeaderEnvironment } from './leader/leadership.ts';
import { Reachability, type ReachabilityDependencies } from './leader/reachability.ts';
import { drainLeaders } from './leader/shutdown-drain.ts';
import type { Partition } from './partition.ts';
import { combinePartitionMessages, type PartitionLogMessages } from './partition-log-messages.ts';
import { askOtherReplicas } from './replica-compaction.ts';
import { Replicas, type ReplicasDependencies, type TopicLookup } from './replicas.ts';
import { ReplicaStatistics } from './statistics.ts';
import { ReplicationThrottle } from './throttle.ts';

export type { IncompleteReplica };

export interface ReplicationDependencies {
  readonly logs: LogManager;
  readonly topicLookup: TopicLookup;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The current configuration, including dynamic values. */
  readonly config: () => BrokerConfig;
  /** The image that was last passed to `hostAll` or `follow`. */
  readonly image: () => MetadataImage;
  /** The epoch of this broker's registration. */
  readonly brokerEpoch: () => number;
  readonly alterPartition: AlterPartition;
  readonly controllerContact: ReachabilityDependencies['controllerContact'];
  /** Rejects if the broker cannot be reached. */
  readonly openChannel: (brokerId: BrokerId) => Promise<NodeConnection>;
  readonly balancerThrottle?: (
    create: (rate: () => number) => ReplicationThrottle,
  ) => ReplicasDependencies['balancerThrottle'];
}

/** The maximum time between two checks for lagging followers. Producers wait for a follower that hangs. */
const MAX_CHECK_INTERVAL_MS = 500;
/** If a check runs later than this, the event loop was blocked, and followers may have sent fetches meanwhile. */
const STALL_MS = 250;
const RETRY_OFFLINE_MS = 10_000;

/** All partitions that this broker leads or follows. Applies the metadata to them. */
export class Replication {
  readonly brokerId: BrokerId;
  readonly replicas: Replicas;
  readonly #dependencies: ReplicationDependencies;
  readonly #messages: PartitionLogMessages;
  readonly #proposals: IsrProposalQueue;
  readonly #statistics = new ReplicaStatistics();
  readonly #busyFollowers = new BusyFollowers();
  readonly #fetchers: FetcherPool;
  readonly #rebuilds: ReplicaRebuilds;
  readonly #endChecks: EndChecks;
  #fetchersPerLeader: number;
  #checkTimer: Timer | undefined;
  #lastRetryMs = 0;
  #isDraining = false;
  #onLogsCreated: (() => void) | undefined;

  constructor({ brokerId }: { readonly brokerId: BrokerId }, dependencies: ReplicationDependencies) {
    const { logs, topicLookup, clock, config, brokerEpoch, alterPartition, openChannel } = dependencies;
    this.#messages = combinePartitionMessages(dependencies.logger, clock);
    const { logger } = this.#messages;
    this.brokerId = brokerId;
    this.#dependencies = dependencies;
    this.#proposals = new IsrProposalQueue({ brokerId, brokerEpoch }, { alterPartition, clock, logger });
    this.#fetchersPerLeader = config().get('num.replica.fetchers');
    this.#rebuilds = this.#createRebuilds();
    this.#fetchers = new FetcherPool({
      rebuilds: this.#rebuilds,
      brokerId,
      brokerEpoch,
      clock,
      logger,
      openChannel,
      settings: () => fetcherSettings(config()),
      fetchersPerLeader: () => config().get('num.replica.fetchers'),
    });
    const environment = this.#leaderEnvironment();
    const onLead = (partitions: readonly Partition[]): void => {
      for (const partition of partitions) this.replicas.notifyChanged(partition);
      this.#onLogsCreated?.();
    };
    this.#endChecks = new EndChecks(
      { brokerId },
      { ...environment, openChannel, onLead, wasUncleanStop: () => logs.previousBrokerEpoch < 0 },
    );
    this.replicas = new Replicas(
      { brokerId },
      {
        logs,
        topicLookup,
        logger,
        clock,
        fetchers: this.#fetchers,
        environment,
        endChecks: this.#endChecks,
        reachability: this.#createReachability(environment),
        statistics: this.#statistics,
        balancerThrottle: dependencies.balancerThrottle?.((limit) => this.#throttle(limit)),
        throttle: {
          leader: this.#throttle(() => config().get('leader.replication.throttled.rate')),
          follower: this.#throttle(() => config().get('follower.replication.throttled.rate')),
        },
      },
    );
    const invalidate = (): void => this.replicas.reachability.invalidate();
    this.replicas.addListener({ onPartitionChanged: invalidate, onPartitionRemoved: invalidate });
    this.replicas.addListener(this.#rebuilds);
    logs.openListeners.push((partition) => {
      if (this.replicas.logOpened(partition)) this.#onLogsCreated?.();
    });
    logs.askOtherReplicas = (log) => askOtherReplicas(log, { ...dependencies, brokerId, replicas: this.replicas });
  }

  #createRebuilds(): ReplicaRebuilds {
    const { logs, image, clock, openChannel } = this.#dependencies;
    const onChange = (): void => this.#onLogsCreated?.();
    const hostAgain = (former: Partition): Partition | undefined => {
      this.replicas.removePartition(former);
      hostPartition(this.#metadataTarget(), image(), former);
      const created = this.replicas.find(former.topic, former.partition);
      onChange();
      return typeof created === 'number' ? undefined : created;
    };
    const { logger } = this.#messages;
    return new ReplicaRebuilds(this, { logs, logger, clock, openChannel, image, hostAgain, onChange });
  }

  /** Whether the replica lacks records that it once had, so that the controller must not elect it. */
  hasLost(id: TopicPartition): boolean {
    const open = this.replicas.findOpen(id.topic, id.partition);
    return open === undefined ? this.replicas.hasLost(id) : this.#rebuilds.isIncomplete(open);
  }

  rebuilding(): IncompleteReplica[] {
    return [...this.replicas.partitions()]
      .filter((partition) => this.#rebuilds.isIncomplete(partition))
      .map((partition) => this.#rebuilds.describe(partition));
  }

  #createReachability({ brokers }: LeaderEnvironment): Reachability {
    const { clock, config, controllerContact, brokerEpoch, alterPartition } = this.#dependencies;
    const reportUnreachable = (): void => {
      const request = { brokerId: this.brokerId, brokerEpoch: brokerEpoch(), topics: [], isUnreachable: true };
      // The next report is the retry.
      alterPartition(request).catch(() => undefined);
    };
    const partitions = () => this.replicas.partitions();
    return new Reachability({ clock, config, brokers, partitions, controllerContact, reportUnreachable });
  }

  #leaderEnvironment(): LeaderEnvironment {
    const { clock, config, image, brokerEpoch } = this.#dependencies;
    return {
      clock,
      logger: this.#messages.logger,
      proposals: this.#proposals,
      busyFollowers: this.#busyFollowers,
      isDraining: () => this.#isDraining,
      onIsrChange: (kind) => {
        if (kind === 'shrink') this.#statistics.isrShrinks++;
        else this.#statistics.isrExpands++;
      },
      onHandoverRejected: (successors) => this.replicas.reachability.recordRejection(successors),
      lagTimeMaxMs: () => config().get('replica.lag.time.max.ms'),
      silenceMaxMs: () => config().get('sluice.replica.silence.max.ms') || Number.POSITIVE_INFINITY,
      brokers: {
        localBrokerEpoch: brokerEpoch,
        epochOf: (id) => image().brokers.get(id)?.epoch,
        isActive: (id) => isActiveBroker(image(), id),
      },
    };
  }

  #throttle(bytesPerSecond: () => number | null): ReplicationThrottle {
    const { clock, config } = this.#dependencies;
    return new ReplicationThrottle(
      {
        limit: () => bytesPerSecond() ?? undefined,
        windows: () => ({
          count: config().get('replication.quota.window.num'),
          sizeMs: 1000 * config().get('replication.quota.window.size.seconds'),
        }),
      },
      { clock },
    );
  }

  /**
   * Starts the periodic checks for lagging followers and for logs that could not be created. `onLogsCreated` is called
   * when such logs, or those of a large metadata change, finally exist, when a partition becomes leader after its
   * log end check, and at each step of a rebuild. No metadata change announces these events.
   */
  start(onLogsCreated?: () => void): void {
    this.#onLogsCreated = onLogsCreated;
    this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    const { clock, config } = this.#dependencies;
    const delayMs = Math.max(1, Math.min(MAX_CHECK_INTERVAL_MS, config().get('replica.lag.time.max.ms') / 2));
    const dueMs = clock.monotonicMs() + delayMs;
    this.#checkTimer = clock.after(delayMs, () => {
      const wasStalled = clock.monotonicMs() - dueMs >= STALL_MS;
      this.#busyFollowers.check(clock.monotonicMs(), config().get('sluice.replica.silence.max.ms'));
      this.replicas.reachability.check({ wasStalled });
      this.replicas.checkFollowers({ wasStalled });
      this.#retryOffline();
      this.#scheduleCheck();
    });
  }

  #retryOffline(): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    if (nowMs - this.#lastRetryMs < RETRY_OFFLINE_MS) return;
    this.#lastRetryMs = nowMs;
    if (!this.replicas.retryOffline()) return;
    mark('log is created late');
    this.#onLogsCreated?.();
  }

  /** Rejects further writes that do not wait for replication, and resolves when followers have the earlier ones. */
  drain(isCancelled: () => boolean): Promise<void> {
    const { clock, logger, config } = this.#dependencies;
    this.#isDraining = true;
    const timeoutMs = config().get('replica.lag.time.max.ms');
    return drainLeaders(this.replicas.partitions(), { clock, logger, timeoutMs, isCancelled });
  }

  /** Stops fetching from leaders and proposing changes. The partitions still serve requests. */
  stop(): void {
    this.#checkTimer?.cancel();
    this.#fetchers.stop();
    this.#endChecks.stop();
    this.#proposals.stop();
    this.replicas.stop();
    this.#messages.flush();
  }

  #metadataTarget(): MetadataTarget {
    return { brokerId: this.brokerId, config: this.#dependencies.config, replicas: this.replicas };
  }

  /** Applies the metadata at broker startup. */
  hostAll(image: MetadataImage): void {
    applyImage(this.#metadataTarget(), image);
  }

  /** Applies a change of the metadata. `image()` must already return the new image. */
  follow(delta: MetadataDelta, image: MetadataImage): void {
    applyDelta(this.#metadataTarget(), delta, image);
    // A stream must drop the partitions of a follower that has registered again.
    if (delta.changedBrokers.length > 0) {
      this.replicas.wakeIdle();
      this.replicas.reachability.invalidate();
    }
    this.replicas.updateLogs(() => this.#onLogsCreated?.());
    const fetchersPerLeader = this.#dependencies.config().get('num.replica.fetchers');
    if (fetchersPerLeader === this.#fetchersPerLeader) return;
    this.#fetchersPerLeader = fetchersPerLeader;
    this.#fetchers.reassign();
  }
}

function fetcherSettings(config: BrokerConfig): FetcherSettings {
  return {
    maxWaitMs: config.get('replica.fetch.wait.max.ms'),
    minBytes: config.get('replica.fetch.min.bytes'),
    maxBytes: config.get('replica.fetch.response.max.bytes'),
    partitionMaxBytes: config.get('replica.fetch.max.bytes'),
    backoffMs: config.get('replica.fetch.backoff.ms'),
    requestTimeoutMs: config.get('replica.socket.timeout.ms'),
    lagTimeMaxMs: config.get('replica.lag.time.max.ms'),
    usesStream: config.get('sluice.replica.stream.enable'),
    startsAtLastTieredOffset: config.get('follower.fetch.last.tiered.offset.enable'),
    silenceMs: config.get('replica.fetch.wait.max.ms') + config.get('broker.session.timeout.ms') / 2,
  };
}
