import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string, uuid } from '../schema.ts';

const request = message('DescribeShareGroupOffsetsRequest', '0-1', '0+', {
  groups: array('0+', {
    groupId: string('0+'),
    topics: array('0+', { topicName: string('0+'), partitions: array('0+', int32('0+')) }, { nullable: '0+' }),
  }),
});

const response = message('DescribeShareGroupOffsetsResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  groups: array('0+', {
    groupId: string('0+'),
    topics: array('0+', {
      topicName: string('0+'),
      topicId: uuid('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        startOffset: int64('0+'),
        leaderEpoch: int32('0+'),
        lag: int64('1+', { default: -1, ignorable: true }),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+', default: null }),
      }),
    }),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
  }),
});

export const describeShareGroupOffsets = api({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  request,
  response,
});

export type DescribeShareGroupOffsetsRequest = Decoded<typeof request>;
export type DescribeShareGroupOffsetsResponse = Encodable<typeof response>;
