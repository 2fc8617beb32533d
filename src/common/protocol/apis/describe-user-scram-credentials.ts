import { api, array, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';

const request = message('DescribeUserScramCredentialsRequest', '0', '0+', {
  users: array(
    '0+',
    {
      name: string('0+'),
    },
    { nullable: '0+' },
  ),
});

const response = message('DescribeUserScramCredentialsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
  results: array('0+', {
    user: string('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    credentialInfos: array('0+', {
      mechanism: int8('0+'),
      iterations: int32('0+'),
    }),
  }),
});

export const describeUserScramCredentials = api({ key: 50, name: 'DescribeUserScramCredentials', request, response });

export type DescribeUserScramCredentialsRequest = Decoded<typeof request>;
export type DescribeUserScramCredentialsResponse = Encodable<typeof response>;
