import { zooKeeperOptions } from '../../metadata/quorums/zookeeper/quorum-options.ts';
import { quorumSettings } from '../identity/node-settings.ts';
import type { NodeContext } from '../node-context.ts';
import { migratingQuorum } from './migration.ts';
import type { NodeQuorum } from './node-quorum.ts';
import { raftQuorum } from './raft.ts';
import { createZooKeeperQuorum, zooKeeperQuorum } from './zookeeper.ts';

/** Creates the quorum that the configuration selects. Touches neither directories nor other nodes. */
export async function createQuorum(node: NodeContext): Promise<NodeQuorum> {
  const config = node.staticConfig;
  const options = zooKeeperOptions(config);
  if (options === undefined) return raftQuorum(await quorumSettings(config), node);
  const zooKeeper = createZooKeeperQuorum(options, node);
  if (!config.get('zookeeper.metadata.migration.enable')) return zooKeeperQuorum(zooKeeper, node);
  return migratingQuorum(zooKeeper, await quorumSettings(config), node);
}
