import { api, array, bytes, type Decoded, type Encodable, int16, int32, int64, message, string } from '../schema.ts';

const request = message('CreateDelegationTokenRequest', '1-3', '2+', {
  ownerPrincipalType: string('3+', { nullable: '3+' }),
  ownerPrincipalName: string('3+', { nullable: '3+' }),
  renewers: array('0+', {
    principalType: string('0+'),
    principalName: string('0+'),
  }),
  maxLifetimeMs: int64('0+'),
});

const response = message('CreateDelegationTokenResponse', '1-3', '2+', {
  errorCode: int16('0+'),
  principalType: string('0+'),
  principalName: string('0+'),
  tokenRequesterPrincipalType: string('3+'),
  tokenRequesterPrincipalName: string('3+'),
  issueTimestampMs: int64('0+'),
  expiryTimestampMs: int64('0+'),
  maxTimestampMs: int64('0+'),
  tokenId: string('0+'),
  hmac: bytes('0+'),
  throttleTimeMs: int32('0+'),
});

const since = { requester: 3 };

export const createDelegationToken = api({ key: 38, name: 'CreateDelegationToken', request, response, since });

export type CreateDelegationTokenRequest = Decoded<typeof request>;
export type CreateDelegationTokenResponse = Encodable<typeof response>;
