/**
 * Fetches without a session. librdkafka and KafkaJS list all their partitions in every request, so each connection
 * caches those of its last request, and only partitions that have changed are read. librdkafka rotates the partition
 * order, which is why fields are compared rather than bytes. The response lists every partition, because the Java
 * consumer rejects it otherwise.
 */
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Connection } from '../../../connections/connection.ts';
import { sessionKey } from '../../../connections/session-slots.ts';
import {
  type FetchDependencies,
  type FetchedPartition,
  FetchedPartitions,
} from '../../../replication/reads/fetch-partitions.ts';
import type { StateLimit } from '../../../system/state-limits.ts';
import {
  type FetchContext,
  isSameFetch,
  NO_SESSION,
  PartitionsByTopic,
  partitionFetchOf,
  type RequestedTopic,
  requestedBytesOf,
} from './fetch-context.ts';

const MAX_PARTITIONS_PER_CONNECTION = 10_000;

export type FetchingConnection = Pick<Connection, 'state' | 'onClose'>;

/** The per-connection cache. */
interface Memory {
  fetch: SessionlessFetch | undefined;
  partitionCount: number;
  bytes: number;
  isClosed: boolean;
}

const MEMORY = sessionKey<Memory>('last fetch');

export class SessionlessFetches {
  readonly #dependencies: FetchDependencies;
  readonly #limit: StateLimit;
  #partitionCount = 0;

  constructor(dependencies: FetchDependencies, limit: StateLimit) {
    this.#limit = limit;
    this.#dependencies = dependencies;
  }

  /** The number of cached partitions across all connections. */
  get partitionCount(): number {
    return this.#partitionCount;
  }

  begin(topics: readonly RequestedTopic[], connection: FetchingConnection): FetchContext {
    const memory = connection.state.get(MEMORY) ?? this.#createMemory(connection);
    const fetch = this.#remembered(memory, topics) ?? new SessionlessFetch(this.#dependencies, { isKept: false });
    fetch.update(topics);
    return fetch;
  }

  /** Undefined if an earlier request of the connection still waits, or if the limits do not allow it. */
  #remembered(memory: Memory, topics: readonly RequestedTopic[]): SessionlessFetch | undefined {
    if (memory.isClosed || memory.fetch?.partitions.hasRequest === true) return undefined;
    let count = 0;
    for (const { partitions } of topics) count += partitions.length;
    const growth = requestedBytesOf(topics) - memory.bytes;
    if (count > MAX_PARTITIONS_PER_CONNECTION || (growth > 0 && !this.#limit.hasCapacity(growth, 'low'))) {
      this.#forget(memory);
      return undefined;
    }
    this.#limit.take(growth);
    memory.bytes += growth;
    this.#partitionCount += count - memory.partitionCount;
    memory.partitionCount = count;
    memory.fetch ??= new SessionlessFetch(this.#dependencies, { isKept: true });
    return memory.fetch;
  }

  #createMemory(connection: FetchingConnection): Memory {
    const memory: Memory = { fetch: undefined, partitionCount: 0, bytes: 0, isClosed: false };
    connection.state.set(MEMORY, memory);
    connection.onClose(() => {
      memory.isClosed = true;
      this.#forget(memory);
    });
    return memory;
  }

  #forget(memory: Memory): void {
    memory.fetch?.partitions.close();
    memory.fetch = undefined;
    this.#partitionCount -= memory.partitionCount;
    memory.partitionCount = 0;
    this.#limit.release(memory.bytes);
    memory.bytes = 0;
  }
}

class SessionlessFetch implements FetchContext {
  partitions: FetchedPartitions;
  readonly #isKept: boolean;
  readonly #dependencies: FetchDependencies;
  #byTopic = new PartitionsByTopic();
  /** In the order of the request. */
  #requested: FetchedPartition[] = [];
  #requestCount = 0;

  constructor(dependencies: FetchDependencies, { isKept }: { readonly isKept: boolean }) {
    this.#dependencies = dependencies;
    this.partitions = new FetchedPartitions(dependencies);
    this.#isKept = isKept;
  }

  update(topics: readonly RequestedTopic[]): void {
    const { partitions } = this;
    const requestNumber = ++this.#requestCount;
    const before = this.#requested;
    this.#requested = [];
    for (const topic of topics) {
      const ofTopic = this.#byTopic.of(topic);
      for (const requested of topic.partitions) {
        let partition = ofTopic?.get(requested.partition);
        // A partition that the request contains twice is read twice.
        if (partition === undefined || partition.lastRequest === requestNumber) {
          partition = partitions.add(partitionFetchOf(topic, requested));
          if (this.#isKept) this.#byTopic.add(partition);
        } else if (!isSameFetch(partition.fetch, topic, requested)) {
          partitions.move(partition, partitionFetchOf(topic, requested));
        }
        partition.lastRequest = requestNumber;
        partitions.readLast(partition);
        this.#requested.push(partition);
      }
    }
    if (partitions.size === this.#requested.length) return;
    for (const partition of before) {
      if (partition.lastRequest === requestNumber) continue;
      partitions.remove(partition);
      this.#byTopic.delete(partition);
    }
  }

  included(): readonly FetchedPartition[] {
    return this.#requested;
  }

  finish(): number {
    // Do not cache failed partitions, because the name of a nonexistent topic can be arbitrarily long.
    if (!this.#isKept || this.partitions.active.some(hasFailed)) this.#beginAgain();
    return NO_SESSION;
  }

  abandon(): number {
    this.partitions.discard();
    this.#beginAgain();
    return NO_SESSION;
  }

  #beginAgain(): void {
    this.partitions.close();
    if (!this.#isKept) return;
    this.partitions = new FetchedPartitions(this.#dependencies);
    this.#byTopic = new PartitionsByTopic();
    this.#requested = [];
  }
}

function hasFailed({ result }: FetchedPartition): boolean {
  return result?.errorCode !== ErrorCode.NONE;
}
