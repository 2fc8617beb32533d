/**
 * Applies assignment changes sequentially: stops delivery, waits for the application, commits its offsets and calls the
 * rebalance callbacks. The assignment itself is decided by the group membership or set manually by the application.
 */

import type { Timer } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { debug, listPartitions } from '../../base/debug.ts';
import { describeError } from '../../base/describe-error.ts';
import { asSluiceError, isUnknownTopic, mayRetry } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import { isFinal } from '../../cluster/retry-policy.ts';
import type { Lookup, OffsetManager, StartOffset } from '../commits/offset-manager.ts';
import { publish } from '../consumer-events.ts';
import type { RebalanceCallback, ResolvedConsumerOptions } from '../consumer-options.ts';
import type { RecordDelivery } from '../delivery/record-delivery.ts';
import type { Fetcher } from '../fetching/fetcher.ts';
import { readPosition } from '../fetching/read-position.ts';
import { describeOpenTransactions, isCutShort } from '../fetching/stable-ends.ts';
import type { AssignedPartition } from './assigned-partition.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';

/** Time limit for a callback once the consumer is being closed, because the callback may itself wait for `close`. */
const CLOSE_CALLBACK_TIMEOUT_MS = 5000;

export interface AssignmentManagerParts {
  readonly assigned: AssignedPartitions;
  readonly fetcher: Fetcher;
  readonly delivery: Pick<RecordDelivery<unknown>, 'whenProcessed' | 'skipGaps' | 'discard'>;
  readonly offsetManager: OffsetManager;
  readonly stop: AbortSignal;
  readonly fail: (error: SluiceError) => void;
}

type FindStartOffsets = (partitions: readonly AssignedPartition[], lookup: Lookup) => Promise<readonly StartOffset[]>;

export class AssignmentManager {
  readonly #cluster: Cluster;
  readonly #options: ResolvedConsumerOptions;
  readonly #parts: AssignmentManagerParts;
  #changes: Promise<void> = Promise.resolve();
  #startLookup: Promise<void> | undefined;
  #assigning: Promise<void> | undefined;
  /** Whether the synchronous part of a callback is running, so that only the callback itself can call `close`. */
  #isInsideCallback = false;
  /** Stops waiting for the running callback; undefined if none runs. */
  #abandonCallback: (() => void) | undefined;
  #callbackTimeout: Timer | undefined;

  constructor(cluster: Cluster, options: ResolvedConsumerOptions, parts: AssignmentManagerParts) {
    this.#cluster = cluster;
    this.#options = options;
    this.#parts = parts;
  }

  /**
   * Limits how long `close` waits for a running callback. If the callback itself waits for `close`, both would wait
   * forever.
   */
  onClosing(): void {
    if (this.#abandonCallback === undefined) return;
    if (this.#isInsideCallback) this.#abandonCallback();
    else
      this.#callbackTimeout ??= this.#cluster.dependencies.clock.after(
        CLOSE_CALLBACK_TIMEOUT_MS,
        this.#abandonCallback,
      );
  }

  get #groupId(): string | undefined {
    return this.#options.group?.groupId;
  }

  assign(partitions: readonly TopicPartition[]): Promise<void> {
    this.#assigning = this.#enqueue(async () => {
      const added = this.#parts.assigned.addAssignment(partitions);
      const topicPartitions = partitions.map(({ topic, partition }) => ({ topic, partition }));
      await this.#runCallback('onAssigned', this.#options.onAssigned, topicPartitions);
      this.#reportChange('assigned', topicPartitions);
      this.#startLookup = this.#startFetching(added);
    });
    return this.#assigning;
  }

  async whenPositioned(): Promise<void> {
    await this.#assigning;
    await this.#startLookup;
  }

  assignManually(partitions: readonly TopicPartition[]): void {
    void this.#startFetching(this.#parts.assigned.addAssignment(partitions));
  }

  unassignManually(gone: readonly AssignedPartition[]): void {
    this.#stopFetching(gone, 'revoked');
    for (const each of gone) this.#parts.assigned.remove(each);
  }

  /** Resolves when the program has processed its records, their offsets are committed and the callback has returned. */
  revoke(partitions: readonly TopicPartition[]): Promise<void> {
    const { delivery, offsetManager } = this.#parts;
    const leaving = this.#find(partitions);
    for (const each of leaving) each.giveUp('revoked', this.#nowMs());
    return this.#enqueue(async () => {
      await delivery.whenProcessed(leaving);
      // The partitions may have been lost in the meantime.
      const stillOwned = leaving.filter((each) => this.#parts.assigned.get(each) === each && !each.isLost);
      if (stillOwned.length === 0) return;
      delivery.skipGaps(stillOwned);
      await offsetManager.commitRevoked(stillOwned);
      await this.#remove(stillOwned, 'revoked');
    });
  }

  /** Stops at once and commits nothing, because other members may have the partitions already. */
  lose(partitions: readonly TopicPartition[]): Promise<void> {
    const lost = this.#find(partitions);
    if (lost.length > 0)
      debug?.(`group ${this.#groupId}: not committing ${listPartitions(lost)}, which other members may own by now`);
    this.#stopFetching(lost, 'lost');
    return this.#enqueue(() =>
      this.#remove(
        lost.filter((each) => this.#parts.assigned.get(each) === each),
        'lost',
      ),
    );
  }

  /** Stops delivery from all partitions and marks them as lost. */
  discardAll(): void {
    this.#stopFetching(this.#parts.assigned.all, 'lost');
  }

  publishFailure(error: SluiceError): void {
    publish('failed', { groupId: this.#groupId, error });
    if (error.code === 'ABORTED') return;
    const ofGroup = this.#groupId === undefined ? '' : ` of group ${this.#groupId}`;
    this.#cluster.log.error(`a consumer${ofGroup} has stopped: ${describeError(error)}`, error);
  }

  #reportChange(how: 'assigned' | 'revoked' | 'lost', partitions: readonly TopicPartition[]): void {
    publish(how, { groupId: this.#groupId, partitions });
    debug?.(`group ${this.#groupId}: ${how} ${listPartitions(partitions)}`);
    if (this.#groupId === undefined || partitions.length === 0) return;
    const names = partitions.map(({ topic, partition }) => partitionName(topic, partition));
    this.#cluster.log.info(`partitions ${how} in group ${this.#groupId}: ${names.join(', ')}`);
  }

  #find(partitions: readonly TopicPartition[]): AssignedPartition[] {
    return partitions.map((each) => this.#parts.assigned.get(each)).filter((each) => each !== undefined);
  }

  #nowMs(): number {
    return this.#cluster.dependencies.clock.monotonicMs();
  }

  #stopFetching(gone: readonly AssignedPartition[], how: 'revoked' | 'lost'): void {
    for (const each of gone) {
      each.giveUp(how, this.#nowMs());
      this.#parts.delivery.discard(each);
    }
    this.#parts.fetcher.drop(gone.map(({ position }) => position).filter((each) => each !== undefined));
  }

  async #remove(gone: readonly AssignedPartition[], how: 'revoked' | 'lost'): Promise<void> {
    if (gone.length === 0) return;
    const topicPartitions = gone.map(({ topic, partition }) => ({ topic, partition }));
    const { onRevoked, onLost } = this.#options;
    await this.#runCallback(
      how === 'lost' ? 'onLost' : 'onRevoked',
      how === 'lost' ? onLost : onRevoked,
      topicPartitions,
    );
    this.#stopFetching(gone, how);
    const { assigned } = this.#parts;
    // The protocol of KIP-848 revokes only partitions that move.
    const mayReturn = how === 'lost' || this.#options.groupProtocol === 'classic';
    for (const each of gone.filter((one) => assigned.get(one) === one)) {
      if (mayReturn) assigned.release(each);
      else assigned.remove(each);
    }
    this.#reportChange(how, topicPartitions);
    // With `until: 'end'`, the loop may have waited only for these partitions.
    this.#parts.fetcher.wakeReader();
  }

  async #runCallback(
    name: string,
    callback: RebalanceCallback | undefined,
    partitions: readonly TopicPartition[],
  ): Promise<void> {
    if (callback === undefined) return;
    const abandoned = new Promise<void>((resolve) => {
      this.#abandonCallback = resolve;
    });
    try {
      this.#isInsideCallback = true;
      const called = callback(partitions);
      this.#isInsideCallback = false;
      await Promise.race([called, abandoned]);
    } catch (cause) {
      this.#isInsideCallback = false;
      this.#parts.fail(callbackFailed(name, cause));
    } finally {
      this.#abandonCallback = undefined;
      this.#callbackTimeout?.cancel();
      this.#callbackTimeout = undefined;
    }
  }

  #enqueue(change: () => Promise<void>): Promise<void> {
    this.#changes = this.#changes.then(change).catch((error: unknown) => this.#parts.fail(asSluiceError(error)));
    return this.#changes;
  }

  /**
   * Resumes after a transaction with an unknown outcome. If it committed, `offsets` are the group's committed offsets.
   * Otherwise, the partitions resume from their checkpoints. No records are delivered until the outcome is known.
   */
  continueAfterTransaction(offsets: readonly OffsetToCommit[]): void {
    const { assigned, delivery, fetcher, offsetManager } = this.#parts;
    const consumed = new Map<AssignedPartition, Offset>();
    for (const each of offsets) {
      const found = assigned.get(each);
      if (found === undefined || found.isRevoked || found.position === undefined) continue;
      consumed.set(found, each.offset);
      delivery.discard(found);
      fetcher.drop([found.position]);
      found.progress.forgetPosition();
    }
    void this.#startFetching([...consumed.keys()], async (partitions, lookup) => {
      const found = await offsetManager.committed(partitions, lookup);
      return found.map((committed, index) => {
        const partition = partitions[index]!;
        const isCommitted = committed.offset === consumed.get(partition);
        return {
          ...committed,
          committed: committed.offset,
          ...(!isCommitted && partition.progress.checkpointOffset()),
        };
      });
    });
  }

  /** Finds the ends and the start offsets, and starts to fetch. Retries until it succeeds or the partitions are revoked. */
  async #startFetching(
    added: readonly AssignedPartition[],
    findStartOffsets: FindStartOffsets = (partitions, lookup) =>
      this.#parts.offsetManager.findStartOffsets(partitions, lookup),
  ): Promise<void> {
    const { assigned, fetcher, stop, fail } = this.#parts;
    const { clock, random } = this.#cluster.dependencies;
    const needsOffsets = (each: AssignedPartition): boolean =>
      assigned.get(each) === each && !each.isRevoked && (each.position === undefined || each.end === undefined);
    for (let failures = 1; !stop.aborted; failures++) {
      const pending = added.filter(needsOffsets);
      for (const each of added) if (!needsOffsets(each)) each.lookup.reset();
      if (pending.length === 0) return;
      for (const { lookup } of pending) lookup.onAttempt(clock.monotonicMs());
      const onFailure = (error: SluiceError): void => {
        for (const { lookup } of pending) lookup.onDelay(error);
      };
      try {
        await this.#findEnds(
          pending.filter(({ end }) => end === undefined),
          { signal: stop, onFailure },
        );
        const starts = await findStartOffsets(pending, { signal: stop, onFailure });
        for (const [index, each] of pending.entries()) {
          each.lookup.onSuccess();
          each.progress.onCommitted(starts[index]!.committed);
          if (!needsOffsets(each)) continue;
          debug?.(
            `reading ${listPartitions([starts[index]!])}, ${starts[index]!.committed < 0 ? 'which offsetReset has chosen because no offset is committed' : 'the committed offset'}`,
          );
          this.#startAt(each, starts[index]!);
        }
        // With `until: 'end'`, the loop ends now if these partitions have no records.
        fetcher.wakeReader();
        return;
      } catch (error) {
        if (stop.aborted) return;
        for (const { lookup } of pending) lookup.onFailure(error);
        if (this.#options.until === 'end' && !mayRetry(error) && isUnknownTopic(error))
          return fail(asSluiceError(error));
        // Retry these: a new topic may not have reached every broker, and the member will rejoin a deleted group.
        const failure = asSluiceError(error);
        if (isFinal(failure) && !isUnknownTopic(failure) && failure.code !== 'GROUP_ID_NOT_FOUND') return fail(failure);
        await sleep(clock, backoffMs(this.#cluster.loopBackoff, failures, random), { signals: [stop] });
      }
    }
  }

  /** The program may have called `seek` meanwhile. Then fetching starts at that position. */
  async #findEnds(partitions: readonly AssignedPartition[], lookup: Lookup): Promise<void> {
    if (partitions.length === 0) return;
    let ends = await this.#parts.offsetManager.findEnds(partitions, lookup);
    if (this.#options.onCaughtUp !== undefined && ends.some(isCutShort)) {
      this.#cluster.log.warn(`a consumer cannot catch up yet: ${describeOpenTransactions(ends.filter(isCutShort))}`);
      ends = ends.map((end) => ({ ...end, offset: Math.max(end.offset, end.before) }));
    }
    for (const [index, each] of partitions.entries()) {
      each.onEndFound(ends[index]!);
      if (each.position !== undefined) this.#startAt(each, { offset: each.position.next, leaderEpoch: -1 });
    }
  }

  #startAt(assigned: AssignedPartition, { offset, leaderEpoch }: Pick<StartOffset, 'offset' | 'leaderEpoch'>): void {
    const position = readPosition(assigned, offset, assigned.end, leaderEpoch);
    assigned.startAt(position);
    this.#parts.fetcher.add([position]);
  }
}

export function callbackFailed(name: string, cause: unknown): SluiceError {
  const remedy = "See the error's cause property for details.";
  return new SluiceError('REBALANCE_CALLBACK_FAILED', `the ${name} callback failed`, { cause, remedy });
}
