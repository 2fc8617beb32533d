import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  float64,
  int8,
  int16,
  int32,
  message,
  string,
} from '../schema.ts';

const request = message('DescribeClientQuotasRequest', '0-1', '1+', {
  components: array('0+', {
    entityType: string('0+'),
    matchType: int8('0+'),
    match: string('0+', { nullable: '0+' }),
  }),
  strict: bool('0+'),
});

const response = message('DescribeClientQuotasResponse', '0-1', '1+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
  entries: array(
    '0+',
    {
      entity: array('0+', {
        entityType: string('0+'),
        entityName: string('0+', { nullable: '0+' }),
      }),
      values: array('0+', {
        key: string('0+'),
        value: float64('0+'),
      }),
    },
    { nullable: '0+' },
  ),
});

export const describeClientQuotas = api({ key: 48, name: 'DescribeClientQuotas', request, response });

export type DescribeClientQuotasRequest = Decoded<typeof request>;
export type DescribeClientQuotasResponse = Encodable<typeof response>;
