/** Joins a cluster whose metadata is in ZooKeeper and can move to controllers (`zookeeper.metadata.migration.enable`). */
import type { Registrar } from '../../broker/membership/cluster-membership.ts';
import { brokerConfigsOf } from '../../metadata/image.ts';
import { MigratingQuorum } from '../../metadata/quorums/migrating-quorum.ts';
import type { ZooKeeperQuorum } from '../../metadata/quorums/zookeeper/zookeeper-quorum.ts';
import { clusterIdOf } from '../identity/identity.ts';
import type { QuorumSettings } from '../identity/node-settings.ts';
import { isStartCancelled } from '../lifecycle.ts';
import type { NodeContext } from '../node-context.ts';
import { type NodeQuorum, registerThrough } from './node-quorum.ts';
import { createRaftQuorum, joinRaft } from './raft.ts';
import { rejectCopy } from './zookeeper.ts';

export function migratingQuorum(zooKeeper: ZooKeeperQuorum, settings: QuorumSettings, node: NodeContext): NodeQuorum {
  const { staticConfig: config, nodeId, directories } = node;
  const controllers = createRaftQuorum(settings, node, { awaitsMetadata: true });
  const quorum = new MigratingQuorum({
    clock: node.clock,
    logger: node.logger,
    zooKeeper,
    controllers,
    isConfirmed: (image) =>
      config.withDynamic(brokerConfigsOf(image, nodeId)).get('sluice.zookeeper.migration.confirm'),
    onFailure: (error) => (isStartCancelled(error) ? undefined : node.fail(error)),
  });
  node.lifecycle.closeOnCancelOrStop(quorum);
  const join = async (listen: () => Promise<void>): Promise<void> => {
    const states = directories.lock({ withMetadata: true });
    const clusterId = await zooKeeper.clusterId(clusterIdOf(states));
    await rejectCopy(zooKeeper, clusterId, node);
    const directoryId = directories.assignLogs(clusterId);
    const inZooKeeper = {
      clusterId,
      get hasMigrated() {
        return zooKeeper.hasMigrated;
      },
    };
    // Until the migration, the broker needs no controllers, so it starts while this waits for them.
    const ownSettings = { ...settings, node: { ...settings.node, zooKeeper: inZooKeeper } };
    await quorum.start(directoryId, joinRaft({ quorum: controllers, settings: ownSettings, states, listen }, node));
  };
  return {
    quorum,
    join,
    isController: settings.node.isController,
    isSoleVoter: () => false,
    usesHeartbeats: () => quorum.hasMigrated,
    watch: zooKeeper,
    resign: (reason) => quorum.resign(reason),
    controllerSilentMs: () => (quorum.hasMigrated ? undefined : zooKeeper.controllerSilentMs()),
    onMigrated: (listener) => quorum.onMigrated(listener),
    registrar: ({ gateway }) => migratingRegistrar(quorum, zooKeeper, registerThrough(gateway)),
  };
}

/** Registers with ZooKeeper until the migration, and with the active controller afterwards. */
function migratingRegistrar(
  quorum: MigratingQuorum,
  zooKeeper: ZooKeeperQuorum,
  withController: Registrar['register'],
): Registrar {
  return {
    register: async (registration) => {
      if (quorum.hasMigrated) return withController(registration);
      try {
        return await zooKeeper.registerBroker(registration);
      } catch (error) {
        // The metadata has moved meanwhile.
        if (quorum.hasMigrated) return withController(registration);
        throw error;
      }
    },
    onEpoch: (listener) =>
      zooKeeper.onBrokerEpoch((brokerEpoch) => {
        if (!quorum.hasMigrated) listener(brokerEpoch);
      }),
    get needsHeartbeats() {
      return quorum.hasMigrated;
    },
  };
}
