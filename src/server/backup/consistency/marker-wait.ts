/**
 * Waits for transaction markers, using only standard Kafka requests. A commit is acknowledged before its markers are
 * written.
 */

import { listAvailableTransactions } from '../../../client/admin/transactions.ts';
import { type Isolation, listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { type ClusterJob, inChunks, nameOf, someOf } from '../job.ts';

const MAX_PARTITIONS_PER_REQUEST = 1000;
const MAX_WAIT_MS = 5000;
const POLL_MS = 50;

export class MarkerWait {
  readonly #job: ClusterJob;
  /** Partitions with a transaction that was still open when a wait timed out. */
  readonly #blocked = new Set<string>();

  constructor(job: ClusterJob) {
    this.#job = job;
  }

  /**
   * Waits for the currently open transactions to finish. Resolves to false if one of them may have only some of its
   * markers.
   */
  async wait(partitions: readonly TopicPartition[]): Promise<boolean> {
    const job = this.#job;
    let open = await offsetsAt(
      job,
      partitions.filter((each) => !this.#blocked.has(nameOf(each))),
      'latest',
    );
    await this.#until(async () => {
      const stable = await offsetsAt(job, open, 'latest', 'read_committed');
      open = open.filter(({ offset }, at) => stable[at]!.offset < offset);
      return open.length === 0;
    });
    for (const each of open) this.#blocked.add(nameOf(each));
    if (open.length > 0)
      job.note(`Transactions are still open in ${someOf(open.map(nameOf))}. Restoring this backup aborts them.`);
    return this.#blocked.size === 0 || this.#waitForCoordinators();
  }

  #waitForCoordinators(): Promise<boolean> {
    let committing: string[] | undefined;
    return this.#until(async () => {
      const { results, errors, uncoordinated } = await listAvailableTransactions(this.#job.cluster, {
        states: ['PrepareCommit'],
      });
      if (uncoordinated !== undefined || !errors.every(isUnsupported)) return false;
      committing = results
        .map(({ transactionalId }) => transactionalId)
        .filter((id) => committing?.includes(id) ?? true);
      return committing.length === 0;
    }).catch((error: unknown) => isUnsupported(error) || Promise.reject(error));
  }

  async #until(isDone: () => Promise<boolean>): Promise<boolean> {
    const { cluster, signal } = this.#job;
    const { clock } = cluster.dependencies;
    for (const deadlineMs = clock.monotonicMs() + MAX_WAIT_MS; !(await isDone()); signal.throwIfAborted()) {
      if (clock.monotonicMs() >= deadlineMs) return false;
      await sleep(clock, POLL_MS, { signals: [signal] });
    }
    return true;
  }
}

/** Kafka supports ListTransactions only since 3.0. */
function isUnsupported(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'UNSUPPORTED_VERSION';
}

export async function offsetsAt(
  { cluster, signal }: ClusterJob,
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest',
  isolation: Isolation = 'read_uncommitted',
) {
  const found = [];
  for (const chunk of inChunks(partitions, MAX_PARTITIONS_PER_REQUEST))
    found.push(...(await listOffsetsAt(cluster, chunk, at, { isolation, signal })));
  return found;
}
