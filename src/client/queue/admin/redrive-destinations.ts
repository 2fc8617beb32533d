/**
 * Decides whether a dead letter may return to the partition that it names. Anyone who can write dead letters can name any topic,
 * and a redrive writes with its user's permissions, so only the group's own topics and those that the user names are allowed.
 */
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { describeConfigs } from '../../admin/configs.ts';
import { groupOffsets } from '../../admin/groups.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { checkTopic } from '../queue-definition.ts';
import { storedDeadLetterTopic } from './dead-letter-topic.ts';
import { sharePartitionsIfAny } from './queue-counts.ts';

interface Request {
  readonly group: string;
  readonly to?: string | readonly string[];
  readonly signal?: AbortSignal;
}

export class RedriveDestinations {
  /** The topics that the group reads, and those that the user has allowed. */
  readonly topics: ReadonlySet<string>;
  readonly #cluster: Cluster;
  readonly #request: Request;
  /** Empty for a consumer group. */
  readonly #sharePartitions: ReadonlySet<string>;
  readonly #allowed: ReadonlySet<string>;
  readonly #described = new Map<string, Promise<{ readonly partitions: number; readonly isRefused: boolean }>>();
  readonly #queues = new Map<string, Promise<boolean>>();
  #storedTopic: Promise<string | undefined> | undefined;

  /** Rejects with GROUP_ID_NOT_FOUND if there is no destination. */
  static async of(cluster: Cluster, request: Request): Promise<RedriveDestinations> {
    const { group, to = [], signal } = request;
    const shared = await sharePartitionsIfAny(cluster, group, signal);
    const offsets = shared.length > 0 ? [] : await groupOffsets(cluster, group, { signal });
    const allowed = new Set([...offsets.map(({ topic }) => topic), ...[to].flat()]);
    if (shared.length + allowed.size > 0) return new RedriveDestinations(cluster, request, shared, allowed);
    throw new SluiceError(
      'GROUP_ID_NOT_FOUND',
      `group ${group} does not consume any topic that this user may describe`,
      {
        remedy:
          'Check the group name. If the group was deleted, start it first, or allow the original topic with --to.',
      },
    );
  }

  private constructor(
    cluster: Cluster,
    request: Request,
    shared: readonly TopicPartition[],
    allowed: ReadonlySet<string>,
  ) {
    this.#cluster = cluster;
    this.#request = request;
    this.#sharePartitions = new Set(shared.map(({ topic, partition }) => partitionName(topic, partition)));
    this.#allowed = allowed;
    this.topics = new Set([...shared.map(({ topic }) => topic), ...allowed]);
  }

  /** Returns the reason if the partition is refused. Rejects if the user may not find out whether the topic is compacted. */
  async refusalOf({ topic, partition }: TopicPartition): Promise<string | undefined> {
    const name = partitionName(topic, partition);
    if (!this.#sharePartitions.has(name) && !this.#allowed.has(topic))
      return `the group has no offsets in ${topic}. If the record came from there, allow the topic with --to`;
    const { partitions, isRefused } = await this.#describe(topic);
    if (partition >= partitions) return `${name} does not exist`;
    return isRefused ? `${topic} is compacted, so the old value would overwrite a newer one` : undefined;
  }

  /** Whether an earlier redrive, which may have allowed other topics, could have written to the partition. */
  async mayHaveReceived({ topic, partition }: TopicPartition): Promise<boolean> {
    return (
      this.#sharePartitions.has(partitionName(topic, partition)) || partition < (await this.#countPartitions(topic))
    );
  }

  isQueue(topic: string): Promise<boolean> {
    return this.#queues.getOrInsertComputed(topic, async () => {
      // If the topic is missing or access is denied, the send reports the error.
      const checked = await checkTopic(this.#cluster, topic, this.#request.signal).catch(() => undefined);
      return checked?.whyNot === null;
    });
  }

  #describe(topic: string) {
    return this.#described.getOrInsertComputed(topic, async () => {
      const partitions = await this.#countPartitions(topic);
      const isExempt = partitions === 0 || (await this.isQueue(topic)) || (await this.#hasStoredTopic());
      return { partitions, isRefused: !isExempt && (await this.#isCompacted(topic)) };
    });
  }

  async #countPartitions(topic: string): Promise<number> {
    const cluster = this.#cluster;
    const { topics } = await cluster.retrying(this.#request.signal, () => cluster.fetchMetadata([topic]));
    return topics[0]?.partitions.length ?? 0;
  }

  /** Such a group has asked for its dead letters, even from a compacted topic. */
  async #hasStoredTopic(): Promise<boolean> {
    if (this.#sharePartitions.size === 0) return false;
    const { group, signal } = this.#request;
    this.#storedTopic ??= storedDeadLetterTopic(this.#cluster, group, signal).catch(
      recoverWith(undefined, 'GROUP_AUTHORIZATION_FAILED'),
    );
    return !!(await this.#storedTopic);
  }

  async #isCompacted(name: string): Promise<boolean> {
    const request = { type: 'topic', name, options: ['cleanup.policy'] } as const;
    const described = (await describeConfigs(this.#cluster, [request], { signal: this.#request.signal }))[0]!;
    if (described.ok) return described.entries[0]?.value?.includes('compact') === true;
    const { error } = described;
    if (error.code !== 'TOPIC_AUTHORIZATION_FAILED') throw error;
    throw new SluiceError(error.code, `a redrive must verify that topic ${name} is not compacted: ${error.message}`, {
      cause: error,
      remedy: `Request the DescribeConfigs permission on topic ${name}.`,
    });
  }
}
