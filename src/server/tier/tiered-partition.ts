/**
 * The background tasks for one replica of a tiered topic. Each task has its own loop, so that a slow upload does not
 * delay deletion.
 */
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import type { LeaderEpoch } from '../../common/base/units.ts';
import { partitionName } from '../../common/base/units.ts';
import type { ArchivedPartition } from '../replication/partition-roles.ts';
import { type Failure, failureOf, type Problem, type ProblemKind } from '../system/problem.ts';
import { checkNotLeavingTier } from './assumed-tier.ts';
import type { PartitionCatalog } from './catalog/catalog.ts';
import { Copier } from './copier.ts';
import { findTierStart, findTierTruncationPoint } from './find-tier-start.ts';
import { applyLocalRetention } from './local-retention.ts';
import { untilRemovalsShow } from './removal/turned-on-again.ts';
import { epochRestorer } from './restore-epochs.ts';
import type { TierContext } from './tier-context.ts';
import { ASSUMED, EPOCHS, LOCAL_RETENTION, UPLOADS } from './tier-problems.ts';
import type { PartitionStats } from './tier-stats.ts';
import type { TieredReplica } from './tiered-replica.ts';

/** Resolves to true if the task should run again immediately. */
type Task = () => Promise<unknown>;

interface TieredPartitionOptions {
  /** The tiered replicas of the broker. */
  readonly others: () => Iterable<TieredReplica>;
  readonly wasOff: boolean;
  /** Called when a log that was assumed to be tiered turns out not to be. */
  readonly onUntiered: () => void;
}

export class TieredPartition implements TieredReplica {
  readonly partition: ArchivedPartition;
  readonly catalog: PartitionCatalog;
  readonly context: TierContext;
  readonly #others: () => Iterable<TieredReplica>;
  readonly #closed = new AbortController();
  readonly #stopListening: () => void;
  #leading: { readonly epoch: LeaderEpoch; readonly ended: AbortController; readonly copier: Copier } | undefined;
  /** The failure from each task's last run. */
  readonly #failures = new Map<ProblemKind, Failure>();

  /**
   * True if the replica has run with tiered storage disabled, until the catalog reflects the deletions from that
   * period.
   */
  #wasOff: boolean;

  constructor(
    partition: ArchivedPartition,
    context: TierContext,
    { others, wasOff, onUntiered }: TieredPartitionOptions,
  ) {
    this.#wasOff = wasOff;
    const { topicId, topic } = partition;
    this.partition = partition;
    this.context = context;
    this.#others = others;
    this.catalog = context.catalog.follow({ topicId, topic, partition: partition.partition });
    partition.tier = {
      findStart: (query) =>
        findTierStart({ store: context.store, catalog: this.catalog }, query).catch((cause: unknown) => {
          throw new SluiceError('REPLICA_NOT_AVAILABLE', `cannot bootstrap from remote storage: ${messageOf(cause)}`, {
            cause,
          });
        }),
      findTruncationPoint: (offset, signal) => findTierTruncationPoint(this, offset, signal),
    };
    this.#stopListening = partition.onLeadershipChange(() => this.followLeadership());
    this.followLeadership();
    void this.#repeat(LOCAL_RETENTION, this.signal, () => this.#freeDisk());
    const restoreEpochs = epochRestorer(this);
    void this.#repeat(EPOCHS, this.signal, async () => restoreEpochs());
    if (partition.log.config.tier?.isAssumed)
      void this.#repeat(ASSUMED, this.signal, () => this.#checkAssumption(onUntiered));
  }

  async #checkAssumption(onUntiered: () => void): Promise<void> {
    if (!this.partition.log.config.tier?.isAssumed) return;
    await checkNotLeavingTier(this, this.signal);
    if (this.signal.aborted) return;
    this.partition.log.dropAssumedTier();
    onUntiered();
  }

  /** Aborted when the replica is removed, its topic is no longer tiered, or the broker shuts down. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  followLeadership(): void {
    const epoch = this.partition.isLeader && !this.signal.aborted ? this.partition.state.leaderEpoch : undefined;
    if (epoch === this.#leading?.epoch) return;
    this.#leading?.ended.abort();
    this.#leading = undefined;
    this.#failures.delete(UPLOADS);
    if (epoch === undefined) return;
    const ended = new AbortController();
    const { signal } = ended;
    const copier = new Copier(this, this.#others, signal);
    this.#leading = { epoch, ended, copier };
    void this.#repeat(UPLOADS, signal, () => copier.copyNext());
  }

  async #freeDisk(): Promise<void> {
    try {
      if (this.#wasOff) await untilRemovalsShow(this, this.signal);
      this.#wasOff = false;
      await applyLocalRetention(this, this.signal, (offset) => this.#leading?.copier.lostCopies.suspect(offset));
    } catch (error) {
      if (!this.signal.aborted) this.context.counters.failed('fetch', messageOf(error), this.context.clock.wallMs());
      throw error;
    }
  }

  /** Runs `task` every task interval until `signal` is aborted, and retries sooner after a failure. Never rejects. */
  async #repeat(kind: ProblemKind, signal: AbortSignal, task: Task): Promise<void> {
    const { clock, config } = this.context;
    let failures = 0;
    let delayMs = 0;
    for (;;) {
      await sleep(clock, delayMs, { signals: [signal], keepsProcessAlive: false });
      if (signal.aborted) return;
      try {
        delayMs = (await task()) === true ? 0 : config().get('remote.log.manager.task.interval.ms');
        failures = 0;
        this.#failures.delete(kind);
      } catch (error) {
        if (signal.aborted) return;
        delayMs = this.#backoffMs(++failures);
        this.#failures.set(kind, failureOf(error));
      }
    }
  }

  #backoffMs(failures: number): number {
    const config = this.context.config();
    const grownMs = config.get('remote.log.manager.task.retry.backoff.ms') * 2 ** Math.min(failures - 1, 30);
    const jitter = config.get('remote.log.manager.task.retry.jitter') * (2 * this.context.random.fraction() - 1);
    return Math.min(grownMs, config.get('remote.log.manager.task.retry.backoff.max.ms')) * (1 + jitter);
  }

  *problems(): Iterable<Problem> {
    const { topic, partition } = this.partition;
    for (const [kind, failure] of this.#failures) yield { kind, subject: partitionName(topic, partition), failure };
  }

  /** Why a follower cannot delete its expired local segments. */
  get followerError(): Failure | undefined {
    return this.#leading === undefined ? this.#failures.get(LOCAL_RETENTION) : undefined;
  }

  /** Undefined on a follower. */
  stats(): PartitionStats | undefined {
    const { log, topic, partition } = this.partition;
    if (this.#leading === undefined || log.offline) return undefined;
    const uploads = this.#leading.copier.stats();
    const totals = this.catalog.isLoaded ? this.catalog.totals() : { bytes: -1, segments: -1 };
    return {
      topic,
      partition,
      logStartOffset: log.startOffset,
      localStartOffset: log.localStartOffset,
      localBytes: log.size,
      freeBytes: uploads.waitingSegments > 0 ? this.#freeBytes() : -1,
      remoteBytes: totals.bytes,
      remoteSegments: totals.segments,
      ...uploads,
      problem: uploads.problem ?? this.#failures.get(LOCAL_RETENTION),
    };
  }

  #freeBytes(): number {
    const { log } = this.partition;
    try {
      return log.writer?.isStalled ? -1 : this.context.fileSystem.usableBytes(log.directory);
    } catch {
      // A failed disk is reported separately.
      return -1;
    }
  }

  /** Does not wait for the tasks. They touch neither the log nor the catalog after this call. */
  close(): void {
    this.#closed.abort();
    this.#stopListening();
    this.partition.tier = undefined;
    this.followLeadership();
    this.catalog.release();
  }
}
