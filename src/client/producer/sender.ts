/**
 * Sends batches to the leaders of their partitions and handles the responses. Any change calls `wakeUp`, and a single pass at
 * the end of the event-loop turn sends all batches that are ready.
 *
 * An idempotent producer may have several batches of a partition in flight, because the broker checks their sequence numbers. If
 * a batch fails permanently, its sequence numbers are missing on the broker. The producer then retries the batches that may have
 * been written until the broker has said whether they were, and continues with the next epoch of its producer id (KIP-360).
 */

import { queueMicrotask, type Timer } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs } from '../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { produce } from '../../common/protocol/apis/produce.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import { formatEndpoint } from '../base/bootstrap.ts';
import { debug } from '../base/debug.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { asSluiceError, brokerError, clientClosed, mayRetry, timedOut } from '../base/errors.ts';
import { compressBatch } from '../base/external-codec.ts';
import type { StallSource } from '../base/outage-log.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { BrokerInfo, TopicInfo } from '../cluster/metadata-cache.ts';
import { hasNewLeader, refreshLeaders, STALL_MS } from '../cluster/stalled-leader.ts';
import { InFlightRequests } from './in-flight-requests.ts';
import type { ResolvedProducerOptions } from './options.ts';
import type { PartitionQueue } from './partition-queue.ts';
import {
  type AcknowledgedBatch,
  type BatchFormat,
  type BatchOutcome,
  NO_SEQUENCE,
  type PendingBatch,
  type ProducerIdentity,
} from './pending-batch.ts';
import {
  errorTextOf,
  hasTooFewReplicas,
  isSequenceError,
  maxProduceVersion,
  type PartitionProduceResponse,
  type ProduceEntry,
  type ProduceResponse,
  produceBody,
  responseFor,
} from './produce-request.ts';
import { clusterChanged, ProducerEpoch } from './producer-epoch.ts';
import { hasSubscribers, publish, publishAcknowledged } from './producer-events.ts';
import { errorIfOversized } from './producer-record.ts';
import { newSenderCounters } from './sender-counters.ts';

/** The open transaction of a transactional producer. */
export interface OpenTransaction {
  readonly atMostProduceVersion: number;
  /**
   * Whether the partition belongs to the transaction. If not, adds it first and calls `onAdded`; the batches of the partition
   * wait until then.
   */
  includes(queue: PartitionQueue, onAdded: (failure: SluiceError | undefined) => void): boolean;
}

/** Called when a batch is acknowledged or has failed, so that the producer can release its memory. */
export type BatchListener = (batch: PendingBatch, outcome: BatchOutcome) => void;

/** A queue whose next batch can be sent now, with the current metadata of its topic. */
interface ReadyQueue {
  readonly queue: PartitionQueue;
  readonly topic: TopicInfo;
}

/** A broker that leads partitions of this producer. */
interface BrokerState {
  readonly leader: BrokerId;
  connection: BrokerConnection | undefined;
  opening: boolean;
  /** Counts against `maxInFlight`. Includes requests that are still being compressed. */
  requests: number;
  readonly inFlight: InFlightRequests;
  notBeforeMs: number;
  failures: number;
  /** Since when the broker cannot be reached; undefined if it can. */
  lostMs: number | undefined;
  /** When to ask next whether its partitions have another leader. */
  nextCheckMs: number;
}

const PRODUCE_CONNECTION_NAME = 'produce';
/** Upper bound of the size of a request without its batches. */
const REQUEST_OVERHEAD_BYTES = 1024;
/** Upper bound of what a request needs for each batch, without the name of the topic. */
const ENTRY_OVERHEAD_BYTES = 32;
/**
 * While a leader cannot be reached, the delay between metadata requests for a new leader is this fraction of the time
 * since the leader became unreachable. So the interruption is only a little longer than the cluster needs for the
 * election.
 */
const LEADER_CHECK_SHARE = 0.25;
/** How long to wait before checking again whether a full socket has drained. */
const SOCKET_CHECK_MS = 2;
/** Error code of requests that were not sent, so that the broker cannot have written their batches. */
const NEVER_SENT = 'CHANNEL_CLOSED';
/** The result when the broker returns no offsets: with acks 0, or if it already had the batch. */
const ACKNOWLEDGED_WITHOUT_OFFSET: AcknowledgedBatch = {
  ok: true,
  baseOffset: -1,
  appendTimestamp: -1,
  logStartOffset: -1,
};

export class Sender {
  /** Number of running `flush` calls. While there is one, batches do not linger. */
  flushing = 0;
  /** Whether callers wait for space in the buffer. Then batches do not linger either, because only acknowledgements free space. */
  hasBlockedCallers: () => boolean = () => false;
  /** Set if records carry schema IDs from the cluster's own registry: the `generation` of that cluster. */
  schemaGeneration: number | undefined;
  readonly counters = newSenderCounters();
  readonly epoch = new ProducerEpoch((identity) => this.#restartSequences(identity));
  readonly #cluster: Cluster;
  readonly #options: ResolvedProducerOptions;
  readonly #onSettled: BatchListener;
  readonly #format: BatchFormat;
  /** Resolves when the last request waiting for a custom codec has been sent. */
  #compressing: Promise<void> | undefined;
  /** Queues with waiting or in-flight batches, in the order in which they are served. */
  readonly #active = new Set<PartitionQueue>();
  readonly #brokers = new Map<BrokerId, BrokerState>();
  readonly #refreshing = new Set<string>();
  /** Undefined between transactions, and for producers without them. */
  #transaction: OpenTransaction | undefined;
  #transactionFailure: SluiceError | undefined;
  /** Earliest time at which a batch can exceed its delivery timeout. */
  #expiryMs = Infinity;
  #isScheduled = false;
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined;

  constructor(cluster: Cluster, options: ResolvedProducerOptions, onSettled: BatchListener) {
    this.#cluster = cluster;
    this.#options = options;
    this.#onSettled = onSettled;
    this.#format = {
      codec: options.codec,
      level: options.compressionLevel,
      findCodec: cluster.dependencies.findCodec,
      transactional: options.transactionalId !== undefined,
    };
  }

  /** All batches without a result. */
  pending(): PendingBatch[] {
    return [...this.#active].flatMap((queue) => [...queue.inFlight, ...queue.waiting]);
  }

  /** Must be called when the queue has a new batch. */
  enqueue(queue: PartitionQueue): void {
    if (this.#active.size === 0) this.#cluster.outages?.watch(this.stalls);
    this.#active.add(queue);
    const openedAtMs = queue.waiting[0]?.openedAtMs ?? Infinity;
    this.#expiryMs = Math.min(this.#expiryMs, openedAtMs + this.#options.deliveryTimeoutMs);
    this.wakeUp();
  }

  /** A partition has stalled if none of its batches is acknowledged. A backlog that is draining is no stall. */
  readonly stalls: StallSource = (nowMs) => {
    if (this.#active.size === 0) this.#cluster.outages?.unwatch(this.stalls);
    return [...this.#active].map(({ topic, contact, oldest, lastFailure }) => {
      if (oldest !== undefined && oldest.openedAtMs + this.#options.lingerMs <= nowMs) contact.onAttempt(nowMs);
      contact.onDelay(lastFailure ?? this.epoch.failure);
      return contact.stall(nowMs, `send to topic ${topic}`);
    });
  };

  /** Takes a record out of a batch. Returns false if the batch was sent, so that the record may be written. */
  withdraw(queue: PartitionQueue, batch: PendingBatch, index: number, error: SluiceError): boolean {
    if (!batch.open) return false;
    const outcome: BatchOutcome = { ok: false, error };
    batch.withdraw(index, outcome);
    if (batch.count > 0) return true;
    queue.drop(batch);
    this.#settle(queue, batch, outcome);
    return true;
  }

  /** Schedules one pass over the queues at the end of this event-loop turn. */
  wakeUp(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#cluster.dependencies.clock.afterTurn(this.#runPass);
  }

  readonly #runPass = (): void => {
    this.#isScheduled = false;
    this.#sendReadyBatches();
  };

  /** Sends further records in this transaction. No batch may be pending. */
  beginTransaction(transaction: OpenTransaction): void {
    this.#transaction = transaction;
    this.#transactionFailure = undefined;
  }

  /** Like `failWaiting`. Later batches of the transaction that can no longer be sent fail with this error too. */
  failTransaction(error: SluiceError): void {
    this.#transactionFailure = error;
    this.failWaiting(error);
  }

  /** Fails all batches that are not in flight. Called when the transaction has failed or is aborted. */
  failWaiting(error: SluiceError): void {
    for (const queue of this.#active) this.#failQueue(queue, error);
  }

  /** Fails all batches that are not acknowledged. */
  failAll(error: SluiceError): void {
    this.#timer?.timer.cancel();
    for (const queue of this.#active) {
      for (const batch of [...queue.waiting.splice(0), ...queue.inFlight])
        this.#settle(queue, batch, { ok: false, error });
    }
  }

  /** Like `failAll`, with the reason for each partition. `limit` completes "records were not acknowledged ...". */
  failUnacknowledged(limit: string): void {
    for (const queue of this.#active) {
      const error = notAcknowledged(
        `records for ${nameOf(queue)} were not acknowledged ${limit}`,
        this.#failureOf(queue),
      );
      this.#failQueue(queue, error);
      for (const batch of [...queue.inFlight]) this.#settle(queue, batch, { ok: false, error });
    }
  }

  #nowMs(): number {
    return this.#cluster.dependencies.clock.monotonicMs();
  }

  #sendReadyBatches(): void {
    if (this.#cluster.closing.aborted) this.failAll(clientClosed());
    const nowMs = this.#nowMs();
    if (nowMs >= this.#expiryMs) this.#expire(nowMs);
    if (this.#active.size === 0) {
      this.#expiryMs = Infinity;
      return;
    }
    let wakeAtMs = this.#expiryMs;
    if (this.#hasStateOfFormerCluster() && !this.#dropStateOfFormerCluster()) {
      this.#wakeAt(wakeAtMs);
      return;
    }
    const hasIdentity = this.#hasIdentity();
    const readyByBroker = new Map<BrokerState, ReadyQueue[]>();
    const skipsLinger = this.#skipsLinger();
    for (const queue of this.#active) {
      if (!hasIdentity && !(this.epoch.hasGap && queue.isUncertain)) {
        // The next identity comes only after the abort, which waits for these batches.
        if (this.#transactionFailure !== undefined) this.#failQueue(queue, this.#transactionFailure);
        continue;
      }
      const readyAtMs = queue.readyAtMs(skipsLinger);
      if (readyAtMs <= nowMs && !this.#isInTransaction(queue)) continue;
      if (readyAtMs > nowMs) wakeAtMs = Math.min(wakeAtMs, readyAtMs);
      else this.#findLeader(queue, readyByBroker, nowMs);
    }
    for (const [broker, ready] of readyByBroker) this.#sendTo(broker, ready, hasIdentity);
    for (const broker of this.#brokers.values()) {
      if (broker.notBeforeMs > nowMs) wakeAtMs = Math.min(wakeAtMs, broker.notBeforeMs);
      wakeAtMs = Math.min(wakeAtMs, this.#checkForStall(broker, nowMs));
      if (broker.lostMs === undefined) continue;
      if (broker.nextCheckMs <= nowMs) this.#findNewLeaders(broker, broker.lostMs);
      wakeAtMs = Math.min(wakeAtMs, broker.nextCheckMs);
    }
    if (!hasIdentity && this.epoch.notBeforeMs > nowMs) wakeAtMs = Math.min(wakeAtMs, this.epoch.notBeforeMs);
    this.#wakeAt(wakeAtMs);
  }

  #isInTransaction(queue: PartitionQueue): boolean {
    return (
      this.#transaction?.includes(queue, (failure) => {
        if (failure !== undefined) this.#failQueue(queue, failure);
        this.wakeUp();
      }) ?? true
    );
  }

  /** Adds the queue to those of its leader. If the leader is unknown or not connected, starts to look it up or to connect. */
  #findLeader(queue: PartitionQueue, readyByBroker: Map<BrokerState, ReadyQueue[]>, nowMs: number): void {
    const topic = this.#cluster.knownTopic(queue.topic);
    const leader = topic?.partitions[queue.partition]?.leader ?? -1;
    if (topic === undefined || leader < 0) {
      this.#refreshMetadata(queue);
      return;
    }
    let broker = this.#brokers.get(leader);
    if (broker === undefined) {
      broker = newBrokerState(leader);
      this.#brokers.set(leader, broker);
    }
    queue.follow(leader);
    const ready = readyByBroker.get(broker);
    if (broker.connection?.usable !== true) this.#open(broker, nowMs);
    else if (ready === undefined) readyByBroker.set(broker, [{ queue, topic }]);
    else ready.push({ queue, topic });
  }

  /** Sends requests to one broker until no batch is left or `maxInFlight` is reached. */
  #sendTo(broker: BrokerState, ready: readonly ReadyQueue[], hasIdentity: boolean): void {
    const sharedBytes = Math.min(this.#options.sharedRequestBytes, this.#requestLimitOf(broker.connection!));
    let left = ready;
    while (left.length > 0 && this.#canSendTo(broker)) {
      const entries: ProduceEntry[] = [];
      const postponed: ReadyQueue[] = [];
      let bytes = REQUEST_OVERHEAD_BYTES;
      for (const each of left) {
        const { queue } = each;
        queue.separateUnits(this.#format);
        if (entries.length > 0 && bytes + queue.waiting[0]!.bytes > sharedBytes) {
          postponed.push(each);
          continue;
        }
        const entry = this.#takeBatch(each);
        bytes += entry.bytes.length + ENTRY_OVERHEAD_BYTES + queue.topic.length;
        entries.push(entry);
        // Moves the queue to the end, so that a busy partition does not starve the others.
        if (this.#active.size > 1) {
          this.#active.delete(queue);
          this.#active.add(queue);
        }
      }
      if (this.#compressing === undefined && entries.every(({ batch }) => batch.externalCodec === undefined)) {
        this.#sendRequest(broker, broker.connection!, entries);
      } else this.#compressAndSend(broker, entries);
      for (const entry of entries) if (hasIdentity && this.#isReady(entry.queue)) postponed.push(entry);
      left = postponed;
    }
  }

  #isReady(queue: PartitionQueue): boolean {
    return queue.waiting.length > 0 && queue.readyAtMs(this.#skipsLinger()) <= this.#nowMs();
  }

  #skipsLinger(): boolean {
    return this.flushing > 0 || this.hasBlockedCallers();
  }

  /** Whether another request may be sent. With acks 0 there are no responses to count, so the socket's buffer is the limit. */
  #canSendTo(broker: BrokerState): boolean {
    if (this.#options.acks !== 0) return broker.requests < this.#options.maxInFlight;
    if (broker.connection!.queuedBytes < this.#options.maxRequestBytes * this.#options.maxInFlight) return true;
    broker.notBeforeMs = this.#nowMs() + SOCKET_CHECK_MS;
    return false;
  }

  #takeBatch({ queue, topic }: ReadyQueue): ProduceEntry {
    const batch = queue.take();
    if (batch.open) this.#closeBatch(batch, queue);
    const bytes = batch.finish(this.#format);
    if (this.epoch.identity !== undefined && batch.baseSequence === NO_SEQUENCE) {
      batch.setSequence(this.epoch.identity, queue.takeSequence(batch.count));
    }
    return { queue, batch, bytes, topic };
  }

  #closeBatch(batch: PendingBatch, queue: PartitionQueue): void {
    this.counters.batches++;
    this.counters.queueMs += this.#nowMs() - batch.openedAtMs;
    const identity = this.epoch.identity;
    // Passing the sequence number now avoids a second computation of the checksum.
    const sequence = identity === undefined ? undefined : { identity, baseSequence: queue.takeSequence(batch.count) };
    this.counters.batchBytes += batch.finish(this.#format, sequence).length;
    this.counters.uncompressedBytes += batch.uncompressedBytes;
  }

  /** Compresses with a custom codec. Each request waits for earlier ones, to preserve sequence number order. */
  #compressAndSend(broker: BrokerState, entries: readonly ProduceEntry[]): void {
    const connection = broker.connection!;
    const compress = async (entry: ProduceEntry): Promise<ProduceEntry[]> => {
      const { externalCodec } = entry.batch;
      try {
        return [externalCodec ? { ...entry, bytes: await compressBatch(entry.bytes, externalCodec) } : entry];
      } catch (error) {
        this.#failBatch(entry, asSluiceError(error));
        return [];
      }
    };
    broker.requests++;
    const sending = Promise.all([Promise.all(entries.map(compress)), this.#compressing]).then(([compressed]) => {
      broker.requests--;
      if (this.#compressing === sending) this.#compressing = undefined;
      const left = compressed.flat().filter(({ batch }) => batch.outcome === undefined);
      if (left.length > 0) this.#sendRequest(broker, connection, left);
      this.wakeUp();
    });
    this.#compressing = sending;
  }

  /** Sends without an `await` in between, so that requests leave in the order of their sequence numbers. */
  #sendRequest(broker: BrokerState, connection: BrokerConnection, entries: readonly ProduceEntry[]): void {
    if (entries.length === 1 && this.#rejectsOversized(broker, connection, entries[0]!)) return;
    const body = produceBody(entries, this.#options);
    const atMostVersion = Math.min(maxProduceVersion(entries), this.#transaction?.atMostProduceVersion ?? Infinity);
    const options = { atMostVersion };
    this.counters.requests++;
    if (this.#options.acks === 0) {
      try {
        connection.send(produce, body, options);
        for (const entry of entries) this.#acknowledge(entry, ACKNOWLEDGED_WITHOUT_OFFSET);
      } catch (error) {
        this.#onRequestFailed(entries, error);
      }
      // With acks 0, no response will trigger the pass that sets the timer for lingering or retried batches.
      if (this.#active.size > 0) this.wakeUp();
      return;
    }
    broker.requests++;
    const sentMs = this.#nowMs();
    const request = broker.inFlight.add(entries, sentMs);
    connection.request(produce, body, options).then(
      (response) => {
        broker.requests--;
        broker.failures = 0;
        broker.lostMs = undefined;
        const tookMs = this.#nowMs() - sentMs;
        this.counters.responses++;
        this.counters.throttleMs += response.throttleTimeMs;
        this.counters.requestMs += tookMs;
        this.counters.slowestRequestMs = Math.max(this.counters.slowestRequestMs, tookMs);
        this.#onResponse(broker.inFlight.finish(request, sentMs + tookMs), response);
        this.wakeUp();
      },
      (error: unknown) => {
        broker.requests--;
        this.#markLost(broker);
        this.#onRequestFailed(broker.inFlight.finish(request, this.#nowMs()), error);
        this.wakeUp();
      },
    );
  }

  #requestLimitOf(connection: BrokerConnection): number {
    return this.#options.ignoresRequestLimit ? Infinity : connection.versions.maxRequestBytes;
  }

  /** Handles a batch above the broker's request limit as if the broker had returned MESSAGE_TOO_LARGE. */
  #rejectsOversized(broker: BrokerState, connection: BrokerConnection, entry: ProduceEntry): boolean {
    const { queue, batch, bytes } = entry;
    const { clientId } = this.#cluster.options.connection;
    const { transactionalId } = this.#options;
    const outgoing = { topic: queue.topic, count: batch.count, bytes: bytes.length, clientId, transactionalId };
    const error = errorIfOversized(outgoing, this.#requestLimitOf(connection));
    if (error === undefined) return false;
    broker.requests++;
    // A failure can empty other queues, which the current pass still takes for ready.
    queueMicrotask(() => {
      broker.requests--;
      if (batch.outcome === undefined && batch.isWorthSplitting) this.#split(entry, error);
      else this.#failBatch(entry, error);
      this.wakeUp();
    });
    return true;
  }

  /** There is no response, so the broker may have written the batches. */
  #onRequestFailed(entries: readonly ProduceEntry[], error: unknown): void {
    const failure = asSluiceError(error);
    for (const entry of entries) {
      this.#cluster.forgetTopic(entry.queue.topic);
      if (failure.code !== NEVER_SENT) entry.batch.markUncertain();
      if (mayRetry(failure)) this.#retry(entry, failure);
      else this.#failBatch(entry, failure);
    }
  }

  #onResponse(entries: readonly ProduceEntry[], response: ProduceResponse): void {
    const endpoints = response.nodeEndpoints.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack }));
    for (const entry of entries) {
      if (entry.batch.outcome !== undefined) continue;
      const partition = responseFor(entry, response);
      if (partition === undefined) {
        const error = brokerError(
          ErrorCode.UNKNOWN_SERVER_ERROR,
          nameOf(entry.queue),
          'the response does not contain the partition',
        );
        this.#failBatch(entry, error);
      } else if (partition.errorCode === ErrorCode.NONE) {
        const { baseOffset, logAppendTimeMs: appendTimestamp, logStartOffset } = partition;
        this.#acknowledge(entry, { ok: true, baseOffset, appendTimestamp, logStartOffset });
      } else {
        this.#onPartitionError(entry, partition, endpoints);
      }
    }
  }

  /** Whether the response names a new leader (KIP-951). */
  #updateLeader(
    { topic, partition }: PartitionQueue,
    response: PartitionProduceResponse,
    endpoints: readonly BrokerInfo[],
  ): boolean {
    const { leaderId: leader, leaderEpoch } = response.currentLeader;
    return leader >= 0 && this.#cluster.learnLeader({ topic, partition, leader, leaderEpoch }, endpoints);
  }

  #onPartitionError(entry: ProduceEntry, response: PartitionProduceResponse, endpoints: readonly BrokerInfo[]): void {
    const { queue, batch } = entry;
    const code = response.errorCode;
    if (code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      // The broker wrote an earlier attempt whose response was lost.
      this.#acknowledge(entry, ACKNOWLEDGED_WITHOUT_OFFSET);
    } else if (this.epoch.identity !== undefined && isSequenceError(code)) {
      // A transaction with a gap must be aborted. If an earlier batch is still to be sent, there is no gap yet.
      if (this.#transaction === undefined || queue.hasEarlier(batch)) this.#onSequenceError(entry, response);
      else this.#failBatch(entry, brokerError(code, nameOf(queue)));
    } else if (isRetriable(code)) {
      // A former leader, or one that timed out waiting for its followers, may have written the batch.
      if (code !== ErrorCode.NOT_ENOUGH_REPLICAS) batch.markUncertain();
      if (!hasTooFewReplicas(code) && !this.#updateLeader(queue, response, endpoints))
        this.#cluster.forgetTopic(queue.topic);
      this.#retry(entry, brokerError(code, nameOf(queue)));
    } else if (code === ErrorCode.MESSAGE_TOO_LARGE && batch.isWorthSplitting) {
      this.#split(entry, brokerError(code, nameOf(queue), errorTextOf(response)));
    } else {
      this.#onRejected(entry, response);
    }
  }

  /** The broker has written nothing of the batch. If it names the invalid records (KIP-467), the others are sent again. */
  #onRejected(entry: ProduceEntry, response: PartitionProduceResponse): void {
    const { queue, batch } = entry;
    const error = brokerError(response.errorCode, nameOf(queue), errorTextOf(response));
    const indexes = new Set(response.recordErrors.map(({ batchIndex }) => batchIndex));
    // A transaction fails as a whole.
    const maySeparate = indexes.size > 0 && this.#transaction === undefined;
    const parts = maySeparate ? batch.separate(this.#format, indexes) : undefined;
    if (parts === undefined) {
      this.#failBatch(entry, error);
      return;
    }
    // After the gap, batches get new sequence numbers. But if an earlier attempt may have been written, the other
    // records are sent with these first, so that a broker that has the attempt rejects them.
    if (batch.baseSequence !== NO_SEQUENCE)
      queue.assignSequences(batch, [parts.kept, parts.refused], this.epoch.identity!);
    queue.requeue(batch, [parts.kept]);
    this.#failBatch({ ...entry, batch: parts.refused }, error);
  }

  /**
   * If an earlier batch of the partition is still to be sent, this error is only a consequence of that. Otherwise the broker and the
   * producer disagree about the next sequence number.
   */
  #onSequenceError(entry: ProduceEntry, response: PartitionProduceResponse): void {
    const { queue, batch } = entry;
    const code = response.errorCode;
    const isConsequence = code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && queue.hasEarlier(batch);
    // Another batch has failed or was split. That must not use up the retries of this one.
    const isExplained = isConsequence || (code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && this.epoch.hasGap);
    if (isExplained && !batch.everUncertain) {
      this.counters.retriedBatches++;
      queue.requeue(batch);
      return;
    }
    if (!isConsequence) this.epoch.on(code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ? 'sequenceLost' : 'idRejected');
    // This leader does not have the batch, but an earlier leader may have it and may lead again. Under a new epoch it could be
    // written twice.
    if (!isConsequence && batch.everUncertain && !this.#options.isIdempotenceOptional) {
      this.#failBatch(entry, brokerError(code, nameOf(queue), 'an earlier attempt may have been written'));
      return;
    }
    if (!isConsequence) batch.uncertain = false;
    this.#retry(entry, brokerError(code, nameOf(queue)));
  }

  /** Splits a batch that exceeds max.message.bytes of the topic (KIP-126), and limits later batches of the partition. */
  #split({ queue, batch }: ProduceEntry, error: SluiceError): void {
    this.counters.splitBatches++;
    const { topic, partition } = queue;
    if (hasSubscribers('retried')) publish('retried', { topic, partition, records: batch.count, error });
    const halfBytes = batch.uncompressedBytes >> 1;
    queue.batchBytes = Math.min(queue.batchBytes, halfBytes);
    const parts = batch.split(this.#format, queue.batchBytes);
    if (batch.baseSequence !== NO_SEQUENCE) queue.assignSequences(batch, parts, this.epoch.identity!);
    queue.requeue(batch, parts);
  }

  #retry(entry: ProduceEntry, error: SluiceError): void {
    const { queue, batch } = entry;
    if (batch.outcome !== undefined) return;
    queue.failed(error, this.#nowMs());
    if (queue.failures > this.#options.retries) {
      queue.resetFailures();
      this.#failBatch(entry, error);
      return;
    }
    this.#requeue(entry, error);
    this.#backOff(queue);
    debug?.(
      `sending to ${nameOf(queue)} again in ${Math.round(queue.notBeforeMs - this.#nowMs())} ms: ${describeFailure(error)}`,
    );
  }

  #requeue({ queue, batch }: ProduceEntry, error: SluiceError): void {
    this.counters.retriedBatches++;
    this.counters.retriedRecords += batch.count;
    const { topic, partition } = queue;
    if (hasSubscribers('retried')) publish('retried', { topic, partition, records: batch.count, error });
    queue.requeue(batch);
  }

  #backOff(queue: PartitionQueue): void {
    const { options, dependencies } = this.#cluster;
    queue.notBeforeMs = this.#nowMs() + backoffMs(options.backoff, queue.leaderFailures, dependencies.random);
  }

  #acknowledge({ queue, batch }: ProduceEntry, outcome: AcknowledgedBatch): void {
    queue.acknowledged();
    this.#settle(queue, batch, outcome);
  }

  #failBatch({ queue, batch }: Pick<ProduceEntry, 'queue' | 'batch'>, error: SluiceError): void {
    if (batch.outcome === undefined && batch.baseSequence !== NO_SEQUENCE) this.epoch.on('sequenceLost');
    this.#settle(queue, batch, { ok: false, error });
  }

  #settle(queue: PartitionQueue, batch: PendingBatch, outcome: BatchOutcome): void {
    queue.inFlight.delete(batch);
    if (queue.idle) {
      this.#active.delete(queue);
      queue.contact.reset();
    }
    if (batch.outcome !== undefined) return;
    batch.settle(outcome);
    this.#onSettled(batch, outcome);
    // Publishes no event for a batch whose records were all withdrawn.
    if (batch.count > 0 && hasSubscribers(outcome.ok ? 'acknowledged' : 'failed'))
      publishOutcome(queue, batch, outcome);
  }

  /** Fails batches that exceed their delivery timeout, including batches in flight: their leader may never respond. */
  #expire(nowMs: number): void {
    const { deliveryTimeoutMs } = this.#options;
    for (const queue of this.#active) {
      let error: SluiceError | undefined;
      for (let batch = queue.oldest; batch !== undefined; batch = queue.oldest) {
        if (batch.openedAtMs + deliveryTimeoutMs > nowMs) break;
        error ??= this.#deliveryTimedOut(queue);
        if (batch === queue.waiting[0]) queue.waiting.shift();
        this.#failBatch({ queue, batch }, error);
      }
    }
    this.#expiryMs = Infinity;
    for (const { oldest } of this.#active) {
      if (oldest !== undefined) this.#expiryMs = Math.min(this.#expiryMs, oldest.openedAtMs + deliveryTimeoutMs);
    }
  }

  #deliveryTimedOut(queue: PartitionQueue): SluiceError {
    const message = `records for ${nameOf(queue)} were not acknowledged within ${this.#options.deliveryTimeoutMs} ms`;
    return notAcknowledged(message, this.#failureOf(queue));
  }

  /** Why the records of a partition are not acknowledged yet, if it is known. */
  #failureOf(queue: PartitionQueue): SluiceError | undefined {
    const known = queue.lastFailure ?? this.epoch.failure;
    if (known !== undefined || queue.inFlight.size === 0) return known;
    const endpoint = this.#brokers.get(queue.leader)?.connection?.endpoint;
    return timedOut(this.#options.deliveryTimeoutMs, endpoint === undefined ? [] : [formatEndpoint(endpoint)]);
  }

  /** Why records are not acknowledged at the moment; undefined if no attempt has failed. */
  get currentFailure(): SluiceError | undefined {
    for (const { lastFailure } of this.#active) if (lastFailure !== undefined) return lastFailure;
    return this.epoch.failure;
  }

  #hasStateOfFormerCluster(): boolean {
    return this.epoch.isOfFormerCluster(this.#cluster) || this.#hasFormerSchemaIds();
  }

  /** A transaction needs no such check, because it fails as a whole. */
  #hasFormerSchemaIds(): boolean {
    if (this.schemaGeneration === undefined || this.#options.transactionalId !== undefined) return false;
    return this.schemaGeneration !== this.#cluster.generation;
  }

  /**
   * In the new cluster, the producer id may belong to another producer, and brokers would discard batches as duplicates of that producer's.
   * Returns false while nothing may be sent.
   */
  #dropStateOfFormerCluster(): boolean {
    if (this.#options.transactionalId !== undefined) {
      this.failWaiting(clusterChanged());
      return false;
    }
    for (const queue of this.#active) if (queue.inFlight.size > 0) return false;
    if (this.#hasFormerSchemaIds()) {
      this.schemaGeneration = this.#cluster.generation;
      const message = 'the client has moved to another cluster, whose registry has other schema IDs';
      this.failWaiting(
        new SluiceError('SCHEMA_NOT_FOUND', message, { retriable: true, remedy: 'Send the records again.' }),
      );
    }
    if (!this.epoch.isOfFormerCluster(this.#cluster)) return true;
    // The new cluster has none of the batches, so all of them can take the new id.
    for (const queue of this.#active) for (const batch of queue.waiting) batch.uncertain = false;
    this.epoch.on('clusterChanged');
    return true;
  }

  /** Whether there is a valid producer id, or none is needed. Otherwise gets one as soon as that is safe. */
  #hasIdentity(): boolean {
    if (!this.#options.idempotent || this.epoch.canSend) return true;
    // After a failure nothing else is sent in the transaction. The next one has a new identity.
    if (this.#options.transactionalId !== undefined) return false;
    for (const queue of this.#active) if (queue.inFlight.size > 0 || queue.isUncertain) return false;
    this.epoch.renew(this.#cluster, (error) => {
      if (error !== undefined) this.#onNoIdentity(asSluiceError(error));
      this.wakeUp();
    });
    return this.epoch.canSend;
  }

  #onNoIdentity(error: SluiceError): void {
    // Before Kafka 2.8, a producer id needs the IdempotentWrite permission.
    const isDenied = Object.hasOwn(ErrorCode, error.code) && this.epoch.identity === undefined;
    if (isDenied && this.#options.isIdempotenceOptional) this.#options.idempotent = false;
    else if (this.#endsDelivery(error)) this.failWaiting(error);
  }

  /**
   * Whether to fail records after a lookup has exhausted its retries. Another lookup follows only if the delivery
   * timeout is the sole limit.
   */
  #endsDelivery(failure: unknown): boolean {
    return !mayRetry(failure) || this.#options.leaderRetries !== Infinity;
  }

  /** All waiting batches get sequence numbers from 0. */
  #restartSequences(identity: ProducerIdentity): void {
    this.onIdentityChanged?.();
    for (const queue of this.#active) {
      for (const batch of queue.waiting) {
        if (batch.baseSequence !== NO_SEQUENCE) batch.setSequence(identity, queue.takeSequence(batch.count));
      }
    }
  }

  /** Called before waiting batches get new sequence numbers. All queues, including idle ones, have to restart theirs. */
  onIdentityChanged: (() => void) | undefined;

  /** Called with newly loaded metadata, before the records of partitions that it lacks fail. */
  onTopicRefreshed: ((topic: TopicInfo) => void) | undefined;

  #refreshMetadata({ topic }: PartitionQueue): void {
    if (this.#refreshing.has(topic)) return;
    this.#refreshing.add(topic);
    let failingSinceMs = Infinity;
    const onLoaded = (info: TopicInfo): void => {
      this.#refreshing.delete(topic);
      this.onTopicRefreshed?.(info);
      for (const queue of this.#queuesOf(topic))
        if ((info.partitions[queue.partition]?.leader ?? -1) < 0) this.#onNoLeader(queue, info);
      this.wakeUp();
    };
    const onGivenUp = (failure: unknown): void => {
      this.#refreshing.delete(topic);
      for (const queue of this.#queuesOf(topic)) {
        this.#delayLookup(queue);
        if (this.#endsDelivery(failure)) this.#failQueue(queue, asSluiceError(failure), failingSinceMs);
      }
      this.wakeUp();
    };
    const onFailure = (error: SluiceError): void => {
      for (const queue of this.#queuesOf(topic)) {
        queue.lastFailure = error;
        if (failingSinceMs === Infinity) queue.sealOpenBatch();
      }
      failingSinceMs = Math.min(failingSinceMs, this.#nowMs());
    };
    this.#cluster.forgetTopic(topic);
    this.#cluster.topic(topic, { create: this.#options.createTopics, onFailure }).then(onLoaded, onGivenUp);
  }

  #queuesOf(topic: string): PartitionQueue[] {
    return [...this.#active].filter((queue) => queue.topic === topic);
  }

  /** Delays only this queue. Its next lookup evicts the topic from the cache, so the others must be sent before that. */
  #onNoLeader(queue: PartitionQueue, topic: TopicInfo): void {
    const nowMs = this.#nowMs();
    const gone = queue.errorIfGone(topic, nowMs);
    if (gone !== undefined) {
      this.#failQueue(queue, gone);
      return;
    }
    queue.lastFailure = brokerError(ErrorCode.LEADER_NOT_AVAILABLE, nameOf(queue));
    if (queue.partition >= topic.partitions.length) queue.startFailing(nowMs);
    if (this.#options.leaderRetries !== Infinity && queue.notBeforeMs <= nowMs) {
      queue.follow(-1);
      queue.startFailing(nowMs);
      if (++queue.leaderFailures > this.#options.leaderRetries)
        this.#failQueue(queue, queue.lastFailure, queue.failingSinceMs);
      else this.#backOff(queue);
    }
    this.#delayLookup(queue);
  }

  #delayLookup(queue: PartitionQueue): void {
    queue.notBeforeMs = Math.max(queue.notBeforeMs, this.#nowMs() + this.#cluster.options.backoff.firstMs);
  }

  /** Fails the waiting batches, except those opened after `openedUntilMs`, whose retries start now. */
  #failQueue(queue: PartitionQueue, error: SluiceError, openedUntilMs = Infinity): void {
    queue.resetFailures();
    const count = queue.waiting.findLastIndex(({ openedAtMs }) => openedAtMs <= openedUntilMs) + 1;
    for (const batch of queue.waiting.splice(0, count)) this.#failBatch({ queue, batch }, error);
  }

  #open(broker: BrokerState, nowMs: number): void {
    if (broker.opening || broker.notBeforeMs > nowMs) return;
    broker.opening = true;
    // With acks 0, closing the connection is a broker's only way to report that a partition has moved or is gone.
    if (this.#options.acks === 0 && broker.connection !== undefined)
      for (const queue of this.#active) this.#cluster.forgetTopic(queue.topic);
    this.#cluster.connection(broker.leader, PRODUCE_CONNECTION_NAME).then(
      (connection) => {
        broker.opening = false;
        broker.connection = connection;
        broker.lostMs = undefined;
        this.wakeUp();
      },
      (error: unknown) => {
        broker.opening = false;
        broker.failures++;
        this.#cluster.onRetry?.(error);
        const { options, dependencies } = this.#cluster;
        broker.notBeforeMs = this.#nowMs() + backoffMs(options.backoff, broker.failures, dependencies.random);
        this.#markLost(broker);
        this.#recordUnreachable(broker, asSluiceError(error));
        // Partitions of a failed broker get another leader.
        for (const queue of this.#active) this.#cluster.forgetTopic(queue.topic);
        this.wakeUp();
      },
    );
  }

  /** Returns when to check again. Without idempotence, an early retry could write a batch twice. */
  #checkForStall(broker: BrokerState, nowMs: number): number {
    if (!this.#options.idempotent || this.#options.retries === 0) return Infinity;
    const { inFlight } = broker;
    if (inFlight.stallAtMs <= nowMs) {
      inFlight.stallAtMs = nowMs + STALL_MS;
      void this.#leaveIfReplaced(broker);
    }
    return inFlight.stallAtMs;
  }

  /**
   * Retries the batches of partitions that have a new leader. The stalled broker may have written and replicated them, in
   * which case the new leader recognizes their sequence numbers. No attempt has failed, so this does not use up `retries`.
   */
  async #leaveIfReplaced({ leader, inFlight }: BrokerState): Promise<void> {
    const cluster = this.#cluster;
    await refreshLeaders(cluster, leader, this.#active);
    for (const entry of inFlight.abandon(({ topic, queue }) => hasNewLeader(cluster, topic, queue.partition))) {
      if (entry.batch.outcome !== undefined) continue;
      entry.batch.markUncertain();
      const why = `broker ${leader} does not respond, and another leader has been elected`;
      this.#requeue(entry, brokerError(ErrorCode.NOT_LEADER_OR_FOLLOWER, nameOf(entry.queue), why));
    }
    this.wakeUp();
  }

  #markLost(broker: BrokerState): void {
    if (broker.lostMs !== undefined) return;
    broker.lostMs = this.#nowMs();
    broker.nextCheckMs = this.#nowMs() + this.#cluster.options.backoff.firstMs;
  }

  /**
   * Asks for the new leaders of the partitions that the broker led. The cluster may have elected them long before the next
   * attempt to connect to the broker.
   */
  #findNewLeaders(broker: BrokerState, lostMs: number): void {
    const { firstMs, maxMs } = this.#cluster.options.backoff;
    const elapsedMs = this.#nowMs() - lostMs;
    const delayMs = Math.min(maxMs, Math.max(firstMs, LEADER_CHECK_SHARE * elapsedMs));
    broker.nextCheckMs = this.#nowMs() + Math.max(1, delayMs);
    const waiting = [...this.#active].filter(({ leader }) => leader === broker.leader);
    if (waiting.length === 0) {
      broker.lostMs = undefined;
      return;
    }
    this.#cluster.fetchMetadata([...new Set(waiting.map(({ topic }) => topic))]).then(
      () => {
        for (const queue of waiting) {
          const leader = this.#cluster.knownTopic(queue.topic)?.partitions[queue.partition]?.leader ?? -1;
          if (leader >= 0) queue.follow(leader);
        }
        this.wakeUp();
      },
      () => undefined,
    );
  }

  #recordUnreachable({ leader }: BrokerState, error: SluiceError): void {
    for (const queue of this.#active) {
      if (queue.leader !== leader) continue;
      queue.failed(error, this.#nowMs());
      // The client's options forbid this connection, so a retry cannot help.
      if (error.code === 'INVALID_OPTION') this.#failQueue(queue, error);
      else if (queue.failures > this.#options.retries) this.#failQueue(queue, error, queue.failingSinceMs);
    }
  }

  #wakeAt(atMs: number): void {
    if (this.#timer !== undefined) {
      // An earlier timer is kept, because setting one for every record costs more than a needless pass.
      if (this.#timer.atMs <= atMs && atMs !== Infinity) return;
      this.#timer.timer.cancel();
      this.#timer = undefined;
    }
    if (atMs === Infinity) return;
    const onTimer = (): void => {
      this.#timer = undefined;
      this.wakeUp();
    };
    const delayMs = Math.max(1, Math.ceil(atMs - this.#nowMs()));
    this.#timer = { atMs, timer: this.#cluster.dependencies.clock.after(delayMs, onTimer) };
  }
}

function newBrokerState(leader: BrokerId): BrokerState {
  return {
    leader,
    connection: undefined,
    opening: false,
    requests: 0,
    inFlight: new InFlightRequests(),
    notBeforeMs: 0,
    failures: 0,
    lostMs: undefined,
    nextCheckMs: 0,
  };
}

function publishOutcome(
  { topic, partition }: PartitionQueue,
  { count: records }: PendingBatch,
  outcome: BatchOutcome,
): void {
  if (outcome.ok) publishAcknowledged({ topic, partition, records }, outcome.baseOffset);
  else publish('failed', { topic, partition, records, error: outcome.error });
}

/** The error for records that were not acknowledged in time. The cause is the last failure, if there was one. */
export function notAcknowledged(message: string, cause: SluiceError | undefined): SluiceError {
  const why = cause === undefined ? '' : `: ${cause.message}`;
  const remedy = cause?.remedy ?? 'Check that the partition leader is reachable, or increase the timeout.';
  return new SluiceError('DELIVERY_TIMED_OUT', `${message}${why}`, { retriable: true, remedy, cause });
}

function nameOf(queue: PartitionQueue): string {
  return `${queue.topic}-${queue.partition}`;
}
