import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const request = message('DescribeTransactionsRequest', '0', '0+', {
  transactionalIds: array('0+', string('0+')),
});

const response = message('DescribeTransactionsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  transactionStates: array('0+', {
    errorCode: int16('0+'),
    transactionalId: string('0+'),
    transactionState: string('0+'),
    transactionTimeoutMs: int32('0+'),
    transactionStartTimeMs: int64('0+'),
    producerId: int64('0+'),
    producerEpoch: int16('0+'),
    topics: array('0+', {
      topic: string('0+'),
      partitions: array('0+', int32('0+')),
    }),
  }),
});

export const describeTransactions = api({ key: 65, name: 'DescribeTransactions', request, response });

export type DescribeTransactionsRequest = Decoded<typeof request>;
export type DescribeTransactionsResponse = Encodable<typeof response>;
