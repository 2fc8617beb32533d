/**
 * Vote (52), versions 0-2, BeginQuorumEpoch (53) and EndQuorumEpoch (54), versions 0-1, and UpdateRaftVoter (82): the
 * controllers of a KRaft quorum elect their leader and keep the list of voters.
 */
import { beginQuorumEpoch } from '../../../../common/protocol/apis/begin-quorum-epoch.ts';
import { endQuorumEpoch } from '../../../../common/protocol/apis/end-quorum-epoch.ts';
import { updateRaftVoter } from '../../../../common/protocol/apis/update-raft-voter.ts';
import { vote } from '../../../../common/protocol/apis/vote.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

const PERMISSIONS = [onCluster(Operation.clusterAction)];
const TRAITS = { interBroker: true };
/** This node is starting, or is not a controller. The sender tries again. */
const UNAVAILABLE = { errorCode: ErrorCode.BROKER_NOT_AVAILABLE, topics: [] };

export const handleVote = ({ quorum }: BrokerServices) =>
  handler(
    vote,
    PERMISSIONS,
    (request, { connection }) => quorum.peers?.()?.vote(request, connection.listenerName) ?? UNAVAILABLE,
    TRAITS,
  );

export const handleBeginQuorumEpoch = ({ quorum }: BrokerServices) =>
  handler(
    beginQuorumEpoch,
    PERMISSIONS,
    (request, { connection }) => quorum.peers?.()?.beginQuorumEpoch(request, connection.listenerName) ?? UNAVAILABLE,
    TRAITS,
  );

export const handleEndQuorumEpoch = ({ quorum }: BrokerServices) =>
  handler(
    endQuorumEpoch,
    PERMISSIONS,
    (request, { connection }) => quorum.peers?.()?.endQuorumEpoch(request, connection.listenerName) ?? UNAVAILABLE,
    TRAITS,
  );

export const handleUpdateRaftVoter = ({ quorum }: BrokerServices) =>
  handler(
    updateRaftVoter,
    PERMISSIONS,
    (request, { connection }) =>
      quorum.peers?.()?.updateRaftVoter(request, connection.listenerName) ?? {
        errorCode: ErrorCode.BROKER_NOT_AVAILABLE,
      },
    TRAITS,
  );
