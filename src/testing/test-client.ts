/** Sluice's client without the pauses that save requests in production. Options of the test replace these defaults. */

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

/**
 * At the latest offset, a new group would skip the records of a test or not, depending on who is faster.
 * With the protocol `consumer`, the broker sets the interval of heartbeats.
 */
function consumerDefaults({ groupId, groupProtocol }: ConsumerOptions): ConsumerOptions {
  if (groupId === undefined) return {};
  return {
    offsetReset: 'earliest',
    autoCommitIntervalMs: 50,
    ...(groupProtocol !== 'consumer' && { heartbeatIntervalMs: 50 }),
  };
}
