import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { FileRegion } from '../../base/file-region.ts';
import { seededRandom } from '../../base/random.ts';
import { SimulatedClock } from '../../base/simulated-clock.test-support.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import type { PartitionFetch, ReadResult } from '../../replication/partition-fetch.ts';
import { FetchSessions, type SessionRequest } from './fetch-sessions.ts';

const clock = new SimulatedClock();
const RECORDS = { length: 10 } as FileRegion;

function createSessions(maxSessions = 10): FetchSessions {
  return new FetchSessions({ maxSessions }, { clock, random: seededRandom(7) });
}

function fetchOf(topic: string, offset = 0): PartitionFetch {
  return {
    topic,
    topicId: ZERO_UUID,
    partition: 0,
    offset,
    maxBytes: 1024,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
  };
}

function request(parts: Partial<SessionRequest>): SessionRequest {
  const full = { sessionId: 0, sessionEpoch: 0, usesTopicIds: false, isFollower: false, partitions: [], forgotten: [] };
  return { ...full, ...parts };
}

function result(parts: Partial<ReadResult> = {}): ReadResult {
  return {
    errorCode: ErrorCode.NONE,
    highWatermark: 0,
    lastStableOffset: 0,
    logStartOffset: 0,
    records: undefined,
    abortedTransactions: null,
    divergingEpoch: undefined,
    preferredReadReplica: -1,
    ...parts,
  };
}

function open(sessions: FetchSessions, partitions: readonly PartitionFetch[]): number {
  return sessions.begin(request({ partitions })).finish(partitions.map(() => result())).sessionId;
}

describe('fetch sessions', () => {
  it('do not open a session for the final epoch', () => {
    const sessions = createSessions();
    const context = sessions.begin(request({ sessionEpoch: -1, partitions: [fetchOf('a')] }));
    assert.equal(context.finish([result()]).sessionId, 0);
    assert.equal(sessions.size, 0);
  });

  it('remember partitions, and include only changed ones in responses', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a'), fetchOf('b')]);
    const context = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    assert.deepEqual(
      context.partitions.map(({ topic }) => topic),
      ['a', 'b'],
    );
    assert.deepEqual(context.finish([result(), result({ highWatermark: 5 })]).included, [false, true]);
    const unchanged = sessions.begin(request({ sessionId, sessionEpoch: 2 }));
    assert.deepEqual(unchanged.finish([result(), result({ highWatermark: 5 })]).included, [false, false]);
  });

  it('apply changed, added and forgotten partitions', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a'), fetchOf('b')]);
    const context = sessions.begin(
      request({
        sessionId,
        sessionEpoch: 1,
        partitions: [fetchOf('a', 9), fetchOf('c')],
        forgotten: [{ topic: 'b', topicId: ZERO_UUID, partitions: [0] }],
      }),
    );
    assert.deepEqual(
      context.partitions.map(({ topic, offset }) => [topic, offset]),
      [
        ['a', 9],
        ['c', 0],
      ],
    );
  });

  it('read a partition last after a response with its records', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a'), fetchOf('b')]);
    sessions.begin(request({ sessionId, sessionEpoch: 1 })).finish([result({ records: RECORDS }), result()]);
    const next = sessions.begin(request({ sessionId, sessionEpoch: 2 }));
    assert.deepEqual(
      next.partitions.map(({ topic }) => topic),
      ['b', 'a'],
    );
  });

  it('include a partition again after an error', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a')]);
    const failed = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    assert.deepEqual(failed.finish([result({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR })]).included, [true]);
    const recovered = sessions.begin(request({ sessionId, sessionEpoch: 2 }));
    assert.deepEqual(recovered.finish([result()]).included, [true]);
  });

  it('send the high watermark again after a diverging epoch, because the follower ignored it', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a', 9)]);
    const diverging = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    const divergingEpoch = { epoch: 1, endOffset: 5 };
    assert.deepEqual(diverging.finish([result({ highWatermark: 5, divergingEpoch })]).included, [true]);
    const truncated = sessions.begin(request({ sessionId, sessionEpoch: 2, partitions: [fetchOf('a', 5)] }));
    assert.deepEqual(truncated.finish([result({ highWatermark: 5 })]).included, [true]);
    const again = sessions.begin(request({ sessionId, sessionEpoch: 3 }));
    assert.deepEqual(again.finish([result({ highWatermark: 5 })]).included, [false]);
  });

  it('send the high watermark again if the fetch is for another leader epoch', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a', 5)]);
    const first = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    assert.deepEqual(first.finish([result({ highWatermark: 5 })]).included, [true]);
    const sameEpoch = sessions.begin(request({ sessionId, sessionEpoch: 2, partitions: [fetchOf('a', 5)] }));
    assert.deepEqual(sameEpoch.finish([result({ highWatermark: 5 })]).included, [false]);
    const partitions = [{ ...fetchOf('a', 5), currentLeaderEpoch: 8 }];
    const laterEpoch = sessions.begin(request({ sessionId, sessionEpoch: 3, partitions }));
    assert.deepEqual(laterEpoch.finish([result({ highWatermark: 5 })]).included, [true]);
  });

  it('assume that a client ignores a response if it has fetched the partition again in the meantime', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a', 5)]);
    const waiting = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    const later = sessions.begin(request({ sessionId, sessionEpoch: 2, partitions: [fetchOf('a', 5)] }));
    const failed = result({ errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH, highWatermark: -1, logStartOffset: -1 });
    assert.deepEqual(later.finish([failed]).included, [true]);
    assert.deepEqual(waiting.finish([result({ highWatermark: 5 })]).included, [true]);
    const again = sessions.begin(request({ sessionId, sessionEpoch: 3 }));
    assert.deepEqual(again.finish([result({ highWatermark: 5 })]).included, [true]);
  });

  it('include a preferred read replica in every response', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a')]);
    for (const sessionEpoch of [1, 2]) {
      const context = sessions.begin(request({ sessionId, sessionEpoch }));
      assert.deepEqual(context.finish([result({ preferredReadReplica: 2 })]).included, [true]);
    }
  });

  it('reject an unknown session, a wrong epoch, and a change between topic names and ids', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a')]);
    const errorOf = (parts: Partial<SessionRequest>) => sessions.begin(request(parts)).errorCode;
    assert.equal(errorOf({ sessionId: sessionId + 1, sessionEpoch: 1 }), ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    assert.equal(errorOf({ sessionId, sessionEpoch: 2 }), ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    assert.equal(errorOf({ sessionId, sessionEpoch: 1, usesTopicIds: true }), ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
  });

  it('close when the client forgets their last partition', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a')]);
    const forgotten = [{ topic: 'a', topicId: ZERO_UUID, partitions: [0] }];
    const context = sessions.begin(request({ sessionId, sessionEpoch: 1, forgotten }));
    assert.equal(context.finish([]).sessionId, 0);
    assert.equal(sessions.size, 0);
  });

  it('open no session in a full cache, unless one was unused for two minutes', () => {
    const sessions = createSessions(2);
    open(sessions, [fetchOf('a')]);
    open(sessions, [fetchOf('b')]);
    assert.equal(open(sessions, [fetchOf('c')]), 0);
    clock.advance(121_000);
    assert.notEqual(open(sessions, [fetchOf('c')]), 0);
    assert.equal(sessions.size, 2);
  });

  it('evict a consumer session for a follower, but not the reverse', () => {
    const sessions = createSessions(1);
    const consumerSession = open(sessions, [fetchOf('a')]);
    const follower = sessions.begin(request({ isFollower: true, partitions: [fetchOf('a')] }));
    assert.notEqual(follower.finish([result()]).sessionId, 0);
    const evicted = sessions.begin(request({ sessionId: consumerSession, sessionEpoch: 1 }));
    assert.equal(evicted.errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    assert.equal(open(sessions, [fetchOf('b')]), 0);
    clock.advance(1_000_000);
    assert.notEqual(open(sessions, [fetchOf('b')]), 0, 'the follower session is idle');
  });

  it('complete a waiting fetch when the next request of the session arrives', () => {
    const sessions = createSessions();
    const sessionId = open(sessions, [fetchOf('a')]);
    const first = sessions.begin(request({ sessionId, sessionEpoch: 1 }));
    let requests = 0;
    first.earlyCompletion.onRequest(() => requests++);
    const second = sessions.begin(request({ sessionId, sessionEpoch: 2, partitions: [fetchOf('b')] }));
    assert.equal(requests, 1);
    assert.equal(first.earlyCompletion.isRequested, true);
    assert.equal(second.earlyCompletion.isRequested, false);
    assert.equal(second.partitions.length, 2);
    assert.deepEqual(first.finish([result()]).included, [false]);
  });
});
