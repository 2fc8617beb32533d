import { api, array, type Decoded, type Encodable, int16, message, string } from '../schema.ts';

const request = message('SaslHandshakeRequest', '0-1', 'none', {
  mechanism: string('0+'),
});

const response = message('SaslHandshakeResponse', '0-1', 'none', {
  errorCode: int16('0+'),
  mechanisms: array('0+', string('0+')),
});

export const saslHandshake = api({ key: 17, name: 'SaslHandshake', request, response });

export type SaslHandshakeRequest = Decoded<typeof request>;
export type SaslHandshakeResponse = Encodable<typeof response>;
