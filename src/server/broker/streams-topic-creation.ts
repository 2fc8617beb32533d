import type { Clock } from '../../common/base/clock.ts';
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import type { CreateTopics } from '../controller/internal-topics.ts';
import type { InternalTopic } from '../coordinator/group/modern/streams/subtopology.ts';
import { needsClusterPermission } from '../state/topic-policy.ts';

const MAX_REMEMBERED_FAILURES = 10_000;
/** The controller limits the number of partitions per request. Later heartbeats create the remaining topics. */
const MAX_PARTITIONS_PER_REQUEST = 10_000;
const DEFAULT_REPLICATION_FACTOR = -1;

/** Creates the internal topics of streams groups in the background. Every heartbeat requests them until they exist. */
export class StreamsTopicCreation {
  readonly #createTopics: CreateTopics;
  readonly #clock: Clock;
  readonly #inProgress = new Set<string>();
  /** By topic, oldest first. */
  readonly #failures = new BoundedMap<string, { readonly reason: string; readonly retryAtMs: number }>(
    MAX_REMEMBERED_FAILURES,
  );

  constructor({ createTopics, clock }: { readonly createTopics: CreateTopics; readonly clock: Clock }) {
    this.#createTopics = createTopics;
    this.#clock = clock;
  }

  /** Returns the topics whose last attempt failed, each with the reason. They are retried after `backoffMs`. */
  start(topics: readonly InternalTopic[], backoffMs: number): string[] {
    const nowMs = this.#clock.monotonicMs();
    const due: InternalTopic[] = [];
    let partitions = 0;
    for (const topic of topics) {
      if (this.#inProgress.has(topic.name) || (this.#failures.get(topic.name)?.retryAtMs ?? nowMs) > nowMs) continue;
      partitions += topic.partitions;
      if (due.length > 0 && partitions > MAX_PARTITIONS_PER_REQUEST) break;
      due.push(topic);
    }
    if (due.length > 0) void this.#attempt(due, backoffMs);
    return topics.flatMap(({ name }) => {
      const failure = this.#failures.get(name);
      return failure === undefined ? [] : [`${name} (${failure.reason})`];
    });
  }

  async #attempt(topics: readonly InternalTopic[], backoffMs: number): Promise<void> {
    for (const { name } of topics) this.#inProgress.add(name);
    const reasons = await this.#request(topics);
    for (const { name } of topics) {
      this.#inProgress.delete(name);
      this.#failures.delete(name);
      const reason = reasons.get(name);
      if (reason !== undefined) this.#failures.set(name, { reason, retryAtMs: this.#clock.monotonicMs() + backoffMs });
    }
  }

  /** Returns the reasons of failures by topic. */
  async #request(topics: readonly InternalTopic[]): Promise<ReadonlyMap<string, string>> {
    // The request runs with the broker's permissions, but the configs come from a client.
    const guarded = topics.flatMap(({ topicConfigs }) => topicConfigs).find(({ key }) => needsClusterPermission(key));
    if (guarded !== undefined) {
      return new Map(topics.map(({ name }) => [name, `a topology cannot set ${guarded.key}`]));
    }
    try {
      const response = await this.#createTopics(
        topics.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
          name,
          numPartitions: partitions,
          replicationFactor: replicationFactor || DEFAULT_REPLICATION_FACTOR,
          assignments: [],
          configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
        })),
      );
      const reasons = new Map<string, string>();
      for (const { name, errorCode = ErrorCode.NONE, errorMessage } of response.topics) {
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) continue;
        reasons.set(name, errorMessage || errorName(errorCode));
      }
      return reasons;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      return new Map(topics.map(({ name }) => [name, error.message]));
    }
  }
}
