/** Starts a broker whose metadata is in ZooKeeper and can move to controllers (`zookeeper.metadata.migration.enable`). */
import { SluiceError } from '../base/errors.ts';
import { controllerChoice } from '../config/controller-quorum.ts';
import { brokerConfigsOf } from '../metadata/image.ts';
import { metadataLogDirectory } from '../metadata/quorums/metadata-log.ts';
import { MigratingQuorum } from '../metadata/quorums/migrating-quorum.ts';
import { requireRestoring } from '../metadata/quorums/raft/raft-log.ts';
import type { ZooKeeperQuorum } from '../metadata/quorums/zookeeper/zookeeper-quorum.ts';
import type { Registrar } from './membership/cluster-membership.ts';
import { createRaftQuorumOf, directoryIdOf, metadataDirectory } from './raft-quorum.ts';
import {
  closeWithBroker,
  type QuorumContext,
  type QuorumDependencies,
  registrarThrough,
  type StartedQuorum,
} from './started-quorum.ts';

export function createMigratingQuorum(
  zooKeeper: ZooKeeperQuorum,
  context: QuorumContext,
  dependencies: QuorumDependencies,
): StartedQuorum {
  const { config, brokerId, knownClusterId, claimLogs, onFailure } = context;
  const result = controllerChoice(config);
  if (!result.ok || result.choice.kind !== 'quorum')
    throw new SluiceError(
      'INVALID_CONFIG',
      'zookeeper.metadata.migration.enable needs the controllers in controller.quorum.voters',
    );
  const { choice } = result;
  const controllers = createRaftQuorumOf(choice, { ...context, awaitsMetadata: true }, dependencies);
  const quorum = new MigratingQuorum({
    ...dependencies,
    zooKeeper,
    controllers,
    isConfirmed: (image) =>
      config.withDynamic(brokerConfigsOf(image, brokerId)).get('sluice.zookeeper.migration.confirm'),
    onFailure,
  });
  closeWithBroker(quorum, context);
  return {
    quorum,
    listensAsController: choice.isController,
    usesHeartbeats: () => quorum.hasMigrated,
    controllerIsBroker: () => !quorum.hasMigrated,
    watch: zooKeeper,
    resign: (reason) => quorum.resign(reason),
    controllerSilentMs: () => (quorum.hasMigrated ? undefined : zooKeeper.controllerSilentMs()),
    onMigrated: (listener) => quorum.onMigrated(listener),
    registrar: (services) => migratingRegistrar(quorum, zooKeeper, registrarThrough(quorum)(services)),
    join: async () => {
      const known = knownClusterId();
      const claimed = claimLogs(await zooKeeper.clusterId(known));
      const directoryId = directoryIdOf(context, claimed, dependencies);
      // A single controller has no other from which it could restore anything.
      if (choice.isController && choice.voters.length > 1) {
        await zooKeeper.recordVoterDirectory(directoryId, () => forgetVotes(context, dependencies));
      }
      // A controller with new directories may have lost metadata that it acknowledged.
      const isRestoring = known === undefined && zooKeeper.hasMigrated && choice.isController;
      await quorum.start({ clusterId: claimed.clusterId, directoryId, isRestoring });
    },
  };
}

/**
 * Prepares a controller that has lost its disk. It may have voted in an election that is not over, or for a leader that does not know
 * of its successor. So it first waits until such elections and leaderships have timed out, and then follows the present
 * leader before it votes.
 */
async function forgetVotes(
  { config }: QuorumContext,
  { clock, logger, fileSystem }: QuorumDependencies,
): Promise<void> {
  requireRestoring(metadataLogDirectory(metadataDirectory(config)), fileSystem);
  const waitMs =
    2 * Math.max(config.get('controller.quorum.election.timeout.ms'), config.get('controller.quorum.fetch.timeout.ms'));
  logger.warn('The directory of this controller is new, so it does not vote until it follows a leader', { waitMs });
  await new Promise<void>((resolve) => clock.after(waitMs, resolve));
}

/** Registers with ZooKeeper until the move, and with the active controller from then on. */
function migratingRegistrar(quorum: MigratingQuorum, zooKeeper: ZooKeeperQuorum, withController: Registrar): Registrar {
  return {
    register: async (registration) => {
      if (quorum.hasMigrated) return withController.register(registration);
      try {
        return await zooKeeper.registerBroker(registration);
      } catch (error) {
        // The metadata has moved meanwhile.
        if (quorum.hasMigrated) return withController.register(registration);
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
