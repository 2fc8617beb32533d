/**
 * A broker's catalog, with one shard for each partition of `__remote_log_metadata` that the broker needs. Its
 * counterpart in Kafka is `TopicBasedRemoteLogMetadataManager`.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { limitLines, suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import { backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { TopicIdPartition } from '../../storage/remote-objects.ts';
import { failureOf, type Problem } from '../../system/problem.ts';
import { CATALOG } from '../tier-problems.ts';
import type { Catalog, PartitionCatalog } from './catalog.ts';
import { CatalogShard, type ShardContext } from './catalog-shard.ts';
import { FollowedPartition, type FollowerContext } from './followed-partition.ts';
import { metadataPartitionOf } from './metadata-records.ts';
import { unavailable } from './metadata-topic.ts';
import { PageCache } from './segment-page.ts';

export interface CatalogDependencies extends Omit<ShardContext, 'cache' | 'closed'> {
  readonly brokerId: BrokerId;
  readonly cache?: PageCache;
}

const CREATION_BACKOFF = { firstMs: 100, maxMs: 5000 };
/** A few failures are normal while the cluster is starting. */
const FAILURES_BEFORE_WARNING = 6;

export class TopicCatalog implements Catalog {
  readonly #context: ShardContext & FollowerContext;
  readonly #closing = new AbortController();
  readonly #shards = new Map<number, CatalogShard>();
  readonly #followed = new Set<FollowedPartition>();
  /** The topic that the followed partitions are attached to. */
  #topicId: Uuid | undefined;
  #isCreating = false;
  #creationError: unknown;

  constructor(dependencies: CatalogDependencies) {
    const { clock, logger, cache = new PageCache() } = dependencies;
    this.#context = {
      ...dependencies,
      logger: suppressRepeats(limitLines(logger, clock), clock),
      cache,
      closed: this.#closing.signal,
      shardOf: (partition) => this.#shardOf(partition),
      onRelease: (followed) => void this.#followed.delete(followed),
    };
  }

  follow(partition: TopicIdPartition): PartitionCatalog {
    const followed = new FollowedPartition(partition, this.#context);
    this.#checkTopic();
    this.#followed.add(followed);
    if (this.#topicId !== undefined) followed.attach();
    else void this.#createTopic();
    return followed;
  }

  async ledPartitions(): Promise<TopicIdPartition[]> {
    const found: TopicIdPartition[][] = [];
    await this.#forLedShards(async (shard) => {
      await shard.catchUp();
      found.push(shard.lookUp((state) => state.partitions()));
    });
    return found.flat();
  }

  prune(): Promise<void> {
    return this.#forLedShards((shard) => shard.prune());
  }

  readFile(index: number, position: number): Buffer {
    const { topic, closed } = this.#context;
    const exists = index >= 0 && index < (topic.describe()?.partitionCount ?? 0);
    return exists && !closed.aborted ? this.#shard(index).readChunk(position) : Buffer.alloc(0);
  }

  onMetadataChange(): void {
    this.#context.topic.onMetadataChange();
    this.#checkTopic();
    void this.#createTopic();
  }

  *problems(): Iterable<Problem> {
    const error = this.#creationError ?? this.#shards.values().find((shard) => shard.error)?.error;
    if (error !== undefined) yield { kind: CATALOG, subject: '__remote_log_metadata', failure: failureOf(error) };
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#shards.values()].map((shard) => shard.close()));
  }

  async #forLedShards(work: (shard: CatalogShard) => Promise<void>): Promise<void> {
    const { topic, logger, closed } = this.#context;
    for (let index = 0; index < (topic.describe()?.partitionCount ?? 0) && !closed.aborted; index++) {
      if (!topic.isLeader(index)) continue;
      await work(this.#shard(index)).catch((error: unknown) => {
        const fields = { partition: index, reason: messageOf(error) };
        logger[error instanceof SluiceError ? 'debug' : 'warn'](
          'Failed to process a remote log metadata partition',
          fields,
        );
      });
    }
  }

  #checkTopic(): void {
    const topicId = this.#context.topic.describe()?.topicId;
    if (topicId === this.#topicId) return;
    this.#topicId = topicId;
    if (topicId !== undefined) for (const followed of this.#followed) followed.attach();
  }

  /** The metadata topic is created when the cluster gets its first tiered partition. */
  async #createTopic(): Promise<void> {
    if (this.#isCreating) return;
    const { topic, clock, closed } = this.#context;
    this.#isCreating = true;
    for (let attempts = 1; this.#topicId === undefined && this.#followed.size > 0 && !closed.aborted; attempts++) {
      await topic.create().catch((error: unknown) => {
        if (attempts >= FAILURES_BEFORE_WARNING) this.#creationError = error;
      });
      await sleep(clock, backoffMs(CREATION_BACKOFF, attempts), { signals: [closed], keepsProcessAlive: false });
      this.#checkTopic();
    }
    this.#isCreating = false;
    this.#creationError = undefined;
  }

  #shardOf(partition: TopicIdPartition): CatalogShard {
    const described = this.#context.topic.describe();
    if (described === undefined) throw unavailable('its topic does not exist yet');
    this.#checkTopic();
    return this.#shard(metadataPartitionOf(partition, described.partitionCount));
  }

  #shard(index: number): CatalogShard {
    return this.#shards.getOrInsertComputed(index, () => new CatalogShard(index, this.#context));
  }
}
