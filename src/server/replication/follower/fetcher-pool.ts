import { assert } from '../../../common/base/assert.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Partition } from '../partition.ts';
import type { FetcherDependencies } from './fetcher-dependencies.ts';
import { ReplicaFetcher } from './replica-fetcher.ts';
import { Truncations } from './truncations.ts';

export interface FetcherPoolDependencies extends FetcherDependencies {
  /** num.replica.fetchers */
  readonly fetchersPerLeader: () => number;
}

/** Assigns the partitions that this broker follows to fetchers. There are one or more fetchers for each leader. */
export class FetcherPool {
  readonly #dependencies: FetcherPoolDependencies;
  /** By leader and fetcher number. */
  readonly #fetchers = new Map<string, ReplicaFetcher>();
  readonly #assignments = new Map<Partition, ReplicaFetcher>();
  readonly #truncations: Truncations;
  #isStopped = false;

  constructor(dependencies: FetcherPoolDependencies) {
    this.#dependencies = dependencies;
    this.#truncations = new Truncations(dependencies.clock);
  }

  /** Fetches the partition from its current leader. Stops fetching it if it has none. */
  follow(partition: Partition): void {
    assert(!partition.isLeader, 'a leader does not fetch');
    const { leader } = partition.state;
    if (this.#isStopped || leader < 0) {
      this.unfollow(partition);
      return;
    }
    const fetcher = this.#fetcherFor(leader, partition);
    if (this.#assignments.get(partition) !== fetcher) this.unfollow(partition);
    this.#assignments.set(partition, fetcher);
    fetcher.add(partition);
  }

  unfollow(partition: Partition): void {
    const fetcher = this.#assignments.get(partition);
    if (fetcher === undefined) return;
    this.#assignments.delete(partition);
    fetcher.remove(partition);
    if (!fetcher.isIdle) return;
    fetcher.stop();
    for (const [key, known] of this.#fetchers) if (known === fetcher) this.#fetchers.delete(key);
  }

  /** Call this after `fetchersPerLeader` has changed. */
  reassign(): void {
    for (const partition of [...this.#assignments.keys()]) this.follow(partition);
  }

  stop(): void {
    this.#isStopped = true;
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
    this.#fetchers.clear();
    this.#assignments.clear();
  }

  #fetcherFor(leader: BrokerId, partition: Partition): ReplicaFetcher {
    const key = `${leader}/${fetcherNumber(partition, this.#dependencies.fetchersPerLeader())}`;
    return this.#fetchers.getOrInsertComputed(
      key,
      () => new ReplicaFetcher(leader, this.#dependencies, this.#truncations),
    );
  }
}

/** Spreads the partitions of a topic over the fetchers. */
function fetcherNumber({ topic, partition }: Partition, count: number): number {
  if (count <= 1) return 0;
  let hash = partition;
  for (let index = 0; index < topic.length; index++) hash = (31 * hash + topic.charCodeAt(index)) >>> 0;
  return hash % count;
}
