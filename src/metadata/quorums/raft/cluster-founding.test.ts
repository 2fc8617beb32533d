import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '../../../base/logger.ts';
import { silentLogger } from '../../../base/logger.ts';
import { SimulatedClock } from '../../../base/simulated-clock.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { NodeAnswer } from './ask-node.ts';
import { findCluster } from './cluster-founding.ts';

test('nodes that know the others only by address never create a cluster, but join the first one that they find', async () => {
  const clock = new SimulatedClock();
  const remedies: unknown[] = [];
  const logger: Logger = { ...silentLogger, warn: (_, fields) => void remedies.push(fields?.['remedy']) };
  // The ids of the entries of controller.quorum.bootstrap.servers.
  const voters = [-1, -2, -3].map((id) => ({
    id,
    directoryId: ZERO_UUID,
    endpoints: [{ name: 'CONTROLLER', host: 'h', port: -id }],
    kraftVersions: { min: 0, max: 0 },
  }));
  let answer: NodeAnswer = { clusterId: '', epoch: 0, voters: [] };
  let found: unknown;
  const dependencies = {
    clock,
    logger,
    ask: async () => answer,
    newClusterId: () => assert.fail('a second cluster could begin'),
    isCancelled: () => false,
  };
  void findCluster({ nodeId: 1, voters, mayFound: false }, dependencies).then((cluster) => {
    found = cluster;
  });
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      clock.advance(100);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  await pass(7000);
  assert.equal(found, undefined);
  assert.match(String(remedies[0]), /controller\.quorum\.voters/);
  answer = { clusterId: 'c', epoch: 3, voters: [7] };
  await pass(500);
  assert.deepEqual(found, { clusterId: 'c', hasRecords: true, voters: [7] });
});
