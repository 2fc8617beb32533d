import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { LANES } from '../../connections/nodes/lanes.ts';
import { imageOf, TOPIC } from '../../controller/image.test-support.ts';
import { MarkerSender } from './marker-sender.ts';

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
  const send = (producerId: number): Promise<boolean> => {
    const marker = { transactionalId: `t${producerId}`, producerId, producerEpoch: 0, committed: true };
    const partitions = new Map([[TOPIC, new Set([0])]]);
    const sent = sender.send({ ...marker, coordinatorEpoch: 1, transactionVersion: 2 }, partitions, () => true);
    clock.endTurn();
    return sent;
  };
  return { requests, send };
}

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
  const { maxConnections } = LANES.markers;
  const sent = Array.from({ length: maxConnections + 3 }, (_, producerId) => send(producerId));
  assert.equal(requests.length, maxConnections);
  requests[0]!.answer();
  await sent[0];
  assert.deepEqual(requests.at(-1)?.producerIds, [maxConnections, maxConnections + 1, maxConnections + 2]);
});
