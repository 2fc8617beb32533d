import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { CONNECTION_CLASSES } from '../../connections/nodes/connection-classes.ts';
import { imageOf, TOPIC } from '../../controller/image.test-support.ts';
import { MarkerSender } from './marker-sender.ts';

const MARKER = {
  transactionalId: 't',
  producerId: 7,
  producerEpoch: 0,
  committed: true,
  coordinatorEpoch: 1,
  transactionVersion: 2,
};

/** A sender whose requests stay in flight until the test answers them. */
function createSender() {
  const image = imageOf({ brokers: [1], partitions: [{ replicas: [1] }] });
  const requests: { readonly producerIds: number[]; readonly answer: () => void }[] = [];
  const clock = new SimulatedClock();
  const sender = new MarkerSender({
    clock,
    logger: silentLogger,
    image: () => image,
    writeMarkers: (_, markers) =>
      new Promise((resolve) => {
        const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, errorCode: 0 }] }];
        const producerIds = markers.map(({ producerId }) => producerId);
        const answer = (): void => resolve({ markers: producerIds.map((producerId) => ({ producerId, topics })) });
        requests.push({ producerIds, answer });
      }),
  });
  const enqueue = (producerId: number): Promise<boolean> =>
    sender.send({ ...MARKER, producerId }, new Map([[TOPIC, new Set([0])]]), () => true);
  const send = (producerId: number): Promise<boolean> => {
    const sent = enqueue(producerId);
    clock.endTurn();
    return sent;
  };
  return { clock, requests, enqueue, send };
}

type Answer = ErrorCode | 'disconnect' | 'omit the marker' | 'omit the topic';

/**
 * Sends one marker to the partitions 0 and 1 on broker 1, and 2 on broker 2. `answers` has the first answer of some
 * partitions; all other answers are NONE. Returns the requests before and after the backoff.
 */
async function deliver(answers: Record<number, Answer>, { isCurrent = true, brokers = [1, 2] } = {}) {
  const partitions = [{ replicas: [1] }, { replicas: [1] }, { replicas: [2] }];
  let image = imageOf({ brokers, partitions });
  const clock = new SimulatedClock();
  const requests: string[] = [];
  const sender = new MarkerSender({
    clock,
    logger: silentLogger,
    image: () => image,
    writeMarkers: async (broker, [marker]) => {
      const { partitionIndexes } = marker!.topics[0]!;
      requests.push(`${clock.monotonicMs()} ms: ${partitionIndexes} to ${broker}`);
      const given = partitionIndexes.map((index) => (clock.monotonicMs() === 0 && answers[index]) || ErrorCode.NONE);
      if (given.includes('disconnect')) throw new Error('the connection is closed');
      if (given.includes('omit the marker')) return { markers: [] };
      const results = partitionIndexes.map((partitionIndex, at) => ({ partitionIndex, errorCode: Number(given[at]) }));
      const topics = [{ name: given.includes('omit the topic') ? 'another' : TOPIC, partitions: results }];
      return { markers: [{ producerId: MARKER.producerId, topics }] };
    },
  });
  const sent = sender.send(MARKER, new Map([[TOPIC, new Set([0, 1, 2, 99])]]), () => isCurrent);
  await nextTurn();
  image = imageOf({ brokers: [1, 2], partitions });
  clock.advance(100);
  await nextTurn();
  return { isDone: await Promise.race([sent, 'pending']), requests };
}

const FIRST_ATTEMPT = ['0 ms: 0,1 to 1', '0 ms: 2 to 2'];

test('each leader gets one request, and a partition with a later producer epoch needs no marker', async () => {
  assert.deepEqual(await deliver({ 1: ErrorCode.INVALID_PRODUCER_EPOCH }), { isDone: true, requests: FIRST_ATTEMPT });
});

test('a marker is resent after a backoff, and only to partitions that have not acknowledged it', async () => {
  const cases: [Answer, string][] = [
    [ErrorCode.NOT_ENOUGH_REPLICAS, '1'],
    ['disconnect', '0,1'],
    ['omit the marker', '0,1'],
    ['omit the topic', '0,1'],
  ];
  for (const [answer, retried] of cases) {
    const requests = [...FIRST_ATTEMPT, `100 ms: ${retried} to 1`];
    assert.deepEqual(await deliver({ 1: answer }), { isDone: true, requests }, String(answer));
  }
});

test('a marker waits until the leader of its partition is registered', async () => {
  const requests = ['0 ms: 0,1 to 1', '100 ms: 2 to 2'];
  assert.deepEqual(await deliver({}, { brokers: [1] }), { isDone: true, requests });
});

test('a coordinator that is fenced or no longer current gives up, even if other leaders have the marker', async () => {
  const givenUp = { isDone: false, requests: FIRST_ATTEMPT };
  assert.deepEqual(await deliver({ 2: ErrorCode.TRANSACTION_COORDINATOR_FENCED }), givenUp);
  assert.deepEqual(await deliver({ 2: ErrorCode.NOT_ENOUGH_REPLICAS }, { isCurrent: false }), givenUp);
});

test('an idle broker gets the first marker immediately, and further markers of the same event loop turn in requests of up to 1,000', async () => {
  const { clock, requests, enqueue } = createSender();
  const sizes = () => requests.map(({ producerIds }) => producerIds.length);
  const first = enqueue(0);
  requests[0]!.answer();
  await first;
  for (let producerId = 1; producerId <= 1003; producerId++) void enqueue(producerId);
  assert.deepEqual(sizes(), [1, 1]);
  clock.endTurn();
  assert.deepEqual(sizes(), [1, 1, 1000]);
  requests[2]!.answer();
  await nextTurn();
  assert.deepEqual(sizes(), [1, 1, 1000, 2]);
});

test('a marker that waits for its followers does not delay the marker of another transaction', async () => {
  const { requests, send } = createSender();
  void send(1);
  const other = send(2);
  assert.equal(requests.length, 2);
  requests[1]!.answer();
  assert.equal(await other, true);
});

test('markers share a request when all connections to their broker are busy', async () => {
  const { requests, send } = createSender();
  const { maxConnections } = CONNECTION_CLASSES.markers;
  const sent = Array.from({ length: maxConnections + 3 }, (_, producerId) => send(producerId));
  assert.equal(requests.length, maxConnections);
  requests[0]!.answer();
  await sent[0];
  assert.deepEqual(requests.at(-1)?.producerIds, [maxConnections, maxConnections + 1, maxConnections + 2]);
});
