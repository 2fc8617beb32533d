/** GetTelemetrySubscriptions (71) and PushTelemetry (72), version 0: the metrics of clients (KIP-714). */
import { getTelemetrySubscriptions } from '../../../../common/protocol/apis/get-telemetry-subscriptions.ts';
import { pushTelemetry } from '../../../../common/protocol/apis/push-telemetry.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

export const handleGetTelemetrySubscriptions = (services: BrokerServices) =>
  handler(getTelemetrySubscriptions, 'none', ({ clientInstanceId }, { header, connection }) =>
    services.clientMetrics.subscribe(clientInstanceId, header.clientId, connection),
  );

export const handlePushTelemetry = (services: BrokerServices) =>
  handler(pushTelemetry, 'none', (request, { header, connection }) => ({
    errorCode: services.clientMetrics.push(request, header.clientId, connection),
  }));
