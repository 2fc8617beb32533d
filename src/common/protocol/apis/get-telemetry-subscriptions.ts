import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int8,
  int16,
  int32,
  message,
  string,
  uuid,
} from '../schema.ts';

const request = message('GetTelemetrySubscriptionsRequest', '0', '0+', {
  clientInstanceId: uuid('0+'),
});

const response = message('GetTelemetrySubscriptionsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  clientInstanceId: uuid('0+'),
  subscriptionId: int32('0+'),
  acceptedCompressionTypes: array('0+', int8('0+')),
  pushIntervalMs: int32('0+'),
  telemetryMaxBytes: int32('0+'),
  deltaTemporality: bool('0+'),
  requestedMetrics: array('0+', string('0+')),
});

export const getTelemetrySubscriptions = api({ key: 71, name: 'GetTelemetrySubscriptions', request, response });

export type GetTelemetrySubscriptionsRequest = Decoded<typeof request>;
export type GetTelemetrySubscriptionsResponse = Encodable<typeof response>;
