import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string, uuid } from '../schema.ts';

const request = message('ReadShareGroupStateSummaryRequest', '0-1', '0+', {
  groupId: string('0+'),
  topics: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      leaderEpoch: int32('0+'),
    }),
  }),
});

const response = message('ReadShareGroupStateSummaryResponse', '0-1', '0+', {
  results: array('0+', {
    topicId: uuid('0+'),
    partitions: array('0+', {
      partition: int32('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      stateEpoch: int32('0+'),
      leaderEpoch: int32('0+'),
      startOffset: int64('0+'),
      deliveryCompleteCount: int32('1+', { default: -1, ignorable: true }),
    }),
  }),
});

export const readShareGroupStateSummary = api({ key: 87, name: 'ReadShareGroupStateSummary', request, response });

export type ReadShareGroupStateSummaryRequest = Decoded<typeof request>;
export type ReadShareGroupStateSummaryResponse = Encodable<typeof response>;
