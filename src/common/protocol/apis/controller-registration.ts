import { api, bool, type Decoded, type Encodable, int16, int32, message, string, uuid } from '../schema.ts';
import { features, listeners } from './broker-registration.ts';

const request = message('ControllerRegistrationRequest', '0', '0+', {
  controllerId: int32('0+'),
  incarnationId: uuid('0+'),
  zkMigrationReady: bool('0+'),
  listeners,
  features,
});

const response = message('ControllerRegistrationResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+' }),
});

export const controllerRegistration = api({ key: 70, name: 'ControllerRegistration', request, response });

export type ControllerRegistrationRequest = Decoded<typeof request>;
export type ControllerRegistrationResponse = Encodable<typeof response>;
