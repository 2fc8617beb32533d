/**
 * Sluice's client without the delays that reduce request counts in production. A test's options override these
 * defaults.
 */

import type { ConsumerOptions } from '../client/consumer/consumer-options.ts';
import { Client, type ClientOptions } from '../client/public/client.ts';
import type { UnsentRecords } from './unsent-records.ts';

const CLIENT_DEFAULTS = { retryBackoffMs: 5, retryBackoffMaxMs: 100, pushMetrics: false };
const PRODUCER_DEFAULTS = { lingerMs: 0 };

export function newTestClient(options: ClientOptions, unsent: UnsentRecords): Client {
  const client = new Client({ ...CLIENT_DEFAULTS, ...options });
  const [producer, consumer] = [client.producer.bind(client), client.consumer.bind(client)];
  // An implementation cannot repeat the overloads of these methods.
  client.producer = ((given = {}) =>
    unsent.watch(producer({ ...PRODUCER_DEFAULTS, ...given }) as never)) as Client['producer'];
  client.consumer = ((given = {}) => consumer({ ...consumerDefaults(given), ...given })) as Client['consumer'];
  return client;
}

/** With the `consumer` protocol, the broker sets the heartbeat interval. */
function consumerDefaults({ groupId, groupProtocol }: ConsumerOptions): ConsumerOptions {
  if (groupId === undefined) return {};
  return {
    autoCommitIntervalMs: 50,
    ...(groupProtocol !== 'consumer' && { heartbeatIntervalMs: 50 }),
  };
}
