import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int16,
  int32,
  message,
  string,
  struct,
  uuid,
} from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

const request = message('ShareGroupHeartbeatRequest', '1', '0+', {
  groupId: string('0+'),
  memberId: string('0+'),
  memberEpoch: int32('0+'),
  rackId: string('0+', { nullable: '0+', default: null }),
  subscribedTopicNames: array('0+', string('0+'), { nullable: '0+', default: null }),
  /** Asks to start the member's topics at the earliest offset, unless the group has its own `share.auto.offset.reset`. */
  startsAtEarliest: bool('0+', { tag: SLUICE_TAG, default: false, ignorable: true }),
});

const response = message('ShareGroupHeartbeatResponse', '1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+', { nullable: '0+', default: null }),
  memberEpoch: int32('0+'),
  heartbeatIntervalMs: int32('0+'),
  assignment: struct(
    '0+',
    {
      topicPartitions: array('0+', {
        topicId: uuid('0+'),
        partitions: array('0+', int32('0+')),
      }),
    },
    { nullable: '0+', default: null },
  ),
});

export const shareGroupHeartbeat = api({ key: 76, name: 'ShareGroupHeartbeat', request, response });

export type ShareGroupHeartbeatRequest = Decoded<typeof request>;
export type ShareGroupHeartbeatResponse = Encodable<typeof response>;
