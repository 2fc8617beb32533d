/** Clients that send their metrics to the brokers. */
import { type ClientMetrics, clientMetrics } from '../../../../client/admin/client-metrics.ts';
import type { MeasuredClient } from '../../../../server/broker/client-metrics/client-metrics.ts';
import type { ClientList, ClientSummary } from '../api-types.ts';
import { READS_CONFIGS } from '../missing-permission.ts';
import type { ApiRequest, Route } from '../route.ts';

const PRODUCER = 'org.apache.kafka.producer.';

/** What makes a producer slow: the broker, its quota, the buffer, small batches, or failures. */
const PRODUCER_METRICS: Readonly<Record<keyof ClientSummary['producer'], string>> = {
  recordsPerSecond: `${PRODUCER}record.send.rate`,
  requestLatencyMs: `${PRODUCER}request.latency.avg`,
  queueTimeMs: `${PRODUCER}record.queue.time.avg`,
  throttleTimeMs: `${PRODUCER}produce.throttle.time.avg`,
  batchBytes: `${PRODUCER}batch.size.avg`,
  bufferAvailableBytes: `${PRODUCER}buffer.available.bytes`,
  retriesPerSecond: `${PRODUCER}record.retry.rate`,
  errorsPerSecond: `${PRODUCER}record.error.rate`,
};

const CONSUMER = 'org.apache.kafka.consumer.';
const FETCH = `${CONSUMER}fetch.manager.`;

/** Metrics that explain a slow consumer: the broker, its quota, its commits, or the application itself. */
const CONSUMER_METRICS: Readonly<Record<keyof ClientSummary['consumer'], string>> = {
  recordsPerSecond: `${FETCH}records.consumed.rate`,
  fetchLatencyMs: `${FETCH}fetch.latency.avg`,
  throttleTimeMs: `${FETCH}fetch.throttle.time.avg`,
  fetchBytes: `${FETCH}fetch.size.avg`,
  idleRatio: `${CONSUMER}poll.idle.ratio.avg`,
  commitLatencyMs: `${CONSUMER}coordinator.commit.latency.avg`,
  maxLag: `${FETCH}records.lag.max`,
};

const METRICS = [...Object.values(PRODUCER_METRICS), ...Object.values(CONSUMER_METRICS)];

/** The clients of all brokers. */
export const clusterClientRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/clients', needs: READS_CONFIGS, handle: listAll },
];

async function listAll({ cluster, signal }: ApiRequest): Promise<ClientList> {
  const clients = await clientMetrics(cluster, METRICS, { signal });
  return { clients: clients === undefined ? null : summariesOf(clients), isOfOneBroker: false };
}

/** The clients of the broker that this console belongs to. */
export function clientRoutes(readClients: () => readonly MeasuredClient[]): readonly Route[] {
  const handle = async ({ admin, signal }: ApiRequest): Promise<ClientList> => {
    // Authorization check: a user who may list the client metrics subscriptions may also see the metrics.
    await admin.listConfigResources(['client-metrics'], { signal });
    const clients = readClients().map(({ software, measuredAt = null, port: _, ...client }) => {
      return { ...client, measuredAt, software: software?.name ?? null, version: software?.version ?? null };
    });
    return { clients: summariesOf(clients), isOfOneBroker: true };
  };
  return [{ method: 'GET', path: '/api/clients', needs: READS_CONFIGS, handle }];
}

function summariesOf(clients: readonly ClientMetrics[]): ClientSummary[] {
  return clients.map(summaryOf).sort((left, right) => (left.clientId < right.clientId ? -1 : 1));
}

function summaryOf({ metrics, ...client }: ClientMetrics): ClientSummary {
  const valuesOf = <Names extends string>(names: Readonly<Record<Names, string>>) =>
    Object.fromEntries(
      Object.entries<string>(names).map(([name, metric]) => [name, metrics.get(metric) ?? null]),
    ) as Record<Names, number | null>;
  return { ...client, producer: valuesOf(PRODUCER_METRICS), consumer: valuesOf(CONSUMER_METRICS) };
}
