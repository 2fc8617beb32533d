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

const request = message('ShareGroupDescribeRequest', '1', '0+', {
  groupIds: array('0+', string('0+')),
  includeAuthorizedOperations: bool('0+'),
});

const response = message('ShareGroupDescribeResponse', '1', '0+', {
  throttleTimeMs: int32('0+'),
  groups: array('0+', {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
    groupId: string('0+'),
    groupState: string('0+'),
    groupEpoch: int32('0+'),
    assignmentEpoch: int32('0+'),
    assignorName: string('0+'),
    members: array('0+', {
      memberId: string('0+'),
      rackId: string('0+', { nullable: '0+', default: null }),
      memberEpoch: int32('0+'),
      clientId: string('0+'),
      clientHost: string('0+'),
      subscribedTopicNames: array('0+', string('0+')),
      assignment: struct('0+', {
        topicPartitions: array('0+', {
          topicId: uuid('0+'),
          topicName: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
      }),
    }),
    authorizedOperations: int32('0+', { default: -2147483648 }),
  }),
});

export const shareGroupDescribe = api({ key: 77, name: 'ShareGroupDescribe', request, response });

export type ShareGroupDescribeRequest = Decoded<typeof request>;
export type ShareGroupDescribeResponse = Encodable<typeof response>;
