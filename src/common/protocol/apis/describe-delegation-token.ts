import { api, array, bytes, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const request = message('DescribeDelegationTokenRequest', '1-3', '2+', {
  owners: array(
    '0+',
    {
      principalType: string('0+'),
      principalName: string('0+'),
    },
    { nullable: '0+' },
  ),
});

const response = message('DescribeDelegationTokenResponse', '1-3', '2+', {
  errorCode: int16('0+'),
  tokens: array('0+', {
    principalType: string('0+'),
    principalName: string('0+'),
    tokenRequesterPrincipalType: string('3+'),
    tokenRequesterPrincipalName: string('3+'),
    issueTimestamp: int64('0+'),
    expiryTimestamp: int64('0+'),
    maxTimestamp: int64('0+'),
    tokenId: string('0+'),
    hmac: bytes('0+'),
    renewers: array('0+', {
      principalType: string('0+'),
      principalName: string('0+'),
    }),
  }),
  throttleTimeMs: int32('0+'),
});

const since = { requester: 3 };

export const describeDelegationToken = api({ key: 41, name: 'DescribeDelegationToken', request, response, since });

export type DescribeDelegationTokenRequest = Decoded<typeof request>;
export type DescribeDelegationTokenResponse = Encodable<typeof response>;
