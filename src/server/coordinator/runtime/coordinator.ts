/**
 * The base class of every coordinator on this broker, like Kafka's CoordinatorRuntime. It has one shard for each
 * partition of its topic that this broker leads according to the cluster metadata, and routes each request to the shard
 * of its key.
 */
import type { Random } from '../../../common/base/random.ts';
import type { BrokerId, Offset, TopicPartition } from '../../../common/base/units.ts';
import { partitionName } from '../../../common/base/units.ts';
import { coordinatorPartitionOf } from '../../../common/config-names/system-topics.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { internalTopicSettings } from '../../config/system-topics.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { WritablePartition } from '../../replication/partition-roles.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import { type ClientTransaction, Shard, type ShardDependencies, type ShardOptions } from './shard.ts';
import type { CoordinatorResult, ShardState } from './shard-state.ts';

export interface CoordinatorContext extends ShardDependencies {
  readonly brokerId: BrokerId;
  /** The internal topic that stores the coordinator's state. */
  readonly topic: string;
  /** Read it on each use, because some options can change at runtime. */
  readonly config: () => BrokerConfig;
  readonly random: Random;
  readonly image: () => MetadataImage;
  /** The partition of the topic if this broker hosts it, otherwise an error code. */
  readonly findPartition: (partition: number) => WritablePartition | ErrorCode;
  /** The high watermark of any partition in the cluster, for diagnostics. Undefined if it is unavailable. */
  readonly endOffsetOf?: (partition: TopicPartition) => Promise<Offset | undefined>;
}

const FAILED: ProblemKind = {
  check: 'coordinator-state',
  severity: 'error',
  summary: 'A coordinator cannot serve the clients of a partition',
  remedy:
    'Stop this broker, so that another replica takes over. Check its files with "sluice log verify", and start it again.',
};

export abstract class Coordinator<State extends ShardState<Rec>, Rec> {
  protected readonly context: CoordinatorContext;
  protected abstract readonly shardOptions: ShardOptions<State, Rec>;
  readonly #shards = new Map<number, Shard<State, Rec>>();
  #closed = false;

  constructor(context: CoordinatorContext) {
    this.context = context;
  }

  /** Called once, when the broker is registered. A coordinator with periodic tasks also starts them here. */
  start(): void {
    this.loadPartitions();
  }

  /** Loads the partitions that this broker leads unless they are loaded already, and unloads the others. */
  loadPartitions(image: MetadataImage = this.context.image()): void {
    const { topic, brokerId, findPartition } = this.context;
    const partitions = image.topics.byName.get(topic)?.partitions ?? [];
    for (const index of this.#shards.keys()) if (index >= partitions.length) this.#unload(index);
    partitions.forEach(({ leader }, index) => {
      const found = leader === brokerId ? findPartition(index) : undefined;
      if (typeof found === 'object' && found.isLeader) this.#load(found);
      else this.#unload(index);
    });
  }

  /** Applies a metadata change. The hosted partitions must have applied it first. */
  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    const isOwnTopic = ({ name }: { readonly name: string }): boolean => name === this.context.topic;
    const isChanged =
      delta.createdTopics.some(isOwnTopic) ||
      delta.deletedTopics.some(isOwnTopic) ||
      delta.changedTopics.some(({ topic }) => isOwnTopic(topic));
    if (isChanged) this.loadPartitions(image);
  }

  /** The number of partitions that this broker leads but cannot serve yet. */
  get loadingPartitions(): number {
    return this.shards().filter(({ phase }) => phase === 'loading').length;
  }

  *problems(): Iterable<Problem> {
    for (const [index, { failure: message }] of this.#shards) {
      if (message !== undefined)
        yield { kind: FAILED, subject: partitionName(this.context.topic, index), failure: { message } };
    }
  }

  close(): void {
    this.#closed = true;
    for (const partition of this.#shards.keys()) this.#unload(partition);
  }

  /** The partition of the topic that stores a key. */
  partitionFor(key: string): number {
    const { topic, image, config } = this.context;
    const partitions = image().topics.byName.get(topic)?.partitions.length;
    return coordinatorPartitionOf(key, partitions ?? internalTopicSettings(topic, config())!.partitions);
  }

  /** Runs a request in the shard of a key, as `Shard.write` does. The error is NOT_COORDINATOR if there is no shard. */
  write<Reply>(
    key: string,
    operation: (state: State) => CoordinatorResult<Reply, Rec>,
    errorReply: (errorCode: ErrorCode) => Reply,
    transaction?: ClientTransaction,
  ): Promise<Reply> {
    const shard = this.shard(this.partitionFor(key));
    return shard?.write(operation, errorReply, transaction) ?? Promise.resolve(errorReply(ErrorCode.NOT_COORDINATOR));
  }

  /** Like `write`, for a request that reads the committed state. */
  read<Reply>(
    key: string,
    operation: (state: State) => Reply,
    errorReply: (errorCode: ErrorCode) => Reply,
  ): Promise<Reply> {
    const shard = this.shard(this.partitionFor(key));
    return shard?.read(operation, errorReply) ?? Promise.resolve(errorReply(ErrorCode.NOT_COORDINATOR));
  }

  /** For memory estimates and transient state. The state includes uncommitted changes. */
  activeStateOf(key: string): State | undefined {
    const shard = this.shard(this.partitionFor(key));
    return shard?.phase === 'active' ? shard.state : undefined;
  }

  /** Like `activeStateOf`, for all shards, including those that are loading. */
  states(): State[] {
    return this.shards().map(({ state }) => state);
  }

  protected shard(partition: number): Shard<State, Rec> | undefined {
    return this.#shards.get(partition);
  }

  protected shards(): Shard<State, Rec>[] {
    return [...this.#shards.values()];
  }

  #load(partition: WritablePartition): void {
    const known = this.#shards.get(partition.partition);
    if (this.#closed || (known?.partition === partition && known.phase !== 'closed')) return;
    known?.close();
    const shard = new Shard(partition, this.shardOptions, this.context, () => this.loadPartitions());
    this.#shards.set(partition.partition, shard);
    void shard.load();
  }

  #unload(partition: number): void {
    this.#shards.get(partition)?.close();
    this.#shards.delete(partition);
  }
}
