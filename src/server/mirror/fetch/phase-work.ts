import type { MirroredTopic } from '../../config/mirrors.ts';
import type { Partition } from '../../replication/partition.ts';
import { type Failure, failureOf } from '../../system/problem.ts';
import { abortOpenTransactions, openTransactions } from './local-log.ts';
import { truncateLog } from './truncate-log.ts';

/**
 * The work that a leader does once in each phase other than `mirroring`. The work is repeated in a new leader epoch.
 */
export class PhaseWork {
  failure: Failure | undefined;
  readonly #partition: Partition;
  readonly #truncateLog: typeof truncateLog;
  #running: { readonly key: string; readonly stop: AbortController } | undefined;
  #doneKey: string | undefined;
  #isClosed = false;

  constructor(partition: Partition, truncate = truncateLog) {
    this.#partition = partition;
    this.#truncateLog = truncate;
  }

  isSettled(state: MirroredTopic): boolean {
    return this.#doneKey === this.#nameOf(state) && this.#partition.imported.isSettled;
  }

  /**
   * Starts the work unless it is done or running. A paused mirror never truncates, because its metadata may be older
   * than the log.
   */
  advance(state: MirroredTopic, isPaused: boolean): void {
    const hasNoWork = state.phase === 'mirroring' || (state.phase === 'cutting' && isPaused);
    const key = hasNoWork || this.#isClosed ? undefined : this.#nameOf(state);
    if (this.#running?.key !== key) this.#running?.stop.abort();
    if (key !== this.#doneKey) this.#doneKey = undefined;
    if (key === undefined) this.failure = undefined;
    else if (this.#running === undefined && this.#doneKey === undefined) void this.#run(state, key);
  }

  close(): void {
    this.#isClosed = true;
    this.#running?.stop.abort();
  }

  #nameOf({ phase, switchId, cutAt }: MirroredTopic): string {
    return `${phase}/${switchId}/${cutAt?.[this.#partition.partition]}/${this.#partition.state.leaderEpoch}`;
  }

  async #run({ phase, cutAt, lowestCuts, mirrorId }: MirroredTopic, key: string): Promise<void> {
    const partition = this.#partition;
    this.#running = { key, stop: new AbortController() };
    const { signal } = this.#running.stop;
    try {
      await partition.log.writes.pending();
      if (signal.aborted) return;
      const truncate = cutAt?.[partition.partition];
      if (phase === 'cutting' && truncate !== undefined)
        await this.#truncateLog(partition, truncate, signal, lowestCuts?.[partition.partition]);
      if (phase === 'sealing') abortOpenTransactions(partition, mirrorId);
      await partition.log.flush();
      this.failure = undefined;
      if (!signal.aborted && (phase !== 'sealing' || openTransactions(partition).length === 0)) this.#doneKey = key;
    } catch (error) {
      if (!signal.aborted) this.failure = failureOf(error);
    } finally {
      this.#running = undefined;
    }
  }
}
