import { api, array, bool, type Decoded, type Encodable, float64, int16, int32, message, string } from '../schema.ts';

const request = message('AlterClientQuotasRequest', '0-1', '1+', {
  entries: array('0+', {
    entity: array('0+', {
      entityType: string('0+'),
      entityName: string('0+', { nullable: '0+' }),
    }),
    ops: array('0+', {
      key: string('0+'),
      value: float64('0+'),
      remove: bool('0+'),
    }),
  }),
  validateOnly: bool('0+'),
});

const response = message('AlterClientQuotasResponse', '0-1', '1+', {
  throttleTimeMs: int32('0+'),
  entries: array('0+', {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    entity: array('0+', {
      entityType: string('0+'),
      entityName: string('0+', { nullable: '0+' }),
    }),
  }),
});

export const alterClientQuotas = api({ key: 49, name: 'AlterClientQuotas', request, response });

export type AlterClientQuotasRequest = Decoded<typeof request>;
export type AlterClientQuotasResponse = Encodable<typeof response>;
