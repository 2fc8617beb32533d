/**
 * Delayed delivery for one replica. Every replica tails its committed log and maintains the index, so that retention
 * preserves pending records on all replicas and a new leader can take over immediately. The leader also copies the
 * records that are due.
 *
 * If a round reads a lot of data for few due records, the next round waits up to 2 s so that more records share the
 * read.
 */
import { assert } from '../../../common/base/assert.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { Sleeper, sleep } from '../../../common/base/scheduling/waiting.ts';
import { type LeaderEpoch, type Offset, partitionName, type Timestamp } from '../../../common/base/units.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { DELAYED_OFFSET_HEADER } from '../../../common/records/delivery-time.ts';
import { ALL_REPLICAS } from '../../replication/leader/acknowledgements.ts';
import type { Partition } from '../../replication/partition.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { DeliveryRound } from './delivery-round.ts';
import { visitBatches } from './visit-batches.ts';
import { WaitingIndex } from './waiting-index.ts';

export interface WaitingRecords {
  /** Records from aborted transactions are counted until they are due. */
  readonly count: number;
  /** Undefined if no records are pending. */
  readonly nextDueMs: Timestamp | undefined;
  /** Records at and above this offset have not been counted yet. */
  readonly indexedTo: Offset;
  /** Why the last attempt to read or deliver them failed. */
  readonly problem: string | undefined;
}

export interface ScheduleDependencies {
  readonly clock: Clock;
  readonly logger?: Logger;
}

/** The minimum time between rounds. Records that arrive or become due in the meantime share a read and a batch. */
const MIN_PAUSE_MS = 10;
/** How often a follower reads its log, and how soon a leader notices that its clock has jumped. */
const MAX_SLEEP_MS = 1000;
/** The polling interval for records that are due but cannot be copied yet, for example behind an open transaction. */
const BLOCKED_SLEEP_MS = 100;
/**
 * Limits reading large batches for only a few of their records to a fifth of the time, unless MAX_PAUSE_MS is reached.
 */
const PAUSE_PER_WASTED_MS = 4;
const MAX_PAUSE_MS = 2000;
/** Each backward jump of the clock adds a round to the progress marker until the clock has caught up. */
const MAX_FUTURE_ROUNDS = 32;
const IN_BACKGROUND = { keepsProcessAlive: false };
const UNTIL_DUE = { keepsProcessAlive: false, followsWallClock: true };

export class PartitionSchedule {
  readonly #partition: Partition;
  readonly #dependencies: ScheduleDependencies;
  readonly #sleeper = new Sleeper();
  #index = new WaitingIndex();
  /** The log position that the index depends on. An unclean leader election can replace the log below it. */
  #basis: { readonly endOffset: Offset; readonly epoch: LeaderEpoch } = { endOffset: 0, epoch: -1 };
  /**
   * The end offset of the copies that this broker last appended. The next round must know whether they are in the log.
   */
  #appendedTo: Offset = 0;
  /**
   * If the config was just enabled, groups may already have received records below this offset. Cleared after the
   * warning.
   */
  #undelayedTo: Offset | undefined;
  #problem: string | undefined;
  #isClosed = false;

  constructor(partition: Partition, dependencies: ScheduleDependencies, undelayedTo?: Offset) {
    this.#undelayedTo = undelayedTo;
    this.#partition = partition;
    this.#dependencies = dependencies;
  }

  get waiting(): WaitingRecords {
    const { count, firstDueMs, endOffset: indexedTo } = this.#index;
    return { count, nextDueMs: count === 0 ? undefined : firstDueMs, indexedTo, problem: this.#problem };
  }

  get problem(): string | undefined {
    return this.#problem;
  }

  /** Resolves after `close`, or when the partition is gone. Never rejects. */
  async run(): Promise<void> {
    const partition = this.#partition;
    const { clock } = this.#dependencies;
    const stopListening = partition.reader.onReadable(() => {
      if (partition.isLeader) this.#sleeper.wake();
    });
    // Defer the first read so that it does not delay broker startup.
    await sleep(clock, MIN_PAUSE_MS, IN_BACKGROUND);
    while (this.#isRunning) {
      const { pauseMs, sleepMs } = await this.#work();
      await sleep(clock, pauseMs, IN_BACKGROUND);
      const hasNews = partition.isLeader && partition.highWatermark > this.#index.endOffset;
      if (hasNews || sleepMs <= pauseMs || !this.#isRunning) continue;
      await this.#sleeper.sleep(clock, sleepMs - pauseMs, UNTIL_DUE);
    }
    stopListening();
  }

  close(): void {
    this.#isClosed = true;
    this.#sleeper.wake();
  }

  get #isRunning(): boolean {
    return !this.#isClosed && needsSchedule(this.#partition);
  }

  /** Returns the minimum wait before the next run (`pauseMs`), and the wait if no records arrive (`sleepMs`). */
  async #work(): Promise<{ readonly pauseMs: number; readonly sleepMs: number }> {
    const { clock } = this.#dependencies;
    const { state } = this.#partition;
    try {
      if (this.#undelayedTo !== undefined) await this.#warnOfRepeats(this.#undelayedTo);
      await this.#followLog();
      const nowMs = clock.wallMs();
      const wastedMs = this.#index.firstDueMs <= nowMs && this.#mayDeliver(nowMs) ? await this.#deliver(nowMs) : 0;
      this.#problem = undefined;
      const pauseMs = Math.min(Math.max(MIN_PAUSE_MS, PAUSE_PER_WASTED_MS * wastedMs), MAX_PAUSE_MS);
      const firstDueMs = this.#partition.isLeader ? this.#index.firstDueMs : Infinity;
      const sleepMs = firstDueMs <= nowMs ? BLOCKED_SLEEP_MS : firstDueMs - clock.wallMs();
      return { pauseMs, sleepMs: Math.min(sleepMs, MAX_SLEEP_MS) };
    } catch (error) {
      if (!this.#isRunning || this.#partition.state.leaderEpoch !== state.leaderEpoch) {
        return { pauseMs: MIN_PAUSE_MS, sleepMs: 0 };
      }
      this.#problem = messageOf(error);
      return { pauseMs: MAX_SLEEP_MS, sleepMs: 0 };
    }
  }

  /**
   * Warns about duplicates. All groups share the copies, so a copy cannot exclude groups that received the original.
   */
  async #warnOfRepeats(undelayedTo: Offset): Promise<void> {
    await this.#followLog(undelayedTo);
    // Just after startup, the last records are not yet known to be committed.
    if (this.#index.endOffset < Math.min(undelayedTo, this.#partition.log.endOffset)) return;
    this.#undelayedTo = undefined;
    const { count: records, firstOffset } = this.#index;
    if (records === 0) return;
    this.#dependencies.logger?.warn(
      'Delayed delivery was enabled on a topic with existing delayed records; groups that already received them will receive duplicates',
      {
        partition: partitionName(this.#partition.topic, this.#partition.partition),
        records,
        remedy: `The duplicates have a ${DELAYED_OFFSET_HEADER} header with a value from ${firstOffset} to ${undelayedTo - 1}.`,
      },
    );
  }

  async #followLog(limit: Offset = Infinity): Promise<void> {
    const partition = this.#partition;
    const goal = partition.highWatermark;
    for (;;) {
      await partition.reader.load(Math.max(this.#index.endOffset, partition.startOffset));
      if (!this.#isRunning) return;
      if (!this.#hasBasis()) {
        this.#index = new WaitingIndex();
        this.#basis = { endOffset: 0, epoch: -1 };
      }
      const index = this.#index;
      const range = { from: index.endOffset, upTo: Math.min(limit, partition.highWatermark), skipsAborted: false };
      index.endOffset = visitBatches(partition, range, (bytes, at, budget) => {
        index.addBatch(bytes, at, budget);
        return true;
      });
      this.#extendBasis(index.endOffset);
      if (index.endOffset >= Math.min(goal, range.upTo)) break;
      await TurnBudget.of(this.#dependencies.clock).next('indexing delayed records');
    }
    this.#index.prune(partition.startOffset);
    partition.log.maintenance.retainFrom('delays', this.#index.firstOffset);
  }

  #hasBasis(): boolean {
    const { log } = this.#partition;
    const { endOffset, epoch } = this.#basis;
    return endOffset <= log.startOffset || (endOffset <= log.endOffset && log.epochs.epochOf(endOffset - 1) === epoch);
  }

  #extendBasis(endOffset: Offset): void {
    if (endOffset > this.#basis.endOffset)
      this.#basis = { endOffset, epoch: this.#partition.log.epochs.epochOf(endOffset - 1) };
  }

  /**
   * The index must have seen all copies, including any from a previous leader that were uncommitted at the election.
   */
  #mayDeliver(nowMs: Timestamp): boolean {
    const { leadership, log } = this.#partition;
    if (leadership === undefined || log.config.policy.writeRejection !== undefined || !this.#hasBasis()) return false;
    const { endOffset, progress } = this.#index;
    if (endOffset < leadership.epochStartOffset || endOffset < Math.min(this.#appendedTo, log.nextOffset)) return false;
    return progress.filter(({ dueMs }) => dueMs > nowMs).length < MAX_FUTURE_ROUNDS;
  }

  /** Runs one round, and returns the time spent reading records that were not due. */
  async #deliver(nowMs: Timestamp): Promise<number> {
    const partition = this.#partition;
    const { leaderEpoch } = partition.state;
    const round = new DeliveryRound(nowMs, {
      partition,
      index: this.#index,
      clock: this.#dependencies.clock,
      checkLeader: () =>
        throwIfFailed(this.#isClosed ? ErrorCode.NOT_LEADER_OR_FOLLOWER : partition.checkLeaderEpoch(leaderEpoch)),
      append: (copies) => this.#append(copies, leaderEpoch),
    });
    try {
      await round.run();
    } finally {
      this.#index.prune(partition.startOffset);
    }
    return round.wastedMs;
  }

  async #append(copies: Buffer, leaderEpoch: LeaderEpoch): Promise<void> {
    const partition = this.#partition;
    const appended = partition.append(copies, { origin: 'coordinator' }, ALL_REPLICAS);
    if (!appended.ok) throw new SluiceError(errorName(appended.errorCode), appended.message);
    // A failed flush takes the log offline, which ends the wait below.
    appended.durable?.catch(() => undefined);
    assert(appended.firstOffset >= this.#index.endOffset, 'copies follow all records that the index has seen');
    const requiredOffset = appended.lastOffset + 1;
    this.#appendedTo = requiredOffset;
    throwIfFailed(
      partition.commits.commitOutcome(requiredOffset) ??
        (await new Promise<ErrorCode>((settle) => partition.commits.awaitCommit({ requiredOffset, settle }))),
    );
    throwIfFailed(partition.checkLeaderEpoch(leaderEpoch));
    this.#extendBasis(requiredOffset);
  }
}

export function needsSchedule(partition: Partition): boolean {
  if (!partition.log.config.delaysDelivery || partition.log.offline) return false;
  return partition.checkLeaderEpoch(-1, { allowsFollowers: true }) === ErrorCode.NONE;
}

function throwIfFailed(errorCode: ErrorCode): void {
  if (errorCode === ErrorCode.NONE) return;
  throw new SluiceError(
    errorName(errorCode),
    `failed to commit the copies of delayed records: ${errorName(errorCode)}`,
  );
}
