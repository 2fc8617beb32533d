import { api, bool, bytes, type Decoded, type Encodable, int8, int16, int32, message, uuid } from '../schema.ts';

const request = message('PushTelemetryRequest', '0', '0+', {
  clientInstanceId: uuid('0+'),
  subscriptionId: int32('0+'),
  terminating: bool('0+'),
  compressionType: int8('0+'),
  metrics: bytes('0+'),
});

const response = message('PushTelemetryResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
});

export const pushTelemetry = api({ key: 72, name: 'PushTelemetry', request, response });

export type PushTelemetryRequest = Decoded<typeof request>;
export type PushTelemetryResponse = Encodable<typeof response>;
