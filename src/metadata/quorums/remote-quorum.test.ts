import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logger.ts';
import { SimulatedClock } from '../../base/simulated-clock.ts';
import type { NodeConnection } from '../../network/nodes/node-connection.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { RemoteQuorum } from './remote-quorum.ts';

/** The endpoint type of DescribeCluster. */
const CONTROLLERS = 2;

/** Returns the cluster id that a broker finds if the controller gives these responses. */
async function clusterIdFrom(
  responses: { readonly errorCode: number; readonly clusterId: string }[],
  { isKraft = false } = {},
): Promise<string | undefined> {
  const clock = new SimulatedClock();
  const request = async (_api: unknown, { endpointType }: { readonly endpointType?: number }) =>
    endpointType === CONTROLLERS && !isKraft
      ? { errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, clusterId: '' }
      : responses.shift();
  const channel = { request, close: async () => undefined } as unknown as NodeConnection;
  const quorum = new RemoteQuorum(
    { brokerId: 2, brokerEpoch: () => -1, controller: { id: 1, host: 'localhost', port: 9092 } },
    { clock, logger: silentLogger, connect: async () => channel },
  );
  const time = setInterval(() => clock.advance(100), 1);
  try {
    return await quorum.clusterId();
  } finally {
    clearInterval(time);
    await quorum.close();
  }
}

test('the cluster id is taken from the first response without an error', async () => {
  const responses = [
    { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, clusterId: '' },
    { errorCode: ErrorCode.NONE, clusterId: '' },
    { errorCode: ErrorCode.NONE, clusterId: 'MkU3OEVBNTcwNTJENDM2Qg' },
  ];
  assert.equal(await clusterIdFrom(responses), 'MkU3OEVBNTcwNTJENDM2Qg');
  assert.deepEqual(responses, []);
});

test('a controller of a KRaft quorum is recognized, because it describes controllers', async () => {
  const response = { errorCode: ErrorCode.NONE, clusterId: 'MkU3OEVBNTcwNTJENDM2Qg' };
  assert.equal(await clusterIdFrom([response], { isKraft: true }), undefined);
});
