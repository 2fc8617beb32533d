/**
 * Grows a quorum from one controller to several. The existing controller remains the sole voter at first and records
 * that in its log (`kraft.version` 1). The others then join one at a time (KIP-853), so no majority can exist without
 * the node that has the metadata.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { BrokerId, LeaderEpoch } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { NodeAnswer } from '../../metadata/quorums/raft/ask-node.ts';
import { SUPPORTED_KRAFT_VERSIONS } from '../../metadata/quorums/raft/leadership.ts';
import type { RaftQuorum } from '../../metadata/quorums/raft/raft-quorum.ts';
import { differentClusters } from '../identity/startup-errors.ts';

export interface Growth {
  readonly clusterId: string;
  readonly nodeId: BrokerId;
  /** Set if the log already names this node as the only voter: the last epoch that it has seen. */
  readonly loggedEpoch: LeaderEpoch | undefined;
  /** Opens the log and the listeners, and resolves when this node leads. */
  readonly start: () => Promise<void>;
  readonly askOthers: () => Promise<readonly NodeAnswer[]>;
}

/** Starts the node that has been the only controller. */
export async function startGrowing(quorum: RaftQuorum, growth: Growth, logger: Logger): Promise<void> {
  checkOthers(growth, await growth.askOthers());
  await growth.start();
  // Another controller may have started at the same time. Check again: now that this one runs, at least one of the two
  // sees the other.
  const answers = await growth.askOthers();
  // If the log has the voters, the others may have joined by now.
  if (growth.loggedEpoch !== undefined)
    return checkOthers({ ...growth, loggedEpoch: quorum.controllerEpoch() }, answers);
  checkOthers(growth, answers);
  const upgraded = await quorum.peers()?.upgrade(SUPPORTED_KRAFT_VERSIONS.max, { validateOnly: false });
  if (upgraded === undefined) return;
  if (upgraded.errorCode === ErrorCode.NONE) logger.info('Other controllers can join this one', {});
  else logger.warn('Other controllers cannot join this one', { reason: upgraded.errorMessage });
}

/** This node must not lead alone if the others have a cluster of their own, or newer metadata of the same one. */
function checkOthers({ clusterId, nodeId, loggedEpoch }: Growth, answers: readonly NodeAnswer[]): void {
  for (const answer of answers) {
    if (answer.kind !== 'member') continue;
    if (answer.clusterId !== clusterId) throw differentClusters([clusterId, answer.clusterId]);
    const voters = answer.voters.map(({ id }) => id);
    if (voters.every((id) => id === nodeId)) continue;
    // After `sluice cluster recover-quorum`, a node with the old log has the old voters and a lower epoch.
    if (loggedEpoch !== undefined && voters.includes(nodeId) && answer.epoch <= loggedEpoch) continue;
    throw new SluiceError(
      'INVALID_CONFIG',
      `the controllers ${voters.join(', ')} have newer metadata than the directories of this node, which make it the only voter`,
      {
        remedy:
          'Set its metadata aside with sluice cluster recover-quorum --rejoin. It will then fetch the metadata from the other controllers.',
      },
    );
  }
}
