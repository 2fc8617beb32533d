/**
 * Reconciles a single node's partitions with its transaction log at startup. The logs are flushed independently, so a power
 * failure can leave either one behind the other. Kafka has no counterpart: there, the affected transactions hang, or end with the
 * outcome of the producer's next transaction.
 *
 * - A partition lost a marker. The transaction log stores the position of each transaction with its outcome, so the marker is
 *   written again if a replayed record has exactly the position of the open transaction.
 * - The transaction log lost the outcome. The transaction stays open until an operator aborts it. Its transactional ID gets a new
 *   producer ID, because the next marker of the old one would end the open transaction too.
 * - The transaction log lost producer epochs. A new producer ID also fixes that, as partitions reject the older epochs.
 *
 * Until a producer is reconciled, it cannot write, and the coordinator neither changes its state nor sends its markers.
 * All this applies only to partitions whose sole replica is on this broker, and only if the same is true of the transaction log.
 */
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type BrokerId, type ProducerId, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../common/config-names/system-topics.ts';
import { FIRST_COPIED_PRODUCER_ID } from '../../../common/records/batch.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Log } from '../../storage/logs.ts';
import type { Marker } from './marker-sender.ts';
import { type PartitionsByTopic, partitionsByTopic } from './partitions-by-topic.ts';
import type { Transaction, TransactionPosition } from './transaction.ts';

export interface MarkerRecoveryContext {
  readonly brokerId: BrokerId;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  /** The open logs of this broker. */
  readonly logs: { all(): Iterable<Log>; get(partition: TopicPartition): Log | undefined };
}

/** What the coordinator does for a loaded partition of the transaction log. Each resolves with false if it was unloaded first. */
export interface RecoveryActions {
  sendMarker(marker: Marker, partitions: PartitionsByTopic): Promise<boolean>;
  /** `partitions` are those that still get the marker of the current transaction. */
  replaceProducerId(transactionalId: string, partitions: PartitionsByTopic): Promise<boolean>;
}

interface OpenTransaction extends TransactionPosition {
  readonly topic: string;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  /** Undefined unless a replayed record has the outcome. */
  committed?: boolean;
}

/** What the partitions knew of a transactional producer at startup. */
interface StoredProducer {
  highestEpoch: number;
  readonly open: OpenTransaction[];
  /** Defined once the partition of its transactional ID is loaded. */
  repair?: Promise<void>;
}

export class MarkerRecovery {
  readonly #context: MarkerRecoveryContext;
  readonly #pending = new Map<ProducerId, StoredProducer>();

  constructor(context: MarkerRecoveryContext) {
    this.#context = context;
  }

  /** Call before the broker serves requests, and before the transaction log is replayed. */
  start(): void {
    if (!this.isEnabled) return;
    for (const log of this.#context.logs.all()) {
      if (!this.#isSoleReplica(log)) continue;
      for (const { producerId, producerEpoch, coordinatorEpoch } of log.producers.transactional()) {
        if (producerId >= FIRST_COPIED_PRODUCER_ID) continue;
        const producer = this.#pending.getOrInsertComputed(producerId, () => ({ highestEpoch: 0, open: [] }));
        producer.highestEpoch = Math.max(producer.highestEpoch, producerEpoch);
        const position = positionIn(log, producerId);
        if (position !== undefined)
          producer.open.push({ ...position, topic: log.topic, producerEpoch, coordinatorEpoch });
      }
    }
  }

  /** Whether this broker has the only copy of the transaction log. */
  get isEnabled(): boolean {
    const partitions = this.#context.image().topics.byName.get(TRANSACTION_STATE_TOPIC)?.partitions;
    return partitions?.every(({ replicas }) => this.#isOnlyThisBroker(replicas)) === true;
  }

  #isSoleReplica({ topic, partition, topicId }: Log): boolean {
    const known = this.#context.image().topics.byName.get(topic);
    return (
      known !== undefined && known.id === topicId && this.#isOnlyThisBroker(known.partitions[partition]?.replicas ?? [])
    );
  }

  #isOnlyThisBroker(replicas: readonly BrokerId[]): boolean {
    return replicas.length === 1 && replicas[0] === this.#context.brokerId;
  }

  /**
   * The positions to store with the outcome of a transaction. Call before its markers are written. Returns undefined if a local
   * log is offline, because recovery would take an open transaction that the list omits for a different one.
   */
  positionsOf({ producerId, partitions }: Transaction): TransactionPosition[] | undefined {
    if (!this.isEnabled) return undefined;
    const positions: TransactionPosition[] = [];
    for (const [topic, ids] of partitions) {
      for (const partition of ids) {
        const log = this.#context.logs.get({ topic, partition });
        const replicas = this.#context.image().topics.byName.get(topic)?.partitions[partition]?.replicas ?? [];
        if (log === undefined && this.#isOnlyThisBroker(replicas)) return undefined;
        const position = log && positionIn(log, producerId);
        if (position !== undefined) positions.push(position);
      }
    }
    return positions;
  }

  isPending(producerId: ProducerId): boolean {
    return this.#pending.has(producerId);
  }

  /** Undefined if the producer needs no repair. Resolves when the repair has ended or was interrupted. */
  repairOf(producerId: ProducerId): Promise<void> | undefined {
    return this.#pending.get(producerId)?.repair;
  }

  /** Call for each record that is replayed during a load, including superseded ones. */
  onReplayed({ positions, status, producerId, previousProducerId }: Transaction): void {
    if (positions === undefined || this.#pending.size === 0) return;
    // A completed transaction can already have the next producer ID.
    const producer = this.#pending.get(status === 'PrepareCommit' ? producerId : previousProducerId);
    for (const open of producer?.open ?? []) {
      if (positions.some((position) => isSamePosition(position, open))) open.committed = status !== 'CompleteAbort';
    }
  }

  /** Call with the final state of each transactional ID of a loaded partition, before it serves requests. */
  onLoaded(transactions: Iterable<Transaction>, actions: RecoveryActions): void {
    if (this.#pending.size === 0) return;
    for (const transaction of transactions) {
      const { producerId, previousProducerId } = transaction;
      for (const id of new Set([producerId, previousProducerId])) {
        const producer = this.#pending.get(id);
        if (producer !== undefined) this.#reconcile(id, producer, transaction, actions);
      }
    }
  }

  /** Call when the whole transaction log is loaded. The producers that it does not mention have no transactional ID anymore. */
  onAllLoaded(): void {
    for (const [producerId, { repair, open }] of this.#pending) {
      if (repair !== undefined) continue;
      for (const each of open) this.#reportHanging(producerId, each, undefined);
      this.#pending.delete(producerId);
    }
  }

  #reconcile(producerId: ProducerId, producer: StoredProducer, current: Transaction, actions: RecoveryActions): void {
    const isCurrentId = producerId === current.producerId;
    const lost = producer.open.filter(({ committed }) => committed !== undefined);
    const hanging = producer.open.filter(
      (open) => open.committed === undefined && !(isCurrentId && belongsTo(open, current)),
    );
    for (const each of hanging) this.#reportHanging(producerId, each, current.transactionalId);
    const needsNewId = isCurrentId && (hanging.length > 0 || producer.highestEpoch > current.producerEpoch);
    if (lost.length === 0 && !needsNewId) {
      this.#pending.delete(producerId);
      return;
    }
    const repair = async (): Promise<void> => {
      for (const each of lost) if (!(await this.#resendMarker(producerId, each, current, actions))) return;
      if (
        needsNewId &&
        !(await actions.replaceProducerId(current.transactionalId, without(current.partitions, hanging)))
      )
        return;
      this.#pending.delete(producerId);
    };
    producer.repair = repair();
  }

  #resendMarker(
    producerId: ProducerId,
    { topic, partition, firstOffset, producerEpoch, coordinatorEpoch, committed = false }: OpenTransaction,
    { transactionalId }: Transaction,
    actions: RecoveryActions,
  ): Promise<boolean> {
    const fields = { transactionalId, partition: partitionName(topic, partition), firstOffset, committed };
    this.#context.logger.info('Rewriting a transaction marker that is missing from a partition', fields);
    // With the partition's own epochs, the marker ends the transaction and fences nobody.
    const epochs = { producerEpoch, coordinatorEpoch: Math.max(0, coordinatorEpoch), transactionVersion: 0 };
    const partitions = partitionsByTopic([{ topic, partitions: [partition] }]);
    return actions.sendMarker({ transactionalId, producerId, committed, ...epochs }, partitions);
  }

  #reportHanging(producerId: ProducerId, open: OpenTransaction, transactionalId: string | undefined): void {
    const { topic, partition, firstOffset } = open;
    this.#context.logger.warn(
      'A hanging transaction blocks read_committed consumers: its outcome is not in the transaction log',
      {
        transactionalId,
        producerId,
        partition: partitionName(topic, partition),
        remedy: `Abort it with "sluice transactions abort ${topic} ${partition} --start-offset ${firstOffset}".`,
      },
    );
  }
}

function positionIn(log: Log, producerId: ProducerId): TransactionPosition | undefined {
  const { topicId, partition } = log;
  const firstOffset = log.producers.transactionStartOf(producerId);
  if (topicId === undefined || firstOffset === undefined) return undefined;
  return { topicId, partition, firstOffset, leaderEpoch: log.epochs.epochOf(firstOffset) };
}

function isSamePosition(left: TransactionPosition, right: TransactionPosition): boolean {
  const isSamePartition = left.topicId === right.topicId && left.partition === right.partition;
  return isSamePartition && left.firstOffset === right.firstOffset && left.leaderEpoch === right.leaderEpoch;
}

/** Whether the open transaction can be the one that the coordinator has not completed yet. */
function belongsTo(open: OpenTransaction, { status, partitions, producerEpoch, positions }: Transaction): boolean {
  if (partitions.get(open.topic)?.has(open.partition) !== true) return false;
  if (status === 'Ongoing') return open.producerEpoch === producerEpoch;
  // If positions were stored, a commit of this transaction would have matched them. A decision can bump the epoch by
  // one.
  return positions === undefined && [producerEpoch, producerEpoch - 1].includes(open.producerEpoch);
}

function without(partitions: PartitionsByTopic, excluded: readonly TopicPartition[]): PartitionsByTopic {
  const isExcluded = (topic: string, id: number): boolean =>
    excluded.some((each) => each.topic === topic && each.partition === id);
  return partitionsByTopic(
    Array.from(partitions, ([topic, ids]) => ({ topic, partitions: [...ids].filter((id) => !isExcluded(topic, id)) })),
  );
}
