/**
 * The partitions of one log directory whose pending change has failed. Their files stay as a crash would have left them, so
 * nothing may change them until the next start: neither the log, nor its copy, nor a new log with its name.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { partitionName } from '../../../common/base/units.ts';
import { parsePartitionDirectory } from '../log/log-files.ts';

export interface PartitionListener {
  /** Whether the other logs can continue after this error. */
  survives(error: Error, partition: string): boolean;
  onFailure(error: Error, partition: string): void;
}

export class FailedPartitions {
  /** The number of failed partitions whose logs are not offline yet. */
  stillOnlineCount = 0;
  readonly #root: string;
  readonly #listener: PartitionListener | undefined;
  readonly #clock: Clock;
  /** By partition name. */
  readonly #errors = new Map<string, Error>();

  constructor(root: string, listener: PartitionListener | undefined, clock: Clock) {
    this.#root = root;
    this.#listener = listener;
    this.#clock = clock;
  }

  errorOf(path: string | undefined): Error | undefined {
    return this.#errors.size === 0 ? undefined : this.#errors.get(this.#partitionOf(path) ?? '');
  }

  /** Returns false if the error concerns the whole directory. */
  add(path: string | undefined, error: Error): boolean {
    const partition = this.#partitionOf(path);
    if (partition === undefined || this.#listener?.survives(error, partition) !== true) return false;
    this.#errors.set(partition, error);
    this.stillOnlineCount++;
    // Later, because the log may be in the middle of another change.
    this.#clock.afterTurn(() => {
      this.#listener!.onFailure(error, partition);
      this.stillOnlineCount--;
    });
    return true;
  }

  #partitionOf(path: string | undefined): string | undefined {
    const [folder = ''] = path?.slice(this.#root.length + 1).split(/[/\\]/, 1) ?? [];
    const id = parsePartitionDirectory(folder)?.partition;
    return id && partitionName(id.topic, id.partition);
  }
}
