import { api, bytes, type Decoded, type Encodable, int16, int32, int64, message } from '../schema.ts';

const request = message('RenewDelegationTokenRequest', '1-2', '2+', {
  hmac: bytes('0+'),
  renewPeriodMs: int64('0+'),
});

const response = message('RenewDelegationTokenResponse', '1-2', '2+', {
  errorCode: int16('0+'),
  expiryTimestampMs: int64('0+'),
  throttleTimeMs: int32('0+'),
});

export const renewDelegationToken = api({ key: 39, name: 'RenewDelegationToken', request, response });

export type RenewDelegationTokenRequest = Decoded<typeof request>;
export type RenewDelegationTokenResponse = Encodable<typeof response>;
