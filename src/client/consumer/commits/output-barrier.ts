/**
 * Holds back automatic commits until the client's buffered output has settled. Offsets are taken before the wait, because records
 * that are processed during it have output of their own.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { Contact, type Stall } from '../../base/contact.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import type { AssignedPartition } from '../assignment/assigned-partition.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { FailedWrites } from './failed-writes.ts';

type OffsetsByPartition = Map<AssignedPartition, OffsetToCommit>;

export interface HeldOffsets {
  /**
   * Resolves when the output has settled, or with the reason why the offsets must not be committed. A wait with a time limit
   * flushes the output, which could otherwise linger for longer.
   */
  wait(timeoutMs: number): Promise<SluiceError | undefined>;
  /** Returns the offsets that no seek, rebalance or other commit has made obsolete. Call once, just before sending them. */
  release(): OffsetsByPartition;
}

export class OutputBarrier {
  readonly #cluster: Cluster;
  readonly #assigned: AssignedPartitions;
  readonly #writes: FailedWrites;
  /** Tracks how long a due commit has been held back. */
  readonly #delay = new Contact();
  readonly #held = new Set<OffsetsByPartition>();

  constructor(cluster: Cluster, assigned: AssignedPartitions, writes: FailedWrites) {
    this.#cluster = cluster;
    this.#assigned = assigned;
    this.#writes = writes;
  }

  /** Whether processed records can be committed at once. */
  get isOpen(): boolean {
    return this.#writes.failure === undefined && !this.#cluster.output.isPending;
  }

  hold(offsets: readonly OffsetToCommit[]): HeldOffsets {
    const held = new Map(this.#assigned.withOrigins(offsets).map((each) => [this.#assigned.get(each)!, each]));
    this.#held.add(held);
    return {
      wait: async (timeoutMs) => (held.size === 0 ? undefined : this.#wait(timeoutMs)),
      release: () => {
        this.#held.delete(held);
        for (const [assigned, { offset }] of held) {
          const { processed, committed } = assigned.progress;
          if (this.#assigned.get(assigned) !== assigned || offset > processed || offset === committed)
            held.delete(assigned);
        }
        return held;
      },
    };
  }

  /** A newer commit of the partition is being sent. It replaces held offsets, which could move the group back. */
  onOvertaken(assigned: AssignedPartition, offset: OffsetToCommit): void {
    for (const held of this.#held) if (held.has(assigned)) held.set(assigned, offset);
  }

  onCommitDelayed(): void {
    this.#delay.onAttempt(this.#cluster.dependencies.clock.monotonicMs());
  }

  onCommitSent(): void {
    this.#delay.onSuccess();
  }

  /** Output that only lingers, or a backlog that is draining, is no stall. */
  stall(nowMs: number, action: string, isCommitDue: () => boolean): Stall | undefined {
    if (this.isOpen || !isCommitDue()) {
      this.#delay.reset();
      return undefined;
    }
    const outage = this.#cluster.output.describeOutage(nowMs);
    if (outage === undefined) return undefined;
    this.#delay.onDelay(commitDelayed(outage));
    return this.#delay.stall(nowMs, action);
  }

  async #wait(timeoutMs: number): Promise<SluiceError | undefined> {
    if (this.#writes.failure !== undefined) return this.#writes.failure;
    const { clock } = this.#cluster.dependencies;
    const settled = this.#cluster.output.whenSettled({ flush: timeoutMs < Infinity }).then(() => true);
    if (!(await withTimeout(clock, timeoutMs, settled))) return this.#writes.failure ?? stillBuffered(timeoutMs);
    // An unawaited `send` that has failed ends the process in this turn, which must happen before the commit.
    await new Promise<void>((resolve) => clock.afterTurn(resolve));
    return this.#writes.failure;
  }
}

function commitDelayed(outage: string): SluiceError {
  const message = `automatic commits are waiting for a producer of the same client, which ${outage}`;
  return new SluiceError('COMMIT_DELAYED', message, {
    retriable: true,
    remedy: "If those records are not this consumer's output, send them with a separate Client.",
  });
}

function stillBuffered(timeoutMs: number): SluiceError {
  const message = `records that the client's producers had accepted were not acknowledged within ${timeoutMs} ms`;
  return new SluiceError('DELIVERY_TIMED_OUT', message, {
    retriable: true,
    remedy: "Check that the producers' topics are available.",
  });
}
