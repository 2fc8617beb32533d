/** Schemas of the records of share groups in `__consumer_offsets` (Kafka 4.4). */
import { array, bool, int8, int32, int64, storedRecord, string, uuid, wideInt64 } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const groupKey = { groupId: string('0') };
const memberKey = { groupId: string('0'), memberId: string('0') };
const partitions = { topicId: uuid('0+'), partitions: array('0+', int32('0+')) };
const topic = { topicId: uuid('0+'), topicName: string('0+') };
const namedPartitions = { ...topic, partitions: array('0+', int32('0+')) };

export const shareGroupMemberMetadataKey = storedRecord(10, 'ShareGroupMemberMetadataKey', '0', 'none', memberKey);
export const shareGroupMemberMetadataValue = storedRecord(10, 'ShareGroupMemberMetadataValue', '0', '0+', {
  rackId: string('0+', { nullable: '0+' }),
  clientId: string('0+'),
  clientHost: string('0+'),
  subscribedTopicNames: array('0+', string('0+')),
  startsAtEarliest: bool('0+', { tag: SLUICE_TAG, default: false, ignorable: true }),
});

export const shareGroupMetadataKey = storedRecord(11, 'ShareGroupMetadataKey', '0', 'none', groupKey);
export const shareGroupMetadataValue = storedRecord(11, 'ShareGroupMetadataValue', '0', '0+', {
  epoch: int32('0+'),
  metadataHash: wideInt64('0+'),
});

export const shareGroupTargetAssignmentMetadataKey = storedRecord(
  12,
  'ShareGroupTargetAssignmentMetadataKey',
  '0',
  'none',
  groupKey,
);
export const shareGroupTargetAssignmentMetadataValue = storedRecord(
  12,
  'ShareGroupTargetAssignmentMetadataValue',
  '0',
  '0+',
  {
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tag: 0, default: 0, ignorable: true }),
  },
);

export const shareGroupTargetAssignmentMemberKey = storedRecord(
  13,
  'ShareGroupTargetAssignmentMemberKey',
  '0',
  'none',
  memberKey,
);
export const shareGroupTargetAssignmentMemberValue = storedRecord(
  13,
  'ShareGroupTargetAssignmentMemberValue',
  '0',
  '0+',
  {
    topicPartitions: array('0+', partitions),
  },
);

export const shareGroupCurrentMemberAssignmentKey = storedRecord(
  14,
  'ShareGroupCurrentMemberAssignmentKey',
  '0',
  'none',
  memberKey,
);
export const shareGroupCurrentMemberAssignmentValue = storedRecord(
  14,
  'ShareGroupCurrentMemberAssignmentValue',
  '0',
  '0+',
  {
    memberEpoch: int32('0+'),
    previousMemberEpoch: int32('0+'),
    state: int8('0+'),
    assignedPartitions: array('0+', partitions),
  },
);

export const shareGroupStatePartitionMetadataKey = storedRecord(
  15,
  'ShareGroupStatePartitionMetadataKey',
  '0',
  'none',
  groupKey,
);
export const shareGroupStatePartitionMetadataValue = storedRecord(
  15,
  'ShareGroupStatePartitionMetadataValue',
  '0',
  '0+',
  {
    initializingTopics: array('0+', namedPartitions),
    initializedTopics: array('0+', namedPartitions),
    deletingTopics: array('0+', topic),
  },
);
