/** PeerClient and PeerServer together, with a stub in the place of the receiver's state machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { changeRecord, controlBatchOf } from './log-batch.ts';
import { PeerClient } from './peer-client.ts';
import { PeerServer } from './peer-server.ts';
import { callPeer, NEVER_CANCELLED } from './peer-wire.test-support.ts';
import { dynamicHistory, endpointsOf, key, leader, located, voter } from './scripted-raft.test-support.ts';

const { NONE, INVALID_REQUEST, KAFKA_STORAGE_ERROR, FENCED_LEADER_EPOCH } = ErrorCode;
const BATCH = controlBatchOf([changeRecord({ kraftVersion: 1 })], { baseOffset: 10, epoch: 4, timestamp: 0 });
const SNAPSHOT = { offset: 8, epoch: 2 };
const END = { epoch: 3, endOffset: 10 };

const VOTE = { kind: 'vote', epoch: 4, candidate: key(1), voter: key(0), end: END, preVote: true };
const BEGIN = { kind: 'beginEpoch', epoch: 4, leader: located(1), voter: key(2) };
const RESIGN = { kind: 'endEpoch', epoch: 4, leader: located(1), successors: [key(3), key(2)] };
const FETCH = { kind: 'fetch', epoch: 4, replica: key(1), offset: 10, lastEpoch: 3, highWatermark: 9 };
const FETCH_SNAPSHOT = { kind: 'fetchSnapshot', epoch: 4, replica: key(1), id: SNAPSHOT, position: 0 };
const UPDATE = { kind: 'updateVoter', epoch: 4, voter: voter(1, { kraftVersions: { min: 1, max: 2 } }) };
const ADD = { kind: 'addVoter', replica: key(0), endpoints: endpointsOf(0), waitsForCommit: false };
const REMOVE = { kind: 'removeVoter', replica: key(1) };
const WITH_LEADER = [VOTE, BEGIN, RESIGN, FETCH, FETCH_SNAPSHOT, UPDATE];

const REPLIES = {
  vote: { granted: true },
  fetch: { position: { kind: 'records' }, highWatermark: 11, startOffset: 2 },
};

/** A test can change the fields of the result, to alter the node's reply or the messages on their way. */
function setUp(changes = {}) {
  const receive = (request) => {
    peer.received.push(request);
    if (peer.isStopped) return undefined;
    if ('replica' in request && !('epoch' in request)) return { errorCode: NONE, errorMessage: null, ...peer.reply };
    return {
      kind: request.kind,
      errorCode: NONE,
      epoch: 5,
      leader: located(0),
      ...REPLIES[request.kind],
      ...peer.reply,
    };
  };
  const node = {
    state: leader().state,
    answer: receive,
    changeVoters: (request, done) => done(receive(request)),
    upgrade: (request, done) => done(receive(request)),
    fetch(request, maxWaitMs, respond) {
      peer.maxWaitMs = maxWaitMs;
      respond(receive(request));
    },
  };
  const server = new PeerServer(
    { clusterId: 'cluster' },
    {
      clock: new SimulatedClock(7000),
      node,
      isElectionStored: async () => peer.isElectionStored,
      readLog: async (offset, maxBytes) => (offset === 10 && maxBytes === 1000 ? BATCH.bytes : Buffer.alloc(0)),
      readSnapshot: async (id, position, maxBytes) =>
        id.epoch === SNAPSHOT.epoch
          ? { bytes: Buffer.from('abcde').subarray(position, position + maxBytes), size: 5 }
          : undefined,
    },
  );
  const controllers = {
    async request(_to, api, body, options) {
      peer.sent = { body, ...options };
      const response = await callPeer(server, api, peer.edit(body) ?? body, peer.version);
      // A request that is rejected as a whole has no results for partitions.
      if (response.errorCode !== NONE) assert.deepEqual(response.topics ?? response.responses ?? [], []);
      return { ...response, ...peer.response };
    },
    disconnect: (connectionClasses) => peer.disconnected.push(...connectionClasses),
  };
  const limits = { requestTimeoutMs: 2000, fetchMaxBytes: 1000, fetchSnapshotMaxBytes: 3 };
  const client = new PeerClient(
    { clusterId: changes.clusterId ?? 'cluster', listener: 'CONTROLLER', brokerEpoch: () => 6, ...limits },
    { logger: silentLogger, controllers },
  );
  const send = (request) => client.send({ id: 2, host: 'n2', port: 9093 }, request);
  const peer = {
    received: [],
    disconnected: [],
    isElectionStored: true,
    edit: () => undefined,
    ...changes,
    node,
    server,
    client,
    send,
    responseTo: async (request) => (await send(request)).response,
    /** The code of the error, whether it concerns the whole request or is part of the response. */
    async errorOf(request) {
      const { error, response } = await send(request);
      return error === undefined ? response.errorCode : (ErrorCode[error.code] ?? error.code);
    },
  };
  return peer;
}

test('every Raft request round-trips through the wire protocol', async () => {
  const requests = [
    ...WITH_LEADER,
    ADD,
    REMOVE,
    { ...VOTE, voter: undefined, preVote: false },
    { ...BEGIN, voter: undefined },
    { ...FETCH, epoch: 0, lastEpoch: -1 },
    { ...ADD, waitsForCommit: true },
  ];
  const peer = setUp();
  for (const request of requests) assert.equal(await peer.errorOf(request), NONE);
  assert.deepEqual(peer.received, requests);
});

test("every response has the error, the epoch and the leader, with the leader's address on the request's listener", async () => {
  const other = { name: 'OTHER', host: 'n0', port: 9093 };
  for (const [known, expected] of [
    [{ id: 0, endpoints: [{ ...other, port: 1 }, ...endpointsOf(0)] }, located(0)],
    [{ id: 0, endpoints: [other] }, located(0)],
    [
      { id: 3, endpoints: [] },
      { id: 3, endpoints: [] },
    ],
    [undefined, undefined],
  ]) {
    const peer = setUp({ reply: { errorCode: FENCED_LEADER_EPOCH, leader: known } });
    for (const request of WITH_LEADER) {
      const { kind, errorCode, epoch, leader } = await peer.responseTo(request);
      assert.deepEqual([kind, errorCode, epoch, leader], [request.kind, FENCED_LEADER_EPOCH, 5, expected]);
    }
  }
  const nodeEndpoints = [7, 0].map((nodeId) => ({ nodeId, host: `n${nodeId}`, port: 9093 }));
  assert.deepEqual((await setUp({ response: { nodeEndpoints } }).responseTo(VOTE)).leader, located(0));
});

test('the result of a vote and of a voter change reaches the sender', async () => {
  for (const granted of [true, false])
    assert.equal((await setUp({ reply: { granted } }).responseTo(VOTE)).granted, granted);
  const reply = { errorCode: ErrorCode.DUPLICATE_VOTER, errorMessage: 'why' };
  for (const request of [ADD, REMOVE]) {
    assert.deepEqual(await setUp({ reply }).responseTo(request), { kind: request.kind, ...reply });
  }
});

test('a fetch returns records only if it succeeds and the logs match', async () => {
  const header = { kind: 'fetch', errorCode: NONE, epoch: 5, leader: located(0), ...REPLIES.fetch };
  for (const [reply, batches] of [
    [{}, [BATCH]],
    [{ errorCode: FENCED_LEADER_EPOCH }, []],
    [{ position: { kind: 'diverging', end: { epoch: 0, endOffset: 7 } } }, []],
    [{ position: { kind: 'snapshot', id: SNAPSHOT } }, []],
  ]) {
    assert.deepEqual(await setUp({ reply }).responseTo(FETCH), { ...header, ...reply, batches });
  }
});

test('a fetch includes the broker epoch, and may wait for 500 ms in addition to the request timeout', async () => {
  const peer = setUp();
  await peer.send(FETCH);
  assert.deepEqual([peer.maxWaitMs, peer.sent.timeoutMs, peer.sent.body.replicaState.replicaEpoch], [500, 2500, 6]);
  await peer.server.fetch(peer.sent.body, 'CONTROLLER', { ...NEVER_CANCELLED, cancelled: true });
  assert.equal(peer.maxWaitMs, 0);
  await peer.send(VOTE);
  assert.equal(peer.sent.timeoutMs, 2000);
});

test('a Fetch with leader epoch -1 is treated as being in the current epoch', async () => {
  const peer = setUp();
  for (const lastEpoch of [-1, 2]) await peer.send({ ...FETCH, epoch: -1, lastEpoch });
  assert.deepEqual(peer.received, [
    { ...FETCH, epoch: 3, lastEpoch: 0 },
    { ...FETCH, epoch: 3, lastEpoch: 2 },
  ]);
});

test('a snapshot is served in chunks of the requested size', async () => {
  const { SNAPSHOT_NOT_FOUND, POSITION_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;
  for (const [fields, changes, errorCode, text = '', size = 0] of [
    [{}, {}, NONE, 'abc', 5],
    [{ position: 4 }, {}, NONE, 'e', 5],
    [{}, { edit: (body) => ({ ...body, maxBytes: 0 }) }, NONE, 'a', 5],
    [{ position: -1 }, {}, POSITION_OUT_OF_RANGE, '', 5],
    [{ position: 5 }, {}, POSITION_OUT_OF_RANGE, '', 5],
    [{ id: { offset: 8, epoch: 1 } }, {}, SNAPSHOT_NOT_FOUND],
    [{ id: { offset: 0, epoch: 2 } }, {}, SNAPSHOT_NOT_FOUND],
    [{}, { reply: { errorCode: FENCED_LEADER_EPOCH } }, FENCED_LEADER_EPOCH],
    [{}, { edit: ({ topics }) => void Object.assign(topics[0], { name: 'orders' }) }, UNKNOWN_TOPIC_OR_PARTITION],
    [{}, { edit: inPartition({ partition: 1 }) }, UNKNOWN_TOPIC_OR_PARTITION],
  ]) {
    const request = { ...FETCH_SNAPSHOT, ...fields };
    const response = await setUp(changes).responseTo(request);
    const actual = [response.errorCode, String(response.bytes), response.size, response.id, response.position];
    assert.deepEqual(actual, [errorCode, text, size, request.id, request.position]);
  }
});

function inPartition(fields: object) {
  return ({ topics }) => void Object.assign(topics[0].partitions[0], fields);
}

test('a request from another cluster never reaches the node, but one without a cluster ID does', async () => {
  const foreign = setUp({ clusterId: 'other' });
  for (const request of [...WITH_LEADER, ADD, REMOVE]) {
    assert.equal(await foreign.errorOf(request), ErrorCode.INCONSISTENT_CLUSTER_ID, request.kind);
  }
  assert.deepEqual(foreign.received, []);
  assert.equal(await setUp({ edit: (body) => ({ ...body, clusterId: null }) }).errorOf(VOTE), NONE);
});

test('a request must be for exactly the metadata partition, and a voter change must identify the voter', async () => {
  const withTopics = (change) => (body) => ({ ...body, topics: change(body.topics[0]) });
  const elections = [VOTE, BEGIN, RESIGN];
  for (const [requests, edit] of [
    [[...elections, FETCH, FETCH_SNAPSHOT], withTopics(() => [])],
    [[...elections, FETCH, FETCH_SNAPSHOT], withTopics((topic) => [{ ...topic, partitions: [] }])],
    [elections, withTopics((topic) => [topic, topic])],
    [elections, withTopics((topic) => [{ ...topic, topicName: 'orders' }])],
    [elections, withTopics((topic) => [{ ...topic, partitions: [...topic.partitions, ...topic.partitions] }])],
    [elections, inPartition({ partitionIndex: 1 })],
    [[FETCH], inPartition({ partition: 1 })],
    [[FETCH], (body) => ({ ...body, maxWaitMs: -1 })],
    [[{ ...REMOVE, replica: { ...key(1), id: -1 } }], () => undefined],
    [[{ ...ADD, replica: { id: 1, directoryId: ZERO_UUID } }], () => undefined],
  ]) {
    const peer = setUp({ edit });
    for (const request of requests) assert.equal(await peer.errorOf(request), INVALID_REQUEST, request.kind);
    assert.deepEqual(peer.received, []);
  }
  assert.equal(await setUp({ edit: (body) => ({ ...body, maxWaitMs: 0 }) }).errorOf(FETCH), NONE);
});

test('a node that cannot store its state responds with KAFKA_STORAGE_ERROR', async () => {
  for (const [changes, requests] of [
    [{ isStopped: true }, [...WITH_LEADER, ADD, REMOVE]],
    [{ isElectionStored: false }, WITH_LEADER],
  ]) {
    for (const request of requests) assert.equal(await setUp(changes).errorOf(request), KAFKA_STORAGE_ERROR);
  }
});

test('listener names are converted to upper case', async () => {
  const peer = setUp();
  await peer.send({ ...RESIGN, leader: { id: 1, endpoints: [{ name: 'controller', host: 'n1', port: 9093 }] } });
  assert.deepEqual(peer.received, [RESIGN]);
});

test('EndQuorumEpoch version 0 names the successors without their directories', async () => {
  const peer = setUp({ version: 0 });
  await peer.send(RESIGN);
  assert.deepEqual(
    peer.received[0].successors,
    [3, 2].map((id) => ({ id, directoryId: ZERO_UUID })),
  );
});

test('the server reports the state of its node, and passes an upgrade of kraft.version to it', async () => {
  const { server, node, received } = setUp({ reply: { errorCode: INVALID_REQUEST, errorMessage: 'why' } });
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  assert.equal(server.describeQuorum({ topics }).topics[0].partitions[0].currentVoters[1].lastFetchTimestamp, 7000);
  node.state = { history: dynamicHistory([1, voter(2, { endpoints: [] })]) };
  assert.deepEqual([server.kraftVersion, server.controllers], [1, [{ id: 1, host: 'n1', port: 9093 }]]);
  assert.deepEqual(await server.upgrade(1, { validateOnly: true }), {
    errorCode: INVALID_REQUEST,
    errorMessage: 'why',
  });
  assert.deepEqual(received, [{ kraftVersion: 1, validateOnly: true }]);
  const stopped = setUp({ isStopped: true }).server;
  assert.deepEqual(await stopped.upgrade(1, {}), { errorCode: KAFKA_STORAGE_ERROR, errorMessage: null });
});

test('a node that does not list kraft.version supports only level 0', async () => {
  const feature = (name: string, minVersion: number) => ({ name, minVersion, maxVersion: minVersion + 1 });
  for (const [supportedFeatures, kraftVersions] of [
    [[feature('metadata.version', 7), feature('kraft.version', 1)], { min: 1, max: 2 }],
    [[feature('metadata.version', 7)], { min: 0, max: 0 }],
  ]) {
    const response = await setUp({ response: { supportedFeatures } }).responseTo({ kind: 'versions' });
    assert.deepEqual(response, { kind: 'versions', errorCode: NONE, kraftVersions });
  }
});

test('a response without the metadata partition is a failure', async () => {
  for (const topics of [[], [{ partitions: [] }]]) {
    const peer = setUp({ response: { topics, responses: topics } });
    for (const request of [VOTE, FETCH, FETCH_SNAPSHOT])
      assert.equal(await peer.errorOf(request), 'MALFORMED_RESPONSE');
  }
});

test('a rejection is retriable and distinguishes an empty controller from other causes', async () => {
  for (const [errorCode, message] of [
    [ErrorCode.BROKER_NOT_AVAILABLE, /no metadata/],
    [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, /CLUSTER_AUTHORIZATION_FAILED/],
  ]) {
    const { error } = await setUp({ response: { errorCode } }).send(FETCH);
    assert.match(error.message, message);
    assert.equal(error.retriable, true);
  }
});

test('a failure says whether the connection was refused, and never counts as a vote', async () => {
  for (const [request, error, refused] of [
    [VOTE, new SluiceError('BROKER_UNREACHABLE', 'refused', { cause: { code: 'ECONNREFUSED' } }), true],
    [VOTE, new SluiceError('REQUEST_TIMED_OUT', 'timed out'), false],
    [{ ...VOTE, preVote: false }, new SluiceError('UNSUPPORTED_VERSION', 'too old'), false],
  ]) {
    const edit = () => {
      throw error;
    };
    assert.deepEqual(await setUp({ edit }).send(request), { kind: 'failure', refused, error });
  }
});

test('AddRaftVoter version 0 always waits for the commit', async () => {
  const peer = setUp({ version: 0 });
  await peer.send(ADD);
  assert.deepEqual(peer.received, [{ ...ADD, waitsForCommit: true }]);
});

test('slow requests do not share connections with elections, and closing the client closes them all', async () => {
  const peer = setUp();
  const connectionClasses = [];
  for (const request of [...WITH_LEADER, ADD, REMOVE])
    connectionClasses.push(await peer.send(request).then(() => peer.sent.connectionClass));
  assert.deepEqual(connectionClasses, [
    ...Array(3).fill('election'),
    'metadataLog',
    'metadataLog',
    ...Array(3).fill('voterChange'),
  ]);
  peer.client.close();
  assert.deepEqual(
    [new Set(peer.disconnected), await peer.errorOf(VOTE)],
    [new Set(connectionClasses), 'CHANNEL_CLOSED'],
  );
});
