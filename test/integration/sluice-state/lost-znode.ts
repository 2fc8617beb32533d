/** A znode of Sluice's own is deleted while the brokers are stopped. */
import assert from 'node:assert/strict';
import {
  contentOf,
  QuorumWorld,
  ROOT,
} from '../../../src/server/metadata/quorums/zookeeper/quorum-world.test-support.ts';
import { newRecord } from '../../../src/server/metadata/records.ts';
import type { Outcome } from '../../../src/server/state/sluice-state.ts';
import { collect, type LogLine } from '../../harness/sluice/test-broker.ts';

const BROKER = { brokerId: 1, brokerEpoch: 5, incarnationId: 'AAAAAAAAAAAAAAAAAAAAZA', logDirs: [], rack: null };

async function stockedWorld(lines: LogLine[] = []) {
  const world = new QuorumWorld({ logger: collect(lines) });
  const first = world.start(1);
  const { quorum } = await world.leader();
  await world.value(quorum.append([newRecord('registerBroker', { ...BROKER, endPoints: [], features: [] })]));
  const content = contentOf(quorum.image());
  await world.value(first.stop());
  return { world, content, paths: () => world.ensemble.tree.paths().map((path) => path.slice(ROOT.length)) };
}

export async function sluiceZnodes(): Promise<string[]> {
  return (await stockedWorld()).paths().filter((path) => /^\/sluice[^/]*\/[^/]+$/.test(path));
}

export async function loseZnode(name: string): Promise<Outcome> {
  const lines: LogLine[] = [];
  const { world, content, paths } = await stockedWorld(lines);
  const lost = paths().filter((path) => `${path}/`.startsWith(`${name}/`));
  assert.notDeepEqual(lost, []);
  for (const path of lost.sort().reverse()) world.ensemble.writeByHand([{ kind: 'delete', path: ROOT + path }]);
  lines.length = 0;
  world.start(1);
  const { quorum } = await world.leader();
  if (lines.some(({ level }) => level !== 'info')) return 'reported';
  const isBack = lost.every((path) => paths().includes(path)) && contentOf(quorum.image()).join() === content.join();
  return isBack ? 'repaired' : 'accepted';
}
