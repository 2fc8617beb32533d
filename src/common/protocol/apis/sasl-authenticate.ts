import { api, bytes, type Decoded, type Encodable, int16, int64, message, string } from '../schema.ts';

const request = message('SaslAuthenticateRequest', '0-2', '2+', {
  authBytes: bytes('0+'),
});

const response = message('SaslAuthenticateResponse', '0-2', '2+', {
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
  authBytes: bytes('0+'),
  sessionLifetimeMs: int64('1+', { default: 0, ignorable: true }),
});

export const saslAuthenticate = api({ key: 36, name: 'SaslAuthenticate', request, response });

export type SaslAuthenticateRequest = Decoded<typeof request>;
export type SaslAuthenticateResponse = Encodable<typeof response>;
