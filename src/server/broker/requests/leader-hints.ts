import type { BrokerId, LeaderEpoch } from '../../../common/base/units.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { brokersOf } from '../membership/cluster-view.ts';

export interface CurrentLeader {
  readonly leaderId: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

export interface NodeEndpoint {
  readonly nodeId: BrokerId;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/**
 * The current leaders and their endpoints in one response (KIP-951). A client that sent its request to the wrong broker can then
 * continue without a Metadata request.
 */
export class LeaderHints {
  readonly #image: MetadataImage;
  readonly #listenerName: string;
  readonly #leaders = new Set<BrokerId>();

  constructor(image: MetadataImage, listenerName: string) {
    this.#image = image;
    this.#listenerName = listenerName;
  }

  /** Returns undefined if the partition does not exist. */
  leaderOf(topic: string, partition: number): CurrentLeader | undefined {
    const known = this.#image.topics.byName.get(topic)?.partitions[partition];
    if (known === undefined) return undefined;
    this.#leaders.add(known.leader);
    return { leaderId: known.leader, leaderEpoch: known.leaderEpoch };
  }

  /** Returns the endpoints of all leaders that `leaderOf` has returned. */
  endpoints(): NodeEndpoint[] {
    if (this.#leaders.size === 0) return [];
    return brokersOf(this.#image, this.#listenerName)
      .filter(({ id }) => this.#leaders.has(id))
      .map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack }));
  }
}
