/**
 * Assigns every partition of a subscription to a consumer without a group, and keeps the assignment up to date. It takes
 * a partition away only if its topic was recreated or has left the subscription. A named topic that is merely absent stays
 * assigned, because a broker's metadata can lag, and the consumer has no committed offset to continue from.
 */
import type { SluiceError } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { asSluiceError, brokerError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { MetadataResponse } from '../../cluster/metadata-cache.ts';
import { isFinal, isFinalCode } from '../../cluster/retry-policy.ts';
import type { Subscription } from '../group/membership.ts';
import { PatternWatch } from '../group/pattern-watch.ts';
import { includesTopic } from '../group/subscribed-topics.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { AssignmentManager } from './assignment-manager.ts';
import type { InitialPartitions } from './initial-partitions.ts';

const CHECK_MS = 5000;
/** A check for a pattern loads the metadata of all topics. */
const PATTERN_CHECK_MS = 30_000;
/** While a named topic is missing, and until the first check has succeeded. */
const RETRY_MS = 1000;

export interface StandaloneParts {
  readonly assigned: AssignedPartitions;
  readonly assignmentManager: AssignmentManager;
  readonly initial: InitialPartitions;
  /** Otherwise the checks end once the assignment is complete. */
  readonly keepsChecking: boolean;
  readonly onChecked: () => void;
  readonly fail: (error: SluiceError) => void;
}

export class StandaloneAssignment {
  readonly #cluster: Cluster;
  readonly #parts: StandaloneParts;
  readonly #pattern: PatternWatch;
  #following: { readonly subscription: Subscription; readonly stop: AbortController } | undefined;
  /** The IDs of the assigned topics. */
  readonly #topicIds = new Map<string, Uuid>();
  /** The named topics that have no assigned partitions. Undefined until the current subscription has been checked. */
  #missingTopics: readonly string[] | undefined;
  #lastCheck = Promise.resolve(true);

  constructor(cluster: Cluster, parts: StandaloneParts) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.#pattern = new PatternWatch(cluster);
  }

  get isLoading(): boolean {
    return this.#missingTopics === undefined;
  }

  /** Whether every topic of the subscription is assigned. */
  get isComplete(): boolean {
    return this.#missingTopics?.length === 0;
  }

  get missingTopics(): readonly string[] {
    return this.#missingTopics ?? [];
  }

  /** For `health()`. */
  get missing(): string | undefined {
    const topics = this.missingTopics;
    if (topics.length === 0) return this.#parts.assigned.count === 0 ? this.#pattern.problem : undefined;
    return `cannot find ${topics.length === 1 ? 'topic' : 'topics'} ${topics.join(', ')}`;
  }

  /** Replaces the previous subscription. */
  follow(subscription: Subscription): void {
    this.stop();
    this.#following = { subscription, stop: new AbortController() };
    this.#missingTopics = undefined;
    this.#pattern.watch(subscription);
    void this.#keepChecking(subscription, this.#following.stop.signal);
  }

  stop(): void {
    this.#following?.stop.abort();
    this.#pattern.stop();
  }

  async #keepChecking({ kind }: Subscription, signal: AbortSignal): Promise<void> {
    const { closing, dependencies, options } = this.#cluster;
    const intervalMs = Math.min(kind === 'topics' ? CHECK_MS : PATTERN_CHECK_MS, options.metadataMaxAgeMs);
    while (!signal.aborted && !closing.aborted) {
      await this.check();
      if (this.isComplete && !this.#parts.keepsChecking) return;
      const delayMs = this.isComplete ? Math.max(RETRY_MS, intervalMs) : RETRY_MS;
      await sleep(dependencies.clock, delayMs, { signals: [signal, closing] });
    }
  }

  /** Updates the assignment after any check that is running. Resolves with whether it has succeeded, and never rejects. */
  check(): Promise<boolean> {
    const { subscription, stop } = this.#following!;
    this.#lastCheck = this.#lastCheck.then(async () => {
      try {
        if (!stop.signal.aborted) await this.#update(subscription, stop.signal);
        return !stop.signal.aborted;
      } catch (error) {
        if (!stop.signal.aborted && isFinal(error)) this.#parts.fail(asSluiceError(error));
        return false;
      }
    });
    return this.#lastCheck;
  }

  async #update(subscription: Subscription, signal: AbortSignal): Promise<void> {
    const { assigned, assignmentManager, initial } = this.#parts;
    await initial.load(subscription, signal);
    const topics = await this.#findTopics(subscription);
    if (signal.aborted) return;
    for (const [name, id] of this.#topicIds) {
      const found = topics.get(name);
      const foundId = found?.topicId ?? ZERO_UUID;
      const isRecreated = foundId !== id && foundId !== ZERO_UUID && id !== ZERO_UUID;
      const isWanted = includesTopic(subscription, name);
      if (isWanted && !isRecreated && (found !== undefined || subscription.kind === 'topics')) continue;
      this.#topicIds.delete(name);
      if (isRecreated) this.#cluster.log.warn(`topic ${name} was recreated, so a consumer reads it from the start`);
      const partitions = assigned.topicPartitions().filter(({ topic }) => topic === name);
      await (isWanted ? assignmentManager.lose(partitions) : assignmentManager.revoke(partitions));
      if (signal.aborted) return;
    }
    const added: TopicPartition[] = [];
    for (const [topic, { topicId, partitions }] of topics) {
      if (partitions.length > 0) this.#topicIds.set(topic, topicId ?? ZERO_UUID);
      for (const partition of partitions.keys())
        if (assigned.get({ topic, partition }) === undefined) added.push({ topic, partition });
    }
    if (added.length > 0) await assignmentManager.assign(added);
    if (signal.aborted) return;
    const names = subscription.kind === 'topics' ? subscription.topics : [...topics.keys()];
    this.#missingTopics = names.filter((name) => !this.#topicIds.has(name));
    this.#parts.onChecked();
  }

  /** The subscribed topics that exist. Rejects if the consumer may not read one of them. */
  async #findTopics(subscription: Subscription): Promise<Map<string, MetadataResponse['topics'][number]>> {
    const names = subscription.kind === 'topics' ? subscription.topics : undefined;
    const found = new Map<string, MetadataResponse['topics'][number]>();
    for (const topic of (await this.#cluster.fetchMetadata(names)).topics) {
      const { name, errorCode, isInternal } = topic;
      if (name === null || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      if (!includesTopic(subscription, name) || (isInternal && names === undefined)) continue;
      if (isFinalCode(errorCode)) throw brokerError(errorCode, `topic ${name}`);
      found.set(name, topic);
    }
    return found;
  }
}
