/**
 * Handles the offsets of deleted topics. Each offset stores its topic id, so responses omit it as soon as the topic is
 * deleted, whether or not its tombstone can be written. A missing topic alone does not justify a tombstone, because a
 * repair may restore it: either the shard has seen the deletion, or another topic has the name. Other such offsets
 * expire after the retention time.
 */
import type { Uuid } from '../../../../common/base/uuid.ts';
import type { MetadataDelta } from '../../../metadata/delta.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import type { GroupContext, GroupResult, GroupServices } from '../group-type.ts';
import { OFFSET_COMMIT } from './committed-offsets.ts';

const TASK_KEY = 'deleted-topics';
export const MAX_TOMBSTONES_PER_SLICE = 500;
/** All shards write this many tombstones in the event loop turn of the deletion, and the rest in time slices. */
const MAX_FIRST_TOMBSTONES = 50;

export function isDeletedTopic({ image }: GroupServices, name: string, topicId: Uuid): boolean {
  return image().topics.byName.get(name)?.id !== topicId;
}

export class DeletedTopicCleaner {
  readonly #context: GroupContext;
  /** What the task has to clean up: topic names, and the ids whose deletion this shard has seen. */
  readonly #names = new Set<string>();
  readonly #deletedIds = new Set<Uuid>();
  /** Names that had offsets in the log, but no topic. */
  readonly #missing = new Set<string>();

  constructor(context: GroupContext) {
    this.#context = context;
  }

  /** Finds the offsets that an earlier coordinator did not delete. */
  onOffsetReplayed(name: string, topicId: Uuid): void {
    const topic = this.#context.image().topics.byName.get(name);
    if (topic === undefined) this.#missing.add(name);
    if (topic === undefined || topic.id === topicId) return;
    if (this.#forgetFinished()) this.#context.timers.schedule(TASK_KEY, 0, () => this.#clean());
    this.#names.add(name);
  }

  onMetadataUpdate({ createdTopics, deletedTopics }: MetadataDelta): void {
    const found = createdTopics.filter(({ name }) => this.#missing.delete(name));
    const topics = [...deletedTopics, ...found];
    if (topics.length === 0) return;
    this.#forgetFinished();
    for (const { name } of topics) this.#names.add(name);
    for (const { id } of deletedTopics) this.#deletedIds.add(id);
    this.#context.timers.runNow(TASK_KEY, () => this.#clean(MAX_FIRST_TOMBSTONES));
  }

  /** Returns false if the task has yet to run. */
  #forgetFinished(): boolean {
    if (this.#context.timers.has(TASK_KEY)) return false;
    this.#names.clear();
    this.#deletedIds.clear();
    return true;
  }

  #clean(maxRecords = MAX_TOMBSTONES_PER_SLICE): GroupResult<void> {
    const { offsets, image, timers } = this.#context;
    const records: CoordinatorRecord[] = [];
    for (const topic of this.#names) {
      const currentId = image().topics.byName.get(topic)?.id;
      const isDeleted = (id: Uuid): boolean => (currentId === undefined ? this.#deletedIds.has(id) : id !== currentId);
      for (const { group, partition } of offsets.offsetsOfTopic(topic)) {
        // A tombstone deletes the committed offset and those of open transactions, and one of them may belong to the
        // new topic.
        if (!offsets.topicIds(group, topic, partition).every(isDeleted)) continue;
        if (records.length === maxRecords) {
          timers.continueLater(TASK_KEY, () => this.#clean());
          return { records, reply: undefined };
        }
        records.push(OFFSET_COMMIT.tombstone({ group, topic, partition }));
      }
    }
    return { records, reply: undefined };
  }
}
