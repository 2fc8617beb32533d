import { api, bytes, type Decoded, type Encodable, int16, int32, int64, message } from '../schema.ts';

const request = message('ExpireDelegationTokenRequest', '1-2', '2+', {
  hmac: bytes('0+'),
  expiryTimePeriodMs: int64('0+'),
});

const response = message('ExpireDelegationTokenResponse', '1-2', '2+', {
  errorCode: int16('0+'),
  expiryTimestampMs: int64('0+'),
  throttleTimeMs: int32('0+'),
});

export const expireDelegationToken = api({ key: 40, name: 'ExpireDelegationToken', request, response });

export type ExpireDelegationTokenRequest = Decoded<typeof request>;
export type ExpireDelegationTokenResponse = Encodable<typeof response>;
