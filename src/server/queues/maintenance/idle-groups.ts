/**
 * Ensures that every group of a queue has its job tables, so that its jobs are protected from retention even if no
 * worker is fetching. A leader cannot list a partition's groups, so the group coordinator notifies it. Each new leader
 * is notified again, because the `begin` event is not written to an empty log.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { isQueue } from '../../../common/config-names/queues.ts';
import type { NamedSharePartition } from '../../../common/protocol/apis/sluice-describe-queues.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts';
import { type MetadataImage, type TopicImage, topicConfigsOf } from '../../metadata/image.ts';
import { topicPolicy } from '../../state/topic-policy.ts';

interface Dependencies {
  readonly clock: Clock;
  readonly groups: Pick<GroupCoordinator, 'shareGroups'>;
  readonly image: () => MetadataImage;
  /** Never rejects. */
  readonly beginTable: (partition: NamedSharePartition) => Promise<{ readonly errorCode: ErrorCode }>;
}

const CHECK_INTERVAL_MS = 1000;

export class IdleGroups {
  readonly #dependencies: Dependencies;
  /**
   * For each group's set of partitions in a topic, the leader epoch in which each partition's table was last confirmed.
   */
  readonly #begun = new WeakMap<object, Map<number, number>>();
  #timer: Timer | undefined;
  #checking: Promise<void> | undefined;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    const check = (): void => {
      this.#checking ??= this.#check().finally(() => {
        this.#checking = undefined;
      });
    };
    this.#timer = this.#dependencies.clock.every(CHECK_INTERVAL_MS, check, { keepsProcessAlive: false });
  }

  stopServing(): void {
    this.close();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Checks one topic at a time, so that worker requests do not queue up behind these calls. */
  async #check(): Promise<void> {
    const { groups, image } = this.#dependencies;
    for (const group of groups.shareGroups()) {
      const { groupId, statePartitions } = group;
      for (const [topicId, partitions] of statePartitions.initialized) {
        if (this.#timer === undefined || group.statePartitions !== statePartitions) break;
        const topic = image().topics.byId.get(topicId);
        if (topic === undefined) continue;
        const configs = topicConfigsOf(image(), topic.name);
        if (isQueue(configs) && !topicPolicy(topic.name, configs).writeRejection)
          await this.#begin(groupId, topic, partitions);
      }
    }
  }

  async #begin(groupId: string, topic: TopicImage, partitions: ReadonlySet<number>): Promise<void> {
    const begun = this.#begun.get(partitions) ?? new Map<number, number>();
    this.#begun.set(partitions, begun);
    const epochOf = (partition: number): number => topic.partitions[partition]?.leaderEpoch ?? -1;
    const missing = [...partitions].filter((partition) => begun.get(partition) !== epochOf(partition));
    await Promise.all(
      missing.map(async (partition) => {
        const { errorCode } = await this.#dependencies.beginTable({ groupId, topic: topic.name, partition });
        if (errorCode === ErrorCode.NONE) begun.set(partition, epochOf(partition));
      }),
    );
  }
}
