/**
 * The shards of one coordinator on this broker: one for each partition of its topic that this broker leads
 * according to the cluster metadata.
 */
import type { BrokerId } from '../../base/units.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { ErrorCode } from '../../protocol/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import { ReplayBudget } from './replay-budget.ts';
import { Shard, type ShardDependencies, type ShardOptions } from './shard.ts';
import type { RecordFormat, ShardState, ShardTimers } from './shard-state.ts';

export interface RuntimeOptions<State extends ShardState<Rec>, Rec> extends Omit<ShardOptions, 'partition'> {
  readonly brokerId: BrokerId;
  /** The topic that stores the coordinator's state. */
  readonly topic: string;
  readonly format: RecordFormat<Rec>;
  readonly createState: (timers: ShardTimers<Rec>) => State;
}

export interface RuntimeDependencies extends ShardDependencies {
  /** The partition of the topic if this broker hosts it, otherwise an error code. */
  readonly findPartition: (partition: number) => Partition | ErrorCode;
}

export class CoordinatorRuntime<State extends ShardState<Rec>, Rec> {
  readonly #options: RuntimeOptions<State, Rec>;
  readonly #dependencies: RuntimeDependencies;
  readonly #shards = new Map<number, Shard<State, Rec>>();
  readonly #replayBudget: ReplayBudget;
  #closed = false;

  constructor(options: RuntimeOptions<State, Rec>, dependencies: RuntimeDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#replayBudget = new ReplayBudget(dependencies.clock);
  }

  /** Loads the partitions that this broker leads from now on, and unloads the others. */
  followTopic(image: MetadataImage): void {
    const { topic, brokerId } = this.#options;
    const partitions = image.topics.byName.get(topic)?.partitions ?? [];
    for (const index of this.partitions()) if (index >= partitions.length) this.unload(index);
    partitions.forEach(({ leader }, index) => {
      const found = leader === brokerId ? this.#dependencies.findPartition(index) : undefined;
      if (typeof found === 'object') void this.load(found);
      else this.unload(index);
    });
  }

  /** Applies a change of the cluster metadata. The hosted partitions must have applied it before. */
  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    const isOwnTopic = ({ name }: { readonly name: string }): boolean => name === this.#options.topic;
    const isChanged =
      delta.createdTopics.some(isOwnTopic) ||
      delta.deletedTopics.some(isOwnTopic) ||
      delta.changedTopics.some(({ topic }) => isOwnTopic(topic));
    if (isChanged) this.followTopic(image);
  }

  /** Loads a partition that this broker leads, unless its shard exists already. */
  load(partition: Partition): Promise<void> {
    const known = this.#shards.get(partition.partition);
    if (this.#closed || (known !== undefined && known.partition === partition && known.phase !== 'closed')) {
      return Promise.resolve();
    }
    known?.close();
    const { format, createState, brokerId: _, topic: __, ...options } = this.#options;
    const shard = new Shard({ ...options, partition }, format, createState, this.#dependencies);
    this.#shards.set(partition.partition, shard);
    return shard.load(this.#replayBudget);
  }

  /** Closes the shard of a partition that this broker does not lead any more. */
  unload(partition: number): void {
    this.#shards.get(partition)?.close();
    this.#shards.delete(partition);
  }

  shard(partition: number): Shard<State, Rec> | undefined {
    return this.#shards.get(partition);
  }

  /** The partitions that have a shard on this broker. */
  partitions(): number[] {
    return [...this.#shards.keys()];
  }

  shards(): Iterable<Shard<State, Rec>> {
    return this.#shards.values();
  }

  close(): void {
    this.#closed = true;
    for (const shard of this.#shards.values()) shard.close();
    this.#shards.clear();
  }
}
