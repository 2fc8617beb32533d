/** Finds the high watermarks of partitions, wherever they are led. */
import type { BrokerId, Offset } from '../../base/units.ts';
import type { TopicImage } from '../../metadata/image.ts';
import { listOffsets } from '../../protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { ListOffsetsTimestamp } from '../../replication/offset-lookup.ts';
import type { BrokerServices } from '../services.ts';

const CONSUMER_REPLICA_ID = -1;
const NO_LEADER = -1;
const TIMEOUT_MS = 5000;

export interface EndOffset {
  readonly errorCode: ErrorCode;
  readonly offset: Offset;
}

/** By topic name and partition. */
type Results = Map<string, Map<number, EndOffset>>;

const failed = (errorCode: ErrorCode): EndOffset => ({ errorCode, offset: -1 });

/** The questions of one turn of the event loop share one request to each leader. */
export class EndOffsets {
  readonly #services: Pick<BrokerServices, 'brokerId' | 'clock' | 'nodes' | 'replicas'>;
  readonly #unsent = new Map<BrokerId, { readonly results: Results; readonly done: Promise<void> }>();

  constructor(services: BrokerServices) {
    this.#services = services;
  }

  /** Never rejects. */
  async of({ name, partitions }: TopicImage, partition: number): Promise<EndOffset> {
    const leader = partitions[partition]?.leader ?? NO_LEADER;
    if (leader === NO_LEADER) return failed(ErrorCode.LEADER_NOT_AVAILABLE);
    if (leader === this.#services.brokerId) return this.#local(name, partition);
    const { results, done } = this.#unsent.get(leader) ?? this.#begin(leader);
    results.set(name, (results.get(name) ?? new Map()).set(partition, failed(ErrorCode.NETWORK_EXCEPTION)));
    await done;
    return results.get(name)!.get(partition)!;
  }

  async #local(topic: string, partition: number): Promise<EndOffset> {
    const found = this.#services.replicas.find(topic, partition);
    if (typeof found === 'number') return failed(found);
    const epochError = found.checkLeaderEpoch(-1, { allowsFollowers: false });
    if (epochError !== ErrorCode.NONE) return failed(epochError);
    const outcome = await found.lookUpOffset(ListOffsetsTimestamp.latest, 'read_uncommitted');
    return typeof outcome === 'number' ? failed(outcome) : { errorCode: ErrorCode.NONE, offset: outcome.offset };
  }

  #begin(leader: BrokerId) {
    const results: Results = new Map();
    const turn = new Promise<void>((resolve) => this.#services.clock.afterTurn(resolve));
    const batch = { results, done: turn.then(() => this.#send(leader, results)) };
    this.#unsent.set(leader, batch);
    return batch;
  }

  async #send(leader: BrokerId, results: Results): Promise<void> {
    this.#unsent.delete(leader);
    const topics = Array.from(results, ([name, partitions]) => ({
      name,
      partitions: Array.from(partitions.keys(), (partitionIndex) => ({
        partitionIndex,
        timestamp: ListOffsetsTimestamp.latest,
      })),
    }));
    const body = { replicaId: CONSUMER_REPLICA_ID, topics, timeoutMs: TIMEOUT_MS };
    // If the leader does not respond, the results keep their error.
    const response = await this.#services.nodes.brokers
      .request(leader, listOffsets, body, { lane: 'endOffsets', timeoutMs: TIMEOUT_MS })
      .catch(() => undefined);
    for (const { name, partitions } of response?.topics ?? []) {
      for (const { partitionIndex, errorCode, offset } of partitions) {
        results.get(name)?.set(partitionIndex, { errorCode: errorCode as ErrorCode, offset });
      }
    }
  }
}
