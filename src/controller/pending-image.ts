/**
 * Runs decisions one after the other against the image that results when all earlier ones have committed. So a decision
 * sees records that are still being written: of two requests to create the same topic, the second fails at once. It
 * does not wait for them, so many requests share one disk sync. A response is sent only after everything that the
 * decision depended on is committed.
 */

import { assert } from '../base/assert.ts';
import { SluiceError } from '../base/errors.ts';
import type { MetadataDelta } from '../metadata/delta.ts';
import { type MetadataImage, NO_LEADER, type PartitionImage } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { recordsFor } from '../metadata/metadata-version.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { MetadataRecord } from '../metadata/records.ts';

/** The records to write, and the response when they are committed. */
export interface Decision<Result> {
  readonly records: readonly MetadataRecord[];
  readonly result: Result;
}

export type DecisionQuorum = Pick<MetadataQuorum, 'image' | 'isActiveController' | 'append'>;

/** The records that must precede the first decision of a controller. */
type Activation = (image: MetadataImage) => readonly MetadataRecord[];

/** Throws if a decision must not lead from one image to the other. */
export type ChangeCheck = (before: MetadataImage, after: MetadataImage) => void;

export class PendingImage {
  readonly #quorum: DecisionQuorum;
  /** The committed image with all records in flight applied. Undefined if there are none. */
  #image: MetadataImage | undefined;
  #inFlight = 0;
  /** Raised when a write fails, because all writes in flight fail with it. */
  #generation = 0;
  #lastCommit: Promise<unknown> = Promise.resolve();
  readonly #activation: Activation;
  #isActivated = false;

  constructor(quorum: DecisionQuorum, activation: Activation = () => []) {
    this.#quorum = quorum;
    this.#activation = activation;
  }

  /** Another controller may have written records, so the next decision follows a new activation. */
  roleChanged(): void {
    this.#isActivated = false;
  }

  /**
   * Calls `decide` at once. Rejects with SluiceError NOT_CONTROLLER or METADATA_WRITE_FAILED. The records may then have
   * been written or not.
   */
  async run<Result>(decide: (image: MetadataImage) => Decision<Result>, check?: ChangeCheck): Promise<Result> {
    if (!this.#quorum.isActiveController()) {
      throw new SluiceError('NOT_CONTROLLER', 'this broker is not the active controller', { retriable: true });
    }
    if (!this.#isActivated) this.#activate();
    const image = this.#image ?? this.#quorum.image();
    const { records, result } = decide(image);
    if (records.length > 0) this.#write(image, recordsFor(image, records), check);
    await this.#lastCommit;
    return result;
  }

  #activate(): void {
    const image = this.#image ?? this.#quorum.image();
    const records = this.#activation(image);
    if (records.length > 0) this.#write(image, recordsFor(image, records));
    this.#isActivated = true;
  }

  #write(image: MetadataImage, records: readonly MetadataRecord[], check?: ChangeCheck): void {
    const next = applyRecords(image, records, image.offset + records.length, image.epoch);
    check?.(image, next.image);
    assertInvariants(next.image, next.delta);
    this.#image = next.image;
    this.#inFlight++;
    const generation = this.#generation;
    const commit = this.#quorum.append(records).then(
      () => this.#settled(generation, true),
      (error: unknown) => {
        this.#settled(generation, false);
        throw error;
      },
    );
    // `run` handles the rejection. This handler is for the case that nothing awaits `run`, which would end the process.
    commit.catch(() => undefined);
    this.#lastCommit = commit;
  }

  #settled(generation: number, committed: boolean): void {
    if (generation !== this.#generation) return;
    assert(this.#inFlight > 0, 'a write settles once');
    this.#inFlight--;
    if (committed && this.#inFlight > 0) return;
    // Either all writes have committed, or all writes in flight fail, so the image of the quorum is the current state.
    this.#image = undefined;
    if (committed) return;
    this.#isActivated = false;
    this.#generation++;
    this.#inFlight = 0;
    this.#lastCommit = Promise.resolve();
  }
}

/** Stops a wrong decision before it is written. */
function assertInvariants(image: MetadataImage, { createdTopics, changedTopics }: MetadataDelta): void {
  for (const { partitions } of createdTopics) for (const now of partitions) assertPartition(image, now, undefined);
  for (const { previous, topic, partitions } of changedTopics) {
    for (const index of partitions) assertPartition(image, topic.partitions[index]!, previous.partitions[index]);
  }
}

/** Another controller, such as Kafka's, may have written `before`, so only what the decision changes is asserted. */
function assertPartition(image: MetadataImage, now: PartitionImage, before: PartitionImage | undefined): void {
  for (const id of now.isr) {
    const wasStray = before?.isr.includes(id) === true && !before.replicas.includes(id);
    assert(wasStray || now.replicas.includes(id), 'the ISR is a subset of the replicas');
  }
  if (before !== undefined) {
    assert(now.partitionEpoch > before.partitionEpoch, 'a change of a partition raises its epoch');
    assert(now.leaderEpoch >= before.leaderEpoch, 'the leader epoch only grows');
    if (now.leader === before.leader) return;
    assert(now.leaderEpoch > before.leaderEpoch, 'a new leader has a new epoch');
  }
  if (now.leader === NO_LEADER) return;
  assert(now.isr.includes(now.leader), 'a new leader is in the ISR');
  assert(image.brokers.get(now.leader)?.fenced === false, 'a new leader is not fenced');
}
