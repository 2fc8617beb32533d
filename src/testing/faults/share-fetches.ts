/** A ShareFetch names only the partitions that are new in its session. A fault for a partition must know the others too. */

import type { Uuid } from '../../common/base/uuid.ts';
import type { ShareFetchRequest } from '../../common/protocol/apis/share-fetch.ts';
import type { DecodedRequest } from '../../server/broker/requests/dispatch.ts';
import type { Connection } from '../../server/connections/connection.ts';
import type { Values } from './split-request.ts';

type Session = Map<Uuid, Set<number>>;

const FINAL_EPOCH = -1;

export class ShareFetches {
  /** The partitions as the client knows them, by member id. A session ends with its connection. */
  readonly #sessions = new WeakMap<Connection, Map<string | null, Session>>();
  /** The sessions from which the last request may have withheld partitions. */
  readonly #incomplete = new WeakSet<Session>();

  /** Must see every ShareFetch. Returns it with all partitions of its session while there are faults, and once afterwards. */
  complete({ connection, body }: DecodedRequest, hasFaults: boolean): Values {
    const request = body as ShareFetchRequest;
    const { memberId, shareSessionEpoch } = request;
    const sessions = this.#sessions.get(connection) ?? new Map<string | null, Session>();
    this.#sessions.set(connection, sessions);
    if (shareSessionEpoch <= 0) sessions.delete(memberId);
    if (shareSessionEpoch === FINAL_EPOCH) return request;
    const session: Session = sessions.get(memberId) ?? new Map();
    sessions.set(memberId, session);
    for (const { topicId, partitions } of request.topics) {
      session.set(
        topicId,
        new Set([...(session.get(topicId) ?? []), ...partitions.map((each) => each.partitionIndex)]),
      );
    }
    for (const { topicId, partitions } of request.forgottenTopicsData) {
      for (const partition of partitions) session.get(topicId)?.delete(partition);
    }
    if (hasFaults) this.#incomplete.add(session);
    else if (!this.#incomplete.delete(session)) return request;
    const topics = [...session].flatMap(([topicId, indexes]) => {
      const named = request.topics.flatMap((each) => (each.topicId === topicId ? each.partitions : []));
      const others = [...indexes]
        .filter((index) => !named.some(({ partitionIndex }) => partitionIndex === index))
        .map((partitionIndex) => ({
          partitionIndex,
          partitionMaxBytes: 0,
          acknowledgementBatches: [],
          heldOffsets: null,
        }));
      return named.length + others.length === 0 ? [] : [{ topicId, partitions: [...named, ...others] }];
    });
    return { ...request, topics };
  }
}

/** Takes the failed partitions out of the broker's session, so that it acquires none of their records. */
export function withholding(rest: Values, failed: Values): Values {
  const { shareSessionEpoch, forgottenTopicsData } = rest as ShareFetchRequest;
  if (shareSessionEpoch <= 0) return rest;
  const withheld = (failed as ShareFetchRequest).topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map(({ partitionIndex }) => partitionIndex),
  }));
  return { ...rest, forgottenTopicsData: [...forgottenTopicsData, ...withheld] };
}
