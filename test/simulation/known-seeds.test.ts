/** Seeds that lead to rare situations. A change of any timing can make them miss these, so they do not replace long series. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawLayout, narrowChoices } from '../harness/cluster/layouts.ts';
import { randomClusterHistory, runClusterHistory, simulateCluster } from './simulate-cluster.ts';

const SEEDS = [
  [7966, 'raft', 'a controller that resigns during an append does not report it as committed'],
  [3468, 'raft', 'a controller stops in order if its disk fails when it becomes a voter'],
  [1000920, 'raft', 'a transaction is still open while its partition changes its leader'],
  [20060, 'migrating', 'a consumer keeps its position if a former leader does not have it'],
  [4200141, 'raft', 'a client without KIP-890 commits one transaction and aborts the next one in the same epoch'],
  [4206026, 'raft', 'a recovery is confirmed although all random writes after it have acks=1'],
  [4306937, 'raft', 'a broker coordinates groups once its full disk has space for their log'],
] as const;

/** Histories of two operator actions of one kind. */
const OPERATOR_SEEDS = [
  [301, 'migrating,grown-lowest,several,open', 'mistypeOption', 'a voter starts again after its id was mistyped'],
  [500, 'dedicated,dynamic-voters,separate-metadata,open', 'changeAddresses', 'a consumer finds its moved coordinator'],
  [601, 'zookeeper,grown-lowest,one,secured', 'copyNode', 'a copy of the controller on ZooKeeper is refused'],
] as const;

for (const [seed, quorum, title] of SEEDS) test(title, async () => void (await simulateCluster(seed, quorum)));

for (const [seed, values, kind, title] of OPERATOR_SEEDS) {
  test(title, async () => {
    const history = randomClusterHistory(seed, 2, drawLayout(seed, narrowChoices(values)), [kind]);
    assert.ifError((await runClusterHistory(history)).failure);
  });
}

test('a single node starts after a kill although its only log directory is gone', async () => {
  await simulateCluster(3, drawLayout(3, narrowChoices('single,founded,separate-metadata,open')));
});

test('a copy of a voter is refused before the log has the new address of that voter', async () => {
  await simulateCluster(9153, drawLayout(9153, narrowChoices('dedicated,dynamic-voters,one,secured')));
});
