/**
 * Removes the objects of deleted topics. The leader of a partition of `__remote_log_metadata` does it for the partitions in
 * there, so it does not matter which brokers were away at the time. The catalog keeps the segments until the store is empty.
 */
import { partitionName } from '../../../base/units.ts';
import { listObjects } from '../../../object-store/object-store.ts';
import { partitionPrefix, topicPrefix } from '../../../storage/remote/object-names.ts';
import { loadDescription } from '../../../storage/remote/partition-description.ts';
import type { TopicIdPartition } from '../../../storage/remote/remote-segment.ts';
import { firstOf, MAX_SEGMENTS_PER_ROUND, type RemovalContext, removeSegment } from './removal-context.ts';

/** Uploads that were under way can still arrive. By default, this is ten minutes. */
const ROUNDS_FOR_LATE_OBJECTS = 20;

type Progress = { step: 'confirmed' | 'foreign' } | { step: 'emptied'; rounds: number };

export class DeletedTopics {
  readonly #context: RemovalContext;
  /** By the prefix of the partition. */
  #progress = new Map<string, Progress>();

  constructor(context: RemovalContext) {
    this.#context = context;
  }

  /** The partitions for which to call `remove` in this round. */
  async find(): Promise<TopicIdPartition[]> {
    const { catalog, image } = this.#context;
    const missing = (await catalog.ledPartitions()).filter(({ topicId }) => !image().topics.byId.has(topicId));
    const prefixes = new Set(missing.map(partitionPrefix));
    this.#progress = new Map([...this.#progress].filter(([prefix]) => prefixes.has(prefix)));
    return missing;
  }

  /** Takes the next step. */
  async remove(partition: TopicIdPartition): Promise<void> {
    const prefix = partitionPrefix(partition);
    const progress = this.#progress.get(prefix);
    if (progress?.step === 'foreign') return;
    if (progress?.step === 'emptied') {
      if (++progress.rounds >= ROUNDS_FOR_LATE_OBJECTS) await this.#finish(partition);
      return;
    }
    // A controller that has just been deposed may not know a new topic, so it is asked in two rounds.
    if (!(await this.#context.controller.isDeleted(partition))) this.#progress.delete(prefix);
    else if (progress === undefined) this.#progress.set(prefix, { step: 'confirmed' });
    else if (await this.#isForeign(partition)) this.#progress.set(prefix, { step: 'foreign' });
    else {
      await this.#empty(prefix);
      this.#progress.set(prefix, { step: 'emptied', rounds: 0 });
    }
  }

  /** Somebody may have copied the records of `__remote_log_metadata` from the cluster that owns the objects. */
  async #isForeign(partition: TopicIdPartition): Promise<boolean> {
    const { store, image, logger, signal } = this.#context;
    const owner = (await loadDescription(store, partition, signal))?.clusterId;
    if (owner === undefined || owner === image().clusterId) return false;
    const name = partitionName(partition.topic, partition.partition);
    logger.warn(`The objects of ${name} stay in ${store.location} because they belong to cluster ${owner}`);
    return true;
  }

  async #empty(prefix: string): Promise<void> {
    const { store, signal } = this.#context;
    for (const upload of await store.listUploads(prefix, signal)) await store.abortUpload(upload, signal);
    for await (const { key } of listObjects(store, prefix, signal)) await store.delete(key, signal);
  }

  async #finish(partition: TopicIdPartition): Promise<void> {
    const { signal } = this.#context;
    // Partitions without segments can have leftovers too.
    await this.#empty(topicPrefix(partition));
    const catalog = this.#context.catalog.follow(partition);
    try {
      await catalog.catchUp(signal);
      for (const segment of firstOf(catalog.segments(), MAX_SEGMENTS_PER_ROUND))
        await removeSegment(this.#context, catalog, segment, { signal });
    } finally {
      catalog.release();
    }
  }
}
