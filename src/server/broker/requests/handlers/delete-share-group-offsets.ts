/** DeleteShareGroupOffsets (92), version 0: deletes an empty share group's state for the given topics. */

import {
  type DeleteShareGroupOffsetsResponse,
  deleteShareGroupOffsets,
} from '../../../../common/protocol/apis/delete-share-group-offsets.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { isRequestError } from '../../../coordinator/group/modern/request-error.ts';
import { firstFailure } from '../../../coordinator/group/modern/share/share-group-service.ts';
import type { BrokerServices } from '../../services.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { shareGroupsWithQueues } from '../queue-offsets.ts';
import { onGroup } from '../required-permissions.ts';

export const handleDeleteShareGroupOffsets = (services: BrokerServices) =>
  handler(
    deleteShareGroupOffsets,
    [onGroup(Operation.delete)],
    async ({ groupId, topics }, { access }): Promise<DeleteShareGroupOffsetsResponse> => {
      const disabled = whyNoShareGroups(services);
      if (disabled !== undefined)
        return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: disabled, responses: [] };
      if (groupId === '') return { ...errorOf(ErrorCode.INVALID_GROUP_ID), responses: [] };
      const { byName } = services.quorum.image().topics;
      const checked = topics.map(({ topicName }) => {
        // A group-level error hides topic errors, so topic permissions are checked here rather than declared.
        const isAllowed = access.allows(Operation.read, ResourceType.topic, topicName);
        return { topicName, isAllowed, topicId: isAllowed ? byName.get(topicName)?.id : undefined };
      });
      const topicIds = checked.flatMap(({ topicId }) => topicId ?? []);
      const outcome = await shareGroupsWithQueues(services).deleteOffsets(groupId, topicIds);
      if (isRequestError(outcome)) return { ...outcome, responses: [] };
      const responses = checked.map(({ topicName, isAllowed, topicId }) => {
        if (!isAllowed) return { topicName, ...errorOf(ErrorCode.TOPIC_AUTHORIZATION_FAILED) };
        if (topicId === undefined) return { topicName, ...errorOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) };
        const failures = outcome.get(topicId);
        if (failures === undefined) {
          const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
          return { topicName, errorCode, errorMessage: 'The group has no offsets for this topic.' };
        }
        const failure = firstFailure([failures]);
        return { topicName, topicId, ...(failure && errorOf(failure.errorCode)) };
      });
      return { errorCode: ErrorCode.NONE, responses };
    },
  );

function errorOf(errorCode: ErrorCode) {
  return { errorCode, errorMessage: errorMessage(errorCode) };
}
