import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
} from '../schema.ts';

const request = message('WriteTxnMarkersRequest', '1-2', '1+', {
  markers: array('0+', {
    producerId: int64('0+'),
    producerEpoch: int16('0+'),
    transactionResult: bool('0+'),
    topics: array('0+', {
      name: string('0+'),
      partitionIndexes: array('0+', int32('0+')),
    }),
    coordinatorEpoch: int32('0+'),
    transactionVersion: int8('2+', { default: 0, ignorable: true }),
  }),
});

const response = message('WriteTxnMarkersResponse', '1-2', '1+', {
  markers: array('0+', {
    producerId: int64('0+'),
    topics: array('0+', {
      name: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
      }),
    }),
  }),
});

export const writeTxnMarkers = api({ key: 27, name: 'WriteTxnMarkers', request, response });

export type WriteTxnMarkersRequest = Decoded<typeof request>;
export type WriteTxnMarkersResponse = Encodable<typeof response>;
