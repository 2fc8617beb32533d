import { recoverWith } from '../../../common/base/errors.ts';
import { backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { publish } from '../consumer-events.ts';
import type { Subscription } from './membership.ts';
import { includesTopic, topicNames, whyNoMatch } from './subscribed-topics.ts';

/** Each check loads the metadata of all topics. */
const CHECK_BACKOFF = { firstMs: 2000, maxMs: 60_000 };

/**
 * Reports a pattern that selects no topic only because it must match the whole name, as `/^orders\./` does. Such topics
 * may be created after the consumer has started, so it checks until the pattern matches one.
 */
export class PatternWatch {
  readonly #cluster: Cluster;
  readonly #groupId: string | undefined;
  #watching: AbortController | undefined;
  #problem: string | undefined;

  constructor(cluster: Cluster, groupId?: string) {
    this.#cluster = cluster;
    this.#groupId = groupId;
  }

  /** For `health()`. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Replaces the previous subscription. */
  watch(subscription: Subscription): void {
    this.stop();
    this.#problem = undefined;
    if (subscription.kind !== 'pattern') return;
    this.#watching = new AbortController();
    void this.#checkUntilMatch(subscription, this.#watching.signal);
  }

  stop(): void {
    this.#watching?.abort();
  }

  async #checkUntilMatch(subscription: Subscription & { kind: 'pattern' }, signal: AbortSignal): Promise<void> {
    const { closing, dependencies, log } = this.#cluster;
    for (let checks = 1; !signal.aborted && !closing.aborted; checks++) {
      // The member reports an outage.
      const names = await topicNames(this.#cluster).catch(recoverWith([]));
      if (signal.aborted) return;
      if (names.some((name) => includesTopic(subscription, name))) {
        this.#problem = undefined;
        return;
      }
      const why = this.#problem === undefined ? whyNoMatch(subscription.pattern, names) : undefined;
      if (why !== undefined) {
        this.#problem = why;
        publish('missing', { groupId: this.#groupId, topics: [String(subscription.pattern)], isCreated: false });
        const ofGroup = this.#groupId === undefined ? '' : ` of group ${this.#groupId}`;
        log.warn(`a consumer${ofGroup} reads no topic: ${why}. The consumer waits for a topic that matches`);
      }
      await sleep(dependencies.clock, backoffMs(CHECK_BACKOFF, checks), { signals: [signal, closing] });
    }
  }
}
