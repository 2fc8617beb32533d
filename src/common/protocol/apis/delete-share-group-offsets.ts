import { api, array, type Decoded, type Encodable, int16, int32, message, string, uuid } from '../schema.ts';

const request = message('DeleteShareGroupOffsetsRequest', '0', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicName: string('0+'),
  }),
});

const response = message('DeleteShareGroupOffsetsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  responses: array('0+', {
    topicName: string('0+'),
    topicId: uuid('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
  }),
});

export const deleteShareGroupOffsets = api({ key: 92, name: 'DeleteShareGroupOffsets', request, response });

export type DeleteShareGroupOffsetsRequest = Decoded<typeof request>;
export type DeleteShareGroupOffsetsResponse = Encodable<typeof response>;
