/** Runs retention and all removal from the store, once in each `remote.log.manager.task.interval.ms`. */
import { messageOf } from '../../../base/errors.ts';
import { partitionName, type TopicPartition } from '../../../base/units.ts';
import { sleep } from '../../../base/waiting.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import type { Partition } from '../../partition.ts';
import { DeletedTopics } from './deleted-topics.ts';
import { PartitionRemoval } from './partition-removal.ts';
import type { RemovalContext } from './removal-context.ts';

type Task = readonly [partition: TopicPartition, run: () => Promise<void>];

const WARNING_INTERVAL_MS = 60_000;

export class TierRemoval {
  readonly #context: RemovalContext;
  readonly #partitions: () => Iterable<Partition>;
  readonly #led = new Map<Partition, PartitionRemoval>();
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** `partitions` are all of this broker. */
  constructor(context: RemovalContext, partitions: () => Iterable<Partition>) {
    this.#context = context;
    this.#partitions = partitions;
  }

  /** Resolves after the context's signal has fired. The three loops are apart, so that none waits for another one's trouble. */
  async run(): Promise<void> {
    const deleted = new DeletedTopics(this.#context);
    const closeAll = (): void => {
      for (const removal of this.#led.values()) removal.close();
    };
    this.#context.signal.addEventListener('abort', closeAll, { once: true });
    await Promise.all([
      this.#repeat(async () => this.#tasks((removal) => removal.applyRetention())),
      this.#repeat(async () => this.#tasks((removal) => removal.removeObjects())),
      this.#repeat(async () => (await deleted.find()).map((each) => [each, () => deleted.remove(each)])),
    ]);
  }

  #tasks(run: (removal: PartitionRemoval) => Promise<void>): Task[] {
    const wanted = new Set<Partition>();
    for (const partition of this.#partitions())
      if (partition.isLeader && this.#usesTier(partition)) wanted.add(partition);
    for (const [partition, removal] of this.#led) {
      if (wanted.has(partition) && removal.isCurrent) continue;
      removal.close();
      this.#led.delete(partition);
    }
    return [...wanted].map((partition) => {
      const removal = this.#led.get(partition) ?? new PartitionRemoval(partition, this.#context);
      this.#led.set(partition, removal);
      const runWhileCurrent = () =>
        run(removal).catch((error: unknown) => {
          if (removal.isCurrent) throw error;
        });
      return [partition, async () => (removal.isCurrent ? runWhileCurrent() : undefined)];
    });
  }

  #usesTier({ log, topic }: Partition): boolean {
    if (log.config.tier !== undefined) return true;
    const configs = topicConfigsOf(this.#context.image(), topic);
    const isSet = (name: string): boolean => configs.get(name)?.trim().toLowerCase() === 'true';
    return isSet('remote.log.delete.on.disable') && !isSet('remote.storage.enable');
  }

  async #repeat(findTasks: () => Promise<Task[]>): Promise<void> {
    const { clock, config, signal } = this.#context;
    for (;;) {
      await sleep(clock, config().get('remote.log.manager.task.interval.ms'), {
        signals: [signal],
        keepsProcessAlive: false,
      });
      if (signal.aborted) return;
      const tasks = (await findTasks().catch((error: unknown) => this.#report('deleted topics', error))) ?? [];
      const queue = tasks.values();
      const work = async (): Promise<void> => {
        for (const [{ topic, partition }, run] of queue) {
          if (!signal.aborted)
            await run().catch((error: unknown) => this.#report(partitionName(topic, partition), error));
        }
      };
      const length = Math.min(tasks.length, config().get('remote.log.manager.expiration.thread.pool.size'));
      await Promise.all(Array.from({ length }, work));
    }
  }

  #report(subject: string, error: unknown): undefined {
    const { clock, counters, logger, signal } = this.#context;
    if (signal.aborted) return;
    counters.failed('delete', messageOf(error), clock.wallMs());
    if (clock.monotonicMs() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = clock.monotonicMs();
    logger.warn(`Cannot clean up the tier for ${subject}, and will try again: ${messageOf(error)}`);
  }
}
