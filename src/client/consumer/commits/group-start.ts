/**
 * Commits the group's start offset for partitions that have no committed offset. `latest` resolves to a different
 * offset on each lookup, so otherwise the next owner of such a partition would skip the records written in between.
 *
 * A member is ready once every partition in its subscription has a committed offset, including those assigned to other
 * members. Brokers store no offsets for a nonexistent topic, so the member is not ready until the topic exists.
 */
import { messageOf } from '../../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { InitialPartitions } from '../assignment/initial-partitions.ts';
import type { GroupMembership, Subscription } from '../group/membership.ts';
import { PatternWatch } from '../group/pattern-watch.ts';
import { subscribedTopics, topicLayout } from '../group/subscribed-topics.ts';
import type { OffsetManager } from './offset-manager.ts';

const CHECK_BACKOFF = { firstMs: 10, maxMs: 1000 };
/**
 * How long a partition's owner has to commit the start offset itself, since it may seek. Some clients never commit it.
 */
const OWNER_TIMEOUT_MS = 3000;
/** A rebalance or `close` waits this long for the commit of new partitions. */
const HAND_OVER_TIMEOUT_MS = 2000;

export interface GroupStartParts {
  readonly groupId: string;
  readonly assigned: AssignedPartitions;
  readonly initial: InitialPartitions;
  readonly offsetManager: OffsetManager;
  readonly membership: GroupMembership;
  readonly subscription: () => Subscription;
}

export class GroupStart {
  readonly #cluster: Cluster;
  readonly #parts: GroupStartParts;
  readonly #pattern: PatternWatch;
  #checking: AbortController | undefined;
  #isStopped = false;
  #isCommitted = false;
  #missingTopics: readonly string[] = [];
  #failure: unknown;

  constructor(cluster: Cluster, parts: GroupStartParts) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.#pattern = new PatternWatch(cluster, parts.groupId);
  }

  get missingTopics(): readonly string[] {
    return this.#missingTopics;
  }

  /** Names the subscribed topics that do not exist, or a mistaken pattern. Undefined if there is neither. */
  get missing(): string | undefined {
    const topics = this.#missingTopics;
    if (topics.length === 0) return this.#parts.assigned.count === 0 ? this.#pattern.problem : undefined;
    return `cannot find ${topics.length === 1 ? 'topic' : 'topics'} ${topics.join(', ')}`;
  }

  /** Why the group could still skip a record that is written now; undefined if it cannot. */
  get whyNotReady(): string | undefined {
    if (this.#isCommitted || !this.#parts.offsetManager.commitsStart) return undefined;
    if (this.#missingTopics.length > 0)
      return `${this.missing}. Check the name, create the topic, or set createTopics or offsetReset: 'earliest'`;
    return `committing the group's start offsets${this.#failure === undefined ? '' : `: ${messageOf(this.#failure)}`}`;
  }

  /** Call when `InitialPartitions` has loaded the subscription. */
  onSubscribed(): void {
    this.#isCommitted = false;
    this.#missingTopics = this.#parts.initial.missingOf(this.#parts.subscription());
    if (!this.#isStopped) this.#pattern.watch(this.#parts.subscription());
    this.check();
  }

  /** Continues in the background until all topics exist and all partitions have an offset. */
  check(): void {
    this.#checking?.abort();
    if (this.#isStopped || (!this.#parts.offsetManager.commitsStart && this.#missingTopics.length === 0)) return;
    this.#checking = new AbortController();
    void this.#checkUntilDone(this.#checking.signal);
  }

  stop(): void {
    this.#isStopped = true;
    this.#pattern.stop();
    this.#checking?.abort();
  }

  async #checkUntilDone(signal: AbortSignal): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    let stableSinceMs: number | undefined;
    for (let checks = 1; ; checks++) {
      await sleep(clock, backoffMs(CHECK_BACKOFF, checks), { signals: [signal, this.#cluster.closing] });
      if (signal.aborted || this.#cluster.closing.aborted) return;
      if (this.#parts.membership.state !== 'stable') continue;
      stableSinceMs ??= clock.monotonicMs();
      try {
        const isDone = await this.#checkOnce(clock.monotonicMs() - stableSinceMs >= OWNER_TIMEOUT_MS, signal);
        if (signal.aborted) return;
        this.#failure = undefined;
        this.#isCommitted ||= isDone;
        if (isDone) return;
      } catch (error) {
        this.#failure = error;
      }
    }
  }

  async #checkOnce(areOwnersLate: boolean, signal: AbortSignal): Promise<boolean> {
    const { assigned, initial, offsetManager } = this.#parts;
    const partitions = await this.#findPartitions(signal);
    if (!offsetManager.commitsStart) return this.#missingTopics.length === 0;
    const open = await this.#withoutOffset(partitions, signal);
    const others = open.filter((each) => assigned.get(each) === undefined);
    if (others.length < open.length) await offsetManager.commitProcessed();
    await this.#commitStart(areOwnersLate ? others : others.filter((each) => initial.isNewer(each)), signal);
    return this.#missingTopics.length === 0 && (await this.#withoutOffset(open, signal)).length === 0;
  }

  /**
   * Call before the member rejoins or leaves. A partition's next owner may have started after the partition was
   * created, and so cannot tell that it is new. Never rejects.
   */
  async commitNewPartitions(): Promise<void> {
    const { initial, membership, offsetManager } = this.#parts;
    if (!offsetManager.commitsStart || membership.identity.epoch <= 0) return;
    const limit = new AbortController();
    const commit = async (): Promise<void> => {
      const newer = (await this.#findPartitions(limit.signal)).filter((each) => initial.isNewer(each));
      await this.#commitStart(newer, limit.signal);
    };
    await withTimeout(this.#cluster.dependencies.clock, HAND_OVER_TIMEOUT_MS, commit()).catch((error: unknown) => {
      this.#failure = error;
    });
    limit.abort();
  }

  async #findPartitions(signal: AbortSignal): Promise<TopicPartition[]> {
    const subscription = this.#parts.subscription();
    await this.#parts.initial.load(subscription, signal);
    const topics = await subscribedTopics(this.#cluster, subscription);
    const { counts } = await topicLayout(this.#cluster, topics);
    if (!signal.aborted) this.#missingTopics = topics.filter((topic) => !counts.has(topic));
    return [...counts].flatMap(([topic, length]) => Array.from({ length }, (_, partition) => ({ topic, partition })));
  }

  async #withoutOffset(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<TopicPartition[]> {
    if (partitions.length === 0) return [];
    const found = await this.#parts.offsetManager.committed(partitions, signal);
    return found.filter(({ offset }) => offset < 0).map(({ topic, partition }) => ({ topic, partition }));
  }

  async #commitStart(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void> {
    if (partitions.length === 0) return;
    const { assigned, offsetManager } = this.#parts;
    const starts = await offsetManager.findStartOffsets(partitions, { signal });
    // This member may have got a partition meanwhile, and then commits its own position.
    const open = starts.filter((each) => each.committed < 0 && assigned.get(each)?.position === undefined);
    await offsetManager.commit(
      open.map(({ topic, partition, offset }) => ({ topic, partition, offset })),
      signal,
    );
  }
}
