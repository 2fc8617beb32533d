import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { Contact } from '../../base/contact.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import { type ReadPosition, readPosition } from '../fetching/read-position.ts';
import { isCutShort, type StableEnd } from '../fetching/stable-ends.ts';
import { type CommitScope, type Delivered, PartitionProgress } from './partition-progress.ts';

/** The record or batch that the program is processing. It is processed when the program asks for the next one. */
export interface InProgress extends Delivered {
  readonly assigned: AssignedPartition;
}

/** A batch of which only some records were delivered. */
export interface PartialBatch {
  readonly assigned: AssignedPartition;
  readonly position: ReadPosition;
  readonly batch: FetchedBatch;
}

interface InitialState extends Pick<AssignedPartition, 'end' | 'paused'> {
  /** Whether `offsetReset` applies to a start beyond the end of the log. Otherwise the partition is finished at once. */
  readonly checksStart: boolean;
}

/** One assignment of a partition to this consumer. It decides whether records are delivered, and `progress` which ones. */
export class AssignedPartition implements TopicPartition {
  readonly topic: string;
  readonly partition: number;
  readonly progress: PartitionProgress;
  /** Tracks failures of the start offset lookup. */
  readonly lookup = new Contact();
  readonly #checksStart: boolean;
  #end: Offset | undefined;
  #cutShort: StableEnd | undefined;
  #paused: boolean;
  #ownership: 'owned' | 'revoked' | 'lost' = 'owned';
  #revokedAtMs = Infinity;

  constructor({ topic, partition }: TopicPartition, { end, paused, checksStart }: InitialState) {
    this.topic = topic;
    this.partition = partition;
    this.progress = new PartitionProgress(this);
    this.#checksStart = checksStart;
    this.#end = end;
    this.#paused = paused;
  }

  get position(): ReadPosition | undefined {
    return this.progress.position;
  }

  /** Reading ends before this offset; Infinity without an end, undefined until it is known. */
  get end(): Offset | undefined {
    return this.#end;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** Being revoked or lost: no further records are delivered. */
  get isRevoked(): boolean {
    return this.#ownership !== 'owned';
  }

  /** Other members may have the partition already: nothing is committed any more. */
  get isLost(): boolean {
    return this.#ownership === 'lost';
  }

  /** When the revocation began, on the monotonic clock. Infinity until then. */
  get revokedAtMs(): number {
    return this.#revokedAtMs;
  }

  /** The topic to which the offsets of the program belong; ZERO_UUID if it is unknown. */
  get topicId(): Uuid {
    return this.position?.deletedTopicId ?? this.position?.topicId ?? ZERO_UUID;
  }

  onEndFound(end: StableEnd): void {
    this.#end = end.offset;
    this.#cutShort = isCutShort(end) ? end : undefined;
  }

  removeEnd(): void {
    this.#end = Infinity;
    if (this.position !== undefined) this.position.before = Infinity;
  }

  /** Returns the end, once, if an open transaction keeps the consumer from records that it has not read. */
  takeCutShort(): StableEnd | undefined {
    const end = this.#cutShort;
    this.#cutShort = undefined;
    return end !== undefined && this.position!.next < end.before ? end : undefined;
  }

  /** Starts or continues at this position. */
  startAt(position: ReadPosition): void {
    position.paused = this.#paused;
    // A program that skips past the end while it reads is finished. A reset would make it read the same records forever.
    position.needsRangeCheck = this.#checksStart && position.next > position.before && !this.progress.hasDelivered;
    this.progress.startAt(position);
  }

  /**
   * Limits a skip during a bounded read to the offsets that the log is known to have. The position is committed, and the group's
   * next run would reset one that is beyond the log.
   */
  withinLog(offset: Offset): Offset {
    const { position } = this;
    if (position === undefined || !this.progress.hasDelivered) return offset;
    return Math.min(offset, Math.max(position.before, position.next, position.highWatermark));
  }

  /** A position for reading the same topic again from an earlier offset. Like the position that it replaces, it detects truncation. */
  positionForRedelivery(offset: Offset): ReadPosition {
    const position = readPosition(this, offset, this.#end, this.progress.epochs.before(offset));
    position.topicId = this.topicId;
    // The leader that wrote the record is known to have it, so validate only against later leaders.
    position.validatedEpoch = position.epoch;
    position.paused = this.#paused || this.isRevoked;
    return position;
  }

  setPaused(paused: boolean): void {
    this.#paused = paused;
    const { position } = this;
    if (position === undefined || this.isRevoked) return;
    if (position.paused !== paused) position.contact.reset();
    position.paused = paused;
  }

  /** Stops delivery. A lost partition stays lost. */
  giveUp(how: 'revoked' | 'lost', nowMs: number): void {
    if (!this.isLost) this.#ownership = how;
    this.#revokedAtMs = Math.min(this.#revokedAtMs, nowMs);
    if (this.position !== undefined) this.position.paused = true;
  }
}

export function offsetsToCommit(partitions: readonly AssignedPartition[], scope: CommitScope): OffsetToCommit[] {
  return partitions.flatMap(({ progress }) => progress.offsetToCommit(scope) ?? []);
}
