/**
 * A fetch session with one broker (KIP-227). The broker remembers the partitions of a session, so that a request
 * lists only changes, and a response only partitions with new records. This class does no I/O.
 */
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { FetchBody, SessionFields, SessionTarget } from './fetch-request.ts';

type Partition = FetchBody['topics'][number]['partitions'][number];

interface SessionPartition extends TopicPartition {
  readonly topicId: Uuid;
  readonly fields: Partition;
}

const NEW_SESSION = 0;
const FINAL_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;

export class FetchSession {
  #id = 0;
  #epoch = NEW_SESSION;
  #usesTopicIds = true;
  #partitions: ReadonlyMap<string, SessionPartition> = new Map();

  /** Fields of the next request, which fetches exactly these partitions. */
  request(targets: readonly SessionTarget[], partitionMaxBytes: number): SessionFields {
    const usesTopicIds = targets.every(({ topic }) => topic.id !== ZERO_UUID);
    // All requests of a session identify topics the same way, by name or by id.
    if (usesTopicIds !== this.#usesTopicIds) this.#reset();
    this.#usesTopicIds = usesTopicIds;
    const next = new Map(targets.map((each) => [nameOf(each), toSessionPartition(each, partitionMaxBytes)]));
    const before = this.#epoch === NEW_SESSION ? new Map<string, SessionPartition>() : this.#partitions;
    const changed = [...next].filter(([name, each]) => !isSame(before.get(name), each)).map(([, each]) => each);
    const forgotten = [...before].filter(([name, each]) => next.get(name)?.topicId !== each.topicId);
    this.#partitions = next;
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: byTopic(changed, ({ fields }) => fields),
      forgottenTopicsData: byTopic(
        forgotten.map(([, each]) => each),
        ({ partition }) => partition,
      ),
    };
  }

  /** Whether the last request fetches this partition at this offset. */
  has(target: SessionTarget): boolean {
    const known = this.#partitions.get(nameOf(target));
    return known?.topicId === target.topic.id && known.fields.fetchOffset === target.position.next;
  }

  /**
   * Updates the session from a response. Returns true if the broker does not accept the session, and the next request
   * opens a new one.
   */
  onResponse({ errorCode, sessionId }: { readonly errorCode: number; readonly sessionId: number }): boolean {
    if (errorCode === ErrorCode.NONE) {
      this.#id = sessionId;
      this.#epoch = sessionId === 0 ? NEW_SESSION : this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
      return false;
    }
    this.onFailure();
    if (errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#id = 0;
    return (
      errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND ||
      errorCode === ErrorCode.INVALID_FETCH_SESSION_EPOCH ||
      errorCode === ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR
    );
  }

  /**
   * Without a response it is unknown which partitions the broker remembers, so the next request replaces the session.
   */
  onFailure(): void {
    this.#epoch = NEW_SESSION;
  }

  /** Fields of the request that closes the session; undefined if there is none. */
  close(): SessionFields | undefined {
    const sessionId = this.#id;
    this.#id = 0;
    this.#reset();
    if (sessionId === 0) return undefined;
    return { sessionId, sessionEpoch: FINAL_EPOCH, topics: [], forgottenTopicsData: [] };
  }

  #reset(): void {
    this.#epoch = NEW_SESSION;
    this.#partitions = new Map();
  }
}

/** Fields of a request that neither uses nor opens a session. */
export function withoutSession(targets: readonly SessionTarget[], partitionMaxBytes: number): SessionFields {
  const partitions = targets.map((each) => toSessionPartition(each, partitionMaxBytes));
  const topics = byTopic(partitions, ({ fields }) => fields);
  return { sessionId: 0, sessionEpoch: FINAL_EPOCH, topics, forgottenTopicsData: [] };
}

function nameOf({ position }: SessionTarget): string {
  return partitionName(position.topic, position.partition);
}

function toSessionPartition({ position, topic }: SessionTarget, partitionMaxBytes: number): SessionPartition {
  const fields = {
    partition: position.partition,
    currentLeaderEpoch: topic.partitions[position.partition]!.leaderEpoch,
    fetchOffset: position.next,
    partitionMaxBytes,
  };
  return { topic: topic.name, topicId: topic.id, partition: position.partition, fields };
}

function isSame(left: SessionPartition | undefined, right: SessionPartition): boolean {
  return (
    left !== undefined &&
    left.topicId === right.topicId &&
    left.fields.fetchOffset === right.fields.fetchOffset &&
    left.fields.partitionMaxBytes === right.fields.partitionMaxBytes &&
    left.fields.currentLeaderEpoch === right.fields.currentLeaderEpoch
  );
}

function byTopic<P>(entries: readonly SessionPartition[], partition: (entry: SessionPartition) => P) {
  const topics = new Map<Uuid, { topic: string; topicId: Uuid; partitions: P[] }>();
  for (const entry of entries) {
    const key = `${entry.topicId}/${entry.topic}`;
    const topic = topics.getOrInsertComputed(key, () => ({
      topic: entry.topic,
      topicId: entry.topicId,
      partitions: [],
    }));
    topic.partitions.push(partition(entry));
  }
  return [...topics.values()];
}
