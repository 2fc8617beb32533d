import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { emptyImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { buildRecords, FIRST_TIMESTAMP } from '../../storage/log/log.test-support.ts';
import { partitionRecord, TOPIC_RECORD } from '../metadata-records.test-support.ts';
import { partitionStateOf } from '../partition-state.ts';
import {
  append,
  diskWithLogs,
  idOf,
  LATE_OPENING,
  type LogsOptions,
  OTHER_TOPIC_ID,
  run,
  startReplicas,
  TOPIC_ID,
  track,
} from '../replicas.test-support.ts';
import { Leaders } from './leaders.ts';

const OPTIONS = { connectionClass: 'test', timeoutMs: 1000 };
const READ = { offset: 0, maxBytes: 1000 };
const records = () => buildRecords({ values: ['a'] });

/** Broker 1, in a cluster with these partitions of the topic `t`. Other brokers send `peers.response`. */
async function start(partitions: [replicas: number[], fields?: object][], options = {}, logs: LogsOptions = {}) {
  const broker = await startReplicas(logs);
  const metadata = partitions.map(([replicas, fields], index) => partitionRecord(index, replicas, fields));
  const { image } = applyRecords(emptyImage('c'), [TOPIC_RECORD, ...metadata], 100, 0);
  for (const [index, state] of image.topics.byName.get('t')!.partitions.entries())
    if (state.replicas.includes(1)) broker.host(index, partitionStateOf(state));
  const peers = { response: {} as object, sent: [] as { to: number; body: object; options: object }[] };
  const request = async (to: number, _api: unknown, body: object, options: object) => {
    peers.sent.push({ to, body, options });
    return peers.response;
  };
  const { clock, replicas } = broker;
  const dependencies = { brokerId: 1, clock, replicas, image: () => image, brokers: { request } };
  return {
    ...broker,
    peers,
    leaders: new Leaders(dependencies as never, { ...OPTIONS, ...options } as never),
    partition: (index = 0) => replicas.findOpen('t', index)!,
    finish: async <Value>(promise: Promise<Value>) => (await Promise.all([promise, run(clock)]))[0],
  };
}

describe('routing', () => {
  const NO_LEADER = { leader: -1, isr: [2] };
  for (const [allowsFollowers, expected] of [
    [false, ['local', 'broker 2', 'broker 2', ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE]],
    [true, ['local', 'local', 'broker 2', 'local', ErrorCode.NOT_LEADER_OR_FOLLOWER]],
  ] as const) {
    it(allowsFollowers ? 'may use a follower that is in sync or has no leader' : 'goes to the leader', async () => {
      const { leaders } = await start(
        [[[1, 2]], [[2, 1]], [[2, 1], { isr: [2] }], [[2, 1], NO_LEADER], [[2], NO_LEADER]],
        { allowsFollowers },
      );
      const routes = expected.map((_, partition) => leaders.route({ topic: 't', partition }));
      assert.deepEqual(
        routes.map((route) => (typeof route === 'number' ? route : route.local ? 'local' : `broker ${route.broker}`)),
        expected,
      );
    });
  }

  it('fails every operation on an unknown partition, another topic id, or an outdated leader epoch', async () => {
    const { leaders, partition } = await start([[[1]]]);
    partition().update({ ...partition().state, leaderEpoch: 4 });
    for (const [target, errorCode] of [
      [{ topic: 'other', partition: 0 }, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [idOf(1), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [idOf(0, OTHER_TOPIC_ID), ErrorCode.UNKNOWN_TOPIC_ID],
      [idOf(0), ErrorCode.FENCED_LEADER_EPOCH],
    ] as const) {
      const operations = [
        leaders.append(target, records()),
        leaders.read(target, READ),
        leaders.offset(target, 'latest'),
      ];
      assert.deepEqual(await Promise.all(operations), [errorCode, errorCode, errorCode]);
    }
  });
});

describe('a partition on this broker', () => {
  it('is opened first if its log is unopened', async () => {
    const logs = { ...LATE_OPENING, disk: await diskWithLogs(3) };
    const { leaders, finish } = await start([[[1]], [[1]], [[1]]], {}, logs);
    assert.equal(await finish(leaders.append(idOf(0), records())), ErrorCode.NONE);
    assert.equal(batch.lastOffset((await finish(leaders.read(idOf(1), READ))) as Buffer, 0), 1);
    assert.deepEqual(await finish(leaders.offset(idOf(2), 'latest')), { offset: 2, timestamp: -1, leaderEpoch: 3 });
  });

  it('appends in the same event loop turn, and responds when the batch is committed or times out', async () => {
    const { leaders, clock, partition } = await start([[[1, 2]]]);
    const results = [0, 1].map(() => track(leaders.append(idOf(0), records())));
    assert.equal(partition().log.nextOffset, 2);
    await run(clock);
    partition().commits.recordFetch({ offset: 1, logStartOffset: 0 } as never, { brokerId: 2, brokerEpoch: -1 });
    await run(clock, 1500);
    assert.deepEqual(
      results.map(({ value }) => value),
      [ErrorCode.NONE, ErrorCode.REQUEST_TIMED_OUT],
    );
  });

  it('validates a batch as if it came from a client', async () => {
    const { leaders, finish } = await start([[[1]]]);
    const marker = buildMarker(
      { producerId: 3, producerEpoch: 0, committed: true, coordinatorEpoch: 0 },
      FIRST_TIMESTAMP,
    );
    assert.equal(await finish(leaders.append(idOf(0), marker)), ErrorCode.INVALID_RECORD);
  });

  it('returns at least one batch, and rejects positions that are not in its log', async () => {
    const { leaders, partition } = await start([[[1]]]);
    for (const value of ['a', 'b']) await append(partition(), value);
    const read = async (position: object) => {
      const found = await leaders.read(idOf(0), { ...READ, ...position });
      return typeof found === 'number' ? found : `${found.length / records().length} batches`;
    };
    assert.deepEqual(await Promise.all([{}, { maxBytes: 1 }, { offset: 1, lastEpoch: 3 }, { offset: 2 }].map(read)), [
      '2 batches',
      '1 batches',
      '1 batches',
      '0 batches',
    ]);
    for (const position of [{ offset: 3 }, { offset: 1, lastEpoch: 2 }, { offset: 3, lastEpoch: 3 }])
      assert.equal(await read(position), ErrorCode.OFFSET_OUT_OF_RANGE);
  });

  it('reads aborted transactions and the last stable offset, even on a follower', async () => {
    const { leaders, partition } = await start([[[2, 1]]], { allowsFollowers: true });
    const { log } = partition();
    const producer = { producerId: 3, producerEpoch: 0 };
    const transaction = (baseSequence: number) =>
      buildRecords({ ...producer, values: ['a'], baseSequence, transactional: true });
    const abort = buildMarker({ ...producer, committed: false, coordinatorEpoch: 0 }, FIRST_TIMESTAMP);
    const batches = [transaction(0), abort, transaction(1)];
    for (const [offset, bytes] of batches.entries()) batch.setOffsetAndEpoch(bytes, 0, offset, 3);
    assert.ok(log.appender.appendAsFollower(Buffer.concat(batches)).ok);
    log.updateHighWatermark(3);
    const uncommitted = await leaders.readIsolated(idOf(0), { ...READ, isolation: 'read_uncommitted' });
    assert.deepEqual(uncommitted, { batches: Buffer.concat(batches), aborted: [], lastStableOffset: 2 });
    const committed = await leaders.readIsolated(idOf(0), { ...READ, isolation: 'read_committed' });
    assert.ok(typeof committed !== 'number');
    assert.deepEqual(committed.batches, Buffer.concat(batches.slice(0, 2)));
    assert.deepEqual(
      committed.aborted.map(({ producerId, firstOffset }) => [producerId, firstOffset]),
      [[3, 0]],
    );
  });

  it('reports a failed file read as a storage error, but rethrows a programming error', async (test) => {
    const { leaders, partition } = await start([[[1]]]);
    let error: Error = Object.assign(new Error('I/O error'), { code: 'EIO', errno: -5, syscall: 'read' });
    const region = { file: { read: () => Promise.reject(error) }, position: 0, length: 1, release: () => undefined };
    test.mock.method(partition(), 'read', () => ({ errorCode: ErrorCode.NONE, records: region }));
    assert.equal(await leaders.read(idOf(0), READ), ErrorCode.KAFKA_STORAGE_ERROR);
    error = new RangeError('a bug');
    await assert.rejects(leaders.read(idOf(0), READ), error);
  });
});

describe('a partition on another broker', () => {
  it('is sent a Produce request with acks=all, and a network timeout longer than its timeoutMs', async () => {
    const { leaders, peers } = await start([[[2]]]);
    for (const [responses, expected] of [
      [[{ partitionResponses: [{ errorCode: ErrorCode.NONE }] }], ErrorCode.NONE],
      [[{ partitionResponses: [{ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS }] }], ErrorCode.NOT_ENOUGH_REPLICAS],
      [[{ partitionResponses: [] }], ErrorCode.UNKNOWN_SERVER_ERROR],
      [[], ErrorCode.UNKNOWN_SERVER_ERROR],
    ] as const) {
      peers.response = { responses };
      assert.equal(await leaders.append(idOf(0), records()), expected);
    }
    const topicData = [{ name: 't', topicId: TOPIC_ID, partitionData: [{ index: 0, records: records() }] }];
    const body = { transactionalId: null, acks: -1, timeoutMs: 1000, topicData };
    assert.deepEqual(peers.sent[0], { to: 2, body, options: { connectionClass: 'test', timeoutMs: 4000 } });
  });

  const fetched = (fields: object) => {
    const empty = { errorCode: 0, divergingEpoch: { endOffset: -1 }, records: null, abortedTransactions: null };
    return { errorCode: 0, responses: [{ partitions: [{ ...empty, lastStableOffset: 9, ...fields }] }] };
  };

  for (const [options, read, request, lastFetchedEpoch] of [
    [{}, { isolation: 'read_uncommitted' }, { isPeek: false, isolationLevel: 0 }, -1],
    [{ isPeek: true }, { isolation: 'read_committed', lastEpoch: 2 }, { isPeek: true, isolationLevel: 1 }, 2],
  ] as const) {
    it(`is sent a sessionless, non-blocking Fetch request for ${read.isolation}`, async () => {
      const { leaders, peers } = await start([[[2]]], options);
      const aborted = [{ producerId: 3, firstOffset: 5 }];
      peers.response = fetched({ records: records(), abortedTransactions: aborted });
      const result = await leaders.readIsolated(idOf(0), { offset: 5, maxBytes: 100, ...read });
      assert.deepEqual(result, { batches: records(), aborted, lastStableOffset: 9 });
      const partitions = [
        { partition: 0, currentLeaderEpoch: 3, fetchOffset: 5, lastFetchedEpoch, partitionMaxBytes: 100 },
      ];
      const topics = [{ topic: 't', topicId: TOPIC_ID, partitions }];
      const body = { ...request, maxWaitMs: 0, minBytes: 0, sessionId: 0, topics, forgottenTopicsData: [] };
      assert.deepEqual(peers.sent, [{ to: 2, body, options: { ...OPTIONS, ...options } }]);
    });
  }

  it('maps empty, diverging and failed Fetch responses', async () => {
    const { leaders, peers } = await start([[[2]]]);
    for (const [response, expected] of [
      [fetched({}), { batches: Buffer.alloc(0), aborted: [], lastStableOffset: 9 }],
      [fetched({ divergingEpoch: { endOffset: 0 } }), ErrorCode.OFFSET_OUT_OF_RANGE],
      [fetched({ errorCode: ErrorCode.FENCED_LEADER_EPOCH }), ErrorCode.FENCED_LEADER_EPOCH],
      [{ errorCode: ErrorCode.INVALID_REQUEST, responses: [] }, ErrorCode.INVALID_REQUEST],
      [{ errorCode: ErrorCode.NONE, responses: [] }, ErrorCode.UNKNOWN_SERVER_ERROR],
    ] as const) {
      peers.response = response;
      assert.deepEqual(await leaders.readIsolated(idOf(0), { ...READ, isolation: 'read_committed' }), expected);
    }
  });

  it('shares one ListOffsets request per event loop turn, broker and kind of offset', async () => {
    const { leaders, peers, finish } = await start([[[2]], [[2]], [[3]]]);
    const partitions = [
      { partitionIndex: 0, errorCode: ErrorCode.NONE, offset: 7 },
      { partitionIndex: 1, errorCode: ErrorCode.OFFSET_NOT_AVAILABLE, offset: -1 },
    ];
    peers.response = { topics: [{ name: 't', partitions }] };
    const lookups = [0, 1, 2].map((partition) => leaders.offset(idOf(partition), 'latest'));
    assert.deepEqual(await finish(Promise.all([...lookups, leaders.offset(idOf(0), 'earliest')])), [
      { offset: 7 },
      ErrorCode.OFFSET_NOT_AVAILABLE,
      ErrorCode.UNKNOWN_SERVER_ERROR,
      { offset: 7 },
    ]);
    await finish(leaders.offset(idOf(0), 'latest'));
    const request = (to: number, timestamp: number, indexes: number[]) => {
      const partitions = indexes.map((partitionIndex) => ({ partitionIndex, currentLeaderEpoch: 3, timestamp }));
      const body = { replicaId: -1, isolationLevel: 0, topics: [{ name: 't', partitions }], timeoutMs: 1000 };
      return { to, body, options: OPTIONS };
    };
    assert.deepEqual(peers.sent, [
      request(2, -1, [0, 1]),
      request(3, -1, [2]),
      request(2, -2, [0]),
      request(2, -1, [0]),
    ]);
  });
});
