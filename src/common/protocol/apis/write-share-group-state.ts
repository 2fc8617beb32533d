import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string, uuid } from '../schema.ts';
import { STATE_BATCH } from './state-batch.ts';

const request = message('WriteShareGroupStateRequest', '0-1', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      stateEpoch: int32('0+'),
      leaderEpoch: int32('0+'),
      startOffset: int64('0+'),
      deliveryCompleteCount: int32('1+', { default: -1, ignorable: true }),
      stateBatches: array('0+', STATE_BATCH),
    }),
  }),
});

const response = message('WriteShareGroupStateResponse', '0-1', '0+', {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  }),
});

export const writeShareGroupState = api({ key: 85, name: 'WriteShareGroupState', request, response });

export type WriteShareGroupStateRequest = Decoded<typeof request>;
export type WriteShareGroupStateResponse = Encodable<typeof response>;
