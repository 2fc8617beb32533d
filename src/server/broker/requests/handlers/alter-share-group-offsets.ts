/**
 * AlterShareGroupOffsets (91), version 0: sets the start offsets of a share group without members, and forgets which
 * later records it has finished.
 */
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import {
  type AlterShareGroupOffsetsResponse,
  alterShareGroupOffsets,
} from '../../../../common/protocol/apis/alter-share-group-offsets.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { MIRROR_CONFIG } from '../../../config/mirrors.ts';
import { isRequestError } from '../../../coordinator/group/modern/request-error.ts';
import type { StartOffsets } from '../../../coordinator/group/modern/share/share-groups.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import type { BrokerServices } from '../../services.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { shareGroupsWithQueues } from '../queue-offsets.ts';
import { onGroup } from '../required-permissions.ts';

export const handleAlterShareGroupOffsets = (services: BrokerServices) =>
  handler(
    alterShareGroupOffsets,
    [onGroup(Operation.read)],
    async ({ groupId, topics }, { access }): Promise<AlterShareGroupOffsetsResponse> => {
      const disabled = whyNoShareGroups(services);
      if (disabled !== undefined)
        return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: disabled, responses: [] };
      if (groupId === '') return { ...errorOf(ErrorCode.INVALID_GROUP_ID), responses: [] };
      const { byName } = services.quorum.image().topics;
      const startOffsets: StartOffsets = new Map();
      const checked = topics.map(({ topicName, partitions }) => {
        // A group-level error hides topic errors, so topic permissions are checked here rather than declared.
        const isAllowed = access.allows(Operation.read, ResourceType.topic, topicName);
        const topic = isAllowed ? byName.get(topicName) : undefined;
        const exists = (partition: number): boolean => topic?.partitions[partition] !== undefined;
        const topicId = topic?.id ?? ZERO_UUID;
        const offsets = new Map(startOffsets.get(topicId));
        for (const each of partitions)
          if (exists(each.partitionIndex)) offsets.set(each.partitionIndex, each.startOffset);
        if (offsets.size > 0) startOffsets.set(topicId, offsets);
        const refusal = isAllowed ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
        return { topicName, topicId, partitions, exists, refusal };
      });
      const mirrored = await whyMirrored(services, groupId, startOffsets);
      if (mirrored !== undefined) return { ...mirrored, responses: [] };
      const outcome = await shareGroupsWithQueues(services).alterOffsets(groupId, startOffsets);
      if (isRequestError(outcome)) return { ...outcome, responses: [] };
      const responses = checked.map(({ topicName, topicId, partitions, exists, refusal }) => ({
        topicName,
        topicId,
        partitions: partitions.map(({ partitionIndex }) => {
          const errorCode = exists(partitionIndex) ? outcome.get(topicId)?.get(partitionIndex)?.errorCode : refusal;
          return { partitionIndex, ...(errorCode !== undefined && errorOf(errorCode)) };
        }),
      }));
      return { errorCode: ErrorCode.NONE, responses };
    },
  );

/**
 * Rejects changing existing offsets of a mirrored topic. A new mirror coordinator could not tell the changed offset
 * from a mirrored one, and would overwrite it.
 */
async function whyMirrored(services: BrokerServices, groupId: string, startOffsets: StartOffsets) {
  const image = services.quorum.image();
  for (const [topicId, offsets] of startOffsets) {
    const { name } = image.topics.byId.get(topicId)!;
    if (!topicConfigsOf(image, name).has(MIRROR_CONFIG)) continue;
    const states = await Promise.all(
      Array.from(offsets.keys(), (partition) => services.shareStates.readSummary({ groupId, topicId, partition })),
    );
    for (const state of states) {
      if (!state.ok) return errorOf(state.errorCode);
      if (state.startOffset < 0) continue;
      const errorMessage = `Topic ${name} is mirrored. Reset the offsets at the source, or after the promotion. If only this cluster has the group, delete its offsets first.`;
      return { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage };
    }
  }
  return undefined;
}

function errorOf(errorCode: ErrorCode) {
  return { errorCode, errorMessage: errorMessage(errorCode) };
}
