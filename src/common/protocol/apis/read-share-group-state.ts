import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string, uuid } from '../schema.ts';
import { STATE_BATCH } from './state-batch.ts';

const request = message('ReadShareGroupStateRequest', '0', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      leaderEpoch: int32('0+'),
    }),
  }),
});

const response = message('ReadShareGroupStateResponse', '0', '0+', {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      stateEpoch: int32('0+'),
      startOffset: int64('0+'),
      stateBatches: array('0+', STATE_BATCH),
    }),
  }),
});

export const readShareGroupState = api({ key: 84, name: 'ReadShareGroupState', request, response });

export type ReadShareGroupStateRequest = Decoded<typeof request>;
export type ReadShareGroupStateResponse = Encodable<typeof response>;
