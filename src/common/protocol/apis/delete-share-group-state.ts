import { api, array, type Decoded, type Encodable, int16, int32, message, string, uuid } from '../schema.ts';

const request = message('DeleteShareGroupStateRequest', '0', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
    }),
  }),
});

const response = message('DeleteShareGroupStateResponse', '0', '0+', {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  }),
});

export const deleteShareGroupState = api({ key: 86, name: 'DeleteShareGroupState', request, response });

export type DeleteShareGroupStateRequest = Decoded<typeof request>;
export type DeleteShareGroupStateResponse = Encodable<typeof response>;
