import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string, uuid } from '../schema.ts';

const request = message('AlterShareGroupOffsetsRequest', '0', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicName: string('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      startOffset: int64('0+'),
    }),
  }),
});

const response = message('AlterShareGroupOffsetsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  responses: array('0+', {
    topicName: string('0+'),
    topicId: uuid('0+'),
    partitions: array('0+', {
      partitionIndex: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  }),
});

export const alterShareGroupOffsets = api({ key: 91, name: 'AlterShareGroupOffsets', request, response });

export type AlterShareGroupOffsetsRequest = Decoded<typeof request>;
export type AlterShareGroupOffsetsResponse = Encodable<typeof response>;
