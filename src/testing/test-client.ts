/** Sluice's client without the pauses that save requests in production. Options of the test replace these defaults. */

import type { ConsumerOptions } from '../client/consumer/consumer-options.ts';
import { Client, type ClientOptions } from '../client/public/client.ts';

const CLIENT_DEFAULTS = { retryBackoffMs: 5, retryBackoffMaxMs: 100, pushMetrics: false };
const PRODUCER_DEFAULTS = { lingerMs: 0 };

export function newTestClient(options: ClientOptions): Client {
  const client = new Client({ ...CLIENT_DEFAULTS, ...options });
  const [producer, consumer] = [client.producer.bind(client), client.consumer.bind(client)];
  // An implementation cannot repeat the overloads of these methods.
  client.producer = ((given = {}) => producer({ ...PRODUCER_DEFAULTS, ...given })) as Client['producer'];
  client.consumer = ((given = {}) => consumer({ ...consumerDefaults(given), ...given })) as Client['consumer'];
  return client;
}

/** With the protocol `consumer`, the broker sets the interval of heartbeats. */
function consumerDefaults({ groupId, groupProtocol }: ConsumerOptions): ConsumerOptions {
  if (groupId === undefined) return {};
  return { autoCommitIntervalMs: 50, ...(groupProtocol !== 'consumer' && { heartbeatIntervalMs: 50 }) };
}
