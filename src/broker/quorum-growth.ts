/**
 * Grows a quorum from one controller to several. That controller stays the only voter at first, and writes that to its
 * log (`kraft.version` 1). Then the others join one after the other (KIP-853). So no majority exists without the node
 * that has the metadata.
 */
import { SluiceError } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerId } from '../base/units.ts';
import type { NodeAnswer } from '../metadata/quorums/raft/ask-node.ts';
import { differentClusters } from '../metadata/quorums/raft/cluster-founding.ts';
import { OWN_KRAFT_VERSIONS } from '../metadata/quorums/raft/leadership.ts';
import type { RaftIdentity, RaftQuorum } from '../metadata/quorums/raft/raft-quorum.ts';
import type { Voter, VoterSet } from '../metadata/quorums/raft/voters.ts';
import { ErrorCode } from '../protocol/error-codes.ts';

/**
 * Returns the cluster's only voter, if there is just one and the configured voters differ. `known` are the voters that
 * `quorum-state` or another controller names.
 */
export function onlyVoter(known: readonly BrokerId[] | undefined, configured: VoterSet, own: Voter): Voter | undefined {
  const [id, ...others] = known ?? [];
  if (id === undefined || others.length > 0) return undefined;
  if (configured.length === 1 && configured[0]!.id === id) return undefined;
  return configured.find((voter) => voter.id === id) ?? (own.id === id ? own : undefined);
}

/** Starts the node that has been the only controller. */
export async function startGrowing(
  quorum: RaftQuorum,
  identity: RaftIdentity & { readonly nodeId: BrokerId },
  { logger, askOthers }: { readonly logger: Logger; readonly askOthers: () => Promise<readonly NodeAnswer[]> },
): Promise<void> {
  const check = async (): Promise<void> => checkOthers(identity, await askOthers());
  let logHadNoVoters = false;
  const onLogWithoutVoters = (): Promise<void> => {
    logHadNoVoters = true;
    return check();
  };
  await quorum.start({ ...identity, onLogWithoutVoters });
  if (!logHadNoVoters) return;
  // Another controller may have started at the same time. Check again: now that this one runs, at least one of the two
  // sees the other.
  await check();
  const upgraded = await quorum.peers()?.upgrade(OWN_KRAFT_VERSIONS.max, { validateOnly: false });
  if (upgraded === undefined) return;
  if (upgraded.errorCode === ErrorCode.NONE) logger.info('Other controllers can join this one', {});
  else logger.warn('Other controllers cannot join this one', { reason: upgraded.errorMessage });
}

/** This node must not lead alone if the others have a cluster of their own, or newer metadata of the same one. */
function checkOthers(
  { clusterId, nodeId }: { readonly clusterId: string; readonly nodeId: BrokerId },
  answers: readonly NodeAnswer[],
): void {
  for (const answer of answers) {
    if (answer.clusterId === '') continue;
    if (answer.clusterId !== clusterId) throw differentClusters([clusterId, answer.clusterId]);
    if (answer.voters.every((id) => id === nodeId)) continue;
    throw new SluiceError(
      'INVALID_CONFIG',
      `the controllers ${answer.voters.join(', ')} have newer metadata than the directories of this node`,
      { remedy: 'Start this node with empty directories. It then gets the metadata from the other controllers.' },
    );
  }
}
