/**
 * Remembers which partitions existed when the consumer first saw their topics. Every record in a newer partition was
 * written after that point, so the consumer reads it from the beginning regardless of `offsetReset`: `latest` would
 * skip records produced before the consumer noticed the partition. A changed topic ID means that the topic was deleted
 * and recreated.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { retry } from '../../../common/base/scheduling/retry.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { aborted, brokerError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { MetadataResponse } from '../../cluster/metadata-cache.ts';
import { isFinal } from '../../cluster/retry-policy.ts';
import { fetchCommitted } from '../commits/commit-requests.ts';
import { publish } from '../consumer-events.ts';
import type { Subscription } from '../group/membership.ts';
import { includesTopic, topicNames, whyNoMatch } from '../group/subscribed-topics.ts';

/** How long joining the group waits until brokers have created the topics. */
const CREATION_TIMEOUT_MS = 2000;

interface InitialTopic {
  readonly id: Uuid;
  readonly partitions: number;
}

export interface InitialPartitionsOptions {
  readonly groupId: string | undefined;
  /** Let the brokers create topics that do not exist. */
  readonly createTopics: boolean;
  /** Fail if a subscribed topic does not exist, or if none matches, instead of waiting for it. */
  readonly mustExist: boolean;
}

export class InitialPartitions {
  readonly #cluster: Cluster;
  readonly #options: InitialPartitionsOptions;
  /** Topics when they were first seen. One that did not exist has no partitions. */
  readonly #topics = new Map<string, InitialTopic>();
  /** Whether all topics of the cluster were loaded. Then topics that are not in the map are newer. */
  #hasLoadedAll = false;

  constructor(cluster: Cluster, options: InitialPartitionsOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /**
   * Loads the topics of a subscription and retries until it succeeds. Creates those that do not exist, if the options
   * allow it, and emits a warning. Rejects with ABORTED, or with non-retriable errors.
   */
  async load(subscription: Subscription, signal: AbortSignal): Promise<void> {
    const names =
      subscription.kind === 'topics' ? subscription.topics.filter((name) => !this.#topics.has(name)) : undefined;
    if (names === undefined ? this.#hasLoadedAll : names.length === 0) return;
    const response = await this.#retry(signal, () => this.#cluster.fetchMetadata(names));
    this.#hasLoadedAll ||= names === undefined;
    const missing: string[] = [];
    for (const topic of response.topics) {
      if (topic.name === null || this.#topics.has(topic.name)) continue;
      if (topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) missing.push(topic.name);
      this.#topics.set(topic.name, toInitialTopic(topic));
    }
    if (missing.length > 0) await this.#onMissingTopics(missing, signal);
    if (subscription.kind !== 'topics' && this.#options.mustExist) await this.#requireMatch(subscription);
  }

  async #requireMatch(subscription: Subscription): Promise<void> {
    const names = await topicNames(this.#cluster);
    if (names.some((name) => includesTopic(subscription, name))) return;
    const why = subscription.kind === 'pattern' ? whyNoMatch(subscription.pattern, names) : undefined;
    throw new SluiceError('UNKNOWN_TOPIC_OR_PARTITION', `no topic matches the subscription${why ? `: ${why}` : ''}`, {
      remedy: 'Check the pattern, or create a topic first.',
    });
  }

  /**
   * Counts partitions as newer if they were added while the group was down, which shows in offsets for exactly the partitions before
   * them. Call after `load` and before joining: afterwards, a new group looks the same while its members commit their start offsets.
   *
   * KafkaJS commits only partitions that have had a message, and `setOffsets` only the given ones, so their offsets prove nothing.
   * Neither includes a leader epoch: KafkaJS 2.2.4 stops at OffsetCommit v5, and the field came with v6.
   */
  async detectAddedPartitions(link: CoordinatorLink, topics: readonly string[], signal: AbortSignal): Promise<void> {
    const partitions = topics.flatMap((topic) => {
      const length = this.#topics.get(topic)?.partitions ?? 0;
      return length > 1 && length < Infinity ? Array.from({ length }, (_, partition) => ({ topic, partition })) : [];
    });
    if (partitions.length === 0) return;
    // A crashed member's open transaction must not delay the join.
    const found = await this.#retry(signal, () =>
      fetchCommitted(link, undefined, partitions, { requireStable: false }),
    );
    const committed = found.filter(({ offset }) => offset >= 0);
    for (const [topic, offsets] of Map.groupBy(committed, (each) => each.topic)) {
      const hasEpoch = offsets.some(({ leaderEpoch }) => leaderEpoch >= 0);
      if (hasEpoch && offsets.every(({ partition }) => partition < offsets.length))
        this.#topics.set(topic, { id: this.#topics.get(topic)!.id, partitions: offsets.length });
    }
  }

  /** The topics of a loaded subscription that did not exist when the consumer first saw them. */
  missingOf(subscription: Subscription): string[] {
    if (subscription.kind !== 'topics') return [];
    const isKnown = (name: string): boolean => this.#cluster.lastKnownTopic(name) !== undefined;
    return subscription.topics.filter((name) => this.#topics.get(name)?.partitions === 0 && !isKnown(name));
  }

  /** Whether the partition was created after the consumer first saw its topic. */
  isNewer({ topic, partition }: TopicPartition): boolean {
    const first = this.#topics.get(topic);
    if (first === undefined) return this.#hasLoadedAll;
    const id = this.#cluster.lastKnownTopic(topic)?.id ?? ZERO_UUID;
    return partition >= first.partitions || (first.id !== ZERO_UUID && id !== ZERO_UUID && id !== first.id);
  }

  #retry<T>(signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    const { loopBackoff: backoff, dependencies } = this.#cluster;
    const rules = {
      ...dependencies,
      backoff,
      shouldRetry: (error: unknown) => !isFinal(error),
      signals: [signal],
      abortError: aborted,
    };
    return retry(rules, () => this.#cluster.retrying({ signal, backoff }, request));
  }

  async #onMissingTopics(topics: readonly string[], signal: AbortSignal): Promise<void> {
    const { createTopics, groupId, mustExist } = this.#options;
    const isCreated = createTopics && (await this.#create(topics, signal));
    if (mustExist && !isCreated) {
      // A broker may not know a new topic yet, so this asks again before it fails.
      for (const topic of topics) await this.#cluster.topic(topic, { signal });
      return;
    }
    publish('missing', { groupId, topics, isCreated });
    const isOne = topics.length === 1;
    const which = `${isOne ? 'topic' : 'topics'} ${topics.join(', ')}`;
    const what = isCreated
      ? `which did not exist and ${isOne ? 'was' : 'were'} created automatically`
      : `which ${isOne ? 'does' : 'do'} not exist. The consumer waits until ${isOne ? 'it is' : 'they are'} created`;
    this.#cluster.log.warn(`a consumer${groupId === undefined ? '' : ` of group ${groupId}`} reads ${which}, ${what}`);
  }

  /** Returns false if the brokers do not create topics, or not within the time limit. */
  async #create(topics: readonly string[], signal: AbortSignal): Promise<boolean> {
    try {
      await this.#cluster.retrying({ signal, timeoutMs: CREATION_TIMEOUT_MS }, async () => {
        const response = await this.#cluster.fetchMetadata(topics, true);
        for (const { name, errorCode } of response.topics) {
          if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, `topic ${name}`);
        }
      });
      return true;
    } catch {
      // An error only means that the topic still does not exist.
      return false;
    }
  }
}

function toInitialTopic({ errorCode, topicId, partitions }: MetadataResponse['topics'][number]): InitialTopic {
  const id = topicId ?? ZERO_UUID;
  if (errorCode === ErrorCode.NONE) return { id, partitions: partitions.length };
  // With other errors the topic exists, but its number of partitions is unknown.
  return { id, partitions: errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ? 0 : Number.POSITIVE_INFINITY };
}
