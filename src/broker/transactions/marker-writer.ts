import type { Clock } from '../../base/clock.ts';
import { OFFSETS_TOPIC } from '../../controller/topic-names.ts';
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts';
import type { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../protocol/apis/write-txn-markers.ts';
import { type ErrorCode as Code, ErrorCode } from '../../protocol/error-codes.ts';
import { buildMarker, type TransactionMarker } from '../../records/transaction-marker.ts';
import { untilCommitted, type WrittenRecords } from '../../replication/delayed-operations.ts';
import type { Replicas } from '../../replication/replicas.ts';

type Marker = WriteTxnMarkersRequest['markers'][number];

export interface MarkerWriterDependencies {
  readonly clock: Clock;
  readonly replicas: Replicas;
  readonly groups: GroupCoordinator;
}

/**
 * The transaction coordinator does not expect these errors from a partition. It gets NOT_LEADER_OR_FOLLOWER instead,
 * and retries.
 */
const NOT_READY: ReadonlySet<Code> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
]);

interface PartitionResult {
  readonly partitionIndex: number;
  /** NONE until the marker is committed or has failed. */
  errorCode: Code;
}

/** A marker that other replicas or the disk do not have yet. */
interface UncommittedMarker extends WrittenRecords {
  readonly result: PartitionResult;
  /** Resolves with false after a disk error. Undefined if the topic does not require that the marker is flushed. */
  readonly isDurable: Promise<boolean> | undefined;
}

/** What a request still waits for after its markers are written. */
interface Pending {
  readonly markers: UncommittedMarker[];
  readonly waits: Promise<void>[];
}

/** Writes the markers of ended transactions to the partitions that this broker leads, and waits until they are committed. */
export class MarkerWriter {
  readonly #timeoutMs: number;
  readonly #dependencies: MarkerWriterDependencies;

  constructor(options: { readonly timeoutMs: number }, dependencies: MarkerWriterDependencies) {
    this.#timeoutMs = options.timeoutMs;
    this.#dependencies = dependencies;
  }

  /** Waits once for all markers, because promises and timers for each would cost more than the writes. */
  async write(markers: readonly Marker[]): Promise<WriteTxnMarkersResponse> {
    const pending: Pending = { markers: [], waits: [] };
    const results = markers.map((marker) => ({
      producerId: marker.producerId,
      topics: marker.topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => {
          const result: PartitionResult = { partitionIndex, errorCode: ErrorCode.NONE };
          this.#writeTo(name, marker, result, pending);
          return result;
        }),
      })),
    }));
    if (pending.markers.length > 0) pending.waits.push(this.#untilCommitted(pending.markers));
    if (pending.waits.length > 0) await Promise.all(pending.waits);
    return { markers: results };
  }

  #writeTo(topic: string, marker: Marker, result: PartitionResult, pending: Pending): void {
    const { clock, replicas, groups } = this.#dependencies;
    const { producerId, producerEpoch, transactionResult: committed, coordinatorEpoch, transactionVersion } = marker;
    const content: TransactionMarker = { producerId, producerEpoch, committed, coordinatorEpoch };
    const partition = replicas.find(topic, result.partitionIndex);
    if (typeof partition === 'number') {
      result.errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      return;
    }
    if (topic === OFFSETS_TOPIC) {
      // The group coordinator applies or drops the offsets of the transaction at the same time.
      const ended = groups.endTransaction(result.partitionIndex, content, transactionVersion).then((errorCode) => {
        result.errorCode = NOT_READY.has(errorCode) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode;
      });
      pending.waits.push(ended);
      return;
    }
    const bytes = buildMarker(content, clock.wallMs());
    const outcome = partition.append(bytes, { origin: 'coordinator', transactionVersion }, -1);
    if (!outcome.ok) {
      result.errorCode = outcome.errorCode;
      return;
    }
    const requiredOffset = outcome.lastOffset + 1;
    const errorCode = outcome.durable === undefined ? partition.commitOutcome(requiredOffset) : undefined;
    if (errorCode !== undefined) {
      result.errorCode = errorCode;
      return;
    }
    // Handles a disk error that comes while the marker is not committed yet.
    const isDurable = outcome.durable?.then(
      () => true,
      () => false,
    );
    pending.markers.push({ partition, requiredOffset, result, isDurable });
  }

  async #untilCommitted(markers: readonly UncommittedMarker[]): Promise<void> {
    const errorCodes = await untilCommitted(markers, this.#timeoutMs, this.#dependencies);
    for (const [index, { result, isDurable }] of markers.entries()) {
      result.errorCode = (await isDurable) === false ? ErrorCode.KAFKA_STORAGE_ERROR : errorCodes[index]!;
    }
  }
}
