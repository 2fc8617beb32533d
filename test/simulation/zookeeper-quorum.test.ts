/**
 * Simulates clusters that stay on ZooKeeper or move from it, with faults: controllers are killed, or suspended until
 * another one is elected, sessions expire, the ensemble loses its quorum, and brokers fail.
 */
import { test } from 'node:test';
import { runSeeds } from './cluster-seeds.ts';

test('a cluster on ZooKeeper loses and duplicates no records, and recovers from random faults', async (context) => {
  context.diagnostic(await runSeeds({ withZooKeeper: true }));
});
