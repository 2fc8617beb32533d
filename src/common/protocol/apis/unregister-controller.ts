import { api, type Decoded, type Encodable, int16, int32, message, string } from '../schema.ts';

const request = message('UnregisterControllerRequest', '0', '0+', {
  controllerId: int32('0+'),
});

const response = message('UnregisterControllerResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
});

export const unregisterController = api({ key: 94, name: 'UnregisterController', request, response });

export type UnregisterControllerRequest = Decoded<typeof request>;
export type UnregisterControllerResponse = Encodable<typeof response>;
