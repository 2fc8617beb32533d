/** Finds out why a broker sends no records although some are expected. */
import type { BrokerId } from '../../../common/base/units.ts';
import { listOffsets } from '../../cluster/list-offsets.ts';
import { publish } from '../consumer-events.ts';
import type { FetchContext, PositionRecovery } from './position-recovery.ts';
import { isFinished, type ReadPosition } from './read-position.ts';
import { localStartOffsets, tierTimeoutError } from './tier-waits.ts';

/** The number of empty responses after which the partition's end offset is checked again. */
const EMPTY_RESPONSES_BEFORE_CHECK = 5;

export class EmptyResponses {
  readonly #context: FetchContext;
  readonly #recovery: PositionRecovery;

  constructor(context: FetchContext, recovery: PositionRecovery) {
    this.#context = context;
    this.#recovery = recovery;
  }

  /**
   * Finishes reading partitions that have no record left below `position.before`, the offset at which reading should
   * stop: compaction may have removed the last ones, and a truncated log is shorter than it was.
   */
  onNoRecords(broker: BrokerId, positions: readonly ReadPosition[]): void {
    const withheld: ReadPosition[] = [];
    const shorter: ReadPosition[] = [];
    for (const position of positions) {
      const isBehind = position.next < position.endOffset;
      if ((position.before === Infinity && !isBehind) || isFinished(position) || position.isDropped) continue;
      if (++position.emptyResponses < EMPTY_RESPONSES_BEFORE_CHECK) continue;
      position.emptyResponses = 0;
      if (isBehind) withheld.push(position);
      // A consumer's end may lie behind an open transaction, for which it waits.
      const end = this.#context.options.waitsForTopics ? position.highWatermark : position.endOffset;
      if (position.before !== Infinity && end < position.before) shorter.push(position);
    }
    if (withheld.length > 0) void this.#findWhereRecordsAre(broker, withheld);
    if (shorter.length > 0) void this.#findEndsAgain(shorter);
  }

  /** An empty response proves that no records exist only if the offset is on the broker's local disk. */
  async #findWhereRecordsAre(broker: BrokerId, positions: readonly ReadPosition[]): Promise<void> {
    const seen = positions.map(({ next, endOffset }) => ({ next, endOffset }));
    // After an error, the next responses without records lead to another request.
    const starts = await localStartOffsets(this.#context.cluster, broker, positions).catch(() => []);
    for (const [index, localStart] of starts.entries()) {
      const [position, { next, endOffset }] = [positions[index]!, seen[index]!];
      if (localStart === undefined || position.next !== next || position.isDropped || this.#context.isStopped())
        continue;
      if (next < localStart) this.#onWaitForTier(position);
      else if (endOffset >= position.before) position.before = next;
    }
    this.#context.wakeReader();
  }

  #onWaitForTier(position: ReadPosition): void {
    const { topic, partition, next, before } = position;
    if (position.tierWaitSinceMs === undefined)
      publish('waiting-for-tier', { topic, partition, position: BigInt(next) });
    position.tierWaitSinceMs ??= this.#context.cluster.dependencies.clock.monotonicMs();
    if (
      before !== Infinity &&
      this.#context.cluster.dependencies.clock.monotonicMs() - position.tierWaitSinceMs >=
        this.#context.options.tierTimeoutMs
    )
      this.#recovery.failPartition(position, tierTimeoutError(position));
  }

  async #findEndsAgain(positions: readonly ReadPosition[]): Promise<void> {
    const { isolation } = this.#context.options;
    const requests = positions.map(({ topic, partition }) => ({ topic, partition, at: 'latest' as const }));
    // After an error, the next responses without records lead to another request.
    const found = await listOffsets(this.#context.cluster, requests, { isolation }).catch(() => []);
    for (const [index, { offset }] of found.entries()) {
      const position = positions[index]!;
      // The consumer may have caught up meanwhile, and then has no end any more.
      if (position.before !== Infinity) position.before = Math.min(position.before, offset);
    }
    this.#context.wakeReader();
  }
}
