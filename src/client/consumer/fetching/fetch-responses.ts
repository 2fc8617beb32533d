/** Applies the outcome of a fetch to its positions, and puts the records into the buffer. */
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { asSluiceError, brokerError, mayRetry } from '../../base/errors.ts';
import { isFinal } from '../../cluster/retry-policy.ts';
import { EmptyResponses } from './empty-responses.ts';
import { corruptRecordsError, partitionError } from './fetch-errors.ts';
import {
  type FetchResponse,
  FetchResponseIndex,
  type FetchTarget,
  hasNoRecords,
  type PartitionResponse,
  type PendingFetch,
} from './fetch-request.ts';
import { splitFetch } from './fetched-batch.ts';
import { joinResponse } from './joined-batch.ts';
import type { FetchContext, PositionRecovery } from './position-recovery.ts';
import { distrustDenial, leaderEpochOf } from './truncation-check.ts';

/**
 * CORRUPT_MESSAGE is retried because a new leader or a repair may restore the records. Retries are limited because
 * corruption can be permanent.
 */
const FAILURES_BEFORE_CORRUPT = 5;

export class FetchResponses {
  readonly #context: FetchContext;
  readonly #recovery: PositionRecovery;
  readonly #emptyResponses: EmptyResponses;

  constructor(context: FetchContext, recovery: PositionRecovery) {
    this.#context = context;
    this.#recovery = recovery;
    this.#emptyResponses = new EmptyResponses(context, recovery);
  }

  /** An undefined response means that the broker closed the session and that the next request opens a new one. */
  onResponse(
    { broker, isLongPoll }: PendingFetch,
    targets: readonly FetchTarget[],
    response: FetchResponse | undefined,
  ): void {
    if (response === undefined) {
      for (const { position } of targets) this.#recovery.retryLater(position, false);
      return;
    }
    const index = new FetchResponseIndex(response);
    for (const each of targets) {
      const fetched = index.get(each);
      const { contact, topic, partition } = each.position;
      if (fetched === undefined || fetched.errorCode === ErrorCode.NONE) contact.onSuccess();
      else contact.onFailure(brokerError(fetched.errorCode, partitionName(topic, partition)));
      if (isOffsetAccepted(response, fetched)) each.position.needsRangeCheck = false;
      if (fetched === undefined || each.position.isDropped) continue;
      if (fetched.errorCode === ErrorCode.NONE) this.#onRecords(each, fetched);
      else this.#onPartitionError(broker, each, fetched, response);
    }
    // A short fetch gives the broker no time to read from its object store.
    if (isLongPoll && hasNoRecords(response))
      this.#emptyResponses.onNoRecords(
        broker,
        targets.map(({ position }) => position),
      );
  }

  onFailure(targets: readonly FetchTarget[], error: unknown, isFirst: boolean): void {
    // Load balancers close connections to healthy brokers, so a consumer backs off only if the next connection also
    // fails.
    const isConsumer = this.#context.options.waitsForTopics;
    const skipsBackoff = isConsumer && isFirst && asSluiceError(error).code === 'BROKER_DISCONNECTED';
    for (const { position } of targets) {
      position.preferredReplica = -1;
      position.contact.onFailure(error);
      if (skipsBackoff) this.#context.cluster.forgetTopic(position.topic);
      else if (this.#retries(error)) this.#recovery.retryLater(position, true);
    }
    if (!this.#retries(error)) this.#context.fail(asSluiceError(error));
  }

  /** A reader has no `health()`, so it reports an unexpected error. */
  #retries(error: unknown): boolean {
    return this.#context.options.waitsForTopics ? !isFinal(error) : mayRetry(error);
  }

  #onRecords({ position, topic: view }: FetchTarget, response: PartitionResponse): void {
    position.staleDenials = 0;
    position.highWatermark = response.highWatermark;
    position.endOffset =
      this.#context.options.isolation === 'read_committed' ? response.lastStableOffset : response.highWatermark;
    if (response.preferredReadReplica >= 0) {
      position.preferredReplica = response.preferredReadReplica;
      position.preferredReplicaUntilMs =
        this.#context.cluster.dependencies.clock.monotonicMs() + this.#context.cluster.options.metadataMaxAgeMs;
    }
    const bytes = response.records;
    if (bytes === null || bytes.length === 0) {
      position.failures = 0;
      // After a seek, no record has supplied an epoch. This leader's log contains the position, so if a later leader
      // lacks it, the log was truncated. Below the high watermark, an open transaction of an earlier epoch may follow.
      if (position.epoch < 0 && position.next >= response.highWatermark)
        position.epoch = position.validatedEpoch = view.partitions[position.partition]?.leaderEpoch ?? -1;
      return;
    }
    position.emptyResponses = 0;
    position.shortFetches = 0;
    position.tierWaitSinceMs = undefined;
    const { topic, partition } = position;
    const { checkCrcs, maxUncompressedBytes, keepsAborted } = this.#context.options;
    const aborted = response.abortedTransactions ?? [];
    const source = {
      topic,
      partition,
      bytes,
      highWatermark: response.highWatermark,
      aborted,
      keepsAborted,
      checkCrcs,
      maxUncompressedBytes,
    };
    const split = splitFetch(source, { from: position.next, before: position.before });
    const isStuck = split.isIncomplete && split.next === position.next;
    const fault = isStuck ? { message: 'the response contains less than one batch', nextOffset: -1 } : split.fault;
    const batches = this.#context.options.joinsBatches ? joinResponse(source, split, position.next) : split.batches;
    position.next = split.next;
    position.epoch = split.epoch ?? position.epoch;
    position.validatedEpoch = Math.max(position.validatedEpoch, view.partitions[partition]?.leaderEpoch ?? -1);
    this.#context.buffer.append(
      position,
      batches.map((batch) => ({ kind: 'batch', position, batch })),
    );
    if (fault === undefined) position.failures = 0;
    else this.#recovery.failPartition(position, corruptRecordsError(position, fault));
  }

  #onPartitionError(
    broker: BrokerId,
    { position, topic }: FetchTarget,
    { errorCode, currentLeader }: PartitionResponse,
    response: FetchResponse,
  ): void {
    const fromLeader = topic.partitions[position.partition]?.leader === broker;
    position.preferredReplica = -1;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      // A follower may not have the offset yet, or may have deleted it already. The response is reliable only if it
      // comes from the leader.
      if (!fromLeader) return;
      if (distrustDenial(position, leaderEpochOf({ position, topic }))) this.#recovery.retryLater(position, true);
      else this.#recovery.onOffsetOutOfRange(position);
      return;
    }
    const { leaderId: leader, leaderEpoch } = currentLeader;
    const endpoints = response.nodeEndpoints.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack }));
    const hint = { topic: position.topic, partition: position.partition, leader, leaderEpoch };
    if (leader >= 0 && this.#context.cluster.learnLeader(hint, endpoints)) return;
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && position.failures >= FAILURES_BEFORE_CORRUPT) {
      const message = `broker ${broker} reports the records at offset ${position.next} as corrupt or missing; see the broker log for details`;
      this.#recovery.failPartition(position, corruptRecordsError(position, { message, nextOffset: -1 }));
    } else if (this.#retries(partitionError(position, errorCode))) this.#recovery.retryLater(position, true);
    else this.#recovery.failPartition(position, partitionError(position, errorCode));
  }
}

/**
 * A fetch session leaves out a partition without news, but a throttled response leaves out errors too. A leader that names another
 * replica has not looked at its log.
 */
function isOffsetAccepted({ throttleTimeMs }: FetchResponse, fetched: PartitionResponse | undefined): boolean {
  if (fetched === undefined) return throttleTimeMs === 0;
  return fetched.errorCode === ErrorCode.NONE && fetched.preferredReadReplica < 0;
}
