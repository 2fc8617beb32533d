/** OffsetCommit (8), versions 2-10. Topics are identified by name, and from version 10 on by id. */

import { type OffsetCommitResponse, offsetCommit } from '../../../protocol/apis/offset-commit.ts';
import { Operation } from '../../../security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { commitExistingTopics } from '../commit-existing-topics.ts';
import { handler } from '../handler.ts';
import { onGroup, onTopics } from '../rights.ts';

export const handleOffsetCommit = ({ quorum, groups }: BrokerServices) =>
  handler(
    offsetCommit,
    [onGroup(Operation.read), onTopics(Operation.read, 'topics')],
    (request, { header: { apiVersion } }): Promise<OffsetCommitResponse> => {
      const usesTopicIds = apiVersion >= offsetCommit.since.topicIds;
      return commitExistingTopics(quorum.image(), { topics: request.topics, usesTopicIds }, (topics) =>
        groups.commitOffsets({ ...request, topics }, apiVersion),
      );
    },
  );
