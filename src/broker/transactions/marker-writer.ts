import type { Clock } from '../../base/clock.ts';
import { OFFSETS_TOPIC } from '../../controller/topic-names.ts';
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts';
import type { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../protocol/apis/write-txn-markers.ts';
import { type ErrorCode as Code, ErrorCode } from '../../protocol/error-codes.ts';
import { buildMarker, type TransactionMarker } from '../../records/transaction-marker.ts';
import { Acknowledgements, ALL_REPLICAS } from '../../replication/acknowledgements.ts';
import type { ServedPartitions } from '../../replication/served-partition.ts';
import type { AppendOutcome } from '../../storage/log/prepare-append.ts';

type Marker = WriteTxnMarkersRequest['markers'][number];

export interface MarkerWriterDependencies {
  readonly clock: Clock;
  readonly replicas: ServedPartitions;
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

/** Writes the markers of ended transactions to the partitions that this broker leads, and waits until they are committed. */
export class MarkerWriter {
  readonly #timeoutMs: number;
  readonly #dependencies: MarkerWriterDependencies;

  constructor(options: { readonly timeoutMs: number }, dependencies: MarkerWriterDependencies) {
    this.#timeoutMs = options.timeoutMs;
    this.#dependencies = dependencies;
  }

  async write(markers: readonly Marker[]): Promise<WriteTxnMarkersResponse> {
    const pending = new Acknowledgements(ALL_REPLICAS);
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
    await pending.settled(this.#timeoutMs, this.#dependencies.clock);
    return { markers: results };
  }

  #writeTo(topic: string, marker: Marker, result: PartitionResult, pending: Acknowledgements): void {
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
      pending.waitFor(ended);
      return;
    }
    const bytes = buildMarker(content, clock.wallMs());
    const outcome = partition.append(bytes, { origin: 'coordinator', transactionVersion }, ALL_REPLICAS);
    const onAppended = (appended: AppendOutcome): void => {
      if (appended.ok) pending.add(partition, appended, result);
      else result.errorCode = appended.errorCode;
    };
    if (outcome instanceof Promise) pending.waitFor(outcome.then(onAppended));
    else onAppended(outcome);
  }
}
