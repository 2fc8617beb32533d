import type { Cluster } from '../cluster/cluster.ts';
import type { TopicInfo } from '../cluster/metadata-cache.ts';
import type { KafkaJSError } from './kafkajs-errors.ts';

/** Calls `onRetry` after each failed attempt that it retries. */
type FindTopic = (topic: string, onRetry: () => void) => Promise<TopicInfo>;

interface Lookup {
  readonly result: Promise<TopicInfo>;
  hasRetried: boolean;
}

/**
 * Keeps sends in the order of their calls while they wait for metadata, which the partitioner needs. A send waits only for
 * earlier sends to its own topics, so a missing topic delays no other.
 */
export class SendSequencer {
  readonly #findTopic: FindTopic;
  readonly #lookups = new Map<string, Lookup>();
  /** By topic. Resolves when the last waiting send has passed its records on, or has failed. */
  readonly #lastSends = new Map<string, Promise<void>>();

  constructor(findTopic: FindTopic) {
    this.#findTopic = findTopic;
  }

  /**
   * Calls `send` with the metadata of the topics: synchronously if it is cached and no earlier send waits. Otherwise it calls
   * `onWait` before it returns.
   */
  run<T>(
    cluster: Cluster,
    topics: readonly string[],
    send: (metadata: readonly TopicInfo[]) => Promise<T>,
    onWait: () => void,
  ): Promise<T> {
    const cached = topics.map((topic) => cluster.knownTopic(topic));
    if (cached.every((each) => each !== undefined) && !topics.some((topic) => this.#lastSends.has(topic)))
      return send(cached);
    onWait();
    const metadata = Promise.all(topics.map((topic, index) => cached[index] ?? this.#lookUp(topic)));
    const earlier = topics.map((topic) => this.#lastSends.get(topic));
    // The wrapper keeps the next send from waiting for this one's acknowledgement.
    const started = Promise.allSettled([metadata, ...earlier]).then(async () => ({ result: send(await metadata) }));
    const release = (): void => {
      for (const topic of topics) if (this.#lastSends.get(topic) === turn) this.#lastSends.delete(topic);
    };
    const turn = started.then(release, release);
    for (const topic of topics) this.#lastSends.set(topic, turn);
    return started.then(({ result }) => result);
  }

  /** Resolves when all sends so far have passed their records on, or have failed. */
  async drained(): Promise<void> {
    await Promise.all(this.#lastSends.values());
  }

  async #lookUp(topic: string): Promise<TopicInfo> {
    const { result, hasRetried } = this.#lookups.get(topic) ?? this.#startLookup(topic);
    if (!hasRetried) return result;
    // Earlier sends have used some of this lookup's retries, so this send gets another lookup.
    return result.catch((error: KafkaJSError) => (error.retriable ? this.#lookUp(topic) : Promise.reject(error)));
  }

  #startLookup(topic: string): Lookup {
    const result = this.#findTopic(topic, () => {
      lookup.hasRetried = true;
    }).finally(() => this.#lookups.delete(topic));
    const lookup: Lookup = { result, hasRetried: false };
    this.#lookups.set(topic, lookup);
    return lookup;
  }
}
