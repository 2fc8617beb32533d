import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { seededRandom } from '../../../../common/base/random.ts';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { SessionSlots } from '../../../connections/session-slots.ts';
import type { PartitionFetch, ReadResult } from '../../../replication/reads/partition-fetch.ts';
import type { ReadableListener } from '../../../replication/reads/partition-reader.ts';
import type { ServedPartition } from '../../../replication/served-partition.ts';
import type { RequestedTopic } from './fetch-context.ts';
import { FetchSessions, type SessionRequest } from './fetch-sessions.ts';

const RECORDS = Buffer.alloc(10);
const NEVER = { cancelled: false, stopping: false, onCancel: () => () => undefined };

function at(topic: string, fetchOffset = 0, currentLeaderEpoch = -1): RequestedTopic {
  const unknown = { lastFetchedEpoch: -1, logStartOffset: -1, replicaDirectoryId: ZERO_UUID, highWatermark: -1 };
  const partitions = [{ partition: 0, fetchOffset, currentLeaderEpoch, partitionMaxBytes: 1024, ...unknown }];
  return { topic, topicId: ZERO_UUID, partitions };
}

const forget = (topic: string) => [{ topic, topicId: ZERO_UUID, partitions: [0] }];

/** The only partition of a topic. It gives the result that the test sets. */
class FixedPartition {
  readonly listeners = new Set<ReadableListener>();
  readonly reads: PartitionFetch[] = [];
  loading: Promise<void> | undefined;
  #parts: Partial<ReadResult> = {};

  set(parts: Partial<ReadResult>): void {
    this.#parts = parts;
    for (const listener of this.listeners) listener(parts.records?.length ?? 0);
  }

  readonly reader = this;
  readonly log = this;
  warm = () => this.loading;
  isIdleAt = () => true;

  onReadable(listener: ReadableListener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  read(fetch: PartitionFetch): ReadResult {
    this.reads.push(fetch);
    const offsets = { highWatermark: 0, lastStableOffset: 0, logStartOffset: 0, preferredReadReplica: -1 };
    const nothing = { records: undefined, abortedTransactions: null, divergingEpoch: undefined };
    return { errorCode: ErrorCode.NONE, ...offsets, ...nothing, ...this.#parts };
  }
}

interface Sent extends Partial<SessionRequest> {
  readonly usesTopicIds?: boolean;
  readonly isFollower?: boolean;
  readonly maxWaitMs?: number;
  readonly isThrottled?: boolean;
}

/** `topics` is undefined while the request waits. */
interface Response {
  errorCode: ErrorCode;
  sessionId: number;
  topics?: string[];
}

function setUp(maxSessions = 10) {
  const clock = new SimulatedClock();
  const sessions = new FetchSessions({ maxSessions }, { clock, random: seededRandom(7) });
  const partitions = { a: new FixedPartition(), b: new FixedPartition(), c: new FixedPartition() };
  const closeListeners: (() => void)[] = [];
  const connection = { state: new SessionSlots(), onClose: (listener: () => void) => closeListeners.push(listener) };
  const send = ({ usesTopicIds = false, isFollower = false, maxWaitMs = 0, isThrottled, ...parts }: Sent): Response => {
    const request = { sessionId: 0, sessionEpoch: 0, topics: [], forgottenTopicsData: [], ...parts };
    const context = sessions.begin(request, { usesTopicIds, isFollower, connection });
    if (typeof context === 'number') return { errorCode: context, sessionId: 0 };
    const response: Response = { errorCode: ErrorCode.NONE, sessionId: 0 };
    context.partitions.read({
      params: { minBytes: 1, maxBytes: 1024, maxWaitMs, isolation: 'read_uncommitted' },
      cancellation: NEVER,
      access: NEVER,
      findPartition: ({ topic }) => partitions[topic as 'a'] as unknown as ServedPartition,
      complete() {
        const included = isThrottled ? [] : context.included();
        response.topics = included.map(({ fetch }) => fetch.topic);
        response.sessionId = isThrottled ? context.abandon() : context.finish(included);
      },
      fail: assert.ifError,
    });
    return response;
  };
  /** Returns a function that sends the next request of the session. */
  const open = (...topics: RequestedTopic[]) => {
    const { sessionId } = send({ topics });
    let sessionEpoch = 1;
    return Object.assign((parts: Sent = {}) => send({ sessionId, sessionEpoch: sessionEpoch++, ...parts }), {
      sessionId,
    });
  };
  const close = (): void => {
    for (const listener of closeListeners) listener();
  };
  return { ...partitions, clock, sessions, send, open, close };
}

describe('fetch sessions', () => {
  it('do not open a session for the final epoch', () => {
    const { send, sessions } = setUp();
    assert.equal(send({ sessionEpoch: -1, topics: [at('a')] }).sessionId, 0);
    assert.equal(sessions.size, 0);
  });

  it('cache partitions, and read and include only changed ones', () => {
    const { a, b, open } = setUp();
    const next = open(at('a'), at('b'));
    b.set({ highWatermark: 5 });
    assert.deepEqual(next().topics, ['b']);
    assert.deepEqual(next().topics, []);
    assert.equal(a.reads.length, 1);
  });

  it('apply changed, added and forgotten partitions', () => {
    const { a, b, open } = setUp();
    const next = open(at('a'), at('b'));
    b.set({ highWatermark: 5 });
    assert.deepEqual(next({ topics: [at('a', 9), at('c')], forgottenTopicsData: forget('b') }).topics, ['c']);
    assert.equal(a.reads.at(-1)!.offset, 9);
    assert.equal(b.listeners.size, 0);
  });

  it('move a partition to the end of the read order after returning its records', () => {
    const { a, b, open } = setUp();
    const next = open(at('a'), at('b'));
    a.set({ records: RECORDS });
    next();
    b.set({ records: RECORDS });
    assert.deepEqual(next().topics, ['b', 'a']);
  });

  it('include a partition again after an error', () => {
    const { a, open } = setUp();
    const next = open(at('a'));
    a.set({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR });
    assert.deepEqual(next().topics, ['a']);
    a.set({});
    assert.deepEqual(next().topics, ['a']);
  });

  it('send the high watermark again after a diverging epoch, because the follower ignored it', () => {
    const { a, open } = setUp();
    const next = open(at('a', 9));
    a.set({ highWatermark: 5, divergingEpoch: { epoch: 1, endOffset: 5 } });
    assert.deepEqual(next().topics, ['a']);
    a.set({ highWatermark: 5 });
    assert.deepEqual(next({ topics: [at('a', 5)] }).topics, ['a']);
    assert.deepEqual(next().topics, []);
  });

  it('send the high watermark again if the fetch is for another leader epoch', () => {
    const next = setUp().open(at('a'));
    assert.deepEqual(next({ topics: [at('a')] }).topics, []);
    assert.deepEqual(next({ topics: [at('a', 0, 8)] }).topics, ['a']);
  });

  it('include the partition updates omitted from a throttled response in the next response', () => {
    const { a, open } = setUp();
    const next = open(at('a', 5));
    a.set({ highWatermark: 5 });
    assert.equal(next({ isThrottled: true }).sessionId, next.sessionId);
    assert.deepEqual(next().topics, ['a']);
  });

  it('resend a partition update if a new fetch supersedes the pending fetch that carried it', () => {
    const { a, open } = setUp();
    const next = open(at('a', 5));
    const waiting = next({ maxWaitMs: 500 });
    a.set({ highWatermark: 5 });
    assert.deepEqual(next({ topics: [at('a', 5)] }).topics, ['a']);
    assert.deepEqual(waiting.topics, ['a']);
  });

  it('include a preferred read replica in every response', () => {
    const { a, open } = setUp();
    const next = open(at('a'));
    a.set({ preferredReadReplica: 2 });
    assert.deepEqual([next().topics, next().topics], [['a'], ['a']]);
  });

  it('reject an unknown session, a wrong epoch, and a change between topic names and ids', () => {
    const { send, open } = setUp();
    const { sessionId } = open(at('a'));
    assert.equal(send({ sessionId: sessionId + 1, sessionEpoch: 1 }).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    assert.equal(send({ sessionId, sessionEpoch: 2 }).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    const { errorCode } = send({ sessionId, sessionEpoch: 1, usesTopicIds: true });
    assert.equal(errorCode, ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
  });

  it('close when the client forgets their last partition', () => {
    const { open, sessions } = setUp();
    assert.equal(open(at('a'))({ forgottenTopicsData: forget('a') }).sessionId, 0);
    assert.equal(sessions.size, 0);
  });

  it('open no session in a full cache, unless one was unused for two minutes', () => {
    const { a, c, clock, open, sessions } = setUp(2);
    open(at('a'));
    open(at('b'));
    assert.equal(open(at('c')).sessionId, 0);
    assert.equal(c.listeners.size, 0);
    clock.advance(121_000);
    assert.notEqual(open(at('c')).sessionId, 0);
    assert.equal(sessions.size, 2);
    assert.equal(a.listeners.size, 0);
  });

  it('evict a consumer session for a follower, but not the reverse', () => {
    const { clock, open, send } = setUp(1);
    const consumer = open(at('a'));
    assert.notEqual(send({ isFollower: true, topics: [at('a')] }).sessionId, 0);
    assert.equal(consumer().errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    assert.equal(open(at('b')).sessionId, 0);
    clock.advance(1_000_000);
    assert.notEqual(open(at('b')).sessionId, 0, 'the follower session is idle');
  });

  it('complete a waiting fetch when the next request of the session arrives', () => {
    const next = setUp().open(at('a'));
    const first = next({ maxWaitMs: 500 });
    assert.equal(first.topics, undefined);
    assert.deepEqual(next({ topics: [at('b')] }).topics, ['b']);
    assert.deepEqual(first.topics, []);
  });

  it('complete a fetch blocked on disk when a newer fetch arrives, and return its records in the newer one', async () => {
    const { a, open } = setUp();
    const next = open(at('a'));
    a.set({ records: RECORDS });
    a.loading = Promise.resolve();
    const [first, second] = [next(), next()];
    assert.deepEqual([first.topics, second.topics], [[], undefined]);
    await new Promise(setImmediate);
    assert.deepEqual([first.topics, second.topics], [[], ['a']]);
  });

  it('add no cost to appends after their client disconnects', () => {
    const { a, open } = setUp();
    open(at('a'));
    a.set({ records: RECORDS });
    assert.equal(a.listeners.size, 0);
  });
});

describe('fetches without a session', () => {
  it('list all partitions in request order, but read only those that changed', () => {
    const { a, b, c, send } = setUp();
    send({ sessionEpoch: -1, topics: [at('a'), at('b'), at('c')] });
    b.set({ highWatermark: 5 });
    assert.deepEqual(send({ sessionEpoch: -1, topics: [at('b'), at('c', 1), at('a')] }).topics, ['b', 'c', 'a']);
    assert.deepEqual([a.reads.length, b.reads.length, c.reads.length], [1, 2, 2]);
  });

  it('evict cached partitions that the next request omits, and all of them when the connection closes', () => {
    const { a, b, send, close, sessions } = setUp();
    send({ sessionEpoch: -1, topics: [at('a'), at('b'), at('b')] });
    send({ sessionEpoch: -1, topics: [at('b')] });
    assert.deepEqual([a.listeners.size, b.listeners.size, sessions.sessionless.partitionCount], [0, 1, 1]);
    close();
    assert.deepEqual([b.listeners.size, sessions.sessionless.partitionCount], [0, 0]);
  });

  it('do not cache a request with more than 10,000 partitions', () => {
    const { a, send, sessions } = setUp();
    send({ sessionEpoch: -1, topics: [at('a')] });
    assert.equal(send({ sessionEpoch: -1, topics: Array(10_001).fill(at('a')) }).topics?.length, 10_001);
    assert.deepEqual([a.listeners.size, sessions.sessionless.partitionCount], [0, 0]);
  });

  it('can wait concurrently on one connection', () => {
    const { a, clock, send } = setUp();
    const waiting = [100, 200].map((maxWaitMs) => send({ sessionEpoch: -1, topics: [at('a')], maxWaitMs }));
    clock.advance(150);
    assert.deepEqual([waiting[0]!.topics, waiting[1]!.topics], [['a'], undefined]);
    clock.advance(100);
    assert.deepEqual([waiting[1]!.topics, a.listeners.size], [['a'], 1]);
  });
});
