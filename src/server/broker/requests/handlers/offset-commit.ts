/** OffsetCommit (8), versions 2-10. Topics are identified by name, and from version 10 on by id. */

import { heapBytesOf } from '../../../../common/base/bytes/heap-bytes.ts';
import { type OffsetCommitResponse, offsetCommit } from '../../../../common/protocol/apis/offset-commit.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { beginWait, WAITING_REQUEST_BYTES } from '../../admission/waiting-memory.ts';
import type { BrokerServices } from '../../services.ts';
import { commitExistingTopics } from '../commit-existing-topics.ts';
import { handler } from '../handler.ts';
import { isFromMirror } from '../internal-requests.ts';
import { onGroup, onTopics } from '../required-permissions.ts';

export const handleOffsetCommit = ({ quorum, groups, stateLimits }: BrokerServices) =>
  handler(
    offsetCommit,
    [onGroup(Operation.read), onTopics(Operation.read, 'topics')],
    (request, { header, connection }): Promise<OffsetCommitResponse> => {
      const { apiVersion } = header;
      const isOfMirror = isFromMirror(connection, header);
      const usesTopicIds = apiVersion >= offsetCommit.since.topicIds;
      // The request, its records and its response.
      const bytes = WAITING_REQUEST_BYTES + 3 * heapBytesOf(request);
      const resume = beginWait(stateLimits.waitingRequests, connection, bytes);
      return commitExistingTopics(quorum.image(), { topics: request.topics, usesTopicIds, isOfMirror }, (topics) =>
        groups.commitOffsets({ ...request, topics }, apiVersion),
      ).finally(() => {
        stateLimits.waitingRequests.release(bytes);
        resume?.();
      });
    },
  );
