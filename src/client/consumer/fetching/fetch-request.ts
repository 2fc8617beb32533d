/** Builds fetch requests from the fields of a fetch session, and finds the partitions in a response. */

import type { BrokerId } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { RequestBody, ResponseBody } from '../../base/api-types.ts';
import { ISOLATION_LEVELS } from '../../cluster/list-offsets.ts';
import type { TopicInfo } from '../../cluster/metadata-cache.ts';
import type { FetchOptions } from './options.ts';
import type { ReadPosition } from './read-position.ts';

export type FetchBody = RequestBody<typeof fetch>;
export type FetchResponse = ResponseBody<typeof fetch>;
export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

/** The fields that a fetch session sets. */
export type SessionFields = Pick<FetchBody, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'>;

/** A partition to fetch, with the metadata of its topic. */
export interface FetchTarget {
  readonly position: ReadPosition;
  readonly topic: TopicInfo;
}

export type FetchLimits = Pick<FetchOptions, 'maxBytes' | 'partitionMaxBytes'>;

export interface PendingFetch {
  readonly broker: BrokerId;
  readonly isLongPoll: boolean;
  readonly targets: readonly FetchTarget[];
  readonly limits: FetchLimits;
  /** Until then, no other fetch goes to this broker. */
  readonly awaitedUntilMs: number;
}

/** The parts of a `FetchTarget` that a request needs. */
export interface SessionTarget {
  readonly position: Pick<ReadPosition, 'topic' | 'partition' | 'next'>;
  readonly topic: TopicInfo;
}

export function fetchBody(session: SessionFields, options: FetchOptions): FetchBody {
  // Avoid object spread, because V8 takes microseconds to add the remaining fields to a copy.
  return {
    sessionId: session.sessionId,
    sessionEpoch: session.sessionEpoch,
    topics: session.topics,
    forgottenTopicsData: session.forgottenTopicsData,
    maxWaitMs: options.maxWaitMs,
    minBytes: options.minBytes,
    maxBytes: options.maxBytes,
    isolationLevel: ISOLATION_LEVELS[options.isolation],
    rackId: options.rack,
  };
}

export function maxFetchVersion(targets: readonly SessionTarget[]): number {
  return targets.some(({ topic }) => topic.id === ZERO_UUID) ? fetch.before.topicIds : Infinity;
}

/**
 * Whether the brokers found no records for any partition. A throttled response is empty too, and so is one that names
 * another replica.
 */
export function hasNoRecords({ responses, throttleTimeMs }: FetchResponse): boolean {
  const isEmpty = ({ errorCode, records, preferredReadReplica }: PartitionResponse): boolean =>
    errorCode === ErrorCode.NONE && (records === null || records.length === 0) && preferredReadReplica < 0;
  return throttleTimeMs === 0 && responses.every(({ partitions }) => partitions.every(isEmpty));
}

/** The partitions of a response by topic and number. A session leaves out partitions without new records. */
export class FetchResponseIndex {
  readonly #byName = new Map<string, Map<number, PartitionResponse>>();
  readonly #byId = new Map<Uuid, Map<number, PartitionResponse>>();

  constructor(response: FetchResponse) {
    for (const { topic, topicId, partitions } of response.responses) {
      const [index, key] = topicId === ZERO_UUID ? [this.#byName, topic] : [this.#byId, topicId];
      const found = index.getOrInsertComputed(key, () => new Map());
      // A topic may occur several times, because a broker responds in the order of its partition rotation.
      for (const each of partitions) found.set(each.partitionIndex, each);
    }
  }

  get({ position, topic }: SessionTarget): PartitionResponse | undefined {
    const partitions = this.#byId.get(topic.id) ?? this.#byName.get(topic.name);
    return partitions?.get(position.partition);
  }
}
