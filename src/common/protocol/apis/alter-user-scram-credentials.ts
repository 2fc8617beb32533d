import { api, array, bytes, type Decoded, type Encodable, int8, int16, int32, message, string } from '../schema.ts';

const request = message('AlterUserScramCredentialsRequest', '0', '0+', {
  deletions: array('0+', {
    name: string('0+'),
    mechanism: int8('0+'),
  }),
  upsertions: array('0+', {
    name: string('0+'),
    mechanism: int8('0+'),
    iterations: int32('0+'),
    salt: bytes('0+'),
    saltedPassword: bytes('0+'),
  }),
});

const response = message('AlterUserScramCredentialsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  results: array('0+', {
    user: string('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  }),
});

export const alterUserScramCredentials = api({ key: 51, name: 'AlterUserScramCredentials', request, response });

export type AlterUserScramCredentialsRequest = Decoded<typeof request>;
export type AlterUserScramCredentialsResponse = Encodable<typeof response>;
