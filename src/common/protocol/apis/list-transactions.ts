import { api, array, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const request = message('ListTransactionsRequest', '0-2', '0+', {
  stateFilters: array('0+', string('0+')),
  producerIdFilters: array('0+', int64('0+')),
  durationFilter: int64('1+', { default: -1 }),
  transactionalIdPattern: string('2+', { nullable: '2+', default: null }),
});

const response = message('ListTransactionsResponse', '0-2', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  unknownStateFilters: array('0+', string('0+')),
  transactionStates: array('0+', {
    transactionalId: string('0+'),
    producerId: int64('0+'),
    transactionState: string('0+'),
  }),
});

export const listTransactions = api({ key: 66, name: 'ListTransactions', request, response });

export type ListTransactionsRequest = Decoded<typeof request>;
export type ListTransactionsResponse = Encodable<typeof response>;
