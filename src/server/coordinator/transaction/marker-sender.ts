/**
 * Sends the markers that end a transaction to the leaders of its partitions, until every partition has its marker. A
 * request waits for the followers of all its partitions, so each broker gets several at a time: a slow partition must not delay
 * the markers of others. Markers that are due while all these requests are in flight are sent together in the next one.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../../common/protocol/apis/write-txn-markers.ts';
import { type ErrorCode as Code, ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { TransactionMarker } from '../../../common/records/transaction-marker.ts';
import { CONNECTION_CLASSES } from '../../connections/nodes/connection-classes.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { PartitionsByTopic } from './partitions-by-topic.ts';

/** The marker of one transaction. */
export interface Marker extends TransactionMarker {
  readonly transactionalId: string;
  readonly transactionVersion: number;
}

export interface MarkerSenderDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  /** Rejects if the broker did not respond. */
  readonly writeMarkers: (
    brokerId: BrokerId,
    markers: WriteTxnMarkersRequest['markers'],
  ) => Promise<WriteTxnMarkersResponse>;
}

const NO_LEADER: BrokerId = -1;
const RETRY_MS = 100;
/** Maximum number of markers in one request. */
const MAX_MARKERS = 1000;
/** Limit per broker. Each request uses its own connection. */
const MAX_REQUESTS_IN_FLIGHT = CONNECTION_CLASSES.markers.maxConnections;

interface QueuedMarker {
  readonly marker: Marker;
  readonly partitions: PartitionsByTopic;
  /** Called with the partitions that need another attempt, or with `fenced` if there is a later coordinator. */
  readonly settle: (remaining: PartitionsByTopic | 'fenced') => void;
}

interface BrokerQueue {
  readonly markers: QueuedMarker[];
  requestsInFlight: number;
  isScheduled: boolean;
}

export class MarkerSender {
  readonly #dependencies: MarkerSenderDependencies;
  readonly #queues = new Map<BrokerId, BrokerQueue>();

  constructor(dependencies: MarkerSenderDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Resolves with true when all partitions have the marker or are deleted, and with false if there is a later coordinator
   * or `isCurrent` returns false.
   */
  async send(marker: Marker, partitions: PartitionsByTopic, isCurrent: () => boolean): Promise<boolean> {
    const results = await Promise.all(
      [...this.#byLeader(partitions)].map(async ([leader, group]) => {
        const remaining = leader === NO_LEADER ? group : await this.#enqueue(leader, marker, group);
        if (remaining === 'fenced') return false;
        if (remaining.size === 0) return true;
        await sleep(this.#dependencies.clock, RETRY_MS, { keepsProcessAlive: false });
        return isCurrent() && this.send(marker, remaining, isCurrent);
      }),
    );
    return results.every((isDone) => isDone);
  }

  /** Deleted partitions need no marker. */
  #byLeader(partitions: PartitionsByTopic): Map<BrokerId, Map<string, Set<number>>> {
    const { topics, brokers } = this.#dependencies.image();
    const groups = new Map<BrokerId, Map<string, Set<number>>>();
    for (const [topic, ids] of partitions) {
      const known = topics.byName.get(topic)?.partitions;
      for (const id of ids) {
        const partition = known?.[id];
        if (partition === undefined) continue;
        const leader = brokers.has(partition.leader) ? partition.leader : NO_LEADER;
        const group = groups.getOrInsertComputed(leader, () => new Map<string, Set<number>>());
        group.set(topic, (group.get(topic) ?? new Set<number>()).add(id));
      }
    }
    return groups;
  }

  #enqueue(leader: BrokerId, marker: Marker, partitions: PartitionsByTopic): Promise<PartitionsByTopic | 'fenced'> {
    const queue = this.#queues.getOrInsertComputed(leader, () => ({
      markers: [],
      requestsInFlight: 0,
      isScheduled: false,
    }));
    return new Promise((settle) => {
      queue.markers.push({ marker, partitions, settle });
      if (queue.requestsInFlight === 0) void this.#sendQueued(leader, queue);
      else this.#sendAfterTurn(leader, queue);
    });
  }

  /** Markers of transactions that end in the same turn of the event loop share the additional request. */
  #sendAfterTurn(leader: BrokerId, queue: BrokerQueue): void {
    if (queue.isScheduled || queue.requestsInFlight >= MAX_REQUESTS_IN_FLIGHT) return;
    queue.isScheduled = true;
    this.#dependencies.clock.afterTurn(() => {
      queue.isScheduled = false;
      if (queue.requestsInFlight < MAX_REQUESTS_IN_FLIGHT) void this.#sendQueued(leader, queue);
    });
  }

  async #sendQueued(leader: BrokerId, queue: BrokerQueue): Promise<void> {
    queue.requestsInFlight++;
    while (queue.markers.length > 0) {
      const batch = queue.markers.splice(0, MAX_MARKERS);
      try {
        const response = await this.#dependencies.writeMarkers(leader, batch.map(toRequest));
        const topics = new Map(response.markers.map((marker) => [marker.producerId, marker.topics]));
        for (const queued of batch) {
          queued.settle(this.#outcomeOf(queued, topics.get(queued.marker.producerId) ?? []));
        }
      } catch (error) {
        this.#dependencies.logger.debug('Sending transaction markers failed', { leader, reason: messageOf(error) });
        for (const { settle, partitions } of batch) settle(partitions);
      }
    }
    queue.requestsInFlight--;
  }

  #outcomeOf(
    { marker, partitions }: QueuedMarker,
    topics: WriteTxnMarkersResponse['markers'][number]['topics'],
  ): PartitionsByTopic | 'fenced' {
    const remaining = new Map(Array.from(partitions, ([topic, ids]) => [topic, new Set(ids)]));
    for (const { name: topic, partitions: results } of topics) {
      for (const { partitionIndex: partition = 0, errorCode = ErrorCode.NONE } of results) {
        if (errorCode === ErrorCode.TRANSACTION_COORDINATOR_FENCED) return 'fenced';
        // A later epoch of the producer has ended the transaction in this partition already.
        if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.INVALID_PRODUCER_EPOCH) {
          const { transactionalId } = marker;
          const error = errorName(errorCode as Code);
          this.#dependencies.logger.debug('Retrying a transaction marker', {
            transactionalId,
            topic,
            partition,
            error,
          });
        } else remaining.get(topic)?.delete(partition);
      }
      if (remaining.get(topic)?.size === 0) remaining.delete(topic);
    }
    return remaining;
  }
}

function toRequest({ marker, partitions }: QueuedMarker): WriteTxnMarkersRequest['markers'][number] {
  const { producerId, producerEpoch, committed, coordinatorEpoch, transactionVersion } = marker;
  const topics = Array.from(partitions, ([name, ids]) => ({ name, partitionIndexes: [...ids] }));
  return { producerId, producerEpoch, transactionResult: committed, coordinatorEpoch, transactionVersion, topics };
}
