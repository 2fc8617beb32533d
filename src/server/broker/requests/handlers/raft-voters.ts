/** AddRaftVoter (80), versions 0-1, and RemoveRaftVoter (81): change the voters of a KRaft quorum. The controller handles them. */
import { addRaftVoter } from '../../../../common/protocol/apis/add-raft-voter.ts';
import { removeRaftVoter } from '../../../../common/protocol/apis/remove-raft-voter.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

const PERMISSIONS = [onCluster(Operation.alter)];
const TRAITS = { forController: true, onlyWithRaft: true };
const UNAVAILABLE = { errorCode: ErrorCode.BROKER_NOT_AVAILABLE, errorMessage: 'this node is not a controller' };

export const handleAddRaftVoter = ({ quorum }: BrokerServices) =>
  handler(addRaftVoter, PERMISSIONS, async (request) => quorum.peers?.()?.addRaftVoter(request) ?? UNAVAILABLE, TRAITS);

export const handleRemoveRaftVoter = ({ quorum }: BrokerServices) =>
  handler(
    removeRaftVoter,
    PERMISSIONS,
    async (request) => quorum.peers?.()?.removeRaftVoter(request) ?? UNAVAILABLE,
    TRAITS,
  );
