/** Decides how to recover a position that cannot be fetched: back off, reset the offset or report an error. */

import type { SluiceError } from '../../../common/base/errors.ts';
import { backoffMs } from '../../../common/base/scheduling/waiting.ts';
import { type LeaderEpoch, partitionName } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { debug } from '../../base/debug.ts';
import { describeFailure } from '../../base/describe-failure.ts';
import { asSluiceError, type PartitionError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { TopicInfo } from '../../cluster/metadata-cache.ts';
import { isFinal } from '../../cluster/retry-policy.ts';
import type { FetchCounters } from '../consumer-counters.ts';
import { publish, publishTruncated } from '../consumer-events.ts';
import type { FetchBuffer, Reset } from './fetch-buffer.ts';
import { partitionError, topicRecreatedError, truncationError } from './fetch-errors.ts';
import type { FetchTarget } from './fetch-request.ts';
import type { FetchOptions } from './options.ts';
import type { ReadPosition } from './read-position.ts';
import { type OutOfRangePolicy, resolveOutOfRange } from './start-position.ts';
import { checkPositions, type Divergence, distrustDenial } from './truncation-check.ts';

/** The fetcher's interface to its components. */
export interface FetchContext {
  readonly cluster: Cluster;
  readonly options: FetchOptions;
  readonly buffer: FetchBuffer;
  readonly counters: FetchCounters;
  positions(): readonly ReadPosition[];
  isStopped(): boolean;
  wakeUp(): void;
  wakeReader(): void;
  /** Ends fetching for all partitions. */
  fail(error: SluiceError): void;
  onReset(message: string): void;
  onTopicRecreated(): void;
  confirmMembership(): Promise<boolean>;
}

export class PositionRecovery {
  readonly #context: FetchContext;

  constructor(context: FetchContext) {
    this.#context = context;
  }

  /**
   * Fetches the partition again after a backoff. `refreshLeader` discards the metadata, because the leader may have
   * changed.
   */
  retryLater(position: ReadPosition, refreshLeader: boolean): void {
    if (refreshLeader) this.#context.cluster.forgetTopic(position.topic);
    position.failures++;
    const { loopBackoff, dependencies } = this.#context.cluster;
    const delayMs = backoffMs(loopBackoff, position.failures, dependencies.random);
    position.retryAtMs = dependencies.clock.monotonicMs() + delayMs;
    const { topic, partition, contact } = position;
    debug?.(
      `fetching ${partitionName(topic, partition)} again in ${Math.round(delayMs)} ms: ${describeFailure(contact.cause)}`,
    );
    this.#context.wakeUp();
  }

  /**
   * The consumer takes the failure after the batches that were fetched before. The partition is fetched again once it
   * has taken it.
   */
  failPartition(position: ReadPosition, failure: PartitionError): void {
    if (position.isDropped) return;
    this.retryLater(position, false);
    position.hasPendingFailure = true;
    this.#context.buffer.append(position, [{ kind: 'failure', position, failure }]);
    this.#context.wakeReader();
  }

  /** Asks the leaders whether the records that were read are still in their logs (KIP-320). */
  validate(unvalidated: readonly FetchTarget[]): void {
    for (const { position } of unvalidated) position.request = 'lookup';
    checkPositions(this.#context.cluster, unvalidated).then(
      (found) => {
        for (const { position, leaderEpoch, divergence } of found) {
          position.request = undefined;
          if (divergence === 'unknown') this.retryLater(position, true);
          else if (divergence === undefined) position.validatedEpoch = leaderEpoch;
          else if (distrustDenial(position, leaderEpoch)) this.retryLater(position, true);
          else this.#onTruncation(position, leaderEpoch, divergence);
        }
        this.#context.wakeUp();
      },
      (error: unknown) => {
        for (const { position } of unvalidated) position.request = undefined;
        this.#context.fail(asSluiceError(error));
      },
    );
  }

  /**
   * The last records that were read are not in the log any more. Continues where the log diverges, if the reset
   * policy allows it.
   */
  #onTruncation(position: ReadPosition, leaderEpoch: LeaderEpoch, { epoch, endOffset }: Divergence): void {
    publishTruncated(position, position.next, endOffset);
    position.validatedEpoch = leaderEpoch;
    if (this.#context.options.whenOutOfRange === 'fail') {
      this.failPartition(position, truncationError(position, endOffset));
      position.epoch = -1;
    } else if (endOffset < 0) {
      position.epoch = -1;
      this.onOffsetOutOfRange(position);
    } else {
      this.#reset(position, { offset: endOffset, epoch, isNewTopic: false }, 'follows records that were truncated');
    }
  }

  /** The fetch offset is not in the log. Continues at another offset, if the reset policy allows it. */
  onOffsetOutOfRange(position: ReadPosition): void {
    const { whenOutOfRange, topicsFromBeginning } = this.#context.options;
    const policy = topicsFromBeginning.has(position.topic) ? 'earliest' : whenOutOfRange;
    if (policy === 'fail') {
      this.failPartition(position, partitionError(position, ErrorCode.OFFSET_OUT_OF_RANGE));
      return;
    }
    this.#findResetOffset(policy, position);
  }

  /**
   * All records of the new topic were written after those that were read, so reading continues at its start, whatever
   * the reset policy.
   */
  onTopicRecreated(position: ReadPosition, { id }: TopicInfo): void {
    publishTruncated(position, position.next, -1);
    if (this.#context.options.whenOutOfRange === 'fail') this.failPartition(position, topicRecreatedError(position));
    else void this.#moveToNewTopic(position, id);
  }

  /**
   * The group may have been deleted with the topic. A former member could not commit, and would get the records again
   * after rejoining.
   */
  async #moveToNewTopic(position: ReadPosition, id: Uuid): Promise<void> {
    position.request = 'lookup';
    position.deletedTopicId ??= position.topicId;
    const isMember = await this.#context.confirmMembership();
    position.request = undefined;
    if (isMember) this.#findResetOffset('earliest', position, id);
    else this.retryLater(position, false);
  }

  /** With `newTopicId`, the position moves to the recreated topic. */
  #findResetOffset(policy: Exclude<OutOfRangePolicy, 'fail'>, position: ReadPosition, newTopicId?: Uuid): void {
    position.request = 'lookup';
    const { cluster, options } = this.#context;
    const onFailure = (error: SluiceError): void => position.contact.onDelay(error);
    resolveOutOfRange(cluster, position, policy, { isolation: options.isolation, onFailure }).then(
      ({ offset, leaderEpoch: epoch }) => {
        position.request = undefined;
        position.topicId = newTopicId ?? position.topicId;
        position.validatedEpoch = epoch;
        if (newTopicId === undefined) {
          const { topic, partition, next } = position;
          publish('out-of-range', { topic, partition, position: BigInt(next), newPosition: BigInt(offset) });
        }
        const isNewTopic = newTopicId !== undefined;
        const why = isNewTopic ? 'belongs to a deleted topic with this name' : 'is not in the log any more';
        this.#reset(position, { offset, epoch, isNewTopic }, why);
        if (isNewTopic) this.#context.onTopicRecreated();
      },
      (error: unknown) => {
        position.request = undefined;
        if (!isFinal(error)) this.retryLater(position, true);
        else if (!position.isDropped) this.#context.fail(asSluiceError(error));
      },
    );
  }

  /**
   * Continues at another offset. The consumer takes the reset from the buffer, because its own position may be higher
   * than the new one.
   */
  #reset(position: ReadPosition, to: Reset, why: string): void {
    if (position.isDropped) return;
    if (to.offset !== position.next) {
      const name = partitionName(position.topic, position.partition);
      this.#context.onReset(`${name}: offset ${position.next} ${why}; reading continues at offset ${to.offset}`);
    }
    position.next = to.offset;
    position.needsRangeCheck = false;
    position.epoch = to.epoch;
    this.#context.buffer.append(position, [{ kind: 'reset', position, to }]);
    this.#context.wakeUp();
    this.#context.wakeReader();
  }
}
